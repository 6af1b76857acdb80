// What a client gets without asking for it.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

namespace flotilla::redis {

struct Letter {
  enum Kind {
    message,
    invalidation,  ///< `reply` has only the keys, because the rest depends on the version of the protocol
    notice,        ///< only for version 3
  };
  Kind kind = message;
  std::string reply;  ///< as Writer::take() returns it
};

/// Thread: any.
class Mailbox {
 public:
  /// `bell` must only post something to the client's thread.
  explicit Mailbox(std::function<void()> bell) : bell_(std::move(bell)) {}

  /// Returns false if the mailbox is closed. A client that reads too slowly is disconnected, as Redis does it.
  bool post(Letter letter);
  std::vector<Letter> take();
  /// Wakes the client, which then looks at what it waits for.
  void ring();
  /// Disconnects the client. The bell rings for the last time.
  void expel();
  bool is_expelled() const;
  /// The client leaves. When this returns, the bell does not ring any more.
  void close();

 private:
  void expel_locked();

  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::function<void()> bell_;
  std::vector<Letter> letters_;
  std::size_t bytes_ = 0;
  bool expelled_ = false;
};

}  // namespace flotilla::redis

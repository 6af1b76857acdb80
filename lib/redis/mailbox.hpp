// What a client gets without asking for it.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>
#include <set>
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

class Mailbox;

/// The replies and letters that the clients of this member have not read yet. Thread: any.
class Backlog {
 public:
  std::atomic<std::size_t> bytes_max = 0;

 private:
  friend class Mailbox;
  /// Disconnects the clients that are farthest behind, until the rest fits. Requires: no mailbox is locked.
  void trim();

  std::atomic<std::size_t> bytes_ = 0;
  std::mutex mutex_;
  std::set<Mailbox*> mailboxes_;  ///< guarded by mutex_
};

/// Thread: any.
class Mailbox {
 public:
  /// `bell` must only post something to the client's thread. close() must be called while `backlog` exists.
  Mailbox(Backlog& backlog, std::function<void()> bell);

  /// Returns false if the mailbox is closed. A client that reads too slowly is disconnected, as Redis does it.
  bool post(Letter letter);
  std::vector<Letter> take();
  /// Tells how many bytes wait for the client outside the mailbox.
  void set_unsent(std::size_t bytes);
  /// This client's part of the backlog.
  std::size_t unread() const { return unread_; }
  /// Refuses further letters. The client can still be expelled.
  void seal();
  /// Wakes the client, which then looks at what it waits for.
  void ring();
  /// Disconnects the client. The bell rings for the last time.
  void expel();
  bool is_expelled() const;
  /// The client leaves. When this returns, the bell does not ring any more.
  void close();

 private:
  void expel_locked();
  void count_locked();

  Backlog& backlog_;
  std::atomic<std::size_t> unread_ = 0;
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::function<void()> bell_;
  std::vector<Letter> letters_;
  std::size_t bytes_ = 0;
  std::size_t unsent_ = 0;
  bool sealed_ = false;
  bool expelled_ = false;
};

}  // namespace flotilla::redis

// What a session sends without further requests: news, or a backup. It goes on whenever the client has read enough.
#pragma once

#include <chrono>

namespace flotilla::db {

/// A client that reads nothing for this long is disconnected, because what it gets takes disk space: a file, or old pages
/// that its view of the database keeps in use.
inline constexpr std::chrono::seconds stall_max{30};

/// The time for which one client may read the database. Uncached data can take long, and other clients share the thread.
class Turn {
 public:
  bool is_over() const { return std::chrono::steady_clock::now() >= end_; }

 private:
  const std::chrono::steady_clock::time_point end_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(5);
};

/// Thread: that of the stream.
class ClientFlow {
 public:
  virtual ~ClientFlow() = default;
  /// Call it at first, and whenever everything was sent.
  virtual void go_on() = 0;
  virtual void end() = 0;
};

}  // namespace flotilla::db

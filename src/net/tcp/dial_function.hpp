// Connections that the application makes itself (Options::dial).
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <set>

#include "flotilla/options.hpp"
#include "net/tcp/asio_loop.hpp"
#include "net/tcp/socket.hpp"

namespace flotilla::net {

/// Calls the function on threads of its own, because it may block. Thread: any.
class DialFunction : public std::enable_shared_from_this<DialFunction> {
 public:
  explicit DialFunction(Dial dial) : dial_(std::move(dial)) {}

  using Done = std::function<void(Result<std::shared_ptr<Descriptor>>)>;
  /// Calls `done` on the loop. `overloaded`: an earlier call for this address has not returned.
  void call(const std::shared_ptr<AsioLoop>& loop, const Address& address, Done done);

 private:
  Result<std::shared_ptr<Descriptor>> run(const Address& address) const;

  const Dial dial_;
  std::mutex mutex_;
  std::set<Address> running_;  ///< guarded by mutex_
};

}  // namespace flotilla::net

// Members talk to each other through services. Each service has connections of its own. To add one, write
//
//   - a file in this folder with a class that is derived from Service. The file also has the limits of the service, and
//     its tag. That is the first byte of its connections, and it is below net::application_tags_begin;
//   - one line in the member that opens the service with its callbacks, like services_.open(forwarding_, context, ...);
//   - a section in net/PROTOCOL.md.
//
// Opening a second service with the same tag fails an assertion.
//
// A request for which one answer is enough needs no service of its own. Write a function that returns a Request, in a
// file of its own, and add one line where the member opens Administration.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "net/links/link.hpp"
#include "net/links/mux.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::services {

/// What all services and their clients need. The references must outlive them.
struct Context {
  Loop& loop;
  net::Transport& transport;
  net::Mux& mux;
  net::Hello local;         ///< the hello of this member
  net::FrameLimits limits;  ///< for services whose frames carry log entries; others set smaller ones
  std::uint64_t seed = 1;   ///< for the delays between dials
  LogSink log_sink;
};

/// The destructor closes all connections of the service. None of its callbacks runs afterwards. Thread: loop.
class Service {
 public:
  Service() = default;
  virtual ~Service() = default;
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  /// Sets the hello for new connections. It changes when a cluster admits this member.
  virtual void set_local(const net::Hello& local) = 0;
};

/// The open services of one member. Thread: loop.
class Services {
 public:
  Services() = default;
  ~Services() { close(); }
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;

  template <class S, class... Arguments>
  void open(const Context& context, Arguments&&... arguments) {
    open_.push_back({std::make_unique<S>(context, std::forward<Arguments>(arguments)...), {}});
  }
  /// For a service that the member also calls. `handle` points to the service, and is nullptr again after close().
  template <class S, class... Arguments>
  void open(S*& handle, const Context& context, Arguments&&... arguments) {
    auto service = std::make_unique<S>(context, std::forward<Arguments>(arguments)...);
    handle = service.get();
    open_.push_back({std::move(service), [&handle] { handle = nullptr; }});
  }
  void set_local(const net::Hello& local);
  /// Closes all services, the newest first.
  void close();

 private:
  struct Open {
    std::unique_ptr<Service> service;
    std::function<void()> clear_handle;
  };
  std::vector<Open> open_;
};

/// Connects to the service `tag` of the member at `address`. `expected` is the id of that member, and 0 accepts any.
std::unique_ptr<net::Link> dial(const Context& context, Tag tag, const Address& address, NodeId expected,
                                net::Link::Events events);
/// Options of the accepting side of the service `tag`.
net::LinkServer::Options server_options(const Context& context, Tag tag);

}  // namespace flotilla::services

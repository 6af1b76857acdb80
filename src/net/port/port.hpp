// The network of a process: the loop thread, its sockets, the mux on top of them, and the threads of services.
#pragma once

#include <memory>

#include "base/executor.hpp"
#include "flotilla/stream.hpp"
#include "net/links/mux.hpp"
#include "net/port/service_threads.hpp"
#include "net/tls/secrets.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Its thread has the name `flotilla-loop`. Thread: any, where a function does not say otherwise.
class Port : public std::enable_shared_from_this<Port> {
 public:
  /// Starts the thread. Listening begins with mux().listen(). Calls `failed` on the loop thread if a task throws. The
  /// number of connections is limited so that 128 descriptors of the process (RLIMIT_NOFILE) stay free. `secrets`:
  /// nullptr if members need no secret. `trusts_network`: see AccessRule.
  static std::shared_ptr<Port> start(StreamMuxOptions options, std::function<void(const Error&)> failed,
                                     std::shared_ptr<SecretFile> secrets = {}, unsigned reserved = reserved_for_members,
                                     bool trusts_network = true);
  ~Port();

  Loop& loop();
  Transport& transport();
  Mux& mux();  ///< thread: loop
  /// They serve streams until they are stopped, also after stop().
  ServiceThreads& services();
  const PortThreads& threads() const;  ///< the loop thread, and those of services()
  /// Runs `task` on the loop thread and waits. Requires: not on the loop thread.
  void run_and_wait(Task task);
  /// Drops all connections of the loop and joins its thread. Idempotent. Requires: not on the loop thread.
  void stop();

 private:
  Port();
  class Impl;
  std::unique_ptr<Impl> impl_;
};

/// Makes the public streams on a port. A database shares its port with them: it sets `database_tags_reserved`, so that
/// applications cannot claim its tags. It closes the StreamMux before it stops the port, and stops the threads of
/// services at last. `clients` gets the streams with clients_tag.
StreamMux make_stream_mux(std::shared_ptr<Port> port, bool owns_port, bool database_tags_reserved,
                          StreamHandler clients = {});

}  // namespace flotilla::net

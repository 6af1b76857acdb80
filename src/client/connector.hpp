// The threads and the connections of a client.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "flotilla/client.hpp"
#include "net/port/port.hpp"

namespace flotilla::detail {

/// A client has one of these for calls, and another for errands, which may wait for calls.
class Connector {
 public:
  Connector(const ClientOptions& options, std::shared_ptr<net::SecretFile> secrets)
      : port_(net::Port::start(
            {.service_threads = 1, .dial = options.dial, .log_sink = options.log_sink}, [](const Error&) {},
            std::move(secrets), 0)),
        mux_(net::make_stream_mux(port_, true, false)) {}

  StreamMux& mux() { return mux_; }
  bool is_own_thread() const { return port_->threads().is_current(); }
  void every(std::chrono::milliseconds interval, std::function<bool()> task) {
    port_->loop().post([this, interval, task = std::move(task)]() mutable { repeat(interval, std::move(task)); });
  }
  void close() { mux_.close(); }

 private:
  void repeat(std::chrono::milliseconds interval, std::function<bool()> task) {
    if (!task()) return;
    port_->loop().after(interval,
                        [this, interval, task = std::move(task)]() mutable { repeat(interval, std::move(task)); });
  }

  const std::shared_ptr<net::Port> port_;
  StreamMux mux_;
};

}  // namespace flotilla::detail

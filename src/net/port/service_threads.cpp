#include "net/port/service_threads.hpp"

#include <chrono>
#include <stdexcept>
#include <utility>

#include "base/log_sink.hpp"

namespace flotilla::net {

ServiceThreads::ServiceThreads(unsigned count, const PortThreads& of_port, LogSink log_sink)
    : count_(count), of_port_(of_port), log_sink_(std::move(log_sink)) {}

std::shared_ptr<const ServiceThread> ServiceThreads::next() {
  const std::lock_guard lock(mutex_);
  if (stopped_) return nullptr;
  if (threads_.size() < count_) {
    try {
      threads_.push_back(start_thread());
    } catch (const std::runtime_error& thrown) {  // Asio's own type is not a std::system_error
      failures_.write(std::chrono::steady_clock::now().time_since_epoch(), log_sink_, LogLevel::warning,
                      "port: no other thread can be started for services: {}", thrown.what());
      if (threads_.empty()) return nullptr;
    }
  }
  return threads_[next_++ % threads_.size()];
}

std::shared_ptr<const ServiceThread> ServiceThreads::start_thread() {
  const auto failed = [sink = log_sink_](const Error& error) {
    log_line(sink, LogLevel::error, "port: a handler threw: {}", error.message());
  };
  auto loop = std::make_shared<AsioLoop>(failed, "flotilla-serve");
  loop->start_thread();
  loop->post([of_port = of_port_] { of_port.join(); });
  auto gate = std::make_shared<StreamGate>(*loop, of_port_, log_sink_);
  return std::make_shared<const ServiceThread>(ServiceThread{std::move(loop), std::move(gate)});
}

void ServiceThreads::stop() {
  std::vector<std::shared_ptr<const ServiceThread>> threads;
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    threads.swap(threads_);
  }
  for (const auto& thread : threads) thread->gate->close();
  for (const auto& thread : threads) thread->loop->stop();
}

}  // namespace flotilla::net

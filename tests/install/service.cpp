// A program and the shared library each have their own copy of Asio's code. They must agree on which thread is running.
#include <flotilla/asio.hpp>

int main() {
  namespace asio = boost::asio;
  std::promise<bool> agreed;
  auto port = flotilla::StreamMux::open({.listen = "127.0.0.1:0"}).value();
  const auto serves = port.service(0x80, [&](flotilla::Stream stream) {
    const asio::any_io_executor thread = flotilla::AsioStream(std::move(stream)).get_executor();
    auto& context = static_cast<asio::io_context&>(asio::query(thread, asio::execution::context));
    const auto timer = std::make_shared<asio::steady_timer>(thread, std::chrono::milliseconds(1));
    timer->async_wait([&, timer](auto) { agreed.set_value(context.get_executor().running_in_this_thread()); });
  });
  const auto client = port.dial(port.address(), 0x80);
  return serves && client && agreed.get_future().get() ? 0 : 1;
}

// A chat room on a cluster. Connect to any member with `nc HOST PORT`; all guests see the lines in the same order.
#include <iostream>

#include <flotilla/asio.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;
namespace asio = boost::asio;
using asio::use_awaitable;

struct Guest {
  AsioStream stream;
  AsioSubscription room;
};

constexpr Command<void(std::string, std::string)> say{"say", "name", "line"};

void run_say(WriteTxn& txn, const std::string& name, const std::string& line) {
  txn.notify("room", name + ": " + line);
}

/// Turns each line from a guest into a command. The read throws when the guest leaves or a line is too long.
asio::awaitable<void> listen(DB& db, std::shared_ptr<Guest> guest) {
  AsioStream& stream = guest->stream;
  for (std::string text, name = stream.stream().remote();;) {
    const auto size = co_await asio::async_read_until(stream, asio::dynamic_buffer(text, 1000), '\n', use_awaitable);
    const Result<void> said = co_await db.async_call(say, name, text.substr(0, size), use_awaitable);
    if (!said) std::cerr << said.error().message() << "\n";
    text.erase(0, size);
  }
}

/// Sends a guest everything that is said from now on. A slow guest does not delay the others.
asio::awaitable<void> serve(DB& db, std::shared_ptr<Guest> guest) {
  Result<Changes> said = co_await guest->room.async_next(use_awaitable);
  const auto leave = [guest](const std::exception_ptr&) { guest->stream.close(), guest->room.close(); };
  asio::co_spawn(guest->stream.get_executor(), listen(db, guest), leave);
  while (said) {
    said->view.reset();  // an open view would pin old pages
    for (const Change& line : said->changes)
      co_await asio::async_write(guest->stream, asio::buffer(line.value), use_awaitable);
    said = co_await guest->room.async_next(use_awaitable);
  }
}

int main(int argc, char** argv) {
  if (argc < 3) return std::cerr << "usage: chat DIRECTORY OWN_ADDRESS [ADDRESS_OF_EACH_MEMBER...]\n", 64;
  Options options{.data_dir = argv[1], .listen = argv[2]};
  options.cluster.assign(argv + (argc > 3 ? 3 : 2), argv + argc);
  DB db = DB::open(options, Commands().add(say, run_say)).value();
  const auto welcome = [&db](Stream stream) {
    const std::shared_ptr<Guest> guest(new Guest{AsioStream(std::move(stream)), {db, {.topic = "room"}}});
    asio::co_spawn(guest->stream.get_executor(), serve(db, guest), asio::detached);
  };
  Result<void> ready = db.wait_ready(1, {.timeout = std::chrono::hours(1)});  // catch up before guests arrive
  if (ready) ready = db.streams().default_service(welcome);
  if (!ready) return std::cerr << ready.error().message() << "\n", 1;
  std::cout << "the room is open at " << db.status().listen << "; press Enter to close it" << std::endl;
  std::cin.get();
}

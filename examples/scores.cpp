// A typed service written with coroutines. It answers the lines "add NAME POINTS" and "get NAME".
//   scores DIRECTORY OWN_ADDRESS [ADDRESS_OF_EACH_MEMBER...]
#include <unistd.h>

#include <iostream>
#include <sstream>

#include <flotilla/asio.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;
namespace asio = boost::asio;
using asio::use_awaitable;

constexpr auto scores = model::table<std::string, std::uint64_t>("scores");
constexpr Command<std::uint64_t(std::string, unsigned)> add_points{"add_points"};

std::uint64_t run_add_points(WriteTxn& txn, const std::string& name, unsigned points) {
  const std::uint64_t total = scores(txn).get(name).value_or(0) + points;
  scores(txn).put(name, total);
  return total;
}

asio::awaitable<std::string> add(DB& db, std::string name, unsigned points) {
  const Result<std::uint64_t> total = co_await db.async_call(add_points, name, points, use_awaitable);
  co_return total ? std::to_string(*total) : total.error().message();
}

asio::awaitable<std::string> get(DB& db, std::string name) {
  const Result<Index> current = co_await async_barrier(db, use_awaitable);  // makes the local read linearizable
  if (!current) co_return current.error().message();
  const Result<ReadTxn> txn = db.read();
  co_return txn ? std::to_string(scores(*txn).get(name).value_or(0)) : txn.error().message();
}

asio::awaitable<std::string> reply_to(DB& db, std::string line) {
  std::istringstream words(line);
  std::string verb, name;
  int points = 0;
  words >> verb >> name;
  if (verb == "get") co_return co_await get(db, name);
  if (verb == "add" && words >> points && points > 0) co_return co_await add(db, name, points);
  co_return "usage: add NAME POINTS | get NAME";
}

/// Serves one client. When it disconnects or sends too long a line, the read throws and ends the coroutine.
asio::awaitable<void> serve(DB& db, AsioStream client) {
  for (std::string input;;) {
    const auto size = co_await asio::async_read_until(client, asio::dynamic_buffer(input, 1000), '\n', use_awaitable);
    const std::string reply = co_await reply_to(db, input.substr(0, size)) + "\n";
    input.erase(0, size);
    co_await asio::async_write(client, asio::buffer(reply), use_awaitable);
  }
}

int main(int argc, char** argv) {
  if (argc < 3) return std::cerr << "usage: scores DIRECTORY OWN_ADDRESS [ADDRESS_OF_EACH_MEMBER...]\n", 64;
  Options options{.data_dir = argv[1], .listen = argv[2]};
  options.cluster.assign(argv + (argc > 3 ? 3 : 2), argv + argc);
  DB db = DB::open(options, Commands().add(scores).add(add_points, run_add_points)).value();

  const Result<void> serving = db.streams().default_service([&db](Stream stream) {
    AsioStream client(std::move(stream));
    const auto executor = client.get_executor();
    asio::co_spawn(executor, serve(db, std::move(client)), asio::detached);
  });
  if (!serving) return std::cerr << serving.error().message() << "\n", 1;
  std::cout << "serving scores at " << db.status().listen << std::endl;
  pause();  // until Ctrl-C; no acknowledged command depends on a clean shutdown
}

// The program `flotilla` with the commands of the transfer benchmark, and its callers in C++.
//
//   bank serve ...
//   bank client|tarantool ADDRESS ZIPF SECONDS
#include <poll.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include <flotilla/client.hpp>
#include <flotilla/command_line.hpp>
#include <flotilla/model.hpp>
#include <flotilla/standard.hpp>

using namespace flotilla;

namespace {

struct Account {
  std::int64_t balance = 0;
};
struct Item {
  std::string name;
  std::string city;
  std::int64_t stock = 0;
};

constexpr std::uint32_t account_count = 100'000;
constexpr std::size_t client_count = 4;
constexpr std::size_t in_flight = 40;

constexpr auto accounts = model::table<std::uint32_t, Account>("accounts");
constexpr auto items = model::table<std::int64_t, Item>("items");

constexpr Command<void()> seed{"seed"};
constexpr Command<void(std::uint32_t, std::uint32_t, std::int64_t)> transfer{"transfer", "from", "to", "amount"};
constexpr model::Query<std::int64_t()> total{"total"};
constexpr Command<void(std::int64_t, std::int64_t)> fill{"fill", "begin", "end"};
constexpr Command<void(std::int64_t)> restock{"restock"};
constexpr model::Query<std::vector<Item>(std::int64_t)> first_items{"first_items"};

Commands program() {
  Commands commands = standard_commands();
  commands.add(accounts, items).add(model::writable(accounts));
  commands.add(seed, [](WriteTxn& txn) {
    for (std::uint32_t id = 0; id < account_count; ++id) accounts(txn).put(id, {1'000'000'000});
  });
  commands.add(transfer, [](WriteTxn& txn, std::uint32_t from, std::uint32_t to, std::int64_t amount) -> Result<void> {
    if (from == to || amount <= 0) return fail(Errc::invalid_argument, "no transfer");
    const Account source = accounts(txn).at(from);
    const Account target = accounts(txn).at(to);
    if (source.balance < amount) return fail(Errc::command_failed, "insufficient funds");
    accounts(txn).put(from, {source.balance - amount});
    accounts(txn).put(to, {target.balance + amount});
    return {};
  });
  commands.add(total, [](model::Reader txn) {
    std::int64_t sum = 0;
    for (const auto& [id, row] : accounts(txn).all()) sum += row.balance;
    return sum;
  });
  commands.add(fill, [](WriteTxn& txn, std::int64_t begin, std::int64_t end) {
    for (std::int64_t id = begin; id < end; ++id)
      items(txn).put(id, {fmt::format("item number {}", id), fmt::format("city {}", id % 1000), id % 97});
  });
  commands.add(restock, [](WriteTxn& txn, std::int64_t id) { items(txn).update(id, [](Item& row) { ++row.stock; }); });
  commands.add(first_items, [](model::Reader txn, std::int64_t count) {
    std::vector<Item> rows;
    for (const auto& [id, row] : items(txn).range(0, count)) rows.push_back(row);
    return rows;
  });
  return commands;
}

/// Gives each transfer two different accounts, and counts those that have ended. Thread: any.
class Load {
 public:
  /// With the exponent 0, all accounts are equally likely.
  explicit Load(double exponent) {
    std::vector<double> weights(account_count);
    for (std::uint32_t id = 0; id < account_count; ++id) weights[id] = std::pow(id + 1, -exponent);
    std::discrete_distribution<std::uint32_t> draw(weights.begin(), weights.end());
    std::mt19937 random(std::random_device{}());
    for (auto& [from, to] : pairs_) {
      from = draw(random);
      to = draw(random);
      if (to == from) to = (from + 1) % account_count;
    }
  }

  std::pair<std::uint32_t, std::uint32_t> next() { return pairs_[begun_++ % pairs_.size()]; }
  /// Prints "begin" after a warm-up, and later the figures. It then ends the process.
  [[noreturn]] void measure(double seconds) const {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    fmt::print("begin\n");
    static_cast<void>(std::fflush(stdout));
    const std::uint64_t before = begun_;
    const std::clock_t used = std::clock();
    const auto start = std::chrono::steady_clock::now();
    std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
    const std::chrono::duration<double> passed = std::chrono::steady_clock::now() - start;
    fmt::print(R"({{"done":{},"seconds":{},"client_s":{}}})"
               "\n",
               begun_ - before, passed.count(), static_cast<double>(std::clock() - used) / CLOCKS_PER_SEC);
    static_cast<void>(std::fflush(stdout));
    std::_Exit(0);
  }

 private:
  std::vector<std::pair<std::uint32_t, std::uint32_t>> pairs_{std::size_t{1} << 18U};
  std::atomic<std::uint64_t> begun_ = 0;  ///< each end begins another one
};

[[noreturn]] void call_flotilla(const std::string& address, Load& load, double seconds) {
  std::vector<Client> clients;
  while (clients.size() < client_count) clients.push_back(Client::open({.addresses = {address}}).value());
  const std::function<void(Client&)> next = [&](Client& client) {
    const auto [from, to] = load.next();
    client.command(transfer(from, to, 1), [&next, &client](const Result<void>& done) {
      if (!done) std::abort();
      next(client);
    });
  };
  for (std::size_t at = 0; at < client_count * in_flight; ++at) next(clients[at % client_count]);
  load.measure(seconds);
}

std::string packed(std::uint32_t number) {
  return {'\xce', static_cast<char>(number >> 24U), static_cast<char>(number >> 16U), static_cast<char>(number >> 8U),
          static_cast<char>(number)};
}

/// Speaks just enough of Tarantool's protocol, so that the server gets nearly all of the processors.
void call_tarantool(const std::string& address, Load& load) {
  namespace asio = boost::asio;
  using namespace std::string_literals;
  asio::io_context context;
  std::vector<asio::ip::tcp::socket> sockets;
  std::vector<pollfd> descriptors;
  std::array<std::string, client_count> unread;
  const auto send = [&](asio::ip::tcp::socket& socket, std::size_t count) {
    std::string calls;
    for (; count > 0; --count) {
      const auto [from, to] = load.next();
      const std::string call = "\x81\x00\x0a\x82\x22\xa8transfer\x21\x93"s + packed(from) + packed(to) + '\x01';
      calls += packed(static_cast<std::uint32_t>(call.size())) + call;
    }
    asio::write(socket, asio::buffer(calls));
  };
  std::array<char, 1U << 16U> buffer{};
  const std::size_t colon = address.find(':');
  while (sockets.size() < client_count) {
    asio::ip::tcp::socket& socket = sockets.emplace_back(context);
    asio::connect(socket,
                  asio::ip::tcp::resolver(context).resolve(address.substr(0, colon), address.substr(colon + 1)));
    socket.set_option(asio::ip::tcp::no_delay(true));
    constexpr std::size_t greeting_bytes = 128;
    asio::read(socket, asio::buffer(buffer, greeting_bytes));
    descriptors.push_back({socket.native_handle(), POLLIN, 0});
    send(socket, in_flight);
  }
  while (::poll(descriptors.data(), descriptors.size(), -1) > 0) {
    for (std::size_t at = 0; at < client_count; ++at) {
      if (descriptors[at].revents == 0) continue;
      std::string_view rest = unread[at].append(buffer.data(), sockets[at].read_some(asio::buffer(buffer)));
      std::size_t answers = 0;
      // A success is short, and its status has a fixed place.
      for (; rest.size() > 12 && rest.size() >= 5U + static_cast<unsigned char>(rest[4]); ++answers) {
        if (rest.substr(7, 5) != packed(0)) throw std::runtime_error("a transfer has failed");
        rest.remove_prefix(5U + static_cast<unsigned char>(rest[4]));
      }
      unread[at].erase(0, unread[at].size() - rest.size());
      send(sockets[at], answers);
    }
  }
}

}  // namespace

int main(int count, char** words) try {
  const std::vector<std::string> given(words + 1, words + count);
  if (given.size() != 4 || (given[0] != "client" && given[0] != "tarantool"))
    return run_command_line(count, words, program());
  Load load(std::stod(given[2]));
  if (given[0] == "client") call_flotilla(given[1], load, std::stod(given[3]));
  std::thread([&] { call_tarantool(given[1], load); }).detach();
  load.measure(std::stod(given[3]));
} catch (const std::exception& thrown) {
  static_cast<void>(std::fputs(thrown.what(), stderr));
  return 1;
}

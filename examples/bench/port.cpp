// What do TLS, the shared port and subscribers cost? Each is compared with the same work without it, in rounds that take
// turns. Everything runs in this process, so the ratios say more than the rates.
//
//   port [ROUNDS [tls | feed | pipelines]]
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <unistd.h>

#include <flotilla/asio.hpp>
#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

#include <boost/asio.hpp>  // after flotilla/asio.hpp, which enables its coroutines for Clang

using namespace flotilla;
using namespace std::chrono_literals;
namespace asio = boost::asio;
using Tcp = asio::ip::tcp;

namespace {

/// The speed of a disk changes within a second, so rounds are short. Those with new connections need longer.
constexpr auto round_time = 25ms;
constexpr int long_round = 4;
constexpr int keys = 1000;
constexpr std::size_t key_bytes = 5;
const std::string value(100, 'v');
const auto directory = std::filesystem::temp_directory_path() / fmt::format("flotilla-bench-port-{}", ::getpid());

std::string key_of(std::uint64_t number) {
  return fmt::format("k{:04}", number % keys);
}

void require(const Result<void>& done) {
  if (!done) throw std::runtime_error(done.error().message());
}

/// Runs one round, and returns the operations per second.
using Round = std::function<double()>;

/// Prints the ratio of the two rates, and twice its standard error.
void compare(std::string_view what, int rounds, const Round& with, const Round& without) {
  with();
  without();
  std::minstd_rand random;
  std::vector<std::pair<double, double>> rates(rounds);
  double all_with = 0, all_without = 0;
  for (auto& [one, other] : rates) {
    const bool with_first = random() % 2 == 0;
    if (with_first) one = with();
    other = without();
    if (!with_first) one = with();
    all_with += one;
    all_without += other;
  }
  const double ratio = all_with / all_without;
  double squares = 0;
  for (const auto& [one, other] : rates) squares += std::pow(one - ratio * other, 2);
  fmt::print("{:<52} {:>6.3f} {:>6.3f} {:>12.0f}\n", what, ratio, 2 * std::sqrt(squares) / all_without,
             all_without / rounds);
}

/// The first member leads.
std::vector<DB> open_cluster(unsigned members, const std::filesystem::path& secret = {}) {
  static int opened = 0;
  std::vector<DB> cluster;
  for (unsigned i = 0; i < members; ++i) {
    Options options;
    options.data_dir = directory / std::to_string(opened++);
    options.listen = "127.0.0.1:0";
    options.bootstrap = i == 0;
    if (i > 0) options.join = {cluster[0].status().listen};
    options.secret_file = secret;
    options.log_sink = [](LogLevel, std::string_view) {};
    cluster.push_back(DB::open(options, standard_commands()).value());
  }
  require(cluster[0].wait_ready(members));
  return cluster;
}

/// 64 callers, each of which puts the next value when the last one is done.
double put_for_a_round(DB& db) {
  std::atomic<std::uint64_t> begun = 0, done = 0;
  std::atomic<int> callers = 64;
  std::atomic<bool> ended = false;
  std::function<void()> put = [&] {
    db.command("put", {"t", key_of(begun++), value}, [&](const Result<Bytes>& result) {
      if (result) ++done;
      ended ? void(--callers) : put();
    });
  };
  const auto begin = std::chrono::steady_clock::now();
  for (int left = callers; left > 0; --left) put();
  std::this_thread::sleep_for(round_time);
  const double rate =
      static_cast<double>(done) / std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
  ended = true;
  while (callers > 0) std::this_thread::sleep_for(1ms);
  return rate;
}

void compare_tls(int rounds) {
  const auto secret = directory / "secret";
  std::ofstream(secret) << std::string(32, '7') << std::string(32, 'c') << "\n";
  std::filesystem::permissions(secret, std::filesystem::perms::owner_read);
  std::vector<DB> secure = open_cluster(3, secret);
  std::vector<DB> plain = open_cluster(3);
  compare(
      "puts on three members, with TLS", rounds, [&] { return put_for_a_round(secure[0]); },
      [&] { return put_for_a_round(plain[0]); });
}

/// Each subscriber of the leader has a key of its own, so every put is told to one of them. Two clusters of each kind take
/// turns, because the place of its files can make one faster than another.
void compare_feed(int rounds, unsigned members) {
  std::array<std::vector<DB>, 2> watched, plain;
  std::vector<Subscription> subscriptions;
  for (std::size_t pair = 0; pair < 2; ++pair) {
    plain[pair] = open_cluster(members);
    watched[pair] = open_cluster(members);
    DB& db = watched[pair][0];
    for (int i = 0; i < keys; ++i) {
      subscriptions.push_back(db.subscribe({.table = "t", .prefix = key_of(i)}, [](const News&) {}).value());
    }
    // Until the member has filled its memory for changes once, it also pays for getting that memory.
    for (DB* const each : {&db, &plain[pair][0]}) {
      while (each->status().applied_index < Index{400'000}) put_for_a_round(*each);
    }
  }
  const Round with = [&, next = 0u]() mutable { return put_for_a_round(watched[next++ % 2][0]); };
  const Round without = [&, next = 0u]() mutable { return put_for_a_round(plain[next++ % 2][0]); };
  compare(fmt::format("puts on {}, with 1,000 subscribers", members == 1 ? "one member" : "three members"), rounds,
          with, without);
  subscriptions.clear();
  compare("the same, after all subscriptions have ended", rounds, with, without);
}

/// Answers each key with its value.
template <class Socket>
asio::awaitable<void> answer(DB& db, Socket client) {
  std::string asked;
  for (std::array<char, 16384> buffer;;) {
    asked.append(buffer.data(), co_await client.async_read_some(asio::buffer(buffer), asio::use_awaitable));
    std::string answers;
    std::size_t at = 0;
    for (; at + key_bytes <= asked.size(); at += key_bytes) {
      const ReadTxn txn = db.read().value();
      answers += txn.table("t").get(std::string_view(asked).substr(at, key_bytes)).value();
    }
    asked.erase(0, at);
    co_await asio::async_write(client, asio::buffer(answers), asio::use_awaitable);
  }
}

asio::awaitable<void> ask(Tcp::socket& server, int pipeline, std::uint64_t& answered) {
  std::string requests;
  for (int i = 0; i < pipeline; ++i) requests += key_of(7 * i);
  for (std::string answers(pipeline * value.size(), '\0');; answered += pipeline) {
    co_await asio::async_write(server, asio::buffer(requests), asio::use_awaitable);
    co_await asio::async_read(server, asio::buffer(answers), asio::use_awaitable);
  }
}

double ask_for_a_round(const Tcp::endpoint& server, int pipeline, const std::function<void()>& accept) {
  asio::io_context context(1);
  std::vector<Tcp::socket> sockets;
  for (int i = 0; i < 50; ++i) {
    sockets.emplace_back(context).connect(server);
    sockets.back().set_option(Tcp::no_delay(true));
    accept();
  }
  std::uint64_t answered = 0;
  for (Tcp::socket& socket : sockets) asio::co_spawn(context, ask(socket, pipeline, answered), asio::detached);
  context.run_for(long_round * round_time);
  return static_cast<double>(answered) / std::chrono::duration<double>(long_round * round_time).count();
}

/// The other server has two threads of its own, as many as the port.
void compare_port(int rounds) {
  DB db = std::move(open_cluster(1)[0]);
  for (int i = 0; i < keys; ++i) db.command("put", {"t", key_of(i), value}).get().value();
  const auto serve = [&db](Stream stream) {
    AsioStream client(std::move(stream));
    const auto thread = client.get_executor();
    asio::co_spawn(thread, answer(db, std::move(client)), asio::detached);
  };
  require(db.streams().peeked_service("k", serve));
  const Address address = db.status().listen;
  const Tcp::endpoint port(asio::ip::address_v4::loopback(),
                           static_cast<unsigned short>(std::stoi(address.substr(address.rfind(':') + 1))));

  std::array<asio::thread_pool, 2> threads{asio::thread_pool(1), asio::thread_pool(1)};
  Tcp::acceptor acceptor(threads[0], Tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  std::size_t accepted = 0;
  const auto accept = [&] {
    asio::thread_pool& thread = threads[accepted++ % threads.size()];
    Tcp::socket client(thread);
    acceptor.accept(client);
    client.set_option(Tcp::no_delay(true));
    asio::co_spawn(thread, answer(db, std::move(client)), asio::detached);
  };
  for (const int pipeline : {16, 64}) {
    compare(
        fmt::format("reads through the port, in pipelines of {}", pipeline), rounds,
        [&] { return ask_for_a_round(port, pipeline, [] {}); },
        [&] { return ask_for_a_round(acceptor.local_endpoint(), pipeline, accept); });
  }
}

}  // namespace

int main(int count, char** words) {
  const int rounds = count > 1 ? std::max(1, std::atoi(words[1])) : 400;
  std::filesystem::create_directories(directory);
  fmt::print("{:<52} {:>6} {:>6} {:>12}\n", "", "ratio", "+/-", "without, /s");
  const std::string_view only = count > 2 ? words[2] : "";
  if (only.empty() || only == "tls") compare_tls(rounds);
  for (const unsigned members : {3, 1}) {
    if (only.empty() || only == "feed") compare_feed(rounds, members);
  }
  if (only.empty() || only == "pipelines") compare_port(1 + rounds / long_round);
  std::filesystem::remove_all(directory);
}

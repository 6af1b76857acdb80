// What a durable write costs on the leader of three or five members that are far apart, in Flotilla and in etcd.
//
//   distance [SECONDS per row]
//
// A write needs one round trip and one sync at least. Both are measured in the same run: the round trip over the same kind of
// delayed connection that the members use, and the sync on their disk, which TMPDIR selects.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>
#include "delay_line.hpp"
#include "far_etcd.hpp"
#include "measure.hpp"

namespace {

using namespace std::chrono_literals;
using namespace flotilla;
using namespace flotilla::bench;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;

constexpr milliseconds delay = 20ms;  ///< of a round trip

void require(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

template <class Step>
nanoseconds median_of(int count, const Step& step) {
  Latencies all;
  for (int i = 0; i < count; ++i) {
    const Clock::time_point begin = Clock::now();
    step();
    all.push_back(Clock::now() - begin);
  }
  std::sort(all.begin(), all.end());
  return percentile(all, 0.5);
}

nanoseconds measure_round_trip(const Dial& dial) {
  constexpr Tag tag = 0x80;
  StreamMux mux = StreamMux::open({.listen = "127.0.0.1:0", .dial = dial}).value();
  StreamListener listener = mux.listen(tag).value();
  Stream near = mux.dial(mux.address(), tag).value();
  Stream far = listener.accept().value();
  return median_of(15, [&] {
    require(near.write("x") && far.read(1) && far.write("x") && near.read(1), "the delayed connection broke");
  });
}

/// Overwrites a block, as the log does.
nanoseconds measure_sync(const std::filesystem::path& path) {
  const int file = ::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
  const std::string block(4096, 'x');
  const nanoseconds time = median_of(51, [&] {
    require(::pwrite(file, block.data(), block.size(), 0) > 0 && ::fdatasync(file) == 0, "cannot sync a file");
  });
  ::close(file);
  return time;
}

std::vector<DB> form_cluster(const std::filesystem::path& directory, const Dial& dial, int voters) {
  std::vector<DB> members;
  for (int i = 0; i < voters; ++i) {
    Options options;
    options.data_dir = directory / std::to_string(i);
    options.listen = "127.0.0.1:0";
    options.dial = dial;
    options.bootstrap = i == 0;
    if (i > 0) options.join = {members.front().status().listen};
    members.push_back(DB::open(options, standard_commands()).value());
  }
  const auto is_formed = [voters](const DB& db) {
    const Status status = db.status();
    return status.leader && status.next_members.empty() &&
           std::ranges::count(status.members, true, &MemberInfo::voter) == voters;
  };
  for (const auto end = Clock::now() + 60s; !std::ranges::all_of(members, is_formed);
       std::this_thread::sleep_for(10ms)) {
    require(Clock::now() < end, "the members did not form a cluster");
  }
  return members;
}

void measure(const std::filesystem::path& directory, int voters, milliseconds time) {
  const Dial dial = [](const Address& address) { return dial_far(address, delay); };
  std::filesystem::create_directory(directory);
  std::vector<DB> members = form_cluster(directory, dial, voters);
  const auto leader = std::ranges::find_if(members, &DB::is_leader);
  require(leader != members.end(), "the cluster has lost its leader");
  const auto in_ms = [](nanoseconds duration) { return microseconds(duration) / 1000; };
  const double round_trip = in_ms(measure_round_trip(dial));
  const double sync = in_ms(measure_sync(directory / "sync"));
  const auto print = [&](const char* system, unsigned callers, const Latencies& puts) {
    const double median = in_ms(percentile(puts, 0.5));
    fmt::print("{:10}{:>8}{:>11}{:>12.2f}{:>8.2f}{:>8}{:>10.2f}{:>10.2f}{:>13.2f}\n", system, voters, callers,
               round_trip, sync, puts.size(), median, in_ms(percentile(puts, 0.99)), (median - sync) / round_trip);
  };
  for (const unsigned callers : {1U, 64U})
    print("Flotilla", callers, call(*leader, callers, std::string(100, 'v'), time).value());
  members.clear();
  FarEtcd etcd(directory, voters, delay);
  etcd.put();  // the first one waits until all members are connected
  Latencies puts;
  for (const auto end = Clock::now() + time; Clock::now() < end;) puts.push_back(median_of(1, [&] { etcd.put(); }));
  std::ranges::sort(puts);
  print("etcd", 1, puts);
}

}  // namespace

int main(int count, char** words) {
  char* end = nullptr;
  const double seconds = count > 1 ? std::strtod(words[1], &end) : 5;
  if (count > 2 || (end != nullptr && *end != '\0') || !(seconds >= 0.1 && seconds <= 3600)) {
    fmt::print(stderr, "usage: distance [SECONDS per row, 0.1 to 3600]\n");
    return 2;
  }
  std::string directory = std::filesystem::temp_directory_path() / "flotilla-distance-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr) {
    fmt::print(stderr, "distance: cannot create {}\n", directory);
    return 1;
  }
  int code = 0;
  try {
    fmt::print(
        "Members {} ms apart, puts on the leader. Times: milliseconds. Round trips: (p50 - sync) / round trip.\n",
        delay.count());
    fmt::print("{:10}{:>8}{:>11}{:>12}{:>8}{:>8}{:>10}{:>10}{:>13}\n", "system", "voters", "in flight", "round trip",
               "sync", "puts", "p50", "p99", "round trips");
    for (const int voters : {3, 5}) {
      measure(std::filesystem::path(directory) / std::to_string(voters), voters,
              milliseconds(static_cast<std::int64_t>(seconds * 1000)));
    }
  } catch (const std::exception& thrown) {
    fmt::print(stderr, "distance: {}\n", thrown.what());
    code = 1;
  }
  std::filesystem::remove_all(directory);
  return code;
}

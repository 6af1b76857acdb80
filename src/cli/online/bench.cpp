#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "cli/common/values.hpp"

namespace flotilla::cli {
namespace {

constexpr auto bench_details =
    R"(With DIR, it measures the disk of that directory, before you run a member there: how long it takes to make a
small write durable. The file is removed again.

Without DIR, it sends commands to a running cluster that change no data: first one at a time, then many at the same time.
They take the way of every other command, through the disks and the network of a majority. They also push older entries
out of the log, which `flotilla replay` needs to go back to before a mistake. So take a backup afterwards.

Exit status: 0 good enough; 1 too slow, or an error; 64 wrong usage.)";

struct BenchWords : Surveying {
  ConnectionWords connection;
  std::string directory;
  Seconds seconds{3};
};

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;

constexpr std::size_t callers = 64;

struct Latency {
  nanoseconds p50{0};
  nanoseconds p99{0};
  double per_second = 0;
};

Latency latency_of(std::vector<nanoseconds> measured, nanoseconds time) {
  std::sort(measured.begin(), measured.end());
  return {measured[measured.size() / 2], measured[measured.size() * 99 / 100],
          static_cast<double>(measured.size()) / std::chrono::duration<double>(time).count()};
}

/// Compares a 99th percentile with what is good, and with what a cluster bears.
struct Verdict {
  milliseconds good;
  milliseconds bearable;

  std::string operator()(nanoseconds p99) const {
    if (p99 <= good) return "good";
    return p99 <= bearable ? fmt::format("usable; a 99th percentile below {} ms is good", good.count())
                           : fmt::format("TOO SLOW; a 99th percentile below {} ms is good", good.count());
  }
};
constexpr Verdict sync_verdict{milliseconds(5), milliseconds(50)};
constexpr Verdict command_verdict{milliseconds(10), milliseconds(100)};

Table results() {
  return Table({{"what"}, {"median", true}, {"p99", true}, {"per second", true}, {"verdict"}});
}
void add(Table& table, std::string what, const Latency& latency, const Verdict& verdict) {
  table.add({std::move(what), duration_text(latency.p50), duration_text(latency.p99),
             fmt::format("{:.0f}", latency.per_second), verdict(latency.p99)});
}
int finish_bench(const Table& table, nanoseconds p99, const Verdict& verdict) {
  print(stdout, table.text());
  return p99 <= verdict.bearable ? Exit::done : Exit::refused;
}

/// Makes writes durable one after the other, as a member's log does.
int bench_disk(const BenchWords& words) {
  const std::string path = std::filesystem::path(words.directory) / "flotilla-bench";
  const auto failed = [&] {
    const std::string why = std::strerror(errno);
    ::unlink(path.c_str());
    return refuse(Error(Errc::io_error, fmt::format("{} cannot be written: {}", path, why)));
  };
  const int file = ::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
  if (file < 0) return refuse(Error(Errc::io_error, fmt::format("{} cannot be made: {}", path, std::strerror(errno))));
  const std::vector<char> block(4096, 'x');
  constexpr off_t file_bytes = 16 << 20;  // like a segment of the log, whose space exists before it is written
  std::vector<nanoseconds> measured;
  bool written = ::posix_fallocate(file, 0, file_bytes) == 0 && ::fsync(file) == 0;
  const auto begin = Clock::now();
  while (written && (measured.empty() || Clock::now() - begin < words.seconds)) {
    const off_t at = static_cast<off_t>(measured.size() * block.size()) % file_bytes;
    const auto start = Clock::now();
    written =
        ::pwrite(file, block.data(), block.size(), at) == static_cast<ssize_t>(block.size()) && ::fdatasync(file) == 0;
    measured.push_back(Clock::now() - start);
  }
  const auto time = Clock::now() - begin;
  const int code = written ? 0 : failed();
  ::close(file);
  ::unlink(path.c_str());
  if (!written) return code;
  Table table = results();
  const Latency sync = latency_of(std::move(measured), time);
  add(table, "durable write of 4 KiB", sync, sync_verdict);
  return finish_bench(table, sync.p99, sync_verdict);
}

/// Keeps `count` commands in progress. Thread: any.
class Load {
 public:
  Load(Client& client, std::size_t count, Seconds time)
      : client_(client), end_(Clock::now() + std::chrono::ceil<Clock::duration>(time)) {
    const auto begin = Clock::now();
    {
      const std::lock_guard lock(mutex_);
      running_ = count;
    }
    for (std::size_t i = 0; i < count; ++i) call();
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [&] { return running_ == 0; });
    time_ = Clock::now() - begin;
  }
  Result<Latency> result() {
    if (error_) return fail(*error_);
    return latency_of(std::move(measured_), time_);
  }

 private:
  void call() {
    const auto start = Clock::now();
    client_.command("noop", std::span<const std::string_view>(), [this, start](const flotilla::Result<Bytes>& result) {
      std::unique_lock lock(mutex_);
      measured_.push_back(Clock::now() - start);
      if (!result) error_ = result.error();
      if (error_ || Clock::now() > end_) {
        if (--running_ == 0) ended_.notify_all();
        return;
      }
      lock.unlock();
      call();
    });
  }

  Client& client_;
  const Clock::time_point end_;
  nanoseconds time_{0};
  std::mutex mutex_;
  std::condition_variable ended_;
  std::size_t running_ = 0;
  std::vector<nanoseconds> measured_;
  std::optional<Error> error_;
};

int bench_cluster(const BenchWords& words) {
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  if (const auto first = client->command("noop", {}).get(); !first) return refuse(first.error());
  Table table = results();
  nanoseconds p99{0};
  for (const std::size_t count : {std::size_t{1}, callers}) {
    const auto latency = Load(*client, count, words.seconds).result();
    if (!latency) return refuse(latency.error());
    add(table, count == 1 ? "one command at a time" : fmt::format("{} commands at a time", count), *latency,
        command_verdict);
    p99 = std::max(p99, latency->p99);
  }
  Survey survey(client_options(words.connection));
  for (const auto& [address, metrics] : survey.ask().metrics) {
    const Distribution& sync = metrics.log_sync;
    table.add({"disk of " + address, duration_text(sync.p50), duration_text(sync.p99), "", sync_verdict(sync.p99)});
  }
  return finish_bench(table, p99, command_verdict);
}

}  // namespace

void add_bench(Program& program) {
  auto [verb, words] = program.add<BenchWords>(
      "bench", "say whether a disk, or a cluster with its network, is fast enough", bench_details,
      [](const BenchWords& given) { return given.directory.empty() ? bench_cluster(given) : bench_disk(given); });
  verb.add_option("DIR", words.directory, "a directory on the disk to measure. Default: measure the cluster");
  add_connection(verb, words.connection);
  add_duration(verb, "--seconds", words.seconds, "how long each measurement takes. Default: 3s", Seconds(1),
               Seconds(3600));
}

}  // namespace flotilla::cli

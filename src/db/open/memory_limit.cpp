#include "db/open/memory_limit.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <limits>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/entry_memory.hpp"

namespace flotilla::db {
namespace {

struct MemoryLimit {
  std::uint64_t bytes = std::numeric_limits<std::uint64_t>::max();
  std::filesystem::path file;
};

bool lists_memory(std::string_view controllers) {
  return fmt::format(",{},", controllers).find(",memory,") != std::string::npos;
}

/// /proc/self/mountinfo writes white space and backslashes as octal escapes, such as `\040`.
std::filesystem::path unescaped_path(std::string text) {
  for (std::size_t at = text.find('\\'); at != std::string::npos && at + 4 <= text.size();
       at = text.find('\\', at + 1)) {
    unsigned code = 0;
    std::from_chars(text.data() + at + 1, text.data() + at + 4, code, 8);
    text.replace(at, 4, 1, static_cast<char>(code));
  }
  return text;
}

/// Returns the cgroup of this process in the unified hierarchy (v2), or in that of the memory controller (v1).
std::filesystem::path own_cgroup(bool is_unified) {
  std::ifstream lines("/proc/self/cgroup");
  for (std::string id, controllers, path;
       std::getline(lines, id, ':') && std::getline(lines, controllers, ':') && std::getline(lines, path);) {
    if (is_unified ? controllers.empty() : lists_memory(controllers)) return path;
  }
  return {};
}

/// Lowers `limit` to the number that follows `label` in the file. A missing file and the word `max` mean no limit.
void lower_limit(MemoryLimit& limit, const std::filesystem::path& file, std::string_view label = {}) {
  std::ifstream lines(file);
  for (std::string line; std::getline(lines, line);) {
    std::uint64_t bytes = limit.bytes;
    if (line.starts_with(label)) std::from_chars(line.data() + label.size(), line.data() + line.size(), bytes);
    if (bytes < limit.bytes) limit = {bytes, file};
  }
}

/// Lowers `limit` to the limits of this process's cgroup and its ancestors, if `mount` is a cgroup file system. `mount`
/// is a line of /proc/self/mountinfo; see proc(5).
void lower_limit_by_mount(MemoryLimit& limit, const std::string& mount) {
  std::vector<std::string> fields;
  std::istringstream words(mount);
  for (std::string word; std::getline(words, word, ' ');) fields.push_back(word);
  if (fields.size() < 10) return;
  const std::string& type = fields[fields.size() - 3];
  const bool is_unified = type == "cgroup2";
  if (!is_unified && (type != "cgroup" || !lists_memory(fields.back()))) return;
  // A container may see only a part of the hierarchy.
  const std::filesystem::path below = own_cgroup(is_unified).lexically_relative(unescaped_path(fields[3]));
  if (below.empty() || *below.begin() == "..") return;
  std::filesystem::path directory = unescaped_path(fields[4]);
  const auto lower_by_directory = [&] {
    lower_limit(limit, directory / (is_unified ? "memory.max" : "memory.limit_in_bytes"));
    // Above this one, the kernel slows a process down until it is of no use.
    if (is_unified) lower_limit(limit, directory / "memory.high");
  };
  lower_by_directory();
  for (const std::filesystem::path& part : below) {
    if (part == ".") continue;
    directory /= part;
    lower_by_directory();
  }
  // Only v1 reveals the limits of the ancestors that are not mounted.
  if (!is_unified) lower_limit(limit, directory / "memory.stat", "hierarchical_memory_limit ");
}

MemoryLimit cgroup_memory_limit() {
  MemoryLimit limit;
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string mount; std::getline(mounts, mount);) lower_limit_by_mount(limit, mount);
  return limit;
}

/// Returns the number that follows `label` in a file of the kernel, or 0.
std::uint64_t number_after(std::string_view label, const std::filesystem::path& file) {
  std::ifstream words(file);
  std::uint64_t number = 0;
  for (std::string word; number == 0 && words >> word;) {
    if (word == label) words >> number;
  }
  return number;
}

}  // namespace

std::uint64_t available_memory_bytes() {
  return std::min(number_after("MemAvailable:", "/proc/meminfo") << 10, cgroup_memory_limit().bytes);
}

std::uint64_t spare_memory_bytes() {
  std::uint64_t spare = number_after("MemAvailable:", "/proc/meminfo") << 10;
  const auto lower = [&spare](std::uint64_t limit, std::uint64_t used) {
    spare = std::min(spare, limit - std::min(limit, used));
  };
  // The page cache does not count as used, because the kernel reclaims it. The two versions of cgroups have different labels.
  if (const MemoryLimit limit = cgroup_memory_limit(); !limit.file.empty()) {
    std::uint64_t used = 0;
    for (const char* const label : {"anon", "shmem", "total_rss"})
      used += number_after(label, limit.file.parent_path() / "memory.stat");
    lower(limit.bytes, used);
  }
  for (const auto& [resource, label] : {std::pair(RLIMIT_AS, "VmSize:"), std::pair(RLIMIT_DATA, "VmData:")}) {
    if (rlimit limit{}; ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
      lower(limit.rlim_cur, number_after(label, "/proc/self/status") << 10);
  }
  return spare;
}

void warn_of_memory_limit(const Options& options) {
  const auto mebibytes = [](std::uint64_t bytes) { return (bytes + (1U << 20) - 1) >> 20; };
  // No option sizes the memory for request ids, votes, messages between members, and flushes.
  constexpr std::uint64_t fixed_bytes = 96U << 20;
  std::uint64_t total = fixed_bytes;
  std::string shares;
  const auto count = [&](std::string_view option, std::uint64_t bytes) {
    total += bytes;
    if (bytes > 0) shares += fmt::format("{}{} MiB for {}", shares.empty() ? "" : ", ", mebibytes(bytes), option);
  };
  if (!options.listen.empty()) count("client_memory_bytes_max", options.client_memory_bytes_max);
  if (!options.journal_dir.empty()) count("journal_memory_bytes_max", options.journal_memory_bytes_max);
  count("pending_bytes_max",
        options.pending_bytes_max + (options.listen.empty() ? 0 : datadir::uncommitted_bytes(options)));
  if (options.write_buffer_bytes)
    count("write_buffer_bytes", *options.write_buffer_bytes * 5 / 2);  // one buffer fills while another is flushed
  count("log_cache_bytes", datadir::cached_bytes(options));
  count("feed_bytes_max", options.feed_bytes_max);
  const MemoryLimit limit = cgroup_memory_limit();
  if (total <= limit.bytes) return;
  log_line(options.log_sink, LogLevel::warning,
           "the options let this member use {} MiB of memory, but its cgroup allows {} MiB ({}), so the kernel may "
           "stall or kill "
           "it under load. Raise that limit, or lower these options: {}. See docs/tuning.md, \"Memory\"",
           mebibytes(total), limit.bytes >> 20, limit.file.string(), shares);
}

}  // namespace flotilla::db

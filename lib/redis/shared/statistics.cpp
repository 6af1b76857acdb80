#include "redis/shared/statistics.hpp"

#include <algorithm>
#include <bit>
#include <numeric>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/table/catalogue.hpp"

namespace flotilla::redis {

Words redacted(std::span<const std::string_view> words) {
  Words shown(words.begin(), words.end());
  const bool may_have_secret =
      is(words[0], "HELLO") || is(words[0], "MIGRATE") || is(words[0], "CONFIG") || is(words[0], "ACL");
  bool hidden = is(words[0], "AUTH");
  for (std::size_t i = 1; i < words.size() && (hidden || may_have_secret); ++i) {
    if (hidden) shown[i] = "(redacted)";
    for (const char* word : {"AUTH", "AUTH2", "SETUSER", "REQUIREPASS", "MASTERAUTH"})
      hidden = hidden || is(words[i], word);
  }
  return shown;
}

CommandCounts::CommandCounts(const CommandTable& table) {
  for (const auto& [name, command] : table.all()) commands_[name];
  for (const auto& [name, command] : catalogue()) commands_[name];
}

std::int64_t CommandCounts::Counts::calls() const {
  return std::accumulate(by_time.begin(), by_time.end(), std::int64_t{0});
}

void CommandCounts::count(std::string_view name, std::chrono::nanoseconds time, bool failed) {
  const auto at = commands_.find(name);
  if (at == commands_.end()) return;
  Counts& counts = at->second;
  ++counts.by_time[std::min<std::size_t>(std::bit_width(static_cast<std::uint64_t>(time.count()) / 1000),
                                         counts.by_time.size() - 1)];
  counts.nanoseconds += time.count();
  if (failed) ++counts.failed;
}

void CommandCounts::reject(std::string_view name) {
  if (const auto at = commands_.find(name); at != commands_.end()) ++at->second.rejected;
}

void CommandCounts::count_error(std::string_view reply) {
  constexpr std::size_t codes_max = 128;  // scripts can invent codes
  const std::size_t end = reply.substr(0, 32).find_first_of(" :\r");
  const std::string code(end != std::string_view::npos && reply[end] == ' ' ? reply.substr(1, end - 1) : "ERR");
  ++error_count_;
  const std::lock_guard lock(mutex_);
  if (errors_.size() < codes_max || errors_.contains(code)) ++errors_[code];
}

void CommandCounts::reset() {
  for (auto& [name, counts] : commands_) {
    std::fill(counts.by_time.begin(), counts.by_time.end(), 0);
    counts.nanoseconds = counts.failed = counts.rejected = 0;
  }
  error_count_ = 0;
  const std::lock_guard lock(mutex_);
  errors_.clear();
}

std::string CommandCounts::command_lines() const {
  std::string lines;
  for (const auto& [name, counts] : commands_) {
    const std::int64_t calls = counts.calls();
    if (calls + counts.rejected == 0) continue;
    const double microseconds = static_cast<double>(counts.nanoseconds) / 1000;
    lines += fmt::format("cmdstat_{}:calls={},usec={:.0f},usec_per_call={:.2f},rejected_calls={},failed_calls={}\r\n",
                         name, calls, microseconds, calls == 0 ? 0 : microseconds / static_cast<double>(calls),
                         counts.rejected.load(), counts.failed.load());
  }
  return lines;
}

std::string CommandCounts::error_lines() const {
  const std::lock_guard lock(mutex_);
  std::string lines;
  for (const auto& [code, count] : errors_) lines += fmt::format("errorstat_{}:count={}\r\n", code, count);
  return lines;
}

void CommandCounts::write_histograms(std::span<const std::string_view> names, Writer& out) const {
  std::map<std::string_view, std::map<std::int64_t, std::int64_t>> found;
  for (const auto& [name, counts] : commands_) {
    const auto is_named = [name = name](std::string_view word) {
      return lower(word) == name || name.starts_with(lower(word) + '|');
    };
    if (counts.calls() == 0 || (!names.empty() && std::none_of(names.begin(), names.end(), is_named))) continue;
    std::int64_t sum = 0;
    for (std::size_t i = 0; i < counts.by_time.size(); ++i) {
      if (counts.by_time[i] > 0) found[name][std::int64_t{1} << i] = sum += counts.by_time[i];
    }
  }
  out.map(found.size());
  for (const auto& [name, histogram] : found) {
    out.bulk(name);
    out.map(2);
    out.bulk("calls");
    out.integer(histogram.rbegin()->second);
    out.bulk("histogram_usec");
    out.map(histogram.size());
    for (const auto& [limit, calls] : histogram) {
      out.integer(limit);
      out.integer(calls);
    }
  }
}

void SlowLog::add(std::span<const std::string_view> words, std::chrono::microseconds time, std::string_view address,
                  std::string_view name) {
  constexpr std::size_t words_max = 32;
  constexpr std::size_t word_bytes_max = 128;
  std::vector<std::string> shown;
  for (const std::string_view word : redacted(words.first(std::min(words.size(), words_max)))) {
    shown.emplace_back(word.substr(0, word_bytes_max));
    if (word.size() > word_bytes_max) shown.back() += fmt::format("... ({} more bytes)", word.size() - word_bytes_max);
  }
  if (words.size() > words_max) shown.back() = fmt::format("... ({} more arguments)", words.size() - words_max + 1);
  const std::lock_guard lock(mutex_);
  Writer out;
  out.array(6);
  for (const std::int64_t number : {next_id_++, local_time() / 1000, std::int64_t{time.count()}}) out.integer(number);
  write_all(out, shown);
  out.bulk(address);
  out.bulk(name.substr(0, word_bytes_max));
  replies_.push_front(out.take());
  while (std::ssize(replies_) > length_max) replies_.pop_back();
}

void SlowLog::answer(const Words& words, Writer& out) {
  const std::lock_guard lock(mutex_);
  if (is(words[1], "LEN")) return out.integer(std::ssize(replies_));
  if (is(words[1], "RESET")) {
    replies_.clear();
    return out.status("OK");
  }
  const std::int64_t wanted = words.size() > 2 ? integer_of(words[2]).value_or(-2) : 10;
  if (wanted < -1) refuse("ERR count should be greater than or equal to -1");
  const std::size_t count = std::min(replies_.size(), static_cast<std::size_t>(wanted));
  out.array(count);
  for (std::size_t i = 0; i < count; ++i) out.append(replies_[i]);
}

void LatencyLog::add(std::chrono::microseconds time) {
  constexpr std::size_t samples_max = 160;
  const std::int64_t milliseconds = time.count() / 1000;
  if (threshold_ms == 0 || milliseconds < threshold_ms) return;
  const std::lock_guard lock(mutex_);
  std::int64_t& sample = samples_[local_time() / 1000];
  sample = std::max(sample, milliseconds);
  slowest_ms_ = std::max(slowest_ms_, milliseconds);
  if (samples_.size() > samples_max) samples_.erase(samples_.begin());
}

std::string LatencyLog::report() const {
  if (samples_.empty())
    return "No slow command is recorded. CONFIG SET latency-monitor-threshold says which ones are slow.\n";
  std::string text = fmt::format("The slowest command took {} ms. SLOWLOG GET shows the commands.\n", slowest_ms_);
  for (const auto& [second, milliseconds] : samples_) {
    const std::string bar(static_cast<std::size_t>(50 * milliseconds / std::max<std::int64_t>(slowest_ms_, 1)), '#');
    text += fmt::format("{:6} s ago {:6} ms {}\n", local_time() / 1000 - second, milliseconds, bar);
  }
  return text;
}

void LatencyLog::answer(const Words& words, Writer& out) {
  constexpr std::string_view event = "command";
  const std::lock_guard lock(mutex_);
  const bool found = !samples_.empty() && (words.size() == 2 || std::count(words.begin() + 2, words.end(), event) > 0);
  if (is(words[1], "GRAPH") && !found)
    refuse(fmt::format("ERR No samples available for event '{}'", words[2].substr(0, 128)));
  if (is(words[1], "GRAPH") || is(words[1], "DOCTOR")) return out.verbatim(report());
  if (!found) return is(words[1], "RESET") ? out.integer(0) : out.array(0);
  if (is(words[1], "RESET")) {
    samples_.clear();
    slowest_ms_ = 0;
    out.integer(1);
  } else if (is(words[1], "LATEST")) {
    out.array(1);
    out.array(4);
    out.bulk(event);
    for (const std::int64_t number : {samples_.rbegin()->first, samples_.rbegin()->second, slowest_ms_})
      out.integer(number);
  } else {
    out.array(samples_.size());
    for (const auto& [second, milliseconds] : samples_) {
      out.array(2);
      out.integer(second);
      out.integer(milliseconds);
    }
  }
}

}  // namespace flotilla::redis

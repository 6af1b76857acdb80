#include "state/apply/call_stats.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <vector>

#include "flotilla/model/errors.hpp"

namespace flotilla {

CallStats::Series& CallStats::series(std::string_view kind, std::string_view name) {
  const std::lock_guard lock(mutex_);
  if (const auto known = by_name_.find({kind, name}); known != by_name_.end()) return *known->second;
  Series& added = all_.emplace_back(kind, name);
  by_name_[{added.kind_, added.name_}] = &added;
  return added;
}

void CallStats::add_failure(Series& series, std::string error) {
  add_failure(series, std::move(error), {}, std::chrono::floor<LogTime::duration>(std::chrono::system_clock::now()));
}

void CallStats::add_failure(Series& series, std::string error, Index entry, LogTime time) {
  constexpr std::size_t recent_failures_max = 50;
  ++series.failures_;
  const auto since_1970 = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
  const std::lock_guard lock(mutex_);
  recent_failures_.push_front({series.kind_, series.name_, since_1970, std::move(error), entry.value});
  if (recent_failures_.size() <= recent_failures_max) return;
  // The kind with the most failures loses its oldest one, so that bad HTTP requests cannot hide the failures of commands.
  constexpr std::array kinds{route, query, command};
  const std::string_view kind = *std::ranges::max_element(kinds, {}, [this](std::string_view one) {
    return std::ranges::count(recent_failures_, one, &Metrics::Failure::kind);
  });
  const auto oldest =
      std::ranges::find(recent_failures_.rbegin(), recent_failures_.rend(), kind, &Metrics::Failure::kind);
  recent_failures_.erase(std::prev(oldest.base()));
}

void CallStats::report(Metrics& metrics) const {
  std::vector<const Series*> sorted;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [key, series] : by_name_) sorted.push_back(series);
    metrics.recent_failures.assign(recent_failures_.begin(), recent_failures_.end());
  }
  for (const Series* series : sorted) {
    const std::uint64_t failures = series->failures_;  // first, so that it never exceeds the count
    const Distribution time = series->times_.distribution();
    if (time.count > 0) metrics.calls.push_back({series->kind_, series->name_, failures, time});
  }
}

std::string CallStats::name_of(const Error& error) {
  constexpr std::size_t name_bytes_max = 128;
  const auto typed = detail::parts_of_error(error);
  return std::string(typed ? typed->name.substr(0, name_bytes_max) : to_string(error.errc()));
}

}  // namespace flotilla

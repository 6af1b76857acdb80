#include "flotilla/detail/request_report.hpp"

#include <string>

#include "base/log_sink.hpp"
#include "db/db_impl.hpp"

namespace flotilla::detail {

void count_request(DB& db, std::string_view route, unsigned status, bool is_challenge, std::chrono::nanoseconds time) {
  constexpr unsigned first_error_status = 400;
  CallStats& stats = DbAccess::impl_of(db)->call_stats();
  CallStats::Series& series = stats.series(CallStats::route, route);
  series.add(time);
  if (is_challenge) return CallStats::add_expected_failure(series);
  if (status >= first_error_status) stats.add_failure(series, std::to_string(status));
}

void log_request(DB& db, std::string_view line) {
  log_line(DbAccess::impl_of(db)->options().log_sink, LogLevel::info, "{}", line);
}

}  // namespace flotilla::detail

#include "state/rows/failed_timers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/codec.hpp"
#include "state/rows/timers.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t failed_timer_page_bytes = std::size_t{1} << 20;

std::string failed_timer_key(std::string_view id) {
  return std::string(failed_timer_prefix).append(id);
}

/// A row begins with the number of rows that were discarded for it, or for those rows in turn.
struct FailedTimerRow {
  std::uint64_t discarded = 0;
  std::optional<TimerFailure> failure;

  explicit FailedTimerRow(std::string_view value) {
    Decoder in(value);
    discarded = in.u64();
    if (in.ok()) failure = decode_timer_failure(in.rest());
  }
  std::string_view command() const { return failure ? Decoder(failure->content).bytes() : std::string_view(); }
};

LogTime log_time_at(std::uint64_t microseconds) {
  return LogTime(std::chrono::microseconds(static_cast<std::int64_t>(microseconds)));
}

}  // namespace

std::string encode(const TimerFailure& failure) {
  std::string out;
  Encoder(out)
      .u64(failure.time)
      .u64(failure.index.value)
      .u16(failure.code)
      .bytes(failure.message)
      .bytes(failure.parameters)
      .bytes(failure.content);
  return out;
}

std::optional<TimerFailure> decode_timer_failure(std::string_view bytes) {
  Decoder in(bytes);
  const TimerFailure failure{in.u64(), Index{in.u64()}, in.u16(), in.bytes(), in.bytes(), in.bytes()};
  return in.done() ? std::optional(failure) : std::nullopt;
}

int store_failed_timer(const Rows& rows, std::string_view id, std::string_view failure) {
  std::size_t count = 1;
  std::size_t bytes = failure.size();
  int code = rows.each_stored(failed_timer_prefix, failed_timer_prefix, [&](const StoredRow& row) {
    ++count;
    bytes += row.bytes.size();
    return true;
  });
  std::uint64_t discarded = 0;
  for (; code == 0 && count > 1 && (count > failed_timers_max || bytes > failed_timer_bytes_max); --count) {
    std::string earliest;
    code = rows.each_stored(failed_timer_prefix, failed_timer_prefix, [&](const StoredRow& row) {
      earliest = row.key;
      bytes -= row.bytes.size();
      discarded += 1 + (row.is_intact() ? FailedTimerRow(row.value()).discarded : 0);
      return false;
    });
    if (code == 0) code = rows.remove(earliest);
  }
  std::string value;
  Encoder(value).u64(discarded).raw(failure);
  return code != 0 ? code : rows.put(failed_timer_key(id), value);
}

int remove_failed_timer(const Rows& rows, std::string_view id, Index entry) {
  std::string revision;
  Encoder(revision).u64(entry.value);
  const int code = rows.remove(failed_timer_key(id));
  return code != 0 ? code : rows.put(failed_timers_revision_key, revision);
}

int read_failed_timers_revision(const Rows& rows, std::uint64_t& revision) {
  std::string_view value;
  const int code = rows.get(failed_timers_revision_key, value);
  revision = code == 0 ? Decoder(value).u64() : 0;
  return code == MDB_NOTFOUND ? 0 : code;
}

int list_failed_timers(const Rows& rows, std::string_view command, std::string_view after,
                       detail::FailedTimerPage& page) {
  std::size_t bytes = 0;
  const auto visit = [&](const StoredRow& stored) {
    const std::string_view id = stored.key.substr(failed_timer_prefix.size());
    if (id == after || !stored.is_intact()) return true;
    const FailedTimerRow row(stored.value());
    if (!row.failure || (!command.empty() && row.command() != command)) return true;
    const SharedBytes payload = encode_timer(id, row.failure->content);
    const auto call = decode_command(payload.view());
    if (!call) return true;
    page.timers.push_back(
        {{Bytes(id), log_time_at(due_time(id)), std::string(call->name), {call->args.begin(), call->args.end()}},
         log_time_at(row.failure->time),
         row.failure->index.value,
         row.failure->code,
         std::string(row.failure->message),
         std::string(row.failure->parameters)});
    bytes += stored.bytes.size();
    if (bytes >= failed_timer_page_bytes) page.next = id;
    return page.next.empty();
  };
  const int code = rows.each_stored(failed_timer_prefix, failed_timer_key(after.substr(0, timer_id_bytes)), visit);
  return code != 0 ? code : read_failed_timers_revision(rows, page.revision);
}

int count_failed_timers(const Rows& rows, std::shared_ptr<const FailedTimerCounts>& counts) {
  FailedTimerCounts found;
  // This runs after each batch with a failure, so it does not read megabytes to verify their checksums.
  const int code = rows.each_stored(failed_timer_prefix, failed_timer_prefix, [&](const StoredRow& stored) {
    const FailedTimerRow row(stored.value());
    if (!row.failure) return true;
    ++found.by_command[std::string(row.command())];
    found.discarded += row.discarded;
    return true;
  });
  counts = found.by_command.empty() ? nullptr : std::make_shared<const FailedTimerCounts>(std::move(found));
  return code;
}

}  // namespace flotilla::state

#include "state/rows/failed_timers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/codec.hpp"
#include "state/rows/timers.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t failed_timer_page_bytes = std::size_t{1} << 20;

struct FailedTimerRow {
  std::optional<TimerFailure> failure;

  explicit FailedTimerRow(std::string_view value) {
    Decoder in(value);
    in.u64();  // unused
    if (in.ok()) failure = decode_timer_failure(in.rest());
  }
  std::string_view command() const { return failure ? Decoder(failure->content).bytes() : std::string_view(); }
};

int read_command(const Rows& rows, std::string_view id, std::optional<std::string>& command) {
  std::optional<TimerFailure> failure;
  const int code = read_timer_failure(rows, id, failure);
  if (failure) command = Decoder(failure->content).bytes();
  return code;
}

LogTime log_time_at(std::uint64_t microseconds) {
  return LogTime(std::chrono::microseconds(static_cast<std::int64_t>(microseconds)));
}

}  // namespace

std::string failed_timer_key(std::string_view id) {
  return std::string(failed_timer_prefix).append(id);
}

int read_timer_failure(const Rows& rows, std::string_view id, std::optional<TimerFailure>& failure) {
  std::string_view value;
  const int code = rows.get(failed_timer_key(id), value);
  failure = code == 0 ? FailedTimerRow(value).failure : std::nullopt;
  return code == MDB_NOTFOUND ? 0 : code;
}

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
  std::string value;
  Encoder(value).u64(0).raw(failure);
  return rows.put(failed_timer_key(id), value);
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
  const auto visit = [&](std::string_view key, std::string_view value) {
    const std::string_view id = key.substr(failed_timer_prefix.size());
    if (id == after) return true;
    const FailedTimerRow row(value);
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
    bytes += value.size();
    if (bytes >= failed_timer_page_bytes) page.next = id;
    return page.next.empty();
  };
  const int code = rows.each(failed_timer_prefix, failed_timer_key(after.substr(0, timer_id_bytes)), visit);
  return code != 0 ? code : read_failed_timers_revision(rows, page.revision);
}

int count_failed_timers(const Rows& rows, std::shared_ptr<const FailedTimerCounts>& counts) {
  FailedTimerCounts found;
  // This runs at each start, so it does not read megabytes to verify their checksums.
  const int code = rows.each_stored(failed_timer_prefix, failed_timer_prefix, [&](const StoredRow& stored) {
    const FailedTimerRow row(stored.value());
    if (!row.failure) return true;
    ++found.by_command[std::string(row.command())];
    return true;
  });
  counts = found.by_command.empty() ? nullptr : std::make_shared<const FailedTimerCounts>(std::move(found));
  return code;
}

int FailedTimerChanges::note(const Rows& rows, std::string_view id) {
  const auto [at, is_new] = before_.try_emplace(std::string(id));
  return is_new ? read_command(rows, id, at->second) : 0;
}

int FailedTimerChanges::apply_to(const Rows& rows, std::shared_ptr<const FailedTimerCounts>& counts) {
  if (before_.empty()) return 0;
  FailedTimerCounts changed = counts ? *counts : FailedTimerCounts();
  for (const auto& [id, before] : std::exchange(before_, {})) {
    std::optional<std::string> now;
    if (const int code = read_command(rows, id, now); code != 0) return code;
    if (now) ++changed.by_command[*now];
    if (before && changed.by_command[*before]-- <= 1) changed.by_command.erase(*before);
  }
  counts = changed.by_command.empty() ? nullptr : std::make_shared<const FailedTimerCounts>(std::move(changed));
  return 0;
}

}  // namespace flotilla::state

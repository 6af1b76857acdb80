#include "state/rows/timers.hpp"

#include "base/codec.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/sha.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {
namespace {

// One round of the leader. The next one begins when its entries are applied.
constexpr std::size_t due_max = 1024;
constexpr std::size_t due_bytes_max = 4u << 20;
/// Many timers may have to wait for their command, so this limits how long one search takes.
constexpr std::size_t skipped_max = 10'000;
constexpr std::size_t timer_key_bytes = timer_prefix.size() + timer_id_bytes;
constexpr std::size_t due_bytes = sizeof(std::uint64_t);
constexpr std::size_t tag_bytes = timer_id_bytes - due_bytes;

/// Calls visit(StoredRow) for the timers from this key on, until it returns false. Returns lmdb::wrong_row if it meets a
/// damaged one. If the prefix of a key has changed, the timers seem to begin after that row or to end before it.
template <class Visit>
int each_timer(const Rows& rows, std::string_view from, Visit visit) {
  StoredRow previous;
  int code = rows.get_previous(from, previous);
  if (code != 0 && code != MDB_NOTFOUND) return code;
  if (previous.key.size() == timer_key_bytes && !previous.is_intact()) return lmdb::wrong_row;
  bool is_sound = true;
  code = rows.each_stored({}, from, [&](const StoredRow& row) {
    is_sound = row.is_intact();
    return is_sound && row.key.starts_with(timer_prefix) && visit(row);
  });
  return is_sound ? code : lmdb::wrong_row;
}

}  // namespace

std::string timer_key(std::string_view id) {
  return std::string(timer_prefix).append(id);
}

std::uint64_t due_time(std::string_view id) {
  return id_of_key(id.substr(0, sizeof(std::uint64_t)), {}).value_or(0);
}

std::string tag_of_key(std::string_view key) {
  // Callers may choose the keys, so they must not be able to find two with the same hash.
  return static_cast<char>(TimerOwner::key) + detail::sha256(key).substr(0, tag_bytes - 1);
}

std::string tag_of(TimerOwner owner, std::int64_t number) {
  std::string head(tag_bytes - sizeof number, '\0');
  head[0] = static_cast<char>(owner);
  return id_key(head, static_cast<std::uint64_t>(number));
}

std::optional<std::int64_t> number_of(TimerOwner owner, std::string_view id) {
  if (id.size() != timer_id_bytes || id[due_bytes] != static_cast<char>(owner)) return std::nullopt;
  return static_cast<std::int64_t>(id_of_key(id.substr(timer_id_bytes - sizeof(std::int64_t)), {}).value_or(0));
}

std::optional<std::string> tag_key_of(std::string_view id) {
  if (id.size() != timer_id_bytes || static_cast<TimerOwner>(id[due_bytes]) < TimerOwner::key) return std::nullopt;
  return std::string(timer_tag_prefix).append(id.substr(due_bytes));
}

int put_timer(const Rows& rows, std::string_view id, std::string_view content) {
  const int code = rows.put(timer_key(id), content);
  const auto tag_key = tag_key_of(id);
  return code != 0 || !tag_key ? code : rows.put(*tag_key, id.substr(0, due_bytes));
}

int remove_timer(const Rows& rows, std::string_view id) {
  const int code = rows.remove(timer_key(id));
  const auto tag_key = tag_key_of(id);
  return code != 0 || !tag_key ? code : rows.remove(*tag_key);
}

int find_tagged_timer(const Rows& rows, std::string_view tag, std::string& id) {
  std::string_view due;
  const int code = rows.get(std::string(timer_tag_prefix).append(tag), due);
  id = code == 0 ? std::string(due).append(tag) : std::string();
  return code == MDB_NOTFOUND ? 0 : code;
}

bool is_sound_timer(std::string_view key, std::string_view value) {
  return key.size() == timer_key_bytes &&
         decode_command(encode_timer(key.substr(timer_prefix.size()), value).view()).has_value();
}

int first_due(const Rows& rows, std::uint64_t& time) {
  time = no_timer;
  const int code = each_timer(rows, timer_prefix, [&](const StoredRow& row) {
    time = due_time(row.key.substr(timer_prefix.size()));
    return false;
  });
  if (code != lmdb::wrong_row) return code;
  time = 0;  // a wrong time would hold up all later timers, so due_timers() must find it now
  return 0;
}

static bool is_unlisted(std::string_view command) {
  return is_schema_command(command) || command == lease_clock_command;
}

int count_timers(const Rows& rows, std::uint64_t count_max, std::uint64_t& count) {
  count = 0;
  return each_timer(rows, timer_prefix, [&](const StoredRow& row) {
    if (!is_unlisted(Decoder(row.value()).bytes())) ++count;
    return count < count_max;
  });
}

int list_timers(const Rows& rows, std::size_t count_max, std::string_view after, std::vector<ReadTxn::Timer>& timers) {
  return each_timer(rows, timer_key(after.substr(0, timer_key_bytes)), [&](const StoredRow& row) {
    if (timers.size() == count_max) return false;
    const std::string_view id = row.key.substr(timer_prefix.size());
    const SharedBytes payload = encode_timer(id, row.value());
    const auto call = decode_command(payload.view());
    if (!call || id == after || is_unlisted(call->name)) return true;
    const LogTime time{std::chrono::microseconds(static_cast<std::int64_t>(due_time(id)))};
    timers.push_back({Bytes(id), time, std::string(call->name), {call->args.begin(), call->args.end()}});
    return true;
  });
}

Result<DueTimers> due_timers(const Rows& rows, std::uint64_t time, std::string_view from,
                             const std::function<bool(std::string_view id, std::string_view name)>& skips) {
  DueTimers due;
  std::size_t bytes = 0;
  std::size_t skipped = 0;
  const auto visit = [&](const StoredRow& row) {
    const std::string_view key = row.key, call = row.value();
    const std::string_view id = key.substr(timer_prefix.size());
    if (due_time(id) > time) {
      due.next = due_time(id);
      return false;
    }
    if (due.commands.size() == due_max || bytes >= due_bytes_max || skipped == skipped_max) {
      due.rest = key;
      return false;
    }
    if (skips(id, Decoder(call).bytes())) return ++skipped > 0;
    due.commands.push_back(encode_timer(id, call));
    bytes += due.commands.back().size();
    return true;
  };
  const int code = each_timer(rows, from.empty() ? timer_prefix : from, visit);
  if (code == lmdb::wrong_row) {
    return fail(Errc::damaged, "a timer has changed on the disk, so this member starts no more timers",
                detail::Cause::wrong_checksum);
  }
  if (code != 0) return fail(lmdb::error_of(code, "read the timers"));
  return due;
}

}  // namespace flotilla::state

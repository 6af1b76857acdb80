#include "state/timers.hpp"

#include "base/codec.hpp"
#include "state/payload.hpp"

namespace flotilla::state {
namespace {

// One round of the leader. The next one begins when its entries are applied.
constexpr std::size_t due_max = 1024;
constexpr std::size_t due_bytes_max = 4u << 20;
/// Many timers may have to wait for their command, so this limits how long one search takes.
constexpr std::size_t skipped_max = 10'000;

}  // namespace

std::string timer_key(std::string_view id) {
  return std::string(timer_prefix).append(id);
}

std::uint64_t due_time(std::string_view id) {
  return id_of_key(id.substr(0, sizeof(std::uint64_t)), {}).value_or(0);
}

bool is_sound_timer(std::string_view key, std::string_view value) {
  return key.size() == timer_key(0, Index{}, 0).size() &&
         decode_command(encode_timer(key.substr(timer_prefix.size()), value).view()).has_value();
}

int first_due(const Rows& rows, std::uint64_t& time) {
  time = no_timer;
  return rows.each_stored(timer_prefix, timer_prefix, [&](const StoredRow& row) {
    // A wrong time would hold up all later timers, so due_timers() must find it now.
    time = row.is_intact() ? due_time(row.key.substr(timer_prefix.size())) : 0;
    return false;
  });
}

Result<DueTimers> due_timers(const Rows& rows, std::uint64_t time, std::string_view from,
                             const std::function<bool(std::string_view id, std::string_view name)>& skips) {
  DueTimers due;
  std::size_t bytes = 0;
  std::size_t skipped = 0;
  bool is_sound = true;
  const auto visit = [&](const StoredRow& row) {
    is_sound = row.is_intact();
    if (!is_sound) return false;
    const std::string_view key = row.key, call = row.value();
    const std::string_view id = key.substr(timer_prefix.size());
    if (due_time(id) > time) return false;
    if (due.commands.size() == due_max || bytes >= due_bytes_max || skipped == skipped_max) {
      due.rest = key;
      return false;
    }
    if (skips(id, Decoder(call).bytes())) return ++skipped > 0;
    due.commands.push_back(encode_timer(id, call));
    bytes += due.commands.back().size();
    return true;
  };
  const int code = rows.each_stored(timer_prefix, from.empty() ? timer_prefix : from, visit);
  if (code != 0) return fail(lmdb::error_of(code, "read the timers"));
  if (!is_sound) return fail(Errc::damaged, "a timer has changed on the disk, so this member starts no more timers");
  return due;
}

}  // namespace flotilla::state

#include "state/time_reset.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "base/codec.hpp"
#include "flotilla/options.hpp"
#include "state/checkpoints/last_checkpoint.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/rows/requests.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/change_rows.hpp"

namespace flotilla::state {
namespace {

/// Returns LMDB's code.
using RewriteRow = std::function<int(const Rows& rows, const std::string& key, const std::string& value)>;

/// Calls `rewrite` once for each row with this prefix, in transactions of limited size. `rewrite` may move the row to a
/// lower key, because the scan has already passed those.
Result<void> rewrite_rows(const Environment& env, std::string_view prefix, const RewriteRow& rewrite) {
  constexpr std::size_t step_bytes_max = std::size_t{256} << 10;
  for (std::string from(prefix), rest; !from.empty(); from = rest) {
    const auto step = [&](const Rows& rows) {
      std::vector<std::pair<std::string, std::string>> found;
      std::size_t bytes = 0;
      rest.clear();
      int code = rows.each(prefix, from, [&](std::string_view key, std::string_view value) {
        if (bytes >= step_bytes_max) rest = key;
        if (!rest.empty()) return false;
        bytes += key.size() + value.size();
        found.emplace_back(key, value);
        return true;
      });
      for (const auto& [key, value] : found) {
        if (code == 0) code = rewrite(rows, key, value);
      }
      return code;
    };
    if (auto changed = change_rows(env, "set the time back", step); !changed) return changed;
  }
  return {};
}

}  // namespace

Result<void> set_time_back(files::FileSystem& files, const std::filesystem::path& directory, std::size_t map_bytes,
                           std::uint64_t span, const std::function<bool(std::string_view command)>& should_move) {
  auto loaded = load({directory, map_bytes, Options().readers_max, {}, 0, &files, false}, true);
  if (!loaded) return fail(loaded.error());
  const auto env = loaded->database->shared_environment();
  LastCheckpoint checkpoint(true);
  checkpoint.use(env, loaded->checkpoint);
  // The maximum value means "never", and stays as it is.
  const auto earlier = [span](std::uint64_t time) {
    return time == std::numeric_limits<std::uint64_t>::max() ? time : time - std::min(time, span);
  };

  const auto move_timer = [&](const Rows& rows, const std::string& key, const std::string& call) {
    const std::string_view id = std::string_view(key).substr(timer_prefix.size());
    const bool is_of_library = number_of(TimerOwner::job, id) || number_of(TimerOwner::lease, id);
    if (!is_of_library && !should_move(Decoder(call).bytes())) return 0;
    const int code = remove_timer(rows, id);
    return code != 0 ? code : put_timer(rows, tagged_timer_id(earlier(due_time(id)), id.substr(sizeof span)), call);
  };
  const auto move_request = [&](const Rows& rows, const std::string& key, const std::string& value) {
    auto request = decode_request(value);
    if (!request) return lmdb::wrong_row;
    request->expires = earlier(request->expires);
    const int code = rows.remove(key);
    return code != 0 ? code
                     : rows.put(named_key(request->expires, key.substr(named_key(0, {}).size())), encode(*request));
  };
  const auto move_index = [&](const Rows& rows, const std::string& key, const std::string& entries) {
    return rows.put(key, RequestIndex::with_times(entries, earlier));
  };
  Applied applied = loaded->applied;
  applied.time = earlier(applied.time);
  const auto move_applied = [&](const Rows& rows) {
    const AppliedRow row{applied.index, applied.term, applied.time, applied.configuration_index, applied.digest};
    return rows.put(applied_key, encode(row));
  };

  const auto begun = rewrite_rows(*env, timer_prefix, move_timer)
                         .and_then([&] { return rewrite_rows(*env, named_prefix, move_request); })
                         .and_then([&] { return rewrite_rows(*env, request_log_prefix, move_index); })
                         .and_then([&] { return rewrite_rows(*env, request_chunk_prefix, move_index); })
                         .and_then([&] { return change_rows(*env, "set the time back", move_applied); })
                         .and_then([&] { return checkpoint.begin(env, applied); });
  if (!begun) return fail(begun.error());
  const auto hurry = [] { return true; };
  return checkpoint.finish(**begun, hurry, CheckpointKind::in_place).map([](Index) {});
}

}  // namespace flotilla::state

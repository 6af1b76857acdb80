#include "datadir/changed_calls.hpp"

#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_sink.hpp"
#include "state/values/payload.hpp"

namespace flotilla::datadir {

ChangedCalls::ChangedCalls(LogSink log_sink, std::span<const DigestAt> earlier, const DigestAt& applied)
    : log_sink_(std::move(log_sink)), earlier_(earlier), digest_(applied.digest) {
  while (!earlier_.empty() && earlier_.front().index <= applied.index) earlier_ = earlier_.subspan(1);
}

void ChangedCalls::ran(const raft::Entry& entry, const state::Effect& effect) {
  const bool is_call = entry.type == raft::EntryType::command;
  pending_[entry.index] = {effect, is_call ? std::string(state::command_name(entry.payload.view())) : std::string(),
                           !entry.is_converted()};
}

void ChangedCalls::committed(Index applied) {
  for (; !earlier_.empty() && earlier_.front().index <= applied; earlier_ = earlier_.subspan(1)) {
    const DigestAt& earlier = earlier_.front();
    const auto end = pending_.upper_bound(earlier.index);
    for (auto at = pending_.begin(); at != end; ++at)
      digest_ = at->second.has_digest ? state::next_digest(digest_, at->first, at->second.effect) : 0;
    if (const std::string calls = digest_ == earlier.digest ? "" : describe(earlier.index); !calls.empty()) {
      log_line(
          log_sink_, LogLevel::warning,
          "the option accept_changed_replay has changed the effect of {}. A caller may have got the earlier result",
          calls);
    }
    digest_ = earlier.digest;
    pending_.erase(pending_.begin(), end);
  }
}

void ChangedCalls::finish() {
  if (const std::string calls = pending_.empty() ? "" : describe(pending_.rbegin()->first); !calls.empty()) {
    log_line(log_sink_, LogLevel::warning, "no earlier digest shows whether this program has changed the effect of {}",
             calls);
  }
}

/// Names the pending calls up to `last`. The text is empty if there are none.
std::string ChangedCalls::describe(Index last) const {
  std::set<std::string_view> commands;
  Index oldest;
  Index newest;
  for (const auto& [index, call] : pending_) {
    if (index > last) break;
    if (call.command.empty()) continue;
    commands.insert(call.command);
    if (!oldest) oldest = index;
    newest = index;
  }
  if (commands.empty()) return {};
  if (oldest == newest) return fmt::format("entry {}, a call of '{}'", oldest.value, *commands.begin());
  return fmt::format("one or more of the entries {} to {}, which call '{}'", oldest.value, newest.value,
                     fmt::join(commands, "', '"));
}

}  // namespace flotilla::datadir

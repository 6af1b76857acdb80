#include "datadir/decisions.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace flotilla::datadir {

Result<LogAhead> look_ahead(log::Log& log, const state::Applied& applied) {
  constexpr std::size_t chunk_bytes = 16U << 20;
  LogAhead ahead{{}, applied.configuration};
  for (Index next = std::max(applied.index.next(), log.first_index()); next <= log.last_index();) {
    const auto entries = log.read(next, chunk_bytes);
    if (!entries) return fail(entries.error());
    if (entries->empty()) return fail(Errc::damaged, fmt::format("entry {} is missing in the log", next.value));
    for (const raft::Entry& entry : *entries) {
      if (auto decision = state::decision_in(entry)) ahead.decisions.push_back(std::move(*decision));
      if (entry.type != raft::EntryType::configuration) continue;
      if (auto members = raft::decode_configuration(entry.payload.view())) ahead.members = std::move(*members);
    }
    next = entries->back().index.next();
  }
  return ahead;
}

DigestAt newest_mark(const log::Log& log) {
  const auto& marks = log.recovered().marks;
  return marks.empty() ? DigestAt() : marks.back();
}

void follow_decisions(const std::vector<state::Decision>& decisions, const log::Log& log, Index committed,
                      state::Safeguards& safeguards) {
  const Index published = newest_mark(log).index;
  for (state::Decision decision : decisions) {
    if (!decision.fails_entries()) continue;
    // The member may have published a failure before its log has recorded the commit of that decision.
    if (decision.index > committed)
      std::erase_if(decision.skipped, [&](const state::EntryId& id) { return id.index > published; });
    safeguards.add(decision);
  }
}

}  // namespace flotilla::datadir

#include "datadir/restore_core.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "datadir/entry_memory.hpp"
#include "datadir/phases.hpp"
#include "raft/backlog.hpp"

namespace flotilla::datadir {
namespace {

/// Makes the entry after the base the new base.
void leave_on_disk(const raft::Entry& entry, raft::Restored& restored) {
  restored.base_index = entry.index;
  restored.base_term = entry.term;
  restored.time = entry.time;
  restored.backlog_bytes += raft::record_bytes(entry);
  if (raft::is_landmark(entry)) restored.landmarks.push_back(raft::detached(entry));
  if (entry.type != raft::EntryType::configuration) return;
  if (auto members = raft::decode_configuration(entry.payload.view())) {
    restored.configuration = std::move(*members);
    restored.configuration_index = entry.index;
  }
}

}  // namespace

Result<void> restore_core(const Options& options, Started& started) {
  constexpr std::size_t read_bytes = 4U << 20;
  const state::Applied& applied = started.store->applied();
  log::Log& log = *started.log;
  const auto& recovered = log.recovered();
  raft::Restored& restored = started.restored;
  restored = {.hard_state = recovered.hard_state,
              .base_index = applied.index,
              .base_term = applied.term,
              .configuration = applied.configuration,
              .configuration_index = applied.configuration_index,
              .entries = {},
              .commit_index = std::max(applied.index, std::min(recovered.commit_index, recovered.last_index)),
              .applied_index = applied.index,
              .first_index = recovered.first_index,
              .time = applied.time,
              .older_terms = {}};
  if (is_unformed(started)) {
    restored.configuration = {};
    restored.configuration_index = {};
  }
  std::deque<raft::Entry> newest;
  std::size_t memory = 0;
  for (Index next = applied.index.next(); next <= recovered.last_index;) {
    auto entries = log.read(next, read_bytes);
    if (!entries) return fail(entries.error());
    if (entries->empty()) return fail(Errc::damaged, fmt::format("entry {} is missing in the log", next.value));
    next = entries->back().index.next();
    for (raft::Entry& entry : *entries) {
      memory += raft::record_bytes(entry) + entry_overhead_bytes;
      newest.push_back(std::move(entry));
    }
    // Once some entries are on the disk, the window needs its share of the memory.
    const auto is_over = [&] {
      return memory > cached_bytes(options) - (restored.backlog_bytes > 0 ? window_bytes(options) : 0);
    };
    for (; is_over() && newest.front().index <= restored.commit_index; newest.pop_front()) {
      memory -= raft::record_bytes(newest.front()) + entry_overhead_bytes;
      leave_on_disk(newest.front(), restored);
    }
  }
  restored.entries.assign(std::make_move_iterator(newest.begin()), std::make_move_iterator(newest.end()));
  restored.older_terms = log.terms_until(restored.base_index);
  return {};
}

}  // namespace flotilla::datadir

// Makes a new cluster from the members that are left when a majority of the voters is lost for good.
#pragma once

#include <cstddef>
#include <vector>

#include "datadir/start.hpp"
#include "flotilla/error.hpp"
#include "repair/doctor.hpp"

namespace flotilla::repair {

/// Returns the position of the member whose log can replace those of the others: its last entry has the highest term
/// and, among these, the highest index (thesis 3.6.1). Changes nothing. Requires: at least one survivor.
///
/// Errors: in_use if a member is running; damaged, or another problem that an examination has found; invalid_argument
/// if the directories do not belong to one cluster, or if they hold a majority of its voters, so that nothing is lost.
[[nodiscard]] Result<std::size_t> choose_survivor(const std::vector<Examination>& survivors);

/// Whether the database cannot be used, but the log is intact. Only a replay can then save the data.
bool lacks_database(const Examination& found);

/// Returns the survivor with the newest log, if a replay of its `log_after_gap` saves more than a recovery of `chosen`.
/// Otherwise nullptr. Requires: choose_survivor() has returned `chosen`.
const Examination* better_for_replay(const std::vector<Examination>& survivors, const Examination& chosen);

/// Whether `other` may have entries that `chosen` lacks. The lost members may have committed those in an even later
/// term (thesis figure 3.7), and no minority can tell.
bool may_have_more(const Examination& other, const Examination& chosen);

/// Makes the chosen member the only voter of a new cluster. It keeps its data and all entries of its log, and commits
/// them when it starts. Of a damaged log, it keeps what can be saved (salvage.hpp).
///
/// The file data/recovered then says what was done. First marks the directories of the other
/// survivors, so that no member starts there. After an interruption, the chosen member is either unchanged, or refuses
/// to start until recover() is repeated for it alone.
[[nodiscard]] Result<void> recover(const datadir::Surroundings& surroundings, const std::vector<Examination>& survivors,
                                   std::size_t chosen);

}  // namespace flotilla::repair

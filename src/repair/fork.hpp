// Compares the directories of stopped members. Two directories of one cluster have different histories if an old copy of
// a directory was started. Each history may then have acknowledged commands that the other lacks.
#pragma once

#include <optional>
#include <string>

#include "repair/doctor.hpp"

namespace flotilla::repair {

/// Returns the last entry that the directory knows to be committed.
Index known_committed(const Examination& found);

/// Whether `other` knows a start of the member of `found` that its directory lacks. See runs.hpp. This does not say which
/// of the two is the copy, because a copy that has run knows starts that the original lacks.
bool lacks_start(const Examination& found, const Examination& other);

/// Returns the first index at which the two logs have different committed entries. It compares only where they overlap.
std::optional<Index> find_fork(const Examination& left, const Examination& right);

/// Names something that `other` knows to have happened, and that `newest` lacks. Requires: the log of `newest` is at
/// least as new, so that within one history it would have everything.
std::optional<std::string> find_missing(const Examination& newest, const Examination& other);

}  // namespace flotilla::repair

// Keeps a table file from giving a stored index, rule or edit another definition, such as other fields of the same type.
//
// The stored schema has only names and types, and the rows may not show the difference yet. Members with both files would then
// compute different keys for the next write. So each member records its definitions in its session. A migration step begins only
// if all voters have the same ones, and from then on, each start compares them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

void add_definitions(const detail::Declarations& program, Shapes& shapes);

/// Returns why the program must not start. `members` are the sessions of the voters, and this member's last one. It is enough that
/// one of them agrees, because another may have recorded its file before it was refused.
std::optional<std::string> changed_definition(const ReadTxn& txn, const detail::Declarations& program,
                                              const std::vector<const Shapes*>& members);

}  // namespace flotilla::state

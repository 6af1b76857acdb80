// The type of a key or a row in the stored schema, parsed from its text (FORMAT.md#types).
#pragma once

#include <memory>
#include <string>

#include "flotilla/detail/type_tree.hpp"

namespace flotilla::state {

using detail::TypeTree;

}  // namespace flotilla::state

namespace flotilla::encoding {

/// Like TypeTree::parse(), but each thread remembers the types that it has seen, because parsing one takes longer than a small query.
/// Returns nullptr for a malformed text.
std::shared_ptr<const detail::TypeTree> shared_type(const std::string& text);

}  // namespace flotilla::encoding

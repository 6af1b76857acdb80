// Errors that name a row of a typed table. Their texts are the same on all members.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "flotilla/selection.hpp"

namespace flotilla::state {

/// Returns a key as people write it, such as `(1, "alice")`. If it is not of this type, the result has its bytes.
std::string key_text(std::string_view key_type, std::string_view key);
/// The same for a key that is encoded as a value.
std::string key_value_text(std::string_view value);

// These are the errors of flotilla/model/errors.hpp.
model::Rejected duplicate_error(std::string_view table, std::string_view index, std::string_view key,
                                std::string_view other);
model::Rejected not_ready_error(std::string_view table, std::string_view index, std::string_view sentence);
model::Rejected violated_error(std::string_view table, std::string_view rule, std::string_view key);
model::Rejected dangling_error(std::string_view table, std::string_view rule, std::string_view key,
                               std::string_view target_table, std::string_view target);
/// The error for a key in an index that is too long.
model::Rejected long_entry_error(std::string_view table, std::string_view index, std::string_view key,
                                 std::size_t bytes);

}  // namespace flotilla::state

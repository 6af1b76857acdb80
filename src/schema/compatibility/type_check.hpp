// Decides whether a program is compatible with the stored schema: it must read and write each recorded table with the
// types, layouts, indexes and rules that are stored. It reads no rows. semantic_check.hpp and verify.hpp have the
// checks that do.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/error.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

using TableNames = std::set<std::string, std::less<>>;

// Each of these returns why the program is incompatible, as a clause for a message, or nullopt if it is compatible.

/// Compares the program's types with the stored key type and the current format.
std::optional<std::string> incompatibility_of_types(std::string_view table, const StoredTable& stored,
                                                    std::string_view key_type, std::string_view row_type);
/// Compares two row types.
std::optional<std::string> incompatibility_of_rows(std::string_view table, std::string_view stored,
                                                   std::string_view own);
/// Compares a whole declaration. With `notes`, the advice can name the types of decimals and enumerations.
std::optional<std::string> incompatibility_of(const detail::TableDeclaration& table, const StoredTable& stored,
                                              const SchemaNotes* notes = nullptr);
/// Compares the table of this name, which the program may lack, and also the targets of its references.
std::optional<std::string> incompatibility_of(const detail::Declarations& program, std::string_view name,
                                              const StoredTable& stored, const SchemaNotes* notes = nullptr);

/// Says which edits would explain how the rows differ. Requires: the table declares the stored layout.
std::string advice_on_rows(const detail::TableDeclaration& table, const StoredTable& stored, const SchemaNotes* notes);

/// Checks all tables but those that get new types (retyping.hpp). `schema` may be nullptr. Error: version_unsupported.
[[nodiscard]] Result<void> check_compatible(const detail::Declarations& program, const StoredSchema* schema,
                                            const TableNames& retyped);
Error incompatibility_error(std::string_view problem);

}  // namespace flotilla::state

// Finds the parts of a program's declarations by their names, and computes the pairs of a declared index.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"

namespace flotilla::state {

// These return nullptr if the program declares nothing of that name.
const detail::TableDeclaration* find_table(const detail::Declarations& program, std::string_view name);
const detail::FormatDeclaration* find_format(const detail::TableDeclaration& table, std::string_view layout);
const detail::IndexDeclaration* find_index(const detail::TableDeclaration& table, std::string_view name);
const detail::RuleDeclaration* find_rule(const detail::TableDeclaration& table, std::string_view name);

/// Whether a model::was() names this table, and gives its rows other keys.
bool converts_keys(const detail::Declarations& program, std::string_view origin);

/// Returns the pairs that a row must have in an index. Throws what the functions of the program throw.
std::vector<std::pair<Bytes, Bytes>> index_pairs(const detail::IndexDeclaration& index, std::string_view key,
                                                 std::string_view row);

}  // namespace flotilla::state

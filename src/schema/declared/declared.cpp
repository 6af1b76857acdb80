#include "schema/declared/declared.hpp"

#include <algorithm>

#include "state/values/stored_schema.hpp"

namespace flotilla::state {

const detail::TableDeclaration* find_table(const detail::Declarations& program, std::string_view name) {
  const auto at = program.tables.find(name);
  return at == program.tables.end() ? nullptr : at->second.get();
}

const detail::FormatDeclaration* find_format(const detail::TableDeclaration& table, std::string_view layout) {
  const auto at = std::ranges::find(table.formats, layout, &detail::FormatDeclaration::layout);
  return at == table.formats.end() ? nullptr : &*at;
}

const detail::IndexDeclaration* find_index(const detail::TableDeclaration& table, std::string_view name) {
  const auto at = std::ranges::find(table.indexes, name, &detail::IndexDeclaration::name);
  return at == table.indexes.end() ? nullptr : &*at;
}

const detail::RuleDeclaration* find_rule(const detail::TableDeclaration& table, std::string_view name) {
  const auto at = std::ranges::find(table.rules, name, &detail::RuleDeclaration::name);
  return at == table.rules.end() ? nullptr : &*at;
}

bool converts_keys(const detail::Declarations& program, std::string_view origin) {
  const detail::TableDeclaration* const table = find_table(program, origin);
  return table != nullptr && !table->moves_to.empty() && find_table(program, table->moves_to)->was->new_key;
}

std::vector<std::pair<Bytes, Bytes>> index_pairs(const detail::IndexDeclaration& index, std::string_view key,
                                                 std::string_view row) {
  std::vector<Bytes> keys;
  index.add_keys(key, row, keys);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  std::vector<std::pair<Bytes, Bytes>> pairs;
  for (Bytes& one : keys) pairs.push_back(index_entry(index.is_unique, std::move(one), key));
  return pairs;
}

}  // namespace flotilla::state

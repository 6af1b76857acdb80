#include "schema/compatibility/definitions.hpp"

#include <map>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "flotilla/encoding.hpp"
#include "schema/compatibility/edit_advice.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {
namespace {

/// By table, layout and part.
using Definitions = std::map<std::tuple<std::string, std::string, std::string>, std::string>;

Definitions definitions_of(const detail::Declarations& program) {
  Definitions all;
  for (const auto& [name, table] : program.tables) {
    for (const auto& [part, text] : table->definitions) all[{name, part.first, part.second}] = text;
  }
  return all;
}

/// Whether stored data depends on this part. The default of an edit matters while some rows are not converted.
bool is_in_use(const StoredTable& stored, const std::string& layout, const std::string& part) {
  if (stored.phase != StoredTable::Phase::recorded || stored.format.layout != layout) return false;
  return part == layout ? stored.previous.has_value() : stored.index(part) != nullptr || stored.rule(part) != nullptr;
}

}  // namespace

void add_definitions(const detail::Declarations& program, Shapes& shapes) {
  const Definitions all = definitions_of(program);
  if (!all.empty() && shapes.size() < Commands::commands_max) shapes.emplace(definitions_label, encode_value(all));
}

std::optional<std::string> changed_definition(const ReadTxn& txn, const detail::Declarations& program,
                                              const std::vector<const Shapes*>& members) {
  const StoredSchema* const schema = stored_schema_of(txn);
  if (schema == nullptr) return std::nullopt;
  std::map<Definitions::key_type, std::set<std::string>> recorded;
  for (const Shapes* shapes : members) {
    const auto shape = shapes->find(definitions_label);
    Definitions theirs;
    if (shape == shapes->end() || !decode_value(shape->second, theirs)) continue;
    for (const auto& [place, text] : theirs) recorded[place].insert(text);
  }
  const TableNames retyped = retyped_tables(txn, program);
  for (const auto& [place, text] : definitions_of(program)) {
    const auto& [table, layout, part] = place;
    const KnownTable* const known = schema->find(table);
    if (known == nullptr || retyped.contains(table) || !is_in_use(known->stored, layout, part)) continue;
    if (recorded[place].empty() || recorded[place].contains(text)) continue;
    if (part == layout)
      return fmt::format("the edit {} of {} has begun with another default. Keep that one in the file", part, table);
    return fmt::format("the part {} of {} has other fields in the table file than in the database. {}", part, table,
                       advice_on_file_parts);
  }
  return std::nullopt;
}

}  // namespace flotilla::state

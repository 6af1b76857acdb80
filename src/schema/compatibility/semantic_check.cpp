#include "schema/compatibility/semantic_check.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "encoding/call_mapping.hpp"
#include "encoding/meaning.hpp"
#include "encoding/signature.hpp"
#include "encoding/type_tree.hpp"
#include "schema/compatibility/edit_advice.hpp"
#include "schema/compatibility/new_names.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/declared.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/readers_program.hpp"
#include "state/values/row_errors.hpp"
#include "state/values/shape.hpp"

namespace flotilla::state {
namespace {

using Misreading = std::optional<std::string>;

constexpr std::string_view keep_numbers =
    "Leave existing enumerators and alternatives as they are, and add new ones at the end. Any other change needs a "
    "model::layout() with functions, or model::was() for a key";
constexpr std::string_view keep_numbers_in_file =
    "Keep each type as it is, and add the new names of an enum at its end. For any other change, export the rows and "
    "import them into a new table";

/// The keys of a table, or its rows in one layout, with the meaning in which they were written and the one in which
/// this program reads them.
struct StoredPart {
  const detail::TableDeclaration& table;
  const StoredFormat* format;  ///< nullptr: the keys
  std::string_view written;
  std::string_view own;
};

/// Returns the meaning that `meanings` has for this part, or an empty text if it has none.
std::string_view meaning_in(const Meanings& meanings, const StoredPart& part) {
  const auto table = meanings.tables.find(part.table.name);
  if (table == meanings.tables.end()) return {};
  if (part.format == nullptr) return table->second.key;
  const auto rows = table->second.rows.find(part.format->layout);
  return rows == table->second.rows.end() ? std::string_view() : rows->second;
}

std::vector<StoredPart> stored_parts_of(const detail::TableDeclaration& table, const StoredTable& stored,
                                        const SchemaNotes& notes) {
  std::vector<StoredPart> parts;
  if (stored.phase != StoredTable::Phase::recorded || table.formats.empty()) return parts;
  parts.push_back({table, nullptr, stored.key_type, table.key_meaning});
  for (const StoredFormat* format : {&stored.format, stored.previous ? &*stored.previous : nullptr}) {
    const auto* const own = format == nullptr ? nullptr : find_format(table, format->layout);
    if (own != nullptr) parts.push_back({table, format, format->row_type, own->row_meaning});
  }
  for (StoredPart& part : parts) {
    // Release 1.1 may have recorded another type without updating the notes, so a meaning counts only if it matches the
    // type.
    const std::string_view noted = meaning_in(notes.meanings, part);
    if (encoding::without_notes(noted) == part.written) part.written = noted;
  }
  return parts;
}

struct ComparedPart {
  explicit ComparedPart(const StoredPart& part)
      : written(TypeTree::parse(part.written).value_or(TypeTree())),
        own(TypeTree::parse(part.own).value_or(TypeTree())),
        change(encoding::compare_meanings(
            written, own, fmt::format("the {} of {}", part.format == nullptr ? "keys" : "rows", part.table.name))) {}
  ComparedPart(const ComparedPart&) = delete;
  ComparedPart& operator=(const ComparedPart&) = delete;

  const TypeTree written;
  const TypeTree own;
  encoding::MeaningChange change;
};

/// Passes each key or row of the part to `examine` as an encoded value, and returns its first finding.
template <class Examine>
Misreading search(const ReadTxn& txn, const StoredPart& part, const TypeTree& type, const Examine& examine) {
  for (auto [key, row] : txn.table(part.table.name).all()) {
    if (part.format != nullptr && detail::take_tag(row) != detail::tag_of_layout(part.format->layout)) continue;
    const Misreading found = part.format == nullptr ? examine(type.value_of_key(key).value_or("")) : examine(row);
    if (found) return fmt::format("{}, and the row {} has it", *found, key_text(part.table.key_type, key));
  }
  return std::nullopt;
}

/// Looks for a stored enumerator or alternative whose name now has another number, or whose number has an unrelated
/// name. With `needs_names`, it also looks for one whose name is gone.
Misreading misread_number(const ReadTxn& txn, const StoredPart& part, const ProgramNotes& writer, bool needs_names) {
  ComparedPart compared(part);
  encoding::MeaningChange::Numbers& numbers = compared.change.moved;
  if (needs_names) numbers.merge(compared.change.removed);
  std::map<std::string, std::string> advice;
  for (const NewName& name : compared.change.new_names) {
    if (!name.number || is_rename(part.table.name_edits, writer, name)) continue;
    // A program with this edit has already started on these rows, so it has written those that have the number now.
    if (writer.name_edits && is_replacement(*writer.name_edits, name) && is_replacement(part.table.name_edits, name))
      continue;
    numbers[{name.parent, *name.number}] = change_text(name);
    advice[change_text(name)] = advice_on_stored_name(part.table, name);
  }
  if (numbers.empty()) return std::nullopt;
  Misreading problem;
  const Misreading found = search(txn, part, compared.written, [&](std::string_view value) {
    encoding::each_number(compared.written, value, [&](const TypeTree& place, std::int64_t number) {
      if (const auto at = numbers.find({&place, number}); at != numbers.end()) problem = at->second;
    });
    return problem;
  });
  if (!found || !problem) return std::nullopt;
  return fmt::format("{}. {}", *found, advice.contains(*problem) ? advice.at(*problem) : keep_numbers);
}

/// Looks for values that `writer` has stored and this program would misread. The stored schema may not show them,
/// because a program can store new enumerators, alternatives and optional fields without a migration.
Misreading misread_unrecorded(const ReadTxn& txn, const StoredPart& recorded, const ProgramNotes& writer) {
  const StoredPart part{recorded.table, recorded.format, meaning_in(writer.meanings, recorded), recorded.own};
  if (part.written.empty() || part.written == part.own || part.written == recorded.written) return {};
  if (Misreading found = misread_number(txn, part, writer, false)) return found;
  const ComparedPart compared(part), since_record(recorded);
  for (const NewName& name : compared.change.new_names) {
    // An edit of the recorded name also explains why the writer's name for that field is gone.
    const bool is_recorded = std::ranges::count(since_record.change.new_names, name.to, &NewName::to) > 0;
    if (name.number || is_recorded || is_rename(part.table.name_edits, writer, name) ||
        txn.table(part.table.name).empty())
      continue;
    return fmt::format("{}. {}", change_text(name), advice_on_name(part.table, name));
  }
  if (part.format == nullptr || !incompatibility_of_rows(part.table.name, part.written, part.own)) return {};
  const auto known = TypeTree::parse(compared.change.conflict ? recorded.written : part.own);
  const auto readable = known ? Shape::parse(known->shape()) : std::nullopt;
  const auto written = Shape::parse(compared.written.shape());
  if (!readable || !written) return {};
  const Misreading found = search(txn, part, compared.written, [&](std::string_view row) -> Misreading {
    if (!readable->problem_of(row) || written->problem_of(row)) return std::nullopt;
    return fmt::format(
        "the previous program has a field or an alternative in the rows of {} that this one lacks or has changed",
        part.table.name);
  });
  return found ? Misreading(*found + ". Start a program that has it") : std::nullopt;
}

/// Whether a timer with these parameters gets all that the signature adds from its defaults.
bool only_appends_fields(std::string_view parameters, std::string_view signature) {
  const encoding::CallMapping calls(encoding::function_signature(parameters, {}), signature, {},
                                    {.is_between_members = true});
  const encoding::TypeDifferences& found = calls.of_arguments();
  return found.adds_fields && !found.conflict && !found.narrowing && found.keeps_positions;
}

}  // namespace

TableChange change_of(const detail::TableDeclaration& table, const StoredTable& stored, const SchemaNotes& notes) {
  TableChange all;
  Misreading unexplained;
  for (const StoredPart& part : stored_parts_of(table, stored, notes)) {
    if (part.written == part.own) continue;
    const ComparedPart compared(part);
    const encoding::MeaningChange& change = compared.change;
    all.is_any = all.is_any || part.format == nullptr || part.format == &stored.format;
    if (change.conflict)
      all.conflict = fmt::format("{}. {}", *change.conflict, table.is_from_file ? keep_numbers_in_file : keep_numbers);
    // Released programs may turn their cents into a decimal, so only a table file is refused.
    if (change.rescaled && table.is_from_file)
      all.conflict = fmt::format("{}, which would change its values. {}", *change.rescaled, advice_on_file_rows);
    for (const NewName& name : change.new_names) {
      if (is_rename(table.name_edits, name)) {
        all.renames.push_back(fmt::format("{} is renamed to {}", name.what, name.to));
      } else if (!unexplained && !is_replacement(table.name_edits, name)) {
        const bool has_edits = part.format == &stored.format && name.parent == &compared.written && !name.number;
        unexplained = fmt::format("{}. {}", change_text(name),
                                  has_edits ? advice_on_rows(table, stored, &notes) : advice_on_name(table, name));
      }
    }
  }
  all.is_about_name = unexplained && !all.conflict;
  if (all.is_about_name) all.conflict = unexplained;
  for (const StoredIndex& index : stored.indexes) {
    const detail::IndexDeclaration* const own = find_index(table, index.name);
    const bool is_used = own != nullptr && !own->is_dropped && index.phase != StoredIndex::Phase::removing;
    all.is_any = all.is_any || (is_used && own->key_type != index.key_type);
  }
  return all;
}

void require_same_meanings(const Table& rows, std::string_view name, const KnownTable& known) {
  auto& txn = static_cast<detail::ReadTxnState&>(detail::TableAccess::state_of(rows));
  const ReadersProgram* const program = txn.database().program();
  if (program != nullptr && program->checks_meanings && program->tables.contains(name)) {
    const TableChange change =
        change_of(*program->tables.find(name)->second, known.stored, txn.catalog().schema->notes());
    if (change.conflict && !change.is_about_name) {
      if (rows.empty()) return;
      throw model::Rejected(Errc::version_unsupported, incompatibility_error(*change.conflict).message());
    }
  }
  known.is_understood.store(true, std::memory_order_relaxed);
}

Misreading missing_sequence(const detail::Declarations& program, const SchemaNotes& notes) {
  for (const std::string& name : notes.meanings.sequences) {
    if (program.sequences.contains(name)) continue;
    return fmt::format(
        "it has the sequence {}, which this program does not register. Under another name, a sequence would begin "
        "again "
        "at 1. Keep the name, or register the sequence as model::dropped() and migrate",
        name);
  }
  return std::nullopt;
}

Misreading misread_rows(const ReadTxn& txn, const detail::Declarations& program, const ProgramNotes& writer,
                        std::vector<std::string>& warnings) {
  const auto& schema = detail::ReadTxnState::of(txn).catalog().schema;
  if (!schema) return std::nullopt;
  for (const auto& [name, table] : program.tables) {
    const KnownTable* const known = schema->find(name);
    if (known == nullptr || (needs_retyping(*table, *schema) && txn.table(name).empty())) continue;
    const TableChange change = change_of(*table, known->stored, schema->notes());
    if (change.conflict) return change.conflict;
    for (const StoredPart& part : stored_parts_of(*table, known->stored, schema->notes())) {
      if (Misreading found = misread_number(txn, part, writer, true)) return found;
      if (Misreading found = misread_unrecorded(txn, part, writer)) return found;
      const ComparedPart since({*table, part.format, meaning_in(writer.meanings, part), part.own});
      for (const auto& [number, text] : since.change.removed)
        warnings.push_back(text + ". Do not give its number to another one while a row may have it");
    }
  }
  return missing_sequence(program, schema->notes());
}

Misreading misread_timers(const ReadTxn& txn, const Commands& commands, const ProgramNotes& writer,
                          const ProgramNotes& own) {
  struct Disputed {
    std::string why;
    std::optional<Shape> harmless;  ///< arguments of this shape still have their meaning
    std::string advice = "Keep";
  };
  std::map<std::string, Disputed, std::less<>> disputed;
  for (const auto& [name, text] : own.parameters) {
    const encoding::MeaningChange change = compare_parameters(writer, own, name);
    const auto& types = commands.all().at(name).rbegin()->second.types;
    if (change.reshaped && types && !only_appends_fields(writer.parameters.at(name), types->signature))
      disputed[name] = {*change.reshaped, Shape::parse(types->shape)};
    for (const NewName& one : change.new_names) {
      if (is_rename(detail::Declarations::of(commands).name_edits, writer, one)) continue;
      disputed[name] = {change_text(one), {}, advice_on_parameter(one) + ". Otherwise, keep"};
    }
    if (change.conflict) disputed[name] = {*change.conflict, {}};
  }
  if (disputed.empty()) return std::nullopt;
  constexpr std::size_t page = 64;
  for (auto timers = txn.timers(page); !timers.empty(); timers = txn.timers(page, timers.back().id)) {
    for (const ReadTxn::Timer& timer : timers) {
      const auto at = disputed.find(timer.command);
      if (at == disputed.end()) continue;
      const std::vector<std::string_view> args(timer.args.begin(), timer.args.end());
      const std::optional<Shape>& shape = at->second.harmless;
      if (shape && shape->check(args)) continue;
      return fmt::format(
          "{}, but a timer waits with the old ones. {} the command as it was, and give the new one another name. Or "
          "start the previous program, and run `flotilla timers cancel --command {}`",
          at->second.why, at->second.advice, timer.command);
    }
  }
  return std::nullopt;
}

}  // namespace flotilla::state

#include "schema/compatibility/rollout.hpp"

#include <algorithm>
#include <set>
#include <span>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "commands/declarations.hpp"
#include "encoding/lost_field.hpp"
#include "encoding/meaning.hpp"
#include "encoding/type_tree.hpp"
#include "flotilla/model/decimal.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/declared/declared.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// Returns the integers in the `stored` type that are wider in the newest layout which all voters have.
std::set<const TypeTree*> widened_by_all(const Programs& voters, const detail::TableDeclaration& table,
                                         const detail::FormatDeclaration* format, const TypeTree& stored) {
  while (format != &table.formats.back() && voters.all_have_layout(table.name, format[1].layout)) ++format;
  std::set<const TypeTree*> integers;
  const TypeTree common = TypeTree::parse(format->row_meaning).value_or(TypeTree());
  const encoding::MeaningChange change = encoding::compare_meanings(common, stored, {});
  for (const auto& [wide, narrow] : change.narrowed) integers.insert(narrow);
  return integers;
}

/// Whether the running step rebuilds an index of the table, or works on one that was taken out of use.
bool is_being_rebuilt(const detail::WriteTxnState& command, std::string_view table, const StoredTable* stored) {
  if (stored == nullptr || !stored->step) return false;
  return stored->step->kind == StepKind::rebuild ||
         command.catalog().schema->notes().retired.contains(index_table(table, stored->step->name));
}

/// Refuses the entry if its effect depends on one of `layouts` that this program lacks and whose step has not begun.
/// That can happen to a member that went back to an older program with entries left to apply. The effect depends on a
/// layout if all voters have it, or if `is_used_by_step`, because the rebuild of an index stores the keys of converted
/// rows.
void require_layouts(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored,
                     const TableParts& layouts, bool is_used_by_step) {
  const Programs& voters = *command.program().voters;
  for (const auto& [name, layout] : layouts) {
    if (name != table || voters.own().has_layout(table, layout) || (stored != nullptr && stored->offers(layout)))
      continue;
    if (is_used_by_step || (voters.are_all_known() && voters.all_have_layout(table, layout)))
      command.refuse_entry(fmt::format("uses the table {} with a layout or a key that this program lacks", table));
  }
}

}  // namespace

void require_same_writes(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored) {
  const Programs& voters = *command.program().voters;
  if (stored != nullptr) require_no_retyping(command, table, *stored);
  const auto is_pending = [stored](std::string_view layout) { return stored == nullptr || !stored->offers(layout); };
  const std::string* const disputed = command.rules().is_strict ? voters.disputed_layout(table) : nullptr;
  if (disputed != nullptr && is_pending(*disputed)) {
    const Error early =
        not_ready_error(table, {},
                        fmt::format("only some voters have the lossy layout {} of {}, so they would store "
                                    "different rows. Start all of them with the same program",
                                    *disputed, table))
            .error();
    command.came_too_early();
    // The command must fail even if it catches the exception, because it was not meant to go on without the table.
    command.set_misuse(early);
    throw model::Rejected(early.errc(), early.message());
  }
  for (const ProgramNotes& voter : voters.known()) {
    if (!voter.losing.empty())
      require_layouts(command, table, stored, voter.losing, is_being_rebuilt(command, table, stored));
    if (command.rules().is_strict) require_layouts(command, table, stored, voter.widening, false);
  }
  for (const auto& [name, layout] : voters.own().losing) {
    if (name == table && is_pending(layout) && voters.all_differ_from_own() && !voters.all_have_layout(table, layout))
      command.refuse_entry(fmt::format("uses the table {} without its lossy layout {}", table, layout));
  }
  for (const auto& [name, index] : voters.own().retired) {
    const StoredIndex* const built = name == table && stored != nullptr ? stored->index(index) : nullptr;
    if (built == nullptr || built->phase == StoredIndex::Phase::removing) continue;
    const auto& declared = *find_table(detail::Declarations::of(*command.program().commands), table);
    if (!find_index(declared, index)->add_keys || voters.all_differ_from_own())
      command.refuse_entry(fmt::format("needs the index {}.{}, which this program cannot maintain", table, index));
  }
}

const std::string* disputed_width(const detail::WriteTxnState& command, std::string_view table,
                                  const StoredTable* stored) {
  for (const auto& [name, layout] : command.program().voters->disputed_widths()) {
    if (name == table && command.rules().awaits_widening && (stored == nullptr || !stored->offers(layout)))
      return &layout;
  }
  return nullptr;
}

bool check_truncation(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored,
                      std::string_view key, std::string_view row) {
  const Programs& voters = *command.program().voters;
  if (std::ranges::count(voters.own().widening, table, &TableParts::value_type::first) == 0) return false;
  const auto& declared = *find_table(detail::Declarations::of(*command.program().commands), table);
  const auto* const format =
      stored == nullptr ? &declared.formats.front() : find_format(declared, stored->format.layout);
  const auto own = TypeTree::parse(declared.formats.back().row_meaning), old = TypeTree::parse(format->row_meaning);
  if (!own || !old) return false;
  const encoding::MeaningChange change = encoding::compare_meanings(*own, *old, {});
  std::string truncation;
  encoding::each_number(*own, row, [&](const TypeTree& place, std::int64_t number) {
    const auto at = change.narrowed.find(&place);
    if (at == change.narrowed.end()) return;
    const TypeTree& narrow = *at->second;
    const unsigned places = place.scale.value_or(0), kept = std::min(places, narrow.scale.value_or(places));
    const bool is_rounded = number % detail::power_of_ten(places - kept) != 0;
    if (!is_rounded && number >= narrow.least() && std::cmp_less_equal(number, narrow.largest())) return;
    truncation = fmt::format("the number {} in the row {} of {} does not fit the stored type {}",
                             detail::decimal_text(number, places), key_text(declared.key_type, key), table,
                             is_rounded ? fmt::format("Decimal<{}>", kept) : narrow.kind + narrow.number);
    if (!command.rules().is_strict || !widened_by_all(voters, declared, format, *old).contains(&narrow)) return;
    command.came_too_early();
    throw not_ready_error(table, {}, truncation + ". Call DB::migrate(), which widens it");
  });
  if (truncation.empty()) return false;
  truncation +=
      ", and was cut off as an older voter cuts it. Finish the upgrade, migrate, and correct the row with `flotilla "
      "put`";
  log_line(*command.program().log_sink, LogLevel::warning, "{}", truncation);
  command.set_caveat(std::move(truncation));
  return true;
}

void refuse_lost_value(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored,
                       KeyValue written, std::string_view kept) {
  const Programs& voters = *command.program().voters;
  const auto has_own_layouts = [&](const ProgramNotes& voter) {
    const auto theirs = voter.meanings.tables.find(table), own = voters.own().meanings.tables.find(table);
    return theirs != voter.meanings.tables.end() && theirs->second.rows == own->second.rows;
  };
  const bool have_all_layouts = voters.are_all_known() && std::ranges::all_of(voters.known(), has_own_layouts);
  if (!command.rules().refuses_lost_values) return;
  const auto& declared = *find_table(detail::Declarations::of(*command.program().commands), table);
  const auto* const format =
      stored == nullptr ? &declared.formats.front() : find_format(declared, stored->format.layout);
  const std::span pending(format + 1, &declared.formats.back() + 1);
  const auto own = TypeTree::parse(declared.formats.back().row_meaning), old = TypeTree::parse(format->row_meaning);
  const bool are_edits = std::ranges::all_of(pending, &detail::FormatDeclaration::is_edit);
  const auto field = own && old && !are_edits ? encoding::lost_field(*own, *old, written.second, kept) : std::nullopt;
  // Earlier releases let a layout lose a new field, and a lossy one change any.
  const bool was_refused = are_edits || (field && std::ranges::none_of(pending, &detail::FormatDeclaration::is_lossy));
  if (!command.rules().refuses_all_lost_values && !(was_refused && have_all_layouts)) return;
  const std::string problem = fmt::format("the row {} of {} is still stored in a layout that {}",
                                          key_text(declared.key_type, written.first), table,
                                          !field           ? "cannot hold all of its fields"
                                          : field->empty() ? "would change its value"
                                                           : "would change the field " + *field);
  // The voters with the older program store the row, so this one must too.
  if (!have_all_layouts) return command.set_caveat(problem + ". Finish the upgrade, and then write that row again");
  command.came_too_early();
  throw not_ready_error(table, {}, problem + ". Call again after the migration. `flotilla status` shows its steps");
}

}  // namespace flotilla::state

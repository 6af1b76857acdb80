#include "schema/compatibility/start_check.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "encoding/lost_field.hpp"
#include "encoding/meaning.hpp"
#include "encoding/type_tree.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/table_pass.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/compatibility/verify.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/txn/verification.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

// One build may choose its functions at run time, as tests do. So each start verifies the tables for which that is cheap.
constexpr std::uint64_t cheap_table_rows = 5000;
constexpr std::uint64_t cheap_table_bytes = 4U << 20;
constexpr std::uint64_t rows_between_checks = 1000;
constexpr std::uint64_t rows_between_reports = 1'000'000;

constexpr std::string_view edited_index_advice =
    ". To change an index, give it a new name, and drop the old one. Or stop all members, start them with the option "
    "accept_changed_schema, and migrate, which builds the index again";
constexpr std::string_view edited_rule_advice =
    ". To change a rule, give it a new name, and drop the old one with functions that give its old results. Or stop "
    "all members, start them with the option accept_changed_schema, and migrate, which applies the rule again";

using Finding = std::optional<std::string>;

/// Whether a layout for which `matches` is true has not converted all rows yet.
template <class Is>
bool awaits_layout(const detail::TableDeclaration& table, const StoredTable& stored, const Is& matches) {
  return std::ranges::any_of(table.formats, [&](const detail::FormatDeclaration& format) {
    const bool is_done = stored.offers(format.layout) && !(stored.previous && stored.format.layout == format.layout);
    return format.convert && !is_done && std::invoke(matches, format);
  });
}

bool converts_rows(const detail::Declarations& program, const detail::TableDeclaration& table,
                   const StoredTable& stored) {
  return converts_keys(program, table.name) || awaits_layout(table, stored, [](const auto&) { return true; });
}

bool has_derived_data(const StoredTable& stored) {
  return !stored.indexes.empty() || !stored.rules().empty();
}

const StoredTable& stored_or_unrecorded(const StoredSchema* schema, std::string_view table) {
  static const StoredTable unrecorded;
  const KnownTable* const known = schema != nullptr ? schema->find(table) : nullptr;
  return known == nullptr ? unrecorded : known->stored;
}

/// Checks the declaration of one table.
class TableStartCheck {
 public:
  struct Context {
    const ReadTxn& txn;
    const detail::Declarations& program;
    const Provenance& provenance;
    const CheckSettings& settings;
    Tolerated& tolerated;
  };
  TableStartCheck(const Context& context, const detail::TableDeclaration& table, const StoredTable& stored)
      : context_(context), txn_(context.txn), tolerated_(context.tolerated), table_(table), stored_(stored) {}

  /// Returns why the program must not start.
  Finding run() {
    const bool converts = converts_rows(context_.program, table_, stored_);
    if (!converts && !has_derived_data(stored_)) return std::nullopt;
    TablePass pass(txn_, table_, stored_);
    const Table rows = txn_.table(table_.name);
    const bool is_read = needs_pass(rows);
    if (Finding loss = is_read ? read_rows(rows, converts, pass) : std::nullopt) return loss;
    for (const StoredIndex& index : stored_.indexes) {
      if (Finding refusal = judge(index, is_read && pass.may_differ(index))) return refusal;
    }
    for (const StoredRule& rule : stored_.rules()) {
      if (Finding refusal = judge(rule, is_read && pass.may_differ(rule))) return refusal;
    }
    return std::nullopt;
  }

 private:
  /// Each start must tell the other members which layouts lose data, and which dropped indexes it cannot maintain.
  bool needs_pass(const Table& rows) const {
    const auto is_dropped = [this](const detail::IndexDeclaration& index) {
      return (index.is_dropped || table_.is_dropped) && index.add_keys && stored_.offers(index.name);
    };
    if (!context_.provenance.is_same_build || context_.settings.accepts_changes ||
        awaits_layout(table_, stored_, &detail::FormatDeclaration::is_lossy) ||
        std::ranges::any_of(table_.indexes, is_dropped))
      return true;
    if (rows.size() > cheap_table_rows) return false;
    std::uint64_t bytes = 0;
    for (const KeyValue pair : rows.all()) bytes += pair.second.size();
    return bytes <= cheap_table_bytes;
  }

  Finding read_rows(const Table& rows, bool converts, TablePass& pass) {
    std::uint64_t count = 0;
    for (const auto [key, row] : rows.all()) {
      if (Finding loss = converts ? refused_loss({key, row}) : std::nullopt) return loss;
      pass.add_row(key, row);
      if (++count % rows_between_checks != 0) continue;
      context_.settings.progress.verified_rows += rows_between_checks;
      if (context_.settings.progress.is_cancelled) return "cancelled";
      if (count % rows_between_reports != 0) continue;
      log_line(context_.settings.log, LogLevel::info, "this build has verified {} of the {} rows of {}", count,
               rows.size(), table_.name);
    }
    return std::nullopt;
  }

  /// Converts a row through all later layouts, and its key as model::was() says. Returns a message if that loses data
  /// although it is not declared to, and notes the lossy layouts that do lose some. If a function of a layout refuses
  /// the row, this leaves it to the migration step to report that.
  Finding loss_in(KeyValue pair) {
    const auto lost_in_row = [&](const std::exception& lost) {
      return fmt::format("for the row {} of {}, {}", key_text(table_.key_type, pair.first), table_.name, lost.what());
    };
    try {
      const detail::TableDeclaration* const target = find_table(context_.program, table_.moves_to);
      if (target != nullptr && target->was->new_key) target->was->new_key(pair.first);
    } catch (const std::exception& thrown) {
      // No new key would find the row, so this program could not even correct it.
      return lost_in_row(thrown) +
             ". If model::was() cannot convert that key, start the previous program here, and remove the row";
    }
    const std::uint32_t tag = detail::take_tag(pair.second);
    auto format =
        std::ranges::find(table_.formats, tag, [](const auto& one) { return detail::tag_of_layout(one.layout); });
    if (format == table_.formats.end()) return std::nullopt;
    try {
      for (Bytes row(pair.second); ++format != table_.formats.end(); row = format->convert(row)) {
        if (format->is_lossy && format->loses(row)) tolerated_.losing.emplace(table_.name, format->layout);
      }
      return std::nullopt;
    } catch (const detail::LostInLayout& lost) {
      return lost_in_row(lost);
    } catch (const std::exception&) {
      return std::nullopt;
    }
  }

  /// Once a step has begun, the previous program cannot start, so this one must be able to correct the row.
  Finding refused_loss(KeyValue pair) {
    Finding loss = loss_in(pair);
    const bool has_begun = stored_.previous || stored_.is_moving();
    if (!loss || !(has_begun || (context_.provenance.is_inherited && context_.provenance.is_deployed))) return loss;
    tolerated_.has_inherited = tolerated_.has_inherited || !has_begun;
    if (!std::exchange(has_warned_of_loss_, true)) tolerated_.warnings.push_back(*loss);
    return std::nullopt;
  }

  /// Returns a message if a pending layout gives one of these fields another unit. No row may show that yet, but the
  /// first one that does would get other keys or sums here than on the members without that layout.
  Finding changed_unit(std::string_view kind, std::string_view name, const std::vector<detail::FieldAt>& fields) const {
    const auto* const format = find_format(table_, stored_.format.layout);
    if (context_.provenance.is_deployed || format == &table_.formats.back()) return std::nullopt;
    const auto now = TypeTree::parse(table_.formats.back().row_meaning), old = TypeTree::parse(format->row_meaning);
    for (const detail::FieldAt& field : fields) {
      const auto position = static_cast<std::size_t>(field.position);
      if (field.is_of_key || !now || !old || !now->has_fields() || position >= now->parts.size()) continue;
      const TypeTree* const former = encoding::former_field(*now, position, *old);
      const std::string whole =
          fmt::format("the field {} of the {} {}.{}", now->parts[position].field, kind, table_.name, name);
      if (former == nullptr) continue;
      if (Finding conflict = encoding::compare_meanings(*former, now->parts[position], whole).conflict) return conflict;
    }
    return std::nullopt;
  }

  Finding judge(const StoredIndex& index, bool may_differ) {
    const detail::IndexDeclaration* const own = find_index(table_, index.name);
    if (own == nullptr || index.phase == StoredIndex::Phase::removing) return std::nullopt;
    Finding found = own->add_keys ? std::nullopt : Finding("");
    if (!found && may_differ) found = first_difference(txn_, table_.name, stored_, index, *own);
    const bool is_in_rows = found.has_value();
    if (!found) found = changed_unit("index", index.name, own->fields);
    if (!found) return std::nullopt;
    const StoredSchema& schema = *stored_schema_of(txn_);
    const KnownTable& known = *schema.find(table_.name);
    known.doubt_about(*known.stored.index(index.name)) = true;
    if (own->is_dropped || table_.is_dropped)
      return tolerated_.unmaintained.emplace(table_.name, index.name), std::nullopt;
    // A write that leaves the converted keys as they are does not remove the stored ones.
    for (const auto& layout : context_.provenance.were_losing) {
      const auto is_it = [&](const auto& format) { return format.is_lossy && format.layout == layout.second; };
      if (layout.first == table_.name && awaits_layout(table_, stored_, is_it)) tolerated_.losing.insert(layout);
    }
    const bool is_known = schema.findings().has_index(table_.name, index.name) ||
                          schema.notes().comparisons.contains(table_.name) ||
                          std::ranges::count(tolerated_.losing, table_.name, &TableParts::value_type::first) > 0;
    if (!tolerates(is_known, is_in_rows)) return found->append(edited_index_advice);
    tolerated_.warnings.push_back(*found + ". DB::migrate() builds it again");
    return std::nullopt;
  }

  Finding judge(const StoredRule& rule, bool may_differ) {
    const detail::RuleDeclaration* const own = find_rule(table_, rule.name);
    if (own == nullptr || rule.phase == StoredRule::Phase::spoiled) return std::nullopt;
    Finding found = may_differ ? check_rule(txn_, {table_.name, stored_, rule}, table_).problem() : std::nullopt;
    const bool is_in_rows = found.has_value();
    if (!found) found = changed_unit("total", rule.name, own->fields);
    if (!found) found = changed_unit("total", rule.name, own->sums);
    if (!found) return std::nullopt;
    const StoredSchema& schema = *stored_schema_of(txn_);
    const KnownTable& known = *schema.find(table_.name);
    known.doubt_about(*known.stored.rule(rule.name)) = true;
    const bool is_known = schema.findings().has_rule(table_.name, rule.name) ||
                          (stored_.failure && stored_.failure->name == rule.name) ||
                          stored_.failure_of(StepKind::recheck, rule.name) != nullptr;
    if (!tolerates(is_known, is_in_rows)) return found->append(edited_rule_advice);
    tolerated_.warnings.push_back(*found + ". DB::migrate() applies the rule again");
    return std::nullopt;
  }

  /// `is_known`: a migration will already repair the difference. Only one that `is_in_rows` can be inherited.
  bool tolerates(bool is_known, bool is_in_rows) {
    if (is_known || context_.settings.accepts_changes) return true;
    if (!is_in_rows || !context_.provenance.is_inherited) return false;
    return tolerated_.has_inherited = true;
  }

  const Context& context_;
  const ReadTxn& txn_;
  Tolerated& tolerated_;
  const detail::TableDeclaration& table_;
  const StoredTable& stored_;
  bool has_warned_of_loss_ = false;
};

}  // namespace

std::uint64_t rows_to_check(const ReadTxn& txn, const detail::Declarations& program) {
  std::uint64_t rows = 0;
  for (const auto& [name, table] : program.tables) {
    const StoredTable& stored = stored_or_unrecorded(stored_schema_of(txn), name);
    if (has_derived_data(stored) || converts_rows(program, *table, stored)) rows += txn.table(name).size();
  }
  return rows;
}

Result<Tolerated> check_program(const ReadTxn& txn, const detail::Declarations& program, const Provenance& provenance,
                                const CheckSettings& settings) {
  const auto schema = exact_schema(txn);
  if (!schema) return fail(schema.error());
  const TableNames retyped = retyped_tables(txn, program);
  if (auto compatible = check_compatible(program, schema->get(), retyped); !compatible) return fail(compatible.error());
  Tolerated tolerated;
  const TableStartCheck::Context context{txn, program, provenance, settings, tolerated};
  Finding refusal;
  for (const auto& [name, table] : program.tables) {
    if (retyped.contains(name)) continue;
    if (!refusal) refusal = TableStartCheck(context, *table, stored_or_unrecorded(schema->get(), name)).run();
    if (settings.progress.is_cancelled)
      return fail(Errc::shutting_down, "the member was closed while it verified its rows");
    if (txn.error()) return fail(*txn.error());
  }
  if (!refusal && !tolerated.has_inherited) return tolerated;
  // Damage looks the same, but has another remedy.
  if (const auto intact = verify_tables(txn, [] { return false; }); !intact) return fail(intact.error());
  if (refusal) return fail(incompatibility_error(*refusal));
  return tolerated;
}

}  // namespace flotilla::state

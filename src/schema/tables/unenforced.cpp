#include "schema/tables/unenforced.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// Returns nullptr unless the stored schema has the table that declares the constraint.
const StoredTable* table_with(const Constraint& constraint, const StoredSchema* schema) {
  if (schema == nullptr) return nullptr;
  const bool is_origin = !constraint.origin.empty() && !has_moved(schema, constraint.origin, constraint.table);
  const KnownTable* const known = schema->find(is_origin ? constraint.origin : constraint.table);
  return known == nullptr ? nullptr : &known->stored;
}

/// A rule judges all writes once its step has begun, but a unique index only when it is complete.
bool is_enforced_in(const StoredTable& table, const Constraint& constraint) {
  return constraint.is_index ? table.offers(constraint.name) : table.rule(constraint.name) != nullptr;
}

}  // namespace

void check_enforced(detail::WriteTxnState& command, std::string_view table, bool is_removal) {
  for (const DeclaredConstraints::Declared& declared : command.program().voters->constraints().of(table)) {
    const Constraint& constraint = declared.constraint;
    if (constraint.by_removal != is_removal) continue;
    const StoredTable* const stored = table_with(constraint, command.catalog().schema.get());
    if (stored != nullptr && is_enforced_in(*stored, constraint)) continue;
    // After a step has failed, somebody must be able to correct the rows.
    const bool is_held = declared.others == 0 && (stored == nullptr || !stored->failure);
    if (!is_held && std::exchange(declared.has_warned, true)) continue;
    const std::string what =
        fmt::format("the {} {}.{}", constraint.is_index ? "unique index" : "rule", constraint.table, constraint.name);
    if (is_held) {
      command.came_too_early();
      throw not_ready_error(constraint.table, constraint.name,
                            fmt::format("{} is not enforced yet, so {} cannot be written until the migration has come "
                                        "that far. `flotilla status` shows its steps",
                                        what, table));
    }
    log_line(*command.program().log_sink, LogLevel::warning,
             "{} is written, but {} is not enforced until a migration has added it. Call DB::migrate() first, or "
             "start all voters with Options::auto_migrate or --auto-migrate",
             table, what);
  }
}

}  // namespace flotilla::state

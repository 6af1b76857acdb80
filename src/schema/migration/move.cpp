#include "schema/migration/move.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "commands/declarations.hpp"
#include "flotilla/model/origin.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/duplicates.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/migration/findings.hpp"
#include "schema/migration/rule_steps.hpp"
#include "schema/tables/sequence.hpp"
#include "state/access/consumer_rows.hpp"

namespace flotilla::state {
namespace {

/// Removes all rows in one entry, unlike a drop, so that no reader sees only a part of them.
void discard(WriteTxn& txn, const std::string& name, StoredTable table) {
  txn.notify(detail::moves_topic, name);
  while (table.rule_list) drop_rule(txn, name, table, table.rules().back().name);
  forget_findings(name);
  table_for_step(txn, name).clear();
  for (const StoredIndex& index : table.indexes) {
    table_for_step(txn, index_table(name, index.name)).clear();
    if (index.may_have_duplicates()) Duplicates(txn.table(name), index_table(name, index.name)).clear();
    store_table(index_table(name, index.name), {.phase = StoredTable::Phase::dropped});
  }
}

}  // namespace

Result<void> check_consumers(WriteTxn& txn, const std::string& from, const std::string& to) {
  for (const auto [name, row] : txn.table(consumers_table).all()) {
    const std::vector<std::string> tables = decode_consumer(row).value_or(StoredConsumer()).interest.tables;
    if (std::ranges::count(tables, from) == 0 || std::ranges::count(tables, to) > 0) continue;
    return fail(Errc::command_failed,
                fmt::format("the consumer {} follows {}, and would miss the changes of {}. Replace it by one that "
                            "follows both tables, and migrate again",
                            name, from, to));
  }
  return {};
}

void end_move(WriteTxn& txn, const std::string& name, StoredTable& table) {
  RunningStep step = table.step.value();
  FLOTILLA_ASSERT(step.kind == StepKind::move);
  if (table.failure) {
    drop_references(txn, step.name, name, table);
    discard(txn, step.name, stored_table(step.name));
    store_table(step.name, {.phase = StoredTable::Phase::dropped});
    return table.step.reset();
  }
  WriteTable sequences = txn.table(sequences_table);
  if (const auto last = sequences.get(own_sequence(name))) {
    sequences.put(own_sequence(step.name), Bytes(*last));
    sequences.remove(own_sequence(name));
  }
  if (converts_keys(running_program(), name)) drop_references(txn, name, name, table);
  hand_over_rules(name, table, step.name);
  discard(txn, name, table);
  step.phase = RunningStep::Phase::complete;
  table = running_rules().remembers_moves
              ? StoredTable::moved(step.name, converts_keys(running_program(), name) ? table.key_type : "")
              : StoredTable{.phase = StoredTable::Phase::dropped};
  table.step = step;
}

}  // namespace flotilla::state

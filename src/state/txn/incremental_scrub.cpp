#include "state/txn/incremental_scrub.hpp"

#include <optional>
#include <utility>

#include "engine/pairs/checked_pairs.hpp"
#include "state/rows/checksums.hpp"
#include "state/txn/database.hpp"

namespace flotilla::state {

struct IncrementalScrub::Step {
  std::shared_ptr<Database> database;
  Stretch stretch;
  Result<void> result;
  // Only for a table of the application:
  std::optional<lmdb::Txn> txn;
  buffer::MergedPairs pairs;
  PassedKeys passed;
};

IncrementalScrub::IncrementalScrub() = default;
IncrementalScrub::~IncrementalScrub() = default;

void IncrementalScrub::read_pages(std::shared_ptr<Database> database, std::uint64_t bytes) {
  // If the database was replaced, the current table starts over.
  if (database_.lock() != database) from_.clear();
  if (from_.empty()) drops_ = database->drops();
  database_ = database;
  if (tables_.empty()) {
    const auto catalog = database->catalog();
    for (const auto& [name, table] : *catalog) tables_.push_back(name);
    // The empty name stands for LMDB's list of free pages.
    tables_.insert(tables_.end(), {"", reserved_table});
  }
  step_ = std::make_unique<Step>();
  step_->database = std::move(database);
  step_->stretch = {tables_.back(), from_, bytes};
  const Environment& env = step_->database->environment();
  step_->result = env.files().open(env.readable_path(), files::FileSystem::Mode::read).and_then([&](const auto& file) {
    return env.pin_with_meta().and_then(
        [&](const auto& pinned) { return check_stretch(*file, pinned.second, step_->stretch); });
  });
}

void IncrementalScrub::track_changes() {
  Step& step = *step_;
  const auto catalog = step.database->catalog();
  const auto table = catalog->find(step.stretch.table);
  if (!step.result || table == catalog->end()) return;
  step.result =
      step.database->read_applied(step.pairs, true).map([&](lmdb::Txn txn) { step.txn.emplace(std::move(txn)); });
  if (!step.result) return;
  PassedKeys& passed = step.database->passed_keys();
  if (from_.empty()) passed = {table->second.dbi};
  passed.end = step.stretch.end;
  step.passed = passed;
  if (!passed.end || passed.was_cleared) passed = {};
}

Result<void> IncrementalScrub::sum(Step& step) {
  if (from_.empty()) sum_ = 0;
  const auto catalog = step.database->catalog();
  CheckedPairs pairs(step.pairs.fastest(), *catalog);
  int code = pairs.each(step.passed.table, from_, [&](const KeyValue& pair) {
    const bool is_inside = step.passed.contain(step.passed.table, pair.first);
    if (is_inside) sum_ += checksum_of({pair.first, pair.second});
    return is_inside;
  });
  if (code == lmdb::wrong_pair) return fail(damaged_pair(pairs.damaged_table(), pairs.damaged_key()));
  std::string_view bytes;
  if (code == 0) code = Rows(step.pairs, step.database->environment().reserved()).get(table_key(tables_.back()), bytes);
  if (code != 0) return fail(lmdb::error_of(code, "check a table"));
  if (step.passed.end) return {};
  const auto row = decode_table(bytes);
  return row && row->checksum == sum_ + step.passed.added ? Result<void>() : check_checksums({tables_.back()});
}

Result<std::uint64_t> IncrementalScrub::sum_pairs() {
  const std::unique_ptr<Step> step = std::move(step_);
  // If the table was cleared meanwhile, all its pairs are newer than this pass, so the rest of it is skipped.
  if (step->passed.was_cleared) step->stretch.end.reset();
  if (step->txn && !step->passed.was_cleared) step->result = sum(*step);
  // The sums include pending batches, so the table starts over if one of those was dropped.
  if (step->txn && step->database->drops() != drops_) {
    from_.clear();
    return step->stretch.bytes;
  }
  if (!step->result) {
    // The apply thread already tracks these keys, but their sum is incomplete, so the table starts over.
    if (step->txn) from_.clear();
    if (step->result.error() == Errc::damaged) step->database->environment().record_damage(step->result.error());
    return fail(step->result.error());
  }
  from_ = step->stretch.end.value_or(Bytes());
  if (from_.empty()) tables_.pop_back();
  return step->stretch.bytes;
}

}  // namespace flotilla::state

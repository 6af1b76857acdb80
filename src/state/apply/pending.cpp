// The functions of StateMachine that publish and drop pending batches, and that change the records of their entries.
#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "state/apply/state_machine.hpp"

namespace flotilla::state {
namespace {

/// So many objects of published batches are kept for later ones.
constexpr std::size_t spare_batches_max = 16;
constexpr std::size_t spare_batch_bytes_max = 1U << 20;

}  // namespace

std::unique_ptr<PendingBatch> StateMachine::spare_batch() {
  const std::lock_guard lock(pending_mutex_);
  if (spare_.empty()) return std::make_unique<PendingBatch>();
  auto batch = std::move(spare_.back());
  spare_.pop_back();
  return batch;
}

bool StateMachine::has_pending() const {
  const std::lock_guard lock(pending_mutex_);
  return !pending_.empty();
}

bool StateMachine::lacks_changes() const {
  const std::lock_guard lock(pending_mutex_);
  return feed_.recording() && !pending_.empty() && !pending_.front()->has_changes;
}

Result<void> StateMachine::publish(Database& database, Index through, const Note& note) {
  const std::lock_guard lock(pending_mutex_);
  const auto is_due = [&](const auto& batch) {
    return batch->applied.index <= through && (batch->has_changes || !feed_.recording());
  };
  const auto count = static_cast<std::size_t>(std::ranges::find_if_not(pending_, is_due) - pending_.begin());
  if (count == 0) return {};
  if (auto noted = note(pending_[count - 1]->applied); !noted) return noted;
  for (std::size_t i = 0; i < count; ++i) {
    std::unique_ptr<PendingBatch> batch = std::move(pending_.front());
    pending_.pop_front();
    batch->writes.publish();
    if (batch->catalog) database.publish(std::exchange(batch->catalog, nullptr));
    show(*batch, batch->effects);
    const std::size_t bytes = batch->writes.written.capacity() * sizeof(buffer::Written) +
                              (batch->effects ? batch->effects->capacity() : 0) + batch->changes.memory();
    if (spare_.size() < spare_batches_max && bytes <= spare_batch_bytes_max) spare_.push_back(std::move(batch));
  }
  return {};
}

/// Tells all but the readers of tables what a batch has done.
void StateMachine::show(PendingBatch& batch, std::optional<std::string_view> effects) {
  const Applied& last = batch.applied;
  FLOTILLA_ASSERT(last.index > published_.index);
  if (sink_ != nullptr) {
    sink_->committed({{published_.index, published_.digest},
                      {last.index, last.digest},
                      last.time,
                      std::exchange(batch.schema_before, nullptr),
                      effects});
  }
  std::swap(published_, batch.applied);
  publish_applied(std::exchange(batch.nodes, nullptr), batch.next_expiry);
  if (batch.has_changes) feed_.committed(batch.changes, published_.index, batch.digests);
}

Result<void> StateMachine::drop_pending(Database& database) {
  const std::lock_guard lock(pending_mutex_);
  tried_through_ = {};
  catalog_ = nullptr;
  if (pending_.empty()) return {};
  for (; !pending_.empty(); pending_.pop_back()) database.drop(pending_.back()->writes);
  ran_ = published_;
  requests_ = {};
  deferred_work_.early_timers.clear();
  buffer::MergedPairs pairs;
  const auto txn = database.read_applied(pairs);
  Sessions sessions;
  int code = 0;
  bool is_intact = true;
  if (!txn) {
    fault_ = txn.error();
  } else if (!sessions.load(Rows(pairs, database.environment().reserved()), code, is_intact)) {
    fault_.emplace(Errc::damaged, "a session row is malformed");
  } else if (code != 0) {
    fault_ = lmdb::error_of(code, "read the sessions");
  } else if (!is_intact) {
    database.environment().record_damage(lmdb::error_of(lmdb::wrong_row, "read the sessions"));
    fault_.emplace(Errc::diverged, "a session row is damaged");
  }
  sessions_ = std::move(sessions);
  return fault_ ? Result<void>(fail(*fault_)) : Result<void>();
}

std::span<const RedoRecord> StateMachine::records_from(Index index) {
  if (redo_log_ == nullptr || index > redo_log_->last()) return {};
  if (read_records_.from(index).empty()) read_records_ = redo_log_->read(index);
  return read_records_.from(index);
}

std::span<const RedoRecord> StateMachine::records_of(std::span<const raft::Entry> entries) {
  const auto records = records_from(entries.front().index);
  const auto fits = [](const raft::Entry& entry, const RedoRecord& record) { return record.belongs_to(entry); };
  return records.first(static_cast<std::size_t>(std::ranges::mismatch(entries, records, fits).in2 - records.begin()));
}

void StateMachine::forget_from(Index index) {
  FLOTILLA_ASSERT(index > ran_.index);
  read_records_ = {};
  if (index <= recorded_through()) redo_log_->remove_after(index.previous());
}

Index StateMachine::follow_failures() {
  FLOTILLA_ASSERT(ran_.index == published_.index);
  const EntryId next{ran_.index.next()};
  for (SkippedEntries* const failed : {&safeguards_.disputed, &safeguards_.suspended})
    failed->erase(failed->begin(), failed->lower_bound(next));
  Index first;
  for (const SkippedEntries* const failed : {&safeguards_.skipped, &safeguards_.disputed, &safeguards_.suspended}) {
    const auto has_run = [this](const EntryId& id) {
      const auto records = records_from(id.index);
      return !records.empty() && records.front().entry_crc == id.crc && !records.front().is_decided;
    };
    const auto found = std::find_if(failed->lower_bound(next), failed->end(), has_run);
    if (found != failed->end() && (!first || found->index < first)) first = found->index;
  }
  if (first) forget_from(first);
  return first;
}

Result<void> StateMachine::take_records(Index first, std::span<const RedoRecord> records) {
  FLOTILLA_ASSERT(first > ran_.index && !records.empty() && redo_log_ != nullptr);
  const Index last = first + (records.size() - 1);
  // If only a result has differed, the later votes of this member are right, and may belong to a majority.
  std::vector<RedoSegment> later;
  std::vector<RedoRecord> all(records.begin(), records.end());
  const auto own = records_from(last);
  if (!own.empty() && own.front().effects.digest == records.back().effects.digest) {
    for (auto more = records_from(last.next()); !more.empty(); more = records_from(first + all.size())) {
      all.insert(all.end(), more.begin(), more.end());
      later.push_back({.bytes = read_records_.bytes});
    }
  }
  forget_from(first);
  return redo_log_->append(first, all);
}

}  // namespace flotilla::state

#include "state/apply/recorded_changes.hpp"

#include "state/rows/rows.hpp"
#include "state/values/digest.hpp"

namespace flotilla::state {
namespace {

/// Returns Effect::writes, as WriteTxnState has computed it.
std::uint64_t add_changes(Index index, EffectRecord record, EventList& events) {
  using enum EffectOp::Kind;
  WrittenHash written;
  for (EffectOp op; take_op(record.ops, op);) {
    const auto operation = static_cast<Write::Operation>(op.kind);
    if (op.kind <= notify) {
      written.add(operation, WrittenHash::table(op.table, op.table_kind), {op.key, op.value});
      events.add(index, record.time, operation, op.table, op.key, op.value);
    } else if (op.kind <= cancel) {
      written.add(operation, 0, {op.key, op.value});
    } else if (op.kind == schema) {
      written.add(Write::Operation::put, 0, {std::string(schema_prefix).append(op.key), op.value});
    }
  }
  return written.value();
}

}  // namespace

// The log may still have the records of entries that were replaced. So each record must continue the digest of the one before it.
std::optional<RecordedChanges> read_changes(const RedoLog& log, Index after, std::optional<std::uint64_t> digest,
                                            const DigestAt& through, std::size_t bytes_max) {
  RecordedChanges changes;
  if (!after) digest = 0;
  if (digest) changes.digests.push_back(*digest);
  RedoSegment segment;
  for (Index index = digest ? after.next() : after; index <= through.index; index = index.next()) {
    if (segment.from(index).empty()) segment = log.read(index);
    if (segment.from(index).empty()) return std::nullopt;
    const EffectRecord& record = segment.from(index).front().effects;
    if (index > after) {
      const Effect effect{record.code, add_changes(index, record, changes.events)};
      if (next_digest(changes.digests.back(), index, effect) != record.digest) return std::nullopt;
    }
    changes.digests.push_back(record.digest);
    // Both lists may have reserved twice what they hold.
    if (changes.events.memory() / 2 + changes.digests.size() * sizeof record.digest > bytes_max) return std::nullopt;
  }
  if (changes.digests.back() != through.digest) return std::nullopt;
  changes.events.shrink();
  return changes;
}

}  // namespace flotilla::state

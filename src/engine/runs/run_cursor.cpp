#include "engine/runs/run_cursor.hpp"

#include <iterator>
#include <optional>

#include "engine/runs/merged_runs.hpp"

namespace flotilla::state::runs {
namespace {

/// Merges the stored runs with the entries that the running command has added. A change of direction starts a new scan
/// from the current key.
class RunCursor final : public PairCursor {
 public:
  RunCursor(Pairs& stored, MDB_dbi dbi, Entries* added)
      : code_(read_manifest(stored, dbi, manifest_)), merged_(stored, dbi, code_), added_(added) {}

  int move(MDB_cursor_op op, KeyValue& pair) override {
    const std::string_view wanted = pair.first;
    switch (op) {
      case MDB_FIRST: start_at({}); break;
      case MDB_LAST: start_below(std::nullopt); break;
      case MDB_SET_KEY:
      case MDB_SET_RANGE: start_at(wanted); break;
      case MDB_PREV: is_backward_ ? skip_current_key() : start_below(current_.key()); break;
      case MDB_NEXT:
      case MDB_NEXT_NODUP: is_backward_ ? start_at(Bytes(current_.key()) + '\0') : skip_current_key(); break;
      default: return EINVAL;
    }
    if (code_ != 0) return code_;
    const Entry* const next = next_entry();
    if (next == nullptr || (op == MDB_SET_KEY && next->key() != wanted)) return MDB_NOTFOUND;
    current_ = *next;
    pair = current_.pair();
    return 0;
  }

  int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) override {
    pairs = {&single_, 1};
    return move(op, single_);
  }

 private:
  void start_at(std::string_view key) {
    is_backward_ = false;
    merged_.start_at(manifest_.runs, key);
    if (added_ != nullptr) at_ = added_->by_key().lower_bound(key);
  }
  void start_below(std::optional<std::string_view> key) {
    is_backward_ = true;
    merged_.start_below(manifest_.runs, key);
    if (added_ != nullptr) at_ = key ? added_->by_key().lower_bound(*key) : added_->by_key().end();
  }
  const Entry* next_added() const {
    if (added_ == nullptr || at_ == (is_backward_ ? added_->by_key().begin() : added_->by_key().end())) return nullptr;
    return &added_->all()[(is_backward_ ? std::prev(at_) : at_)->second];
  }
  /// Returns whichever of the next stored and the next added entry comes first in the direction of the scan.
  const Entry* next_entry() const {
    const Entry* const added = next_added();
    if (merged_.current() == nullptr) return added;
    const Entry& stored = merged_.current()->entry;
    return added != nullptr && (*added < stored) != is_backward_ ? added : &stored;
  }
  /// Moves both sources past the current key. During an index build, several runs can have the same key.
  void skip_current_key() {
    while (merged_.current() != nullptr && merged_.current()->entry.has_key_of(current_)) merged_.step();
    if (const Entry* const added = next_added(); added != nullptr && added->has_key_of(current_))
      std::advance(at_, is_backward_ ? -1 : 1);
  }

  Manifest manifest_;
  int code_;
  MergedRuns merged_;
  Entries* const added_;
  Entries::Positions::const_iterator at_;  ///< in a backward scan, it is one past the next added entry
  bool is_backward_ = false;
  Entry current_;
  KeyValue single_;  ///< the one pair that read_many() returns
};

}  // namespace

int RunPairs::get(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  if (added_ != nullptr) {
    const auto at = added_->by_key().find(key);
    if (at != added_->by_key().end()) return value = added_->all()[at->second].value(), 0;
  }
  Manifest manifest;
  int code = read_manifest(stored_, dbi, manifest);
  MergedRuns merged(stored_, dbi, code);
  for (const Run& run : manifest.runs) {
    merged.start_at({&run, 1}, key);
    if (merged.current() != nullptr && merged.current()->entry.key() == key)
      return value = merged.current()->entry.value(), 0;
  }
  return code == 0 ? MDB_NOTFOUND : code;
}

int RunPairs::count(MDB_dbi dbi, std::uint64_t& pairs) {
  Manifest manifest;
  const int code = read_manifest(stored_, dbi, manifest);
  pairs = added_ == nullptr ? 0 : added_->size();
  for (const Run& run : manifest.runs) pairs += run.entries;
  return code;
}

int RunPairs::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  cursor = std::make_unique<RunCursor>(stored_, dbi, added_);
  return 0;
}

}  // namespace flotilla::state::runs

#include "state/runs/run_cursor.hpp"

#include <iterator>
#include <optional>

#include "state/runs/merged_runs.hpp"

namespace flotilla::state::runs {
namespace {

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
      case MDB_PREV: is_backward_ ? pass() : start_below(present_.key()); break;
      case MDB_NEXT:
      case MDB_NEXT_NODUP: is_backward_ ? start_at(Bytes(present_.key()) + '\0') : pass(); break;
      default: return EINVAL;
    }
    if (code_ != 0) return code_;
    const Entry* const next = nearest();
    if (next == nullptr || (op == MDB_SET_KEY && next->key() != wanted)) return MDB_NOTFOUND;
    present_ = *next;
    pair = present_.pair();
    return 0;
  }

  int run_on(MDB_cursor_op op, std::span<const KeyValue>& run) override {
    run = {&only_, 1};
    return move(op, only_);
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
  const Entry* nearest() const {
    const Entry* const added = next_added();
    if (merged_.present() == nullptr) return added;
    const Entry& stored = merged_.present()->entry;
    return added != nullptr && (*added < stored) != is_backward_ ? added : &stored;
  }
  void pass() {
    while (merged_.present() != nullptr && merged_.present()->entry.has_key_of(present_)) merged_.step();
    if (const Entry* const added = next_added(); added != nullptr && added->has_key_of(present_))
      std::advance(at_, is_backward_ ? -1 : 1);
  }

  Manifest manifest_;
  int code_;
  MergedRuns merged_;
  Entries* const added_;
  Entries::Positions::const_iterator at_;  ///< going backward, it is one above the next entry
  bool is_backward_ = false;
  Entry present_;
  KeyValue only_;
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
    if (merged.present() != nullptr && merged.present()->entry.key() == key)
      return value = merged.present()->entry.value(), 0;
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

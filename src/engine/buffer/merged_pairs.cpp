#include "engine/buffer/merged_pairs.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "base/codec.hpp"
#include "engine/buffer/empty_ranges.hpp"

namespace flotilla::state::buffer {
namespace {

/// Comes after all values of a key.
constexpr auto last_duplicate = [] {
  std::array<char, duplicate_bytes_max + 1> bytes{};
  bytes.fill('\xff');
  return bytes;
}();

/// Merges two sources: LMDB's cursor and the buffer's. Where both have a sort key, the buffer's version wins.
/// Invariant: in the direction of the last move, each source is at its first sort key that is not before the current
/// pair.
class MergedCursor final : public PairCursor {
 public:
  MergedCursor(const View& view, MDB_dbi dbi, TableKind kind, std::unique_ptr<PairCursor> stored) noexcept
      : newest_(view.newest()),
        is_of_batch_(view.is_of_batch),
        merged_steps_(view.merged_steps),
        dbi_(dbi),
        kind_(kind),
        stored_(std::move(stored)),
        changes_(view, dbi) {}
  MergedCursor(const MergedCursor&) = delete;
  MergedCursor& operator=(const MergedCursor&) = delete;
  ~MergedCursor() override {
    if (steps_ >= reported_steps_min) report_steps();
  }

  int move(MDB_cursor_op op, KeyValue& pair) override {
    const int code = dispatch(op, pair);
    pair = pair_;
    return code;
  }

  int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) override {
    const bool forward = op == MDB_NEXT;
    std::size_t count = 0;
    int code = 0;
    if (order_ < 0 && stored_code_ == 0 && forward == changes_.is_forward()) {
      if (read_stored_run(op, pairs)) return 0;
      if (stored_code_ != 0) {  // LMDB's cursor has made its step already
        if (code = find_visible_pair({}); code != 0) return code;
        read_pairs_[count++] = pair_;
      }
    }
    while (count < read_pairs_.size() && (code = step(forward)) == 0) {
      read_pairs_[count++] = pair_;
      if (order_ < 0 && (ahead_.empty() || is_before_changes(ahead_.front()))) break;
    }
    if (steps_ += count; steps_ >= reported_steps_max) report_steps();
    pairs = {read_pairs_.data(), count};
    return count > 0 ? 0 : code;
  }

  int seek(const SortKey& sort_key, std::string_view only_key = {}) {
    seek_stored(sort_key);
    changes_.seek(&sort_key, true);
    return find_visible_pair(only_key);
  }

 private:
  /// The consecutive sort keys without a visible pair, such as tombstones, that one move has stepped over.
  struct Passed {
    const Node* first = nullptr;
    const Node* last = nullptr;
    unsigned count = 0;  ///< not counting those in the ranges that it has skipped
  };
  static constexpr unsigned steps_per_skip = 8;  ///< a skip costs about as much as this many steps
  static constexpr unsigned range_keys_min = 3 * steps_per_skip;

  // All readers share the counter, so short scans leave it alone.
  static constexpr std::uint64_t reported_steps_min = 8;
  static constexpr std::uint64_t reported_steps_max = 4096;

  void report_steps() noexcept {
    if (merged_steps_ != nullptr) merged_steps_->fetch_add(steps_, std::memory_order_relaxed);
    steps_ = 0;
  }

  bool is_before_changes(const KeyValue& stored) const noexcept {
    if (changes_.node() == nullptr) return true;
    const int order = compare(sort_key_of(kind_, stored), changes_.node()->sort_key());
    return changes_.is_forward() ? order < 0 : order > 0;
  }

  bool fill_ahead(MDB_cursor_op op) {
    if (ahead_.empty()) stored_code_ = stored_->read_many(op, ahead_);
    if (stored_code_ != 0) ahead_ = {};
    return stored_code_ == 0;
  }

  /// Takes the next pairs of LMDB that come before the buffer's next key, without comparing each of them. Returns false if
  /// there are none. Requires: the current pair is one that only LMDB has.
  bool read_stored_run(MDB_cursor_op op, std::span<const KeyValue>& pairs) {
    reads_runs_ = true;
    if (!fill_ahead(op)) return false;
    const auto is_before = [this](const KeyValue& stored) { return is_before_changes(stored); };
    const auto end = is_before(ahead_.back()) ? ahead_.end() : std::ranges::partition_point(ahead_, is_before);
    if (end == ahead_.begin()) return false;
    pairs = {ahead_.begin(), end};
    ahead_ = ahead_.subspan(pairs.size());
    pair_ = stored_pair_ = pairs.back();
    return true;
  }

  int dispatch(MDB_cursor_op op, const KeyValue& wanted) {
    switch (op) {
      case MDB_NEXT: return step(true);
      case MDB_PREV: return step(false);
      case MDB_NEXT_DUP: return step(true, pair_.first);
      case MDB_NEXT_NODUP:
        return kind_ == TableKind::plain ? step(true)
                                         : seek({pair_.first, {last_duplicate.data(), last_duplicate.size()}});
      case MDB_FIRST: return seek({});
      case MDB_SET_RANGE: return seek({wanted.first, {}});
      case MDB_SET_KEY: return seek({wanted.first, {}}, wanted.first);
      case MDB_GET_BOTH_RANGE: return seek(wanted, wanted.first);
      case MDB_LAST:
        move_stored(MDB_LAST);
        changes_.seek(nullptr, false);
        return find_visible_pair({});
      default: return MDB_INCOMPATIBLE;
    }
  }

  bool move_stored(MDB_cursor_op op, const KeyValue& wanted = {}) {
    reads_runs_ = false;
    ahead_ = {};
    stored_pair_ = wanted;
    stored_code_ = stored_->move(op, stored_pair_);
    return stored_code_ == 0;
  }
  bool has_failed() const noexcept { return stored_code_ != 0 && stored_code_ != MDB_NOTFOUND; }

  void seek_stored(const SortKey& sort_key) {
    const auto& [key, value] = sort_key;
    const bool may_exist = kind_ != TableKind::plain && !value.empty() && value.size() <= duplicate_bytes_max;
    if (may_exist && (move_stored(MDB_GET_BOTH_RANGE, sort_key) || has_failed())) return;
    if (!move_stored(key.empty() ? MDB_FIRST : MDB_SET_RANGE, sort_key)) return;
    if (!value.empty() && stored_pair_.first == key) move_stored(MDB_NEXT_NODUP);
  }

  int step(bool forward, std::string_view only_key = {}) {
    if (forward != changes_.is_forward()) [[unlikely]] {
      const SortKey sort_key = sort_key_of(kind_, pair_);
      if (!forward) {
        reverse_from(sort_key);
        return find_visible_pair({});
      }
      if (const int code = seek(sort_key); code != 0) return code;
    }
    step_sources();
    return find_visible_pair(only_key);
  }

  /// Requires: the stored cursor is at its first pair that is not before `sort_key`.
  void reverse_from(const SortKey& sort_key) {
    if (reads_runs_ && stored_code_ == 0) seek_stored(sort_key);
    if (!has_failed()) move_stored(stored_code_ == 0 ? MDB_PREV : MDB_LAST);
    changes_.seek(&sort_key, false);
  }

  void step_sources() {
    if (order_ >= 0 && changes_.node() != nullptr) changes_.step();
    if (order_ > 0 || stored_code_ != 0) return;
    const MDB_cursor_op op = changes_.is_forward() ? MDB_NEXT : MDB_PREV;
    if (!reads_runs_) {
      stored_code_ = stored_->move(op, stored_pair_);
    } else if (fill_ahead(op)) {
      stored_pair_ = ahead_.front();
      ahead_ = ahead_.subspan(1);
    }
  }

  /// Advances to the next sort key that has a visible pair. Unless `only_key` is empty, it stops at any other key.
  int find_visible_pair(std::string_view only_key) {
    Passed passed;
    const int code = find_pair(only_key, passed);
    if (passed.count >= range_keys_min && !has_failed()) [[unlikely]]
      note_empty_range(passed);
    return code;
  }

  int find_pair(std::string_view only_key, Passed& passed) {
    for (;;) {
      const Node* const node = changes_.node();
      if (has_failed() || (node == nullptr && stored_code_ != 0)) return stored_code_;
      const int sign = changes_.is_forward() ? 1 : -1;
      order_ = node == nullptr     ? -1
               : stored_code_ != 0 ? 1
                                   : sign * compare(sort_key_of(kind_, stored_pair_), node->sort_key());
      if (!only_key.empty() && (order_ <= 0 ? stored_pair_ : node->sort_key()).first != only_key) return MDB_NOTFOUND;
      const Version* const version = order_ < 0 ? nullptr : changes_.visible().version;
      if (version == nullptr ? order_ <= 0 : !version->is_removed) {
        pair_ = version == nullptr ? stored_pair_ : node->pair(*version);
        return 0;
      }
      if (passed.first == nullptr) passed.first = node;
      passed.last = node;
      if (++passed.count % steps_per_skip != 0 || !skip_empty_range(node->sort_key())) step_sources();
    }
  }

  /// Moves both sources past the empty range that contains this sort key. Returns false if no such range is known.
  [[gnu::noinline]] bool skip_empty_range(const SortKey& sort_key) {
    const auto bound = newest_.layer->empty_ranges().skip_target(dbi_, sort_key, newest_.commit, changes_.is_forward());
    if (!bound) return false;
    const SortKey goal = bound->sort_key();
    seek_stored(goal);
    changes_.is_forward() ? changes_.seek(&goal, true) : reverse_from(goal);
    return true;
  }

  [[gnu::noinline]] void note_empty_range(const Passed& passed) const {
    const SortKey low = (changes_.is_forward() ? passed.first : passed.last)->sort_key();
    const SortKey high = (changes_.is_forward() ? passed.last : passed.first)->sort_key();
    EmptyRanges& empty_ranges = newest_.layer->empty_ranges();
    is_of_batch_ ? empty_ranges.record(dbi_, low, high, newest_.commit) : empty_ranges.suggest(dbi_, low);
  }

  const View::Part& newest_;
  const bool is_of_batch_;
  std::atomic<std::uint64_t>* const merged_steps_;
  std::uint64_t steps_ = 0;  ///< that are not yet in merged_steps_
  const MDB_dbi dbi_;
  const TableKind kind_;
  const std::unique_ptr<PairCursor> stored_;
  int stored_code_ = MDB_NOTFOUND;  ///< of its last move
  KeyValue stored_pair_;
  std::span<const KeyValue> ahead_;  ///< the pairs after that one which LMDB's cursor has passed already
  bool reads_runs_ = false;          ///< LMDB's cursor may be beyond those too, so it cannot make single steps
  ViewCursor changes_;
  /// Which source is at the current sort key: LMDB if negative, the buffer if positive, and both if 0.
  int order_ = 0;
  KeyValue pair_;
  std::array<KeyValue, read_many_max / 2> read_pairs_;
};

}  // namespace

int MergedPairs::find(const LookupKey& lookup, std::string_view& value) {
  const bool is_plain = lookup.sort_key.second.empty();
  value = lookup.sort_key.second;
  const Version* const version = view_.find(lookup);
  if (version == nullptr)
    return is_plain ? stored_.get(lookup.table, lookup.sort_key.first, value)
                    : stored_.find_pair(lookup.table, lookup.sort_key);
  if (is_plain) value = version->value();
  return version->is_removed ? MDB_NOTFOUND : 0;
}

int MergedPairs::get(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  if (!view_.has_table(dbi)) return stored_.get(dbi, key, value);
  if (stored_.kind(dbi) == TableKind::plain) return find({dbi, {key, {}}}, value);
  std::unique_ptr<PairCursor> cursor;
  KeyValue pair{key, {}};
  int code = open_cursor(dbi, cursor);
  if (code == 0) code = cursor->move(MDB_SET_KEY, pair);
  value = pair.second;
  return code;
}

int MergedPairs::count(MDB_dbi dbi, std::uint64_t& pairs) {
  const Version* const version = view_.find(LookupKey::count_of(dbi));
  if (version == nullptr) return stored_.count(dbi, pairs);
  pairs = get_fixed<std::uint64_t>(version->value().data());
  return 0;
}

int MergedPairs::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  if (!view_.has_table(dbi)) return stored_.open_cursor(dbi, cursor);
  std::unique_ptr<PairCursor> stored;
  if (const int code = stored_.open_cursor(dbi, stored); code != 0) return code;
  cursor.reset(new (std::nothrow) MergedCursor(view_, dbi, stored_.kind(dbi), std::move(stored)));
  return cursor ? 0 : ENOMEM;
}

// An error is ignored here, and only leaves the range unrecorded. A command that reads there will get the error itself.
void MergedPairs::record_suggested_ranges() {
  for (const RangeBound& bound : view_.newest().layer->empty_ranges().take_suggestions()) {
    std::unique_ptr<PairCursor> stored;
    if (stored_.open_cursor(bound.table, stored) != 0) continue;
    MergedCursor(view_, bound.table, stored_.kind(bound.table), std::move(stored)).seek(bound.sort_key());
  }
}

}  // namespace flotilla::state::buffer

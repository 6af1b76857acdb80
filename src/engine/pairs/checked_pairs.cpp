#include "engine/pairs/checked_pairs.hpp"

#include <algorithm>
#include <new>
#include <span>
#include <utility>

#include "engine/lmdb/mapped_pages.hpp"

namespace flotilla::state {
namespace {

bool is_relative(MDB_cursor_op op) noexcept {
  return op == MDB_NEXT || op == MDB_PREV || op == MDB_NEXT_NODUP || op == MDB_NEXT_DUP;
}

/// Damage to a position or a page number can lead a cursor to an intact pair that belongs elsewhere. `from` is the key that the
/// move has left or sought.
bool is_in_order(MDB_cursor_op op, std::string_view from, std::string_view found) noexcept {
  if (op == MDB_SET_RANGE) return compare_keys(found, from) >= 0;
  if (!is_relative(op)) return true;
  return op == MDB_PREV ? compare_keys(found, from) < 0 : compare_keys(found, from) > 0;
}

}  // namespace

// A damaged pair ends the run of a read_many(), and only the next step fails. So a scan that stops before it is not refused.

/// The cursor of a plain table.
class CheckedPairs::Verifying final : public PairCursor {
 public:
  Verifying(CheckedPairs& owner, MDB_dbi dbi, std::unique_ptr<PairCursor> stored) noexcept
      : owner_(owner), dbi_(dbi), stored_(std::move(stored)) {}

  int move(MDB_cursor_op op, KeyValue& pair) override {
    if (std::exchange(is_damaged_next_, false) && is_relative(op)) return lmdb::wrong_pair;
    const std::string_view from = op == MDB_SET_RANGE ? pair.first : last_key_;
    if (const int code = stored_->move(op, pair); code != 0) return code;
    if (!owner_.is_intact(pair.first, pair.second) || !is_in_order(op, from, pair.first))
      return owner_.found_damage(dbi_, pair.first);
    last_key_ = pair.first;
    pair.second.remove_suffix(pair_checksum_bytes);
    return 0;
  }

  int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) override {
    if (is_damaged_next_) return lmdb::wrong_pair;
    std::span<const KeyValue> stored;
    if (const int code = stored_->read_many(op, stored); code != 0) return code;
    KeyValue* checked = run_.pairs;
    const int direction = op == MDB_PREV ? -1 : 1;
    std::string_view last_key = last_key_;
    for (const auto& [key, bytes] : stored) {
      if (!owner_.is_intact(key, bytes) || compare_keys(key, last_key) * direction <= 0) [[unlikely]] {
        is_damaged_next_ = true;
        if (const int code = owner_.found_damage(dbi_, key); checked == run_.pairs) return code;
        break;
      }
      last_key = key;
      std::construct_at(checked++, key, std::string_view(bytes.data(), bytes.size() - pair_checksum_bytes));
    }
    last_key_ = last_key;
    pairs = {run_.pairs, checked};
    return 0;
  }

 private:
  /// Most cursors never read a run, so its memory is not initialized.
  union Run {
    Run() noexcept {}  // NOLINT(modernize-use-equals-default): that one would be deleted
    KeyValue pairs[read_many_max];
  };

  CheckedPairs& owner_;
  const MDB_dbi dbi_;
  const std::unique_ptr<PairCursor> stored_;
  std::string_view last_key_;  ///< it stays valid, because the cursor ends before the next write
  bool is_damaged_next_ = false;
  Run run_;
};

/// The cursor of a table with sorted duplicates. It makes each move in the mirror too.
class CheckedPairs::Comparing final : public PairCursor {
 public:
  Comparing(CheckedPairs& owner, MDB_dbi dbi, std::unique_ptr<PairCursor> stored,
            std::unique_ptr<PairCursor> mirror) noexcept
      : owner_(owner), dbi_(dbi), stored_(std::move(stored)), mirror_(std::move(mirror)) {}

  int move(MDB_cursor_op op, KeyValue& pair) override {
    if (const int code = std::exchange(next_code_, 0); code != 0 && is_relative(op)) return code;
    const KeyValue wanted = pair;
    const int code = stored_->move(op, pair);
    return compare(op, wanted, code, pair);
  }

  int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) override {
    if (next_code_ != 0) return next_code_;
    if (const int code = stored_->read_many(op, pairs); code != 0) return compare(op, {}, code, {});
    std::size_t equal = 0;
    while (equal < pairs.size() && (next_code_ = compare(op, {}, 0, pairs[equal])) == 0) ++equal;
    pairs = pairs.first(equal);
    return equal > 0 ? 0 : next_code_;
  }

 private:
  /// Makes the move in the mirror. Returns the `code` that it had in the table, if both agree.
  int compare(MDB_cursor_op op, KeyValue mirrored, int code, const KeyValue& found) {
    if (code != 0 && code != MDB_NOTFOUND) return code;
    const int mirror_code = mirror_->move(op, mirrored);
    if (mirror_code != 0 && mirror_code != MDB_NOTFOUND) return mirror_code;
    if (mirror_code == code && (code != 0 || mirrored == found)) return code;
    return owner_.found_damage(dbi_, code == 0 ? found.first : mirrored.first);
  }

  CheckedPairs& owner_;
  const MDB_dbi dbi_;
  const std::unique_ptr<PairCursor> stored_;
  const std::unique_ptr<PairCursor> mirror_;
  int next_code_ = 0;
};

int CheckedPairs::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  std::unique_ptr<PairCursor> stored;
  if (const int code = stored_->open_cursor(dbi, stored); code != 0) return code;
  if (catalog_->has_duplicates(dbi)) {
    std::unique_ptr<PairCursor> mirror;
    if (const int code = stored_->open_cursor(mirror_of(dbi), mirror); code != 0) return code;
    cursor.reset(new (std::nothrow) Comparing(*this, dbi, std::move(stored), std::move(mirror)));
  } else {
    cursor.reset(new (std::nothrow) Verifying(*this, dbi, std::move(stored)));
  }
  return cursor ? 0 : ENOMEM;
}

bool CheckedPairs::is_large_intact(std::string_view key, std::string_view stored) noexcept {
  if (!large_count_) return has_right_checksum(key, stored);
  const LargeValue value{stored.data() + stored.size(), stored_checksum(stored)};
  const auto known = std::span(large_values_).first(std::min(*large_count_, large_values_.size()));
  if (std::ranges::contains(known, value)) return true;
  if (!has_right_checksum(key, stored)) return false;
  large_values_[(*large_count_)++ % large_values_.size()] = value;
  return true;
}

int CheckedPairs::get_first_duplicate(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  std::string_view mirrored;
  const int code = stored_->get(dbi, key, value);
  const int mirror_code = stored_->get(mirror_of(dbi), key, mirrored);
  for (const int one : {code, mirror_code}) {
    if (one != 0 && one != MDB_NOTFOUND) return one;
  }
  return mirror_code == code && (code != 0 || mirrored == value) ? code : found_damage(dbi, key);
}

int CheckedPairs::found_damage(MDB_dbi dbi, std::string_view key) noexcept {
  damaged_dbi_ = dbi;
  damaged_key_bytes_ = key.copy(damaged_key_.data(), damaged_key_.size());
  return lmdb::wrong_pair;
}

}  // namespace flotilla::state

// Reads the application's tables, and returns no pair that has changed since it was stored.
//
// Each value of a plain table ends with a checksum, which this verifies and leaves out. Sorted duplicates have no room for one,
// because they are keys to LMDB. So such a table has a *mirror*, a second table with the same pairs, and each read compares the two.
// All layers below this one, including the write buffer and undo records, pass the stored bytes on as they are. So none of them can
// give a damaged value a new checksum.
//
// Thread: that of the transaction.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/lmdb/catalog.hpp"
#include "engine/pairs/pair_checksum.hpp"
#include "engine/pairs/pairs.hpp"

namespace flotilla::state {

/// Its functions and its cursors return lmdb::wrong_pair for a damaged pair. The cursors must not outlive it.
class CheckedPairs final : public Pairs {
 public:
  CheckedPairs() noexcept = default;
  CheckedPairs(Pairs& stored, const Catalog& catalog) noexcept { use(stored, catalog); }
  /// Both must live as long as this is used.
  void use(Pairs& stored, const Catalog& catalog) noexcept {
    stored_ = &stored;
    catalog_ = &catalog;
  }

  /// Until the next call, a large value is verified only once. A command may look at one many times, and all members wait for it.
  /// A read transaction does not do this, because it may stay open while its pages leave the memory and return.
  void begin_command() noexcept { large_count_ = 0; }

  [[gnu::always_inline]] int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override {
    if (catalog_->has_duplicates(dbi)) [[unlikely]]
      return get_first_duplicate(dbi, key, value);
    if (const int code = stored_->get(dbi, key, value); code != 0) return code;
    if (!is_intact(key, value)) [[unlikely]]
      return found_damage(dbi, key);
    value.remove_suffix(pair_checksum_bytes);
    return 0;
  }
  int count(MDB_dbi dbi, std::uint64_t& pairs) override { return stored_->count(dbi, pairs); }
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;

  /// These two say where the last wrong_pair was found. The key itself may be what is damaged.
  std::string_view damaged_table() const noexcept { return catalog_->name_of(damaged_dbi_); }
  std::string_view damaged_key() const noexcept { return {damaged_key_.data(), damaged_key_bytes_}; }

 private:
  class Verifying;
  class Comparing;
  /// A write may put another value in the same place, but not with the same checksum.
  struct LargeValue {
    const char* end;
    std::uint32_t checksum;
    bool operator==(const LargeValue&) const = default;
  };

  [[gnu::always_inline]] bool is_intact(std::string_view key, std::string_view stored) noexcept {
    return has_usual_size(stored) ? has_right_checksum(key, stored) : is_large_intact(key, stored);
  }
  bool is_large_intact(std::string_view key, std::string_view stored) noexcept;
  int get_first_duplicate(MDB_dbi dbi, std::string_view key, std::string_view& value);
  int found_damage(MDB_dbi dbi, std::string_view key) noexcept;

  Pairs* stored_ = nullptr;
  const Catalog* catalog_ = nullptr;
  std::optional<std::size_t> large_count_;   ///< how many this command has verified; nullopt outside of commands
  std::array<LargeValue, 64> large_values_;  ///< the last of them
  MDB_dbi damaged_dbi_ = 0;
  std::size_t damaged_key_bytes_ = 0;
  std::array<char, key_bytes_max> damaged_key_;
};

}  // namespace flotilla::state

// The checksums of the application's tables (FORMAT.md#checksums).
//
// The checksum of a pair cannot show that the pair is missing, or is an outdated one. So the row of each table has a sum over all its
// pairs, which every write keeps up to date. read_content() compares it with the pairs that it finds.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <string_view>

#include <xxhash.h>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/pairs/pair_checksum.hpp"
#include "flotilla/txn.hpp"
#include "state/rows/rows.hpp"

namespace flotilla::state {

/// Returns what a pair with this checksum of its own adds to that of its table. A write that replaces the pair thus need not read
/// the old value. The key counts again, or else such a write would hide that it has hit a damaged key.
inline std::uint64_t share_of(std::string_view key, std::uint32_t pair_checksum) noexcept {
  return XXH3_64bits_withSeed(key.data(), key.size(), pair_checksum);
}
inline std::uint64_t checksum_of(const KeyValue& pair) noexcept {
  return share_of(pair.first, PairChecksum(pair.first, pair.second).number());
}

/// The keys of one table that an IncrementalScrub has passed, and what writes have done to them since. Thread: apply.
struct PassedKeys {
  MDB_dbi table = 0;              ///< 0: none
  std::optional<Bytes> end = {};  ///< nullopt: all keys
  std::uint64_t added = 0;        ///< to the checksum
  bool was_cleared = false;

  bool contain(MDB_dbi dbi, std::string_view key) const noexcept { return dbi == table && (!end || key < *end); }
};

/// How one LMDB transaction has changed the checksums. It allocates nothing while commands run, because a command may
/// catch std::bad_alloc and go on. Thread: apply.
class ChecksumChanges {
 public:
  /// Also sums up the changes of these keys, and adds them there in committed().
  void follow(PassedKeys& keys) noexcept { passed_ = keys.table == 0 ? nullptr : &keys; }
  void committed() noexcept;
  /// `share` is the result of share_of().
  void add(MDB_dbi table, std::string_view key, std::uint64_t share) noexcept {
    added_to(table) += share;
    if (has_passed(table, key)) added_to(passed_slot) += share;
  }
  void remove(MDB_dbi table, std::string_view key, std::uint64_t share) noexcept { add(table, key, 0 - share); }
  /// The same for an earlier command, so undo() does not take it back.
  void remove_earlier(MDB_dbi table, std::string_view key, std::uint64_t share) noexcept;
  void clear(MDB_dbi table) noexcept;
  void begin_command() noexcept;
  /// Takes back the changes since begin_command().
  void undo() noexcept;
  /// Updates the rows of the changed tables. Returns LMDB's code.
  int write(const Rows& rows, const Catalog& catalog) const;

 private:
  std::uint64_t& added_to(MDB_dbi table) noexcept;
  bool has_passed(MDB_dbi table, std::string_view key) const noexcept {
    return passed_ != nullptr && passed_->contain(table, key);
  }

  static constexpr MDB_dbi passed_slot = 0;  ///< no table has this handle
  PassedKeys* passed_ = nullptr;
  std::bitset<handles_max> changed_;
  std::bitset<handles_max> cleared_;
  std::array<std::uint64_t, handles_max> added_;  ///< only valid for changed tables
  /// What the running command has found, for each table that it has changed.
  struct Before {
    MDB_dbi table;
    bool cleared;
    std::uint64_t added;
  };
  std::array<Before, handles_max> before_;
  std::size_t before_count_ = 0;
  std::bitset<handles_max> has_before_;
};

// A hash of the application's tables. It depends on their contents only, not on how these are stored in pages.

/// Takes the tables in order of their names. Each table is followed by its pairs, in order of keys and then of values.
class ContentHash {
 public:
  ContentHash() : state_(XXH3_createState()) {
    if (state_ == nullptr) throw std::bad_alloc();
    XXH3_64bits_reset(state_.get());
  }
  void table(std::string_view name, TableKind kind, std::uint64_t pairs) {
    add(name);
    add_number(static_cast<std::uint64_t>(kind));
    add_number(pairs);
  }
  void pair(std::string_view key, std::string_view value) {
    add(key);
    add(value);
  }
  std::uint64_t digest() const { return XXH3_64bits_digest(state_.get()); }

 private:
  struct Free {
    void operator()(XXH3_state_t* state) const noexcept { XXH3_freeState(state); }
  };
  void add_number(std::uint64_t number) { XXH3_64bits_update(state_.get(), &number, sizeof number); }
  // With their lengths, two different contents never result in the same sequence of bytes.
  void add(std::string_view bytes) {
    add_number(bytes.size());
    XXH3_64bits_update(state_.get(), bytes.data(), bytes.size());
  }

  std::unique_ptr<XXH3_state_t, Free> state_;
};

}  // namespace flotilla::state

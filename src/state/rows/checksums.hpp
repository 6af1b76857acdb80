// The checksums of the application's tables (FORMAT.md#checksums).
//
// LMDB's pages have none. So the row of each table has the sum of the hashes of its pairs, which every write keeps up
// to date. read_content() compares it with the pairs that it finds.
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
#include "flotilla/txn.hpp"
#include "state/rows/rows.hpp"
#include "state/values/digest.hpp"

namespace flotilla::state {

/// Returns what a pair adds to the checksum of its table.
inline std::uint64_t checksum_of(const HashedPair& pair) noexcept {
  const std::uint64_t parts[] = {pair.key, pair.value};
  return XXH3_64bits(parts, sizeof parts);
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
  void add(MDB_dbi table, std::string_view key, const HashedPair& pair) noexcept { add(table, key, checksum_of(pair)); }
  /// `value` is the stored one, which may still be on the disk.
  void remove(MDB_dbi table, std::string_view key, std::string_view value) noexcept;
  /// The same for an earlier command, so undo() does not take it back.
  void remove_earlier(MDB_dbi table, std::string_view key, std::string_view value) noexcept;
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
  void add(MDB_dbi table, std::string_view key, std::uint64_t sum) noexcept {
    added_to(table) += sum;
    if (has_passed(table, key)) added_to(passed_slot) += sum;
  }

  static constexpr MDB_dbi passed_slot = 0;  ///< no table has this handle
  PassedKeys* passed_ = nullptr;
  std::bitset<tables_max + 3> changed_;
  std::bitset<tables_max + 3> cleared_;
  std::array<std::uint64_t, tables_max + 3> added_;  ///< only valid for changed tables
  /// What the running command has found, for each table that it has changed.
  struct Before {
    MDB_dbi table;
    bool cleared;
    std::uint64_t added;
  };
  std::array<Before, tables_max + 3> before_;
  std::size_t before_count_ = 0;
  std::bitset<tables_max + 3> has_before_;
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

// Keeps the bytes that a command has read unchanged until it ends, with as few copies as possible.
//
// A page that this LMDB transaction has not written is in the memory map, where it does not change. LMDB copies a page to
// the heap when it first writes to it, and every later write may change or free that copy. So what a command reads from
// such a page is copied again, into memory that lives as long as the command. Thread: apply.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <memory_resource>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

class KeptViews {
 public:
  /// `map`: the memory to which LMDB has mapped the file.
  KeptViews(std::size_t page_bytes, std::string_view map);

  /// Returns bytes that LMDB has just returned for this key, or a copy of them. Throws std::bad_alloc if there is
  /// no memory, or if a command that shares its batch has very many copies.
  std::string_view keep(MDB_dbi dbi, std::string_view key, std::string_view bytes);
  bool may_copy(MDB_dbi dbi) const noexcept { return changed_tables_[dbi]; }
  /// To be called before each call of LMDB that may write.
  void before_write() noexcept { ++writes_; }
  /// To be called after each write that has changed a table. `value_bytes`: the size of the value that it has stored.
  void changed(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) noexcept;
  /// Frees the copies.
  void end_command() noexcept;
  /// Whether earlier commands have written in this transaction. Without them, the running one may need fewer copies.
  bool shares_batch() const noexcept { return earlier_writes_ > 0; }
  std::size_t copied_bytes() const noexcept { return copied_bytes_; }

 private:
  struct LargeCopy {
    std::string_view bytes;
    std::uint32_t puts = 0;  ///< of values of its size, when it was made
  };
  std::string_view keep_large(std::string_view key, std::string_view bytes);
  std::string_view copy(std::string_view bytes);

  const std::string_view map_;
  const std::size_t large_bytes_;     ///< a value of this size or more has pages of its own
  std::uint64_t writes_ = 0;          ///< in this LMDB transaction; may count too many
  std::uint64_t earlier_writes_ = 0;  ///< the same before the running command
  std::bitset<handles_max> changed_tables_;
  /// How many large values of each size were stored. Sizes share a counter, which only causes more copies.
  std::array<std::uint32_t, 509> large_puts_{};
  std::unordered_set<std::size_t> large_keys_;  ///< hashes of the keys under which large values were stored
  bool knows_large_keys_ = true;                ///< false if there was no memory for one of them
  // All of the running command:
  std::unordered_map<const char*, LargeCopy> large_copies_;  ///< by the address of the original
  std::size_t copied_bytes_ = 0;
  std::array<char, 4096> first_copies_;  ///< enough for most commands
  std::pmr::monotonic_buffer_resource copies_{first_copies_.data(), first_copies_.size()};
};

}  // namespace flotilla::state

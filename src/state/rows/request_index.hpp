// Finds the rows of requests that are stored in the order of their expiry (FORMAT.md#request-index).
//
// The index maps the hash of an id to the times at which its rows expire. It is a log-structured hash table with two levels. New
// entries wait in memory, in partitions by the highest bits of their hashes, and a log of rows lets a start find them again.
// After every few changes, the next partition in turn is merged into its chunks in the database. So a page takes many entries at
// once, memory holds at most one round of changes, and a lookup reads one chunk. A Bloom filter of fixed size spares
// most new ids even that, as long as the database has no more than some millions of them.
//
// Invariant: each request that has not expired has an entry. An entry need not have a request, so the rows decide.
//
// Thread: apply. Functions that return an int return LMDB's code.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "state/rows/rows.hpp"

namespace flotilla::state {

class RequestIndex {
 public:
  /// The row `request index`. A round has about two million changes, and half of their entries wait at a time.
  struct Head {
    std::uint64_t seed = 0;  ///< callers do not know it, so they cannot prepare ids that collide
    std::uint8_t partition_bits = 14;
    std::uint32_t changes_per_merge = 128;
    std::uint64_t merges = 0;

    std::string encode() const;
    static std::optional<Head> decode(std::string_view bytes);
  };

  explicit RequestIndex(const Head& head) : head_(head) {}

  /// Returns a row of the log or a chunk whose times of expiry are changed. `change` must keep their order.
  static std::string with_times(std::string_view row, const std::function<std::uint64_t(std::uint64_t)>& change);

  /// Appends the times after `time` at which a row of this id may expire.
  int find(const Rows& rows, std::string_view id, std::uint64_t time, std::vector<std::uint64_t>& times);
  int add(const Rows& rows, std::string_view id, std::uint64_t expires);
  /// Stores the entries of the batch, and does the merges that are due. `removed` expired requests count as changes too, so
  /// the index also shrinks when no new ids arrive.
  int end_batch(const Rows& rows, std::uint64_t time, std::size_t removed);
  // One of these two must follow each batch.
  void committed(std::uint64_t time);
  void aborted();

 private:
  /// The time has two halves, so that an entry needs no padding.
  struct Entry {
    std::uint32_t hash, expires_high, expires_low;

    static Entry of(std::uint32_t hash, std::uint64_t expires) noexcept {
      return {hash, static_cast<std::uint32_t>(expires >> 32), static_cast<std::uint32_t>(expires)};
    }
    std::uint64_t expires() const noexcept { return std::uint64_t{expires_high} << 32 | expires_low; }
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };
  /// A Bloom filter that sets three bits in one word.
  class Filter {
   public:
    void add(std::uint32_t hash) noexcept { words_[hash % words_.size()] |= bits_of(hash); }
    bool may_have(std::uint32_t hash) const noexcept { return (~words_[hash % words_.size()] & bits_of(hash)) == 0; }

   private:
    static std::uint64_t bits_of(std::uint32_t hash) noexcept;
    std::array<std::uint64_t, 64> words_{};
  };
  struct Partition {
    std::vector<Entry> waiting;
    /// Has the entries of the chunks too. After a start, it is missing until the next merge, unless there are no chunks yet.
    std::unique_ptr<Filter> filter;
  };
  /// How far the next merge is, as of a commit or within a batch.
  struct Progress {
    std::uint64_t changes = 0;
    std::uint64_t logged = 0;  ///< entries since the last merge
  };
  template <class Visit>
  static void each_entry(std::string_view bytes, Visit visit);
  static std::string encode(const Entry* begin, const Entry* end);

  std::uint32_t hash_of(std::string_view id) const noexcept;
  std::uint64_t partition_count() const noexcept { return std::uint64_t{1} << head_.partition_bits; }
  std::uint32_t partition_of(std::uint32_t hash) const noexcept { return hash >> (32 - head_.partition_bits); }
  void keep(const Entry& entry);
  int load(const Rows& rows);
  int merge(const Rows& rows, std::uint32_t partition, std::uint64_t time);
  int trim_log(const Rows& rows, std::uint64_t time, std::size_t count) const;

  Head head_;                          ///< as of the last commit
  std::vector<Partition> partitions_;  ///< empty until the first use
  Progress progress_;
  std::uint64_t committed_time_ = 0;
  // Of the running batch:
  std::vector<Entry> added_;
  std::uint64_t new_merges_ = 0;
  std::optional<Progress> new_progress_;
};

}  // namespace flotilla::state

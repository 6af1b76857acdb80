// The newest entries of the log, in memory, and the terms of older ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <boost/container/deque.hpp>

#include "flotilla/types.hpp"
#include "raft/entry.hpp"

namespace flotilla::raft {

/// Holds the entries from memory_first_index() to last_index() without gaps. It also knows the terms of older entries,
/// as runs of equal terms. For an index whose term is not known, term_at() returns nullopt and never 0.
class Tail {
 public:
  /// The first entry will follow (base_index, base_term), which has the time base_time.
  Tail(Index base_index, Term base_term, std::uint64_t base_time);
  /// Learns the terms of the entries before the first one. The last run includes that entry's predecessor. Requires:
  /// nothing was appended yet.
  void learn_terms(std::vector<TermRun> older);

  /// The oldest entry in memory, or last_index() + 1 if no entry is in memory.
  Index memory_first_index() const noexcept { return evicted_.next(); }
  Index last_index() const noexcept { return evicted_ + slots_.size(); }
  Term last_term() const noexcept { return runs_.back().term; }
  std::uint64_t last_time() const noexcept { return slots_.empty() ? evicted_time_ : slots_.back().entry.time; }
  /// Returns nullopt if the term is not known, or `index` is above last_index().
  std::optional<Term> term_at(Index index) const noexcept;
  /// The oldest index whose term is known.
  Index known_first_index() const noexcept { return runs_.front().first; }

  bool in_memory(Index index) const noexcept { return index > evicted_ && index <= last_index(); }
  /// Requires: in_memory(index).
  const Entry& at(Index index) const;
  /// Returns the entries from `first` to at most `last`: as many as fit into `bytes_max`, but at least one. Requires:
  /// `first` is in memory, last <= last_index().
  std::vector<Entry> slice(Index first, Index last, std::size_t bytes_max) const;
  /// Record bytes of the entries in (after, through]. Requires: after + 1 >= memory_first_index(), through <=
  /// last_index().
  std::uint64_t bytes(Index after, Index through) const;

  /// Requires: entry.index = last_index() + 1, entry.term >= last_term().
  void append(Entry entry);
  /// Removes everything after `last_kept`. Requires: last_kept + 1 >= memory_first_index().
  void truncate(Index last_kept);
  /// Drops everything. The next entry follows an installed snapshot that ends with (base_index, base_term).
  void reset(Index base_index, Term base_term, std::uint64_t base_time);
  /// Takes the oldest entry out of memory. Its term stays known. Requires: there is one.
  Entry pop();
  /// Forgets the terms below `first`, except those of entries in memory.
  void forget_terms(Index first);

  /// Returns the first known index with the same term as `index`. Requires: term_at(index) is known.
  Index first_of_term(Index index) const;
  /// Returns the last known index at or below `at_most` whose term is at most `term`; nullopt if there is none.
  std::optional<Index> last_not_above(Term term, Index at_most) const noexcept;

  /// Checks that runs, entries and sizes agree, which is slow. Returns the name of a broken invariant, or nullptr.
  const char* broken() const;

 private:
  struct Slot {
    Entry entry;
    std::uint64_t end;  ///< record bytes of everything appended up to here, except what was truncated
  };
  std::uint64_t end_of(Index index) const;
  std::size_t slot_of(Index index) const { return static_cast<std::size_t>(index - evicted_) - 1; }
  /// Finds the run of `index`. Requires: index >= known_first_index().
  std::vector<TermRun>::const_iterator run_of(Index index) const noexcept;

  /// A deque of blocks never moves its entries. A ring buffer would move all of them when it grows, which takes about
  /// ten milliseconds.
  boost::container::deque<Slot, void, boost::container::deque_options_t<boost::container::block_size<1024>>> slots_;
  Index evicted_;  ///< the entry before the first slot
  std::uint64_t evicted_end_ = 0;
  std::uint64_t evicted_time_;
  std::vector<TermRun> runs_;  ///< Invariant: never empty; indexes and terms strictly rise
};

}  // namespace flotilla::raft

// The entries that have left the Tail before they were applied. They are committed and durable, so all but the first of them
// can stay on the disk until the applier gets near them.
//
// Invariant: the loaded entries follow the last applied one without a gap.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "flotilla/types.hpp"
#include "raft/entry.hpp"

namespace flotilla::raft {

/// Whether a member must know this entry long before it applies it, as it must a decision or the start of another member. Such
/// entries are rare, so they all stay in memory.
inline bool is_landmark(const Entry& entry) {
  return entry.type != EntryType::command && !entry.payload.empty();
}
/// Returns a copy that does not keep the buffer of the neighbouring entries alive.
Entry detached(Entry entry);

class Backlog {
 public:
  /// It has the entries after `applied` up to `last`, none of which is loaded.
  Backlog(Index applied, Index last, std::uint64_t bytes, std::vector<Entry> landmarks);

  /// Record bytes of all entries. After a snapshot that ends among them, it is an estimate.
  std::uint64_t bytes() const { return loaded_bytes_ + unloaded_bytes_; }
  const std::deque<Entry>& loaded() const { return loaded_; }
  std::uint64_t loaded_bytes() const { return loaded_bytes_; }
  Index loaded_through() const { return applied_ + loaded_.size(); }
  /// Whether some entries are only on the disk.
  bool has_gap() const { return loaded_through() < last_; }
  const std::map<Index, Entry>& landmarks() const { return landmarks_; }
  /// Returns nullptr unless the entry is loaded.
  const Entry* find(Index index) const;

  /// Takes the next entry. Requires: there is no gap if it `stays_loaded`.
  void push(Entry entry, bool stays_loaded);
  /// Takes an entry that was read from the log. Requires: it is the first one of the gap.
  void load(Entry entry);
  /// Forgets the entries up to here.
  void applied(Index index);

 private:
  Index applied_;
  Index last_;
  std::deque<Entry> loaded_;
  std::uint64_t loaded_bytes_ = 0;
  std::uint64_t unloaded_bytes_;
  std::map<Index, Entry> landmarks_;
};

}  // namespace flotilla::raft

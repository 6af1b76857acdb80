// Decides whether there is room for more commands. New commands are refused early, so that those accepted before can
// still be written to the log and applied. If such a write fails nevertheless, it is retried from time to time.
//
// The free space on the disk and in the database is measured a few times a second. The room for entries that were
// appended since then is estimated from their size, so that a burst of commands cannot fill the map.
//
// If the disk is short of space, the wrong database that a healed member keeps (data/quarantine) is removed first.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/executor.hpp"
#include "datadir/data_dir.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "member/storage/disk_forecast.hpp"
#include "raft/core.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class Space {
 public:
  /// Measures the free space on `executor`, because that may take a while.
  Space(Loop& loop, Executor& executor, const datadir::DataDir& data_dir, const Options& options,
        const std::atomic<bool>& apply_waits);

  /// Returns whether it has begun a measurement.
  bool tick();
  enum class Writer : std::uint8_t { log, state, checkpoint };
  /// Records that `writer` waits for space because of `why` (disk_full or map_full), or, with nullopt, that it no
  /// longer waits.
  void set_full(Writer writer, const std::optional<Error>& why);
  bool waits(Writer writer) const { return full_[static_cast<std::size_t>(writer)].has_value(); }
  /// Records why the other voters keep this leader from committing, or, with nullopt, that they do not.
  void set_blocked(std::optional<Error> why) { blocked_ = std::move(why); }
  /// Whether a writer waits and should try again now.
  bool retry_due();
  /// Returns the fault that DataDir::check() has found at the last measurement.
  const std::optional<Error>& directory_gone() const { return found_.gone; }
  /// Another member would refuse new commands if it led, because of `why`; nullopt: it would accept them.
  void heard(NodeId member, std::optional<Errc> why, const raft::Configuration& members);
  /// Returns what was heard last; nullopt if nothing was.
  std::optional<Errc> shortage_of(NodeId member) const {
    const auto at = others_.find(member);
    return at == others_.end() ? std::nullopt : at->second;
  }
  /// Fills in the free space and what this member refuses.
  void report(Status& status) const;
  /// Returns why commands are refused at present (disk_full or map_full); nullopt if they are accepted.
  const std::optional<Error>& refusal() const;
  struct Shortage {
    bool disk = false;  ///< commands are refused because the disk has too little space
    bool map = false;   ///< an accepted command waits, because it does not fit into the map
  };
  Shortage shortage() const;
  /// Returns why a leader must not append a command of this size; nullopt if it may. With proposal_dropped, there may
  /// be room after the next measurement. If `removes` returns true, the command needs no room in the database.
  template <class Removes>
  std::optional<Error> refuse(std::size_t bytes, const Removes& removes, const raft::Core& core) {
    // The next command of a caller can reach the loop before set_full() learns that the wait has ended.
    if (!apply_waits_) full_[static_cast<std::size_t>(Writer::state)].reset();
    if (blocked_) return blocked_;
    auto why = refuse(bytes, core);
    return why && !unwritable() && removes() ? std::nullopt : why;
  }
  /// Returns the smallest Options::map_size with which the database would have room for a command of this size.
  std::uint64_t map_needed_for(std::size_t bytes) const;

 private:
  struct Findings {
    std::uint64_t free_bytes = 0;   ///< on the disk; 0 if the system does not tell
    std::optional<Error> gone;      ///< see directory_gone()
    std::optional<Error> disk;      ///< why no command may be written to the log
    std::optional<Error> database;  ///< why only commands that remove data are accepted
    std::uint64_t room = std::numeric_limits<std::uint64_t>::max();  ///< free bytes in the map
    std::uint64_t contents = 0;                                      ///< used bytes, which may exceed the map
    Index as_of;  ///< `room` takes account of the entries up to this one
  };
  static Findings look(const datadir::DataDir& data_dir, const Options& options);
  std::optional<Error> refuse(std::size_t bytes, const raft::Core& core) const;
  const std::optional<Error>& unwritable() const;

  Loop& loop_;
  Executor& executor_;
  const datadir::DataDir& data_dir_;
  const Options& options_;
  const std::atomic<bool>& apply_waits_;  ///< Applier::waits_for_space()
  Findings found_;
  DiskForecast forecast_;
  std::array<std::optional<Error>, 3> full_;  ///< for each Writer, why it waits
  std::optional<Error> blocked_;
  std::map<NodeId, std::optional<Errc>> others_;
  Duration retried_at_{};
  Duration retry_pause_{};
  Duration asked_at_{};
  bool asking_ = false;
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace flotilla::member

// One member without a network. The class Member opens and closes it. In between, the caller takes the place of the
// consensus core, because only then can it write any history to the log, with entries that are replaced later. The
// workload `db` in workload.cpp runs a whole database instead.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/executor.hpp"
#include "datadir/data_dir.hpp"
#include "member/apply/applier.hpp"
#include "member/apply/calls.hpp"
#include "member/driver/log_writer.hpp"
#include "member/member.hpp"
#include "member/storage/compaction.hpp"
#include "model.hpp"

namespace crash {

/// Runs posted tasks in order. Its clock stands still.
class Queue final : public flotilla::Loop {
 public:
  void post(flotilla::Task task) override { tasks_.push_back(std::move(task)); }
  bool is_current() const override { return true; }
  flotilla::Duration now() const override { return {}; }
  TimerId after(flotilla::Duration, flotilla::Task) override { std::abort(); }
  void cancel(TimerId) override { std::abort(); }
  void run();

 private:
  std::deque<flotilla::Task> tasks_;
};

struct MemberOptions {
  std::filesystem::path data_dir;
  std::size_t segment_bytes = 8192;
  bool prepare_ahead = false;
  bool state_first = false;  ///< a planted fault: a checkpoint contains entries before the log does
  bool has_journal = false;
};

class CrashMember {
 public:
  CrashMember(MemberOptions options, Truth& truth);
  ~CrashMember();

  /// Opens the member and makes the parts that the caller drives. Marks `starting` and `started`.
  flotilla::Result<void> start();
  /// Ends the member as if its process had been killed.
  void stop();
  bool running() const { return log_writer_ != nullptr; }

  const flotilla::datadir::DataDir& started() const { return member_->storage(); }
  /// The applied index; after stop(), its last value.
  std::uint64_t applied() const { return member_ ? started().store().applied().index.value : applied_; }
  std::uint64_t last() const { return base_ + entries_.size(); }
  std::uint64_t last_term() const { return term_at(last()); }
  std::uint64_t term_at(std::uint64_t index) const;
  /// An entry of the log. Requires: `index` was not yet applied at the last start, nor included in a snapshot since.
  const flotilla::raft::Entry& entry(std::uint64_t index) const { return entries_.at(index - base_ - 1); }
  std::uint64_t known_commit() const { return commit_index_; }
  const flotilla::raft::HardState& hard_state() const { return hard_state_; }

  /// Makes an entry of the current term for the index that follows `after`.
  flotilla::raft::Entry next(std::uint64_t after, flotilla::raft::EntryType type, std::string payload) const;
  /// Writes to the log, and marks `promised` once that is durable. `entries` replace all entries from their first index
  /// on.
  flotilla::Result<void> append(std::optional<flotilla::raft::HardState> hard_state,
                                std::vector<flotilla::raft::Entry> entries);
  /// Commits and applies all entries up to `index`. Marks `committed`.
  flotilla::Result<void> commit(std::uint64_t index);
  /// Installs a snapshot of the state after the truth's last entry. Requires: that entry is above the commit index.
  flotilla::Result<void> install();
  flotilla::Result<void> trim(std::uint64_t first);
  /// Begins a checkpoint, or finishes the one that was begun.
  flotilla::Result<void> checkpoint();
  /// The index of the last checkpoint. A restart applies only entries after it.
  /// Lets the data file show what is applied.
  void flush() const {
    if (member_ && !started().store().disk().flush()) throw std::runtime_error("the write buffer was not stored");
  }
  std::uint64_t checkpoint_index() const { return started().store().disk().last_checkpoint().index.value; }
  /// Closes the member, which takes a last checkpoint.
  flotilla::Result<void> close();
  /// Copies the database, as for a snapshot to another member.
  flotilla::Result<void> copy();
  /// Writes an empty block, as an idle member does.
  flotilla::Result<void> protect();
  /// Begins a compaction. Tasks that are posted before end_compaction() run between its steps.
  void begin_compaction();
  flotilla::Result<void> end_compaction();
  /// Writes what waited for space after `disk_full`. Marks `promised`. Requires: there is space again.
  flotilla::Result<void> go_on();

 private:
  flotilla::Result<void> outcome();
  void pass_on(std::uint64_t index);
  flotilla::Result<void> receive(const flotilla::state::SnapshotCopy& copy);
  flotilla::Result<flotilla::state::SnapshotCopy> copy_of_truth() const;

  MemberOptions options_;
  const flotilla::Options limits_;
  flotilla::Options slices_;  ///< for the compaction
  Truth& truth_;
  Queue queue_;
  std::unique_ptr<flotilla::member::Member> member_;
  std::unique_ptr<flotilla::member::Calls> calls_;
  std::unique_ptr<flotilla::member::LogWriter> log_writer_;
  std::unique_ptr<flotilla::member::Applier> applier_;
  std::unique_ptr<flotilla::member::Compaction> compaction_;
  std::optional<flotilla::Result<void>> compacted_;
  std::shared_ptr<flotilla::state::NewCheckpoint> checkpoint_;
  std::optional<flotilla::Error> fault_;
  std::optional<flotilla::Error> log_full_;
  std::optional<flotilla::Error> state_full_;

  std::uint64_t base_ = 0;  // the index before entries_, known from the database or a snapshot
  std::uint64_t base_term_ = 0;
  std::vector<flotilla::raft::Entry> entries_;
  flotilla::raft::HardState hard_state_;
  std::uint64_t commit_index_ = 0;
  std::uint64_t passed_on_ = 0;  // the last entry that the applier has
  std::uint64_t sequence_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t copies_ = 0;
  std::uint64_t applied_ = 0;  // the applied index at the last stop
};

flotilla::Options start_options(const MemberOptions& options);

}  // namespace crash

#include "member.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "recorder.hpp"
#include "state/copies/snapshot.hpp"
#include "support/buffer_sizes.hpp"

namespace crash {

using flotilla::fail;
using flotilla::Index;
using flotilla::Result;
using flotilla::Term;
namespace member = flotilla::member;
namespace raft = flotilla::raft;
namespace state = flotilla::state;

namespace {
constexpr std::size_t chunk_bytes = 16u << 10;
constexpr std::size_t map_bytes = 64u << 20;
}  // namespace

void Queue::run() {
  while (!tasks_.empty()) {
    flotilla::Task task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
  }
}

flotilla::Options start_options(const MemberOptions& options) {
  flotilla::Options start;
  start.data_dir = options.data_dir;
  start.listen = "127.0.0.1:1";  // a member of a cluster needs an address, but this one is never started
  start.bootstrap = true;
  start.segment_bytes = options.segment_bytes;
  start.map_size = map_bytes;
  start.readers_max = 8;
  start.disk_reserve_bytes = 0;
  start.batch_entries_max = 16;
  start.batch_bytes_max = 64u << 10;
  start.log_sink = [](flotilla::LogLevel, std::string_view) {};
  if (options.has_journal) start.journal_dir = options.data_dir.parent_path() / "archive";
  return start;
}

CrashMember::CrashMember(MemberOptions options, Truth& truth)
    : options_(std::move(options)), limits_(start_options(options_)), slices_(limits_), truth_(truth) {
  slices_.batch_entries_max = 1;  // a compaction applies four of these at once
}
CrashMember::~CrashMember() {
  stop();
}

Result<void> CrashMember::start() {
  stop();
  Recorder::mark(MarkKind::starting);
  flotilla::Options options = start_options(options_);
  options.write_buffer_bytes = flotilla::test::random_buffer_bytes(truth_.last() + options_.segment_bytes);
  auto opened = member::Member::open({.files = flotilla::files::posix_file_system(),
                                      .random = 7,
                                      .prepare_ahead = options_.prepare_ahead,
                                      .buffer = {[] { return std::uint64_t{1} << 30; }, 1024}},
                                     options, commands());
  if (!opened) return fail(opened.error());
  member_ = std::move(*opened);
  Recorder::mark(MarkKind::started, started().identity().incarnation, started().log().recovered().blocks);
  const raft::Restored& restored = started().restored();
  base_ = restored.base_index.value;
  base_term_ = restored.base_term.value;
  entries_ = restored.entries;
  hard_state_ = restored.hard_state;
  commit_index_ = restored.commit_index.value;
  passed_on_ = applied();
  fault_.reset();
  log_full_.reset();
  state_full_.reset();
  sequence_ = durable_ = 0;
  calls_ = std::make_unique<member::Calls>(1, limits_);
  log_writer_ = std::make_unique<member::LogWriter>(
      queue_, queue_, started().log(),
      member::LogWriter::Events{.durable = [this](std::uint64_t sequence) { durable_ = sequence; },
                                .full = [this](const auto& why) { log_full_ = why; },
                                .failed = [this](const flotilla::Error& error) { fault_ = error; }});
  applier_ = std::make_unique<member::Applier>(
      queue_, queue_, started().store(), *calls_, limits_,
      member::Applier::Events{
          .applied = [](const member::Applier::Report&) {},
          .full = [this](const auto& why) { state_full_ = why; },
          .failed = [this](const flotilla::Error& error) { fault_ = error; },
          .note = [this](Term term,
                         const flotilla::DigestAt& mark) { return started().log().note_applied(term, mark); }});
  compaction_ = std::make_unique<member::Compaction>(
      member::Compaction::Parts{.loop = queue_,
                                .apply = queue_,
                                .bulk = queue_,
                                .checkpoint = queue_,
                                .log_writer = *log_writer_,
                                .applier = *applier_,
                                .store = started().store(),
                                .directory = started().directory()},
      slices_,
      member::Compaction::Events{.sync_log = {}, .failed = [this](const flotilla::Error& error) { fault_ = error; }});
  return {};
}

void CrashMember::stop() {
  queue_.run();
  compaction_.reset();
  applier_.reset();
  log_writer_.reset();
  if (!member_) return;
  applied_ = applied();
  checkpoint_.reset();
  member_.reset();
}

/// Runs the posted tasks and returns an error that one of them reported.
Result<void> CrashMember::outcome() {
  queue_.run();
  for (const auto& why : {fault_, log_full_, state_full_}) {
    if (why) return fail(*why);
  }
  return {};
}

Result<void> CrashMember::go_on() {
  log_writer_->retry();
  applier_->retry();
  if (auto done = outcome(); !done) return done;
  FLOTILLA_ASSERT(durable_ == sequence_);
  Recorder::mark(MarkKind::promised);
  return {};
}

std::uint64_t CrashMember::term_at(std::uint64_t index) const {
  if (index == base_) return base_term_;
  if (index > base_ && index <= last()) return entries_[index - base_ - 1].term.value;
  return index == 0 || index > truth_.last() ? 0 : truth_.entry(index).term.value;
}

raft::Entry CrashMember::next(std::uint64_t after, raft::EntryType type, std::string payload) const {
  raft::Entry entry{.term = hard_state_.term,
                    .index = Index{after + 1},
                    .type = type,
                    .time = 1'000'000 + after,
                    .payload = flotilla::SharedBytes(std::move(payload))};
  raft::seal(entry);
  return entry;
}

Result<void> CrashMember::append(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries) {
  if (hard_state) hard_state_ = *hard_state;
  if (!entries.empty()) {
    const std::uint64_t from = entries.front().index.value;
    FLOTILLA_ASSERT(from > base_ && from <= last() + 1 && from > commit_index_);
    entries_.resize(from - base_ - 1);
    entries_.insert(entries_.end(), entries.begin(), entries.end());
    if (from <= passed_on_) applier_->rewind({.truncated = Index{from}});
    passed_on_ = std::min(passed_on_, from - 1);
    // A voter among others runs entries ahead, and a sole one does not.
    if (from % 3 != 0) pass_on(last());
    if (options_.state_first && from == truth_.last() + 1) {
      if (auto done = commit(last()); !done) return done;
      if (auto done = started().store().disk().checkpoint(); !done) return done;
    }
  }
  log_writer_->submit({++sequence_, hard_state, std::nullopt, std::move(entries), Index{commit_index_}});
  if (auto done = outcome(); !done) return done;
  FLOTILLA_ASSERT(durable_ == sequence_);
  Recorder::mark(MarkKind::promised);
  return {};
}

Result<void> CrashMember::commit(std::uint64_t index) {
  if (index > commit_index_) {
    FLOTILLA_ASSERT(index <= last());
    commit_index_ = index;
  }
  for (std::uint64_t i = truth_.last() + 1; i <= commit_index_; ++i) {
    if (i > base_) {
      truth_.add(entry(i));
      continue;
    }
    // A first start applied this entry itself.
    const auto read = started().log().read(Index{i}, 1);
    if (!read) return fail(read.error());
    truth_.add(read->front());
  }
  Recorder::mark(MarkKind::committed, commit_index_);
  applier_->confirm(Index{commit_index_});
  pass_on(commit_index_);
  // A pending batch that is confirmed only in part is split after a few ticks.
  for (int ticks = 0; ticks < 3 && outcome() && applied() < commit_index_; ++ticks) applier_->tick();
  return outcome();
}

void CrashMember::pass_on(std::uint64_t index) {
  std::vector<raft::Entry> entries;
  while (passed_on_ < index) entries.push_back(entry(++passed_on_));
  if (!entries.empty()) applier_->submit(entries);
}

// ---- snapshots

/// Makes a copy from the committed entries alone, as the leader's store would.
Result<state::SnapshotCopy> CrashMember::copy_of_truth() const {
  const std::filesystem::path directory = options_.data_dir.parent_path().string() + ".leader";
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  auto copy = [&]() -> Result<state::SnapshotCopy> {
    state::StoreOptions options;
    options.directory = directory / "state";
    options.map_size = map_bytes;
    options.readers_max = 8;
    options.sync = false;
    auto store = state::Store::open(options, commands());
    if (!store) return fail(store.error());
    std::vector<raft::Entry> entries;
    for (std::uint64_t i = 1; i <= truth_.last(); ++i) entries.push_back(truth_.entry(i));
    if (auto applied = (*store)->apply(entries); !applied) return fail(applied.error());
    return (*store)->disk().copy(directory / "copy");
  }();
  std::filesystem::remove_all(directory, ignored);
  return copy;
}

Result<void> CrashMember::receive(const state::SnapshotCopy& copy) {
  auto writer = state::SnapshotWriter::create(
      {.directory = started().directory().incoming(), .bytes = copy.bytes(), .hash = copy.hash(), .sync = true});
  if (!writer) return fail(writer.error());
  while (writer->written() < copy.bytes()) {
    const auto bytes = copy.read(writer->written(), chunk_bytes);
    if (!bytes) return fail(bytes.error());
    if (auto written = writer->write(*bytes); !written) return written;
  }
  const auto received = writer->finish();
  if (!received) return fail(received.error());
  FLOTILLA_ASSERT(received->index.value == truth_.last());
  return {};
}

Result<void> CrashMember::install() {
  const std::uint64_t index = truth_.last();
  FLOTILLA_ASSERT(index > commit_index_);
  const auto copy = copy_of_truth();
  if (!copy) return fail(copy.error());
  Recorder::mark(MarkKind::committed, index);
  if (auto received = receive(*copy); !received) return received;
  const state::Applied& applied = copy->applied();
  Recorder::mark(MarkKind::installing, index, applied.term.value);
  std::optional<Result<member::Applier::Report>> installed;
  applier_->install(started().directory(), applied,
                    [&](Result<member::Applier::Report> progress) { installed = std::move(progress); });
  if (auto done = outcome(); !done) return done;
  if (!*installed) return fail(installed->error());
  Recorder::mark(MarkKind::installed, index);
  commit_index_ = passed_on_ = index;
  applier_->rewind({});
  if (index <= last() && term_at(index) == applied.term.value) return {};  // the log continues after it
  // Like the core: adopts a higher term first, then resets the log.
  std::optional<raft::HardState> hard_state;
  if (applied.term > hard_state_.term) hard_state = hard_state_ = raft::HardState{applied.term, {}};
  base_ = index;
  base_term_ = applied.term.value;
  entries_.clear();
  log_writer_->submit({++sequence_,
                       hard_state,
                       raft::SnapshotMeta{applied.index, applied.term, applied.configuration,
                                          applied.configuration_index, applied.time},
                       {},
                       Index{commit_index_}});
  if (auto done = outcome(); !done) return done;
  Recorder::mark(MarkKind::promised);
  return {};
}

Result<void> CrashMember::trim(std::uint64_t first) {
  log_writer_->trim(Index{first}, {}, [](Index) {});
  return outcome();
}

Result<void> CrashMember::checkpoint() {
  if (checkpoint_) {
    const auto begun = std::exchange(checkpoint_, nullptr);
    // Each kind must follow each kind.
    const bool copies = flotilla::Random(started().store().applied_index().value).next() % 2 == 0;
    const auto kind = copies ? flotilla::state::CheckpointKind::copy : flotilla::state::CheckpointKind::in_place;
    return started()
        .store()
        .disk()
        .finish_checkpoint(
            *begun, [] { return true; }, kind)
        .map([](Index) {});
  }
  // A member applies more entries between its flush and the beginning of its checkpoint.
  state::Store& store = started().store();
  auto begun =
      store.applied_index().value % 3 == 0 ? store.disk().begin_flushed_checkpoint() : store.disk().begin_checkpoint();
  if (!begun) return fail(begun.error());
  checkpoint_ = std::move(*begun);
  return {};
}

Result<void> CrashMember::close() {
  checkpoint_.reset();
  const auto last = member_->last();
  static_cast<void>(member_->close());
  stop();
  return last.status.fault ? Result<void>(fail(*last.status.fault)) : Result<void>();
}

Result<void> CrashMember::copy() {
  auto copy = started().store().disk().copy(started().directory().outgoing(++copies_));
  if (!copy) return fail(copy.error());
  return {};
}

void CrashMember::begin_compaction() {
  compacted_.reset();
  compaction_->begin([this](Result<void> result) { compacted_ = std::move(result); });
}

Result<void> CrashMember::end_compaction() {
  if (auto done = outcome(); !done) return done;
  FLOTILLA_ASSERT(compacted_);
  return *compacted_;
}

Result<void> CrashMember::protect() {
  log_writer_->protect(Index{commit_index_});
  return outcome();
}

}  // namespace crash

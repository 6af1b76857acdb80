#include "member/driver/driver.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::member {
namespace {

/// Largest number of messages that wait for one write. It limits their memory while the disk hangs.
constexpr std::ptrdiff_t waiting_messages_max = 1024;

}  // namespace

const MemberInfo* find_leader(const raft::Core& core) {
  const NodeId id = core.leader_id();
  if (!id) return nullptr;
  const raft::Configuration& configuration = core.configuration();
  if (const MemberInfo* member = configuration.find(id)) return member;
  const auto outgoing = std::ranges::find(configuration.outgoing, id, &MemberInfo::id);
  return outgoing == configuration.outgoing.end() ? nullptr : &*outgoing;
}

void QuorumTimes::add(const raft::Core& core, const std::vector<raft::Entry>& appended, Duration now) {
  if (core.role() != Role::leader) return uncommitted_.clear();
  if (!appended.empty()) uncommitted_.push_back({appended.back().index, now});
  for (; !uncommitted_.empty() && uncommitted_.front().last <= core.commit_index(); uncommitted_.pop_front()) {
    times_.add(now - uncommitted_.front().at);
  }
}

Driver::Driver(Loop& loop, Executor& log_executor, log::Log& log, const raft::CoreOptions& options,
               raft::Restored restored, Events events)
    : loop_(loop),
      events_(std::move(events)),
      core_(options, std::move(restored)),
      log_writer_(loop, log_executor, log, log_events()) {}

LogWriter::Events Driver::log_events() {
  LogWriter::Events events = events_.log;
  events.durable = [this](std::uint64_t sequence) { durable(sequence); };
  return events;
}

void Driver::schedule() {
  FLOTILLA_ASSERT_ON(loop_);
  if (!std::exchange(scheduled_, true)) loop_.post([this] { turn(); });
}

void Driver::turn() {
  FLOTILLA_ASSERT_ON(loop_);
  scheduled_ = false;
  if (!events_.begin()) return;
  while (!stopped_ && core_.has_ready()) process(core_.take_ready());
  if (stopped_) return;
  read_backlog();
  events_.end();
}

void Driver::process(raft::Ready ready) {
  for (const raft::Message& message : ready.messages) events_.send(message);
  quorum_.add(core_, ready.entries, loop_.now());
  if (ready.log_restart) events_.logged(ready.log_restart->index.next(), ready.log_restart->index);
  if (!ready.entries.empty()) events_.logged(ready.entries.front().index, ready.entries.back().index);
  write(ready);
  for (const raft::LogRead& wanted : ready.log_reads) read_log(wanted);
  events_.ready(std::move(ready));
}

/// If a Ready writes nothing, it counts as durable as soon as the newest write before it is durable.
void Driver::write(raft::Ready& ready) {
  if (!ready.must_write() && !unfinished_.empty()) {
    unfinished_.back().commit_index = ready.commit_index;
    auto& waiting = unfinished_.back().messages_after_sync;
    std::move(ready.messages_after_sync.begin(), ready.messages_after_sync.end(), std::back_inserter(waiting));
    // A disk may hang for hours. Dropping messages is safe, because the members repeat what matters.
    if (waiting.size() > waiting_messages_max) waiting.erase(waiting.begin(), waiting.end() - waiting_messages_max);
    return;
  }
  Unfinished unfinished{.sequence = ready.sequence,
                        .writes = ready.must_write(),
                        .term = {},
                        .index = {},
                        .commit_index = ready.commit_index,
                        .messages_after_sync = std::move(ready.messages_after_sync),
                        .begun = loop_.now()};
  if (!ready.entries.empty()) {
    unfinished.term = ready.entries.back().term;
    unfinished.index = ready.entries.back().index;
  }
  unfinished_.push_back(std::move(unfinished));
  if (ready.must_write()) {
    log_writer_.submit(
        {ready.sequence, ready.hard_state, std::move(ready.log_restart), std::move(ready.entries), ready.commit_index});
  }
  release_durable();
}

void Driver::durable(std::uint64_t sequence) {
  FLOTILLA_ASSERT_ON(loop_);
  if (stopped_) return;
  FLOTILLA_ASSERT(sequence > durable_sequence_);
  durable_sequence_ = sequence;
  release_durable();
  schedule();
}

/// A Ready is durable once its own write and all writes before it are.
void Driver::release_durable() {
  while (!unfinished_.empty()) {
    if (unfinished_.front().writes && unfinished_.front().sequence > durable_sequence_) return;
    const Unfinished finished = std::move(unfinished_.front());
    unfinished_.pop_front();
    durable_commit_index_ = finished.commit_index;
    core_.persisted(finished.sequence, finished.term, finished.index);
    for (const raft::Message& message : finished.messages_after_sync) events_.send(message);
  }
}

void Driver::read_log(const raft::LogRead& wanted) {
  log_writer_.read(wanted.first_index, core_.term_at(wanted.first_index.previous()), wanted.bytes_max,
                   [this, follower = wanted.follower, first = wanted.first_index](LogWriter::Slice slice) {
                     if (stopped_) return;
                     core_.loaded(follower, first, slice.prev_term, std::move(slice.entries));
                     schedule();
                   });
}

void Driver::read_backlog() {
  const auto wanted = is_reading_backlog_ ? std::nullopt : core_.backlog_wanted();
  if (!wanted) return;
  is_reading_backlog_ = true;
  log_writer_.read(wanted->first_index, Term{}, wanted->bytes_max, [this](LogWriter::Slice slice) {
    is_reading_backlog_ = false;
    // Either a snapshot has made these entries needless, or a file is lost, which the next check reports.
    if (stopped_ || slice.entries.empty()) return;
    core_.backlog_loaded(std::move(slice.entries));
    schedule();
  });
}

void Driver::trim_log(Index first, log::Trailing trailing) {
  log_writer_.trim(first, trailing, [this](Index left) {
    if (!stopped_) core_.trimmed(left);
  });
}

void Driver::report(Metrics& metrics) const {
  metrics.quorum = quorum_.distribution();
  log_writer_.report(metrics);
}

}  // namespace flotilla::member

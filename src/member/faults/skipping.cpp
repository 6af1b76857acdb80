#include "member/faults/skipping.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/build_id.hpp"
#include "datadir/layout.hpp"

namespace flotilla::member {
namespace {

/// So many election timeouts suffice to find a leader and to hear of its decision.
constexpr unsigned postponed_elections = 4;

}  // namespace

Skipping::Skipping(const Context& context, Driver& driver, Applying& applying, Compaction& compaction)
    : context_(context),
      driver_(driver),
      applying_(applying),
      compaction_(compaction),
      postponed_(context.data_dir.postponed()),
      postponed_until_(context.platform.loop.now() + postponed_elections * context.options.election_timeout) {
  applying_.hold_from(postponed_);
  if (const auto& abstention = context.data_dir.abstention())
    applying_.tally().abstain(abstention->entry.index, abstention->build);
}

Index Skipping::last_vote() {
  applying_.tally().count();
  return applying_.tally().own().chain.last();
}

void Skipping::decided(const state::Decision& decision) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (decision.skipped.empty()) return;
  const auto running = context_.data_dir.store().machine().running();
  const bool fails = decision.kind == state::Decision::Kind::fail;
  const bool is_running = running && running->index == decision.entry;
  if ((!fails || is_running) && !applying_.tally().abstains()) unwanted_ = decision.skipped.front();
  if (fails) failed_ = decision.entry;
  if (fails) unrecorded_.insert(decision.skipped.begin(), decision.skipped.end());
  if (fails && applying_.tally().abstains() == decision.entry) applying_.tally().abstain({}, 0);
  advance();
}

void Skipping::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (postponed_ <= failed_ || context_.platform.loop.now() >= postponed_until_) postponed_ = {};
  advance();
}

void Skipping::advance() {
  if (unwanted_ && !is_recording_abstention_ && unwanted_->index <= last_vote()) unwanted_.reset();
  Index first = postponed_;
  for (const Index held :
       {unwanted_ ? unwanted_->index : Index(), unrecorded_.empty() ? Index() : unrecorded_.begin()->index}) {
    if (held && (!first || held < first)) first = held;
  }
  applying_.hold_from(first);
  if (unwanted_ && !std::exchange(is_recording_abstention_, true)) record_abstention(*unwanted_);
  if (!unrecorded_.empty() && !std::exchange(is_recording_skips_, true)) record_skips();
}

/// The apply thread may hang in the entry, so the log thread writes the file.
void Skipping::record_abstention(const state::EntryId& id) {
  context_.platform.log.post([this, abstention = datadir::Abstention{id, build_id(context_.options.build_id)}] {
    const auto written = datadir::write_abstention(context_.data_dir.files(), context_.options.data_dir, abstention);
    context_.platform.loop.post([this, abstention, is_written = written.has_value()] {
      is_recording_abstention_ = false;
      if (is_written && !driver_.has_stopped()) abstained(abstention);
    });
  });
}

void Skipping::abstained(const datadir::Abstention& abstention) {
  const Index index = abstention.entry.index;
  unwanted_.reset();
  if (index <= last_vote()) {  // it has returned meanwhile, and the next start ignores the file
    advance();
  } else if (applying_.queue().passed_on() >= index && !context_.data_dir.store().fenced()) {
    // No thread can be taken out of a command. This thread sends the votes, so none for that entry leaves the process.
    const Error why(Errc::stopped,
                    fmt::format("this process ends, because that is the only way to leave the command of "
                                "entry {}, which is being skipped. Start it again",
                                index.value));
    context_.platform.end_process ? context_.platform.end_process(why) : context_.fail_stop(why);
  } else {
    if (index > failed_) applying_.tally().abstain(index, abstention.build);
    advance();
  }
  driver_.schedule();
}

void Skipping::record_skips() {
  compaction_.abort(Error(Errc::stopped, "an entry was skipped meanwhile"));  // its copy would run the entry
  context_.platform.apply.post([this, ids = unrecorded_] {
    state::Store& store = context_.data_dir.store();
    state::SkippedEntries all = store.machine().safeguards().skipped;
    // If this member has run an entry, it needs the data of another one instead.
    std::ranges::copy_if(ids, std::inserter(all, all.end()),
                         [&](const state::EntryId& id) { return id.index > store.applied().index; });
    const bool is_written = all == store.machine().safeguards().skipped ||
                            datadir::write_skipped(context_.data_dir.files(), context_.options.data_dir, all);
    if (is_written) store.machine().safeguards().skipped = std::move(all);
    context_.platform.loop.post([this, ids, is_written] {
      is_recording_skips_ = false;
      if (!is_written || driver_.has_stopped()) return;
      std::erase_if(unrecorded_, [&](const state::EntryId& id) { return ids.contains(id); });
      advance();
      driver_.schedule();
    });
  });
}

}  // namespace flotilla::member

#include "member/apply/confirming.hpp"

#include <algorithm>
#include <utility>

#include "base/log_sink.hpp"
#include "member/apply/obstacle.hpp"
#include "member/apply/suspensions.hpp"
#include "raft/quorum.hpp"
#include "state/earlier/rules.hpp"
#include "state/earlier/sessions.hpp"
#include "state/values/programs.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::member {
namespace {

agreement::Voter::Origin origin_of(const datadir::DataDir& data_dir) {
  const state::Applied& applied = data_dir.store().applied();
  const datadir::Inherited& inherited = data_dir.inherited();
  return {.published = {applied.index, applied.digest},
          .is_confirmed = inherited.is_confirmed,
          .mark = inherited.mark,
          .unsure_through = inherited.unsure_through};
}

}  // namespace

Confirming::Confirming(const Context& context, Driver& driver, Applier& applier, const FencedMembers& fenced)
    : context_(context),
      driver_(driver),
      applier_(applier),
      fenced_(fenced),
      voter_(origin_of(context.data_dir)),
      votes_(context, driver.core(), voter_),
      records_(context, driver, [this](const state::RedoSegment& segment) { return take(segment); }),
      differences_(context, driver.core()),
      catch_up_(context.options.election_timeout),
      readable_from_(context.data_dir.inherited().readable_from) {
  for (const raft::Entry& entry : driver.core().unapplied(raft::EntryType::noop)) {
    auto decision = state::decision_in(entry);
    if (decision && decision->fails_entries()) waiting_.push_back(std::move(*decision));
  }
}

// ---- the log

void Confirming::logged(Index first, Index last) {
  std::erase_if(waiting_, [&](const state::Decision& decision) { return decision.index >= first || last < first; });
  const raft::Core& core = driver_.core();
  for (Index index = std::max(first, core.facts().applied_index.next()); index <= last; ++index) {
    auto decision = state::decision_in(core.unapplied_at(index));
    if (decision && decision->fails_entries()) waiting_.push_back(std::move(*decision));
  }
}

Index Confirming::first_undecided() const {
  return waiting_.empty() ? Index() : std::ranges::min(waiting_, {}, &state::Decision::entry).entry;
}

std::vector<state::Decision> Confirming::committed(std::span<const raft::Entry> entries) {
  std::vector<state::Decision> found;
  for (const raft::Entry& entry : entries) {
    auto decision = state::decision_in(entry);
    if (!decision) continue;
    log_line(context_.options.log_sink, LogLevel::warning, "{}", describe(*decision));
    if (decision->kind == state::Decision::Kind::abstain) unwanted_ = decision->entry;
    found.push_back(std::move(*decision));
  }
  return found;
}

void Confirming::truncated(Index first) {
  // After a snapshot, the voter may already be beyond the entries that the log has given up.
  first = std::max({first, voter_.agreed().next(), voter_.standing().fixed_through.next()});
  voter_.truncate(first);
  unwelcome_.erase(unwelcome_.lower_bound(first), unwelcome_.end());
  rewind(first, {.truncated = first});
  readable_from_ = std::min(readable_from_, std::max(first.previous(), Index{1}));
}

Index Confirming::settled() const {
  return std::min(driver_.core().facts().delivered_index, driver_.core().stable_index());
}

bool Confirming::is_only_voter() const {
  const raft::Core& core = driver_.core();
  const auto is_self = [self = core.id()](NodeId id) { return std::optional(id == self); };
  return raft::quorum_vote(core.configuration(), is_self) == raft::VoteResult::won;
}

/// The applier knows which votes already follow the decision, and reports those again.
void Confirming::follow(const state::Decision& decision) {
  const Index first = std::max({decision.entry, voter_.agreed().next(), voter_.standing().fixed_through.next()});
  if (std::ranges::contains(decision.skipped, voter_.standing().held, &state::EntryId::index)) voter_.stop_holding();
  for (const state::EntryId& id : decision.skipped) unwelcome_.erase(id.index);
  rewind(first, {.decision = decision});
  voter_.follow_decision(decision.index);
  failed_ = decision.skipped;
  if (decision.kind == state::Decision::Kind::dispute)
    differences_.failed(decision.index, decision.input.command, decision.skipped.size());
}

/// Gives up the votes from `first` on.
void Confirming::rewind(Index first, Applier::Rewind rewind) {
  if (first > std::max(voter_.agreed(), voter_.standing().fixed_through)) voter_.drop_from(first);
  // An entry whose command is lacking is held again if the applier still gets there.
  if (voter_.standing().crashed_build == 0) voter_.stop_holding();
  votes_.resend_from(first);
  is_blocked_ = false;
  misreading_.reset();
  applier_.rewind(std::move(rewind));
}

// ---- this member's votes

void Confirming::voted(const Applier::Report& progress) {
  const bool is_current = progress.rewinds == applier_.rewinds();
  Index index = progress.first_vote;
  for (const agreement::Vote& vote : progress.votes) {
    if (!is_current && index > progress.applied.index) break;
    if (index == voter_.own().last().next()) voter_.vote(vote);
    ++index;
  }
  if (!is_current) return;
  is_blocked_ = progress.is_blocked;
  misreading_.reset();
  if (!progress.lacking) return;
  const Index entry = voter_.own().last().next();
  voter_.hold(entry, 0);
  if (!lacks_command(entry)) misreading_ = progress.lacking;
}

bool Confirming::lacks_command(Index index) const {
  const raft::Entry* const entry = unapplied_command(driver_.core(), index);
  return entry != nullptr && state::earlier::find_command(context_.data_dir.store().commands(), *entry,
                                                          state::command_name(entry->payload.view())) == nullptr;
}

std::optional<Error> Confirming::misreading() const {
  const Index held = voter_.standing().held;
  return held && held <= voter_.newest_confirmed() && !has_failed(held) ? misreading_ : std::nullopt;
}

void Confirming::hold(Index entry, std::uint64_t build) {
  if (has_failed(entry)) return;
  unwelcome_.emplace(entry, build);
  hold_first();
}

void Confirming::hold_first() {
  const Index voted = std::max(voter_.own().last(), context_.data_dir.store().machine().recorded_through());
  unwelcome_.erase(unwelcome_.begin(), unwelcome_.upper_bound(voted));
  if (!unwelcome_.empty()) voter_.hold(unwelcome_.begin()->first, unwelcome_.begin()->second);
}

void Confirming::resume(const std::optional<DigestAt>& installed) {
  is_paused_ = false;
  if (installed) {
    const agreement::Standing before = voter_.standing();
    const bool is_confirmed = !state::earlier::may_be_unconfirmed(*context_.data_dir.store().machine().nodes());
    // Votes that the majority has overruled were given to no earlier leader in a way that could count.
    const Index given = before.is_void || voter_.is_wrong() ? voter_.own().last() : Index();
    voter_.begin({.published = *installed,
                  .is_confirmed = is_confirmed,
                  .unsure_through = std::max(before.unsure_through, given)});
    votes_.resend_from(Index{1});
    catch_up_.reset();
  }
  rewind(voter_.own().last().next(), {});
}

/// Returns false if these are not the records that this member needs.
bool Confirming::take(const state::RedoSegment& segment) {
  const raft::Core& core = driver_.core();
  const Index first = voter_.agreed().next();
  const Index last = std::min(settled(), core.window_end());
  const Index crashed = voter_.standing().crashed_build != 0 ? voter_.standing().held : Index();
  // Each later call of that command would cost two more restarts.
  if (crashed && may_catch_up() && has_program_of_voters())
    catch_up_.prefer_records(std::min(voter_.newest_confirmed(), settled()));
  const Index unrun = takes_records_ahead() ? catch_up_.records_through() : Index();
  std::vector<agreement::Vote> votes;
  for (const state::RedoRecord& record : segment.from(first)) {
    const Index index = first + votes.size();
    // Only by running an entry does this program find out whether it would misread what that writes.
    const bool is_held = index == voter_.standing().held && !misreading_;
    if (index > last || (index > std::max(voter_.own().last(), unrun) && !is_held && !lacks_command(index))) break;
    if (!record.belongs_to(core.unapplied_at(index))) return false;
    votes.push_back(record.vote());
  }
  if (votes.empty()) return !segment.from(first).empty();
  const Index voted = voter_.own().last();
  const auto replaced = voter_.take_records(votes);
  if (!replaced || !*replaced) return replaced.has_value();
  if (*replaced <= voted) outvoted(*replaced);
  const bool have_others_run =
      crashed >= first && crashed - first < votes.size() && !segment.from(crashed).front().is_decided;
  if (const raft::Entry* const command = unapplied_command(core, crashed);
      have_others_run && command != nullptr && crashed != unwanted_)
    differences_.outvoted(crashed, state::command_name(command->payload.view()));
  Applier::Rewind taken{.records = segment, .first_record = *replaced};
  taken.records.records.resize(first - segment.first + votes.size());
  rewind(*replaced, std::move(taken));
  return true;
}

bool Confirming::lacks_decision() const {
  return std::max(voter_.standing().decision, voter_.agreed()) < voter_.confirmed_decision();
}

void Confirming::outvoted(Index entry) {
  const raft::Entry* const command = unapplied_command(driver_.core(), entry);
  // The confirmed vote may be for a failure whose decision has not arrived here yet.
  if (command == nullptr || lacks_decision() ||
      !differences_.outvoted(entry, state::command_name(command->payload.view())))
    return;
  outvoted_lines_.write(context_.platform.loop.now(), context_.options.log_sink, LogLevel::warning,
                        "this member has computed something else than the majority for {}, so it takes the majority's "
                        "writes. That command was edited without a new version, or is not deterministic",
                        entry_name(driver_.core(), entry));
}

bool Confirming::needs_records() const {
  const raft::Core& core = driver_.core();
  const Index window_end = core.window_end();
  return voter_.needs_records(is_blocked_ || (window_end < core.last_index() && voter_.own().last() >= window_end));
}

// ---- catching up

bool Confirming::may_catch_up() const {
  return voter_.is_proven() && !voter_.standing().is_void && !voter_.is_wrong() && !is_paused_;
}

/// A member that takes a record without running its entry cannot tell whether it would misread what that writes. With the same
/// declarations as the members that have run it, it does not.
bool Confirming::has_program_of_voters() const {
  const auto declared = [](state::Shapes shapes) {
    for (const std::string_view label : {state::RunNotes::label, state::verified_label})
      shapes.erase(std::string(label));
    return shapes;
  };
  const state::Shapes own = declared(context_.data_dir.program().command_shapes());
  const raft::Core& core = driver_.core();
  const auto differs = [&](NodeId id, const state::Shapes& shapes) {
    return id != core.id() && declared(shapes) != own;
  };
  const auto nodes = context_.data_dir.store().machine().nodes();
  for (const auto& [id, shapes] : nodes->shapes) {
    if (core.configuration().is_voter(id) && differs(id, shapes)) return false;
  }
  return std::ranges::none_of(core.unapplied(raft::EntryType::session), [&](const raft::Entry& entry) {
    const auto session = state::decode_session(entry.payload.view());
    return !session || differs(session->node_id, session->shapes);
  });
}

void Confirming::measure_lag() {
  const raft::Core& core = driver_.core();
  // Nobody waits for a learner, and it may delay its entries on purpose.
  if (!may_catch_up() || !core.configuration().is_voter(core.id()) || is_only_voter()) return catch_up_.reset();
  const state::Store& store = context_.data_dir.store();
  const Index applied = store.applied_index();
  catch_up_.measure({.applied = applied,
                     .agreed = voter_.agreed(),
                     .confirmed = std::min(voter_.newest_confirmed(), settled()),
                     .database_bytes = store.disk().file_bytes()},
                    catch_up_.is_behind(applied) && has_program_of_voters());
}

std::optional<Index> Confirming::needs_snapshot() const {
  const bool lacks_records = needs_records() && (records_.is_gone() || !voter_.is_proven());
  if (!lacks_records && context_.data_dir.store().applied_index() >= catch_up_.snapshot_through()) return std::nullopt;
  const Index next = context_.data_dir.store().applied_index().next();
  return voter_.may_install(next) ? std::max(next, voter_.differs()) : voter_.own().last();
}

// ---- other members

void Confirming::connected(NodeId member) {
  votes_.connected(member);
  driver_.schedule();
}

void Confirming::heard(NodeId member, const agreement::Report& report) {
  votes_.heard(member, report);
  driver_.schedule();
}

void Confirming::heard(NodeId /*member*/, const agreement::Confirmation& confirmation) {
  if (confirmation.term != driver_.core().term()) return;
  voter_.learn(confirmation);
  driver_.schedule();
}

void Confirming::records_wanted(NodeId member, Index first) {
  if (!driver_.core().configuration().contains(member)) return;
  const bool is_sound = !voter_.standing().is_void && !voter_.is_wrong();
  records_.serve(member, first,
                 is_sound ? std::min(voter_.agreed(), context_.data_dir.store().applied_index()) : Index());
}

// ---- the leader

bool Confirming::knows_decisions() const {
  const raft::Core& core = driver_.core();
  const bool is_in_force = own_decision_ < core.facts().term_start || own_decision_ <= voter_.standing().decision;
  return core.role() == Role::leader && settled() >= core.facts().term_start && waiting_.empty() && is_in_force;
}

agreement::LeaderLog Confirming::leader_log() const {
  const raft::Core& core = driver_.core();
  return {.members = core.configuration(),
          .term_start = core.facts().term_start,
          .committed = core.commit_index(),
          .decision = voter_.standing().decision,
          .knows_decisions = knows_decisions(),
          .agreed = voter_.agreed()};
}

std::optional<agreement::Dispute> Confirming::dispute() const {
  const agreement::Tally* const tally = votes_.tally();
  if (tally == nullptr) return std::nullopt;
  const raft::Core& core = driver_.core();
  const auto answers = [&](NodeId id) {
    if (id == core.id()) return !fenced_.contains(id);
    const raft::Progress* const progress = core.progress(id);
    return progress != nullptr && progress->silent_ticks < election_ticks(context_.options) && !fenced_.contains(id);
  };
  return tally->dispute(leader_log(), voter_.confirmed(), answers, unwanted_);
}

bool Confirming::has_failed(Index entry) const {
  return std::ranges::contains(failed_, entry, &state::EntryId::index);
}

bool Confirming::have_agreed(const raft::Configuration& voters, Index entry) const {
  return votes_.tally() != nullptr && voter_.confirmed().last() >= entry && votes_.tally()->have_agreed(voters, entry);
}

// ---- turns and ticks

void Confirming::end_turn() {
  const raft::Core& core = driver_.core();
  voter_.enter(core.term());
  for (; !waiting_.empty() && waiting_.front().index <= settled(); waiting_.erase(waiting_.begin()))
    follow(waiting_.front());
  hold_first();
  votes_.report(std::exchange(is_tick_, false));
  // Such a leader would spread a digest that the operator may have given up on another member.
  if (core.role() == Role::leader && !voter_.standing().has_lost_data) votes_.confirm(leader_log());
  if (is_paused_) return;
  voter_.compare(settled());
  // No leader confirms anything to a member that it has removed. Only a command can differ, so that entry needs no majority.
  if (!core.configuration().contains(core.id()) && core.configuration_index() <= settled())
    voter_.agree_alone(core.configuration_index());
  if (const Index differs = voter_.differs(); voter_.confirmed().has(differs)) outvoted(differs);
  if (records_.is_gone()) catch_up_.give_up_records();
  // Further records would only pile up while the applier is busy.
  const bool has_room = context_.data_dir.store().applied_index() >= voter_.agreed();
  const bool wants_records = (voter_.is_proven() && needs_records()) || (takes_records_ahead() && has_room);
  const bool has_entry = wants_records && voter_.agreed() < std::min(settled(), core.window_end());
  // That decision may also fail the next entries, which would crash this member before it has arrived.
  const bool awaits_decision = voter_.standing().crashed_build != 0 && voter_.standing().held && lacks_decision();
  records_.want(has_entry && !misreading() && !awaits_decision ? voter_.agreed().next() : Index());
  applier_.await_records(takes_records_ahead());
  hold_first();  // records may have got this member past the previous one
  context_.data_dir.store().set_readable_from(voter_.is_proven() ? readable_from_ : state::Store::never);
}

bool Confirming::is_stuck() const {
  return unconfirmed_since_ && context_.platform.loop.now() - *unconfirmed_since_ >= context_.options.election_timeout;
}

void Confirming::tick() {
  const raft::Core& core = driver_.core();
  is_tick_ = true;
  voter_.forget_old_votes(votes_.needless_through());
  differences_.tick();
  if (++ticks_ == election_ticks(context_.options)) {
    ticks_ = 0;
    measure_lag();
  }
  const Index confirmed = voter_.newest_confirmed();
  const bool waits = std::min(std::max(voter_.own().last(), voter_.standing().held), core.commit_index()) > confirmed;
  if (std::exchange(seen_confirmed_, confirmed) != confirmed || !waits) unconfirmed_since_.reset();
  if (waits && !unconfirmed_since_) unconfirmed_since_ = context_.platform.loop.now();
  const bool is_held_up = is_stuck() && (core.leader_id() || voter_.standing().held);
  auto obstacle = is_held_up ? std::optional(describe_obstacle(core, voter_, dispute())) : std::nullopt;
  if (obstacle && *obstacle == Errc::diverged && (!obstacle_ || obstacle_->message() != obstacle->message()))
    log_line(context_.options.log_sink, LogLevel::warning, "{}", obstacle->message());
  obstacle_ = std::move(obstacle);
}

void Confirming::report(Status& status) const {
  const state::Store& store = context_.data_dir.store();
  status.confirmed_index = voter_.newest_confirmed();
  status.unconfirmed = obstacle_;
  status.abstains = (voter_.standing().held && voter_.standing().crashed_build != 0) || needs_snapshot();
  differences_.report(status);
  status.suspended_commands = list_suspended(*store.machine().nodes(), driver_.core().configuration());
  status.decision = describe_decided(*store.machine().nodes(), driver_.core().configuration(),
                                     context_.platform.wall_clock(), !status.differing_commands.empty());
}

}  // namespace flotilla::member

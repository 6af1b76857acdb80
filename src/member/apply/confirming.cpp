#include "member/apply/confirming.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"
#include "raft/quorum.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::member {
namespace {

/// The other members go on sending each vote at once for this long after a caller has waited, because more calls are likely.
constexpr Duration waiting_memory = std::chrono::seconds(1);
constexpr std::chrono::microseconds decision_shown_for = std::chrono::hours(1);
constexpr std::size_t entries_kept = 4;

}  // namespace

Confirming::Confirming(const Context& context, Driver& driver, Agreement& agreement)
    : context_(context),
      driver_(driver),
      agreement_(agreement),
      decisions_(driver.core()),
      tally_(context.platform.loop, driver.core(), context.data_dir.store().machine().votes(), decisions_,
             context.options) {}

std::vector<state::Decision> Confirming::committed(std::span<const raft::Entry> entries) {
  auto found = decisions_.committed(entries);
  for (const state::Decision& decision : found)
    log_line(context_.options.log_sink, LogLevel::warning, "{}", describe(decision));
  return found;
}

void Confirming::connected(NodeId member) {
  sender_.connected(member);
  driver_.schedule();
}

void Confirming::heard(NodeId member, const services::VoteReport& report) {
  if (report.standing.decision > decisions_.epoch()) {
    const Index applied = context_.data_dir.store().applied_index();  // read first, so that the row is not older
    decisions_.update(context_.data_dir.store().machine().nodes()->decided.get());
    if (report.standing.decision <= applied) decisions_.missed(report.standing.decision);
  }
  tally_.heard(member, report);
  driver_.schedule();
}

void Confirming::count() {
  decisions_.update(context_.data_dir.store().machine().nodes()->decided.get());
  tally_.count();
  driver_.core().settle_configuration(tally_.settled_configuration());
}

void Confirming::send(bool is_tick) {
  const bool is_waiting = waited_at_ && context_.platform.loop.now() - *waited_at_ < waiting_memory;
  if (context_.peers.consensus) sender_.send(*context_.peers.consensus, tally_, is_waiting, is_tick);
}

void Confirming::end_turn(bool is_waiting) {
  if (is_waiting && context_.data_dir.store().machine().votes().waits()) waited_at_ = context_.platform.loop.now();
  count();
  send(false);
}

void Confirming::tick() {
  count();
  send(true);
  agreement_.confirmed(tally_.own().confirmed, tally_.own().voting.is_binding());
  show_difference();
  auto obstacle = find_obstacle();
  if (obstacle && *obstacle == Errc::diverged && (!obstacle_ || obstacle_->message() != obstacle->message()))
    log_line(context_.options.log_sink, LogLevel::warning, "{}", obstacle->message());
  obstacle_ = std::move(obstacle);
}

/// Gives Agreement the digests of all members at this entry, as far as they are known.
void Confirming::show_votes(Index index) {
  const auto own = tally_.own().chain.digest_at(index);
  if (!own) return;
  agreement_.voted(driver_.core().id(), {index, *own});
  for (const auto& [id, peer] : tally_.peers()) {
    const auto digest = peer.shared >= index ? own : peer.votes.digest_at(index);
    if (digest) agreement_.voted(id, {index, *digest});
  }
}

/// Shows the very entry at which members part, and the newest one that they share, which says that a member is healed.
void Confirming::show_difference() {
  for (const auto& [id, peer] : tally_.peers()) {
    if (peer.standing.is_void) continue;
    show_votes(peer.differs ? peer.differs.previous() : peer.shared);
    if (!peer.differs) continue;
    show_votes(peer.differs);
    if (entry_at(peer.differs) != nullptr) agreement_.name(peer.differs, name_of(peer.differs));
  }
}

const raft::Entry* Confirming::entry_at(Index index) {
  const raft::Core& core = driver_.core();
  if (const auto known = entries_.find(index); known != entries_.end())
    return known->second ? &*known->second : nullptr;
  if (!index || index > std::min(core.commit_index(), core.stable_index())) return nullptr;
  if (entries_.size() >= entries_kept) entries_.erase(entries_.begin());
  entries_[index];
  driver_.log_writer().read(index, core.term_at(index.previous()), 1, [this, index](LogWriter::Slice slice) {
    if (const auto wanted = entries_.find(index); wanted != entries_.end())
      wanted->second = slice.entries.empty() ? raft::Entry{.index = index} : std::move(slice.entries.front());
  });
  return nullptr;
}

std::string Confirming::name_of(Index entry) {
  const raft::Entry* const found = entry_at(entry);
  if (found == nullptr || found->type != raft::EntryType::command) return fmt::format("entry {}", entry.value);
  return fmt::format("the command {} of entry {}", printable(state::command_name(found->payload.view())), entry.value);
}

std::vector<NodeId> Confirming::holders() const {
  const raft::Core& core = driver_.core();
  // A snapshot must include all that its receiver has applied, so a member that abstains may be unable to serve a majority.
  const auto stays_behind = [&](NodeId id) {
    const auto peer = tally_.peers().find(id);
    const Index abstains = id == core.id()                ? tally_.abstains()
                           : peer == tally_.peers().end() ? Index()
                                                          : peer->second.standing.abstains;
    const auto can_receive = [&](NodeId other) -> std::optional<bool> {
      const auto receiver = tally_.peers().find(other);
      if (other == core.id()) return tally_.own().chain.last() < abstains;
      return receiver != tally_.peers().end() && receiver->second.votes.last() < abstains;
    };
    return abstains && raft::quorum_vote(core.configuration(), can_receive) != raft::VoteResult::won;
  };
  std::vector<NodeId> ids = core.configuration().ids();
  std::erase_if(ids, [&](NodeId id) {
    const raft::Progress* const progress = core.progress(id);
    const bool is_silent = progress != nullptr && progress->silent_ticks >= election_ticks(context_.options);
    return is_silent || !core.configuration().is_voter(id) || agreement_.is_fenced(id) || stays_behind(id);
  });
  std::stable_partition(ids.begin(), ids.end(), [&](NodeId id) { return id == core.id(); });
  return ids;
}

bool Confirming::is_decidable(Index entry) const {
  const auto answers_early = [](const raft::Entry& start) {
    const auto session = state::decode_session(start.payload.view());
    const auto notes = session ? state::RunNotes::in(session->shapes) : std::nullopt;
    return !notes || !notes->waits;
  };
  const auto& newest = decisions_.newest();
  const bool was_decidable = newest && newest->entry == entry && !newest->is_by_operator;
  return !tally_.own().voting.some_early && (tally_.own().early_through < entry || was_decidable) &&
         std::ranges::none_of(driver_.core().unapplied(raft::EntryType::session), answers_early);
}

std::optional<Error> Confirming::find_obstacle() {
  const raft::Core& core = driver_.core();
  const bool waits = context_.data_dir.store().machine().votes().waits();
  if (tally_.overruled_at()) {
    return Error(Errc::diverged,
                 fmt::format("the other members have settled {} in another way than this one, which therefore waits "
                             "for their data",
                             name_of(tally_.overruled_at())),
                 detail::Cause::dispute);
  }
  if (!tally_.abstains() && (!waits || !tally_.is_stuck() || tally_.standing().is_void)) return std::nullopt;
  // A learner has only a copy of some voter's data, so it cannot tell where the voters part.
  if (!tally_.abstains() && !core.configuration().is_voter(core.id())) {
    if (!core.leader_id()) return std::nullopt;
    return Error(Errc::timeout, "answers wait until a majority of the voters has confirmed the data of this member");
  }
  const Dispute dispute = tally_.dispute();
  std::vector<std::string> unknown;
  for (const NodeId id : core.configuration().ids()) {
    if (core.configuration().is_voter(id) && !dispute.digests.contains(id) && !dispute.abstaining.contains(id))
      unknown.push_back(agreement_.name_of(id));
  }
  const std::string missing = unknown.empty() ? "" : fmt::format(". It lacks the vote of {}", fmt::join(unknown, ", "));
  if (const Index crashing = tally_.abstains()            ? tally_.abstains()
                             : dispute.abstaining.empty() ? Index()
                                                          : dispute.entry) {
    const raft::Entry* const entry = entry_at(crashing);
    const std::string advice =
        entry == nullptr || is_decidable(crashing)
            ? "The cluster goes on once a majority of the voters has run it, or has given up too" + missing
            : fmt::format("A member may have answered it early. To make it fail nevertheless, run `flotilla skip {}`",
                          state::to_text(state::id_of(*entry)));
    return Error(Errc::diverged,
                 fmt::format("{} has crashed or hung {}. {}", name_of(crashing),
                             tally_.abstains() ? "this member, which does not run it again" : "other members", advice),
                 detail::Cause::dispute);
  }
  Index parting;
  for (const auto& [id, peer] : tally_.peers()) {
    if (peer.differs && !peer.standing.is_void && core.configuration().is_voter(id))
      parting = parting ? std::min(parting, peer.differs) : peer.differs;
  }
  if (!parting) {
    if (!core.leader_id()) return std::nullopt;
    return Error(Errc::timeout,
                 fmt::format("answers wait, because no majority of the voters has applied entry {} yet{}",
                             dispute.entry.value, missing));
  }
  const std::string why =
      !is_decidable(parting) ? ". The leader may not decide, because a member without confirm_answers may have answered"
      : unknown.empty()      ? ""
                        : missing + ", which may have confirmed an answer. Start that voter if its data still exists";
  return Error(
      Errc::diverged,
      fmt::format("answers wait, because the members have computed different writes for {}, and no majority "
                  "agrees. That command was edited without a new version, or is not deterministic{}. As a last "
                  "resort, `flotilla decide ADDRESS` keeps the data of one voter. Choose the one that was running "
                  "when calls were last answered. A joining member has only a copy of the leader's data",
                  name_of(parting), why),
      detail::Cause::dispute);
}

std::string Confirming::describe(const state::Decision& decision) const {
  const std::string& command = decision.input.command;
  const std::string entry = command.empty()
                                ? fmt::format("entry {}", decision.entry.value)
                                : fmt::format("the command {} of entry {}", printable(command), decision.entry.value);
  switch (decision.kind) {
    case state::Decision::Kind::choose:
      if (decision.is_by_operator)
        return fmt::format("an operator has chosen the data of {}, after the members had computed different writes{}",
                           agreement_.name_of(decision.member), command.empty() ? "" : " for " + printable(command));
      return fmt::format(
          "no majority has computed the same writes for {}, so the leader has chosen the data of {}. No answer was "
          "taken back. That command was edited without a new version, is not deterministic, or crashes some members",
          entry, agreement_.name_of(decision.member));
    case state::Decision::Kind::reopen:
      return fmt::format("no voter with the chosen data for {} answers, so the leader decides again", entry);
    case state::Decision::Kind::fail: return fmt::format("{} has crashed or hung the members, so it has failed", entry);
    case state::Decision::Kind::abstain: return fmt::format("an operator has asked the members to skip {}", entry);
  }
  return {};
}

void Confirming::report(Status& status) const {
  status.confirms_answers = context_.options.confirm_answers;
  status.confirmed_index = tally_.own().confirmed;
  status.unconfirmed = obstacle_;
  status.abstains = tally_.abstains() || tally_.overruled_at();
  status.decision.clear();
  const auto nodes = context_.data_dir.store().machine().nodes();
  if (nodes->decided == nullptr) return;
  const state::Decision& newest = nodes->decided->newest;
  if (context_.platform.wall_clock() < newest.time + static_cast<std::uint64_t>(decision_shown_for.count()))
    status.decision = describe(newest);
  std::vector<std::uint64_t> builds;
  for (const auto& [id, shapes] : nodes->shapes) {
    const auto notes = state::RunNotes::in(shapes);
    if (notes && driver_.core().configuration().is_voter(id)) builds.push_back(notes->build);
  }
  std::set<std::string> refused;
  for (const state::CrashingInput& input : nodes->decided->inputs) {
    if (input.has_crashed(builds)) refused.insert(printable(input.command));
  }
  if (refused.empty()) return;
  status.decision +=
      fmt::format("{}calls of '{}' with the arguments that crashed are refused until all voters run another build",
                  status.decision.empty() ? "" : ", and ", fmt::join(refused, "' or '"));
}

}  // namespace flotilla::member

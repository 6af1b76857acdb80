#include "member/leader/leadership.hpp"

#include <utility>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/cause.hpp"
#include "member/apply/suspensions.hpp"
#include "member/driver/context.hpp"
#include "schema/migration/steps.hpp"
#include "state/access/sign_in_rows.hpp"

namespace flotilla::member {

void Leadership::update_command_sets() {
  const raft::Core& core = parts_.driver.core();
  if (core.role() == Role::leader && std::exchange(term_, core.term()) != core.term()) {
    command_sets_.inherit(core.unapplied(raft::EntryType::session));
    retired_.clear();
  }
  command_sets_.update(core.configuration(), parts_.store.machine().nodes());
}

std::uint64_t Leadership::begin_appending() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  update_command_sets();
  return parts_.timekeeper.log_time();
}

/// A voter that cannot maintain an index could apply no command while that index is in use.
Result<void> Leadership::retire_indexes() {
  const state::TableParts& wanted = command_sets_.rollout().unmaintained();
  if (wanted == retired_ || !command_sets_.version(schema_command)) return {};
  for (const auto& [table, index] : wanted) {
    const state::StepCall call = state::retire_call(table, index);
    const std::vector<std::string_view> args(call.args.begin(), call.args.end());
    const auto position = parts_.driver.core().propose(
        raft::EntryType::command, state::encode_command({}, 0, call.command, args), parts_.driver.core().last_time());
    if (!position) return fail(position.error());
    parts_.driver.schedule();
  }
  retired_ = wanted;
  return {};
}

void Leadership::advance_migration() {
  raft::Core& core = parts_.driver.core();
  if (!migration_.is_on() || core.role() != Role::leader) return;
  update_command_sets();
  const auto begin = [&](const state::StepCall& call) -> Result<Index> {
    const std::vector<std::string_view> args(call.args.begin(), call.args.end());
    SharedBytes payload = state::encode_command({}, 0, call.command, args);
    if (auto refused = propose(raft::EntryType::command, std::move(payload), core.last_time())) return fail(*refused);
    parts_.driver.schedule();
    return core.last_index();
  };
  migration_.advance({parts_.loop.now(), core.term(), core.facts().term_start, command_sets_.awaits_sessions()}, begin);
}

Result<std::uint16_t> Leadership::admit(raft::EntryType type, const SharedBytes& entry) {
  if (type == raft::EntryType::session) {
    const auto session = state::decode_session(entry.view());
    if (!session) return fail(Errc::invalid_argument, "the session is malformed");
    command_sets_.registers(*session);
    return std::uint16_t{0};
  }
  FLOTILLA_ASSERT(type == raft::EntryType::command);
  // A follower answers not_leader instead, so that the caller asks the leader.
  if (auto split = parts_.second_cluster.refusal(); split && parts_.driver.core().role() == Role::leader)
    return fail(std::move(*split));
  // Their callers would give up long before these calls had run.
  constexpr std::uint64_t unapplied_bytes_max = 512U << 20;
  if (const raft::Core& core = parts_.driver.core(); core.bytes_after(core.applied_index()) > unapplied_bytes_max)
    return fail(Errc::overloaded, "too many commands wait to run on the leader. Nothing was appended. Try again later");
  // The caller tries again until its deadline, and then knows that its call had no effect. The log stays short meanwhile.
  if (parts_.confirming.is_stuck() || gate_.pauses_commands())
    return fail(Errc::proposal_dropped, "the command waits until a majority has confirmed the earlier ones");
  if (auto retired = retire_indexes(); !retired) return fail(retired.error());
  if (migration_.is_on() && !is_schema_command(state::command_name(entry.view()))) {
    advance_migration();
    // A full database must still accept the commands that make room for the step.
    if (migration_.delays_calls(parts_.loop.now()) && !parts_.space.refusal())
      return fail(Errc::proposal_dropped, "the command waits for a migration step");
  }
  const std::string_view payload = entry.view();
  const std::string_view name = state::command_name(payload);
  if (auto unclear = command_sets_.rollout().refuse(name, payload)) return fail(std::move(*unclear));
  if (auto early = is_schema_command(name) ? command_sets_.refuse_step(payload) : std::nullopt)
    return fail(std::move(*early));
  const auto common = command_sets_.version(name);
  if (!common) command_sets_.refused(name);
  const auto version = common ? usable_version(name, *common) : common;
  if (!version) return fail(version.error());
  command_sets_.examine(name, payload);
  const auto removes = [&] {
    return parts_.store.commands().removes(name, *version) && !state::is_sign_in_call(payload);
  };
  if (auto full = parts_.space.refuse(payload.size(), removes, parts_.driver.core())) {
    if (*full == Errc::map_full && parts_.find_larger_map(payload.size()))
      return fail(Errc::proposal_dropped, "the command waits for another leader, whose map may have room for it");
    return fail(std::move(*full));
  }
  return static_cast<std::uint16_t>(*version - 1);
}

/// Returns the newest version up to `version` that needs nothing which the stored schema still lacks.
Result<unsigned> Leadership::usable_version(std::string_view name, unsigned version) const {
  const Index applied = parts_.store.applied_index();  // read first, so that the schema is not older
  while (const auto need = parts_.program.unmet_need(name, version)) {
    // The previous leader may have finished the step. The caller tries again.
    const raft::Core& core = parts_.driver.core();
    if (core.role() != Role::leader || applied < core.facts().term_start) return fail(Error(Errc::not_leader));
    // An older version would silently do without the rules that callers have come to rely on.
    const auto schema = parts_.store.schema();
    const auto used = parts_.store.machine().nodes()->versions;
    const bool is_established = (schema && schema->notes().retired.contains(*need)) ||
                                (used && used->contains(name) && used->find(name)->second.version == version);
    version = is_established ? 0 : command_sets_.version_before(name, version);
    if (version != 0) continue;
    return fail(Errc::unknown_command,
                fmt::format("the command '{}' needs {}, so the call was not applied. Call it again after the "
                            "migration. `flotilla status` shows its steps",
                            name, *need));
  }
  return version;
}

std::vector<services::Refusal> Leadership::append(std::vector<services::ForwardedCall> calls) {
  std::vector<services::Refusal> refusals;
  const std::uint64_t time = begin_appending();
  for (services::ForwardedCall& call : calls) {
    if (auto error = append(call, time)) {
      refusals.push_back(
          {call.sequence, call.attempt, static_cast<Errc>(error->code().value()), error->message(), *error});
    }
  }
  parts_.driver.schedule();
  return refusals;
}

std::optional<Error> Leadership::append(services::ForwardedCall& call, std::uint64_t time) {
  if (call.remaining.count() == 0)
    return Error(Errc::timeout, "the deadline passed before the command reached the leader; it was not applied");
  if (call.type == raft::EntryType::command) {
    if (call.payload.size() > options_.entry_bytes_max) {
      return Error(Errc::entry_too_large,
                   "the command exceeds the leader's Options::entry_bytes_max, and was not applied. Raise it "
                   "on all members");
    }
    if (!state::decode_command(call.payload.view())) return Error(Errc::invalid_argument, "the command is malformed");
  }
  return propose(call.type, std::move(call.payload), time);
}

std::optional<Error> Leadership::append(SharedBytes timed_command) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  update_command_sets();
  const std::string_view name = state::command_name(timed_command.view());
  if (is_suspended(*parts_.store.machine().nodes(), parts_.driver.core().configuration(), name))
    return Error(Errc::unknown_command, "the command is suspended", detail::Cause::skipped_entry);
  command_sets_.examine(name, timed_command.view());
  if (auto unfit = command_sets_.refuse_timer(state::decode_command(timed_command.view()).value())) return unfit;
  parts_.driver.schedule();
  return propose(raft::EntryType::command, std::move(timed_command), parts_.timekeeper.log_time());
}

std::optional<Error> Leadership::propose(raft::EntryType type, SharedBytes payload, std::uint64_t time) {
  const auto revision = admit(type, payload);
  if (!revision) return revision.error();
  const auto position = parts_.driver.core().propose(type, std::move(payload), time, *revision);
  return position ? std::nullopt : std::optional(position.error());
}

void Leadership::transfer_to_next(const std::function<bool(NodeId)>& is_suitable) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  const raft::Core& core = parts_.driver.core();
  std::vector<NodeId> others = core.configuration().ids();
  std::erase_if(others,
                [&](NodeId id) { return id == core.id() || !core.configuration().is_voter(id) || !is_suitable(id); });
  for (std::size_t tries = 0; tries < others.size(); ++tries) {
    const auto next = std::upper_bound(others.begin(), others.end(), successor_);
    successor_ = next == others.end() ? others.front() : *next;
    if (carry_out(Change::transfer(successor_)).verdict == ChangeAnswer::Verdict::begun) return;
  }
}

ChangeAnswer Leadership::carry_out(const Change& change) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  parts_.driver.schedule();
  if (change.is_decision()) return parts_.arbiter.carry_out(change);
  using enum Change::Kind;
  const bool may_remove = change.kind == remove || change.kind == replace || change.kind == configure;
  const ChangeAnswer answer = member::carry_out(change, {.core = parts_.driver.core(),
                                                         .store = parts_.store,
                                                         .applied_index = parts_.store.applied_index(),
                                                         .own_address = advertised_,
                                                         .time = parts_.timekeeper.log_time(),
                                                         .patience_ticks = election_ticks(options_),
                                                         .fenced = &parts_.fenced,
                                                         .asked_ticks = asked_ticks_.value_or(0),
                                                         .asked_index = asked_index_,
                                                         .transfers = &transfers_,
                                                         .space = &parts_.space});
  const bool asks_again = answer.verdict == ChangeAnswer::Verdict::later;
  if (may_remove && asks_again && !asked_ticks_) asked_index_ = probe_voters();
  if (may_remove) asked_ticks_ = asks_again ? std::optional(asked_ticks_.value_or(0)) : std::nullopt;
  return answer;
}

/// Returns an entry that shows which voters can still store. An idle cluster needs a new one for that.
Index Leadership::probe_voters() {
  raft::Core& core = parts_.driver.core();
  if (core.role() == Role::leader && core.commit_index() == core.last_index() && !parts_.space.shortage().disk)
    static_cast<void>(core.propose(raft::EntryType::noop, {}, parts_.timekeeper.log_time()));
  return core.last_index();
}

std::vector<std::string> Leadership::commands_without_version() {
  if (parts_.driver.core().role() != Role::leader) return {};
  update_command_sets();
  return command_sets_.without_version();
}

std::string Leadership::lacks(NodeId member) const {
  const raft::Configuration& members = parts_.driver.core().configuration();
  if (members.is_voter(member)) return {};
  const auto nodes = parts_.store.machine().nodes();
  return nodes->commands.contains(member) ? lacks_commands(member, members, *nodes).value_or("") : "";
}

/// Appends an empty entry, which removes expired request ids. A database that is full of them refuses commands.
void Leadership::sweep() {
  constexpr std::uint64_t patience_us = 5'000'000;  // commands usually do the work
  raft::Core& core = parts_.driver.core();
  if (core.role() != Role::leader || parts_.store.applied_index() != core.last_index()) return;
  const std::uint64_t expiry = parts_.store.machine().next_expiry();
  if (expiry == state::no_timer || parts_.space.shortage().disk) return;
  const std::uint64_t now = parts_.timekeeper.log_time();
  if (now < expiry || now - expiry < patience_us) return;
  static_cast<void>(core.propose(raft::EntryType::noop, {}, now));
  parts_.driver.schedule();
}

/// While the log's time is ahead, no clock shows it. Followers, clients and the next leader know it only from the newest
/// entry, so that one must not get old.
void Leadership::record_time() {
  constexpr std::chrono::microseconds interval = std::chrono::seconds(1);
  raft::Core& core = parts_.driver.core();
  if (parts_.timekeeper.ahead() <= interval || core.commit_index() != core.last_index()) return;
  const std::uint64_t now = parts_.timekeeper.log_time();
  if (now < core.last_time() + static_cast<std::uint64_t>(interval.count()) || parts_.space.shortage().disk) return;
  static_cast<void>(core.propose(raft::EntryType::noop, {}, now));
  parts_.driver.schedule();
}

void Leadership::tick() {
  if (parts_.driver.core().role() == Role::leader) {
    update_command_sets();
    static_cast<void>(retire_indexes());
  }
  FLOTILLA_ASSERT_ON(parts_.loop);
  raft::Core& core = parts_.driver.core();
  // The caller may have given up, and the next one must not rely on old answers.
  const auto patience = (3 * options_.election_timeout + std::chrono::seconds(1)) / tick_interval(options_);
  if (asked_ticks_ && (core.role() != Role::leader || ++*asked_ticks_ > patience)) asked_ticks_.reset();
  if (auto wanted = upkeep(core, parts_.store, advertised_, &parts_.fenced, election_ticks(options_))) {
    static_cast<void>(core.propose_configuration(std::move(*wanted), parts_.timekeeper.log_time()));
  }
  sweep();
  record_time();
  if (silent_voters_.update(core, tick_interval(options_), parts_.timekeeper.wall_clock())) {
    log_line(options_.log_sink, LogLevel::warning, "{}", silent_voters_.description());
  }
}

}  // namespace flotilla::member

#include "rollout.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "flotilla/model.hpp"
#include "schema/migration/steps.hpp"

namespace flotilla::sim {

using namespace std::chrono_literals;

Rollout::Rollout(std::uint64_t seed, const testing::SimScheduler& clock, const Members& members, History& history)
    : chance_(~seed),
      clock_(clock),
      members_(members),
      history_(history),
      ledger_(history.runs(), [&history](std::string what) { history.broken(std::move(what)); }),
      target_(static_cast<unsigned>(chance_.below(2))),
      repeats_steps_(chance_.chance(0.25)) {
  for (unsigned generation = 0; generation <= last_generation; ++generation)
    generations_.push_back(program_of(generation, ledger_));
}

void Rollout::adopt(SimMember& member) {
  programs_[&member].next = target_;
  member.set_more_commands([this, &member] { return start(member); });
}

Commands Rollout::start(const SimMember& member) {
  Program& program = programs_.at(&member);
  program.started = program.next;
  program.is_excused = false;
  if (program.started < ranked_generation) {
    is_common_ = false;
    ledger_.allow_version_1();
  }
  return generations_[program.started];
}

// ---- clients

void Rollout::client(SimMember& member) {
  if (chance_.chance(0.2)) return compare(member);
  call(member, ledger_.is_filled() ? draw_edit() : Edit{Edit::Kind::fill});
}

Edit Rollout::draw_edit() {
  const auto below = [this](int bound) { return static_cast<int>(chance_.below(static_cast<std::uint64_t>(bound))); };
  Edit edit{.key = below(item_keys)};
  const int kind = below(10);
  edit.kind = kind < 7 ? Edit::Kind::set : kind < 9 ? Edit::Kind::remove : Edit::Kind::note;
  edit.item.group = below(4);
  for (int tags = below(4); tags > 0; --tags) edit.item.tags.push_back(fmt::format("tag {}", below(4)));
  // Duplicates are rare while the operator tries to get rid of them.
  if (chance_.chance(0.8)) edit.item.code = edit.key;
  if (chance_.chance(has_failed_ && !is_reported_ ? 0.05 : 0.2)) edit.item.code = below(item_keys);
  return edit;
}

void Rollout::call(SimMember& member, Edit edit) {
  is_common_ = is_common_ || all_have_version_2();
  const std::uint64_t id = ledger_.ask(std::move(edit), is_reported_ && is_common_);
  counts_.edits_in_steps += is_stepping_ ? 1 : 0;
  const auto called = edit_command(id);
  member::Done done(Completion([this, id](const Result<Bytes>& result) {
    if (result || result.error() != Errc::outcome_unknown) ledger_.told(id, effect_of(result));
  }));
  member.member().command(called.name, called.views(), std::move(done), {.timeout = 200ms * (1 + chance_.below(50))});
}

bool Rollout::all_have_version_2() const {
  const auto has_it = [this](const auto& one) {
    return one->running() && programs_.at(one.get()).started >= ranked_generation;
  };
  if (!std::ranges::all_of(members_, has_it)) return false;
  const std::string label = command_label(edit_command.name(), 2);
  for (const auto& one : members_) {
    const std::uint64_t incarnation = one->status().incarnation;
    const auto knows = [&](const auto& other) { return other->known_incarnation(one->id()) == incarnation; };
    // The list also has voters that no longer exist.
    const auto nodes = one->member().storage().store().machine().nodes();
    const auto lists_it = [&](const auto& node) { return std::ranges::count(node.second, label) > 0; };
    if (!std::ranges::all_of(members_, knows) || !std::ranges::all_of(nodes->commands, lists_it)) return false;
  }
  return true;
}

// ---- checks

void Rollout::look(SimMember& member, const Status& status) {
  if (status.fault) return;
  Program& program = programs_.at(&member);
  const bool runs = std::ranges::count(status.steps, Status::Step::State::running, &Status::Step::state) > 0;
  if (std::exchange(program.installs, status.snapshots_installed) < status.snapshots_installed && runs) {
    ++counts_.installs;
    compare(member);
  }
  if (status.applied_index >= newest_applied_) {
    newest_applied_ = status.applied_index;
    is_stepping_ = runs && !is_finishing_;
  }
  if (status.role == Role::leader && status.term > newest_term_) {
    newest_term_ = status.term;
    counts_.elections += is_stepping_ ? 1 : 0;
  }
  if (is_reported_ || program.started < ranked_generation || std::ranges::any_of(status.steps, is_needed_by_version_2))
    return;
  is_reported_ = true;
  call(member, draw_edit());  // at once, when the leader is most likely to be behind
}

void Rollout::compare(SimMember& member) {
  const auto txn = member.member().read();
  if (!txn) return;  // SimMember::observe() checks why
  ++counts_.comparisons;
  const auto sound = model::verify(*txn, generations_[programs_.at(&member).started]);
  const std::string wrong = sound ? difference_to(ledger_.contents_at(txn->index()), *txn, needed() == last_generation)
                                  : sound.error().message();
  if (!wrong.empty()) history_.broken(fmt::format("{} at index {}: {}", member.host(), txn->index().value, wrong));
}

void Rollout::check_end(SimMember& member) {
  compare(member);
  const auto txn = member.member().read();
  const std::string undone = txn ? left_undone(*txn) : txn.error().message();
  if (!undone.empty()) history_.broken(fmt::format("{} reports no steps, but {}", member.host(), undone));
}

unsigned Rollout::needed() const {
  unsigned generation = last_generation;
  while (generation > 0 && attempts_.at(generation) == 0) --generation;
  return generation;
}

bool Rollout::excuses(const SimMember& member, const Error& error) {
  Program& program = programs_.at(&member);
  const auto says = [&](std::string_view words) { return error.message().find(words) != std::string::npos; };
  const bool does_not_fit =
      (error == Errc::version_unsupported || error == Errc::stopped) && says("does not fit the stored schema");
  // An only voter cannot wait for a copy, which would not fit either.
  const bool lacks_command = error == Errc::unknown_command && (says(schema_command) || says(edit_command.name()));
  if (program.started >= needed() || !(does_not_fit || lacks_command)) return false;
  if (!std::exchange(program.is_excused, true)) ++(member.running() ? counts_.stops : counts_.refused_starts);
  program.next = target_;
  return true;
}

// ---- the operator

SimMember* Rollout::operate() {
  SimMember& member = any();
  if (!member.running() || !ledger_.is_filled()) return nullptr;
  const bool is_done = programs_.at(&member).started == target_ && member.status().steps.empty();
  const auto is_upgraded = [this](const auto& program) { return program.second.started == target_; };
  // Now and then, the next generation comes before this one has migrated.
  if (target_ < last_generation && ((is_done && std::ranges::all_of(programs_, is_upgraded)) || chance_.chance(0.005)))
    ++target_;
  migrate(member);
  return change_a_program();
}

SimMember* Rollout::change_a_program() {
  if (target_ > 0 && chance_.chance(is_stepping_ ? 0.02 : 0.01)) {
    SimMember& member = any();
    Program& program = programs_.at(&member);
    program.next = chance_.chance(0.7) ? target_ - 1 : static_cast<unsigned>(chance_.below(target_));
    program.kept_until = clock_.now() + chance_.between(1s, 4s);
    ++counts_.rollbacks;
    return &member;
  }
  const auto is_down = [](const auto& member) { return !member->running(); };
  if (std::ranges::any_of(members_, is_down) && chance_.chance(0.7)) return nullptr;
  for (const auto& member : members_) {
    Program& program = programs_.at(member.get());
    if (program.started == target_ || clock_.now() < program.kept_until) continue;
    counts_.upgrades += std::exchange(program.next, target_) != target_ ? 1 : 0;
    if (member->running()) return member.get();
  }
  return nullptr;
}

bool Rollout::finish(const SimMember& member) {
  is_finishing_ = true;
  Program& program = programs_.at(&member);
  program.next = target_ = last_generation;
  return program.started != last_generation;
}

void Rollout::migrate(SimMember& member) {
  if (!ledger_.is_filled()) return call(member, {Edit::Kind::fill});
  const std::vector<Status::Step> steps = member.status().steps;
  if (steps.empty()) return;
  const Status::Step& step = steps.front();
  if (step.state == Status::Step::State::running && !(repeats_steps_ && chance_.chance(0.2))) return;
  if (step.state == Status::Step::State::failed) {
    has_failed_ = true;
    if (!step.failure.starts_with("duplicate")) return history_.broken("a step has failed: " + step.failure);
    if (remove_duplicates(member) && chance_.chance(0.9)) return;
  }
  begin(member, step);
}

/// Returns whether there were any.
bool Rollout::remove_duplicates(SimMember& member) {
  const Contents contents = ledger_.contents_at(member.status().applied_index);
  bool found = false;
  for (const auto& [key, item] : contents.items) {
    if (item.code == key || !contents.is_taken(item.code, key)) continue;
    call(member, {Edit::Kind::set, key, {.tags = item.tags, .group = item.group}});
    found = true;
  }
  return found;
}

void Rollout::begin(SimMember& member, const Status::Step& step) {
  const unsigned generation = programs_.at(&member).started;
  ++attempts_.at(generation);
  member::Done done(Completion([this, generation, step](const Result<Bytes>& result) {
    if (result) return count_begun(step);
    if (result.error() == Errc::outcome_unknown) return;
    --attempts_.at(generation);
    counts_.early += result.error() == Errc::unknown_command ? 1 : 0;
    if (result.error() == Errc::command_failed || result.error() == Errc::invalid_argument)
      history_.broken(fmt::format("the step to {} did not begin: {}", step.description(), result.error().message()));
  }));
  // A piece has one row at the slow paces, and a few at the fastest.
  constexpr std::array<std::uint32_t, 4> paces = {10, 25, 100, 400};
  const state::StepCall called = state::step_call(step, paces.at(chance_.below(paces.size())));
  const std::vector<std::string_view> args(called.args.begin(), called.args.end());
  member.member().command(called.command, args, std::move(done), {.timeout = 3s});
}

void Rollout::count_begun(const Status::Step& step) {
  if (is_finishing_ || step.state == Status::Step::State::running) return;
  counts_.retries += step.state == Status::Step::State::failed ? 1 : 0;
  switch (step.kind) {
    case Status::Step::Kind::record: ++counts_.records; break;
    case Status::Step::Kind::layout: ++counts_.layouts; break;
    case Status::Step::Kind::index: ++counts_.indexes; break;
    case Status::Step::Kind::drop_index: ++counts_.index_drops; break;
    case Status::Step::Kind::drop_table: ++counts_.table_drops; break;
    case Status::Step::Kind::rebuild:
    case Status::Step::Kind::rule:
    case Status::Step::Kind::drop_rule:
    case Status::Step::Kind::recheck:
    case Status::Step::Kind::move: break;  // tests/lifecycle has these
  }
}

StepCounts Rollout::counts() const {
  StepCounts counts = counts_;
  counts.edits = ledger_.edits();
  counts.duplicates = ledger_.count([](const Ledger::Run& run) { return run.effect == Ledger::Effect::duplicate; });
  counts.second_versions = ledger_.count([](const Ledger::Run& run) { return run.version == 2; });
  counts.demanded = ledger_.demanded();
  return counts;
}

}  // namespace flotilla::sim

#include "lifecycle/releases.hpp"

#include "flotilla/model.hpp"

namespace flotilla::lifecycle {
namespace {

Program program_at(const World& world, std::size_t Rollout::*stage) {
  Program program;
  for (const auto& feature : world.features()) program.push_back(feature->rollout.*stage);
  return program;
}

bool is_deployed(const World& world) {
  return std::ranges::all_of(world.features(),
                             [](const auto& part) { return part->rollout.all_have(part->rollout.target); });
}

/// An edit that a member gains or loses at a restart.
struct Change {
  Feature* part;
  const Edit* edit;
  bool is_rollback;
};

std::vector<Change> changes_of(const World& world, std::size_t member, const Program& program) {
  std::vector<Change> changes;
  for (std::size_t at = 0; at < program.size(); ++at) {
    Feature& part = *world.features()[at];
    const std::size_t present = part.rollout.installed[member];
    const bool is_rollback = program[at] == part.rollout.base;
    if (present != program[at])
      changes.push_back({&part, &part.versions[is_rollback ? present : program[at]], is_rollback});
  }
  return changes;
}

/// A member that was rolled back during a step refuses each further piece of it, also while another member restarts.
bool is_of_earlier_rollback(const World& world, std::size_t restarted, const std::string& line) {
  for (const auto& part : world.features()) {
    for (std::size_t other = 0; other < member_count; ++other) {
      const bool is_behind = part->rollout.may_have_steps && part->rollout.installed[other] == part->rollout.base;
      if (other != restarted && is_behind &&
          says(line, {fmt::format("member {}:", other), "the table " + part->name, "that this program lacks"}))
        return true;
    }
  }
  return false;
}

/// Whether the member gets a wrong edit of a table's writes, while its present program has yet to build an index of that table.
/// The others may build it while the member is down. Its start then has no keys to compare, so only their votes can show that it
/// computes other ones. Requires: the member has applied all entries, if the edit changes writes.
bool may_miss_build(World& world, std::size_t member, const Change& change) {
  if (change.is_rollback || change.edit->verdict != Verdict::wrong || !change.edit->changes_writes) return false;
  return std::ranges::any_of(world.cluster().status(member).steps, [&](const Status::Step& step) {
    return step.kind == Status::Step::Kind::index && step.table == change.part->name;
  });
}

/// Restarts a member with another program. If that is refused, the member runs its former program again.
/// A member that `has_reported` a failed step must not replay that step with the corrected program.
Result<void> install(World& world, std::size_t member, const Program& program, bool has_reported = false) {
  const std::vector<Change> changes = changes_of(world, member, program);
  if (changes.empty()) return {};
  bool must_be_current = false;
  bool may_replay_differently = false;
  std::string text;
  for (const auto& [part, edit, is_rollback] : changes) {
    const std::size_t present = part->rollout.installed[member];
    must_be_current |= edit->changes_writes;
    may_replay_differently |= !has_reported && part->versions[present].verdict == Verdict::wrong;
    may_replay_differently |= edit->changes_writes || edit->suspends_indexes || edit->verdict == Verdict::wrong ||
                              (is_rollback && (part->rollout.may_have_steps || part->rollout.has_early_write ||
                                               edit->widens || edit->has_feature));
    text += fmt::format("{} {} \"{}\" in {}", text.empty() ? "" : ",", is_rollback ? "without" : "with", edit->name,
                        part->name);
  }
  if (must_be_current || world.cluster().is_running(member)) world.revive();
  if (must_be_current) world.read(member);
  const auto restart = [&](Stop how) {
    const bool has_redo_log = world.cluster().is_running(member) && how == Stop::kill;
    world.stop(member, how);
    world.say(fmt::format("member {} starts{}", member, text));
    Result<void> started = world.start(member, program);
    if (!started) world.say(fmt::format("  {}: {}", to_string(started.error().errc()), started.error().message()));
    if (has_redo_log) {
      const auto has_changed = [](const std::string& line) { return says(line, {"no longer has the same effect"}); };
      if (const auto line = std::ranges::find_if(world.warnings(), has_changed); line != world.warnings().end())
        throw Violation("a restart after a kill changes what an entry did", *line);
      world.count("a killed member starts with another program");
    }
    const auto is_news = [&](const std::string& line) {
      return is_changed_replay(line) && !is_of_earlier_rollback(world, member, line) &&
             (how != Stop::power_loss || !lacks_suspended_index(world, member, line));
    };
    if (const auto line = std::ranges::find_if(world.warnings(), is_news); line != world.warnings().end()) {
      if (!may_replay_differently) throw Violation("a right edit changes what an entry does", *line);
      world.say("  its replay differs, so it asks for a snapshot");
      world.count("snapshots after a changed replay");
    }
    world.revive();
    return started;
  };
  const auto how = static_cast<Stop>(world.draw(must_be_current ? 2 : 3));
  Result<void> started;
  if (std::ranges::none_of(changes, [&](const Change& change) { return may_miss_build(world, member, change); })) {
    started = restart(how);
  } else if (const std::string why = world.outvoting_in([&] { started = restart(how); }); !why.empty()) {
    // The caller checks that the refusal names the edit, and follows its advice.
    if (started) throw Violation("a member serves with a program whose keys were outvoted", why);
    world.count("wrong keys refused after a missed build");
  }
  if (!started && may_replay_differently &&
      (started.error() == Errc::stopped || says(started.error().message(), {"was not closed", "close it"}))) {
    world.count("remedy: close the former program first");
    started = restart(Stop::close);
  }
  return started;
}

void upgrade_offline(World& world, Feature& part) {
  for (std::size_t member = 0; member < member_count; ++member) world.read(member);
  for (std::size_t member = 0; member < member_count; ++member) world.stop(member, Stop::close);
  world.say(fmt::format("all members get \"{}\" in {}", part.versions[part.rollout.target].name, part.name));
  part.rollout.installed.fill(part.rollout.target);
  if (world.is_automatic()) world.allow_steps();
  world.revive();
  world.count("remedy: close all members");
}

/// Returns false if no part has a reason for this error.
bool follow_advice(World& world, const Error& error) {
  for (const auto& part : world.features()) {
    if (part->repair(world, error)) return true;
    Rollout& rollout = part->rollout;
    if (rollout.target == rollout.base) continue;
    const Edit& edit = part->versions[rollout.target];
    if (edit.destroys && !rollout.all_have(rollout.target) &&
        says(error.message(), {part->name, "lossy", "close all members"})) {
      upgrade_offline(world, *part);
      return true;
    }
    // An empty table accepts a wrong edit only at the start, and not in a snapshot.
    const bool names_edit = says(error.message(), edit.words) ||
                            (part->is_empty_table() && says(error.message(), {"other types for the empty table"}));
    if (edit.verdict != Verdict::wrong || !names_edit || !says(error.message(), {part->name})) continue;
    world.count("wrong edits refused");
    world.count(fmt::format("{}: {}: refused", part->name, edit.name));
    if (edit.remedies.empty()) {
      world.say(fmt::format("the author takes back the edit of {}", part->name));
      rollout.target = rollout.base;
    } else {
      rollout.target = rollout.edit = part->version_named(world.one_of(edit.remedies));
      world.count("remedy: another edit");
    }
    return true;
  }
  return false;
}

bool take_back_unrefused_edits(World& world) {
  bool has_any = false;
  for (const auto& part : world.features()) {
    Rollout& rollout = part->rollout;
    if (rollout.target == rollout.base) continue;
    if (!part->is_empty_table() || rollout.may_have_steps || part->versions[rollout.target].verdict != Verdict::wrong)
      continue;
    world.say(fmt::format("the author takes back the edit of the empty table {}", part->name));
    rollout.target = rollout.base;
    has_any = true;
  }
  return has_any;
}

void upgrade(World& world, std::size_t member, bool has_reported = false) {
  for (;;) {
    const Result<void> started = install(world, member, program_at(world, &Rollout::target), has_reported);
    if (started && !take_back_unrefused_edits(world)) return;
    if (!started && !follow_advice(world, started.error()))
      throw Violation("a program is refused without a true cause", started.error().message());
  }
}

void upgrade_all(World& world) {
  for (std::size_t member = world.draw(member_count); !is_deployed(world); ++member)
    upgrade(world, member % member_count);
}

bool roll_back(World& world, std::size_t member) {
  const Program former = program_at(world, &Rollout::base);
  const std::vector<Change> changes = changes_of(world, member, former);
  if (changes.empty()) return true;
  const Result<void> started = install(world, member, former);
  const auto is_cause = [&](const Change& change) {
    return (change.part->rollout.may_have_steps || change.edit->verdict == Verdict::wrong) &&
           says(started.error().message(), {change.part->name});
  };
  if (!started && std::ranges::none_of(changes, is_cause))
    throw Violation("a rollback is refused without a true cause", started.error().message());
  world.count(started ? "rollbacks" : "rollbacks refused");
  world.check(member);
  return started.has_value();
}

void abandon_release(World& world) {
  for (std::size_t member = 0; member < member_count; ++member) {
    if (!roll_back(world, member)) return;
  }
  for (const auto& part : world.features()) {
    if (!part->rollout.may_have_steps) part->rollout.target = part->rollout.base;
  }
}

/// The tables whose data a step of this member's plan has yet to discard.
std::vector<std::string> doomed_tables(World& world, std::size_t member) {
  std::vector<std::string> tables;
  world.read(member);
  for (const Status::Step& step : world.cluster().status(member).steps) {
    if (step.kind != Status::Step::Kind::layout && step.kind != Status::Step::Kind::drop_table) continue;
    for (const auto& part : world.features()) {
      if (part->name == step.table && part->versions[part->rollout.edit].destroys &&
          step.state == Status::Step::State::pending)
        tables.push_back(step.table);
    }
  }
  return tables;
}

void complete_edits(World& world) {
  for (const auto& part : world.features()) {
    Rollout& rollout = part->rollout;
    const bool is_edited = rollout.target != rollout.base;
    rollout.base = rollout.edit = rollout.target;
    rollout.may_have_steps = rollout.has_early_write = false;
    if (!is_edited) continue;
    world.count("edits migrated");
    world.count(fmt::format("{}: {}: migrated", part->name, part->versions[rollout.base].name));
    part->migrated();
  }
}

void migrate(World& world) {
  const std::size_t member = world.any_running();
  const std::vector<std::string> doomed = doomed_tables(world, member);
  world.say(fmt::format("member {} migrates", member));
  world.allow_steps();
  const bool joins_step =
      std::ranges::count(world.cluster().status(member).steps, Status::Step::State::running, &Status::Step::state) > 0;
  Result<void> done = world.migrate(member);
  // A step that was already running may report a row that has been corrected since it failed.
  if (!done && joins_step) done = world.migrate(member);
  if (done && is_deployed(world)) complete_edits(world);
  if (done) return;
  if (done.error() == Errc::unknown_command && !is_deployed(world)) return world.count("early migrations refused");
  world.count("migrations failed");
  const bool has_failed_in_loss = std::ranges::any_of(world.features(), [&](const auto& part) {
    return part->rollout.is_pending() && part->versions[part->rollout.edit].destroys &&
           says(done.error().message(), {part->name});
  });
  if (!has_failed_in_loss && doomed != doomed_tables(world, member))
    throw Violation("a migration discards data before a step that fails", done.error().message());
  if (!has_failed_in_loss && !doomed.empty()) world.count("destructive steps held back");
  // Members cannot compare their functions. So all must have seen the failure before one gets a corrected function, and
  // all must have that before the next attempt.
  world.revive();
  if (!follow_advice(world, done.error()))
    throw Violation("a migration fails without a true cause", done.error().message());
  upgrade(world, member, true);
  upgrade_all(world);
}

/// Begins a step that is slow enough to run beside the next actions. migrate() judges whether it can succeed.
void begin_step(World& world) {
  upgrade_all(world);
  const std::size_t member = world.any_running();
  world.read(member);
  const std::vector<Status::Step> steps = world.cluster().status(member).steps;
  if (steps.empty()) return;
  world.say(fmt::format("member {} begins to {}", member, steps.front().description()));
  world.allow_steps();
  std::optional<bool> has_begun;
  world.cluster().begin_step(
      member, [&](const Result<Bytes>& result) { has_begun = result.has_value(); }, 5u << world.draw(5));
  world.wait_until("the step begins", [&] { return has_begun.has_value(); });
  world.read(member);
  if (*has_begun) world.count("steps beside other actions");
}

class Releases final : public Feature {
 public:
  Releases() {
    verbs = {{"upgrade", 6, [](World& world) { upgrade(world, world.draw(member_count)); }},
             {"roll_back", 3, [](World& world) { roll_back(world, world.draw(member_count)); }},
             {"upgrade_all", 3, upgrade_all},
             {"abandon", 1, abandon_release},
             {"step", 6, begin_step},
             {"migrate", 3, migrate},
             {"finish", 1, finish_release}};
    expected = {"edits migrated",    "wrong edits refused",      "remedy: another edit", "rollbacks",
                "rollbacks refused", "early migrations refused", "migrations failed",    "steps beside other actions"};
  }

  void finish(World& world) override {
    const Commands commands = world.commands_of(world.program_of(0));
    for (std::size_t member = 0; member < member_count; ++member) {
      const Result<void> sound = model::verify(world.read(member), commands);
      if (!sound) throw Violation("an index differs from its rows", sound.error().message());
    }
  }
};

const Registered<Releases> releases("release");

}  // namespace

void make_edit(World& world, Feature& part, std::size_t version) {
  world.revive();
  part.before_edit(world, version);
  world.count("edits drawn");
  world.count(fmt::format("{}: {}: drawn", part.name, part.versions[version].name));
  part.rollout.target = part.rollout.edit = version;
  const std::size_t member = world.draw(member_count);
  upgrade(world, member);
  world.check(member);
}

void finish_release(World& world) {
  while (std::ranges::any_of(world.features(), [](const auto& part) { return part->rollout.is_pending(); })) {
    upgrade_all(world);
    migrate(world);
  }
}

}  // namespace flotilla::lifecycle

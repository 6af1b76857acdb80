#include "plan.hpp"

#include <array>

#include <fmt/format.h>

#include "testing/sim_loop.hpp"

namespace flotilla::sim {
namespace {

constexpr std::array<std::string_view, families> names = {
    "crash",      "crash_many", "kill",         "torn",         "torn_start",    "close",    "partition",
    "one_way",    "reset",      "slow_network", "slow_disk",    "disk_hang",     "io_error", "disk_full",
    "slow_apply", "pause",      "drift",        "bit_rot",      "set_back",      "wipe",     "removal",
    "demotion",   "growth",     "transfer",     "torn_install", "compaction",    "stall",    "misapply",
    "program",    "stray",      "wrong_clocks", "lame_disk",    "large_packets", "placement"};

}  // namespace

std::string_view to_string(Family family) {
  return names[position(family)];
}

std::optional<Family> family_of(std::string_view name) {
  for (std::size_t i = 0; i < families; ++i) {
    if (names[i] == name) return static_cast<Family>(i);
  }
  return std::nullopt;
}

Plan draw_plan(std::uint64_t seed) {
  testing::SimScheduler chance(seed * 2 + 1);
  Plan plan;
  plan.seed = seed;
  plan.steps = seed % 2 == 0;
  constexpr std::array<std::size_t, 10> sizes = {2, 3, 3, 3, 3, 4, 4, 5, 5, 5};
  plan.members = sizes[chance.below(sizes.size())];
  for (std::size_t i = 0; i < position(Family::program); ++i) plan.families[i] = chance.chance(0.67);
  // At most one member forgets what it promised, because Raft is not safe if a majority does. Such a seed removes and
  // demotes no members, because the remaining voters might be too few to outvote that member.
  constexpr std::array damages = {Family::bit_rot, Family::set_back, Family::wipe};
  const Family damage = damages[chance.below(damages.size())];
  for (const Family family : damages) {
    if (family != damage || plan.members < 3) plan.families.reset(position(family));
  }
  if (plan.families[position(damage)]) {
    plan.families.reset(position(Family::removal)).reset(position(Family::demotion));
  }
  // One half of the members must never differ from the other half, because then none of them heals. Before the wrong
  // member is found, it may send a snapshot to another one. So the number of voters must be odd and stay the same.
  const bool heals = plan.members % 2 == 1 && chance.chance(0.5);
  if (heals && plan.families[position(Family::misapply)]) {
    for (const Family family : {Family::removal, Family::demotion, Family::growth})
      plan.families.reset(position(family));
  } else {
    plan.families.reset(position(Family::misapply));
  }
  // The member with the old program may need a copy from a voter with the new one.
  const bool changes = plan.members > 2 && !plan.families[position(Family::removal)];
  plan.families[position(Family::program)] =
      changes && !plan.families[position(Family::demotion)] && chance.chance(0.5);
  for (std::size_t i = position(Family::program) + 1; i < families; ++i) plan.families[i] = chance.chance(0.4);
  return plan;
}

std::string command_of(const Plan& plan) {
  std::string list;
  for (std::size_t i = 0; i < families; ++i) {
    if (plan.families[i]) list += (list.empty() ? "" : ",") + std::string(names[i]);
  }
  std::string command =
      fmt::format("./dev sim --seeds 1 --from {} --members {} --families {} --until {}s --no-shrink", plan.seed,
                  plan.members, list.empty() ? "none" : list, std::chrono::duration<double>(plan.until).count());
  if (plan.steps != draw_plan(plan.seed).steps) command += plan.steps ? " --steps yes" : " --steps no";
  if (plan.planted) command += fmt::format(" --planted {}", to_string(*plan.planted));
  return command;
}

}  // namespace flotilla::sim

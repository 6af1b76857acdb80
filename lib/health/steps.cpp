// What `flotilla status` says about migration steps, and about indexes and rules that do not match their rows.
#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "health/assessment.hpp"

namespace flotilla::symptoms {

void judge_indexes(const std::vector<MemberHealth>& members, Problems& problems) {
  std::map<std::string, std::vector<std::string>> found_by, broken_on;
  for (const MemberHealth& member : members) {
    if (!member.status) continue;
    for (const Status::Step& step : member.status->steps) {
      if (step.kind == Status::Step::Kind::rebuild && step.state == Status::Step::State::pending)
        found_by[fmt::format("{}.{}", step.table, step.name)].push_back(member.info.address);
      if (step.kind == Status::Step::Kind::recheck && step.state == Status::Step::State::pending)
        broken_on[fmt::format("{}.{}", step.table, step.name)].push_back(member.info.address);
    }
  }
  for (const auto& [index, addresses] : found_by) {
    problems.push_back({fmt::format("The index {} differs from its rows, so reads through it are refused by {}.", index,
                                    fmt::join(addresses, ", ")),
                        "No row is lost. Run: flotilla migrate --rebuild " + index});
  }
  for (const auto& [rule, addresses] : broken_on) {
    problems.push_back(
        {fmt::format("The rule {} does not match its rows on {}.", rule, fmt::join(addresses, ", ")),
         "No row is lost. To count them again, or to learn which one to correct, run: flotilla migrate --rebuild " +
             rule});
  }
}

Problems judge_steps(const std::vector<Status::Step>& steps, Problems& problems) {
  constexpr std::size_t named_max = 5;
  Problems notes;
  std::vector<std::string> pending;
  bool destroys = false;
  for (const Status::Step& step : steps) {
    if (step.state == Status::Step::State::failed) {
      problems.push_back({fmt::format("The step to {} has failed: {}.", step.description(), step.failure),
                          "Nothing is lost. Correct the program, or the row with `flotilla put` or `flotilla del`. "
                          "Then run: flotilla migrate"});
    } else if (step.state == Status::Step::State::running) {
      notes.push_back({fmt::format("The step to {} is running: {} of {} rows.", step.description(), step.rows_done,
                                   std::max(step.rows_done, step.rows_total)),
                       "It goes on by itself."});
    } else if (step.kind != Status::Step::Kind::rebuild && step.kind != Status::Step::Kind::recheck) {
      pending.push_back(step.description());
      destroys = destroys || step.is_destructive;
      if (step.note.empty()) continue;
      notes.push_back({fmt::format("About the step to {}: {}.", step.description(), step.note),
                       "Check that this is intended before you migrate."});
    }
  }
  if (pending.empty()) return notes;
  const std::size_t count = pending.size();
  if (count > named_max) {
    pending.resize(named_max);
    pending.back() = fmt::format("and {} more", count - named_max + 1);
  }
  notes.push_back(
      {fmt::format("{} {} pending: {}.", count, count == 1 ? "step is" : "steps are", fmt::join(pending, "; ")),
       destroys
           ? "When all voters have this program, run: flotilla migrate"
           : "By default, that starts by itself when all voters have this program. Otherwise run: flotilla migrate"});
  return notes;
}

}  // namespace flotilla::symptoms

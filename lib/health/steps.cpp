// What an operator is told about the steps of the stored schema.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "health/assessment.hpp"

namespace flotilla::symptoms {

Problems judge_steps(const std::vector<Status::Step>& steps, Problems& problems) {
  constexpr std::size_t named_max = 5;
  Problems notes;
  std::vector<std::string> pending;
  for (const Status::Step& step : steps) {
    if (step.state == Status::Step::State::failed) {
      problems.push_back({fmt::format("The step to {} has failed: {}.", step.description(), step.failure),
                          "Nothing is lost. Correct the row or the program, and then run: flotilla migrate"});
    } else if (step.state == Status::Step::State::running) {
      notes.push_back({fmt::format("The step to {} is running: {} of {} rows.", step.description(), step.rows_done,
                                   std::max(step.rows_done, step.rows_total)),
                       "It goes on by itself."});
    } else {
      pending.push_back(step.description());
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
       "When all voters have this program, run: flotilla migrate"});
  return notes;
}

}  // namespace flotilla::symptoms

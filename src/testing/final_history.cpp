#include "testing/final_history.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "state/apply/observed_commands.hpp"

namespace flotilla::testing {

Commands FinalHistory::watch(const Commands& commands, const Machine& machine) {
  Runs& unvoted = unvoted_[&machine] = {};
  return state::observed(commands, [this, &unvoted](state::CommandRun run) {
    unvoted.erase(run.index);
    if (!run.result) return;
    unvoted[run.index] = {
        std::string(parse_label(run.command).name), {run.args.begin(), run.args.end()}, std::move(*run.result)};
    runs_[run.index].insert(unvoted[run.index]);
  });
}

void FinalHistory::collect_votes(const Machine& machine) {
  if (!machine.running()) return;
  const Runs runs = std::exchange(unvoted_.at(&machine), {});
  const state::StateMachine& applying = machine.member().storage().store().machine();
  if (runs.empty() && applying.votes_base() == std::exchange(collected_[&machine], applying.votes_base())) return;
  auto [index, digest] = applying.votes_base();
  for (const agreement::Vote& vote : applying.votes()) {
    State& reached = states_[++index][vote.digest];
    reached.digest_before = std::exchange(digest, vote.digest);
    if (const auto run = runs.find(index); run != runs.end()) reached.runs.insert(run->second);
  }
}

Completion FinalHistory::noting_answer(std::string_view command, std::span<const std::string_view> args,
                                       std::string_view request_id, Completion done) {
  return [this, call = Success{std::string(command), {args.begin(), args.end()}, {}}, id = std::string(request_id),
          done = std::move(done)](Result<Bytes> result) mutable {
    if (result) {
      call.result = *result;
      // The retries of a request share one run.
      if (id.empty() || answered_requests_.emplace(id, call).second) ++answers_[call];
    }
    done(std::move(result));
  };
}

Result<void> FinalHistory::check(const ReadTxn& last) {
  std::map<Success, std::size_t> runs;
  // The votes of a member that ends within the same event are never collected. Any run counts for such an entry, and any digest
  // may precede it, which an empty set stands for.
  std::set<std::uint64_t> digests = {last.digest()};
  for (Index index = last.index(); index; index = index.previous()) {
    std::set<std::uint64_t> digests_before;
    std::set<Success> of_entry;
    for (const auto& [digest, reached] : states_[index]) {
      if (!digests.empty() && !digests.contains(digest)) continue;
      digests_before.insert(reached.digest_before);
      of_entry.insert(reached.runs.begin(), reached.runs.end());
    }
    digests = std::move(digests_before);
    for (const Success& run : digests.empty() ? runs_[index] : of_entry) ++runs[run];
  }
  for (const auto& [answer, count] : answers_) {
    if (count <= runs[answer]) continue;
    std::string arguments;
    for (const Bytes& arg : answer.args) arguments += (arguments.empty() ? "" : ", ") + in_quotes(arg);
    return fail(Errc::diverged,
                fmt::format("an answer was taken back: the command '{}' with the arguments ({}) has returned {} to {} "
                            "of its callers, but it does so in {} entries of the final history",
                            answer.command, arguments, in_quotes(answer.result), count, runs[answer]));
  }
  return {};
}

}  // namespace flotilla::testing

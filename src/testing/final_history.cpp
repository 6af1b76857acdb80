#include "testing/final_history.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "state/apply/observed_commands.hpp"
#include "state/values/digest.hpp"

namespace flotilla::testing {

Commands FinalHistory::watch(const Commands& commands, const Machine& machine) {
  Runner& runner = runners_[&machine];
  runner.votes = {};
  return state::observed(commands, [this, &runner](state::CommandRun run) {
    runner.runs.erase(run.index);
    if (!run.result) return;
    runner.runs[run.index] = {
        std::string(parse_label(run.command).name), {run.args.begin(), run.args.end()}, std::move(*run.result)};
    runs_[run.index].insert(runner.runs[run.index]);
  });
}

void FinalHistory::collect_votes(const Machine& machine) {
  if (!machine.running()) return;
  Runner& runner = runners_.at(&machine);
  const state::VoteChain& chain = runner.votes.chain;
  const std::uint64_t database = runner.votes.database;
  const Index known = chain.last();
  machine.member().storage().store().machine().votes().update(runner.votes);
  const Index after = runner.votes.database == database ? std::max(known, chain.first()) : chain.first();
  for (Index index = after.next(); chain.has(index); ++index) {
    const std::uint64_t digest = chain.at(index).digest;
    State& reached = states_[index][digest];
    reached.digest_before = chain.at(index.previous()).digest;
    // A crash may have undone this run, and a decision may have made the entry fail since.
    const state::Effect failure{.code = static_cast<std::uint16_t>(Errc::command_failed)};
    const auto run = runner.runs.find(index);
    if (run != runner.runs.end() && digest != state::next_digest(reached.digest_before, index, failure))
      reached.runs.insert(run->second);
  }
  runner.runs.erase(runner.runs.begin(), runner.runs.upper_bound(chain.last()));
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

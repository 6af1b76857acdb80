#include "testing/referee.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "state/rows/timers.hpp"
#include "testing/default_arithmetic.hpp"

namespace flotilla::testing {
namespace {

std::string text_of(const Result<Bytes>& result, bool threw) {
  if (result) return "returned " + in_quotes(*result);
  return (threw ? "threw " : "failed with ") + in_quotes(result.error().message());
}

std::string text_of(const Write& write) {
  const std::string place = fmt::format("key {} of table {}", in_quotes(write.key), in_quotes(write.table));
  switch (write.operation) {
    case Write::Operation::put: return fmt::format("wrote {} to {}", in_quotes(write.value), place);
    case Write::Operation::remove: return "removed " + place;
    case Write::Operation::remove_pair: return fmt::format("removed {} from {}", in_quotes(write.value), place);
    case Write::Operation::clear: return "cleared table " + in_quotes(write.table);
    case Write::Operation::notify:
      return fmt::format("sent {} to the topic {}", in_quotes(write.value), in_quotes(write.table));
    case Write::Operation::schedule:
      return fmt::format("started a timer for the command {}, due at {} us of log time", in_quotes(write.table),
                         state::due_time(write.key));
    case Write::Operation::cancel: return "cancelled a timer";
  }
  return {};
}

/// The text of an exception may differ between members, so callers of other members do not get it.
bool same_result(const Result<Bytes>& one, bool one_threw, const Result<Bytes>& other, bool other_threw) {
  if (one_threw || other_threw) return one_threw == other_threw;
  if (one && other) return *one == *other;
  return !one && !other && one.error().code() == other.error().code() &&
         one.error().message() == other.error().message();
}

}  // namespace

Commands Referee::watch(const Commands& commands, const std::string& runner) {
  // A simulation runs on the thread of its caller.
  const Commands as_in_a_member =
      state::wrapped(commands, [](const std::string&, const CommandFn& command) -> CommandFn {
        return [command](WriteTxn& txn, const Args& args) {
          const DefaultArithmetic arithmetic;
          return command(txn, args);
        };
      });
  return state::observed(as_in_a_member, [this, runner](state::CommandRun run) {
    compare({runner, std::string(run.command), std::move(run.result), run.threw, std::move(run.writes),
             std::move(run.timer_arguments)},
            run);
  });
}

void Referee::compare(Run run, const state::CommandRun& where) {
  const auto [at, is_first] = first_runs_[where.index].try_emplace({where.term, where.digest_before}, run);
  if (is_first || difference_) return;
  const Run& first = at->second;
  const std::string different = describe(first, run);
  if (different.empty()) return;
  std::string arguments;
  for (const std::string_view arg : where.args) arguments += (arguments.empty() ? "" : ", ") + in_quotes(arg);
  difference_.emplace(
      Errc::diverged,
      fmt::format(
          "the command '{}' did not do the same each time that it ran for entry {}, with the arguments ({}): {}. "
          "A command may use only its arguments and its transaction: no clock, no random numbers of its own, no "
          "global variables and no addresses",
          first.command, where.index.value, arguments, different));
}

/// Returns an empty text if both did the same.
std::string Referee::describe(const Run& first, const Run& later) {
  // The same database may run it twice.
  const std::string now = later.runner == first.runner ? "later it" : later.runner;
  if (first.command != later.command) {
    return fmt::format("{} ran '{}', and {} ran '{}'", first.runner, first.command, now, later.command);
  }
  const auto [one, other] =
      std::mismatch(first.writes.begin(), first.writes.end(), later.writes.begin(), later.writes.end());
  if (one != first.writes.end() || other != later.writes.end()) {
    const auto what = [](auto at, const std::vector<Write>& writes) {
      return at == writes.end() ? std::string(writes.empty() ? "wrote nothing" : "wrote nothing more") : text_of(*at);
    };
    return fmt::format("{} {}, and {} {}", first.runner, what(one, first.writes), now, what(other, later.writes));
  }
  if (first.timer_arguments != later.timer_arguments) {
    return fmt::format("{} started a timer, and {} gave that timer other arguments", first.runner, now);
  }
  if (same_result(first.result, first.threw, later.result, later.threw)) return {};
  return fmt::format("{} {}, and {} {}", first.runner, text_of(first.result, first.threw), now,
                     text_of(later.result, later.threw));
}

}  // namespace flotilla::testing

#include "state/apply/timer_admin.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "flotilla/encoding.hpp"
#include "flotilla/model/leases.hpp"
#include "state/apply/jobs.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/txn/database.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::state {
namespace {

// These two decide how many timers one entry cancels, so they are part of the format.
constexpr std::size_t timer_scan_bytes = std::size_t{1} << 20;
constexpr std::size_t bytes_per_timer = 256;
/// Timers are read a few at a time, because each is copied, and may have up to timer_bytes_max bytes.
constexpr std::size_t timers_per_read = 8;

/// Visits a limited number of timers. Returns the id of the last one if more may follow.
template <class Txn, class Visit>
Bytes scan_timers(const Txn& txn, Bytes after, const Visit& visit) {
  for (std::size_t bytes = 0;;) {
    std::vector<ReadTxn::Timer> timers = txn.timers(timers_per_read, after);
    if (timers.empty()) return {};
    for (ReadTxn::Timer& timer : timers) {
      after = timer.id;
      bytes += bytes_per_timer;
      for (const Bytes& argument : timer.args) bytes += sizeof(std::uint32_t) + argument.size();
      visit(timer);
      if (bytes >= timer_scan_bytes) return after;
    }
  }
}

/// Returns the command of the timer with this id. WriteTxn::timers() only lists the timers after an id, so this asks
/// for the one after the preceding id. Like that function, it does not see the timers of migration steps.
std::optional<std::string> command_of_timer(const WriteTxn& txn, std::string_view id) {
  if (id.size() != timer_id_bytes) return std::nullopt;
  Bytes previous(id);  // the id minus one
  for (std::size_t at = previous.size(); at-- > 0;) {
    previous[at] = static_cast<char>(previous[at] - 1);
    if (id[at] != '\0') break;
  }
  const std::vector<ReadTxn::Timer> next = txn.timers(1, previous);
  return !next.empty() && next[0].id == id ? std::optional(next[0].command) : std::nullopt;
}

/// The Redis server would not start these timers again, so expired keys and replies would stay.
Result<void> check_cancellable(std::string_view command) {
  if (command != "redis_sweep" && command != "redis_forget") return {};
  return fail(Errc::invalid_argument,
              fmt::format("the timers of {} belong to Flotilla itself, and cannot be cancelled", command));
}

/// A job has a new timer after each step, so any of their ids stands for it.
bool cancel_with_owner(WriteTxn& txn, std::string_view id) {
  if (const auto job = number_of(TimerOwner::job, id)) return model::cancel_job(txn, *job);
  if (const auto lease = number_of(TimerOwner::lease, id)) return model::cancel_lease(txn, *lease);
  return txn.cancel(id);
}

Result<Bytes> cancel_timers(WriteTxn& txn, const Args& args) {
  CancelledTimers cancelled;
  if (args.size() == 3 && args[0] == cancel_by_command) {
    if (auto allowed = check_cancellable(args[1]); !allowed) return fail(allowed.error());
    cancelled.next = scan_timers(txn, Bytes(args[2]), [&](const ReadTxn::Timer& timer) {
      if (timer.command == args[1] && cancel_with_owner(txn, timer.id)) ++cancelled.count;
    });
    return encode_value(cancelled);
  }
  if (args.empty() || args[0] != cancel_by_ids) return fail(Errc::invalid_argument, "use `flotilla timers cancel`");
  for (std::size_t at = 1; at < args.size(); ++at) {
    const auto command = command_of_timer(txn, args[at]);
    if (auto allowed = check_cancellable(command.value_or("")); !allowed) return fail(allowed.error());
    if ((command || number_of(TimerOwner::job, args[at])) && cancel_with_owner(txn, args[at])) {
      ++cancelled.count;
    } else {
      cancelled.missing.emplace_back(args[at]);
    }
  }
  return encode_value(cancelled);
}

/// Fails if a voter would give the arguments another meaning than they had when the timer failed.
Result<void> check_same_meaning(const detail::FailedTimer& failed, const Programs& voters) {
  if (failed.parameters.empty()) return {};
  ProgramNotes earlier;
  earlier.parameters[failed.timer.command] = failed.parameters;
  for (const ProgramNotes& voter : voters.known()) {
    if (const auto why = compare_parameters(earlier, voter, failed.timer.command).conflict) {
      return fail(Errc::invalid_argument,
                  fmt::format("since the timer failed, {}. Call the command yourself, and drop the timer", *why));
    }
  }
  return {};
}

/// The timer comes from the arguments, because members need not have its row. The revision shows that it is still failed.
Result<void> start_again(WriteTxn& txn, detail::WriteTxnState& state, std::string_view listed_revision,
                         const detail::FailedTimer& failed) {
  std::uint64_t revision = 0;
  if (const int code = read_failed_timers_revision(state.rows(), revision); code != 0)
    state.fault(code, "read the revision of the failed timers");
  if (listed_revision != std::to_string(revision))
    return fail(Errc::command_failed,
                "another call has retried or dropped timers since this one listed them. Repeat it");
  if (auto same = check_same_meaning(failed, *state.program().voters); !same) return same;
  const std::vector<std::string_view> args(failed.timer.args.begin(), failed.timer.args.end());
  const auto job = number_of(TimerOwner::job, failed.timer.id);
  job ? retry_job(txn, *job, args) : void(txn.schedule(txn.time(), failed.timer.command, args));
  return {};
}

/// Returns the new revision.
Result<Bytes> retry_or_drop(WriteTxn& txn, const Args& args) {
  detail::WriteTxnState& state = *detail::running_command.state;
  detail::FailedTimer failed;
  const bool retries = args.size() == 3 && args[0] == retry_action && decode_value(args[2], failed);
  if (args.size() == 2 && args[0] == drop_action) failed.timer.id = args[1];
  if (failed.timer.id.size() != timer_id_bytes || (args[0] == retry_action && !retries))
    return fail(Errc::invalid_argument, "use `flotilla timers retry` or `flotilla timers drop`");
  if (const auto job = number_of(TimerOwner::job, failed.timer.id); job && !retries) {
    if (model::find_job(txn, *job).value_or(model::JobState()).has_failed) model::cancel_job(txn, *job);
  }
  return (retries ? start_again(txn, state, args[1], failed) : Result<void>())
      .and_then([&] { return state.forget_failed_timer(failed.timer.id); })
      .map([&] { return encode_value(txn.index().value); });
}

}  // namespace

detail::FailedTimerPage failed_timer_page(const ReadTxn& txn, std::string_view command, std::string_view after) {
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn);
  if (state.query() != nullptr) state.query()->read_unreported();
  detail::FailedTimerPage page;
  const int code = list_failed_timers(state.rows(), command, after, page);
  if (code != 0) state.fault(code, "list the failed timers");
  return page;
}

TimerPage timer_page(const ReadTxn& txn, std::string_view command, std::string_view after,
                     const std::vector<CommandInfo>& program) {
  TimerPage page;
  page.next = scan_timers(txn, Bytes(after), [&](ReadTxn::Timer& timer) {
    if (!command.empty() && timer.command != command) return;
    const auto known = std::ranges::lower_bound(program, timer.command, {}, &CommandInfo::name);
    if (known != program.end() && known->name == timer.command) {
      if (const auto& types = known->types) page.parameter_types.try_emplace(timer.command, types->parameter_meanings);
    }
    page.timers.push_back(std::move(timer));
  });
  return page;
}

Commands with_timer_commands(Commands commands) {
  std::size_t count = 0;
  for (const auto& [name, versions] : commands.all()) count += versions.size();
  if (count < Commands::commands_max && !commands.all().contains(cancel_timers_command))
    commands.add_removing(std::string(cancel_timers_command), cancel_timers);
  if (count + 1 < Commands::commands_max && !commands.all().contains(failed_timers_command))
    commands.add_removing(std::string(failed_timers_command), retry_or_drop);
  return commands;
}

}  // namespace flotilla::state

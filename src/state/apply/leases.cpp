// Leases (flotilla/model/leases.hpp). FORMAT.md#leases
//
// A lease exists as long as the timer of its call does, which is due "never" until the lease expires. So the lease ends in the same entry
// as its call runs.
//
// Deadlines are in *lease time*, which only passes while the cluster confirms entries. A timer ticks while there are leases. The next tick
// is appended only when the last one is confirmed, and the time between two counts only up to a limit. So an outage, an election or a jump
// of the clocks costs a lease at most that limit, which each deadline adds.
//
// A renewal changes only the row of its lease. The queue of deadlines learns of it when the old deadline comes up.
#include "flotilla/model/leases.hpp"

#include <algorithm>
#include <limits>
#include <vector>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "commands/lease_calls.hpp"
#include "flotilla/detail/background_lists.hpp"
#include "state/access/permissions.hpp"
#include "state/apply/own_timers.hpp"

namespace flotilla::state {
namespace {

// Times are in microseconds.
constexpr std::int64_t counted_gap_max = 500'000;
constexpr std::int64_t tick_pause_max = 400'000;
constexpr std::int64_t tick_pause_min = 20'000;
constexpr std::size_t deadlines_per_tick = 1000;
constexpr std::string_view lease_clock_key = "clock";
constexpr std::string_view lease_prefix = "l";
constexpr std::string_view deadline_prefix = "q";

struct LeaseClock {
  std::int64_t now = 0;  ///< in lease time
  std::int64_t log_time = 0;
  std::uint64_t term = 0;
  model::LeaseId last_id = 0;
};

struct LeaseRow {
  std::int64_t lifetime = 0;
  std::int64_t deadline = 0;
  std::int64_t queued = 0;  ///< the deadline that the queue has
  std::string holder = {};  ///< see WriteTxn::caller()
};

/// The leases as one command sees them.
class LeaseTable {
 public:
  explicit LeaseTable(WriteTxn& txn)
      : table_(txn.table(leases_table)),
        command_(command_of(table_)),
        clock_(own_row<LeaseClock>(table_, lease_clock_key).value_or(LeaseClock())) {
    const auto time = static_cast<std::int64_t>(command_.time());
    const std::int64_t gap = time - std::exchange(clock_.log_time, time);
    if (std::exchange(clock_.term, command_.term().value) == command_.term().value)
      clock_.now += std::clamp<std::int64_t>(gap, 0, counted_gap_max);
  }

  static std::string key_of(model::LeaseId lease) { return id_key(lease_prefix, static_cast<std::uint64_t>(lease)); }

  /// The log time keeps the ids rising after a restore, which forgets the newest ones.
  model::LeaseId next_id() const { return std::max(clock_.last_id + 1, clock_.log_time); }
  /// The clock may be left unsaved by a command that stores no deadline.
  void save_clock() { table_.put(lease_clock_key, encode_value(clock_)); }

  model::LeaseId grant(std::chrono::microseconds lifetime, std::string_view name,
                       std::span<const std::string_view> args) {
    command_.require_command(lease_clock_command, {});
    command_.require_command(name, "the command");
    const model::LeaseId lease = clock_.last_id = next_id();
    constexpr std::uint64_t never = std::numeric_limits<std::int64_t>::max();
    written_or_throw(command_.schedule(never, name, args, tag_of(TimerOwner::lease, lease)));
    LeaseRow row{.lifetime = lifetime.count(), .holder = std::string(command_.caller())};
    row.deadline = clock_.now + row.lifetime + counted_gap_max;
    enqueue(lease, row);
    save_clock();
    if (!has_timer(table_, tag_of(TimerOwner::lease, 0))) tick_after(tick_pause_max);
    return lease;
  }

  std::optional<LeaseRow> find(model::LeaseId lease) const { return own_row<LeaseRow>(table_, key_of(lease)); }
  /// For the holders' commands.
  std::optional<LeaseRow> find_for_caller(model::LeaseId lease) const {
    auto row = find(lease);
    return row && (command_.findings().may_use_any_lease || row->holder == command_.caller()) ? row : std::nullopt;
  }

  void renew(model::LeaseId lease, LeaseRow row) {
    row.deadline = clock_.now + row.lifetime + counted_gap_max;
    table_.put(key_of(lease), encode_value(row));
  }

  /// Leaves only its timer, so no renewal succeeds any more.
  void remove(model::LeaseId lease, const LeaseRow& row) {
    table_.remove(deadline_key(row.queued, lease));
    table_.remove(key_of(lease));
  }
  void expire(model::LeaseId lease, const LeaseRow& row) {
    remove(lease, row);
    written_or_throw(command_.move_tagged(tag_of(TimerOwner::lease, lease), command_.time()));
  }

  void tick() {
    save_clock();
    std::size_t left = deadlines_per_tick;
    for (const KeyValue pair : table_.prefix(deadline_prefix)) {
      const std::size_t split = pair.first.size() - sizeof(model::LeaseId);
      const auto deadline =
          static_cast<std::int64_t>(id_of_key(pair.first.substr(0, split), deadline_prefix).value_or(0));
      if (deadline > clock_.now) return tick_after(std::clamp(deadline - clock_.now, tick_pause_min, tick_pause_max));
      if (left-- == 0) return tick_after(1);
      const auto lease = static_cast<model::LeaseId>(id_of_key(pair.first.substr(split), {}).value_or(0));
      auto row = find(lease);
      table_.remove(pair.first);
      if (row) row->deadline > clock_.now ? enqueue(lease, *row) : expire(lease, *row);
    }
  }

 private:
  static std::string deadline_key(std::int64_t deadline, model::LeaseId lease) {
    return id_key(id_key(deadline_prefix, static_cast<std::uint64_t>(deadline)), static_cast<std::uint64_t>(lease));
  }
  void enqueue(model::LeaseId lease, LeaseRow& row) {
    row.queued = row.deadline;
    table_.put(deadline_key(row.queued, lease), {});
    table_.put(key_of(lease), encode_value(row));
  }
  void tick_after(std::int64_t pause) {
    written_or_throw(command_.schedule(command_.time() + static_cast<std::uint64_t>(pause), lease_clock_command, {},
                                       tag_of(TimerOwner::lease, 0)));
  }

  WriteTable table_;
  detail::WriteTxnState& command_;
  LeaseClock clock_;
};

Result<std::vector<std::int64_t>> run_renew_leases(WriteTxn& txn, const std::vector<model::LeaseId>& ids) {
  if (ids.size() > renewals_per_call_max)
    return fail(Errc::invalid_argument, fmt::format("one call renews at most {} leases", renewals_per_call_max));
  LeaseTable leases(txn);
  std::vector<std::int64_t> lifetimes;
  lifetimes.reserve(ids.size());
  for (const model::LeaseId lease : ids) {
    auto row = leases.find_for_caller(lease);
    lifetimes.push_back(row ? row->lifetime / 1000 : 0);
    if (row) leases.renew(lease, std::move(*row));
  }
  if (std::ranges::any_of(lifetimes, std::identity())) leases.save_clock();
  return lifetimes;
}

bool run_end_lease(WriteTxn& txn, model::LeaseId lease) {
  return LeaseTable(txn).find_for_caller(lease) && model::end_lease(txn, lease);
}

}  // namespace
}  // namespace flotilla::state

namespace flotilla {

void detail::LeasesDeclaration::add_to(Commands& commands) const {
  // Holders must keep their leases even if the database is full.
  commands.add_removing(renew_leases_call, state::run_renew_leases).add_removing(end_lease_call, state::run_end_lease);
  commands.add_removing(std::string(lease_clock_command), [](WriteTxn& txn, const Args& /*args*/) {
    state::LeaseTable(txn).tick();
    return Bytes();
  });
}

model::LeaseId detail::next_lease(WriteTxn& txn) {
  return state::LeaseTable(txn).next_id();
}

model::LeaseId detail::grant_lease(WriteTxn& txn, std::chrono::milliseconds lifetime, std::string_view command,
                                   std::span<const std::string_view> args) {
  if (lifetime < std::chrono::seconds(1) || lifetime > std::chrono::days(366)) {
    throw model::Rejected::without_data(Errc::invalid_argument,
                                        fmt::format("a lease lasts from 1 s to a year, not {} ms", lifetime.count()));
  }
  return state::LeaseTable(txn).grant(lifetime, command, args);
}

bool model::has_lease(Reader txn, model::LeaseId lease) {
  const Table table = txn.table(state::leases_table);
  return table.contains(state::LeaseTable::key_of(lease)) ||
         (lease != 0 && state::has_timer(table, state::tag_of(state::TimerOwner::lease, lease)));
}

detail::BackgroundPage<detail::ListedLease> detail::list_leases(const ReadTxn& txn, std::int64_t after,
                                                                std::size_t count_max) {
  const Table table = txn.table(state::leases_table);
  // The table has the clock, and two rows for each lease.
  BackgroundPage<ListedLease> page{.total = table.size() / 2};
  state::LeaseClock clock;
  if (!decode_value(table.get(state::lease_clock_key).value_or(""), clock)) return page;
  const std::string first = state::id_key(state::lease_prefix, static_cast<std::uint64_t>(after) + 1);
  for (const auto& [key, value] : table.range(first, state::deadline_prefix)) {
    state::LeaseRow row;
    if (page.items.size() == count_max || !decode_value(value, row)) break;
    page.items.push_back(
        {static_cast<std::int64_t>(state::id_of_key(key, state::lease_prefix).value_or(0)), std::move(row.holder),
         std::chrono::microseconds(row.lifetime),
         std::chrono::microseconds(std::clamp<std::int64_t>(row.deadline - clock.now, 0, row.lifetime))});
  }
  return page;
}

bool model::renew_lease(WriteTxn& txn, model::LeaseId lease) {
  state::LeaseTable table(txn);
  auto row = table.find(lease);
  if (!row) return false;
  table.renew(lease, std::move(*row));
  table.save_clock();
  return true;
}

bool model::end_lease(WriteTxn& txn, model::LeaseId lease) {
  state::LeaseTable table(txn);
  const auto row = table.find(lease);
  if (row) table.expire(lease, *row);
  return row.has_value();
}

bool model::cancel_lease(WriteTxn& txn, model::LeaseId lease) {
  state::LeaseTable table(txn);
  if (const auto row = table.find(lease)) table.remove(lease, *row);
  const std::string tag = state::tag_of(state::TimerOwner::lease, lease);
  return lease != 0 && state::written_or_throw(detail::running_command.state->cancel_tagged(tag));
}

}  // namespace flotilla

// The simulated cluster of flotilla::testing::Cluster.
#include <algorithm>
#include <exception>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "db/open/option_checks.hpp"
#include "db/tokens/callers.hpp"
#include "flotilla/testing.hpp"
#include "schema/compatibility/verify.hpp"
#include "schema/migration/driver.hpp"
#include "schema/migration/plan.hpp"
#include "state/store.hpp"
#include "state/txn/read_value.hpp"
#include "testing/declared_query.hpp"
#include "testing/final_history.hpp"
#include "testing/machine.hpp"
#include "testing/referee.hpp"
#include "testing/sim_loop.hpp"
#include "testing/sim_transport.hpp"
#include "testing/simulated_host.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::testing {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t members_max = 9;
constexpr std::size_t map_size_max = std::size_t{1} << 30;
constexpr std::size_t segment_bytes_max = 256u << 10;  // each new segment is filled with zeros
constexpr Duration settled_limit = 10min;
constexpr Duration due_step_limit = 10s;

std::string host_of(std::size_t member) {
  return fmt::format("10.0.0.{}", member + 1);
}

/// Where a command runs.
struct Site {
  Machine* machine = nullptr;
  std::size_t member = 0;
};
thread_local Site current_site;

const Site& site_of_command() {
  if (current_site.machine == nullptr)
    throw std::logic_error("only a command that a Cluster runs may call this function");
  return current_site;
}

Commands running_at(const Site& site, const Commands& commands) {
  return state::wrapped(commands, [&site](const std::string&, const CommandFn& command) -> CommandFn {
    return [site, command](WriteTxn& txn, const Args& args) {
      struct Restorer {
        Site before;
        ~Restorer() { current_site = before; }
      };
      const Restorer restorer{std::exchange(current_site, site)};
      return command(txn, args);
    };
  });
}

}  // namespace

struct Cluster::Parts {
  explicit Parts(std::uint64_t seed) : scheduler(seed) {}

  Machine& at(std::size_t member) const {
    if (member < machines.size()) return *machines[member];
    throw std::logic_error(fmt::format("there is no member {}; the first of {} is 0", member, machines.size()));
  }
  Machine& running(std::size_t member) const {
    if (at(member).running()) return at(member);
    throw std::logic_error(fmt::format("member {} does not run", member));
  }
  Machine& stopped(std::size_t member) const {
    if (!at(member).running()) return at(member);
    throw std::logic_error(fmt::format("member {} runs", member));
  }

  void add(std::size_t member, const Commands& commands, const ClusterOptions& options);
  Result<void> start(std::size_t member);
  void start_later(std::size_t member);
  void supervise(std::size_t member);
  void use(std::size_t member, const Commands& commands, std::size_t build);
  template <class Function>
  auto noting_exceptions(Function function);
  template <class Pass>
  auto pass_time(Pass pass);
  void outside_members(std::function<void()> act);
  void strike();
  void separate(std::size_t one, std::size_t other, Duration span);
  std::optional<std::string> unsettled() const;
  /// Whether a migration step is about to start by itself. Requires: all members run.
  bool has_due_step() const;

  TempDir directory;
  SimScheduler scheduler;
  SimNetwork network{scheduler};
  Referee referee;
  std::optional<FinalHistory> history;  ///< with ClusterOptions::allow_differences
  std::vector<Commands> builds;         ///< the first program, and its edits
  std::size_t programs_set = 0;         ///< each call of set_program() counts as another build
  std::vector<bool> crashed;            ///< of each member: whether its last run has ended by itself
  std::vector<std::unique_ptr<Machine>> machines;
  std::vector<Commands> programs;                          ///< for the next start of each member
  std::vector<Commands> running_programs;                  ///< those of the last start
  std::optional<Error> failed_start;                       ///< of a member that a fault had stopped
  std::shared_ptr<char> calls = std::make_shared<char>();  ///< unfinished calls since the last settle() share it
  std::uint64_t settled = 0;  ///< how often. The repairs of earlier faults must not undo what a test does afterwards
  Duration begin{};
  std::optional<bool> auto_migrate;
  bool passing = false;       ///< time passes
  std::exception_ptr thrown;  ///< see noting_exceptions()
};

void Cluster::Parts::add(std::size_t member, const Commands& commands, const ClusterOptions& options) {
  MachineOptions machine;
  static_cast<Options&>(machine) = options.options;
  auto_migrate = machine.auto_migrate;
  machine.host = host_of(member);
  machine.data_dir = directory / std::to_string(member);
  machine.listen = machine.host + ":7000";
  machine.advertise.clear();
  machine.bootstrap = false;
  machine.join.clear();
  machine.cluster.clear();
  for (std::size_t i = 0; i < options.members; ++i) machine.cluster.push_back(host_of(i) + ":7000");
  machine.plain_text = machine.secret_file.empty();
  machine.map_size = std::min(machine.map_size, map_size_max);
  machine.segment_bytes = std::min(machine.segment_bytes, segment_bytes_max);
  machine.disk_reserve_bytes = 0;  // not checked, because the real disk is not the one that is simulated
  machine.disk_delay = 200us;
  machine.apply_delay = 100us;
  machine.log_sink = [this, member, sink = options.log_sink](LogLevel level, std::string_view line) {
    if (!sink) return;
    sink(level, fmt::format("{:.6f} s, member {}: {}", std::chrono::duration<double>(scheduler.now() - begin).count(),
                            member, line));
  };
  machine.on_crash = [this, member] { supervise(member); };
  if (auto valid = db::check_options(machine); !valid) throw std::runtime_error(valid.error().message());
  programs.emplace_back();
  running_programs.emplace_back();
  crashed.push_back(false);
  machines.push_back(std::make_unique<Machine>(scheduler, network, std::move(machine)));
  use(member, commands, 0);
}

void Cluster::Parts::use(std::size_t member, const Commands& commands, std::size_t build) {
  at(member).options().build_id = fmt::format("build {}", build);
  programs[member] = commands;
}

Result<void> Cluster::Parts::start(std::size_t member) {
  if (scheduler.current() != nullptr) throw std::logic_error("a completion must not start a member; use after()");
  if (auto valid = programs[member].check(); !valid) return valid;
  Machine& machine = stopped(member);
  running_programs[member] = programs[member];
  crashed[member] = false;
  const Commands commands =
      referee.watch(running_at({&machine, member}, programs[member]), fmt::format("member {}", member));
  const auto started = machine.start(history ? history->watch(commands, machine) : commands);
  return crashed[member] ? Result<void>() : started;  // the supervisor tries again
}

void Cluster::Parts::supervise(std::size_t member) {
  crashed[member] = true;
  scheduler.at(scheduler.now() + scheduler.between(50ms, 500ms), nullptr, [this, member] {
    if (!crashed[member]) return;
    if (auto started = start(member); !started && !failed_start) failed_start = started.error();
  });
}

/// The database catches what a completion or a handler throws. That may be a failed check of the test, so pass_time()
/// throws it again.
template <class Function>
auto Cluster::Parts::noting_exceptions(Function function) {
  return [this, function = std::move(function)](auto&& argument) {
    try {
      function(std::forward<decltype(argument)>(argument));
    } catch (...) {
      if (!thrown) thrown = std::current_exception();
      throw;
    }
  };
}

/// Runs `pass`, which lets time pass.
template <class Pass>
auto Cluster::Parts::pass_time(Pass pass) {
  if (passing) throw std::logic_error("a completion or a task of after() must not let time pass");
  struct Passing {
    explicit Passing(bool& state) : flag(state) { flag = true; }
    ~Passing() { flag = false; }
    bool& flag;
  };
  const Passing now(passing);
  auto result = pass();
  if (thrown) std::rethrow_exception(std::exchange(thrown, nullptr));
  return result;
}

/// Runs `act`, which ends a member. If a member is calling, this happens when it has returned.
void Cluster::Parts::outside_members(std::function<void()> act) {
  if (scheduler.current() == nullptr) return act();
  scheduler.at(scheduler.now(), nullptr, std::move(act));
}

void Cluster::Parts::start_later(std::size_t member) {
  scheduler.at(scheduler.now() + scheduler.between(0ms, 3s), nullptr, [this, member, since = settled] {
    if (since != settled || machines[member]->running()) return;
    if (builds.size() > 1) {
      const std::size_t build = scheduler.below(builds.size());
      use(member, builds[build], build);
    }
    if (auto started = start(member); !started && !failed_start) failed_start = started.error();
  });
}

/// Causes one fault, which ends by itself.
void Cluster::Parts::strike() {
  const std::size_t member = scheduler.below(machines.size());
  const std::size_t other = scheduler.below(machines.size());
  Machine& machine = *machines[member];
  if (!machine.running()) return;
  switch (scheduler.below(7)) {
    case 0: machine.kill(); return start_later(member);
    case 1:
      history ? machine.kill() : machine.lose_power([this] { return scheduler.chance(0.5); });
      return start_later(member);
    case 2: return machine.close([this, member] { start_later(member); });
    case 3: return machine.pause(scheduler.now() + scheduler.between(10ms, 3s));
    case 4: return network.reset(machine.host(), host_of(other));
    case 5: return separate(member, other, scheduler.between(100ms, 5s));
    default: {
      // A leader that is cut off still runs the calls that it gets, and drops them when it hears of its successor.
      const auto leads = [](const auto& one) { return one->running() && one->member().is_leader(); };
      const auto leader = static_cast<std::size_t>(std::ranges::find_if(machines, leads) - machines.begin());
      const Duration span = scheduler.between(1s, 5s);
      for (std::size_t follower = 0; follower < machines.size() && leader < machines.size(); ++follower) {
        if (follower != leader) separate(leader, follower, span);
      }
    }
  }
}

void Cluster::Parts::separate(std::size_t one, std::size_t other, Duration span) {
  network.partition(host_of(one), host_of(other));
  scheduler.at(scheduler.now() + span, nullptr, [this, one, other, since = settled] {
    if (since == settled) network.heal(host_of(one), host_of(other));
  });
}

/// Says what keeps the members from having the same state, if anything.
bool Cluster::Parts::has_due_step() const {
  const auto has_failed = [](const Status::Step& step) { return step.state == Status::Step::State::failed; };
  return auto_migrate != false &&
         state::next_step(machines[0]->status().steps, auto_migrate.has_value(), has_failed) != nullptr;
}

std::optional<std::string> Cluster::Parts::unsettled() const {
  std::set<Index> applied;
  for (std::size_t i = 0; i < machines.size(); ++i) {
    if (!machines[i]->running()) return fmt::format("member {} {}", i, crashed[i] ? "has crashed" : "does not run");
    const Status status = machines[i]->status();
    if (status.fault) return fmt::format("member {} has stopped: {}", i, status.fault->message());
    if (!status.leader) {
      return fmt::format("member {} knows no leader: {}", i,
                         status.no_leader ? status.no_leader->message() : "unknown");
    }
    const auto voters = static_cast<std::size_t>(
        std::count_if(status.members.begin(), status.members.end(), [](const MemberInfo& line) { return line.voter; }));
    if (voters != machines.size() || voters != status.members.size()) {
      return fmt::format("member {} sees {} voters and {} others", i, voters, status.members.size() - voters);
    }
    if (status.diverged) return fmt::format("member {}: {}", i, status.diverged->message());
    if (status.unconfirmed) return fmt::format("member {}: {}", i, status.unconfirmed->message());
    if (std::ranges::count(status.steps, Status::Step::State::running, &Status::Step::state) > 0)
      return "a step still runs";
    const ReadResult txn = machines[i]->member().read();
    if (!txn) return fmt::format("member {} cannot be read: {}", i, txn.error().message());
    applied.insert(txn->index());
    applied.insert(status.last_index);
  }
  if (applied.size() > 1) return "the members have not applied the same commands";
  return std::nullopt;
}

Cluster::Cluster(const Commands& commands, ClusterOptions options) : parts_(std::make_unique<Parts>(options.seed)) {
  if (options.members == 0 || options.members > members_max) {
    throw std::runtime_error(fmt::format("a simulated cluster has 1 to {} members", members_max));
  }
  parts_->begin = parts_->scheduler.now();
  parts_->builds = std::move(options.edits);
  parts_->builds.insert(parts_->builds.begin(), commands);
  if (options.allow_differences) {
    parts_->history.emplace();
    parts_->scheduler.after_step = [parts = parts_.get()] {
      for (const auto& machine : parts->machines) parts->history->collect_votes(*machine);
    };
  }
  for (std::size_t i = 0; i < options.members; ++i) parts_->add(i, commands, options);
  for (std::size_t i = 0; i < options.members; ++i) {
    if (auto started = parts_->start(i); !started) throw std::runtime_error(started.error().message());
  }
  if (auto formed = settle(); !formed) throw std::runtime_error(formed.error().message());
}

Cluster::~Cluster() = default;

std::size_t Cluster::size() const {
  return parts_->machines.size();
}
bool Cluster::is_running(std::size_t member) const {
  return parts_->at(member).running();
}

std::optional<std::size_t> Cluster::leader() const {
  for (std::size_t i = 0; i < size(); ++i) {
    if (is_running(i) && parts_->at(i).member().is_leader()) return i;
  }
  return std::nullopt;
}

Status Cluster::status(std::size_t member) const {
  return parts_->running(member).status();
}

// ---- calls

void Cluster::command(std::size_t member, std::string_view name, std::initializer_list<std::string_view> args,
                      Completion done, const CallOptions& call) {
  command(member, name, std::span(args.begin(), args.size()), std::move(done), call);
}

void Cluster::command(std::size_t member, std::string_view name, std::span<const std::string_view> args,
                      Completion done, const CallOptions& call) {
  done = [inner = std::move(done), unfinished = parts_->calls](Result<Bytes> result) { inner(std::move(result)); };
  if (!is_running(member)) return done(fail(Errc::closed, fmt::format("member {} does not run", member)));
  // The library completes the arguments of its own commands, so their runs would not match the calls.
  if (parts_->history && !is_library_command(name))
    done = parts_->history->noting_answer(name, args, call.request_id, std::move(done));
  CallOptions own = call;
  state::CallerName caller;
  // Only the log checks the caller, because a member's own check asks the real clock.
  if (const auto [who, id, secret] = detail::Callers::identity_of(call.caller); !who.empty()) {
    caller = {.name = who, .id = id, .is_confined = is_transaction_command(name), .secret = secret};
    own.request_id = detail::Callers::own_request_id(call.caller, call.request_id);
  }
  parts_->at(member).member().command(name, args, member::Done(Completion(parts_->noting_exceptions(std::move(done)))),
                                      own, 0, caller);
}

Result<Bytes> Cluster::command(std::size_t member, std::string_view name,
                               std::initializer_list<std::string_view> args) {
  return command(member, name, std::span(args.begin(), args.size()));
}

Result<Bytes> Cluster::command(std::size_t member, std::string_view name, std::span<const std::string_view> args) {
  return command_and_wait(member, name, args, {});
}

Result<Bytes> Cluster::command_and_wait(std::size_t member, std::string_view name,
                                        std::span<const std::string_view> args, const CallOptions& call) {
  return SimulatedHost(*this, member, parts_->at(member), {}).command(name, args, call);
}

Result<model::Answer<Bytes>> Cluster::query(std::size_t member, std::string_view name, const std::vector<Bytes>& args,
                                            const model::QueryOptions& options) {
  SimulatedHost host(*this, member, parts_->at(member), {});
  const bool is_linearizable = options.consistency == Consistency::linearizable;
  const Result<ReadTxn> txn = is_linearizable || options.at_least
                                  ? host.read_after(is_linearizable ? Index() : options.at_least, options.timeout)
                                  : host.read_local();
  if (!txn) return fail(txn.error());
  return run_declared_query(*txn, parts_->running_programs[member], name, args, options.caller, host.options().log_sink,
                            options.signature.get());
}

std::shared_ptr<detail::TransactionHost> Cluster::host(std::size_t member) {
  Machine& machine = parts_->at(member);
  return std::make_shared<SimulatedHost>(*this, member, machine, parts_->running_programs[member]);
}

Result<void> Cluster::migrate(std::size_t member, const model::MigrateOptions& options) {
  const state::MigrationTarget migrating{
      .status = [&]() -> Result<Status> {
        if (is_running(member)) return status(member);
        return fail(Errc::closed, fmt::format("member {} does not run", member));
      },
      .call = [&](const state::StepCall& step,
                  const CallOptions&) { return command(member, step.command, {step.args.at(0)}); },
      .now = [this] { return now(); },
      .pause = [this](std::chrono::nanoseconds span) { run_for(span); }};
  return state::migrate(migrating, options);
}

void Cluster::begin_step(std::size_t member, Completion done, std::uint32_t rows_per_second) {
  if (!is_running(member)) return done(fail(Errc::closed, fmt::format("member {} does not run", member)));
  const std::vector<Status::Step> steps = status(member).steps;
  if (steps.empty() || steps.front().state == Status::Step::State::running) return done(Bytes());
  const state::StepCall step = state::step_call(steps.front(), rows_per_second);
  command(member, step.command, {step.args.at(0)}, std::move(done));
}

ReadResult Cluster::read(std::size_t member) const {
  if (!is_running(member)) return Result<ReadTxn>(fail(Errc::closed, fmt::format("member {} does not run", member)));
  return detail::for_application(parts_->at(member).member().read());
}

Result<std::optional<Bytes>> Cluster::get(std::size_t member, std::string_view table, std::string_view key) const {
  try {
    return state::read_value(read(member), table, key);
  } catch (const ReadError& thrown) {
    return fail(thrown.error());
  }
}

Subscription Cluster::subscribe(std::size_t member, Subscribe what, FeedHandler handler) {
  return parts_->running(member).member().subscribe(std::move(what), parts_->noting_exceptions(std::move(handler)));
}

// ---- time

std::chrono::nanoseconds Cluster::now() const {
  return parts_->scheduler.now() - parts_->begin;
}

void Cluster::run_for(std::chrono::nanoseconds span) {
  parts_->pass_time([&] {
    parts_->scheduler.run_for(span);
    return true;
  });
}

bool Cluster::run_until(const std::function<bool()>& done, std::chrono::nanoseconds limit) {
  return parts_->pass_time([&] { return parts_->scheduler.run_until(done, limit); });
}

void Cluster::after(std::chrono::nanoseconds delay, std::function<void()> task) {
  parts_->scheduler.at(parts_->scheduler.now() + delay, nullptr, std::move(task));
}

std::uint64_t Cluster::random() {
  return parts_->scheduler.random();
}

// ---- faults

void Cluster::kill(std::size_t member) {
  parts_->outside_members([machine = &parts_->at(member)] {
    if (machine->running()) machine->kill();
  });
}

void Cluster::lose_power(std::size_t member) {
  parts_->outside_members([parts = parts_.get(), machine = &parts_->at(member)] {
    if (machine->running()) machine->lose_power([parts] { return parts->scheduler.chance(0.5); });
  });
}

void Cluster::close(std::size_t member) {
  if (!is_running(member)) return;
  parts_->pass_time([&] {
    parts_->at(member).close();
    return parts_->scheduler.run_until([&] { return !is_running(member); });
  });
}

Result<void> Cluster::start(std::size_t member) {
  return parts_->start(member);
}

void Cluster::set_program(std::size_t member, const Commands& commands) {
  parts_->use(member, commands, parts_->builds.size() + parts_->programs_set++);
}

void Cluster::lose_disk(std::size_t member) {
  parts_->stopped(member).erase_disk();
}

void Cluster::pause(std::size_t member, std::chrono::nanoseconds span) {
  parts_->running(member).pause(parts_->scheduler.now() + span);
}

void Cluster::disconnect(std::size_t one, std::size_t other) {
  parts_->network.partition(parts_->at(one).host(), parts_->at(other).host());
}

void Cluster::isolate(std::size_t member) {
  for (std::size_t other = 0; other < size(); ++other) {
    if (other != member) disconnect(member, other);
  }
}

void Cluster::reconnect() {
  parts_->network.heal_all();
}

void Cluster::crash() {
  site_of_command().machine->crash();
}

std::chrono::system_clock::time_point Cluster::clock() {
  const Site& site = site_of_command();
  return std::chrono::system_clock::time_point(std::chrono::microseconds(site.machine->wall_clock()) +
                                               std::chrono::seconds(site.member));
}

void Cluster::run_with_faults(std::chrono::nanoseconds span) {
  const Duration end = parts_->scheduler.now() + span;
  while (parts_->scheduler.now() < end) {
    run_for(std::min(parts_->scheduler.between(50ms, 2s), end - parts_->scheduler.now()));
    parts_->strike();
  }
}

Result<void> Cluster::settle() {
  Parts& parts = *parts_;
  const auto differs = [&parts] { return !parts.history && parts.referee.difference().has_value(); };
  reconnect();
  // Members that a fault has stopped start again by themselves.
  for (std::size_t i = 0; i < size() && !differs(); ++i) {
    if (is_running(i)) continue;
    if (auto started = start(i); !started && !differs()) return started;
  }
  const std::weak_ptr earlier_calls = std::exchange(parts.calls, std::make_shared<char>());
  std::optional<std::string> reason;
  const auto settled = [&] { return differs() || (!(reason = parts.unsettled()) && earlier_calls.expired()); };
  bool done = run_until(settled, settled_limit);
  // A step may never begin, for example because the members have different programs.
  if (done && !differs() && parts.has_due_step()) {
    run_until([&] { return settled() && (differs() || !parts.has_due_step()); }, due_step_limit);
    done = run_until(settled, settled_limit);
  }
  ++parts.settled;
  if (differs()) return fail(*parts.referee.difference());
  if (parts.failed_start) return fail(*std::exchange(parts.failed_start, std::nullopt));
  if (!done)
    return fail(Errc::timeout, "the members do not come to the same state: " + reason.value_or("a call has not ended"));
  std::set<std::uint64_t> contents;
  for (std::size_t i = 0; i < size(); ++i) {
    const ReadResult txn = read(i);
    if (!txn) return fail(txn.error());
    const auto content = state::Store::content_hash(*txn);
    if (!content) return fail(content.error());
    contents.insert(*content);
    if (auto sound = state::verify_indexes(*txn, detail::Declarations::of(parts.running_programs[i])); !sound)
      return sound;
  }
  if (contents.size() > 1) return fail(Errc::diverged, "the tables of the members differ");
  return parts.history ? parts.history->check(*read(0)) : Result<void>();
}

}  // namespace flotilla::testing

// The database of flotilla::testing::Scratch.
#include <algorithm>
#include <ctime>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/random.hpp"
#include "commands/command_label.hpp"
#include "db/queries/transacting.hpp"
#include "db/tokens/callers.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/testing.hpp"
#include "raft/entry.hpp"
#include "schema/compatibility/verify.hpp"
#include "schema/migration/driver.hpp"
#include "schema/program.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/apply/observed_commands.hpp"
#include "state/store.hpp"
#include "state/txn/read_value.hpp"
#include "state/values/payload.hpp"
#include "testing/declared_query.hpp"
#include "testing/referee.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::testing {
namespace {

constexpr std::uint64_t session = 7;
constexpr std::uint64_t first_time = 1'577'836'800'000'000;  // 2020-01-01 00:00 UTC, in microseconds
constexpr std::uint64_t time_per_command = 1000;
constexpr std::size_t batch_entries_max = 64;

struct Database {
  Database(const Commands& commands, Referee& referee, const std::string& runner) {
    state::StoreOptions options;
    options.directory = directory / "state";
    options.map_size = std::size_t{1} << 30;
    options.sync = false;
    options.log_sink = [](LogLevel, std::string_view) {};
    auto opened = state::Store::open(options, referee.watch(commands, runner));
    if (!opened) throw std::runtime_error(opened.error().message());
    store = std::move(*opened);
  }
  TempDir directory;
  std::unique_ptr<state::Store> store;
};

/// Copies of the result share their functions. So if a function keeps state in its captures, its second run differs.
Commands sharing_state(const Commands& commands) {
  if (auto valid = commands.check(); !valid) throw std::runtime_error(valid.error().message());
  return state::wrapped(commands, [](const std::string&, const CommandFn& command) -> CommandFn {
    return [shared = std::make_shared<CommandFn>(command)](WriteTxn& txn, const Args& args) {
      return (*shared)(txn, args);
    };
  });
}

}  // namespace

struct Scratch::Parts {
  explicit Parts(const Commands& all) : commands(sharing_state(all)), database(commands, referee, "the first run") {}

  Result<std::vector<state::Outcome>> apply(raft::EntryType type, SharedBytes payload, unsigned version = 1) {
    raft::Entry entry;
    entry.term = Term{1};
    entry.index = Index{log.size() + 1};
    entry.type = type;
    entry.revision = static_cast<std::uint16_t>(version - 1);
    entry.time = time += time_per_command;
    entry.payload = std::move(payload);
    raft::seal(entry);
    log.push_back(entry);
    last_ran = std::chrono::steady_clock::now();
    return database.store->apply({&entry, 1});
  }

  const Commands commands;
  const Interface interface { commands };
  Referee referee;
  Database database;
  const state::Program program{*database.store, {}};
  std::vector<raft::Entry> log;
  std::vector<Write> writes;
  std::uint64_t time = first_time;
  std::uint64_t sequence = 0;
  std::string caller;  ///< its token has the id 0
  std::optional<std::uint64_t> secret;
  std::chrono::steady_clock::time_point last_ran;
};

Scratch::Scratch(const Commands& commands) : parts_(std::make_unique<Parts>(commands)) {
  const auto opened =
      parts_->apply(raft::EntryType::session, SharedBytes(state::encode_session({NodeId{1}, 1, session, {}})));
  if (!opened) throw std::runtime_error(opened.error().message());
  const state::MigrationTarget migrating{
      .status = [this] { return Status{.steps = parts_->program.steps()}; },
      .call = [this](const state::StepCall& step,
                     const CallOptions&) { return command(step.command, {step.args.at(0)}); },
      .now = [this] { return std::chrono::microseconds(parts_->time); },
      .pause = [this](std::chrono::nanoseconds) { static_cast<void>(pass_time(std::chrono::milliseconds(1))); }};
  if (auto migrated = state::migrate(migrating, {}); !migrated) throw std::runtime_error(migrated.error().message());
  parts_->writes.clear();
}
Scratch::~Scratch() = default;
Scratch::Scratch(Scratch&&) noexcept = default;
Scratch& Scratch::operator=(Scratch&&) noexcept = default;

Result<Bytes> Scratch::command(std::string_view name, std::initializer_list<std::string_view> args) {
  return command(name, std::span(args.begin(), args.size()));
}

Result<Bytes> Scratch::command(std::string_view name, std::span<const std::string_view> args) {
  return command_for(nullptr, name, args);
}

Result<Bytes> Scratch::command_for(const TypeSignature* caller, std::string_view name,
                                   std::span<const std::string_view> args) {
  parts_->writes.clear();
  const auto other_types = parts_->interface.calls_of(FunctionKind::command, name, caller);
  if (!other_types) return fail(other_types.error());
  const Interface::Calls& calls = *other_types;
  const auto known = parts_->commands.all().find(name);
  if (known == parts_->commands.all().end()) {
    return fail(Errc::unknown_command, fmt::format("no command is registered as '{}'", name),
                detail::Cause::unregistered);
  }
  if (args.size() > state::args_max) {
    return fail(Errc::invalid_argument, fmt::format("a command has at most {} arguments", state::args_max));
  }
  const auto step = parts_->program.complete_step(name, args);
  if (step && !*step) return fail(step->error());
  std::vector<std::string_view> step_views;
  if (step) name = (*step)->command, args = step_views = {(*step)->args.begin(), (*step)->args.end()};
  const state::CallId call{session, ++parts_->sequence};
  const unsigned newest = known->second.rbegin()->first;
  auto outcomes = parts_->apply(
      raft::EntryType::command,
      state::encode_command(
          call, call.sequence, name, args, {},
          {.name = parts_->caller,
           .is_confined = is_transaction_command(name),
           .secret = parts_->secret,
           .signature = calls && !calls->keeps_arguments() ? calls->caller_without_result() : std::string_view()}),
      newest);
  if (!outcomes) return fail(outcomes.error());
  Result<Bytes> result = std::move(outcomes->at(0).result);
  if (result) parts_->writes = parts_->referee.writes(parts_->log.back().index);
  return result && calls ? Interface::result(FunctionKind::command, *calls, *result) : result;
}

/// Nothing else runs meanwhile, so each read is linearizable, and no time passes.
class Scratch::Host final : public detail::TransactionHost {
 public:
  explicit Host(Scratch& scratch) : scratch_(scratch) {}

  const detail::Declarations& program() const override { return detail::Declarations::of(scratch_.parts_->commands); }
  const Options& options() const override { return options_; }
  Result<ReadTxn> read_local() override { return scratch_.parts_->database.store->read(); }
  Result<ReadTxn> read_linearizable(std::chrono::milliseconds /*timeout*/) override { return read_local(); }
  Result<Bytes> commit(const detail::Commit& call, const CallOptions& /*options*/) override {
    return scratch_.command(call.command, std::vector<std::string_view>(call.args.begin(), call.args.end()));
  }

  bool is_closing() const override { return false; }
  Clock::time_point now() const override { return {}; }
  void back_off(Clock::duration /*longest*/) override {}

 private:
  Scratch& scratch_;
  const Options options_;
};

std::shared_ptr<detail::TransactionHost> Scratch::host() {
  return std::make_shared<Host>(*this);
}

CallOptions Scratch::call_options() const {
  if (parts_->caller.empty()) return {};
  return {.caller = detail::Callers::make(parts_->caller, 0, parts_->secret.value_or(0))};
}

Result<model::Answer<Bytes>> Scratch::query(std::string_view name, const std::vector<Bytes>& args) const {
  return query_for(nullptr, name, args);
}

Result<model::Answer<Bytes>> Scratch::query_for(const TypeSignature* caller, std::string_view name,
                                                const std::vector<Bytes>& args) const {
  return parts_->database.store->read().and_then([&](const ReadTxn& txn) {
    return run_declared_query(
        txn, parts_->commands, name, args, call_options().caller, [](LogLevel, std::string_view) {}, caller);
  });
}

void Scratch::set_caller(std::string_view name) {
  parts_->caller.clear();
  parts_->secret.reset();
  if (name == model::visitor) parts_->caller = name;
  if (name.empty() || name == model::visitor) return;
  const auto run = [this](std::string_view which, const std::vector<std::string>& args) {
    const auto made = command(which, std::vector<std::string_view>(args.begin(), args.end()));
    if (!made) throw std::runtime_error(made.error().message());
  };
  const auto [token, user] = state::CallerParts::of(name);
  if (!get(state::tokens_table, token))
    run(tokens_command, state::creation_args(token, std::string(32, '\0'),
                                             {.commands = {"*"}, .queries = {"*"}, .read = {"*"}, .write = {"*"}}));
  std::uint64_t secret_id = 0;  // of that token
  if (user) {
    const state::TokenSecret secret{fmt::format("{:<32x}", parts_->sequence)};
    run(tokens_command, state::sign_in_args(token, *user, secret.hash, std::chrono::days(366)));
    secret_id = secret.id();
  }
  parts_->secret = secret_id;
  parts_->caller = name;
}

const std::vector<Write>& Scratch::writes() const {
  return parts_->writes;
}

Result<void> Scratch::pass_time(std::chrono::microseconds span) {
  const state::Store& store = *parts_->database.store;
  const std::uint64_t end =
      parts_->time + static_cast<std::uint64_t>(std::max(span.count(), std::chrono::microseconds::rep{0}));
  Result<void> first_failure;
  const auto failed = [&](Error error) {
    if (first_failure) first_failure = fail(std::move(error));
  };
  const auto is_unknown = [&](std::string_view, std::string_view name) {
    const bool unknown = !parts_->commands.all().contains(name);
    if (unknown) failed({Errc::unknown_command, fmt::format("a timer waits for '{}', which is not registered", name)});
    return unknown;
  };
  parts_->writes.clear();
  while (store.machine().next_timer() <= end) {
    parts_->time = std::max(parts_->time, store.machine().next_timer());
    const auto due = store.due_timers(parts_->time, {}, is_unknown).value().commands;
    if (due.empty()) break;
    for (const SharedBytes& command : due) {
      const auto& [name, versions] = *parts_->commands.all().find(state::command_name(command.view()));
      const auto outcomes = parts_->apply(raft::EntryType::command, command, versions.rbegin()->first);
      if (!outcomes) return fail(outcomes.error());
      const Result<Bytes>& result = outcomes->at(0).result;
      if (!parts_->referee.ran(parts_->log.back().index)) continue;  // an earlier one has cancelled it
      if (!result) {
        failed({result.error().code(), fmt::format("a timer ran '{}': {}", name, result.error().message())});
        continue;
      }
      const std::vector<Write>& writes = parts_->referee.writes(parts_->log.back().index);
      parts_->writes.insert(parts_->writes.end(), writes.begin(), writes.end());
    }
  }
  parts_->time = std::max(parts_->time, end);
  return first_failure;
}

ReadTxn Scratch::read() const {
  return detail::for_application(parts_->database.store->read()).value();
}

std::optional<Bytes> Scratch::get(std::string_view table, std::string_view key) const {
  return state::read_value(parts_->database.store->read(), table, key).value();
}

Result<void> Scratch::run_again() const {
  // A clock that counts seconds must show another time.
  std::this_thread::sleep_until(parts_->last_ran + std::chrono::milliseconds(1020));  // time() lags by a tick
  Database again(parts_->commands, parts_->referee, "another run");
  Random random(parts_->log.size());
  for (std::span<const raft::Entry> rest = parts_->log; !rest.empty();) {
    const std::size_t count = std::min(rest.size(), 1 + random.below(batch_entries_max));
    if (auto applied = again.store->apply(rest.first(count)); !applied) return fail(applied.error());
    rest = rest.last(rest.back().index - again.store->applied_index());
  }
  if (const auto& difference = parts_->referee.difference()) return fail(*difference);
  const ReadTxn txn = read();
  return state::verify_indexes(txn, detail::Declarations::of(parts_->commands));
}

}  // namespace flotilla::testing

#include "member/member.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "datadir/data_dir.hpp"
#include "datadir/journal_run.hpp"
#include "flotilla/detail/cause.hpp"
#include "net/wire/address.hpp"
#include "schema/migration/steps.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::member {
namespace {

Index awaited_at_start(const datadir::DataDir& data_dir) {
  const raft::Restored& restored = data_dir.restored();
  if (data_dir.needs_copy()) return {};
  // An only member decides by itself about an entry that it holds back. Any other would have to wait for its cluster.
  const bool has_left_entries = data_dir.inherited().held || data_dir.inherited().interrupted;
  return has_left_entries && data_dir.is_alone() ? restored.base_index + restored.entries.size()
                                                 : restored.applied_index;
}

}  // namespace

Result<std::unique_ptr<Member>> Member::open(const datadir::Surroundings& surroundings, Options options,
                                             const Commands& commands) {
  std::sort(options.cluster.begin(), options.cluster.end());
  auto started = datadir::start(surroundings, options, commands);
  if (!started) return fail(started.error());
  if (options.listen.empty() && !started->is_alone()) {
    return fail(Errc::invalid_argument, "this member belongs to a cluster: set Options::listen to its address");
  }
  return std::unique_ptr<Member>(new Member(std::move(options), std::move(*started)));
}

Member::Member(Options options, datadir::DataDir data_dir)
    : options_(std::move(options)),
      data_dir_(std::move(data_dir)),
      committed_at_start_(awaited_at_start(data_dir_)),
      command_names_(data_dir_.program().command_names()),
      interface_(data_dir_.store().commands()),
      calls_(data_dir_.identity().sessions.front(), options_) {}

Member::~Member() {
  calls_.blocked()->send_with(nullptr);
}

Result<void> Member::start(const Platform& platform) {
  FLOTILLA_ASSERT_ON(platform.loop);
  loop_ = &platform.loop;
  bulk_ = &platform.bulk;
  if (!options_.listen.empty()) {
    if (auto listening = platform.mux.listen(options_.listen); !listening) {
      // No other member has seen this run, so the next start need not know of it.
      const auto kept = data_dir_.forget_run();
      return kept ? listening : kept;
    }
  }
  const Address bound = platform.mux.address();
  const Address& wanted = options_.advertise.empty() ? options_.listen : options_.advertise;
  // Port 0 lets the system choose one. Other members need the port that it chose.
  const bool is_chosen = wanted.ends_with(":0") && !bound.empty();
  Address address = is_chosen ? std::string(net::host_of(wanted)) + bound.substr(bound.rfind(':')) : wanted;
  subscriptions_ = std::make_unique<Subscriptions>(
      platform.loop, platform.apply, platform.feed, data_dir_.store(), [this] { return assembly_->cluster_id(); },
      [this](auto done) { barrier(std::move(done), {}); }, options_.durability != Durability::every_commit,
      options_.log_sink);
  assembly_ = std::make_unique<Assembly>(options_, platform, data_dir_, calls_, *agreed_time_, std::move(address));
  calls_.blocked()->send_with([this] { assembly_->requests().send(); });
  assembly_->start();
  return {};
}

void Member::retire(std::function<void()> done) {
  FLOTILLA_ASSERT_ON(*loop_);
  if (!assembly_ || !assembly_->is_leader() || options_.listen.empty()) return done();
  change(Change::transfer(std::nullopt), [done = std::move(done)](const Result<void>&) { done(); },
         {.timeout = options_.election_timeout});
}

void Member::stop(const Error& why) {
  if (assembly_) assembly_->stop(why);
  if (subscriptions_) subscriptions_->stop();
}

void Member::fail_stop(const Error& fault) {
  if (assembly_) assembly_->fail_stop(fault);
}

Member::Last Member::last() const {
  return assembly_ ? Last{assembly_->status(), assembly_->metrics()} : Last();
}

Result<void> Member::close() {
  if (assembly_) assembly_->loop_ended();
  calls_.refuse_new(Error(Errc::shutting_down, "the database was closed"));  // replaces an earlier reason
  {
    const std::lock_guard lock(closing_mutex_);
    is_closed_ = true;
  }
  Result<void> synced = data_dir_.close(last().status.fault);
  subscriptions_.reset();  // destroys the handlers
  data_dir_.release();
  return synced;
}

// ---- functions for all threads ----

Duration Member::deadline(const CallOptions& call, Duration now) const {
  using std::chrono::milliseconds;
  constexpr milliseconds longest = std::chrono::hours(24 * 365);
  return now + std::clamp(call.timeout.value_or(options_.command_timeout), milliseconds(0), longest);
}

void Member::command(std::string_view name, std::span<const std::string_view> args, Done done, const CallOptions& call,
                     std::uint64_t until, const state::CallerName& caller) {
  done.log_sink = &options_.log_sink;
  done.failures = &calls_.failures();
  auto calls = interface_.calls_of(FunctionKind::command, name, call.signature.get());
  if (!calls) return done(fail(std::move(calls.error())));
  if (*calls) return convert_and_send(std::move(*calls), name, args, std::move(done), call, until, caller);
  send(name, args, std::move(done), call, until, caller);
}

/// The arguments are logged as they are, because a repeated request must have the same bytes on any member.
void Member::convert_and_send(Interface::Calls calls, std::string_view name, std::span<const std::string_view> args,
                              Done done, const CallOptions& call, std::uint64_t until, state::CallerName caller) {
  if (!calls->keeps_arguments()) {
    if (const auto own = Interface::arguments(*calls, args); !own) return done(fail(own.error()));
    caller.signature = calls->caller_without_result();
  }
  if (calls->keeps_result()) return send(name, args, std::move(done), call, until, caller);
  Done converting(Completion([calls, done = std::move(done)](Result<Bytes> result) mutable {
    done(result ? Interface::result(FunctionKind::command, *calls, *result) : std::move(result));
  }));
  converting.log_sink = &options_.log_sink;
  send(name, args, std::move(converting), call, until, caller);
}

void Member::send(std::string_view name, std::span<const std::string_view> args, Done done, const CallOptions& call,
                  std::uint64_t until, const state::CallerName& caller) {
  constexpr std::chrono::milliseconds longest = std::chrono::hours(24 * 365 * 10);
  const std::chrono::microseconds remembered = std::clamp<std::chrono::milliseconds>(
      call.request_memory.value_or(options_.request_memory), std::chrono::seconds(1), longest);
  const auto [turn, repeats, id] = state::RequestParts::of(call.request_id);
  const state::RequestName request{id, static_cast<std::uint64_t>(remembered.count()), id.empty() ? 0 : until, turn,
                                   repeats};
  std::vector<std::string> step;
  std::vector<std::string_view> step_views;
  if (is_schema_command(name)) {
    auto completed = complete_step(name, args);
    if (!completed) return done(fail(completed.error()));
    name = completed->command;
    step = std::move(completed->args);
    args = step_views = {step.begin(), step.end()};
  }
  if (auto refused = refuse(name, args, request, caller)) return done(fail(std::move(*refused)));
  const std::size_t bytes = state::encoded_command_bytes(name, args, request, caller);
  const Duration now = loop_->now();
  done.begun = now;
  const bool is_blocked = done.is_blocked();
  const auto ticket = calls_.begin(bytes, done);
  if (!ticket) return done(fail(ticket.error()));
  try {
    assembly_->requests().submit(
        Proposals::Call{
            .sequence = ticket->id.sequence,
            .payload = state::encode_command(ticket->id, ticket->acknowledged_below, name, args, request, caller),
            .begun = now,
            .deadline = deadline(call, now)},
        is_blocked);
  } catch (...) {  // out of memory: forget the call, and pass the exception to the caller
    if (calls_.take(ticket->id.sequence)) throw;  // otherwise, another thread completes it
  }
}

std::uint64_t Member::schema_revision() const {
  const auto schema = data_dir_.store().schema();
  return schema ? schema->revision() : 0;
}

Result<state::StepCall> Member::complete_step(std::string_view name, std::span<const std::string_view> args) {
  const std::lock_guard lock(closing_mutex_);
  if (is_closed_) return fail(Errc::shutting_down, "the database was closed");
  return data_dir_.program().complete_step(name, args).value_or(state::StepCall{name, {args.begin(), args.end()}});
}

bool Member::has_command(std::string_view name) const {
  return std::binary_search(command_names_.begin(), command_names_.end(), name);
}

std::optional<Error> Member::refuse(std::string_view name, std::span<const std::string_view> args,
                                    const state::RequestName& request, const state::CallerName& caller) const {
  if (auto why = unverified()) return why;
  if (!has_command(name)) {
    return Error(
        Errc::unknown_command,
        fmt::format("no command '{}' is registered; nothing was sent. Add it to the Commands of every member", name),
        detail::Cause::unregistered);
  }
  const std::size_t args_max = state::args_max - (caller.name.empty() ? 0 : state::envelope_args);
  if (args.size() > args_max) {
    return Error(
        Errc::invalid_argument,
        fmt::format("the command has {} arguments, at most {} are allowed; nothing was sent", args.size(), args_max));
  }
  if (request.id.size() > state::request_id_bytes_max) {
    return Error(Errc::invalid_argument,
                 fmt::format("the request id has {} bytes, at most {} are allowed; nothing was sent", request.id.size(),
                             state::request_id_bytes_max));
  }
  const std::size_t bytes = state::encoded_command_bytes(name, args, request, caller);
  if (bytes <= options_.entry_bytes_max) return std::nullopt;
  return Error(Errc::entry_too_large,
               fmt::format("the command has {} bytes, but Options::entry_bytes_max is {}; nothing was sent", bytes,
                           options_.entry_bytes_max));
}

void Member::barrier(IndexCompletion done, const CallOptions& call, Index at_least) {
  submit({.done = std::move(done), .at_least = at_least}, call);
}

void Member::submit(Reads::Barrier barrier, const CallOptions& call) {
  const auto end = [this](const IndexCompletion& function, Result<Index> result) {
    --barriers_;
    if (!result) calls_.failures().add(result.error());
    complete(&options_.log_sink, [&] { function(std::move(result)); });
  };
  if (barriers_.fetch_add(1) >= options_.pending_calls_max) return end(barrier.done, fail(Error(Errc::overloaded)));
  barrier.deadline = deadline(call, loop_->now());
  barrier.done = [end, done = std::move(barrier.done)](Result<Index> result) { end(done, std::move(result)); };
  assembly_->requests().submit(std::move(barrier));
}

void Member::change(Change change, std::function<void(Result<void>)> done, const CallOptions& call,
                    files::Cancelled cancelled) {
  assembly_->requests().submit(
      Changes::Request{std::move(change), deadline(call, loop_->now()), std::move(done), std::move(cancelled)});
}

/// Calls `begin` with `done` on the loop, or ends the request if this member has stopped.
void Member::ask(std::function<void(Result<void>)> done, std::function<void(std::function<void(Result<void>)>)> begin) {
  assembly_->requests().submit(Inbox::Request([done = std::move(done), begin = std::move(begin)](const Error* stopped) {
    if (stopped != nullptr) return done(fail(*stopped));
    begin(done);
  }));
}

void Member::compact(std::function<void(Result<void>)> done) {
  ask(std::move(done), [this](auto then) { assembly_->compact(std::move(then)); });
}

void Member::backup(std::filesystem::path path, std::function<void(Result<void>)> done, files::Cancelled cancelled) {
  ask(std::move(done), [this, path = std::move(path), cancelled = std::move(cancelled)](auto then) {
    if (!data_dir_.store().applied_index()) {
      return then(fail(Errc::not_found, "this member has no data yet, so no backup was made. Back up another member"));
    }
    if (auto why = data_dir_.store().unreadable()) return then(fail(std::move(*why)));
    bulk_->post([this, path, cancelled, then = std::move(then), cluster_id = data_dir_.identity().cluster_id] {
      then(datadir::reserve_for_optional_work(data_dir_.journal(), options_).and_then([&](std::uint64_t reserve) {
        return data_dir_.store().disk().backup(path, cluster_id, reserve, cancelled);
      }));
    });
  });
}

void Member::checkpoint(std::function<void(Result<void>)> done) {
  ask(std::move(done), [this](auto then) { assembly_->checkpoint(std::move(then)); });
}

}  // namespace flotilla::member

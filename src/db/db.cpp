// The functions of the public DB. They handle moved-from objects, futures and completions. DbImpl does the rest.
#include "flotilla/db.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/detached.hpp"
#include "client/until_known.hpp"
#include "db/db_impl.hpp"
#include "db/queries/live_queries.hpp"
#include "db/queries/repeated_calls.hpp"
#include "db/queries/waiting_calls.hpp"
#include "db/unsent_backup.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/host.hpp"
#include "schema/migration/driver.hpp"
#include "state/txn/read_value.hpp"

namespace flotilla {
namespace {

constexpr auto moved_from = detail::DbAccess::moved_from;

template <class T>
std::future<Result<T>> already(Error error) {
  std::promise<Result<T>> promise;
  promise.set_value(fail(std::move(error)));
  return promise.get_future();
}

/// Passes `submit` a function that makes the returned future ready. If waiting for the future would fail or deadlock
/// here, the future is ready with that error, and `submit` is not called.
template <class Submit>
std::future<Result<void>> ask(const std::shared_ptr<detail::DbImpl>& impl, Submit submit) {
  if (!impl) return already<void>(moved_from());
  if (impl->forked()) return already<void>(Error(Errc::forked));
  if (impl->would_block_itself()) return already<void>(Error(Errc::would_deadlock));
  auto promise = std::make_shared<std::promise<Result<void>>>();
  auto future = promise->get_future();
  submit([promise](Result<void> result) { promise->set_value(std::move(result)); });
  return future;
}

std::future<Result<void>> change(const std::shared_ptr<detail::DbImpl>& impl, services::Change change,
                                 const CallOptions& call) {
  return ask(impl, [&](auto done) { impl->change(std::move(change), std::move(done), call); });
}

}  // namespace

Result<DB> DB::open(const Options& options, const Commands& commands) {
  try {
    auto impl = detail::DbImpl::open(options, commands);
    if (!impl) return fail(impl.error());
    return DB(std::move(*impl));
  } catch (const std::exception& thrown) {  // for example, there is no memory or no thread left
    return fail(Errc::io_error,
                std::string("the database could not be opened: ") + thrown.what() +
                    ". Check the limits of this process for memory, threads and open files (`ulimit -a`)");
  }
}

DB::DB(std::shared_ptr<detail::DbImpl> impl) : impl_(std::move(impl)) {}
DB::DB(DB&&) noexcept = default;
DB& DB::operator=(DB&& other) noexcept {
  if (this != &other) {
    const DB old(std::move(*this));  // its destructor closes the old database
    impl_ = std::move(other.impl_);
  }
  return *this;
}

DB::~DB() {
  const bool owns = impl_.use_count() > 0;  // pinned() does not
  if (!owns || impl_->forked() || !impl_->is_own_thread()) return;
  // Closing joins the database's own threads. This is one of them, so another thread has to close the database.
  run_detached([impl = std::move(impl_)]() mutable { impl.reset(); });
}

std::future<Result<Bytes>> DB::command(std::string_view name, std::initializer_list<std::string_view> args,
                                       CallOptions call) {
  return command(name, std::span(args.begin(), args.size()), call);
}

std::future<Result<Bytes>> DB::command(std::string_view name, std::span<const std::string_view> args,
                                       CallOptions call) {
  if (!impl_) return already<Bytes>(moved_from());
  std::promise<Result<Bytes>> promise;
  auto future = promise.get_future();
  if (!impl_->forked() && impl_->would_block_itself()) {
    promise.set_value(
        fail(Errc::would_deadlock,
             "waiting for this future here would stop the thread that answers it; use the completion form"));
  } else {
    impl_->command(name, args, member::Done(std::move(promise)), call);
  }
  return future;
}

Result<Bytes> DB::command_and_wait(std::string_view name, std::span<const std::string_view> args,
                                   const CallOptions& call) {
  if (!impl_ || impl_->forked() || impl_->would_block_itself()) return command(name, args, call).get();  // an error
  member::BlockedCalls::Caller caller(impl_->blocked_calls());
  impl_->command(name, args, member::Done(caller), call);
  return caller.wait();
}

Result<Bytes> DB::command_until_known(std::string_view name, const std::vector<std::string>& args, CallOptions call,
                                      std::chrono::milliseconds patience) {
  if (!impl_) return fail(moved_from());
  const auto attempt = [&](const CallOptions& options) { return command(name, args, options).get(); };
  return client::until_known({attempt, impl_->options().command_timeout, impl_->options().request_memory},
                             std::move(call), patience);
}

void DB::command_until_known(std::string_view name, std::vector<std::string> args, Completion done, CallOptions call,
                             std::chrono::milliseconds patience) {
  if (!impl_) return done(fail(moved_from()));
  impl_->repeated_calls().start({std::string(name), std::move(args), std::move(done)}, std::move(call), patience);
}

void DB::command_waiting(std::string_view name, std::vector<std::string> args, Completion done,
                         const WaitOptions& options) {
  if (!impl_) return done(fail(moved_from()));
  impl_->waiting_calls().add(std::string(name), std::move(args), std::move(done), options);
}

Result<Bytes> DB::command_waiting(std::string_view name, std::vector<std::string> args, const WaitOptions& options) {
  if (impl_ && !impl_->forked() && impl_->would_block_itself()) return fail(Error(Errc::would_deadlock));
  std::promise<Result<Bytes>> promise;
  auto future = promise.get_future();
  auto done = [promise = std::move(promise)](Result<Bytes> result) mutable { promise.set_value(std::move(result)); };
  command_waiting(name, std::move(args), std::move(done), options);
  return future.get();
}

Result<void> DB::migrate(const model::MigrateOptions& options) {
  if (!impl_) return fail(moved_from());
  if (impl_->forked()) return fail(Error(Errc::forked));
  const auto begin = [this](const state::StepCall& step, const CallOptions& call) {
    return command(step.command, step.args, call).get();
  };
  return state::migrate(state::MigrationTarget::in_real_time([this] { return status(); }, begin), options);
}

std::future<Result<Bytes>> DB::command_with_strings(std::string_view name, const std::vector<std::string>& args,
                                                    CallOptions call) {
  const std::vector<std::string_view> views(args.begin(), args.end());
  return command(name, std::span<const std::string_view>(views), std::move(call));
}

void DB::command(std::string_view name, std::initializer_list<std::string_view> args, Completion done,
                 CallOptions call) {
  command(name, std::span(args.begin(), args.size()), std::move(done), call);
}

void DB::command(std::string_view name, std::span<const std::string_view> args, Completion done, CallOptions call) {
  if (!impl_) return done(fail(moved_from()));
  impl_->command(name, args, member::Done(std::move(done)), call);
}

ReadResult DB::read(Consistency consistency, CallOptions call) {
  return detail::for_application(detail::Host(*this).read(consistency, call));
}

ReadResult DB::read(Index at_least, CallOptions call) {
  if (!impl_) return Result<ReadTxn>(fail(moved_from()));
  return detail::for_application(at_least ? impl_->read_after(at_least, call) : impl_->read_local());
}

ReadResult detail::Host::read(Consistency consistency, const CallOptions& call) const {
  DbImpl* const impl = DbAccess::impl_of(db_);
  if (impl == nullptr) return Result<ReadTxn>(fail(moved_from()));
  return consistency == Consistency::local ? impl->read_local() : impl->read_after(Index{}, call);
}

Result<std::optional<Bytes>> DB::get(std::string_view table, std::string_view key, Consistency consistency,
                                     CallOptions call) {
  return state::read_value(detail::Host(*this).read(consistency, call), table, key);
}

Result<model::Answer<Bytes>> DB::query(std::string_view name, const std::vector<Bytes>& args,
                                       const model::QueryOptions& options) {
  return impl_ ? impl_->queries().run(name, args, options) : fail(moved_from());
}

void DB::query(std::string_view name, std::vector<Bytes> args, detail::AnswerCompletion done,
               const model::QueryOptions& options) {
  if (!impl_) return done(fail(moved_from()));
  impl_->queries().start({std::string(name), std::move(args), options}, std::move(done));
}

Result<model::LiveQuery> DB::live_query(std::string_view name, std::vector<Bytes> args,
                                        model::AnswerHandler<Bytes> handler, const model::QueryOptions& options) {
  if (!impl_) return fail(moved_from());
  return impl_->live_queries().add({std::string(name), std::move(args), options}, std::move(handler));
}

Result<Subscription> DB::subscribe(Subscribe what, FeedHandler handler) {
  return impl_ ? impl_->subscribe(std::move(what), std::move(handler)) : fail(moved_from());
}

Result<model::KeptLease> DB::keep_alive(model::LeaseId lease, model::LeaseHandler handler) {
  return impl_ ? impl_->lease_keeper().keep(lease, std::move(handler)) : fail(moved_from());
}

std::future<Result<Index>> DB::barrier(CallOptions call) {
  if (!impl_) return already<Index>(moved_from());
  auto promise = std::make_shared<std::promise<Result<Index>>>();
  auto future = promise->get_future();
  if (!impl_->forked() && impl_->would_block_itself()) {
    promise->set_value(fail(Error(Errc::would_deadlock)));
  } else {
    impl_->barrier([promise](Result<Index> result) { promise->set_value(std::move(result)); }, call);
  }
  return future;
}

Result<void> DB::wait_ready(unsigned voters, CallOptions call) {
  const auto deadline = net::until(call.timeout.value_or(std::chrono::seconds(30)));
  const auto left = [&] {
    return std::max(std::chrono::duration_cast<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now()),
                    std::chrono::milliseconds(0));
  };
  for (;;) {
    call.timeout = left();
    const Result<Index> reached = barrier(call).get();
    if (!reached) return fail(reached.error());
    const std::vector<MemberInfo> members = status().members;
    const auto count = std::count_if(members.begin(), members.end(), [](const MemberInfo& one) { return one.voter; });
    if (count >= static_cast<std::ptrdiff_t>(voters)) return {};
    if (left().count() == 0) return fail(Errc::timeout, fmt::format("the cluster has {} of {} voters", count, voters));
    std::this_thread::sleep_for(std::min(left(), std::chrono::milliseconds(20)));
  }
}

void DB::barrier(IndexCompletion done, CallOptions call) {
  if (!impl_) return done(fail(moved_from()));
  impl_->barrier(std::move(done), call);
}

std::future<Result<void>> DB::add_learner(NodeId id, Address address, CallOptions call) {
  return change(impl_, services::Change::add_learner(id, std::move(address)), call);
}
std::future<Result<void>> DB::promote(NodeId id, CallOptions call) {
  return change(impl_, services::Change::promote(id), call);
}
std::future<Result<void>> DB::remove(NodeId id, CallOptions call) {
  return change(impl_, services::Change::remove(id), call);
}
std::future<Result<void>> DB::replace(NodeId old, MemberInfo replacement, CallOptions call) {
  return change(impl_, services::Change::replace(old, std::move(replacement)), call);
}
std::future<Result<void>> DB::change_members(std::vector<MemberInfo> members, CallOptions call) {
  return change(impl_, services::Change::configure(std::move(members), status().members), call);
}
std::future<Result<void>> DB::transfer_leadership(std::optional<NodeId> to, CallOptions call) {
  return change(impl_, services::Change::transfer(to), call);
}

std::future<Result<void>> DB::transfer_leadership() {
  return transfer_leadership(std::nullopt);
}

std::future<Result<void>> DB::compact() {
  return ask(impl_, [&](auto done) { impl_->compact(std::move(done)); });
}

std::future<Result<void>> DB::backup(const std::filesystem::path& path, Consistency consistency) {
  return ask(impl_, [&](auto done) { impl_->backup(path, consistency, std::move(done)); });
}

std::future<Result<Backup>> DB::backup(Consistency consistency) {
  if (!impl_) return already<Backup>(moved_from());
  if (impl_->forked()) return already<Backup>(Error(Errc::forked));
  if (impl_->would_block_itself()) return already<Backup>(Error(Errc::would_deadlock));
  const auto promise = std::make_shared<std::promise<Result<Backup>>>();
  auto future = promise->get_future();
  impl_->reach(consistency, [&impl = *impl_, promise](const Result<void>& reached) {
    if (!reached) return promise->set_value(fail(reached.error()));
    // Not as a copy that others wait for, because the caller may keep the result while it asks for the next one.
    db::make_backup(impl, db::Job::Kind::scan, [promise](Result<Backup> made) { promise->set_value(std::move(made)); });
  });
  return future;
}

std::future<Result<void>> DB::checkpoint() {
  return ask(impl_, [&](auto done) { impl_->checkpoint(std::move(done)); });
}

Metrics DB::metrics() const {
  return impl_ ? impl_->metrics() : Metrics();
}

std::vector<Recent> DB::history() const {
  return impl_ ? impl_->history() : std::vector<Recent>();
}

const std::vector<CommandInfo>& DB::commands() const {
  static const std::vector<CommandInfo> none;
  return impl_ ? impl_->commands() : none;
}

Status DB::status() const {
  return impl_ ? impl_->status() : Status();
}
DB& DB::pinned() {
  return impl_ ? impl_->pinned() : *this;
}

ClientOptions DB::client_options() const {
  if (!impl_) return {};
  const Options& options = impl_->options();
  const Status status = impl_->status();
  ClientOptions client{.addresses = {},
                       .secret_file = options.secret_file,
                       .certificate_file = options.certificate_file,
                       .key_file = options.key_file,
                       .authority_file = options.authority_file,
                       .dial = options.dial,
                       .log_sink = options.log_sink};
  // Without an authority, the certificate serves only the application's own clients.
  if (client.authority_file.empty()) client.certificate_file = client.key_file = "";
  for (const MemberInfo& member : status.members) {
    if (!member.address.empty()) client.addresses.push_back(member.address);
  }
  if (client.addresses.empty()) client.addresses.push_back(status.listen);
  return client;
}
bool DB::is_leader() const {
  return impl_ && impl_->is_leader();
}
std::optional<MemberInfo> DB::leader() const {
  return impl_ ? impl_->leader() : std::nullopt;
}
StreamMux& DB::streams() {
  static StreamMux closed(nullptr);
  return impl_ ? impl_->streams() : closed;
}
Result<void> DB::service(Tag tag, StreamHandler handler, Admit admit) {
  return streams().service(tag, std::move(handler), admit);
}
Result<void> DB::close() {
  return impl_ ? impl_->close() : Result<void>(fail(moved_from()));
}

}  // namespace flotilla

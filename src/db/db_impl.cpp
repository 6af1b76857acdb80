#include "db/db_impl.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <future>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <sysexits.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "base/output.hpp"
#include "base/printable.hpp"
#include "client/protocol.hpp"
#include "commands/command_label.hpp"
#include "datadir/interruption.hpp"
#include "datadir/test_copy.hpp"
#include "db/clients/client_session.hpp"
#include "db/consumers/event_reads.hpp"
#include "db/open/memory_limit.hpp"
#include "db/open/opening.hpp"
#include "db/open/option_checks.hpp"
#include "db/open/rejoin.hpp"
#include "db/queries/live_queries.hpp"
#include "db/queries/repeated_calls.hpp"
#include "db/queries/waiting_calls.hpp"
#include "db/threads/replay_thread.hpp"
#include "db/tokens/callers.hpp"
#include "db/tokens/expiring_tokens.hpp"
#include "db/unsent_backup.hpp"
#include "files/pinned_file.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/stream_limits.hpp"
#include "flotilla/model/tokens.hpp"
#include "net/links/mux.hpp"
#include "net/port/stream_mux.hpp"

namespace flotilla::detail {
namespace {

thread_local std::uint64_t commands_passed = 0;

std::uint64_t random_bits() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

/// Runs no destructors, because closing the database would wait for the command.
[[noreturn]] void end_process(const LogSink& sink, const Error& why) {
  log_line(sink, LogLevel::error, "{}", why.message());
  finish_printing();
  std::_Exit(EX_TEMPFAIL);
}

std::uint64_t wall_clock() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(now).count());
}

/// If the host has closed its standard output, a file of the database would get that number, and all that is printed.
void fill_standard_descriptors() {
  int descriptor = 0;
  while (descriptor >= 0 && descriptor <= STDERR_FILENO) descriptor = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  if (descriptor >= 0) ::close(descriptor);
}

/// Adds what the system says about this process, in pages.
void add_memory(Status& status) {
  std::uint64_t size = 0;
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> size >> resident >> of_files;
  static const auto page_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  status.memory_bytes = (resident - of_files) * page_bytes;
  status.mapped_bytes = of_files * page_bytes;
}

#ifdef FLOTILLA_STOP_ON_BROKEN_INVARIANT
/// In a release build, a broken invariant stops the member whose thread found it, but not the process.
struct InvariantBroken : std::logic_error {
  using std::logic_error::logic_error;
};
[[noreturn]] void stop_on_broken_invariant(const char* expression, const char* file, int line) {
  throw InvariantBroken(fmt::format("broken invariant: {} ({}:{})", expression, file, line));
}
#endif

/// Fewer rows are verified in a few hundredths of a second, for which a cluster does not miss the member.
constexpr std::uint64_t deferred_rows_min = 50'000;

}  // namespace

DbImpl::Threads::Threads(const std::function<void(const Error&)>& failed, const net::Port& port)
    : work_pool({.name = "flotilla-work", .failed = failed, .started = [threads = port.threads()] { threads.join(); }}),
      bulk_pool({.name = "flotilla-bulk", .failed = failed}),
      snapshot_pool({.name = "flotilla-snap", .failed = failed}),
      checkpoint_pool({.name = "flotilla-ckpt", .failed = failed}),
      feed_pool({.name = "flotilla-feed", .failed = failed, .pause = feed_pause}),
      journal_pool({.name = "flotilla-jrnl", .failed = failed}),
      check_pool({.name = "flotilla-check", .failed = failed}) {}

Result<std::shared_ptr<DbImpl>> DbImpl::open(Options options, const Commands& commands) {
  fill_standard_descriptors();
  options.log_sink = log_sink_or_default(std::move(options.log_sink));
  if (auto alone = datadir::isolate_test_copy(files::posix_file_system(), options); !alone) return fail(alone.error());
  if (auto valid = db::check_options(options); !valid) return fail(valid.error());
  db::warn_of_memory_limit(options);
  std::error_code code;
  options.data_dir = std::filesystem::absolute(options.data_dir, code);  // the process may change its directory
  if (code) return fail(Errc::io_error, fmt::format("cannot find the current directory: {}", code.message()));
  if (auto valid = commands.check(); !valid) return fail(valid.error());
  for (std::filesystem::path* path : {&options.secret_file, &options.certificate_file, &options.key_file,
                                      &options.authority_file, &options.journal_dir}) {
    if (!path->empty()) *path = std::filesystem::absolute(*path, code);
  }
  std::shared_ptr<net::SecretFile> secrets;
  if (!options.secret_file.empty() || !options.certificate_file.empty()) {
    auto opened = net::SecretFile::open(
        net::CredentialFiles{options.secret_file, options.certificate_file, options.key_file, options.authority_file},
        options.log_sink);
    if (!opened) return fail(opened.error());
    secrets = std::move(*opened);
  }
#ifdef FLOTILLA_STOP_ON_BROKEN_INVARIANT
  set_assert_handler(stop_on_broken_invariant);
#endif
  std::unique_ptr<files::FileSystem> pinned = std::make_unique<files::PinnedFileSystem>(options.data_dir);
  const auto cancellation = std::make_shared<db::Cancellation>(options.cancel_open);
  if (options.cancel_open) {
    options.cancel_open = [cancellation] { return cancellation->is_requested(); };
    pinned = db::with_cancellation(std::move(pinned), cancellation);
  }
  const auto converted = std::make_shared<std::atomic<unsigned>>(100);
  auto probes = options.answer_probes_while_opening ? db::listen_for_probes(options, secrets, converted) : nullptr;
  const auto open_member = [&] {
    return db::on_replay_thread([&] {
      return member::Member::open({.files = *pinned,
                                   .random = random_bits(),
                                   .session = random_bits() | 1,
                                   .trace_files = pinned.get(),
                                   .boot = datadir::this_boot(),
                                   .archive = &files::posix_file_system(),
                                   .wall_clock = wall_clock(),
                                   .deferred_rows_min = deferred_rows_min,
                                   .buffer = {db::spare_memory_bytes},
                                   .conversion_progress = [&](unsigned percent) { *converted = percent; }},
                                  options, commands);
    });
  };
  auto preload = db::Preload::start(options, db::available_memory_bytes);  // the replay needs the pages too
  auto member = open_member();
  // Damage at the end of a log can look like a torn write. The others then refuse the directory as an older copy.
  if (!member && (member.error() == Errc::damaged || member.error() == Errc::rolled_back) && options.rejoin_if_damaged)
    member = db::prepare_rejoin(options, member.error()).and_then(open_member);
  probes.reset();
  if (!member) return fail(cancellation->has_happened() ? db::Cancellation::error() : member.error());
  std::shared_ptr<DbImpl> impl(new DbImpl(std::move(pinned), std::move(*member), commands));
  impl->preload_ = std::move(preload);
  const auto running = impl->run(std::move(secrets)).and_then([&] { return impl->wait_until_applied(*cancellation); });
  cancellation->end();
  if (!running) {
    static_cast<void>(impl->close());
    return fail(running.error());
  }
  return impl;
}

DbImpl::~DbImpl() {
  if (forked()) {
    release_forked();
  } else {
    static_cast<void>(close());
  }
}

Result<void> DbImpl::run(std::shared_ptr<net::SecretFile> secrets) {
  const Options& options = member_->options();
  secrets_ = secrets;
  db::remove_unsent_backups(options.data_dir);
  const auto failed = [this](const Error& error) { fail_stop(error); };
  port_ = net::Port::start({.unclassified_max = options.unclassified_max,
                            .classify_timeout = options.classify_timeout,
                            .connections_max = options.connections_max,
                            .connections_per_address_max = options.connections_per_address_max,
                            .service_threads = options.service_threads,
                            .dial = options.dial,
                            .log_sink = options.log_sink},
                           failed, std::move(secrets), net::reserved_for_members, options.plain_text);
  threads_ = std::make_unique<Threads>(failed, *port_);
  const auto for_archive = [&](std::optional<db::ThreadExecutor>& executor) -> Executor& {
    return options.journal_dir.empty() ? threads_->journal : executor.emplace(threads_->journal_pool);
  };
  Executor& archive = for_archive(threads_->archive);
  Executor& history = for_archive(threads_->history);
  jobs_ = std::make_unique<db::JobQueue>(db::JobQueue::Settings{.reads_max = std::max(options.service_threads, 2U)});
  journal_jobs_ = std::make_unique<db::JobQueue>(db::JobQueue::Settings{.reads_max = 4});
  handler_jobs_ = std::make_unique<db::JobQueue>(db::JobQueue::Settings{
      .thread_name = "flotilla-route", .niceness = db::application_niceness, .jobs = "requests"});
  event_reads_ = std::make_shared<db::EventReads>(*this);
  call_monitor_ = member_->storage().store().machine().monitor();
  repeated_calls_ = std::make_shared<db::RepeatedCalls>(*this);
  waiting_calls_ = std::make_shared<db::WaitingCalls>(*this);
  queries_ = std::make_unique<db::Queries>(*this);
  live_queries_ = std::make_shared<db::LiveQueries>(*this);
  streams_.emplace(
      net::make_stream_mux(port_, false, true, [this](Stream stream) { db::serve_client(*this, std::move(stream)); }));
  if (declarations_.has_tokens)
    streams_->impl()->serve_clients(net::token_clients_tag,
                                    [this](Stream stream) { db::serve_client(*this, std::move(stream), true); });
  if (options.hold_early_connections) streams_->impl()->hold_early_connections(true);
  limit_client_memory(*streams_, options.client_memory_bytes_max);
  Result<void> started = fail(Errc::stopped, "the member could not be started");
  port_->run_and_wait([&] {
    if (db::must_stay_local(member_->options())) port_->mux().keep_local();
    started = member_->start({.loop = port_->loop(),
                              .log = threads_->log,
                              .apply = threads_->apply,
                              .bulk = threads_->bulk,
                              .snapshot = threads_->snapshot,
                              .checkpoint = threads_->checkpoint,
                              .feed = threads_->feed,
                              .journal = threads_->journal,
                              .archive = archive,
                              .history = history,
                              .check = threads_->check,
                              .transport = port_->transport(),
                              .mux = port_->mux(),
                              .wall_clock = wall_clock,
                              .seed = random_bits(),
                              .end_process = [&options](const Error& why) { end_process(options.log_sink, why); }});
  });
  if (!secrets_.expired()) watch_credentials();
  if (declarations_.has_tokens) watch_tables(std::chrono::seconds(1));
  return started;
}

/// Waits until the first read sees everything that this member knows to be committed, and the program has verified it.
Result<void> DbImpl::wait_until_applied(db::Cancellation& cancellation) {
  if (!member_->committed_at_start() && !member_->unverified()) return {};
  const auto probes = options().answer_probes_while_opening ? db::answer_probes(*streams_) : nullptr;
  for (; member_->unverified(); std::this_thread::sleep_for(std::chrono::milliseconds(10))) {
    if (auto fault = member_->status().fault) return fail(std::move(*fault));
    if (cancellation.is_requested()) return fail(db::Cancellation::error());
  }
  if (!member_->committed_at_start()) return {};
  const auto applied = std::make_shared<std::promise<Result<Index>>>();
  auto reached = applied->get_future();
  member_->barrier([applied](Result<Index> result) { applied->set_value(std::move(result)); },
                   {.timeout = std::chrono::milliseconds::max()}, member_->committed_at_start());
  while (reached.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) {
    if (cancellation.is_requested()) return fail(db::Cancellation::error());
  }
  if (auto result = reached.get(); !result) return fail(member_->status().fault.value_or(result.error()));
  return {};
}

/// Otherwise, only a new connection would reveal that a file has become unusable.
void DbImpl::watch_credentials() {
  later(std::chrono::seconds(1), [this] {
    if (const auto secrets = secrets_.lock()) secrets->current();
    watch_credentials();
  });
}

void DbImpl::watch_tables(Duration pause) {
  later(pause, [this] {
    threads_->apply.post([this] {
      const auto begun = std::chrono::steady_clock::now();
      auto found = db::find_expiring_tokens(member_->storage().store(), agreed_time()->now().earliest);
      auto work = db::find_background_work(member_->storage().store());
      // Commands wait meanwhile, so the searches of very many tokens are rarer.
      const auto pause_after =
          std::min<Duration>(1000 * (std::chrono::steady_clock::now() - begun), std::chrono::minutes(1));
      watch_tables(std::max<Duration>(std::chrono::seconds(2), pause_after));
      const std::lock_guard lock(watched_mutex_);
      expiring_tokens_ = std::move(found);
      background_work_ = std::move(work);
    });
  });
}

std::optional<Error> DbImpl::refuse() const {
  if (forked()) return Error(Errc::forked);
  if (!state::inside_command()) return std::nullopt;
  return Error(Errc::would_deadlock, "a command must not call into the database; it can use only its transaction");
}

void DbImpl::command(std::string_view name, std::span<const std::string_view> args, member::Done done,
                     const CallOptions& call, std::uint64_t until) {
  if (is_transaction_command(name) && !declarations_.writable.empty()) {
    return done(
        fail(Errc::invalid_argument,
             fmt::format("the command {} cannot be called directly. Use transact(), or POST /batch/commit", name)));
  }
  submit(name, args, std::move(done), call, until);
}

void DbImpl::submit(std::string_view name, std::span<const std::string_view> args, member::Done done,
                    const CallOptions& call, std::uint64_t until) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  ++commands_passed;
  if (name == renew_leases_command && renewals_.take(args, done, call.caller)) return;
  send(name, args, std::move(done), call, until);
}

void DbImpl::send(std::string_view name, std::span<const std::string_view> args, member::Done done,
                  const CallOptions& call, std::uint64_t until) {
  if (!call.caller.name().empty()) return command_for(call, name, args, std::move(done), until);
  member_->command(name, args, std::move(done), call, until);
}

/// Every member checks the rights again when it applies the command, because the token may be revoked before that.
void DbImpl::command_for(const CallOptions& call, std::string_view name, std::span<const std::string_view> args,
                         member::Done done, std::uint64_t until) {
  const bool is_for_end_user = is_end_user(call.caller);
  if (is_for_end_user) {
    done.log_sink = &options().log_sink;
    done = member::Done(Completion([done = std::move(done)](Result<Bytes> result) mutable {
      if (!result) result = fail(db::without_details(result.error(), *done.log_sink));
      done(std::move(result));
    }));
  }
  const auto caller = member_->read().and_then(
      [&](const ReadTxn& txn) { return Callers::admit(call.caller, txn, declarations_, name, args); });
  // A right would not help to call a command that does not exist.
  if (!caller && !model::is_unknown_token(caller.error()) && !member_->has_command(name))
    return done(fail(Errc::unknown_command,
                     fmt::format("no command {} is registered; nothing was sent", in_quotes(name)),
                     detail::Cause::unregistered));
  if (!caller) return done(fail(caller.error()));
  if (auto valid = is_for_end_user ? check_texts(name, args, call.signature.get()) : Result<void>(); !valid)
    return done(fail(valid.error()));
  CallOptions own = call;
  own.request_id = Callers::own_request_id(call.caller, call.request_id);
  member_->command(name, args, std::move(done), own, until, *caller);
}

/// The texts are found by the program's own types, so arguments in other ones are converted first.
Result<void> DbImpl::check_texts(std::string_view name, std::span<const std::string_view> args,
                                 const TypeSignature* signature) const {
  const auto calls = interface().calls_of(FunctionKind::command, name, signature);
  if (!calls) return fail(calls.error());
  if (!*calls) return utf8_arguments_.check(name, args);
  return Interface::arguments(**calls, args).and_then([&](const std::vector<Bytes>& own) {
    return utf8_arguments_.check(name, std::vector<std::string_view>(own.begin(), own.end()));
  });
}

void DbImpl::barrier(IndexCompletion done, const CallOptions& call, Index at_least) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  member_->barrier(std::move(done), call, at_least);
}

Result<ReadTxn> DbImpl::read_local() {
  if (auto refused = refuse()) return fail(std::move(*refused));
  return member_->read();
}

std::uint64_t DbImpl::applied_time() {
  return refuse() ? 0 : member_->applied_time();
}

Result<ReadTxn> DbImpl::read_after(Index at_least, const CallOptions& call) {
  if (auto refused = refuse()) return fail(std::move(*refused));
  if (would_block_itself()) return fail(Error(Errc::would_deadlock));
  std::promise<Result<Index>> promise;
  auto future = promise.get_future();
  member_->barrier([&promise](Result<Index> result) { promise.set_value(std::move(result)); }, call, at_least);
  if (auto reached = future.get(); !reached) return fail(reached.error());
  return read_local();
}

void DbImpl::change(member::Change change, Done done, const CallOptions& call, files::Cancelled cancelled) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  member_->change(std::move(change), std::move(done), call, std::move(cancelled));
}

void DbImpl::compact(Done done) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  member_->compact(std::move(done));
}

void DbImpl::reach(Consistency consistency, Done done) {
  if (consistency == Consistency::local) return done({});
  barrier([done = std::move(done)](const Result<Index>& reached) { done(reached.map([](Index) {})); }, {});
}

void DbImpl::backup(const std::filesystem::path& path, Consistency consistency, Done done) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  std::error_code code;
  auto absolute = std::filesystem::absolute(path, code);  // the process may change its directory
  if (path.empty() || path.native().find('\0') != std::string::npos ||
      db::is_inside(path, member_->options().data_dir)) {
    return done(fail(Errc::invalid_argument,
                     fmt::format("'{}' cannot be the path of a backup: it must name a file outside of the data "
                                 "directory, where a member may remove it",
                                 path.string())));
  }
  reach(consistency, [this, absolute = std::move(absolute), done = std::move(done)](const Result<void>& reached) {
    reached ? backup_inside(absolute, done, {}) : done(reached);
  });
}

void DbImpl::backup_inside(const std::filesystem::path& path, Done done, files::Cancelled cancelled) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  member_->backup(path, std::move(done), std::move(cancelled));
}

void DbImpl::checkpoint(Done done) {
  if (auto refused = refuse()) return done(fail(std::move(*refused)));
  member_->checkpoint(std::move(done));
}

Result<Subscription> DbImpl::subscribe(Subscribe wanted, FeedHandler handler) {
  if (auto refused = refuse()) return fail(std::move(*refused));
  if (!handler) return fail(Errc::invalid_argument, "a subscription needs a handler");
  if (auto valid = client::check(wanted); !valid) return fail(valid.error());
  if (wanted.table.empty()) {
    const auto other_types = interface().messages_of(wanted.topic, wanted.signature.get());
    if (!other_types) return fail(other_types.error());
    if (*other_types)
      return fail(Errc::invalid_argument, "a DB subscribes with the model::Topic that it has registered");
  }
  // A member that is closing drops the handler at once. Its destructor must not run under the lock.
  const auto shared = std::make_shared<FeedHandler>(std::move(handler));
  const std::lock_guard lock(last_mutex_);
  if (last_) return fail(Error(Errc::shutting_down, "the database was closed"));
  return member_->subscribe(std::move(wanted), [shared](const News& news) { (*shared)(news); });
}

bool DbImpl::would_block_itself() const {
  return state::inside_command() || (port_ && port_->loop().is_current()) ||
         (threads_ && (threads_->apply.is_current() || threads_->log.is_current())) ||
         (waiting_calls_ && waiting_calls_->is_current());
}

Status DbImpl::status() const {
  if (forked()) return {};
  Status status;
  {
    const std::lock_guard lock(last_mutex_);
    status = last_ ? last_->status : member_->status();
  }
  {
    const std::lock_guard lock(watched_mutex_);
    status.expiring_tokens = expiring_tokens_;
    status.jobs = background_work_.jobs;
    status.job_count = background_work_.job_count;
    status.lease_count = background_work_.lease_count;
  }
  stop_notice_.report(status);
  add_memory(status);
  if (const auto secrets = secrets_.lock()) {
    status.bad_credentials = secrets->problem();
    status.expiring_certificate = secrets->expiring(std::chrono::system_clock::now());
  }
  for (const CommandInfo& command : commands_) {
    if (command.types) status.typed_commands.push_back(command.name);
  }
  return status;
}

Metrics DbImpl::metrics() const {
  if (forked()) return {};
  std::unique_lock lock(last_mutex_);
  Metrics metrics = last_ ? last_->metrics : member_->metrics();
  lock.unlock();
  call_stats().report(metrics);
  return metrics;
}

CallStats& DbImpl::call_stats() const {
  return call_monitor_->stats();
}

std::vector<Recent> DbImpl::history() const {
  if (forked()) return {};
  const std::lock_guard lock(last_mutex_);
  return last_ ? std::vector<Recent>() : member_->history();
}

Result<void> DbImpl::close() {
  if (forked()) return fail(Error(Errc::forked));
  if (is_own_thread()) return fail(Error(Errc::would_deadlock));
  const std::lock_guard closing(close_mutex_);
  if (std::exchange(closed_, true)) return {};
  preload_.reset();
  lease_keeper_.close();
  transfer_leadership();
  const Error why(Errc::shutting_down, "the database was closed");
  if (waiting_calls_) waiting_calls_->stop();
  finish_calls(why);
  if (repeated_calls_) repeated_calls_->stop();
  if (port_) port_->run_and_wait([&] { member_->stop(why); });
  if (streams_) streams_->close();
  if (live_queries_) live_queries_->stop();
  if (queries_) queries_->pool().stop();
  if (jobs_) jobs_->stop();  // those of clients end with their streams, and backups still need the bulk thread
  if (journal_jobs_) journal_jobs_->stop();
  if (event_reads_) event_reads_->stop();
  if (threads_) {
    threads_->snapshot.stop();
    // The last steps of a compaction pass from one of these threads to the next, in this order.
    threads_->bulk.stop();
    threads_->checkpoint.stop();
    threads_->apply.stop();
    threads_->log.stop();
    threads_->feed.stop();
    threads_->journal.stop();
    if (threads_->archive) threads_->archive->stop();
    if (threads_->history) threads_->history->stop();
    threads_->check.stop();
  }
  if (port_) port_->stop();
  {
    const std::lock_guard lock(last_mutex_);
    last_ = member_->last();
  }
  auto closed = member_->close();  // without the lock, because the application's functions may ask for the status
  // Last, because handlers may still have waited for the database, or for its changes.
  if (handler_jobs_) handler_jobs_->stop();
  if (port_) port_->services().stop();
  return closed;
}

void DbImpl::later(Duration delay, Task task) {
  Loop& loop = port_->loop();
  loop.post(
      [&loop, delay, task = std::make_shared<Task>(std::move(task))] { loop.after(delay, [task] { (*task)(); }); });
}

/// Transfers leadership, so that the other members need not wait for an election timeout.
void DbImpl::transfer_leadership() {
  if (!port_) return;
  auto retired = std::make_shared<std::promise<void>>();
  auto done = retired->get_future();
  port_->loop().post([this, retired] { member_->retire([retired] { retired->set_value(); }); });
  done.wait_for(2 * member_->options().election_timeout);
}

/// Gives the commands in flight a moment to complete, so that an orderly restart leaves no caller with an unknown outcome.
void DbImpl::finish_calls(const Error& why) {
  using namespace std::chrono_literals;
  if (!port_) return;
  if (handler_jobs_) {  // first, because a handler may have further commands to run
    handler_jobs_->refuse_jobs();
    const auto end = std::chrono::steady_clock::now() + options().shutdown_grace;
    while (handler_jobs_->runs_jobs() && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(1ms);
    if (handler_jobs_->runs_jobs())
      log_line(options().log_sink, LogLevel::warning, "a handler has outlived shutdown_grace, so its request fails");
  }
  member_->refuse_commands(why);
  const auto deadline = std::chrono::steady_clock::now() + 1s;
  while (member_->has_calls() && std::chrono::steady_clock::now() < deadline) std::this_thread::sleep_for(1ms);
  // Services, which may be the application's own, still have to send the results to their clients.
  const StreamMuxStats connections = streams_ ? streams_->stats() : StreamMuxStats();
  if (connections.open > connections.members) std::this_thread::sleep_for(20ms);
}

/// On the loop thread, the member stops immediately, because it must not take another step after a broken invariant.
void DbImpl::fail_stop(const Error& error) {
  if (port_ && port_->loop().is_current()) return member_->fail_stop(error);
  port_->loop().post([this, error] { member_->fail_stop(error); });
}

/// A forked child has no threads to join, and the files belong to the parent. So nothing is destroyed here.
void DbImpl::release_forked() {
  static_cast<void>(member_.release());
  static_cast<void>(preload_.release());
  static_cast<void>(threads_.release());
  static_cast<void>(jobs_.release());
  static_cast<void>(journal_jobs_.release());
  static_cast<void>(handler_jobs_.release());
  abandon(std::move(event_reads_));
  static_cast<void>(queries_.release());
  abandon(std::move(live_queries_));
  abandon(std::move(repeated_calls_));
  abandon(std::move(waiting_calls_));
  abandon(std::move(port_));
  static_cast<void>(new std::optional<StreamMux>(std::move(streams_)));
  streams_.reset();
}

std::uint64_t commands_of_this_thread() {
  return commands_passed;
}

}  // namespace flotilla::detail

namespace flotilla {

std::shared_ptr<const member::AgreedTime> detail::agreed_time_of(DB& db) {
  return DbAccess::impl_of(db)->agreed_time();
}

std::shared_ptr<client::IssuerRights> client::IssuerRights::of(DB& db) {
  const detail::DbImpl* const impl = detail::DbAccess::impl_of(db);
  return impl != nullptr ? impl->issuer_rights() : std::make_shared<IssuerRights>();
}

}  // namespace flotilla

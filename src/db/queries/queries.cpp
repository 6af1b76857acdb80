#include "db/queries/queries.hpp"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "db/db_impl.hpp"
#include "db/queries/built_in_queries.hpp"
#include "db/queries/query_run.hpp"
#include "db/tokens/callers.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/model/tokens.hpp"
#include "flotilla/selection.hpp"
#include "net/port/stream_gate.hpp"

namespace flotilla::db {
namespace {

bool is_linearizable(const model::QueryOptions& options) {
  return options.consistency == Consistency::linearizable;
}

}  // namespace

struct Queries::Started {
  client::WantedQuery wanted;
  detail::AnswerCompletion done;
  detail::Abandoned abandoned;
  Clock::time_point deadline;
  OfferPart offer_part;
};

bool Queries::follows_from_data(const Result<Answer>& result) {
  return result || result.error() == Errc::invalid_argument || result.error() == Errc::not_found ||
         result.error() == Errc::command_failed;
}

Queries::Queries(detail::DbImpl& db)
    : db_(db),
      pool_({.reads_max = db.options().query_threads,
             .waiting_max = db.options().pending_calls_max,
             .thread_name = "flotilla-query",
             .niceness = application_niceness,
             .jobs = "queries",
             .begins_late_jobs = true}) {
  for (const auto& [name, query] : db.declarations().queries)
    series_[name] = &db.call_stats().series(CallStats::query, name);
}

void Queries::submit(std::string_view name, Clock::time_point deadline, std::function<void(const Error*)> work,
                     detail::Abandoned abandoned) {
  // Exceptions are dropped here. Otherwise the queue would call `fail`, and the call would complete a second time.
  const auto once = [work = std::move(work)](const Error* refusal) {
    static_cast<void>(net::thrown_by([&] { work(refusal); }));
  };
  constexpr std::string_view too_late =
      "the query did not begin in time, because others kept all Options::query_threads busy";
  constexpr std::string_view sql_too_late =
      "the statement did not begin in time. SQL gets at most half of Options::query_threads, and none was free";
  pool_.submit({.kind = name == sql_query ? Job::Kind::capped : Job::Kind::read,
                .limits = {.deadline = deadline,
                           .abandoned = std::move(abandoned),
                           .too_late = name == sql_query ? sql_too_late : too_late},
                .run = [once](const JobLimits&, const Job::CopyPermit&) { once(nullptr); },
                .fail = [once](const Error& why) { once(&why); }});
}

Queries::Clock::time_point Queries::deadline_of(const model::QueryOptions& options) const {
  return net::until(options.timeout.value_or(db_.options().command_timeout));
}

Result<Queries::Answer> Queries::run(std::string_view name, const std::vector<Bytes>& args,
                                     const model::QueryOptions& options, const detail::Abandoned& abandoned) {
  const Clock::time_point deadline = deadline_of(options);
  const bool waits = is_linearizable(options) || options.at_least;
  const auto txn =
      waits ? db_.read_after(is_linearizable(options) ? Index() : options.at_least, {.timeout = options.timeout})
            : db_.read_local();
  return shown_to(options.caller,
                  txn ? run_in(*txn, {name, args, options, deadline, abandoned}, nullptr) : fail(txn.error()),
                  db_.options().log_sink);
}

void Queries::start(client::WantedQuery wanted, detail::AnswerCompletion done, detail::Abandoned abandoned,
                    OfferPart offer_part) {
  const Clock::time_point deadline = deadline_of(wanted.options);
  if (detail::is_end_user(wanted.options.caller)) {
    done = [this, caller = wanted.options.caller, done = std::move(done)](Result<Answer> result) {
      done(shown_to(caller, std::move(result), db_.options().log_sink));
    };
  }
  const auto call = std::make_shared<const Started>(
      Started{std::move(wanted), std::move(done), std::move(abandoned), deadline, std::move(offer_part)});
  catch_up(call->wanted.options, [this, call](const Result<void>& current) {
    if (!current) return call->done(fail(current.error()));
    const auto work = [this, call](const Error* refusal) {
      if (refusal != nullptr) return call->done(fail(*refusal));
      call->done(run_now({call->wanted.name, call->wanted.args, call->wanted.options, call->deadline, call->abandoned,
                          call->offer_part}));
    };
    submit(call->wanted.name, call->deadline, work, call->abandoned);
  });
}

void Queries::catch_up(const model::QueryOptions& options, std::function<void(const Result<void>&)> done) {
  if (auto refused = db_.refuse()) return done(fail(std::move(*refused)));
  if (!is_linearizable(options) && !options.at_least) return done({});
  db_.barrier([done = std::move(done)](
                  const Result<Index>& reached) { done(reached ? Result<void>() : fail(reached.error())); },
              {.timeout = options.timeout}, is_linearizable(options) ? Index() : options.at_least);
}

Result<Queries::Answer> Queries::run_now(const Call& call) {
  if (call.abandoned && call.abandoned()) return fail(Errc::closed, "the caller has gone");
  const auto txn = db_.read_local();
  if (!txn) return fail(txn.error());
  return run_in(*txn, call, nullptr);
}

Result<void> Queries::admit(const ReadTxn& txn, std::string_view name, const model::Caller& caller) const {
  if (auto allowed = caller.check(txn, {model::Permission::Kind::query, name}); !allowed) return allowed;
  if (db_.declarations().queries.contains(name) || built_in_query(name) != nullptr || offered_->has(name)) return {};
  if (name == sql_query)
    return fail(Errc::unknown_command,
                "the program of this member offers no SQL. Pass model::sql to Commands::add(). In C, call "
                "flotilla_options_add_sql(), and in Python, use Commands(sql=True)");
  return fail(unknown_query(name));
}

Result<Queries::Answer> Queries::run_in(const ReadTxn& txn, const Call& call, state::ReadSet* reads) {
  const Clock::time_point begun = Clock::now();
  Result<Answer> answer = run_in_scope(txn, call, reads);
  count(call.name, Clock::now() - begun, answer);
  return answer;
}

/// Leaves out the names that no query has, because a client could send any number of them.
void Queries::count(std::string_view name, Duration time, const Result<Answer>& answer) {
  const auto declared = series_.find(name);
  if (declared == series_.end() && !offered_->has(name)) return;
  CallStats& stats = db_.call_stats();
  CallStats::Series& series = declared != series_.end() ? *declared->second : stats.series(CallStats::query, name);
  series.add(time);
  if (!answer) stats.add_failure(series, CallStats::name_of(answer.error()));
}

Result<Queries::Answer> Queries::run_in_scope(const ReadTxn& txn, const Call& call, state::ReadSet* reads) {
  const auto stop_reason = [this, &call]() -> std::optional<Error> {
    if (pool_.is_stopped()) return Error(Errc::shutting_down, "the database was closed");
    if (call.abandoned && call.abandoned()) return Error(Errc::closed, "the caller has gone");
    if (Clock::now() < call.deadline) return std::nullopt;
    return Error(Errc::timeout, fmt::format("the {} did not end in time. Read less at once, or raise the timeout",
                                            call.name == sql_query ? "statement" : "query " + printable(call.name)));
  };
  const auto function = [this, &txn, &call](const Args& args) {
    const auto& declared = db_.declarations().queries;
    if (const auto query = declared.find(call.name); query != declared.end()) {
      return run_for_caller(db_.interface(), call.name, call.options.signature.get(), args,
                            [&](const Args& own) { return query->second->run(txn, own); });
    }
    if (const BuiltInQuery built_in = built_in_query(call.name)) return built_in(db_, txn, args);
    return offered_->run(call.name, txn, args);
  };
  QueryRun run(txn, call.name, call.options.caller, stop_reason, reads != nullptr);
  run.scope().offer_part = call.offer_part;
  // The permission is checked within the scope, so the token's row joins the read set, and revoking the token
  // invalidates a live query.
  Result<Bytes> result =
      admit(txn, call.name, call.options.caller).and_then([&] { return run.invoke(std::cref(function), call.args); });
  if (reads != nullptr) *reads = run.scope().take_reads();
  return run.finish(std::move(result));
}

Result<model::Functions> Queries::describe(const model::Caller& caller) {
  std::optional<ReadTxn> txn;
  if (!caller.name().empty()) {
    auto opened = db_.read_local();
    if (!opened) return fail(opened.error());
    if (auto valid = caller.check(*opened, {model::Permission::Kind::nothing}); !valid) return fail(valid.error());
    txn = std::move(*opened);
  }
  model::Functions all;
  all.entry_bytes_max = db_.options().entry_bytes_max;
  for (const CommandInfo& command : db_.commands()) {
    if (!txn || detail::Callers::admit(caller, *txn, db_.declarations(), command.name, {}))
      all.commands.push_back(model::Function::of(command));
  }
  for (const auto& [name, query] : db_.declarations().queries) {
    if (!name.starts_with("__") && (!txn || admit(*txn, name, caller)))
      all.queries.push_back(model::Function::of({name, query->types}));
  }
  return all;
}

}  // namespace flotilla::db

namespace flotilla {

Result<model::Functions> model::functions_of(DB& db, const model::Caller& caller) {
  detail::DbImpl* const impl = detail::DbAccess::impl_of(db);
  return impl != nullptr ? impl->queries().describe(caller) : fail(detail::DbAccess::moved_from());
}

}  // namespace flotilla

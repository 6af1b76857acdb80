#include "flotilla/detail/host.hpp"

#include <string>
#include <utility>

#include "base/log_sink.hpp"
#include "db/db_impl.hpp"
#include "db/queries/queries.hpp"
#include "db/tokens/end_users.hpp"
#include "db/unsent_backup.hpp"
#include "flotilla/model/function_json.hpp"
#include "net/port/stream_gate.hpp"
#include "state/values/client_call.hpp"

namespace flotilla::detail {

Result<model::Answer<Bytes>> Host::run_query(std::string_view name, const std::vector<Bytes>& args,
                                             const model::QueryOptions& options, const Abandoned& abandoned) const {
  return DbAccess::impl_of(db_)->queries().run(name, args, options, abandoned);
}

void Host::start_query(std::string_view name, std::vector<Bytes> args, const model::QueryOptions& options,
                       AnswerCompletion done, Abandoned abandoned) const {
  DbAccess::impl_of(db_)->queries().start({std::string(name), std::move(args), options}, std::move(done),
                                          std::move(abandoned));
}

std::shared_ptr<void> Host::offer_query(const std::string& name, model::QueryFn run) const {
  return DbAccess::impl_of(db_)->queries().offered().add(name, std::move(run));
}

void Host::run_long_read(std::function<void()> work, CompletionOf<void> done, Abandoned abandoned) const {
  const auto run = [work = std::move(work), done](const db::JobLimits&, const db::Job::CopyPermit&) {
    work();
    done({});
  };
  DbAccess::impl_of(db_)->jobs().submit({.limits = {.abandoned = std::move(abandoned)},
                                         .run = run,
                                         .fail = [done = std::move(done)](const Error& why) { done(fail(why)); }});
}

void Host::make_backup_to_send(CompletionOf<Backup> done, Abandoned abandoned) const {
  db::make_backup(*DbAccess::impl_of(db_), db::Job::Kind::copy, std::move(done), std::move(abandoned));
}

void Host::run_handler(bool is_visitor, std::function<void()> work, CompletionOf<void> done,
                       Abandoned abandoned) const {
  DbImpl& member = *DbAccess::impl_of(db_);
  auto run = [work = std::move(work), done](const db::JobLimits&, const db::Job::CopyPermit&) {
    work();
    done({});
  };
  member.handler_jobs().submit(
      {.kind = is_visitor ? db::Job::Kind::capped : db::Job::Kind::read,
       .limits = {.deadline = net::until(member.options().command_timeout),
                  .abandoned = std::move(abandoned),
                  .too_late = "the request did not begin in time, because others kept all threads for routes busy"},
       .run = std::move(run),
       .fail = [done = std::move(done)](const Error& why) { done(fail(why)); }});
}

void Host::limit_handlers(unsigned threads_max, unsigned waiting_max) const {
  DbAccess::impl_of(db_)->handler_jobs().set_limits(threads_max, waiting_max);
}

Error Host::for_end_user(const Error& error) const {
  return db::without_details(error, DbAccess::impl_of(db_)->options().log_sink);
}

Error Host::for_caller(const model::Caller& caller, const Error& error) const {
  return is_end_user(caller) ? for_end_user(error) : error;
}

void Host::require_utf8_from_end_users() const {
  DbAccess::impl_of(db_)->require_utf8_from_end_users();
}

void Host::count_request(std::string_view route, unsigned status, bool is_challenge,
                         std::chrono::nanoseconds time) const {
  constexpr unsigned first_error_status = 400;
  CallStats& stats = DbAccess::impl_of(db_)->call_stats();
  CallStats::Series& series = stats.series(CallStats::route, route);
  series.add(time);
  if (is_challenge) return CallStats::add_expected_failure(series);
  if (status >= first_error_status) stats.add_failure(series, std::to_string(status));
}

bool has_turn(std::string_view request_id) {
  return state::RequestParts::of(request_id).turn.has_value();
}

void Host::log(LogLevel level, std::string_view line) const {
  log_line(DbAccess::impl_of(db_)->options().log_sink, level, "{}", line);
}

Result<JsonCall> Host::command_from_json(const model::Function& command, std::string_view body,
                                         std::string_view signature) const {
  const DbImpl& db = *DbAccess::impl_of(db_);
  const auto parse = [body](const model::Function& types) { return model::arguments_from_json(types, body); };
  return db.json_callers().read(FunctionKind::command, command, parse, signature, db.nodes()->signatures);
}

Result<JsonCall> Host::query_from_json(const model::Function& query, std::string_view body,
                                       std::string_view signature) const {
  const DbImpl& db = *DbAccess::impl_of(db_);
  const auto parse = [body](const model::Function& types) { return model::arguments_from_json(types, body); };
  return db.json_callers().read(FunctionKind::query, query, parse, signature, db.nodes()->signatures);
}

Result<JsonCall> Host::command_from_words(const model::Function& command, const std::vector<std::string>& words) const {
  const DbImpl& db = *DbAccess::impl_of(db_);
  const auto parse = [&words](const model::Function& types) { return model::arguments_from_words(types, words); };
  return db.json_callers().read(FunctionKind::command, command, parse, {}, db.nodes()->signatures);
}

const Declarations& Host::declarations() const {
  return DbAccess::impl_of(db_)->declarations();
}

std::chrono::milliseconds Host::request_memory() const {
  return DbAccess::impl_of(db_)->options().request_memory;
}

}  // namespace flotilla::detail

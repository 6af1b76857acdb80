#include "flotilla/detail/handler_jobs.hpp"

#include <utility>

#include "base/log_sink.hpp"
#include "db/db_impl.hpp"
#include "net/port/stream_gate.hpp"

namespace flotilla::detail {

void limit_handlers(DB& db, unsigned threads_max, unsigned waiting_max) {
  DbAccess::impl_of(db)->handler_jobs().set_limits(threads_max, waiting_max);
}

void run_handler(DB& db, bool is_visitor, std::function<void()> work, CompletionOf<void> done, Abandoned abandoned) {
  DbImpl& member = *DbAccess::impl_of(db);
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

void log_handler_error(DB& db, std::string_view line, LogLevel level) {
  log_line(DbAccess::impl_of(db)->options().log_sink, level, "{}", line);
}

}  // namespace flotilla::detail

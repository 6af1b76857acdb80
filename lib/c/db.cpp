// The database and the change feed of flotilla.h.
#include "c/boundary.hpp"
#include "c/handles.hpp"
#include "c/signature.hpp"
#include "flotilla/json.hpp"

using namespace flotilla;
using namespace flotilla::c;

namespace {

CallOptions call_options(std::int64_t timeout_ms, const char* request_id = nullptr) {
  CallOptions call{.request_id = or_empty(request_id)};
  if (timeout_ms < FLOTILLA_DEFAULT_TIMEOUT) throw std::invalid_argument("a timeout must not be negative");
  constexpr std::chrono::milliseconds longest = std::chrono::days(365);
  if (timeout_ms != FLOTILLA_DEFAULT_TIMEOUT) call.timeout = std::min(std::chrono::milliseconds(timeout_ms), longest);
  return call;
}

Consistency consistency_of(int consistency) {
  if (consistency != FLOTILLA_LOCAL && consistency != FLOTILLA_LINEARIZABLE) {
    throw std::invalid_argument("a read is either FLOTILLA_LOCAL or FLOTILLA_LINEARIZABLE");
  }
  return consistency == FLOTILLA_LOCAL ? Consistency::local : Consistency::linearizable;
}

model::QueryOptions query_options(int consistency, std::int64_t timeout_ms) {
  return {.consistency = consistency_of(consistency), .timeout = call_options(timeout_ms).timeout};
}

std::vector<Bytes> copies_of(const flotilla_bytes* args, std::size_t count) {
  const std::vector<std::string_view> views = views_of(args, count);
  return {views.begin(), views.end()};
}

void pass_error(flotilla_done_fn done, void* context, const Error& error) {
  done(context, static_cast<int>(error.errc()), bytes_of(error.message()));
}

/// Puts the value of a result into a new handle.
template <class Handle, class T>
int give_handle(Result<T>&& result, Handle** handle) {
  if (!result) return report(result.error());
  *handle = new Handle{std::move(*result)};
  return FLOTILLA_OK;
}

void tell(flotilla_feed_fn handler, void* context, const News& news) {
  std::vector<flotilla_event> events;
  events.reserve(news.events.size());
  for (const Event& event : news.events) {
    events.push_back({event.index.value, event.time.time_since_epoch().count(), static_cast<int>(event.operation),
                      bytes_of(event.table), bytes_of(event.key), bytes_of(event.value)});
  }
  flotilla_txn view(news.view);
  flotilla_fail(FLOTILLA_OK, "");
  const int code = handler(context, news.view == nullptr ? nullptr : &view, events.data(), events.size());
  if (code != FLOTILLA_OK) throw std::runtime_error(message_for(code));
}

}  // namespace

int flotilla_open(const flotilla_options* options, flotilla_db** db) {
  return guarded([&] {
    require(options, db);
    const auto& all = options->commands.all();
    for (const std::string& name : options->typed_commands) {
      if (const auto found = all.find(name); found != all.end()) require_same_types(name, found->second);
    }
    return give_handle(DB::open(options->options, options->commands), db);
  });
}

int flotilla_close(flotilla_db* db) {
  return guarded([&] {
    require(db);
    return report(db->db.close());
  });
}

void flotilla_free(flotilla_db* db) {
  if (db != nullptr) flotilla_close(db);  // first, because callbacks may use `db` until they have ended
  delete db;
}

int flotilla_wait_ready(flotilla_db* db, uint32_t voters, int64_t timeout_ms) {
  return guarded([&] {
    require(db);
    return report(db->db.wait_ready(voters, call_options(timeout_ms)));
  });
}

int flotilla_status(flotilla_db* db, flotilla_buffer* json) {
  return guarded([&] {
    require(db, json);
    give(to_json(db->db.status()), json);
  });
}

int flotilla_command(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count,
                     const char* request_id, int64_t timeout_ms, flotilla_buffer* result) {
  return guarded([&]() -> int {
    require(db, name);
    const Result<Bytes> done = db->db.command(name, views_of(args, count), call_options(timeout_ms, request_id)).get();
    if (!done) return report(done.error());
    give(*done, result);
    return FLOTILLA_OK;
  });
}

int flotilla_command_async(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count,
                           const char* request_id, int64_t timeout_ms, flotilla_done_fn done, void* context) {
  return guarded([&] {
    require(db, name, done);
    const auto complete = [done, context](const Result<Bytes>& result) {
      if (result) return done(context, FLOTILLA_OK, bytes_of(*result));
      pass_error(done, context, result.error());
    };
    db->db.command(name, views_of(args, count), complete, call_options(timeout_ms, request_id));
  });
}

int flotilla_read(flotilla_db* db, int consistency, int64_t timeout_ms, flotilla_txn** txn) {
  return guarded([&] {
    require(db, txn);
    const Consistency wanted = consistency_of(consistency);
    return give_handle(db->db.read(wanted, call_options(timeout_ms)), txn);
  });
}

int flotilla_query(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count, int consistency,
                   int64_t timeout_ms, flotilla_buffer* result) {
  return guarded([&]() -> int {
    require(db, name);
    const auto answer = db->db.query(name, copies_of(args, count), query_options(consistency, timeout_ms));
    if (!answer) return report(answer.error());
    give(answer->value, result);
    return FLOTILLA_OK;
  });
}

int flotilla_query_async(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count, int consistency,
                         int64_t timeout_ms, flotilla_done_fn done, void* context) {
  return guarded([&] {
    require(db, name, done);
    const auto complete = [done, context](const Result<model::Answer<Bytes>>& answer) {
      if (answer) return done(context, FLOTILLA_OK, bytes_of(answer->value));
      pass_error(done, context, answer.error());
    };
    db->db.query(name, copies_of(args, count), complete, query_options(consistency, timeout_ms));
  });
}

int flotilla_subscribe(flotilla_db* db, const char* table, flotilla_bytes prefix, const char* topic,
                       flotilla_feed_fn handler, void* context, flotilla_subscription** subscription) {
  return guarded([&] {
    require(db, handler, subscription);
    const Subscribe what{.table = or_empty(table), .prefix = Bytes(view_of(prefix)), .topic = or_empty(topic)};
    const auto pass_on = [handler, context](const News& news) { tell(handler, context, news); };
    return give_handle(db->db.subscribe(what, pass_on), subscription);
  });
}

void flotilla_subscription_free(flotilla_subscription* subscription) {
  delete subscription;
}

// Internal: all that the servers in `lib` need from a member beyond the public DB. Applications must not use this header.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/backup.hpp"
#include "flotilla/db.hpp"
#include "flotilla/model/functions.hpp"

namespace flotilla::detail {

/// Returns true once the caller of a job has gone. Thread: any. It must not block. An empty function means that the caller stays.
using Abandoned = std::function<bool()>;

/// The arguments of a call that has arrived as JSON.
struct JsonCall {
  std::vector<Bytes> args;
  SharedSignature signature = {};  ///< for the options of the call
  /// Describes the result. It is nullptr if that has the program's own type.
  std::shared_ptr<const model::Function> shown = {};
};

/// A view of a DB that costs nothing to make. Thread: any.
class Host {
 public:
  explicit Host(DB& db) noexcept : db_(db) {}

  /// Like DB::read(), but the transaction throws no ReadError. It finds nothing instead, so the caller must ask ReadTxn::error()
  /// before it acts on what it has read.
  ReadResult read(Consistency consistency = Consistency::local, const CallOptions& call = {}) const;

  /// These two work like model::arguments_from_json(), but also serve a client of an earlier program. `signature` is the one from which the
  /// client was generated, or is empty.
  Result<JsonCall> command_from_json(const model::Function& command, std::string_view body,
                                     std::string_view signature) const;
  Result<JsonCall> query_from_json(const model::Function& query, std::string_view body,
                                   std::string_view signature) const;
  /// Does the same for model::arguments_from_words().
  Result<JsonCall> command_from_words(const model::Function& command, const std::vector<std::string>& words) const;

  // ---- Queries

  /// These two work like DB::query(), but fail with `closed` once the caller has gone.
  Result<model::Answer<Bytes>> run_query(std::string_view name, const std::vector<Bytes>& args,
                                         const model::QueryOptions& options, const Abandoned& abandoned) const;
  void start_query(std::string_view name, std::vector<Bytes> args, const model::QueryOptions& options,
                   AnswerCompletion done, Abandoned abandoned) const;
  /// Registers a query on this member only, so it may answer from the member's memory. Lists of queries leave it out. `name`
  /// begins with "__", so a token needs the permission `administer`. Destroying the result removes the query, and waits until
  /// `run` is not running.
  [[nodiscard]] std::shared_ptr<void> offer_query(const std::string& name, model::QueryFn run) const;

  // ---- Long work, which must stay off the service threads. A member has one bounded queue for it. A job ends early with
  // `overloaded` if the queue is full, with `closed` if its caller has gone, and with `shutting_down`. Its completion runs
  // exactly once, on any thread or inside the call.

  /// Runs `work` on another thread. `work` must own what it uses, because its caller may end first.
  void run_long_read(std::function<void()> work, CompletionOf<void> done, Abandoned abandoned = {}) const;
  /// Makes a backup for a client. A backup takes as much disk space as the data, so the next one waits until the Backup is
  /// destroyed.
  void make_backup_to_send(CompletionOf<Backup> done, Abandoned abandoned) const;
  /// Like run_long_read(), with a queue of its own for the handlers of an application's routes, which may block. A job that does
  /// not begin within Options::command_timeout ends with `timeout`. The jobs of visitors, which are clients without a token, get
  /// at most half of the threads and of the queue.
  void run_handler(bool is_visitor, std::function<void()> work, CompletionOf<void> done, Abandoned abandoned) const;
  /// Sets how many handlers may run at a time, and how many may wait. Call it before the first run_handler().
  void limit_handlers(unsigned threads_max, unsigned waiting_max) const;

  // ---- End users, which are clients with a sign-in and visitors of a route. The DB itself filters the errors of the commands
  // and queries of a sign-in, so a server that passes its caller along needs none of this for those.

  /// Returns the error as an end user may see it, and logs what it leaves out. The result passes unchanged a second time.
  Error for_end_user(const Error& error) const;
  /// The same if the caller is an end user. Other callers get the error as it is.
  Error for_caller(const model::Caller& caller, const Error& error) const;
  /// From now on, typed commands refuse an end user's argument that has a string which is not UTF-8.
  void require_utf8_from_end_users() const;

  // ---- Reports

  /// Adds a request to Metrics::calls. Each name takes memory for good, so it must not come from the client.
  /// A challenge is the 401 for a request without credentials. Each browser begins with one, so it is no recent failure.
  void count_request(std::string_view route, unsigned status, bool is_challenge, std::chrono::nanoseconds time) const;
  /// Gives a line to Options::log_sink.
  void log(LogLevel level, std::string_view line) const;
  /// Returns Options::request_memory, which clients that retry must know.
  std::chrono::milliseconds request_memory() const;
  /// Returns what the program has declared besides its functions, such as its tables.
  const Declarations& declarations() const;

 private:
  DB& db_;
};

/// Whether the caller has a sign-in, and sees the errors of its calls itself.
bool is_end_user(const model::Caller& caller);
/// Returns the same caller for calls that the application makes on its behalf. They get complete errors, and may pass any bytes.
model::Caller through_application(const model::Caller& caller);
/// Returns the caller with the name model::visitor. It may call everything, so the route must check what it passes on.
const model::Caller& visitor_caller();
/// Returns a random text by which an operator can find an end user's error in the log.
std::string new_error_id();
/// Whether the request id says when its call may run. Such calls can be in flight together.
bool has_turn(std::string_view request_id);
/// How many commands the calling thread has passed to any DB.
std::uint64_t commands_of_this_thread();

}  // namespace flotilla::detail

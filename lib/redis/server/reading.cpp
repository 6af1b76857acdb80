#include "redis/server/reading.hpp"

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "redis/resp/limit.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {
namespace {

/// Returns false if a limit has stopped the command. A command of the application may throw anything.
bool run_read(const Command& command, Call& call) {
  const std::size_t begin = call.out.size();
  const unsigned database = call.space.selected();
  const auto stop = [&](std::string_view why) {
    call.space.select(database);  // a script may have selected another one
    call.out.cut(begin);
    call.out.error(fmt::format("ERR {}", why));
  };
  const auto threw = [&](std::string_view what) {
    stop(fmt::format("the command {} threw an exception: {}", command.name, what));
  };
  try {
    run(command, call);
  } catch (const LimitReached& limit) {
    stop(limit.what());
    return false;
  } catch (const Exceeded& exceeded) {
    stop(exceeded.what());
    return false;
  } catch (const std::exception& thrown) {
    threw(thrown.what());
  } catch (...) {
    threw("something that is not a std::exception");
  }
  return true;
}

/// A read that runs as a background job. It has copies of everything that the job uses, because the client may
/// disconnect first.
struct LongRead {
  std::shared_ptr<const CommandTable> table;
  const Command* command = nullptr;
  std::vector<std::string> arguments;
  unsigned database = 0;
  std::optional<User> user;
  Result<LongReply> result = LongReply();  ///< belongs to the job until `is_done`
  std::atomic<bool> is_done = false;

  Result<LongReply> run(DB& db, const std::weak_ptr<void>& wanted) const {
    const ReadResult txn = detail::Host(db).read();
    if (!txn) return fail(txn.error());
    Space space(*txn, database);
    space.ration([&] { return !wanted.expired(); });
    Writer out;
    const Words words(arguments.begin(), arguments.end());
    const Args args{std::span<const std::string_view>(words)};
    Context context{.table = *table, .user = user ? &*user : nullptr};
    Call call{.space = space, .args = args, .out = out, .read = &*txn, .context = &context};
    run_read(*command, call);
    if (const auto& error = txn->error()) return fail(*error);
    return LongReply{out.take(), space.met_due()};
  }
};

/// The job is abandoned once `wanted` has expired.
void begin_read(DB& db, const std::shared_ptr<LongRead>& read, const std::weak_ptr<void>& wanted, Waiters::Wake wake) {
  const auto done = [read, wake = std::move(wake)](const Result<void>& ran) {
    if (!ran) read->result = fail(ran.error());
    read->is_done = true;
    wake();
  };
  detail::Host(db).run_long_read([read, &db, wanted] { read->result = read->run(db, wanted); }, done,
                                 [wanted] { return wanted.expired(); });
}

}  // namespace

bool ShortReads::run(const Command& command, std::span<const std::string_view> words, Context context, Writer& out) {
  if (command.kind == Command::reads) space_.ration([] { return false; });  // the other kinds are always short
  const Args args(words.subspan(1));
  Call call{.space = space_, .args = args, .out = out, .read = &txn_, .context = &context};
  const std::size_t begin = out.size();
  if (run_read(command, call) || command.is_of_application) return true;
  out.cut(begin);
  return false;
}

bool ShortReads::is_used_up() const {
  return space_.spent() > Space::ration_bytes / 2;
}

asio::awaitable<Result<LongReply>> read_in_job(Server& server, Connection& connection, const Command& command,
                                               std::span<const std::string_view> words, unsigned database,
                                               const User* user) {
  const auto read = std::make_shared<LongRead>();
  read->table = server.table;
  read->command = &command;
  read->arguments.assign(words.begin() + 1, words.end());
  read->database = database;
  if (user != nullptr) read->user.emplace(*user);
  const auto wanted = std::make_shared<char>();
  begin_read(server.db, read, wanted, connection.waker());
  connection.listen();
  while (!read->is_done && !connection.is_lost()) co_await connection.sleep_until(Clock::time_point::max());
  if (read->is_done) co_return std::move(read->result);
  connection.disconnect();
  co_return fail(Errc::closed, "the client has gone");
}

}  // namespace flotilla::redis

// Clients that wait while there is nothing for them: see wait.hpp.
#include "redis/server/blocked.hpp"
#include "flotilla/detail/host.hpp"

#include "redis/shared/wait.hpp"

namespace flotilla::redis {
namespace {

using Time = std::chrono::steady_clock::time_point;

constexpr std::string_view no_list = "2*-1\r\n";

Time deadline_of(std::int64_t timeout_ms) {
  if (timeout_ms == 0 || timeout_ms > 1'000'000'000'000) return Time::max();
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
}

Bytes error_reply(std::string_view text) {
  Writer out;
  out.error(text);
  return out.take();
}

/// Calls `look` with a read transaction, which ends before the client waits. What it throws becomes the reply.
template <class Look>
std::optional<Bytes> look_into(DB& db, unsigned database, Look look) try {
  const ReadResult txn = detail::Host(db).read();
  if (!txn) return error_reply(text_of(txn.error()));
  Space space(*txn, database);
  std::optional<Bytes> reply = look(space, *txn);
  return txn->error() ? error_reply(text_of(*txn->error())) : reply;
} catch (const Refusal& refusal) {
  return error_reply(refusal.text);
} catch (const std::exception& thrown) {
  return error_reply(std::string("ERR ") + thrown.what());
}

/// Requires: the command will write nothing.
Bytes run_locally(const Command& command, const Words& words, Space& space, const ReadTxn& txn) {
  Writer out;
  const Args args(std::span<const std::string_view>(words).subspan(1));
  Call call{.space = space, .args = args, .out = out, .read = &txn};
  run(command, call);
  return out.take();
}

/// Sets `wait`. Returns the reply to the command, or nullopt if that needs a log entry.
std::optional<Bytes> first_look(DB& db, unsigned database, const Command& command, const Words& words,
                                std::optional<Wait>& wait) {
  return look_into(db, database, [&](Space& space, const ReadTxn& txn) -> std::optional<Bytes> {
    Space stored(txn, database);
    stored.ignore_expiry();
    for (const std::string_view key : wait.emplace(command, words, stored).keys()) {
      if ((space.find(key) && command.kind >= Command::writes) || space.met_due()) return std::nullopt;
    }
    return run_locally(command, words, space, txn);
  });
}

void look_after_first_attempt(DB& db, unsigned database, Wait& wait) {
  look_into(db, database, [&](Space& space, const ReadTxn&) -> std::optional<Bytes> {
    space.ignore_expiry();
    wait.forget_removed_streams(space);
    return std::nullopt;
  });
}

/// Returns the reply to a client that was woken, or nullopt if `attempt` must run in a log entry.
std::optional<Bytes> next_look(DB& db, unsigned database, const Command& command, const Wait& wait,
                               const Wait::IsFirst& is_first, std::vector<std::string>& attempt) {
  return look_into(db, database, [&](Space& space, const ReadTxn& txn) -> std::optional<Bytes> {
    space.ignore_expiry();
    attempt = wait.attempt(space, is_first);
    if (attempt.empty()) return Bytes(no_list);
    if (command.kind >= Command::writes) return std::nullopt;
    return run_locally(command, Words(attempt.begin(), attempt.end()), space, txn);
  });
}

/// The rows whose changes concern a client that waits.
Waiters::Rows rows_to_watch(DB& db, unsigned database, const Wait& wait) {
  Waiters::Rows rows{{std::string(databases_row), std::string(meta_table)}};
  if (const ReadResult txn = detail::Host(db).read()) {
    const Space space(*txn, database);
    for (const std::string_view key : wait.keys()) rows.emplace_back(Space::row_name(key), space.table_name());
  }
  return rows;
}

/// Whether the reply says that there was nothing to take.
bool is_nothing(const Bytes& replies) {
  return replies == no_list || replies == "2$-1\r\n";
}

}  // namespace

void Blocked::unblock(bool fails) {
  if (!waiting_) return;
  unblocked_ = fails;
  connection_.wake();
}

void Blocked::set_waiting(bool waiting) {
  listing_.activity().waits = waiting_ = waiting;
  connection_.set_held_back(waiting);
}

asio::awaitable<Bytes> Blocked::run_attempt(const Command& command, const Words& words) {
  if (const auto why = runner_.refuse_writes()) co_return error_reply(text_of(*why));
  Result<Bytes> reply = co_await runner_.run_one(command, words);
  co_return reply ? std::move(*reply) : error_reply(text_of(reply.error()));
}

asio::awaitable<void> Blocked::run(const Command& command, const Words& words) {
  std::optional<Wait> wait;
  std::optional<Bytes> reply;
  // A log entry needs no barrier before it, but a reply from the local database does.
  if (command.kind < Command::writes || first_look(server_.db, runner_.database(), command, words, wait)) {
    if (command.kind >= Command::writes) connection_.listen();
    const Result<Index> reached = co_await async_barrier(server_.db, asio::use_awaitable);
    if (!sign_in_.may_still_run(words)) co_return connection_.refuse(rights_lost);
    reply = reached ? first_look(server_.db, runner_.database(), command, words, wait)
                    : error_reply(text_of(reached.error()));
    // The barrier may have lasted for a whole election. A client that has left must not take what has arrived since.
    if (!reply && connection_.has_ended() && command.kind >= Command::writes) {
      connection_.close();
      co_return;
    }
  }
  if (!reply) {
    reply = co_await run_attempt(command, words);
    is_nothing(*reply) ? look_after_first_attempt(server_.db, runner_.database(), *wait) : runner_.note_written(words);
    if (runner_.has_written()) co_await runner_.let_waiters_go_first();
  }
  if (is_nothing(*reply)) {
    connection_.send();  // the replies to earlier commands
    note_state_();
    unblocked_.reset();
    set_waiting(true);
    connection_.listen();
    reply = co_await wait_for(command, words, *wait);
    set_waiting(false);
    connection_.close_if_ended();  // its later commands must not take what nobody would receive
  }
  connection_.append(*reply);
}

asio::awaitable<Bytes> Blocked::wait_for(const Command& command, const Words& asked, const Wait& wait) {
  Waiters& waiters = server_.waiters;
  const Time deadline = deadline_of(wait.timeout_ms());
  Waiters::Rows rows = rows_to_watch(server_.db, runner_.database(), wait);
  // Each key has a queue and a subscription, with several copies of its name.
  std::size_t bytes = 0;
  for (const Waiters::RowName& row : rows) bytes += 4 * indexed_bytes(row.first) + wait.rivalry().size();
  connection_.mailbox()->hold(Held::awaited_keys, bytes);
  if (connection_.mailbox()->is_expelled()) co_return Bytes(no_list);
  std::uint64_t id = waiters.add(rows, wait.rivalry(), connection_.waker());
  ++server_.blocked;
  std::vector<std::string> attempt;
  std::optional<Bytes> reply(no_list);
  while (is_nothing(*reply) && connection_.is_open() && !connection_.has_ended() && !unblocked_ &&
         std::chrono::steady_clock::now() < deadline) {
    // After an attempt in vain, another key may still have something.
    if (attempt.empty() && !waiters.take_turn(id)) {
      connection_.set_between_commands(command.kind >= Command::writes);  // see deliver_messages()
      connection_.send();
      co_await connection_.sleep_until(deadline);
      connection_.set_between_commands(false);
      continue;
    }
    if (!sign_in_.may_still_run(asked)) {
      reply = error_reply("NOPERM the rights of this user have changed while it waited. The command took no effect");
      break;
    }
    if (Waiters::Rows now = rows_to_watch(server_.db, runner_.database(), wait); now != rows) {
      waiters.remove(id);
      rows = std::move(now);
      id = waiters.add(rows, wait.rivalry(), connection_.waker());
    }
    // The first row is not that of a key. The others are missing if the database could not be read.
    const auto is_first = [&](std::size_t key) {
      return key + 1 >= rows.size() || waiters.is_first(id, rows[key + 1]);
    };
    reply = next_look(server_.db, runner_.database(), command, wait, is_first, attempt);
    const Words words(attempt.begin(), attempt.end());
    if (!reply) reply = co_await run_attempt(command, words);
  }
  --server_.blocked;
  Words written;
  add_written_keys(Words(attempt.begin(), attempt.end()), written);
  waiters.remove(id, written);
  connection_.mailbox()->hold(Held::awaited_keys, 0);
  if (!is_nothing(*reply)) co_return std::move(*reply);  // also if the client was unblocked at the same time
  co_return unblocked_.value_or(false) ? error_reply("UNBLOCKED client unblocked via CLIENT UNBLOCK") : Bytes(no_list);
}

asio::awaitable<void> Blocked::wait_while_paused(bool writes) {
  if (server_.paused_until(writes) <= Clock::now()) co_return;
  ++server_.blocked;
  connection_.listen();
  connection_.set_held_back(true);
  connection_.set_between_commands(true);
  connection_.send();
  while (connection_.is_open() && !connection_.has_ended() && server_.paused_until(writes) > Clock::now())
    co_await connection_.sleep_until(server_.paused_until(writes));
  connection_.set_held_back(false);
  connection_.set_between_commands(false);
  --server_.blocked;
  connection_.close_if_ended();
}

}  // namespace flotilla::redis

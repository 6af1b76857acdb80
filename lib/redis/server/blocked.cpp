// Clients that wait while there is nothing for them: see wait.hpp.
#include "redis/server/session.hpp"
#include "redis/shared/wait.hpp"
#include "redis/table/catalogue.hpp"

namespace flotilla::redis {
namespace {

using Time = std::chrono::steady_clock::time_point;

constexpr std::string_view no_list = "2*-1\r\n";
/// How long the reply to a write is held back at most, if waiting clients cannot be served.
constexpr std::chrono::seconds precedence_max{1};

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
  const ReadResult txn = db.read();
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
  if (const ReadResult txn = db.read()) {
    const Space space(*txn, database);
    for (const std::string_view key : wait.keys()) rows.emplace_back(Space::row_name(key), space.table_name());
  }
  return rows;
}

void add_written_keys(std::span<const std::string_view> words, Words& keys) {
  for (const KeyUse& key : keys_of(words)) {
    if (key.writes()) keys.push_back(words[key.position]);
  }
}

/// Whether the reply says that there was nothing to take.
bool is_nothing(const Bytes& replies) {
  return replies == no_list || replies == "2$-1\r\n";
}

}  // namespace

asio::awaitable<void> Session::sleep_until(Time time) {
  boost::system::error_code error;
  auto token = asio::redirect_error(asio::use_awaitable, error);
  wake_.expires_at(time);
  co_await wake_.async_wait(token);
}

/// Reads in the background, to notice that the client leaves, and so that it can finish what it sends.
void Session::listen() {
  if (ended_ || std::exchange(listening_, true)) return;
  client_.stream().async_read(65536, [weak = weak_from_this()](const Result<Bytes>& bytes) {
    const auto self = weak.lock();
    if (!self) return;
    self->listening_ = false;
    if (!bytes || bytes->empty()) {
      self->ended_ = true;
    } else {
      self->arrived_ += *bytes;
      self->count_input();
      // Redis keeps up to 1 GB for a client that does not read its replies.
      constexpr std::size_t kept_max = std::size_t{64} << 20;
      if ((self->sending_ || self->waiting_ || self->paused_) && self->arrived_.size() < kept_max) self->listen();
    }
    self->wake_.cancel();
  });
}

void Session::unblock(bool fails) {
  if (!waiting_) return;
  unblocked_ = fails;
  wake_.cancel();
}

/// Returns a function that ends sleep_until(). Any thread may call it.
Waiters::Wake Session::alarm() {
  return [weak = weak_from_this(), executor = client_.get_executor()] {
    if (weak.expired()) return;  // the executor may be gone, too
    asio::post(executor, [weak] {
      if (const auto self = weak.lock()) self->wake_.cancel();
    });
  };
}

asio::awaitable<Result<Bytes>> Session::run_one(const Command& command, std::span<const std::string_view> words) {
  Entry entry(database_);
  entry.add(words);
  Result<Bytes> reply = co_await run_entry(entry, command.entry);
  if (!reply && reply.error() == Errc::map_full && adds_nothing(command, words))
    reply = co_await run_entry(entry, removing_entry);
  co_return reply;
}

asio::awaitable<Bytes> Session::run_attempt(const Command& command, const Words& words) {
  if (const auto why = refuse_writes()) co_return error_reply(text_of(*why));
  Result<Bytes> reply = co_await run_one(command, words);
  co_return reply ? std::move(*reply) : error_reply(text_of(reply.error()));
}

asio::awaitable<void> Session::run_blocking(const Command& command, const Words& words) {
  std::optional<Wait> wait;
  std::optional<Bytes> reply;
  // A log entry needs no barrier before it, but a reply from the local database does.
  if (command.kind < Command::writes || first_look(db_, database_, command, words, wait)) {
    if (command.kind >= Command::writes) listen();
    const Result<Index> reached = co_await async_barrier(db_, asio::use_awaitable);
    if (!may_still_run(words)) co_return refuse(rights_lost);
    reply = reached ? first_look(db_, database_, command, words, wait) : error_reply(text_of(reached.error()));
    // The barrier may have lasted for a whole election. A client that has left must not take what has arrived since.
    if (!reply && ended_ && command.kind >= Command::writes) {
      open_ = false;
      co_return;
    }
  }
  if (!reply) {
    reply = co_await run_attempt(command, words);
    is_nothing(*reply) ? look_after_first_attempt(db_, database_, *wait) : note_written(words);
    if (!written_.empty()) co_await let_waiters_go_first();
  }
  if (is_nothing(*reply)) {
    send();  // the replies to earlier commands
    note_state();
    unblocked_.reset();
    activity_->waits = waiting_ = true;
    listen();
    reply = co_await wait_for(command, words, *wait);
    activity_->waits = waiting_ = false;
    open_ = open_ && !ended_;  // its later commands must not take what nobody would receive
  }
  append(*reply);
}

asio::awaitable<Bytes> Session::wait_for(const Command& command, const Words& asked, const Wait& wait) {
  Waiters& waiters = server_->waiters;
  const Time deadline = deadline_of(wait.timeout_ms());
  Waiters::Rows rows = rows_to_watch(db_, database_, wait);
  // Each key has a queue and a subscription, with several copies of its name.
  std::size_t bytes = 0;
  for (const Waiters::RowName& row : rows) bytes += 4 * indexed_bytes(row.first) + wait.rivalry().size();
  mailbox_->hold(Held::awaited_keys, bytes);
  if (mailbox_->is_expelled()) co_return Bytes(no_list);
  std::uint64_t id = waiters.add(rows, wait.rivalry(), alarm());
  ++server_->blocked;
  std::vector<std::string> attempt;
  std::optional<Bytes> reply(no_list);
  while (is_nothing(*reply) && open_ && !ended_ && !unblocked_ && std::chrono::steady_clock::now() < deadline) {
    // After an attempt in vain, another key may still have something.
    if (attempt.empty() && !waiters.take_turn(id)) {
      resting_ = command.kind >= Command::writes;  // see take_mail()
      send();
      co_await sleep_until(deadline);
      resting_ = false;
      continue;
    }
    if (!may_still_run(asked)) {
      reply = error_reply("NOPERM the rights of this user have changed while it waited. The command took no effect");
      break;
    }
    if (Waiters::Rows now = rows_to_watch(db_, database_, wait); now != rows) {
      waiters.remove(id);
      rows = std::move(now);
      id = waiters.add(rows, wait.rivalry(), alarm());
    }
    // The first row is not that of a key. The others are missing if the database could not be read.
    const auto is_first = [&](std::size_t key) {
      return key + 1 >= rows.size() || waiters.is_first(id, rows[key + 1]);
    };
    reply = next_look(db_, database_, command, wait, is_first, attempt);
    const Words words(attempt.begin(), attempt.end());
    if (!reply) reply = co_await run_attempt(command, words);
  }
  --server_->blocked;
  Words written;
  add_written_keys(Words(attempt.begin(), attempt.end()), written);
  waiters.remove(id, written);
  mailbox_->hold(Held::awaited_keys, 0);
  if (!is_nothing(*reply)) co_return std::move(*reply);  // also if the client was unblocked at the same time
  co_return unblocked_.value_or(false) ? error_reply("UNBLOCKED client unblocked via CLIENT UNBLOCK") : Bytes(no_list);
}

void Session::note_written(std::span<const std::string_view> words) {
  if (server_->blocked > 0) add_written_keys(words, written_);
}

/// In Redis, waiting clients have their elements before the client that added them can do anything else.
asio::awaitable<void> Session::let_waiters_go_first() {
  std::shared_ptr<void> writer(this, [wake = alarm()](void*) { wake(); });
  const std::weak_ptr<void> held = writer;
  server_->waiters.serve(written_, std::move(writer));
  written_.clear();
  const Time deadline = std::chrono::steady_clock::now() + precedence_max;
  while (!held.expired() && std::chrono::steady_clock::now() < deadline) co_await sleep_until(deadline);
}

}  // namespace flotilla::redis

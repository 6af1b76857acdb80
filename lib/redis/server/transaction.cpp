// MULTI, EXEC, WATCH.
#include "redis/server/transaction.hpp"
#include "flotilla/detail/host.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"

namespace flotilla::redis {

namespace {

/// A log entry is smaller by default (Options::entry_bytes_max).
constexpr std::size_t transaction_bytes_max = std::size_t{64} << 20;
/// The limits of a log entry do not cover the commands for the connection or the member.
constexpr std::size_t own_commands_max = 1024;
/// Every member repeats the checks of the user's patterns when it applies the transaction.
constexpr std::uint64_t rights_steps_max = 128'000'000;

/// Returns the keys of WATCH that have expired by this member's clock, which may be ahead.
std::vector<Watched> due_keys(DB& db, unsigned database, const Words& words) {
  std::vector<Watched> due;
  const ReadResult txn = detail::Host(db).read();
  if (!txn) return due;
  Space space(*txn, database);
  for (const std::string_view key : std::span(words).subspan(1)) {
    if (!space.find(key) && space.last_change(key) != 0) due.push_back({database, std::string(key)});
  }
  return due;
}

}  // namespace

bool Transaction::may_write() const {
  return std::any_of(commands_.begin(), commands_.end(),
                     [this](const auto& one) { return server_.may_write(Words(one.begin(), one.end())); });
}

void Transaction::queue(const Words& words) {
  const Command* const command = server_.table->find(words[0]);
  if (command != nullptr && command->entry == no_entry) {
    aborted_ = true;
    return connection_.refuse(fmt::format(
        "ERR '{}' runs only on this member, but a transaction runs on all. Call it outside of MULTI", command->name));
  }
  const bool is_special = command != nullptr && command->entry != common_entry;
  if (is_special && queued_.entry != common_entry && queued_.entry != command->entry) {
    aborted_ = true;
    return connection_.refuse(
        "ERR a transaction can have only one kind of the application's own commands, or else scripts; add a command "
        "that does the work of both");
  }
  if (command == nullptr && (find_session_command(words[0])->when & session_rows::at_exec) == 0)
    return reject("ERR Command not allowed inside a transaction");
  if (command == nullptr && ++queued_.own_commands > own_commands_max) {
    return reject(
        fmt::format("ERR a transaction has at most {} server commands, such as INFO or ACL. Send them outside of MULTI",
                    own_commands_max));
  }
  if (is_special) queued_.entry = command->entry;
  std::size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  queued_.bytes += bytes;
  if (queued_.bytes > transaction_bytes_max) {
    aborted_ = true;
    forget_queued();
    return connection_.refuse(fmt::format("ERR a transaction has at most {} MiB", transaction_bytes_max >> 20));
  }
  commands_.emplace_back(words.begin(), words.end());
  connection_.mailbox()->hold_more(Held::transaction, bytes + (words.size() + 2) * sizeof(std::string));
  connection_.status("QUEUED");
}

void Transaction::reject(std::string_view why) {
  listing_.count_rejection();
  aborted_ = true;
  connection_.refuse(why);
}

Transaction::Taken Transaction::take() {
  if (!open_) throw Refusal{"ERR EXEC without MULTI"};
  const bool spoilt = aborted_;
  Taken taken{std::exchange(commands_, {}), {}};
  for (const auto& [key, modified] : watched_) taken.watched.push_back({key.first, key.second, modified});
  end();
  if (spoilt) throw Refusal{"EXECABORT Transaction discarded because of previous errors."};
  return taken;
}

void Transaction::end() {
  open_ = false;
  aborted_ = false;
  forget_queued();
  forget_watched();
}

void Transaction::forget_queued() {
  commands_.clear();
  commands_.shrink_to_fit();
  queued_ = {};
  connection_.mailbox()->hold(Held::transaction, 0);
}

void Transaction::watch(unsigned database, std::string_view key, std::uint64_t last_change) {
  if (watched_.try_emplace({database, std::string(key)}, last_change).second)
    connection_.mailbox()->hold_more(Held::watches, indexed_bytes(key));
}

void Transaction::forget_watched() {
  watched_.clear();
  connection_.mailbox()->hold(Held::watches, 0);
}

void handlers::multi(Session& session, const Words&, Writer& out) {
  if (session.transaction.is_open()) {
    out.error("ERR MULTI calls can not be nested");
  } else {
    session.transaction.begin();
    out.status("OK");
  }
}

void handlers::discard(Session& session, const Words&, Writer& out) {
  if (!session.transaction.is_open()) {
    out.error("ERR DISCARD without MULTI");
  } else {
    session.transaction.end();
    out.status("OK");
  }
}

static asio::awaitable<void> run_transaction(Session& session, const std::vector<Words>& commands,
                                             std::span<const Watched> watched) {
  const auto writes = [&session](const Words& one) { return session.server->may_write(one); };
  const bool is_risky = session.server->unable() && std::any_of(commands.begin(), commands.end(), writes);
  if (const auto why = is_risky ? session.runner.refuse_writes() : std::nullopt)
    co_return session.connection.refuse(text_of(*why));
  Entry entry(session.runner.database(), watched);
  std::string_view entry_command = common_entry;
  for (const Words& words : commands) {
    const Command* const command = session.server->table->find(words[0]);
    // CLIENT runs after the other commands, but their keys are announced now.
    if (is(words[0], "CLIENT") && is(words[1], "CACHING")) session.tracker.expect_caching();
    if (command == nullptr) continue;
    session.runner.announce(words);
    entry.add(words);
    if (command->entry != common_entry) entry_command = command->entry;
  }
  const Clock::time_point begin = Clock::now();
  const Result<Bytes> replies = co_await session.runner.run_entry(entry, entry_command);
  if (!replies) co_return session.connection.refuse(text_of(replies.error()));
  std::string_view rest = std::string_view(*replies).substr(1);
  if (rest == "*-1\r\n" || rest.starts_with('-'))
    co_return session.connection.append(*replies);  // a watched key or the user has changed
  const Clock::duration time = Clock::now() - begin;
  rest.remove_prefix(rest.find('\n') + 1);
  Writer head;
  head.array(commands.size());
  session.connection.append(head);
  // Commands about this connection or this member run after the others, but have their replies in their places.
  for (const Words& words : commands) {
    if (const Command* const command = session.server->table->find(words[0])) {
      session.runner.finish(*command, words, time / entry.size(), replies->front(), take_replies(rest, 1));
      if (command->name == "select" && !session.connection.has_failed())
        session.runner.select(static_cast<unsigned>(integer_of(words[1]).value()));
    } else if (!session.connection.mailbox()->is_expelled() && session.sign_in.may_still_run(words)) {
      co_await session.run_own(*find_session_command(words[0]), words);
    } else {
      session.connection.refuse(rights_lost);
    }
  }
  session.connection.forget_failure();
  for (const Words& words : commands) session.runner.note_written(words);
  if (session.runner.has_written()) co_await session.runner.let_waiters_go_first();
}

asio::awaitable<void> handlers::exec(Session& session, const Words&) {
  const Transaction::Taken taken = session.transaction.take();
  const User* const rights = session.sign_in.rights();
  std::vector<Words> commands;
  Matcher matcher(rights_steps_max);
  for (const auto& command : taken.commands) {
    commands.emplace_back(command.begin(), command.end());
    const bool denied = rights != nullptr && rights->objection(commands.back(), *session.server->table, matcher);
    if (matcher.steps() > rights_steps_max)
      throw Refusal{
          "ERR the patterns of this user take too long to match. The transaction took no effect; do it in smaller "
          "parts"};
    if (denied) throw Refusal{std::string(rights_lost_since_multi)};
  }
  session.transaction.set_running(true);
  co_await run_transaction(session, commands, taken.watched);
  session.transaction.set_running(false);
}

asio::awaitable<void> handlers::watch(Session& session, const Words& words) {
  if (session.transaction.is_open()) {
    session.connection.refuse("ERR WATCH inside MULTI is not allowed");
    co_return;
  }
  const Result<Index> reached = co_await async_barrier(session.server->db, asio::use_awaitable);
  if (const std::vector<Watched> due = due_keys(session.server->db, session.runner.database(), words);
      reached && !due.empty()) {
    // An empty transaction removes those that have expired in the log's time. If it fails, EXEC may find them changed.
    const Entry entry(session.runner.database(), due);
    [[maybe_unused]] const Result<Bytes> settled = co_await session.runner.run_entry(entry, removing_entry);
  }
  const ReadResult txn = detail::Host(session.server->db).read();
  if (!reached || !txn) {
    session.connection.refuse(text_of(reached ? txn.error() : reached.error()));
    co_return;
  }
  session.sign_in.require_rights(words);
  Space space(*txn, session.runner.database());
  for (std::size_t i = 1; i < words.size(); ++i)
    session.transaction.watch(session.runner.database(), words[i], space.last_change(words[i]));
  require_intact(*txn);
  session.connection.status("OK");
}

void handlers::unwatch(Session& session, const Words&, Writer& out) {
  session.transaction.forget_watched();
  out.status("OK");
}

}  // namespace flotilla::redis

// MULTI, EXEC, WATCH.
#include <algorithm>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/session.hpp"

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
  const ReadResult txn = db.read();
  if (!txn) return due;
  Space space(*txn, database);
  for (const std::string_view key : std::span(words).subspan(1)) {
    if (!space.find(key) && space.last_change(key) != 0) due.push_back({database, std::string(key)});
  }
  return due;
}

}  // namespace

const Session::Own* Session::find_own(std::string_view name) {
  const auto at = own_commands().find(lower(name));
  return at == own_commands().end() ? nullptr : &at->second;
}

/// Keeps a command for EXEC. It has passed check().
void Session::queue(const Words& words) {
  const Command* const command = server_->table->find(words[0]);
  if (command != nullptr && command->entry == no_entry) {
    spoilt_ = true;
    return refuse(fmt::format(
        "ERR '{}' runs only on this member, but a transaction runs on all. Call it outside of MULTI", command->name));
  }
  const bool is_special = command != nullptr && command->entry != common_entry;
  if (is_special && queued_.entry != common_entry && queued_.entry != command->entry) {
    spoilt_ = true;
    return refuse(
        "ERR a transaction can have only one kind of the application's own commands, or else scripts; add a command "
        "that does the work of both");
  }
  if (command == nullptr && (find_own(words[0])->when & Own::at_exec) == 0)
    return reject(words, "ERR Command not allowed inside a transaction");
  if (command == nullptr && ++queued_.own_commands > own_commands_max) {
    return reject(
        words,
        fmt::format("ERR a transaction has at most {} server commands, such as INFO or ACL. Send them outside of MULTI",
                    own_commands_max));
  }
  if (is_special) queued_.entry = command->entry;
  std::size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  queued_.bytes += bytes;
  if (queued_.bytes > transaction_bytes_max) {
    spoilt_ = true;
    forget_queued();
    return refuse(fmt::format("ERR a transaction has at most {} MiB", transaction_bytes_max >> 20));
  }
  transaction_.emplace_back(words.begin(), words.end());
  mailbox_->hold_more(Held::transaction, bytes + (words.size() + 2) * sizeof(std::string));
  status("QUEUED");
}

void Session::end_transaction() {
  in_transaction_ = false;
  spoilt_ = false;
  forget_queued();
  forget_watched();
}

void Session::forget_queued() {
  transaction_.clear();
  transaction_.shrink_to_fit();
  queued_ = {};
  mailbox_->hold(Held::transaction, 0);
}

void Session::forget_watched() {
  watched_.clear();
  mailbox_->hold(Held::watches, 0);
}

void Session::multi(const Words&, Writer& out) {
  if (in_transaction_) {
    out.error("ERR MULTI calls can not be nested");
  } else {
    in_transaction_ = true;
    out.status("OK");
  }
}

void Session::discard(const Words&, Writer& out) {
  if (!in_transaction_) {
    out.error("ERR DISCARD without MULTI");
  } else {
    end_transaction();
    out.status("OK");
  }
}

asio::awaitable<void> Session::exec(const Words&) {
  if (!in_transaction_) throw Refusal{"ERR EXEC without MULTI"};
  const bool spoilt = spoilt_;
  const auto queued = std::exchange(transaction_, {});
  std::vector<Watched> watched;
  for (const auto& [key, modified] : watched_) watched.push_back({key.first, key.second, modified});
  end_transaction();
  if (spoilt) throw Refusal{"EXECABORT Transaction discarded because of previous errors."};
  std::vector<Words> commands;
  Matcher matcher(rights_steps_max);
  for (const auto& command : queued) {
    commands.emplace_back(command.begin(), command.end());
    const bool denied = user_ && user_->rights.objection(commands.back(), *server_->table, matcher);
    if (matcher.steps() > rights_steps_max)
      throw Refusal{
          "ERR the patterns of this user take too long to match. The transaction took no effect; do it in smaller "
          "parts"};
    if (denied) throw Refusal{std::string(rights_lost_since_multi)};
  }
  in_exec_ = true;
  co_await run_transaction(commands, watched);
  in_exec_ = false;
}

asio::awaitable<void> Session::run_transaction(const std::vector<Words>& commands, std::span<const Watched> watched) {
  const auto writes = [this](const Words& one) { return may_write(one); };
  const bool is_risky = server_->unable() && std::any_of(commands.begin(), commands.end(), writes);
  if (const auto why = is_risky ? refuse_writes() : std::nullopt) co_return refuse(text_of(*why));
  Entry entry(database_, watched);
  std::string_view entry_command = common_entry;
  for (const Words& words : commands) {
    const Command* const command = server_->table->find(words[0]);
    // CLIENT runs after the other commands, but their keys are announced now.
    if (is(words[0], "CLIENT") && is(words[1], "CACHING") && tracking_ && tracking_->mode == TrackingOptions::opt_in)
      caching_ = true;
    if (command == nullptr) continue;
    announce(words);
    entry.add(words);
    if (command->entry != common_entry) entry_command = command->entry;
  }
  const Clock::time_point begin = Clock::now();
  const Result<Bytes> replies = co_await run_entry(entry, entry_command);
  if (!replies) co_return refuse(text_of(replies.error()));
  std::string_view rest = std::string_view(*replies).substr(1);
  if (rest == "*-1\r\n" || rest.starts_with('-')) co_return append(*replies);  // a watched key or the user has changed
  const Clock::duration time = Clock::now() - begin;
  rest.remove_prefix(rest.find('\n') + 1);
  Writer head;
  head.array(commands.size());
  append(head);
  // Commands about this connection or this member run after the others, but have their replies in their places.
  for (const Words& words : commands) {
    if (const Command* const command = server_->table->find(words[0])) {
      finish(*command, words, time / entry.size(), replies->front(), take_replies(rest, 1));
      if (command->name == "select" && !failed_) database_ = static_cast<unsigned>(integer_of(words[1]).value());
    } else if (!mailbox_->is_expelled() && may_still_run(words)) {
      co_await run_own(*find_own(words[0]), words);
    } else {
      refuse(rights_lost);
    }
  }
  failed_ = false;
  for (const Words& words : commands) note_written(words);
  if (!written_.empty()) co_await let_waiters_go_first();
}

asio::awaitable<void> Session::watch(const Words& words) {
  if (in_transaction_) {
    refuse("ERR WATCH inside MULTI is not allowed");
    co_return;
  }
  const Result<Index> reached = co_await async_barrier(db_, asio::use_awaitable);
  if (const std::vector<Watched> due = due_keys(db_, database_, words); reached && !due.empty()) {
    // An empty transaction removes those that have expired in the log's time. If it fails, EXEC may find them changed.
    const Entry entry(database_, due);
    [[maybe_unused]] const Result<Bytes> settled = co_await run_entry(entry, removing_entry);
  }
  const ReadResult txn = db_.read();
  if (!reached || !txn) {
    refuse(text_of(reached ? txn.error() : reached.error()));
    co_return;
  }
  require_rights(words);
  Space space(*txn, database_);
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (watched_.try_emplace({database_, std::string(words[i])}, space.last_change(words[i])).second)
      mailbox_->hold_more(Held::watches, indexed_bytes(words[i]));
  }
  status("OK");
}

void Session::unwatch(const Words&, Writer& out) {
  forget_watched();
  out.status("OK");
}

}  // namespace flotilla::redis

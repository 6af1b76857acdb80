// MULTI, EXEC, WATCH.
#include <algorithm>

#include <fmt/format.h>

#include "redis/session.hpp"
#include "redis/text.hpp"

namespace flotilla::redis {

namespace {

/// A log entry is smaller by default (Options::entry_bytes_max).
constexpr std::size_t transaction_bytes_max = std::size_t{64} << 20;

}  // namespace

const Session::Own* Session::find_own(std::string_view name) {
  const auto at = own_commands().find(lower(name));
  return at == own_commands().end() ? nullptr : &at->second;
}

/// Keeps a command for EXEC.
void Session::queue(const Words& words) {
  const Command* const command = server_->table->find(words[0]);
  const Own* const own = find_own(words[0]);
  const auto is_another = [&](const std::vector<std::string>& other) {
    const Command* const queued = server_->table->find(other[0]);
    return queued != nullptr && queued->entry != common_entry && queued->entry != command->entry;
  };
  if (command != nullptr && command->entry != common_entry &&
      std::any_of(transaction_.begin(), transaction_.end(), is_another)) {
    spoilt_ = true;
    return refuse(
        "ERR a transaction can have only one kind of the application's own commands; add one that does the work of "
        "both");
  }
  const bool known = command != nullptr || (own != nullptr && (own->when & Own::at_exec) != 0);
  queued_bytes_ = transaction_.empty() ? 0 : queued_bytes_;
  for (const std::string_view word : words) queued_bytes_ += word.size();
  if (queued_bytes_ > transaction_bytes_max) {
    spoilt_ = true;
    transaction_.clear();
    return refuse(fmt::format("ERR a transaction has at most {} MiB", transaction_bytes_max >> 20));
  }
  if (known && (command != nullptr ? command->accepts(words.size()) : fits(words.size(), own->arity))) {
    transaction_.emplace_back(words.begin(), words.end());
    return status("QUEUED");
  }
  spoilt_ = true;
  if (known) {
    refuse(fmt::format("ERR wrong number of arguments for '{}' command", lower(words[0])));
  } else if (own != nullptr) {
    refuse("ERR Command not allowed inside a transaction");
  } else {
    refuse(fmt::format("ERR unknown command '{}', with args beginning with: ", words[0].substr(0, 128)));
  }
}

void Session::end_transaction() {
  in_transaction_ = false;
  spoilt_ = false;
  transaction_.clear();
  watched_.clear();
}

asio::awaitable<void> Session::multi(const Words&) {
  if (in_transaction_) {
    refuse("ERR MULTI calls can not be nested");
  } else {
    in_transaction_ = true;
    status("OK");
  }
  co_return;
}

asio::awaitable<void> Session::discard(const Words&) {
  if (!in_transaction_) {
    refuse("ERR DISCARD without MULTI");
  } else {
    end_transaction();
    status("OK");
  }
  co_return;
}

asio::awaitable<void> Session::exec(const Words&) {
  if (!in_transaction_) {
    refuse("ERR EXEC without MULTI");
    co_return;
  }
  const bool spoilt = spoilt_;
  const auto commands = std::exchange(transaction_, {});
  const auto watched = std::exchange(watched_, {});
  end_transaction();
  if (spoilt) {
    refuse("EXECABORT Transaction discarded because of previous errors.");
    co_return;
  }
  Entry entry(database_, watched);
  const auto runs_here = [this](const std::vector<std::string>& command) {
    return server_->table->find(command[0]) == nullptr;
  };
  std::string_view entry_command = common_entry;
  for (const auto& command : commands) {
    if (runs_here(command)) continue;
    entry.add(Words(command.begin(), command.end()));
    const std::string& needed = server_->table->find(command[0])->entry;
    if (needed != common_entry) entry_command = needed;
  }
  const Result<Bytes> replies = co_await run_entry(entry, entry_command);
  if (!replies) {
    refuse(text_of(replies.error()));
    co_return;
  }
  if (replies->ends_with("*-1\r\n") && replies->size() == 6) {  // a watched key has changed
    append(*replies);
    co_return;
  }
  for (const auto& command : commands) note_written(Words(command.begin(), command.end()));
  if (!written_.empty()) co_await let_waiters_go_first();
  // Commands about this connection or this member run after the others, but have their replies in their places.
  std::string_view rest = std::string_view(*replies).substr(1);
  rest.remove_prefix(rest.find('\n') + 1);
  out_ += fmt::format("*{}\r\n", commands.size());
  for (const auto& command : commands) {
    if (runs_here(command)) {
      const Words words(command.begin(), command.end());
      co_await (this->*find_own(words[0])->run)(words);
    } else {
      const std::string_view reply = take_replies(rest, 1);
      if (is(command[0], "PUBLISH")) {
        out_ += fmt::format(":{}\r\n", server_->channels.receivers(command[1]));
      } else {
        append(Bytes(1, (*replies)[0]).append(reply));
      }
    }
  }
  for (const auto& command : commands) {
    if (!is(command[0], "SELECT")) continue;
    const auto database = integer_of(command[1]);
    if (database && *database >= 0 && *database < databases_max) database_ = static_cast<unsigned>(*database);
  }
}

asio::awaitable<void> Session::watch(const Words& words) {
  if (in_transaction_) {
    refuse("ERR WATCH inside MULTI is not allowed");
    co_return;
  }
  const Result<Index> reached = co_await async_barrier(db_, asio::use_awaitable);
  const ReadResult txn = db_.read();
  if (!reached || !txn) {
    refuse(text_of(reached ? txn.error() : reached.error()));
    co_return;
  }
  Space space(*txn, database_);
  for (std::size_t i = 1; i < words.size(); ++i) {
    const bool known = std::any_of(watched_.begin(), watched_.end(), [&](const Watched& other) {
      return other.database == database_ && other.key == words[i];
    });
    if (known) continue;
    const auto row = space.find(words[i]);
    watched_.push_back({database_, std::string(words[i]), row ? row->modified : 0});
  }
  status("OK");
}

asio::awaitable<void> Session::unwatch(const Words&) {
  watched_.clear();
  status("OK");
  co_return;
}

}  // namespace flotilla::redis

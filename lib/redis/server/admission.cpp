// What happens before and after each command: checks, pauses, MONITOR, tracking and statistics.
#include <algorithm>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/session.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {
namespace {

[[noreturn]] void refuse_unknown_command(const Words& words) {
  std::string arguments;
  for (std::size_t i = 1; i < words.size() && arguments.size() < 128; ++i)
    arguments += fmt::format("'{}' ", words[i].substr(0, 128));
  refuse(fmt::format("ERR unknown command '{}', with args beginning with: {}", words[0].substr(0, 128), arguments));
}

}  // namespace

void Session::check(const Command* command, const Own* own, const Words& words) const {
  const std::string name = lower(words[0]);
  const unsigned when = own != nullptr ? own->when : Own::outside;
  if (!authenticated_ && (when & Own::for_strangers) == 0) throw Refusal{"NOAUTH Authentication required."};
  if (command == nullptr && own == nullptr) {
    if (server_->other_command(name) == nullptr) refuse_unknown_command(words);
    if (in_transaction_)
      throw Refusal{fmt::format("ERR '{}' is not a Redis command, so it cannot be used in MULTI", name)};
  } else if (!fits(words.size(), own != nullptr ? own->arity : command->arity)) {
    throw Refusal{fmt::format("ERR wrong number of arguments for '{}' command", name)};
  }
  if ((when & Own::has_subcommands) != 0 ||
      (in_transaction_ && words.size() > 1 && command != nullptr && !command->subcommands.empty()))
    subcommand_of(name, Args(std::span(words).subspan(1)));
  if (const auto objection = user_ ? user_->rights.objection(words, *server_->table) : std::nullopt)
    throw Refusal{"NOPERM " + *objection};
  if (only_listens() && name != "ping" && (when & Own::while_subscribed) == 0) {
    throw Refusal{
        fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                    "in this context",
                    name)};
  }
}

/// Refusals and empty commands take time, and strangers must not be able to keep a thread busy.
void Session::count_stranger() {
  constexpr unsigned stranger_commands_max = 64;
  stranger_commands_ = authenticated_ ? 0 : stranger_commands_ + 1;
  if (stranger_commands_ > stranger_commands_max) open_ = false;
}

/// Returns whether the command may run, given the user's current rights. If not, the client gets a refusal, or is
/// disconnected.
bool Session::admit(const Command* command, const Own* own, const Words& words) {
  if (!open_ || !refresh_user()) return false;
  count_stranger();
  try {
    check(command, own, words);
    return open_;
  } catch (const Refusal& refusal) {
    reject(words, refusal.text);
    return false;
  }
}

/// Returns an error if this follower is short of space. A write would take effect, but this member might never learn its
/// result.
std::optional<Error> Session::refuse_writes() {
  auto why = server_->unable();
  if (why) open_ = false;  // the client finds another member
  return why;
}

void Session::reject(const Words& words, const std::string& why) {
  caching_ = caching_ && in_transaction_;
  server_->counts.reject(activity_->command.load());
  spoilt_ = in_transaction_;
  if (!in_transaction_ || !is(words[0], "EXEC")) return refuse(why);
  end_transaction();
  refuse("EXECABORT Transaction discarded because of: " + why.substr(why.starts_with("ERR ") ? 4 : 0));
}

bool Session::may_write(const Words& words) const {
  if (is(words[0], "EXEC")) {
    return std::any_of(transaction_.begin(), transaction_.end(),
                       [this](const auto& one) { return may_write(Words(one.begin(), one.end())); });
  }
  const Command* const command = server_->table->find(words[0]);
  if (command == nullptr) return find_own(words[0]) == nullptr;
  // The manual of Redis counts PFCOUNT among the commands that a pause holds back.
  if (command->entry != scripts_entry) return command->kind >= Command::writes || command->name == "pfcount";
  const ReadResult txn = db_.read();
  return !txn || script_may_write(*txn, words);
}

asio::awaitable<void> Session::sit_out_pause(const Words& words) {
  const bool writes = may_write(words);
  if (server_->paused_until(writes) <= Clock::now()) co_return;
  ++server_->blocked;
  listen();
  paused_ = resting_ = true;
  send();
  while (open_ && !ended_ && server_->paused_until(writes) > Clock::now())
    co_await sleep_until(server_->paused_until(writes));
  paused_ = resting_ = false;
  --server_->blocked;
  open_ = open_ && !ended_;
}

void Session::announce(std::span<const std::string_view> words) {
  if (tracking_) track(words);
  if (!server_->channels.is_monitored()) return;
  if (const Description* const known = describe(words); known != nullptr && known->is_in("admin")) return;
  const auto now = std::chrono::time_point_cast<std::chrono::microseconds>(std::chrono::system_clock::now());
  server_->channels.show(monitor_line(now, database_, client_.stream().remote(), redacted(words)));
}

/// A script counts as a read of all keys that it declares, because it is not yet known what it will do.
void Session::track(std::span<const std::string_view> words) {
  const bool wanted = tracking_->mode == TrackingOptions::all_reads ||
                      tracking_->mode == (caching_ ? TrackingOptions::opt_in : TrackingOptions::opt_out);
  caching_ = caching_ && (in_exec_ || is(words[0], "MULTI") || is(words[0], "CLIENT"));
  const Description* const known = wanted ? describe(words) : nullptr;
  if (known == nullptr || !(known->is_in("read") || known->is_in("scripting"))) return;
  for (const KeyUse& key : keys_of(words)) server_->tracking.remember(id_, words[key.position]);
}

std::string Session::caller(std::string_view entry) const {
  const bool marked = tracking_ && tracking_->no_loop;
  const std::string mark = marked ? server_->tracking.mark_of(id_) : "";
  return Caller{user_id(), mark, server_->channels.is_monitored(), entry.starts_with("redis:")}.encode();
}

void Session::record(std::string_view name, std::span<const std::string_view> words, Clock::duration time,
                     bool failed) {
  server_->counts.count(name, time, failed);
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time);
  server_->latencies.add(microseconds);
  // The commands of a transaction are logged one by one.
  if (server_->slow_log.wants(microseconds) && name != "exec")
    server_->slow_log.add(words, microseconds, client_.stream().remote(), name_);
}

/// A log entry cannot know how many clients get a message, so their number is filled in here.
void Session::finish(const Command& command, std::span<const std::string_view> words, Clock::duration time, char form,
                     std::string_view reply) {
  const std::string_view name = command.name;
  record(name, words, time, reply.starts_with('-'));
  const bool publishes = (name == "publish" || name == "spublish") && command.entry == common_entry;
  if (reply.starts_with('-') || !publishes) return append(form, reply);
  Writer out;
  out.integer(static_cast<std::int64_t>(
      server_->channels.receivers(name == "publish" ? Channel::plain : Channel::shard, words[1])));
  append(out);
}

}  // namespace flotilla::redis

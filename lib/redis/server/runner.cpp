#include "redis/server/runner.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "redis/server/reading.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {
namespace {

/// The limits of a group, which is a run of commands that share a log entry or a read transaction.
constexpr std::size_t group_max = 256;
constexpr std::size_t group_bytes_max = std::size_t{256} << 10;
/// After reads that have taken so long, other clients of the thread get their turn.
constexpr std::chrono::milliseconds turn_time_max{10};
/// How long the reply to a write is held back at most, if waiting clients cannot be served.
constexpr std::chrono::seconds precedence_max{1};

Channel::Kind kind_of_publication(std::string_view command) {
  return is(command, "PUBLISH") ? Channel::plain : is(command, "SPUBLISH") ? Channel::shard : Channel::kinds;
}

/// A script does not count, because it may also read, and an invalidation must not reach the client before the value
/// that it invalidates.
bool only_writes(const Command& command) {
  return command.kind == Command::writes && command.entry != scripts_entry;
}

}  // namespace

bool Runner::group_takes(const Command* command) const {
  // The invalidations for a write go between its reply and the next one.
  if (command != nullptr && tracker_.is_on() && group_.writes() > 0 &&
      !(only_writes(group_.command(0)) && only_writes(*command)))
    return false;
  return command != nullptr && group_.size() < group_max && group_.bytes() < group_bytes_max && group_.takes(*command);
}

asio::awaitable<void> Runner::run_group() {
  if (group_.empty()) co_return;
  const bool wrote = group_.writes() > 0 && co_await run_writes();
  // After a successful write, the reads need no barrier: this member has applied everything that was acknowledged
  // before the client sent that write.
  if (group_.writes() < group_.size()) co_await run_reads(group_.writes(), group_.size(), wrote);
  if (tracker_.is_on() && group_.writes() > 0) subscriber_.deliver_messages();
  group_.clear();
  sign_in_.forget_change();
}

/// Runs the group's commands from `first` up to, but not including, `last`. With `seen`, this member is known to be
/// current, so no read barrier is needed.
asio::awaitable<void> Runner::run_reads(std::size_t first, std::size_t last, bool seen) {
  if (!seen && group_.reads() && server_.options.reads == Consistency::linearizable) {
    const Result<void> reached = co_await async_barrier(*shared_, connection_.executor());
    if (!reached) {
      for (std::size_t i = first; i < last; ++i) connection_.refuse(text_of(reached.error()));
      co_return;
    }
  }
  for (std::size_t next = first; next < last && !connection_.is_broken() && sign_in_.refresh_user();) {
    bool met_due = false;
    bool yields = false;
    bool is_long = false;
    if (const ReadResult txn = detail::Host(server_.db).read(); !txn) {
      connection_.refuse(text_of(txn.error()));
      ++next;
    } else {
      ShortReads reads(*txn, database_);
      Writer out;
      for (Clock::time_point begin = Clock::now(); next < last && !met_due && !yields && !connection_.is_full();
           ++next) {
        // The user's permissions may have changed while the group waited.
        if (const auto objection = sign_in_.rights_changed() ? sign_in_.objection(group_.words(next)) : std::nullopt) {
          connection_.refuse("NOPERM " + *objection);
          continue;
        }
        is_long = !reads.run(group_.command(next), group_.words(next),
                             {.table = *server_.table, .user = sign_in_.rights()}, out);
        if (is_long) {
          ++next;
          break;
        }
        // After an error, the transaction finds nothing. The next command gets a new one.
        if (txn->error()) {
          connection_.refuse(text_of(*txn->error()));
          ++next;
          break;
        }
        met_due = reads.met_due();
        const Clock::time_point end = Clock::now();
        turn_time_ += end - begin;
        yields = reads.is_used_up() || turn_time_ > turn_time_max;
        const std::string_view reply = out.view();
        if (!met_due) finish(group_.command(next), group_.words(next), end - begin, reply.front(), reply.substr(1));
        begin = end;
        out.cut(1);
      }
    }
    if (is_long) met_due = co_await run_long_read(group_.command(next - 1), group_.words(next - 1));
    if (connection_.is_full()) co_await connection_.finish_sending();
    if (yields) turn_time_ = {};
    if (yields) co_await connection_.sleep_until(Clock::now());
    // The read has met a key that has expired by the local clock. Only the log's time may decide that, so the command
    // runs again in a log entry.
    if (met_due) co_await run_alone(group_.command(next - 1), group_.words(next - 1));
  }
}

/// Returns true, and appends no reply, if the command has met a key that has expired by the local clock.
asio::awaitable<bool> Runner::run_long_read(const Command& command, std::span<const std::string_view> words) {
  const Clock::time_point begin = Clock::now();
  const Result<LongReply> read =
      co_await read_in_job(server_, connection_, command, words, database_, sign_in_.rights());
  if (!read) {
    connection_.refuse(text_of(read.error()));
  } else if (!read->met_due) {
    finish(command, words, Clock::now() - begin, read->reply.front(), std::string_view(read->reply).substr(1));
  }
  co_return read.has_value() && read->met_due;
}

/// Runs the group's writes in one log entry, and returns whether they took effect.
asio::awaitable<bool> Runner::run_writes() {
  if (const auto why = refuse_writes()) {
    for (std::size_t i = 0; i < group_.writes(); ++i) connection_.refuse(text_of(*why));
    co_return false;
  }
  const Clock::time_point begin = Clock::now();
  const std::string from = caller(group_.entry());
  ask_for_receivers();
  const Result<Bytes> replies = co_await async_write(*shared_, database_, from, group_, connection_.executor());
  if (has_incomplete_replies()) co_await complete_replies();
  if (replies) {
    for (std::size_t i = 0; i < group_.writes(); ++i) note_written(group_.words(i));
    if (!written_.empty()) co_await let_waiters_go_first();
    const Clock::duration each = (Clock::now() - begin) / group_.writes();
    std::string_view rest = std::string_view(*replies).substr(1);
    for (std::size_t i = 0; i < group_.writes(); ++i) {
      finish(group_.command(i), group_.words(i), each, replies->front(), take_replies(rest, 1));
      if (i == 0 && tracker_.is_on()) subscriber_.deliver_messages();
    }
  } else if (is_unknown(replies.error()) || is_temporary(replies.error()) || replies.error() == Errc::disk_full) {
    for (std::size_t i = 0; i < group_.writes(); ++i) connection_.refuse(text_of(replies.error()));
  } else {  // Nothing took effect. One of the commands may be the reason, perhaps one of another client.
    for (std::size_t i = 0; i < group_.writes(); ++i) {
      if (group_.command(i).kind < Command::writes) co_await run_reads(i, i + 1, false);
      if (group_.command(i).kind >= Command::writes) co_await run_alone(group_.command(i), group_.words(i));
    }
  }
  co_return replies.has_value();
}

asio::awaitable<void> Runner::run_alone(const Command& command, std::span<const std::string_view> words) {
  const Clock::time_point begin = Clock::now();
  const Result<Bytes> replies = co_await run_one(command, words);
  if (!replies) co_return connection_.refuse(text_of(replies.error()));
  finish(command, words, Clock::now() - begin, replies->front(), std::string_view(*replies).substr(1));
}

void Runner::ask_for_receivers() {
  if (announced_channels_.empty()) return;
  std::vector<Bytes> question{"receivers"};
  question.insert(question.end(), announced_channels_.begin(), announced_channels_.end());
  announced_channels_.clear();
  receivers_ = server_.peers(connection_.executor()).ask(question, connection_.mailbox());
}

/// Waits for the other members' counts of receivers, and for invalidations. A client may use its cache as soon as it
/// has the reply to its write, so the invalidation must be ready to be sent with that reply.
asio::awaitable<void> Runner::complete_replies() {
  if (const std::shared_ptr<PeerAnswers> poll = std::exchange(receivers_, nullptr)) {
    co_await subscriber_.await(*poll);
    receivers_elsewhere_ = std::move(poll->sum);
  }
  if (tracker_.is_on()) co_await subscriber_.catch_up(server_.tracking.feed());
}

void Runner::announce(std::span<const std::string_view> words) {
  tracker_.track(words, transaction_.is_running());
  if (const Channel::Kind kind = kind_of_publication(words[0]); kind != Channel::kinds && words.size() > 1)
    announced_channels_.insert(static_cast<char>(kind) + Bytes(words[1]));
  if (!server_.channels.is_monitored()) return;
  if (const Description* const known = describe(words); known != nullptr && known->is_in("admin")) return;
  const auto now = std::chrono::time_point_cast<std::chrono::microseconds>(std::chrono::system_clock::now());
  server_.channels.show(monitor_line(now, database_, connection_.stream().remote(), redacted(words)));
}

/// Returns an error if this follower is short of space. A write would take effect, but this member might never learn its
/// result.
std::optional<Error> Runner::refuse_writes() {
  auto why = server_.unable();
  if (why) connection_.close();  // the client finds another member
  return why;
}

asio::awaitable<Result<Bytes>> Runner::run_one(const Command& command, std::span<const std::string_view> words) {
  Entry entry(database_);
  entry.add(words);
  Result<Bytes> reply = co_await run_entry(entry, command.entry);
  if (!reply && reply.error() == Errc::map_full && adds_nothing(command, words))
    reply = co_await run_entry(entry, removing_entry);
  co_return reply;
}

asio::awaitable<Result<Bytes>> Runner::run_entry(const Entry& entry, std::string_view command) {
  const std::string from = caller(command);
  const Words arguments = entry.arguments(from);
  ask_for_receivers();
  Result<Bytes> result = co_await async_run(server_.db, command, arguments);
  if (result) result = whole_replies(server_.db, std::move(*result));
  if (has_incomplete_replies()) co_await complete_replies();
  co_return result;
}

std::string Runner::caller(std::string_view entry) const {
  const std::string mark = tracker_.mark();
  return Caller{sign_in_.user_id(), mark, server_.channels.is_monitored(), entry.starts_with("redis:")}.encode();
}

/// A log entry cannot know how many clients get a message, so their number is filled in here.
void Runner::finish(const Command& command, std::span<const std::string_view> words, Clock::duration time, char form,
                    std::string_view reply) {
  const std::string_view name = command.name;
  listing_.record(name, words, time, reply.starts_with('-'));
  const Channel::Kind kind = command.entry == common_entry ? kind_of_publication(name) : Channel::kinds;
  if (reply.starts_with('-') || kind == Channel::kinds) return connection_.append(form, reply);
  const auto elsewhere = receivers_elsewhere_.find(static_cast<char>(kind) + Bytes(words[1]));
  Writer out;
  out.integer(static_cast<std::int64_t>(server_.channels.receivers(kind, words[1]) +
                                        (elsewhere == receivers_elsewhere_.end() ? 0 : elsewhere->second)));
  connection_.append(out);
}

void add_written_keys(std::span<const std::string_view> words, Words& keys) {
  for (const KeyUse& key : keys_of(words)) {
    if (key.writes()) keys.push_back(words[key.position]);
  }
}

void Runner::note_written(std::span<const std::string_view> words) {
  if (server_.blocked > 0) add_written_keys(words, written_);
}

/// In Redis, waiting clients have their elements before the client that added them can do anything else.
asio::awaitable<void> Runner::let_waiters_go_first() {
  std::shared_ptr<void> writer(this, [wake = connection_.waker()](void*) { wake(); });
  const std::weak_ptr<void> held = writer;
  server_.waiters.serve(written_, std::move(writer));
  written_.clear();
  const Clock::time_point deadline = Clock::now() + precedence_max;
  while (!held.expired() && Clock::now() < deadline) co_await connection_.sleep_until(deadline);
}

bool Runner::uses_up_turn(Clock::duration time) {
  turn_time_ += time;
  if (turn_time_ <= turn_time_max) return false;
  turn_time_ = {};
  return true;
}

}  // namespace flotilla::redis

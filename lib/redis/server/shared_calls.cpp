#include "redis/server/shared_calls.hpp"

#include <utility>

#include "redis/resp/writer.hpp"

namespace flotilla::redis {
namespace {

constexpr std::size_t entry_commands_max = 2048;
constexpr std::size_t entry_bytes_max = std::size_t{1} << 20;

}  // namespace

void SharedCalls::write(unsigned database, std::string caller, const Group& group, Replied replied) {
  const Kind kind{database, group.entry(), std::move(caller)};
  std::weak_ptr<Writes>& open = writes_[kind];
  std::shared_ptr<Writes> writes = open.lock();
  if (!writes || group.runs_alone() || writes->entry.size() + group.writes() > entry_commands_max ||
      writes->entry.bytes() + group.bytes() > entry_bytes_max) {
    writes = std::make_shared<Writes>(Writes{.kind = kind, .entry = Entry(database)});
    open = writes;
    // The thread first reads what other clients have sent in the meantime.
    boost::asio::post(thread_, [this, writes] { send(writes); });
  }
  for (std::size_t i = 0; i < group.writes(); ++i) writes->entry.add(group.words(i));
  writes->all.push_back({group.writes(), std::move(replied)});
}

void SharedCalls::send(const std::shared_ptr<Writes>& writes) {
  writes_.erase(writes->kind);
  const auto arguments = writes->entry.arguments(writes->kind.caller);
  db_.command(writes->kind.command, arguments, [&db = db_, thread = thread_, writes](Result<Bytes> replies) {
    boost::asio::post(
        thread, [&db, writes, replies = std::move(replies)]() mutable { reply(db, *writes, std::move(replies)); });
  });
}

void SharedCalls::reply(DB& db, Writes& writes, Result<Bytes> replies) {
  if (replies) replies = whole_replies(db, std::move(*replies));
  if (!replies && replies.error() == Errc::command_failed && writes.entry.size() == 1) {
    Writer out;  // no other command can be the reason, so this one need not run again
    out.error("ERR " + replies.error().message());
    replies = out.take();
  }
  if (!replies || writes.all.size() == 1) {
    for (const Write& write : writes.all) write.replied(replies);
    return;
  }
  std::string_view rest = std::string_view(*replies).substr(1);
  for (const Write& write : writes.all) {
    Bytes own(1, (*replies)[0]);
    own += take_replies(rest, write.commands);
    write.replied(std::move(own));
  }
}

void SharedCalls::barrier(Reached reached) {
  std::shared_ptr<Barrier> barrier = barrier_.lock();
  if (!barrier || barrier->sent) {
    barrier = std::make_shared<Barrier>();
    barrier_ = barrier;
    boost::asio::post(thread_, [this, barrier] { send(barrier); });
  }
  barrier->all.push_back(std::move(reached));
}

void SharedCalls::send(const std::shared_ptr<Barrier>& barrier) {
  barrier->sent = true;
  db_.barrier([thread = thread_, barrier](const Result<Index>& index) {
    const Result<void> reached = index ? Result<void>() : tl::unexpected(index.error());
    boost::asio::post(thread, [barrier, reached] {
      for (const Reached& one : barrier->all) one(reached);
    });
  });
}

}  // namespace flotilla::redis

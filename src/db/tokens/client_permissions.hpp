// The permission that a named token needs for each request of a Client.
#pragma once

#include "client/protocol.hpp"
#include "flotilla/caller.hpp"
#include "flotilla/feed.hpp"
#include "member/feed/selected.hpp"

namespace flotilla::db {

/// Returns the permission that a request needs regardless of its fields. The switch has no default, so a new request
/// does not compile without a rule. Where the result is `nothing`, the request's handler checks the table, command or
/// query that it names.
inline model::Permission permission_for(client::Ask ask) {
  using enum client::Ask;
  constexpr auto administer = model::Permission::Kind::administer;
  constexpr auto monitor = model::Permission::Kind::monitor;
  switch (ask) {
    case hello:
    case with_signature:  // the request within it counts
    case command:
    case query:
    case live_query:
    case query_in_parts:
    case get:
    case read:
    case subscribe:
    case events:
    case arguments:
    case tables:  // this and the next three omit what the token may not use
    case duplicates:
    case schema:
    case functions: return {model::Permission::Kind::nothing};
    case status: return {monitor, "see the status"};
    case metrics: return {monitor, "see the metrics"};
    case change: return {administer, "change the members or the leader"};
    case compact: return {administer, "compact the database"};
    case checkpoint: return {administer, "take a checkpoint"};
    case announce_stop: return {administer, "announce that a member stops"};
    case backup: return {administer, "make a backup"};
    case content: return {administer, "compare the data"};
    case relay: return {administer, "use a member as a relay"};
  }
  return {administer};
}

inline Result<void> check_subscription(const model::Caller& caller, const ReadTxn& txn, const Subscribe& wanted) {
  using Kind = model::Permission::Kind;
  if (member::selects_everything(wanted)) {
    return caller.check(txn, {Kind::read, "*"}).and_then([&] {
      return caller.check(txn, {Kind::administer, "watch all tables at once"});
    });
  }
  const auto check = [&](const std::string& name) {
    return name.empty() ? Result<void>() : caller.check(txn, {Kind::read, name});
  };
  Result<void> allowed = check(wanted.table).and_then([&] { return check(wanted.topic); });
  for (const model::KeyRange& range : wanted.ranges) allowed = allowed.and_then([&] { return check(range.table); });
  for (const std::string& topic : wanted.topics)
    allowed = allowed.and_then([&] { return caller.check(txn, {Kind::read, topic}); });
  return allowed;
}

}  // namespace flotilla::db

#include "db/tokens/consumer_permissions.hpp"

#include <fmt/format.h>

#include "db/tokens/callers.hpp"
#include "db/tokens/client_permissions.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla::db {
namespace {

Result<void> check_interest(const model::Caller& caller, const ReadTxn& txn, const model::Interest& interest) {
  Result<void> allowed = interest == model::Interest() ? check_subscription(caller, txn, {}) : Result<void>();
  for (const auto* const names : {&interest.tables, &interest.topics}) {
    for (const std::string& one : *names) {
      if (allowed) allowed = caller.check(txn, {model::Permission::Kind::read, one});
    }
  }
  return allowed;
}

}  // namespace

Result<state::StoredConsumer> permitted_consumer(const model::Caller& caller, const ReadTxn& txn,
                                                 std::string_view name) {
  auto consumer = state::consumer_in(txn.table(state::consumers_table).get(name), name);
  const auto consumes = caller.check(txn, {model::Permission::Kind::consume, name});
  if (consumes) return consumer;
  // Without the permission `consume`, the token may still have a grant in the form of release 1.1.
  const auto token = detail::Callers::token_of(caller, txn);
  if (!token || !state::has_legacy_consumer_grant(token->rights, name)) return fail(consumes.error());
  if (!consumer) return consumer;
  const auto reads = check_interest(caller, txn, consumer->interest);
  return reads ? consumer : fail(reads.error());
}

Result<void> permit_page(const model::Caller& caller, const ReadTxn& txn, std::string_view name,
                         const model::EventPage& page) {
  const auto consumer = permitted_consumer(caller, txn, name);
  const auto token = detail::Callers::token_of(caller, txn);
  if (!consumer || !token) return fail(consumer ? token.error() : consumer.error());
  if (page.events.empty()) return {};
  const model::DurableEvent& first = page.events.front();
  const auto creation = state::creation_index_of(txn, name, *consumer);
  if (first.index > creation.value_or(Index{consumer->position})) return {};
  // Release 1.1 did not record where a consumer was created, and its readers may return to a page before the
  // acknowledged position. For such a consumer, the creation of the token is the limit.
  if (!creation && first.time > token->created) return {};
  return fail(Errc::invalid_argument,
              fmt::format("{}: {} may not read events from before the creation of {}. Read without a position, to go "
                          "on after the acknowledged one",
                          detail::row_of(detail::Cause::missing_right).phrase, caller.name(),
                          creation ? "the consumer" : "the token"),
              detail::Cause::missing_right);
}

}  // namespace flotilla::db

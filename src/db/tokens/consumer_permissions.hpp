// What a named token may do with a durable consumer.
#pragma once

#include <string_view>

#include "flotilla/caller.hpp"
#include "state/access/consumer_rows.hpp"

namespace flotilla::db {

/// Returns the consumer, if the caller may read and acknowledge its events.
Result<state::StoredConsumer> permitted_consumer(const model::Caller& caller, const ReadTxn& txn,
                                                 std::string_view name);
/// Fails if the page has an event from before the consumer was created. Requires: the caller has a name.
Result<void> permit_page(const model::Caller& caller, const ReadTxn& txn, std::string_view name,
                         const model::EventPage& page);

}  // namespace flotilla::db

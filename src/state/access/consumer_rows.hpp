// The rows of durable consumers, and the command that changes them. FORMAT.md#consumers
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/command_label.hpp"
#include "flotilla/command.hpp"
#include "flotilla/model/consumers.hpp"
#include "state/values/entry_rules.hpp"

namespace flotilla::state {

inline constexpr std::string_view consumers_table = "flotilla:consumers";

struct StoredConsumer {
  model::Interest interest;
  std::uint64_t position = 0;  ///< the log index up to which it has acknowledged its events
  LogTime acknowledged;
};
std::optional<StoredConsumer> decode_consumer(std::string_view row);
/// Decodes the row of the consumer `name`. Fails with not_found if the row is missing or is not a consumer.
Result<StoredConsumer> consumer_in(std::optional<std::string_view> row, std::string_view name);

/// Returns the index of the entry that created the consumer, or nullopt if that has not recorded it.
std::optional<Index> creation_index_of(const ReadTxn& txn, std::string_view name, const StoredConsumer& consumer);

/// The row at this key exists from a restore until the consumer is reset.
std::string restore_mark_key(std::string_view name);
void mark_restored(WriteTxn& txn, std::string_view name);
/// Why the reads of a marked consumer fail.
Error restored_consumer(std::string_view name);

std::vector<std::string> consumer_reset_args(std::string_view name);
std::vector<std::string> consumer_creation_args(std::string_view name, model::Interest interest);
std::vector<std::string> consumer_removal_args(std::string_view name);
std::vector<std::string> acknowledgement_args(std::string_view name, Index position);
/// The command. It also maintains the rows for creation_index_of().
Result<Bytes> change_consumers(WriteTxn& txn, const Args& args, const EntryRules& rules);

}  // namespace flotilla::state

#include "state/access/consumer_rows.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/encoding.hpp"
#include "state/access/permissions.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t consumers_max = 1000;
constexpr std::size_t interest_bytes_max = 64U << 10;

/// Records where a consumer was created. No token can write to this table, so none can forge it.
struct ConsumerCreation {
  std::uint64_t index = 0;
  /// If this differs from the consumer's, an entry without EntryRules::records_consumer_start has replaced the consumer, and this row is stale.
  model::Interest interest;
};

/// The name of a consumer cannot contain `/`, so these keys never collide with one.
std::string creation_key(std::string_view name) {
  return fmt::format("/{}", name);
}

std::size_t count_consumers(WriteTxn& txn) {
  std::size_t count = 0;
  for (const auto [key, row] : txn.table(consumers_table).all()) count += key.starts_with('/') ? 0 : 1;
  return count;
}

Result<Bytes> create_consumer(WriteTxn& txn, std::string_view name, std::string_view interest, bool records_start) {
  StoredConsumer consumer{{}, txn.index().value, txn.time()};
  if (interest.size() > interest_bytes_max || !decode_value(interest, consumer.interest))
    return fail(Errc::invalid_argument, "the tables and topics of a consumer have at most 64 KiB");
  // A consumer of this table would get a new event for each of its own acknowledgements.
  if (std::ranges::count(consumer.interest.tables, consumers_table) + std::ranges::count(consumer.interest.tables, "") >
      0)
    return fail(Errc::invalid_argument,
                fmt::format("a consumer can follow neither {} nor a table without a name", consumers_table));
  auto table = txn.table(consumers_table);
  if (const auto known = consumer_in(table.get(name), name)) {
    if (known->interest == consumer.interest) return Bytes();
    return fail(
        Errc::invalid_argument,
        fmt::format("the consumer {} exists with other tables or topics. Remove it, or choose another name", name));
  }
  if ((records_start ? count_consumers(txn) : table.size()) >= consumers_max)
    return fail(Errc::invalid_argument, fmt::format("there are already {} consumers", consumers_max));
  table.put(name, encode_value(consumer));
  if (records_start)
    table.put(creation_key(name), encode_value(ConsumerCreation{consumer.position, consumer.interest}));
  return Bytes();
}

}  // namespace

std::optional<StoredConsumer> decode_consumer(std::string_view row) {
  StoredConsumer consumer;
  return decode_value(row, consumer) ? std::optional(std::move(consumer)) : std::nullopt;
}

Result<StoredConsumer> consumer_in(std::optional<std::string_view> row, std::string_view name) {
  if (auto consumer = decode_consumer(row.value_or(""))) return std::move(*consumer);
  return fail(Errc::not_found,
              fmt::format("there is no consumer named {}. `flotilla consumer create` makes one", in_quotes(name)));
}

std::optional<Index> creation_index_of(const ReadTxn& txn, std::string_view name, const StoredConsumer& consumer) {
  ConsumerCreation creation;
  const auto row = txn.table(consumers_table).get(creation_key(name));
  if (!row || !decode_value(*row, creation) || creation.interest != consumer.interest) return std::nullopt;
  return Index{creation.index};
}

std::string restore_mark_key(std::string_view name) {
  return fmt::format("/{}/restored", name);
}

void mark_restored(WriteTxn& txn, std::string_view name) {
  txn.table(consumers_table).put(restore_mark_key(name), "");
}

Error restored_consumer(std::string_view name) {
  return {Errc::wrong_cluster,
          fmt::format("the database was restored or recovered, so the receiver of the consumer {0} may have changes "
                      "that it has lost. Run "
                      "`flotilla consumer reset {0}`, and rebuild the receiver's copy",
                      name),
          detail::Cause::another_branch};
}

std::vector<std::string> consumer_reset_args(std::string_view name) {
  return {"reset", std::string(name), ""};
}

std::vector<std::string> consumer_creation_args(std::string_view name, model::Interest interest) {
  for (auto* const names : {&interest.tables, &interest.topics}) {
    std::ranges::sort(*names);
    names->erase(std::unique(names->begin(), names->end()), names->end());
  }
  return {"create", std::string(name), encode_value(interest)};
}

std::vector<std::string> consumer_removal_args(std::string_view name) {
  return {"remove", std::string(name), ""};
}

std::vector<std::string> acknowledgement_args(std::string_view name, Index position) {
  return {"acknowledge", std::string(name), encode_value(position.value)};
}

Result<Bytes> change_consumers(WriteTxn& txn, const Args& args, const EntryRules& rules) {
  if (args.size() != 3) return fail(Errc::invalid_argument, "use `flotilla consumer`, or flotilla/model/consumers.hpp");
  const std::string_view name = args[1];
  if (!is_token_name(name)) {
    return fail(Errc::invalid_argument,
                fmt::format("the name of a consumer has 1 to 64 letters, digits or characters of `-_.@`, unlike {}",
                            in_quotes(name)));
  }
  if (args[0] == "create") return create_consumer(txn, name, args[2], rules.records_consumer_start);
  auto table = txn.table(consumers_table);
  auto consumer = consumer_in(table.get(name), name);
  if (!consumer) return fail(consumer.error());
  if ((args[0] == "reset" || args[0] == "remove") && table.contains(restore_mark_key(name)))
    table.remove(restore_mark_key(name));
  if (args[0] == "reset") return Bytes();
  if (args[0] == "remove") {
    table.remove(name);
    if (rules.records_consumer_start) table.remove(creation_key(name));
    return Bytes();
  }
  std::uint64_t position = 0;
  if (args[0] != "acknowledge" || !decode_value(args[2], position) || position >= txn.index().value)
    return fail(Errc::invalid_argument, "no read has returned this position, so it was not acknowledged");
  if (position > consumer->position)
    table.put(name, encode_value(StoredConsumer{consumer->interest, position, txn.time()}));
  return Bytes();
}

}  // namespace flotilla::state

#include "journal/consumers.hpp"

#include <utility>

#include "state/txn/database.hpp"
#include "state/values/consumer_rows.hpp"

namespace flotilla::journal {

bool has_had_consumers(const state::Store& store) {
  const auto database = store.database();
  return database && database->catalog()->contains(state::consumers_table);
}

// A ReadTxn would make a follower believe that it has readers.
std::optional<std::vector<Status::Consumer>> consumers_of(const state::Store& store) {
  if (store.fenced()) return std::nullopt;
  std::vector<Status::Consumer> all;
  const auto database = store.database();
  const auto catalog = database->catalog();
  const auto table = catalog->find(state::consumers_table);
  if (table == catalog->end()) return all;
  state::buffer::MergedPairs pairs;
  const auto txn = database->read_applied(pairs);
  const auto add = [&](const KeyValue& pair) {
    if (const auto row = state::decode_consumer(pair.second))
      all.push_back({std::string(pair.first), Index{row->position}});
    return true;
  };
  return txn && pairs.each(table->second.dbi, {}, add) == 0 ? std::optional(std::move(all)) : std::nullopt;
}

}  // namespace flotilla::journal

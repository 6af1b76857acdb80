#include "journal/consumers.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "state/access/consumer_rows.hpp"
#include "state/txn/database.hpp"

namespace flotilla::journal {

bool has_had_consumers(const state::Store& store) {
  const auto database = store.databases().get();
  return database && database->catalog()->contains(state::consumers_table);
}

std::optional<Error> changed_replay_error(std::string_view name, Index position, LogTime acknowledged,
                                          const Lineage& lineage) {
  for (const Fork& fork : lineage) {
    if (fork.kind != Fork::Kind::changed_replay || position <= fork.index) continue;
    if (acknowledged > LogTime(std::chrono::microseconds(fork.time))) continue;
    return Error(
        Errc::wrong_cluster,
        fmt::format("the consumer {} cannot go on, because it has received events after entry {} that "
                    "accept_changed_replay has changed. Remove it, create it again, and rebuild the receiver's copy",
                    name, fork.index.value),
        detail::Cause::another_branch);
  }
  return std::nullopt;
}

// This avoids a ReadTxn, which would make a follower believe that the application reads from it.
std::optional<std::vector<Status::Consumer>> consumers_of(const state::Store& store, const Lineage& lineage) {
  if (store.fenced()) return std::nullopt;
  std::vector<Status::Consumer> all;
  const auto database = store.databases().get();
  const auto catalog = database->catalog();
  const auto table = catalog->find(state::consumers_table);
  if (table == catalog->end()) return all;
  state::buffer::MergedPairs pairs;
  const auto txn = database->read_applied(pairs);
  std::set<std::string> others;
  const auto add = [&](const KeyValue& pair) {
    if (pair.first.starts_with('/')) others.emplace(pair.first);
    const auto row = state::decode_consumer(pair.second);
    if (!row) return true;
    const LogTime now = std::max(row->acknowledged, LogTime(std::chrono::microseconds(store.machine().applied_time())));
    all.push_back({.name = std::string(pair.first),
                   .position = Index{row->position},
                   .behind = std::chrono::duration_cast<std::chrono::milliseconds>(now - row->acknowledged),
                   .failure = changed_replay_error(pair.first, Index{row->position}, row->acknowledged, lineage)});
    return true;
  };
  if (!txn || state::CheckedPairs(pairs, *catalog).each(table->second.dbi, {}, add) != 0) return std::nullopt;
  for (Status::Consumer& consumer : all) {
    if (others.contains(state::restore_mark_key(consumer.name)))
      consumer.failure = state::restored_consumer(consumer.name);
  }
  return all;
}

}  // namespace flotilla::journal

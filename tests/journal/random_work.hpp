// A store whose commands do a little of everything, at random.
#pragma once

#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "raft/configuration.hpp"
#include "state/store.hpp"

namespace flotilla::test {

inline Result<Bytes> random_work(WriteTxn& txn, const Args& args) {
  if (args.size() == 2) txn.table("stray").put(args[0], args[1]);
  for (std::uint64_t left = txn.random() % 12; left > 0; --left) {
    const std::string name = "table" + std::to_string(txn.random() % 100 == 0 ? txn.random() % 30 : 0);
    const std::string key = std::to_string(txn.random() % 2000);
    const std::string small = std::to_string(txn.random() % 50);
    const std::uint64_t kind = txn.random() % 2000;
    if (kind == 0) txn.table(name).clear();
    if (kind == 1) txn.duplicates_table("many").remove(small);
    switch (kind % 10) {
      case 0: txn.table(name).remove(key); break;
      case 1: txn.duplicates_table("many").put(small, key + std::string(100, 'd')); break;
      case 2:
        txn.duplicates_table("many").remove(
            small, std::string(txn.duplicates_table("many").get(key.substr(0, 1)).value_or("x")));
        break;
      case 3: txn.notify("many", key); break;
      case 4: txn.table("timers").put(small, txn.schedule_after(std::chrono::milliseconds(kind), "work", {key})); break;
      case 5: txn.cancel(txn.table("timers").get(small).value_or("none")); break;
      default: txn.table(name).put(key, std::string(kind < 30 ? 9000 : kind % 300, static_cast<char>(kind)));
    }
  }
  if (txn.random() % 6 == 0) return fail(Errc::not_found, "on purpose");
  return std::to_string(txn.random());
}

class RandomWork {
 public:
  explicit RandomWork(const std::filesystem::path& directory, std::size_t buffer_bytes = 0)
      : store(state::Store::open({.directory = directory,
                                  .map_size = 256U << 20,
                                  .sync = false,
                                  .log_sink = [](LogLevel, std::string_view) {},
                                  .buffer = {buffer_bytes}},
                                 Commands().add("work", random_work).add("work", 2, random_work))
                  .value()) {}

  /// Applies one batch. Its entries are 10 ms apart.
  void apply(std::uint64_t count) {
    const state::Applied& applied = store->applied();
    std::vector<SharedBytes> timers =
        store->due_timers(applied.time, {}, [](auto, auto) { return false; }).value().commands;
    std::vector<raft::Entry> entries;
    for (std::uint64_t index = applied.index.value + 1; entries.size() < count; ++index) {
      raft::Entry entry{Term{1 + index / 100}, Index{index}, raft::EntryType::command, clock_ahead + 10'000 * index};
      const NodeId member{1 + index / 200};
      const std::string id = "request " + std::to_string(random_.next() % 300);
      if (index % 200 == 1) {
        entry.type = raft::EntryType::configuration;
        entry.payload = SharedBytes(raft::encode(raft::Configuration{.members = {{member, "a:1", true}}}));
      } else if (index % 200 == 2) {
        entry.type = raft::EntryType::session;
        entry.payload = SharedBytes(state::encode_session({member, 1, index, {"work", "work@2"}}));
      } else if (index % 3 == 0 && !timers.empty()) {
        entry.payload = timers.back();
        timers.pop_back();
      } else {
        // Each fifth call of a session is a resent one.
        const state::CallId call{index / 200 * 200 + 2, index % 5 == 0 ? index - 1 : index};
        entry.payload = state::encode_command(
            uses_sessions ? call : state::CallId(), uses_sessions ? index - index % 16 : 0, "work",
            std::vector<std::string_view>(misapplies ? 2 : 0, "x"),
            index % 2 == 0 ? state::RequestName{id, 1'000'000, entry.time + 1'500'000} : state::RequestName());
        entry.revision = index / 70 % 2;
      }
      if (uses_sessions) raft::seal(entry);
      entries.push_back(entry);
    }
    if (uses_sessions) log.insert(log.end(), entries.begin(), entries.end());
    while (applied.index < entries.back().index) store->apply(entries).value();
    if (store->disk().buffer_usage().has_sealed && !store->disk().flush()) std::abort();
  }

  std::unique_ptr<state::Store> store;
  std::uint64_t clock_ahead = 0;
  bool misapplies = false;
  bool uses_sessions = false;
  std::vector<raft::Entry> log;  ///< all entries, if it uses sessions

 private:
  Random random_{5};
};

}  // namespace flotilla::test

// Requests and their index. The index is tiny here, so that a few calls take it through many rounds.
#include "state/rows/request_index.hpp"

#include <doctest/doctest.h>

#include "base/random.hpp"
#include "state/rows/requests.hpp"
#include "state/support.hpp"
#include "state/time_reset.hpp"
#include "state/txn/change_rows.hpp"
#include "state/txn/database.hpp"
#include "support/change_bytes.hpp"

using namespace state_test;

namespace request_index_test {

namespace state = flotilla::state;

constexpr state::RequestIndex::Head tiny{.seed = 7, .partition_bits = 2, .changes_per_merge = 5};

std::string text_of(const Result<Bytes>& result) {
  return result ? *result : result.error().message();
}

struct Indexed : Rig {
  using Rig::Rig;

  void create_index() {
    REQUIRE(store().disk().flush());
    const auto create = [](const state::Rows& rows) { return state::Requests().create_index(rows, tiny); };
    REQUIRE(state::change_rows(store().databases().get()->environment(), "create the index", create));
    reopen();
  }
  Entry entry(const std::string& id, std::uint64_t after = 0) {
    Entry made = command_entry(next_index() + after, "count", {"t", "k"}, {}, 0, {id, 1'000'000});
    made.time = time;
    return made;
  }
  std::string count(const std::string& id) { return text_of(only(apply({entry(id)}))); }
  std::size_t rows(std::string_view prefix) {
    close();
    const auto all = dump(options().directory)["__flotilla"];
    open();
    return static_cast<std::size_t>(
        std::count_if(all.begin(), all.end(), [&](const auto& row) { return row.first.starts_with(prefix); }));
  }

  std::uint64_t time = 5'000'000;
};

TEST_CASE("results and digests are the same whatever the request index looks like, and in any batches") {
  for (std::uint64_t seed = first_seed(); seed < first_seed() + 8; ++seed) {
    CAPTURE(seed);
    flotilla::Random random(seed);
    Commands commands = test_commands();
    // Its failure cannot be undone alone, so the batch is aborted and runs again.
    commands.add("abort", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
      txn.table("new").put("k", "v");
      return flotilla::fail(Errc::not_found, "on purpose");
    });
    Indexed plain(commands), indexed(commands, [&](StoreOptions&options) { options.buffer.bytes = seed % 2 << 16; });
    indexed.create_index();
    std::uint64_t time = 5'000'000, repeated = 0;
    for (std::uint64_t round = 0; round < 300; ++round) {
      if (random.one_in(20)) indexed.reopen();
      if (round % 20 == 0) REQUIRE(plain.store().disk().checkpoint());
      std::vector<Entry> entries;
      for (std::uint64_t left = 1 + random.below(random.one_in(10) ? 200 : 8); left > 0; --left) {
        time += random.below(random.one_in(500) ? 3000 : 3);
        const std::string id = "id " + std::to_string(random.below(1500));
        const state::RequestName name{id, 1 + random.below(random.one_in(2) ? 50 : 5000),
                                      random.one_in(3) ? time - 10 + random.below(2000) : 0};
        const char* const command = random.one_in(50) ? "abort" : random.one_in(20) ? "get" : "count";
        entries.push_back(command_entry(plain.next_index() + entries.size(), command, {"t", "k"}, {}, 0, name));
        entries.back().time = time;
      }
      const std::vector<Outcome> outcomes = indexed.apply(entries).value();
      for (std::size_t i = 0; i < entries.size(); ++i) {
        const std::string before(plain.table("t")->get("k").value_or(""));
        const Result<Bytes> expected = Rig::only(plain.apply({entries[i]}));
        CAPTURE(round);
        REQUIRE(text_of(outcomes.at(i).result) == text_of(expected));
        repeated += expected && plain.table("t")->get("k") == before ? 1 : 0;
      }
      REQUIRE(indexed.store().applied().digest == plain.store().applied().digest);
    }
    CHECK(repeated > 500);
    CHECK_FALSE(indexed.store().disk().damage());
  }
}

TEST_CASE("a batch whose commit fails leaves the request index as it was") {
  Indexed rig;
  rig.create_index();
  const state::Environment& env = rig.store().databases().get()->environment();
  flotilla::Random random(first_seed());
  state::Requests requests;
  std::map<std::string, std::uint64_t> committed;
  std::uint64_t committed_time = 1;
  for (int batch = 0; batch < 600; ++batch) {
    auto txn = state::lmdb::Txn::begin_write(env.handle()).value();
    const state::Rows rows(txn.get(), env.reserved());
    auto expiries = committed;
    std::uint64_t time = committed_time;
    for (std::uint64_t left = random.below(30); left > 0; --left) {
      const std::string id = std::to_string(random.below(400));
      time += random.below(4);
      const bool is_known = expiries[id] > time;
      REQUIRE(requests.find(rows, {.request = {.id = id}}, time).value().has_value() == is_known);
      expiries[id] = std::max(expiries[id], time) + 1 + random.below(500);
      REQUIRE(requests.put(rows, id, {.expires = expiries[id]}, time) == 0);
    }
    REQUIRE(requests.end_batch(rows, time, 40) == 0);
    if (random.one_in(3)) {
      requests.aborted();
      continue;
    }
    REQUIRE(txn.commit() == 0);
    requests.committed(time);
    committed = expiries;
    committed_time = time;
    if (random.one_in(20)) requests = {};
  }
}

TEST_CASE("the request index keeps one round of its log, and shrinks when the requests expire") {
  Indexed rig;
  rig.create_index();
  for (int i = 0; i < 600; ++i) REQUIRE(rig.count(std::to_string(i)) == std::to_string(i + 1));
  CHECK(rig.rows(state::named_prefix) == 600);
  CHECK(rig.rows(state::request_log_prefix) <= 20);
  CHECK(rig.rows(state::request_chunk_prefix) == 16);
  rig.time += 1'000'000;
  for (int i = 0; i < 150; ++i) {
    Entry entry = command_entry(rig.next_index(), "get", {"t", "k"});
    entry.time = rig.time;
    REQUIRE(rig.apply({entry}));
  }
  CHECK(rig.rows("named") == 0);
}

TEST_CASE("a damaged row of the request index is reported, and no request runs twice") {
  for (const std::string_view prefix : {state::request_log_prefix, state::request_chunk_prefix}) {
    for (const bool merges_first : {false, true}) {
      CAPTURE(prefix);
      Indexed rig;
      rig.options().verify_bytes_max = 0;
      rig.create_index();
      const auto get = [&](const std::string& id) {
        Entry entry = command_entry(rig.next_index(), "get", {"t", "k"}, {}, 0, {id, id.empty() ? 0U : 10U});
        entry.time = rig.time;
        return rig.apply({entry}).has_value();
      };
      for (int i = 0; merges_first && i < 43; ++i) REQUIRE(get("short " + std::to_string(i)));
      for (int i = 0; i < 103; ++i) rig.count(std::to_string(i));
      rig.close();
      const auto rows = dump(rig.options().directory)["__flotilla"];
      for (const auto& [key, value] : rows) {
        if (key.starts_with(prefix)) flotilla::test::change_bytes(rig.data_file(), key + value, key + "lost");
      }
      rig.open();
      rig.time += 10;
      for (int i = 0; merges_first && i < 20; ++i) get("");  // the removals cause merges, without a lookup
      for (int i = 0; i < 103 && !rig.store().disk().damage(); ++i) rig.count(std::to_string(i));
      CHECK(rig.store().disk().damage());
      CHECK(rig.table("t")->get("k") == "103");
    }
  }
}

TEST_CASE("a request whose key is damaged does not run again") {
  Indexed rig;
  rig.options().verify_bytes_max = 0;
  rig.create_index();
  for (const char* const id : {"order 1", "order 2", "order 3"}) rig.count(id);
  rig.close();
  REQUIRE(flotilla::test::change_bytes(rig.data_file(), "order 2", "nrder 2") > 0);
  REQUIRE(flotilla::test::change_bytes(rig.data_file(), "order 3", "prder 3") > 0);
  for (const char* const id : {"order 2", "order 3"}) {
    rig.open();
    CHECK(rig.count(id).find("a checksum shows") != std::string::npos);
    CHECK(rig.table("t")->get("k") == "3");
    rig.crash();
    std::filesystem::remove(rig.options().directory / "damaged");  // or the next start would find the wrong order
  }
}

TEST_CASE("requests in the index are remembered for the rest of their time when the time is set back") {
  Indexed rig;
  rig.create_index();
  for (int i = 0; i < 50; ++i) rig.count(std::to_string(i));
  rig.close();
  REQUIRE(state::set_time_back(*rig.options().files, rig.options().directory, 64U << 20, 3'000'000,
                               [](std::string_view) { return true; }));
  rig.open();
  rig.time = 2'999'999;
  for (int i = 0; i < 50; ++i) CHECK(rig.count(std::to_string(i)) == std::to_string(i + 1));
  rig.time = 3'000'000;
  CHECK(rig.count("7") == "51");
  CHECK(rig.count("7") == "51");
}

}  // namespace request_index_test

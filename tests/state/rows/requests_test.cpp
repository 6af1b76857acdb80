#include "state/rows/requests.hpp"

#include <fstream>
#include <iterator>

#include <doctest/doctest.h>

#include "state/copies/content.hpp"
#include "state/support.hpp"
#include "state/txn/table_access.hpp"

using namespace state_test;
using flotilla::state::Requests;

namespace {

constexpr std::uint64_t memory = 1000;  // microseconds of log time

/// Calls named requests. Each call has a session of its own, unless a test says otherwise.
struct Named : Rig {
  using Rig::Rig;

  Entry entry(std::string_view id, std::string_view name, std::vector<std::string_view> args, std::uint64_t after = 0,
              CallId call = {}) {
    Entry made = command_entry(next_index() + after, name, std::move(args), call, 0, {id, memory, until});
    made.time = time;
    return made;
  }
  Result<Bytes> request(std::string_view id, std::string_view name, std::vector<std::string_view> args,
                        CallId call = {}) {
    return only(apply({entry(id, name, std::move(args), 0, call)}));
  }
  Result<Bytes> count(std::string_view id) { return request(id, "count", {"t", "k"}); }
  std::string counted() { return std::string(table("t")->get("k").value_or("0")); }
  /// Number of rows of the reserved table whose keys begin with `prefix`.
  std::size_t rows(std::string_view prefix) {
    close();
    const auto all = dump(options().directory)["__flotilla"];
    open();
    return static_cast<std::size_t>(
        std::count_if(all.begin(), all.end(), [&](const auto& row) { return row.first.starts_with(prefix); }));
  }

  std::uint64_t time = 5'000'000;
  std::uint64_t until = 0;
};

}  // namespace

TEST_SUITE_BEGIN("state.requests");

TEST_CASE("a named request takes effect once, and repeating it from any session returns the first result") {
  Named rig;
  REQUIRE(rig.session(1, 1, 100));
  REQUIRE(rig.session(2, 1, 200));
  CHECK(rig.request("order 1", "count", {"t", "k"}, {100, 1}).value() == "1");
  CHECK(rig.request("order 2", "count", {"t", "k"}, {100, 2}).value() == "2");
  CHECK(rig.request("order 1", "count", {"t", "k"}, {200, 1}).value() == "1");
  // The repetition may be in the same batch.
  const auto outcomes = rig.apply({rig.entry("order 3", "count", {"t", "k"}, 0, {100, 3}),
                                   rig.entry("order 3", "count", {"t", "k"}, 1, {200, 2}),
                                   rig.entry("order 1", "count", {"t", "k"}, 2, {200, 3})})
                            .value();
  CHECK(outcomes[0].result.value() == "3");
  CHECK(outcomes[1].result.value() == "3");
  CHECK(outcomes[2].result.value() == "1");
  CHECK(rig.counted() == "3");
}

TEST_CASE("a request is remembered after a restart, after a replay of the log, and in a copy of the database") {
  Named rig;
  REQUIRE(rig.store().disk().checkpoint());
  const Entry first = rig.entry("order 1", "count", {"t", "k"});
  REQUIRE(rig.apply({first}));
  rig.crash();
  rig.open();
  REQUIRE(rig.apply({first}));
  CHECK(rig.count("order 1").value() == "1");
  rig.reopen();
  CHECK(rig.count("order 1").value() == "1");
  const auto copy = rig.options().directory.parent_path() / "copy";
  REQUIRE(rig.store().disk().compact_to(copy, 0));
  const auto other = rig.store().open_compacted(copy);
  REQUIRE(other);
  CHECK(Rig::only((*other)->apply(std::vector{rig.entry("order 1", "count", {"t", "k"})})).value() == "1");
}

TEST_CASE("repeating a request whose command failed returns the same error, and does not run the command") {
  Named rig;
  int runs = 0;
  rig.set_body([&](WriteTxn& txn) -> Result<Bytes> {
    ++runs;
    static_cast<void>(txn.table("t").put("k", "written"));
    return flotilla::fail(Errc::not_found, "no such account");
  });
  const auto first = rig.request("order 1", "body", {});
  CHECK(first.error().message() == "no such account");
  CHECK(runs == 1);
  const auto again = rig.request("order 1", "body", {});
  CHECK(again.error() == Errc::not_found);
  CHECK(again.error().message() == "no such account");
  CHECK(runs == 1);
  CHECK(rig.counted() == "0");
  // The text of an exception may differ between members, so only its code is remembered.
  REQUIRE(rig.request("order 2", "write_and_throw", {"t", "k", "v"}).error() == Errc::command_failed);
  CHECK(rig.request("order 2", "write_and_throw", {"t", "k", "v"}).error() == Errc::command_failed);
}

TEST_CASE("a request id that was used for another command or other arguments is refused, and nothing changes") {
  Named rig;
  REQUIRE(rig.count("order 1"));
  CHECK(rig.request("order 1", "count", {"t", "other"}).error() == Errc::invalid_argument);
  CHECK(rig.request("order 1", "put", {"t", "k", "v"}).error() == Errc::invalid_argument);
  CHECK(rig.count("order 1").value() == "1");
  CHECK(rig.counted() == "1");
}

TEST_CASE("if the result of a request has more than 64 KiB, repeating the request returns already_applied") {
  Named rig;
  const std::string fits(flotilla::state::StoredResult::bytes_max, 'x');
  const std::string large(flotilla::state::StoredResult::bytes_max + 1, 'x');
  REQUIRE(rig.request("order 1", "put", {"t", "a", fits}).value() == fits);
  REQUIRE(rig.request("order 2", "put", {"t", "b", large}).value() == large);
  CHECK(rig.request("order 1", "put", {"t", "a", fits}).value() == fits);
  CHECK(rig.request("order 2", "put", {"t", "b", large}).error() == Errc::already_applied);
  // A command cannot return this error itself, because its caller would take it for a success.
  rig.set_body([](WriteTxn&) -> Result<Bytes> { return flotilla::fail(Errc::already_applied, "not really"); });
  CHECK(rig.request("order 3", "body", {}).error() == Errc::command_failed);
}

TEST_CASE("a request that was refused because its session was full takes effect when it is repeated") {
  Named rig;
  REQUIRE(rig.session(1, 1, 100));
  REQUIRE(rig.session(2, 1, 200));
  // One byte is left in the first session.
  const std::string largest(flotilla::state::StoredResult::bytes_max, 'x');
  const std::uint64_t fit = flotilla::state::Sessions::result_bytes_max / largest.size();
  rig.fill(100, fit - 1);
  REQUIRE(rig.command("put", {"t", "large", largest.substr(1)}, {100, fit}));
  CHECK(rig.request("order 1", "put", {"t", "k", "22"}, {100, fit + 1}).error() == Errc::session_full);
  CHECK(rig.counted() == "0");
  CHECK(rig.request("order 1", "put", {"t", "k", "22"}, {200, 1}).value() == "22");
  // In this session, the result does not fit either. But the request has taken effect.
  CHECK(rig.request("order 1", "put", {"t", "k", "22"}, {100, fit + 2}).error() == Errc::session_full);
  CHECK(rig.counted() == "22");
}

TEST_CASE("a request is forgotten at its time in the log, whether or not its row was removed (C4)") {
  Named rig;
  REQUIRE(rig.count("order 1").value() == "1");
  const std::uint64_t begun = rig.time;
  rig.time = begun + memory - 1;
  CHECK(rig.count("order 1").value() == "1");
  rig.time = begun + memory;
  CHECK(rig.count("order 1").value() == "2");
  // The repeated request is remembered from its own time on.
  rig.time = begun + 2 * memory - 1;
  CHECK(rig.count("order 1").value() == "2");
  CHECK(rig.rows("named/") == 1);
}

TEST_CASE("a copy of a request that expires never runs again, however late it arrives (P4)") {
  Named rig;
  rig.until = rig.time + 5 * memory;
  CHECK(rig.count("late").value() == "1");
  rig.time = rig.until - 1;
  CHECK(rig.count("late").value() == "1");
  rig.time = rig.until;
  CHECK(rig.count("late").error() == Errc::timeout);
  CHECK(rig.count("never seen").error() == Errc::timeout);
  CHECK(rig.counted() == "1");
}

TEST_CASE("members forget the same requests, even if they apply the log in different batches") {
  Named together, alone;
  std::vector<Entry> entries;
  const std::uint64_t begun = together.time;
  for (std::uint64_t i = 0; i < 300; ++i) {
    together.time = begun + i * memory / 20;
    entries.push_back(together.entry("order " + std::to_string(i * i % 37), "count", {"t", "k"}, i));
  }
  const auto batch = together.apply(entries).value();
  for (std::size_t i = 0; i < entries.size(); ++i) {
    CAPTURE(i);
    CHECK(alone.apply({entries[i]}).value().at(0).result.value() == batch[i].result.value());
  }
  CHECK(alone.counted() == together.counted());
  CHECK(std::stoi(alone.counted()) > 37);
  CHECK(std::stoi(alone.counted()) < 300);
}

TEST_CASE("an id that expires and is used again within one batch is remembered for its second call") {
  Named rig;
  const Entry first = rig.entry("order 1", "count", {"t", "k"});
  rig.time += memory;
  REQUIRE(rig.apply({first, rig.entry("order 1", "count", {"t", "k"}, 1)}));
  CHECK(rig.count("order 1").value() == "2");
  CHECK(rig.rows("named/") == 1);
}

TEST_CASE("every applied entry removes a few expired requests") {
  Named rig;
  std::vector<Entry> entries;
  constexpr std::size_t count = 10 * Requests::removed_per_entry;
  for (std::size_t i = 0; i < count; ++i) {
    entries.push_back(rig.entry("order " + std::to_string(i), "count", {"t", "k"}, i));
  }
  REQUIRE(rig.apply(entries));
  CHECK(rig.rows("named/") == count);
  const auto next = [&] {
    Entry entry = command_entry(rig.next_index(), "get", {"t", "k"});
    entry.time = rig.time + memory;
    REQUIRE(rig.apply({entry}));
  };
  next();
  CHECK(rig.rows("named/") == count - Requests::removed_per_entry);
  for (int i = 0; i < 20; ++i) next();
  CHECK(rig.rows("named/") == 0);
}

TEST_CASE("an empty entry removes many expired requests, unless it begins a term") {
  Named rig;
  std::vector<Entry> entries;
  constexpr std::size_t count = 4 * Requests::removed_per_sweep;
  for (std::size_t i = 0; i < count; ++i) entries.push_back(rig.entry(std::to_string(i), "count", {"t", "k"}, i));
  REQUIRE(rig.apply(entries));
  const auto rows_after_empty_entry = [&] {
    REQUIRE(rig.apply(
        {{entries.back().term.next(), Index{rig.next_index()}, flotilla::raft::EntryType::noop, rig.time + memory}}));
    return rig.rows("named/");
  };
  CHECK(rows_after_empty_entry() == count - Requests::removed_per_entry);
  CHECK(rows_after_empty_entry() == count - 2 * Requests::removed_per_entry - Requests::removed_per_sweep);

  // A member that catches up applies several in one batch, and must remove as many requests as the leader did.
  std::vector<Entry> batch;
  for (std::uint64_t i = 0; i < 3; ++i)
    batch.push_back(
        {entries.back().term.next(), Index{rig.next_index() + i}, flotilla::raft::EntryType::noop, rig.time + memory});
  REQUIRE(rig.apply(batch));
  CHECK(rig.rows("named/") == 0);
}

TEST_CASE("a request row can be decoded, and a damaged one is refused") {
  const flotilla::state::Request request{1, Index{2}, 3, {0, 11, "text"}};
  const std::string bytes = encode(request);
  CHECK(to_hex(bytes) ==
        "010000000000000002000000000000000300000000000000"
        "0b00"
        "0400000074657874");
  const auto back = flotilla::state::decode_request(bytes);
  REQUIRE(back);
  CHECK(encode(*back) == bytes);
  for (std::size_t cut = 0; cut < bytes.size(); ++cut) {
    CHECK_FALSE(flotilla::state::decode_request(bytes.substr(0, cut)));
  }
  CHECK_FALSE(flotilla::state::decode_request(bytes + "x"));
}

TEST_CASE("a late copy of a retry does not run after the first call would have been forgotten") {
  Named rig;
  REQUIRE(rig.count("order"));
  rig.until = rig.time + 3 * memory;
  REQUIRE(rig.count("order"));
  rig.time += 2 * memory;
  REQUIRE(rig.count("order"));
  CHECK(rig.counted() == "1");
  CHECK(rig.rows("named/") == 1);
}

TEST_CASE("an expired request is removed, even if the store had no requests before it") {
  Named rig;
  REQUIRE(rig.command("put", {"t", "other", "1"}));
  REQUIRE(rig.count("order 1"));
  rig.time += memory;
  REQUIRE(rig.count("order 2"));
  CHECK(rig.rows("named/") == 1);
}

TEST_SUITE_END();

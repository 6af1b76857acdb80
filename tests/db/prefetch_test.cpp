// How hints are registered, and the preloading of the file. tests/engine/lmdb/cold_pages_test.cpp has the effects of hints.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "db/open/preload.hpp"
#include "flotilla/model.hpp"
#include "support/cold_files.hpp"
#include "support/db_fixture.hpp"
#include "support/hinted_keys.hpp"

using namespace flotilla;

namespace {

constexpr auto balances = model::table<std::string, std::int64_t>("balances");
constexpr Command<void(std::string, std::string, std::int64_t)> pay{"pay", "from", "to", "cents"};

Commands paying_commands() {
  Commands commands;
  commands.add(balances).add(pay,
                             [](WriteTxn& txn, const std::string& from, const std::string& to, std::int64_t cents) {
                               balances(txn).update(from, [&](std::int64_t& balance) { balance -= cents; });
                               balances(txn).update(to, [&](std::int64_t& balance) { balance += cents; });
                             });
  commands.prefetch(pay, [](auto& keys, const std::string& from, const std::string& to, std::int64_t) {
    keys.add(balances, from);
    keys.add(balances, to);
  });
  return commands;
}

}  // namespace

TEST_SUITE("member.prefetch") {
  TEST_CASE("a typed hint names keys as its tables store them, and is not called for wrong arguments") {
    Commands commands;
    commands.add(paying_commands());
    CHECK(test::hinted_keys(commands, "pay", pay.arguments("alice", "", 5)) ==
          std::string("balances:alice balances:") + '\0' + ' ');
    CHECK(test::hinted_keys(commands, "pay", Arguments({"alice", "bob", "5"})).empty());
    CHECK(test::hinted_keys(commands, "pay", {}).empty());

    static constexpr auto amounts = model::table<std::int64_t, int>("amounts");
    commands.prefetch(pay, [](auto& keys, auto&, auto&, std::int64_t cents) { keys.add(amounts, cents); });
    CHECK(test::hinted_keys(commands, "pay", pay.arguments("a", "b", 5)) == "amounts:" + amounts.key(5) + " ");
  }

  TEST_CASE("a hint needs a function, and a command that may be registered after it") {
    Commands commands;
    commands.prefetch("pay", [](Commands::Keys&, const Args&) {});
    CHECK(commands.check().error().message() == "prefetch() names the command 'pay', which is not registered");
    CHECK(commands.add(paying_commands()).check());
    CHECK(commands.prefetch("pay", {}).check().error() == Errc::invalid_argument);
  }

  TEST_CASE("a start preloads a file that it does not verify, if that is wanted and the file fits") {
    FLOTILLA_NEEDS_COLD_FILES()
    const test::DiskDir directory;
    Options options = test::test_options(directory.path);
    {
      DB db = DB::open(options, test::test_commands()).value();
      for (int key = 0; key < 12; ++key) REQUIRE(db.command("put", {std::to_string(key), Bytes(500'000, 'v')}).get());
    }
    const auto plenty = [] { return std::uint64_t{1} << 40; };
    CHECK_FALSE(db::Preload::start(options, plenty));
    options.verify_bytes_max = 0;
    CHECK_FALSE(db::Preload::start(options, [] { return std::uint64_t{11'000'000}; }));
    REQUIRE(set_option(options, "preload", "false"));
    CHECK_FALSE(db::Preload::start(options, plenty));

    options.preload = true;
    const std::filesystem::path file = directory.path / "state/data.mdb";
    test::evict_file(file);
    const DB db = DB::open(options, test::test_commands()).value();
    test::eventually([&] { return test::cached_bytes(file) >= 6'000'000; });
  }
}

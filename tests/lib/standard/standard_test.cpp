#include "flotilla/standard.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/testing.hpp"
#include "standard/etag.hpp"
#include "support/hinted_keys.hpp"

using namespace flotilla;
using namespace std::string_literals;

namespace {

struct Standard : testing::Scratch {
  Standard() : Scratch(standard_commands()) {}

  Bytes ok(std::string_view name, std::vector<std::string_view> args) { return command(name, args).value(); }
  std::optional<std::string> get(std::string_view key) { return Scratch::get("t", key); }
};

const Bytes yes = "\1"s;
const Bytes no = "\0"s;

}  // namespace

TEST_SUITE("lib.standard") {
  TEST_CASE("the standard commands name their keys") {
    const Commands commands = standard_commands();
    const auto keys = [&](const std::string& name, const std::vector<std::string_view>& args) {
      return test::hinted_keys(commands, name, args);
    };
    for (const char* name : {"put", "put_if_absent", "cas", "compare_and_swap", "compare_and_remove"})
      CHECK(keys(name, {"t", "k", "v"}) == "t:k ");
    CHECK(keys("remove", {"t", "k"}) == "t:k ");
    CHECK(keys("batch", {"absent", "t", "a", "put", "u", "b", "v"}) == "t:a u:b ");
    CHECK(keys("remove_batch", {"remove", "t", "a"}) == "t:a ");
    CHECK(keys("batch", {"put", "t"}).empty());
    CHECK(keys("noop", {}).empty());
  }

  TEST_CASE("put stores and replaces a value, and returns nothing") {
    Standard db;
    CHECK(db.ok("put", {"t", "k", "a"}).empty());
    CHECK(db.get("k") == "a");
    CHECK(db.ok("put", {"t", "k", ""}).empty());
    CHECK(db.get("k") == "");
  }

  TEST_CASE("no standard command changes a table of the Redis server") {
    Standard db;
    const auto is_refused = [&](std::string_view name, std::vector<std::string_view> args) {
      const auto result = db.command(name, args);
      return !result && result.error() == Errc::invalid_argument && db.Scratch::get("redis:users", "k") == std::nullopt;
    };
    for (const char* name : {"put", "put_if_absent", "cas", "compare_and_swap", "compare_and_remove"}) {
      CHECK_MESSAGE(is_refused(name, {"redis:users", "k", "v"}), name);
    }
    CHECK(is_refused("remove", {"redis:users", "k"}));
    CHECK(is_refused("batch", {"put", "t", "k", "v", "put", "redis:users", "k", "v"}));
    CHECK(is_refused("remove_batch", {"remove", "redis:users", "k"}));
    CHECK(db.get("k") == std::nullopt);
    CHECK(db.ok("batch", {"absent", "redis:users", "k", "put", "redis", "k", "v"}) == yes);
  }

  TEST_CASE("put_if_absent stores only the first value, and its result says whether it stored one") {
    Standard db;
    CHECK(db.ok("put_if_absent", {"t", "k", "first"}) == yes);
    CHECK(db.ok("put_if_absent", {"t", "k", "second"}) == no);
    CHECK(db.get("k") == "first");
  }

  TEST_CASE("cas with an expected value fails without the key, and returns the value after the call") {
    Standard db;
    const auto absent = db.command("cas", {"t", "k", "", "new"});
    REQUIRE_FALSE(absent.has_value());
    CHECK(absent.error() == Errc::not_found);
    CHECK_FALSE(db.get("k").has_value());

    db.ok("put", {"t", "k", "90"});
    CHECK(db.ok("cas", {"t", "k", "80", "70"}) == "90");
    CHECK(db.get("k") == "90");
    CHECK(db.ok("cas", {"t", "k", "90", "70"}) == "70");
    CHECK(db.get("k") == "70");
  }

  TEST_CASE("cas without an expected value stores a value only if the key is absent") {
    Standard db;
    CHECK(db.ok("cas", {"t", "k", "first"}) == "first");
    CHECK(db.ok("cas", {"t", "k", "second"}) == "first");
    CHECK(db.get("k") == "first");
  }

  TEST_CASE("cas distinguishes an empty expected value from none") {
    Standard db;
    db.ok("put", {"t", "k", ""});
    CHECK(db.ok("cas", {"t", "k", "new"}) == "");
    CHECK(db.ok("cas", {"t", "k", "", "new"}) == "new");
  }

  TEST_CASE("compare_and_swap distinguishes a swap from a key that already had the new value") {
    Standard db;
    db.ok("put", {"t", "counter", "5"});
    CHECK(decode_swap(db.command("compare_and_swap", {"t", "counter", "5", "6"})).value() == Swap{true, "6"});
    CHECK(decode_swap(db.command("compare_and_swap", {"t", "counter", "5", "6"})).value() == Swap{false, "6"});
    CHECK(decode_swap(db.command("compare_and_swap", {"t", "none", "5", "6"})).value() == Swap{false, std::nullopt});
    CHECK(decode_swap(db.command("compare_and_swap", {"t", "none", "0"})).value() == Swap{true, "0"});
    CHECK(decode_swap(db.command("compare_and_swap", {"t", "none", "1"})).value() == Swap{false, "0"});
  }

  TEST_CASE("compare_and_remove removes only the expected value") {
    Standard db;
    CHECK(db.ok("compare_and_remove", {"t", "k", "a"}) == no);
    db.ok("put", {"t", "k", "a"});
    CHECK(db.ok("compare_and_remove", {"t", "k", "b"}) == no);
    CHECK(db.get("k") == "a");
    CHECK(db.ok("compare_and_remove", {"t", "k", "a"}) == yes);
    CHECK_FALSE(db.get("k").has_value());
  }

  TEST_CASE("remove succeeds even if the key is absent, and its result says whether it existed") {
    Standard db;
    CHECK(db.ok("remove", {"t", "k"}) == no);
    CHECK(db.read().tables().empty());  // remove does not create a table
    db.ok("put", {"t", "k", "a"});
    CHECK(db.ok("remove", {"t", "k"}) == yes);
    CHECK(db.ok("remove", {"t", "k"}) == no);
  }

  TEST_CASE("a batch takes effect completely, or not at all if one condition does not hold") {
    Standard db;
    db.ok("put", {"t", "alice", "90"});
    const std::vector<std::string_view> transfer{"equals", "t",     "alice", "90",     "absent", "t",    "bob", "put",
                                                 "t",      "alice", "70",    "put",    "u",      "bob",  "20",  "put",
                                                 "t",      "carol", "",      "remove", "t",      "carol"};
    CHECK(decode_batch(db.command("batch", transfer)).value() == BatchResult{true, 0});
    CHECK(db.get("alice") == "70");
    const ReadTxn txn = db.read();
    CHECK(txn.table("u").get("bob") == "20");
    CHECK_FALSE(db.get("carol").has_value());
    CHECK(db.ok("batch", transfer) == no + "0");
    // A condition is about the time before the batch, wherever it stands.
    CHECK(db.ok("batch", {"put", "t", "k", "1", "equals", "t", "k", "1"}) == no + "1");
    CHECK_FALSE(db.get("k").has_value());
    CHECK(db.ok("batch", {}) == yes);
  }

  TEST_CASE("a batch with a step that is not allowed changes nothing") {
    Standard db;
    for (const std::vector<std::string_view>& wrong : {std::vector<std::string_view>{"put", "t", "k"},
                                                       {"swap", "t", "k", "v"},
                                                       {"remove"},
                                                       {"put", "t", "", "v"},
                                                       {"put", "__t", "k", "v"}}) {
      std::vector<std::string_view> args{"put", "t", "first", "1"};
      args.insert(args.end(), wrong.begin(), wrong.end());
      CHECK(db.command("batch", args).error() == Errc::invalid_argument);
    }
    CHECK(db.command("remove_batch", {"put", "t", "k", "v"}).error() == Errc::invalid_argument);
    CHECK(db.read().tables().empty());
  }

  TEST_CASE("a batch compares ETags as HTTP does") {
    Standard db;
    db.ok("put", {"t", "k", "v"});
    const std::string tag = http::etag("v");
    const auto holds = [&](std::string_view word, const std::string& tags) {
      return db.ok("remove_batch", {word, "t", "k", tags}) == yes;
    };
    for (const std::string& list : {tag, std::string("*"), "\"a,b\", " + tag, "W/\"x\"," + tag}) {
      CHECK(holds("match", list));
      CHECK_FALSE(holds("no_match", list));
    }
    CHECK_FALSE(holds("match", "W/" + tag));
    CHECK_FALSE(holds("no_match", "W/" + tag));
    CHECK_FALSE(holds("match", "\"other\""));
    CHECK(holds("no_match", "\"other\", W/\"another\""));
    CHECK(db.ok("batch", {"match", "t", "none", "*"}) == no + "0");
    CHECK(db.ok("batch", {"no_match", "t", "none", "*"}) == yes);
  }

  TEST_CASE("noop changes nothing") {
    Standard db;
    CHECK(db.ok("noop", {}).empty());
    CHECK(db.read().tables().empty());
  }

  TEST_CASE("a command with a wrong number of arguments is refused and changes nothing") {
    Standard db;
    db.ok("put", {"t", "k", "v"});
    struct Case {
      std::string_view name;
      std::size_t least, most;
    };
    for (const Case& one :
         {Case{"put", 3, 3}, Case{"put_if_absent", 3, 3}, Case{"cas", 3, 4}, Case{"compare_and_swap", 3, 4},
          Case{"compare_and_remove", 3, 3}, Case{"remove", 2, 2}, Case{"noop", 0, 0}}) {
      for (std::size_t count = 0; count <= 6; ++count) {
        if (count >= one.least && count <= one.most) continue;
        CAPTURE(one.name);
        CAPTURE(count);
        const std::vector<std::string_view> args{"t", "k", "v", "w", "x", "y"};
        const auto result = db.command(one.name, {args.begin(), args.begin() + static_cast<std::ptrdiff_t>(count)});
        REQUIRE_FALSE(result.has_value());
        CHECK(result.error() == Errc::invalid_argument);
        CHECK(result.error().message().find(std::to_string(count)) != std::string::npos);
      }
    }
    CHECK(db.get("k") == "v");
    const ReadTxn txn = db.read();
    CHECK(txn.table("t").size() == 1);
  }

  TEST_CASE("an invalid key or table name is refused") {
    Standard db;
    const std::string long_key(key_bytes_max + 1, 'k');
    const std::string long_name(table_name_bytes_max + 1, 't');
    for (const std::vector<std::string_view>& args : {std::vector<std::string_view>{"t", long_key, "v"},
                                                      {"t", "", "v"},
                                                      {long_name, "k", "v"},
                                                      {"", "k", "v"},
                                                      {"__reserved", "k", "v"}}) {
      CAPTURE(args[0]);
      for (const std::string_view name : {"put", "put_if_absent", "cas", "compare_and_swap"}) {
        const auto result = db.command(name, args);
        REQUIRE_FALSE(result.has_value());
        CHECK(result.error() == Errc::invalid_argument);
      }
    }
    CHECK(db.read().tables().empty());
  }

  TEST_CASE("keys and values may contain zero bytes") {
    Standard db;
    const std::string key("a\0b", 3);
    const std::string value("\0\0\1", 3);
    db.ok("put", {"t", key, value});
    CHECK(db.get(key) == value);
    CHECK(db.ok("cas", {"t", key, value, "plain"}) == "plain");
  }

  TEST_CASE("the decoders refuse results that no standard command returns") {
    for (const Bytes& bytes : {""s, "\2"s, "\0\0"s, "yes"s}) CHECK(decode_flag(bytes).error() == Errc::command_failed);
    for (const Bytes& bytes : {""s, "\3x"s, "\2x"s}) CHECK(decode_swap(bytes).error() == Errc::command_failed);
    for (const Bytes& bytes : {""s, "\0"s, "\1x"s, "\0x"s}) CHECK(decode_batch(bytes).error() == Errc::command_failed);
    CHECK(decode_flag(fail(Errc::timeout, "late")).error() == Errc::timeout);
    CHECK(decode_swap(fail(Errc::timeout, "late")).error() == Errc::timeout);
  }
}

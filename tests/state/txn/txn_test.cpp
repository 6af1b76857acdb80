#include "flotilla/txn.hpp"

#include <doctest/doctest.h>

#include <random>
#include <set>

#include "state/support.hpp"
#include "state/txn/write_txn_state.hpp"

using namespace state_test;

namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;
/// The model of a table. A plain table has one pair per key, and a table of sorted duplicates any number.
using Model = std::set<std::pair<std::string, std::string>>;

template <class R>
Pairs pairs_of(R range) {
  Pairs out;
  for (const auto& [key, value] : range) out.emplace_back(key, value);
  return out;
}

template <class Keep>
Pairs pairs_of(const Model& model, Keep keep) {
  Pairs out;
  for (const auto& pair : model) {
    if (keep(pair.first)) out.push_back(pair);
  }
  return out;
}

Pairs reversed(Pairs pairs) {
  std::reverse(pairs.begin(), pairs.end());
  return pairs;
}

/// One of a few keys or values, so that operations hit the same pairs. Some are long, so that pages split.
std::string word(std::mt19937_64& random, std::size_t long_bytes) {
  static constexpr char letters[] = {'\0', 'a', 'b', '\x7f', static_cast<char>(0x80), static_cast<char>(0xff)};
  std::string out;
  const std::size_t size = 1 + random() % 3;
  for (std::size_t i = 0; i < size; ++i) out.push_back(letters[random() % 6]);
  if (random() % 4 == 0) out.append(random() % long_bytes, 'x');
  return out;
}

void compare(const Table& table, const Model& model, std::mt19937_64& random) {
  const auto all = [](const std::string&) { return true; };
  CHECK(table.size() == model.size());
  CHECK(pairs_of(table.all()) == pairs_of(model, all));
  CHECK(pairs_of(table.all_backward()) == reversed(pairs_of(model, all)));
  for (int i = 0; i < 4; ++i) {
    const std::string low = random() % 4 == 0 ? "" : word(random, 500);
    const std::string high = word(random, 500);
    const auto between = [&](const std::string& key) { return key >= low && key < high; };
    const auto above = [&](const std::string& key) { return key >= low; };
    const auto begins = [&](const std::string& key) { return key.starts_with(low); };
    const auto equal = [&](const std::string& key) { return key == high; };
    CHECK(pairs_of(table.range(low, high)) == pairs_of(model, between));
    CHECK(pairs_of(table.range_backward(low, high)) == reversed(pairs_of(model, between)));
    CHECK(pairs_of(table.range(low)) == pairs_of(model, above));
    CHECK(pairs_of(table.range_backward(low)) == reversed(pairs_of(model, above)));
    CHECK(pairs_of(table.prefix(low)) == pairs_of(model, begins));
    CHECK(pairs_of(table.values(high)) == pairs_of(model, equal));
    const auto values = pairs_of(model, equal);
    CHECK(table.get(high) == (values.empty() ? std::optional<std::string_view>() : values.front().second));
    CHECK(table.contains(high) == !values.empty());
    const std::string value = word(random, 400);
    CHECK(table.contains(high, value) == model.contains({high, value}));
    if (!values.empty()) CHECK(table.contains(high, values.back().second));
  }
}

/// Moves a cursor at random and compares each step with an iterator of the model.
void walk(flotilla::Cursor& cursor, const Model& model, TableKind kind, std::mt19937_64& random, int steps) {
  auto at = model.end();
  bool valid = cursor.valid();
  if (valid) at = model.find({std::string(cursor.key()), std::string(cursor.value())});
  if (valid && at == model.end()) {  // the pair was removed, so the cursor needs a new place
    valid = false;
  }
  for (int i = 0; i < steps; ++i) {
    const auto check = [&](bool moved) {
      valid = at != model.end();
      CHECK(moved == valid);
      CHECK(cursor.valid() == valid);
      if (!valid || !moved) return;
      CHECK(cursor.key() == at->first);
      CHECK(cursor.value() == at->second);
    };
    switch (random() % 8) {
      case 0:
        at = model.begin();
        check(cursor.first());
        break;
      case 1:
        at = model.empty() ? model.end() : std::prev(model.end());
        check(cursor.last());
        break;
      case 2: {
        const std::string key = random() % 5 == 0 ? std::string(511, 'b') + "b" : word(random, 600);
        at = model.lower_bound({key, ""});
        check(cursor.seek(key));
        break;
      }
      case 3: {
        const std::string key = word(random, 500);
        at = model.lower_bound({key, ""});
        if (at != model.end() && at->first != key) at = model.end();
        check(cursor.find(key));
        break;
      }
      case 4: {
        if (kind == TableKind::plain) break;
        const std::string key = word(random, 500);
        const std::string value = random() % 5 == 0 ? std::string(520, 'b') : word(random, 400);
        at = model.lower_bound({key, value});
        if (at != model.end() && at->first != key) at = model.end();
        check(cursor.find(key, value));
        break;
      }
      case 5:
        if (!valid) {
          CHECK_FALSE(cursor.next());
          break;
        }
        ++at;
        check(cursor.next());
        break;
      case 6:
        if (!valid) {
          CHECK_FALSE(cursor.previous());
          break;
        }
        at = at == model.begin() ? model.end() : std::prev(at);
        check(cursor.previous());
        break;
      default: {
        if (!valid) {
          CHECK_FALSE(cursor.next_key());
          break;
        }
        const std::string key = at->first;
        while (at != model.end() && at->first == key) ++at;
        check(cursor.next_key());
        break;
      }
    }
  }
}

/// Makes one random write to the table and to the model.
void write(flotilla::WriteTable& table, Model& model, TableKind kind, std::mt19937_64& random) {
  const std::string key = word(random, 500);
  const std::string value = word(random, kind == TableKind::plain ? 3000 : 400);
  const bool plain = kind == TableKind::plain;
  const auto first = model.lower_bound({key, ""});
  const bool there = first != model.end() && first->first == key;
  const auto remove_key = [&] { std::erase_if(model, [&](const auto& pair) { return pair.first == key; }); };
  switch (random() % 8) {
    case 0:
    case 1:
    case 2:
      if (plain) remove_key();
      model.emplace(key, value);
      CHECK(table.put(key, value));
      break;
    case 3: {
      const bool inserts = plain ? !there : !model.contains({key, value});
      if (inserts) model.emplace(key, value);
      CHECK(table.insert(key, value) == inserts);
      break;
    }
    case 4:
      remove_key();
      CHECK(table.remove(key) == there);
      break;
    case 5:
    case 6: {
      // In most cases, the pair exists.
      std::string wanted = value;
      if (there && random() % 4 != 0) wanted = first->second;
      CHECK(table.remove(key, wanted) == (model.erase({key, wanted}) > 0));
      break;
    }
    default:
      if (random() % 30 != 0) break;
      model.clear();
      CHECK(table.clear());
      break;
  }
}

}  // namespace

TEST_SUITE_BEGIN("state.txn");

TEST_CASE("tables of both kinds behave as sorted sets of pairs, in commands and in read transactions (G20)") {
  for (const TableKind kind : {TableKind::plain, TableKind::sorted_duplicates}) {
    for (std::uint64_t seed = first_seed(); seed < first_seed() + 12; ++seed) {
      CAPTURE(static_cast<int>(kind));
      CAPTURE(seed);
      std::mt19937_64 random(seed);
      Rig rig;
      Model model;
      for (int round = 0; round < 12; ++round) {
        const auto done = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
          auto table = kind == TableKind::plain ? txn.table("t") : txn.duplicates_table("t");
          for (int i = 0; i < 40; ++i) write(table, model, kind, random);
          compare(table, model, random);
          return Bytes();
        });
        REQUIRE(done);
        const ReadTxn txn = rig.read();
        const Table table = txn.table("t");
        if (table.exists()) CHECK(table.kind() == kind);
        compare(table, model, random);
        auto cursor = table.cursor();
        walk(cursor, model, kind, random, 60);
        CHECK_FALSE(txn.error());
      }
    }
  }
}

TEST_CASE("a cursor finds the next and the previous pair, whatever was written since its last move") {
  for (const TableKind kind : {TableKind::plain, TableKind::sorted_duplicates}) {
    for (std::uint64_t seed = first_seed(); seed < first_seed() + 12; ++seed) {
      CAPTURE(static_cast<int>(kind));
      CAPTURE(seed);
      std::mt19937_64 random(seed);
      Rig rig;
      const auto done = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        Model model;
        auto table = kind == TableKind::plain ? txn.table("t") : txn.duplicates_table("t");
        auto cursor = table.cursor();
        for (int i = 0; i < 400; ++i) {
          walk(cursor, model, kind, random, 3);
          if (!cursor.valid()) cursor.seek(word(random, 500));
          if (!cursor.valid()) {
            write(table, model, kind, random);
            continue;
          }
          const std::pair<std::string, std::string> place(cursor.key(), cursor.value());
          for (std::uint64_t writes = 1 + random() % 3; writes > 0; --writes) {
            if (random() % 3 == 0) {  // the pair on which the cursor stands
              CHECK(table.remove(place.first, place.second) == (model.erase(place) > 0));
            } else {
              write(table, model, kind, random);
            }
          }
          // A plain table is sorted by its keys, so a new value does not move a pair.
          const auto probe = kind == TableKind::plain ? std::pair(place.first, std::string(4000, '\xff')) : place;
          const auto first_of_key = model.lower_bound({place.first, ""});
          Model::const_iterator expected = model.end();
          bool moved = false;
          switch (random() % 3) {
            case 0:
              expected = model.upper_bound(probe);
              moved = cursor.next();
              break;
            case 1: {
              const auto at = kind == TableKind::plain ? first_of_key : model.lower_bound(place);
              if (at != model.begin()) expected = std::prev(at);
              moved = cursor.previous();
              break;
            }
            default:
              expected = first_of_key;
              while (expected != model.end() && expected->first == place.first) ++expected;
              moved = cursor.next_key();
              break;
          }
          REQUIRE(moved == (expected != model.end()));
          if (!moved) continue;
          REQUIRE(cursor.key() == expected->first);
          REQUIRE(cursor.value() == expected->second);
        }
        return Bytes();
      });
      REQUIRE(done);
    }
  }
}

TEST_CASE("the first write creates a table; reading or clearing a table does not") {
  Rig rig;
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    auto table = txn.table("t");
    CHECK_FALSE(table.exists());
    CHECK_FALSE(table.get("k"));
    CHECK(table.size() == 0);
    CHECK(table.empty());
    CHECK(table.clear());
    CHECK_FALSE(table.remove("k"));
    CHECK_FALSE(table.remove("k", "v"));
    auto cursor = table.cursor();
    CHECK_FALSE(cursor.first());
    CHECK_FALSE(table.exists());
    return Bytes();
  }));
  CHECK(rig.read().tables().empty());
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    auto table = txn.table("t");
    auto same = txn.table("t");
    auto cursor = table.cursor();
    CHECK(same.put("k", "v"));
    // Both handles and the cursor see the table that one of them has created.
    CHECK(table.exists());
    CHECK_FALSE(table.empty());
    CHECK(table.get("k") == "v");
    CHECK(cursor.first());
    CHECK(txn.table("t").get("k") == "v");
    return Bytes();
  }));
  CHECK(rig.read().tables() == std::vector<std::string>{"t"});
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.table("t").clear());
    return Bytes();
  }));
  CHECK(rig.table("t")->exists());
  CHECK(rig.table("t")->size() == 0);
}

TEST_CASE("keys and values of exactly the largest size are accepted, and longer ones are refused") {
  Rig rig;
  const std::string key(511, 'k');
  const std::string name(255, 'n');
  REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.table(name).put(key, std::string(100'000, 'v')));
    CHECK(txn.table("_one").put(std::string_view("\0", 1), ""));
    CHECK(txn.duplicates_table("d").put(key, std::string(511, 'v')));
    CHECK(txn.duplicates_table("d").put("k", "v"));
    return Bytes();
  }));
  CHECK(rig.table(name)->get(key)->size() == 100'000);
  CHECK(rig.table("_one")->get(std::string_view("\0", 1)) == "");
  CHECK(rig.table("d")->contains(key, std::string(511, 'v')));
  // Looking for a longer key finds nothing, and is not an error.
  CHECK_FALSE(rig.table(name)->get(key + "k"));
  CHECK_FALSE(rig.table(name)->get(""));
  CHECK_FALSE(rig.table("d")->contains("k", ""));
  CHECK_FALSE(rig.table("d")->contains("k", std::string(512, 'v')));
  CHECK_FALSE(rig.table(std::string(256, 'n'))->exists());
  CHECK_FALSE(rig.table("__flotilla")->exists());
}

TEST_CASE("a refused write fails its command, even if the command ignores the error") {
  using Misuse = std::function<void(WriteTxn&)>;
  const std::string long_key(512, 'k');
  const std::string value_over(flotilla::value_bytes_max + 1, 'v');
  const auto ignore = [](const auto&) {};
  const std::vector<std::pair<const char*, Misuse>> misuses{
      {"empty key", [&](WriteTxn& txn) { ignore(txn.table("t").put("", "v")); }},
      {"long key", [&](WriteTxn& txn) { ignore(txn.table("t").put(long_key, "v")); }},
      {"insert", [&](WriteTxn& txn) { ignore(txn.table("t").insert(long_key, "v")); }},
      {"remove", [&](WriteTxn& txn) { ignore(txn.table("t").remove(long_key)); }},
      {"remove pair", [&](WriteTxn& txn) { ignore(txn.table("t").remove("", "v")); }},
      {"value", [&](WriteTxn& txn) { ignore(txn.table("t").put("k", value_over)); }},
      {"empty duplicate", [&](WriteTxn& txn) { ignore(txn.duplicates_table("d").put("k", "")); }},
      {"long duplicate", [&](WriteTxn& txn) { ignore(txn.duplicates_table("d").put("k", long_key)); }},
      {"remove duplicate", [&](WriteTxn& txn) { ignore(txn.duplicates_table("d").remove("k", long_key)); }},
      {"empty name", [&](WriteTxn& txn) { ignore(txn.table("").put("k", "v")); }},
      {"long name", [&](WriteTxn& txn) { ignore(txn.table(std::string(256, 'n')).put("k", "v")); }},
      {"reserved name", [&](WriteTxn& txn) { ignore(txn.table("__flotilla").put("applied", "v")); }},
      {"zero in name", [&](WriteTxn& txn) { ignore(txn.table(std::string_view("a\0b", 3)).put("k", "v")); }},
      {"kind", [&](WriteTxn& txn) { ignore(txn.duplicates_table("t").put("k", "v")); }},
      {"other kind", [&](WriteTxn& txn) { ignore(txn.table("d").clear()); }},
      {"kind of a table to be",
       [&](WriteTxn& txn) {
         ignore(txn.table("new").size());
         ignore(txn.duplicates_table("new").put("k", "v"));
       }},
  };
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "before"}));
  REQUIRE(rig.command("add", {"d", "k", "before"}));
  for (const auto& misuse : misuses) {
    for (const bool wrote : {false, true}) {
      CAPTURE(misuse.first);
      CAPTURE(wrote);
      const auto refused = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        if (wrote) CHECK(txn.table("t").put("k", "after"));
        misuse.second(txn);
        return "all is well";
      });
      REQUIRE_FALSE(refused);
      CHECK(refused.error() == Errc::invalid_argument);
      CHECK(rig.table("t")->get("k") == "before");
      CHECK(rig.table("d")->size() == 1);
      CHECK(rig.read().tables().size() == 2);
    }
  }
  CHECK(rig.run([](WriteTxn& txn) { return txn.duplicates_table("t").put("k", "v").map([] { return Bytes(); }); })
            .error()
            .message() == "command body: table t is plain, but was opened as a table with duplicates");
  CHECK(rig.run([](WriteTxn& txn) { return txn.table("d").put("k", "v").map([] { return Bytes(); }); })
            .error()
            .message() == "command body: table d has sorted duplicates, but was opened as a plain table");
  // This error counts even if the command returns one of its own. The next command is not affected.
  const auto own = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.table("new").put("", "v").error() == Errc::invalid_argument);
    return flotilla::fail(Errc::not_found, "own");
  });
  CHECK(own.error() == Errc::invalid_argument);
  CHECK(own.error().message() == "command body: a key in table new has 1 to 511 bytes, not 0");
  CHECK(rig.command("put", {"t", "k", "after"}));
}

TEST_CASE("a loop that keeps inserting ahead of itself ends, and its command fails after the same write everywhere") {
  const std::string large(flotilla::value_bytes_max - 1000, 'x');
  std::vector<int> visited;
  for (int member = 0; member < 2; ++member) {
    Rig rig;
    REQUIRE(rig.command("put", {"t", "1000", "job"}));
    int number = 0;
    const auto endless = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
      auto table = txn.table("t");
      number = 1000;
      for (auto [key, value] : table.all()) {
        REQUIRE(number < 2000);
        CHECK(table.put(std::to_string(++number), value));
        CHECK_FALSE(table.insert(key, large));  // counts as a write, although the key exists
      }
      return Bytes();
    });
    CHECK(endless.error() == Errc::command_failed);
    CHECK(endless.error().message().starts_with("command body: the command wrote more than 1024 MiB"));
    CHECK(rig.table("t")->size() == 1);
    CHECK(rig.command("put", {"t", "k", "v"}));  // the limit applies to each command alone
    visited.push_back(number);
  }
  CHECK(visited[0] == visited[1]);
  CHECK(visited[0] == 1017);
}

TEST_CASE("insert and remove never answer false for a write that was refused") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  const std::string long_key(512, 'k');
  const std::function<bool(flotilla::WriteTable&)> refused[] = {
      [&](auto& table) { return table.insert(long_key, "v"); },
      [&](auto& table) { return table.remove(long_key); },
      [&](auto& table) { return table.remove(long_key, "v"); },
  };
  for (const auto& write : refused) {
    const auto done = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
      auto table = txn.table("t");
      CHECK_FALSE(table.insert("k", "w"));
      if (!write(table)) return flotilla::fail(Errc::not_found, "taken");
      return Bytes();
    });
    CHECK(done.error() == Errc::invalid_argument);
    CHECK(done.error().message() == "command body: a key in table t has 1 to 511 bytes, not 512");
    const auto caught = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
      auto table = txn.table("t");
      CHECK_THROWS_AS(write(table), std::runtime_error);
      return Bytes();
    });
    CHECK(caught.error() == Errc::invalid_argument);
  }
}

TEST_CASE("a command that would create table 1,001 fails, and no other command is affected") {
  Rig rig;
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    for (std::size_t i = 0; i < flotilla::tables_max; ++i) CHECK(txn.table("t" + std::to_string(i)).put("k", "v"));
    return Bytes();
  }));
  const auto outcomes =
      rig.apply({command_entry(2, "put", {"t0", "k", "w"}), command_entry(3, "put", {"more", "k", "w"}),
                 command_entry(4, "put", {"t999", "k", "w"})})
          .value();
  CHECK(outcomes[0].result);
  CHECK(outcomes[1].result.error() == Errc::too_many_tables);
  CHECK(outcomes[2].result);
  rig.reopen();
  CHECK(rig.read().tables().size() == flotilla::tables_max);
  CHECK(rig.table("t999")->get("k") == "w");
  CHECK(rig.command("put", {"more", "k", "w"}).error() == Errc::too_many_tables);
}

TEST_CASE("a table that a transaction opens again is never confused with another name or kind") {
  Rig rig;
  constexpr int count = 900;  // many more than a transaction caches
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    for (int i = 0; i < count; ++i) txn.table(std::to_string(i)).put("name", std::to_string(i));
    return Bytes();
  }));
  int wrong_names = 0, wrong_kinds = 0;
  const auto refused = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    for (int i = 0; i < count; ++i) {
      wrong_names += txn.table(std::to_string(i)).get("name") != std::to_string(i);
      wrong_kinds += txn.duplicates_table(std::to_string(i)).exists();
    }
    return Bytes();
  });
  CHECK(refused.error() == Errc::invalid_argument);
  CHECK(wrong_names == 0);
  CHECK(wrong_kinds == 0);
}

TEST_CASE("the stored schema guards a table at once, also if the transaction has opened it before") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  const auto refused = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.table("t").put("k", "before"));
    CHECK(flotilla::detail::running_command.state->store_schema(
        "t", {.phase = flotilla::state::StoredTable::Phase::recorded}));
    txn.table("t").put("k", "after");
    return Bytes();
  });
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message().find("belongs to the stored schema") != std::string::npos);
}

TEST_CASE("cursors can be moved, and destroying one does not affect the others") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  const ReadTxn txn = rig.read();
  auto one = txn.table("t").cursor();
  auto two = txn.table("t").cursor();
  auto three = txn.table("t").cursor();
  CHECK(one.first());
  CHECK(two.first());
  { const auto ended = std::move(two); }
  CHECK(three.last());
  one = std::move(three);
  CHECK(one.valid());
  CHECK_FALSE(one.next());
  CHECK_FALSE(one.previous());
}

TEST_CASE("a command that only clears a table and then fails changes nothing") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  const auto failed = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.table("t").clear());
    return flotilla::fail(Errc::not_found, "changed my mind");
  });
  CHECK_FALSE(failed);
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("a command that only removes a pair and then fails changes nothing") {
  Rig rig;
  REQUIRE(rig.command("add", {"d", "k", "1"}));
  const auto failed = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.duplicates_table("d").remove("k", "1"));
    return flotilla::fail(Errc::not_found, "changed my mind");
  });
  CHECK_FALSE(failed);
  CHECK(rig.table("d")->contains("k", "1"));
}

TEST_CASE("the limit on writes applies to each command of a batch alone") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  const std::string mebibyte(1u << 20, 'x');
  rig.set_body([&](WriteTxn& txn) -> Result<Bytes> {
    for (int i = 0; i < 600; ++i) CHECK_FALSE(txn.table("t").insert("k", mebibyte));  // counts, but writes nothing
    return Bytes();
  });
  const auto outcomes = rig.apply({command_entry(2, "body", {}), command_entry(3, "body", {})}).value();
  CHECK(outcomes.at(0).result);
  CHECK(outcomes.at(1).result);
}

TEST_CASE("a cursor can search for a key or a value that is longer than any that a table can hold") {
  Rig rig;
  const std::string longest(511, 'k');
  REQUIRE(rig.command("add", {"d", longest, "a"}));
  REQUIRE(rig.command("add", {"d", longest, longest}));
  REQUIRE(rig.command("add", {"d", "later", "z"}));
  const ReadTxn txn = rig.read();
  auto cursor = txn.table("d").cursor();
  REQUIRE(cursor.seek(longest + "k"));
  CHECK(cursor.key() == "later");
  CHECK_FALSE(cursor.find(longest, longest + "k"));
}

TEST_SUITE_END();

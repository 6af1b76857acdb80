// Writes into pages that LMDB alone cannot split (engine/lmdb/splits.hpp), one case for each kind of page.
#include <fmt/format.h>

#include "base/random.hpp"
#include "state/page_sizes.hpp"

using namespace state_test;

namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;

/// Puts the pairs in this order, and checks that the table then has them, and nothing else.
void put_all(Rig& rig, TableKind kind, const Pairs& pairs) {
  const bool plain = kind == TableKind::plain;
  const auto result = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    for (const auto& [key, value] : pairs) {
      plain ? txn.table("t").put(key, value) : txn.duplicates_table("t").put(key, value);
    }
    return Bytes();
  });
  REQUIRE((result ? "" : result.error().message()) == "");
  check_sound(rig);
  std::map<std::string, std::string> newest;
  for (const auto& [key, value] : pairs) newest[key] = value;
  Pairs expected = plain ? Pairs(newest.begin(), newest.end()) : pairs;
  std::ranges::sort(expected);
  Pairs found;
  const auto txn = rig.read();
  for (const auto& [key, value] : txn.table("t").all()) found.emplace_back(key, value);
  CHECK((found == expected));
}

void put_all(TableKind kind, const Pairs& pairs, std::size_t page_bytes = 4096) {
  Rig rig(test_commands(), with_pages(page_bytes));
  put_all(rig, kind, pairs);
}

std::string padded(std::string key, std::size_t bytes) {
  key.resize(bytes, '.');
  return key;
}

/// A full leaf: 16 tiny pairs, and then 16 pairs of 242 bytes.
Pairs lopsided_leaf() {
  Pairs pairs;
  for (char key = 'a'; key <= 'p'; ++key) pairs.emplace_back(std::string(1, key), "1");
  for (int number = 10; number < 26; ++number) pairs.emplace_back(fmt::format("z{}", number), std::string(229, 'x'));
  return pairs;
}

/// Keys that fill a branch page of 4 KiB: 17 long ones, and then 19 tiny ones.
std::vector<std::string> lopsided_keys() {
  std::vector<std::string> keys;
  for (int number = 9; number < 26; ++number) keys.push_back(padded(fmt::format("A{:02}", number), 230));
  for (char key = 'a'; key <= 's'; ++key) keys.emplace_back(1, key);
  return keys;
}

/// Two of these pairs fill a leaf. If they come in order, each gets a leaf of its own, and its key goes to the branch page.
Pairs leaf_each(const std::vector<std::string>& keys) {
  Pairs pairs;
  for (const std::string& key : keys) pairs.emplace_back(key, std::string(1600 - key.size(), 'v'));
  return pairs;
}

}  // namespace

TEST_SUITE_BEGIN("state.lopsided");

TEST_CASE("a put succeeds between large pairs that share their page with tiny ones") {
  Pairs pairs = lopsided_leaf();
  pairs.emplace_back("z0", std::string(238, 'x'));
  put_all(TableKind::plain, pairs);
}

TEST_CASE("a put succeeds if the tiny pairs come after the large ones") {
  Pairs pairs;
  for (int number = 10; number < 26; ++number) pairs.emplace_back(fmt::format("A{}", number), std::string(227, 'x'));
  for (char key = 'a'; key <= 'r'; ++key) pairs.emplace_back(std::string(1, key), "1");
  pairs.emplace_back("A0", std::string(240, 'x'));
  put_all(TableKind::plain, pairs);
}

TEST_CASE("a tiny value between large ones can be replaced with a large one") {
  Pairs pairs = lopsided_leaf();
  pairs.emplace_back("z0", "");
  pairs.emplace_back("z0", std::string(238, 'x'));
  put_all(TableKind::plain, pairs);
}

TEST_CASE("a put succeeds if no key fits between the tiny ones") {
  // With pages of 16 KiB, the second pair can have pages of its own, and still be tiny in its leaf.
  Pairs pairs;
  for (std::size_t zeros = 0; zeros < 16; ++zeros) {
    pairs.emplace_back("a" + std::string(zeros, '\0'), std::string(zeros == 1 ? 100'000 : 1, 'v'));
  }
  for (int number = 10; number < 26; ++number) pairs.emplace_back(fmt::format("z{}", number), std::string(980, 'x'));
  pairs.emplace_back("z0", std::string(1000, 'x'));
  put_all(TableKind::plain, pairs, 16384);
}

TEST_CASE("what a command has read stays unchanged if a put moves other pairs") {
  Rig rig(test_commands(), with_pages(16384));
  const auto key_of = [](std::size_t zeros) { return "a" + std::string(zeros, '\0'); };
  const auto large = [](std::size_t zeros) { return std::string(20'000, static_cast<char>('a' + zeros)); };
  Pairs pairs;
  for (std::size_t zeros = 0; zeros < 16; ++zeros) pairs.emplace_back(key_of(zeros), large(zeros));
  for (int number = 10; number < 26; ++number) pairs.emplace_back(fmt::format("z{}", number), std::string(980, 'x'));
  put_all(rig, TableKind::plain, pairs);
  const auto result = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    auto table = txn.table("t");
    table.put("z0", std::string(1000, 'x'));
    std::vector<std::string_view> views;
    for (std::size_t zeros = 0; zeros < 16; ++zeros) views.push_back(table.get(key_of(zeros)).value_or(""));
    for (std::size_t zeros = 0; zeros < 16; ++zeros) table.put(key_of(zeros), large(25));
    for (std::size_t zeros = 0; zeros < 16; ++zeros) {
      if (views[zeros] != large(zeros)) return "changed";
    }
    return "unchanged";
  });
  CHECK(result.value() == "unchanged");
}

TEST_CASE("a user's key may be that of a filler") {
  // The first filler comes after the third tiny key of the branch page.
  const std::string filler = "c" + std::string(506, '\0') + "\xff\xff\xff\xff";
  Pairs pairs = leaf_each(lopsided_keys());
  pairs.emplace_back(filler, "mine");
  for (auto& pair : leaf_each({padded("A150", 240), padded("A151", 240)})) pairs.push_back(pair);
  put_all(TableKind::plain, pairs);
}

TEST_CASE("a value can be added between long values of a key that also has tiny ones") {
  Pairs pairs;
  for (const auto& [key, value] : lopsided_leaf()) pairs.emplace_back("key", key[0] == 'z' ? key + value : key);
  pairs.emplace_back("key", padded("z0", 240));
  put_all(TableKind::sorted_duplicates, pairs);
}

TEST_CASE("a key with duplicates can be added between large ones") {
  Pairs pairs = lopsided_leaf();
  pairs.emplace_back("z0", std::string(238, 'x'));
  put_all(TableKind::sorted_duplicates, pairs);
}

TEST_CASE("a put succeeds below a branch page that has long keys and tiny ones") {
  auto keys = lopsided_keys();
  keys.insert(keys.end(), {padded("A150", 240), padded("A151", 240)});
  put_all(TableKind::plain, leaf_each(keys));
}

TEST_CASE("a put succeeds below such a branch page if no key fits between the tiny ones") {
  std::vector<std::string> keys;
  for (int number = 10; number < 21; ++number) keys.push_back(padded(fmt::format("A{}", number), 376));
  for (std::size_t zeros = 0; zeros < 13; ++zeros) keys.push_back("a" + std::string(zeros, '\0'));
  keys.insert(keys.end(), {padded("A150", 240), padded("A151", 240)});
  put_all(TableKind::plain, leaf_each(keys));
}

TEST_CASE("a put succeeds below such a branch page if the leaf that gets the fillers is lopsided too") {
  Pairs pairs = leaf_each(lopsided_keys());
  pairs.emplace_back("c", std::string(229, 'x'));
  for (int number = 10; number < 25; ++number) pairs.emplace_back(fmt::format("c{}", number), std::string(227, 'x'));
  for (char key = 'a'; key <= 'q'; ++key) pairs.emplace_back(std::string("c") + key, "1");
  for (auto& pair : leaf_each({padded("A150", 240), padded("A151", 240)})) pairs.push_back(pair);
  put_all(TableKind::plain, pairs);
}

TEST_CASE("a value can be added below such a branch page in the tree of a key's values") {
  // With these values, each of the keys is the last value that fits into a leaf. It then begins the next leaf.
  Pairs pairs;
  const auto add_with_others = [&](const std::string& first) {
    pairs.emplace_back("key", first);
    for (int number = 0; number < 7; ++number) pairs.emplace_back("key", padded(first + std::to_string(number), 498));
  };
  for (const std::string& first : lopsided_keys()) add_with_others(first);
  for (int number = 100; number < 140; ++number) pairs.emplace_back("key", padded(fmt::format("A15{}", number), 240));
  put_all(TableKind::sorted_duplicates, pairs);
}

TEST_CASE("a removal succeeds if it makes a key of such a branch page longer") {
  auto keys = lopsided_keys();
  keys.insert(keys.begin() + 7, "A16");
  keys[1].resize(218);
  keys.emplace_back("t");
  keys[2].resize(224);
  keys.insert(keys.begin() + 12, padded("A15z", 240));  // this pair moves to the next leaf when that is empty
  Rig rig(test_commands(), with_pages(4096));
  put_all(rig, TableKind::plain, leaf_each(keys));
  const auto removed =
      rig.run([](WriteTxn& txn) -> Result<Bytes> { return txn.table("t").remove("A16") ? "" : "not found"; });
  REQUIRE((removed ? *removed : removed.error().message()) == "");
  check_sound(rig);
  CHECK(rig.table("t")->size() == keys.size() - 1);
}

TEST_CASE("the reserved table takes timers of any sizes in any order") {
  Rig rig(test_commands(), with_pages(16384));
  const auto started = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    const auto start = [&](int seconds, std::size_t bytes) {
      txn.schedule(txn.time() + std::chrono::seconds(seconds), "get", {std::string(bytes, 'x')});
    };
    for (int number = 0; number < 14; ++number) start(100 + number, 0);
    for (int number = 0; number < 16; ++number) start(200 + number, 904);
    start(150, 958);
    return Bytes();
  });
  REQUIRE((started ? "" : started.error().message()) == "");
  check_sound(rig);
  std::size_t timers = 0;
  rig.close();
  const auto tables = dump(rig.options().directory);
  for (const auto& [key, value] : tables.at("__flotilla")) timers += key.starts_with("timer/") ? 1 : 0;
  CHECK(timers == 31);
}

TEST_CASE("a table of likes and posts takes any number of them") {
  for (const std::size_t page_bytes : page_sizes) {
    CAPTURE(page_bytes);
    flotilla::Random random(first_seed());
    Pairs pairs;
    for (int row = 0; row < 20'000; ++row) {
      const bool post = random.one_in(2);
      const std::size_t most = page_bytes / 16 - 44;
      pairs.emplace_back(fmt::format("user{}:{}:{}", random.below(100), post ? "post" : "like", row * 7919 % 100'000),
                         std::string(post ? most - random.below(most / 2) : 1, 'x'));
    }
    put_all(TableKind::plain, pairs, page_bytes);
  }
}

TEST_CASE("tables with long names can be created beside many with short names") {
  Rig rig(test_commands(), with_pages(4096));
  std::vector<std::string> names;
  for (int number = 631; number >= 0; --number) {
    names.push_back({static_cast<char>('0' + number / 26), static_cast<char>('a' + number % 26)});
  }
  while (names.size() < flotilla::tables_max) names.push_back(fmt::format("z{:x<242}", 5000 - names.size()));
  const auto created = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    for (const std::string& name : names) txn.table(name).put("k", name);
    return Bytes();
  });
  REQUIRE((created ? "" : created.error().message()) == "");
  check_sound(rig);
  for (const std::string& name : names) CHECK(rig.table(name)->get("k") == name);
}

TEST_SUITE_END();

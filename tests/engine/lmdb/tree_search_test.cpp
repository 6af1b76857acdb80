// The search that read transactions use instead of LMDB's.
#include "engine/lmdb/tree_search.hpp"

#include <map>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "engine/lmdb/page.hpp"
#include "engine/pairs/pair_checksum.hpp"
#include "state/support.hpp"

using namespace state_test;
using flotilla::Random;
using flotilla::state::MappedTree;
using flotilla::state::search;

namespace {

/// Few different bytes, so that keys share prefixes and differ in their highest bits.
std::string similar_key(Random& random) {
  constexpr char bytes[] = {'\0', '\x7f', '\x80', '\xff'};
  std::string key(random.below(3) * 7, 'k');
  for (auto left = 1 + random.below(random.below(50) == 0 ? 400 : 6); left > 0; --left) key += bytes[random.below(4)];
  return key;
}

std::string value_of_any_size(Random& random) {
  return std::string(random.below(random.below(20) == 0 ? 10'000 : 200), static_cast<char>(random.next()));
}

}  // namespace

TEST_SUITE_BEGIN("state.tree_search");

TEST_CASE("read transactions find exactly the keys of their own commit, in more tables than they remember") {
  using Tables = std::vector<std::map<std::string, std::string>>;
  Random random(first_seed());
  Rig rig;
  Tables tables(10);
  std::vector<std::pair<ReadTxn, Tables>> open;
  const auto check = [&](const ReadTxn& txn, const Tables& expected) {
    std::vector<Table> views;
    for (std::size_t i = 0; i < expected.size(); ++i) views.push_back(txn.table(std::to_string(i)));
    for (int i = 0; i < 1000; ++i) {
      const std::size_t table = random.below(expected.size());
      if (random.below(4) == 0) views[table] = txn.table(std::to_string(table));
      const std::string key = similar_key(random);
      const auto row = expected[table].find(key);
      const auto found = views[table].get(key);
      REQUIRE((row == expected[table].end() ? !found : found == row->second));
    }
  };
  for (int round = 0; round < 20; ++round) {
    REQUIRE(rig.run([&](WriteTxn& txn) {
      for (int i = 0; i < 1000; ++i) {
        const std::size_t table = random.below(1 + random.below(tables.size()));
        const std::string key = similar_key(random);
        if (random.below(5) == 0) {
          tables[table].erase(key);
          txn.table(std::to_string(table)).remove(key);
        } else {
          txn.table(std::to_string(table)).put(key, tables[table][key] = value_of_any_size(random));
        }
      }
      txn.table("3").clear();
      tables[3].clear();
      return Bytes();
    }));
    check(rig.read(), tables);
    if (round % 5 == 0) open.emplace_back(rig.read(), tables);
  }
  for (const auto& [txn, expected] : open) check(txn, expected);
}

TEST_CASE("the search needs no help in sound pages, and stays inside damaged ones") {
  Random random(first_seed());
  Rig rig;
  std::map<std::string, std::string> rows;
  while (rows.size() < 3000) rows[similar_key(random)] = value_of_any_size(random);
  REQUIRE(rig.run([&](WriteTxn& txn) {
    for (const auto& [key, value] : rows) txn.table("t").put(key, value);
    return Bytes();
  }));
  rig.close();
  std::string file = flotilla::files::read_file(flotilla::files::posix_file_system(), rig.data_file()).value();
  // In the main table, the record of a tree follows its name, and both follow the size of the name.
  const std::size_t name = file.find(std::string("\x30\0\0\0\x02\0\x01\0t", 9));
  REQUIRE(name != std::string::npos);
  const auto record = flotilla::state::TreeRecord::of(std::string_view(file).substr(name + 9));
  REQUIRE(record.depth > 1);
  const MappedTree tree{file, static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)), record.root, record.depth};
  for (const auto& [key, value] : rows)
    REQUIRE(flotilla::state::without_checksum(search(tree, key).value.value()) == value);
  CHECK(search(tree, "").is_certain);

  int doubts = 0;
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < 500; ++i) file[random.below(file.size())] = static_cast<char>(random.next());
    for (const auto& [key, value] : rows) {
      const auto found = search(tree, key);
      doubts += found.is_certain ? 0 : 1;
      if (!found.value) continue;
      REQUIRE((found.value->data() >= file.data() &&
               found.value->data() + found.value->size() <= file.data() + file.size()));
    }
  }
  CHECK(doubts > 0);
}

TEST_SUITE_END();

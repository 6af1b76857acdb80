// The shortcuts of searches: what a TableCursor remembers, and our own comparison of keys.
#include "engine/lmdb/table_cursor.hpp"

#include <map>
#include <optional>
#include <string>

#include "base/random.hpp"
#include "engine/pairs/direct_txn.hpp"
#include "state/page_sizes.hpp"

namespace table_cursor_test {
namespace {

namespace state = flotilla::state;
using flotilla::Random;
using flotilla::TableKind;

/// Returns the same key, one that follows closely, or one that differs only in its length or at its start.
std::string key_near(std::string key, Random& random) {
  switch (random.below(12)) {
    case 0: key.front() = static_cast<char>(random.below(2)); break;
    case 1: key.insert(0, 1, '\0'); break;
    case 2: key.erase(0, key.size() > 1 ? 1 : 0); break;
    case 3: key = std::string(random.one_in(3) ? 60 + random.below(10) : random.below(12), '\0') + key.back(); break;
    case 4: key[key.size() - std::min<std::size_t>(key.size(), 9)] ^= 1; break;
    case 5:
    case 6:
    case 7: key.back() = static_cast<char>(key.back() + static_cast<char>(random.below(6))); break;
    default: break;
  }
  return key;
}

TEST_CASE("searches for the same and for neighbouring keys see every write") {
  const state_test::TempDir dir;
  const auto env = state_test::new_environment(dir.path(), 4096);
  auto first = state::lmdb::Txn::begin_write(env.get()).value();
  MDB_dbi reserved = 0, table = 0;
  REQUIRE(state::TableWriter::create(first.get(), state::reserved_table, TableKind::plain, reserved) == 0);
  REQUIRE(state::TableWriter::create(first.get(), "t", TableKind::plain, table) == 0);
  REQUIRE(first.commit() == 0);
  state::DirectTxn txn(env.get(), reserved);
  REQUIRE(txn.begin() == 0);

  std::map<std::string, std::string> model, committed;
  Random random(1);
  std::string key = "k";
  for (int step = 1; step <= 200'000; ++step) {
    key = key_near(key, random);
    if (const std::uint64_t action = random.below(8); action < 2) {
      const std::string value = std::to_string(step) + std::string(random.below(random.one_in(50) ? 5000 : 60), 'v');
      REQUIRE(txn.write(table, TableKind::plain, {false, key, value}, nullptr) == 0);
      model[key] = value;
    } else if (action == 2) {
      const int code = txn.write(table, TableKind::plain, {true, key, std::nullopt}, nullptr);
      REQUIRE(code == (model.erase(key) > 0 ? 0 : MDB_NOTFOUND));
    } else {
      std::string_view value;
      REQUIRE(txn.get(table, key, value) == (model.contains(key) ? 0 : MDB_NOTFOUND));
      if (model.contains(key)) REQUIRE(value == model.at(key));
    }
    if (step % 30'001 == 0) {
      REQUIRE(txn.clear(table, TableKind::plain) == 0);
      model.clear();
    }
    if (step % 2000 != 0) continue;
    if (random.one_in(4)) {
      model = committed;
    } else {
      REQUIRE(txn.try_commit(0) == 0);
      committed = model;
    }
    REQUIRE(txn.restart() == 0);
  }
}

TEST_CASE("our comparison of keys has the order of LMDB's own") {
  const state_test::TempDir dir;
  const auto env = state_test::new_environment(dir.path(), 4096);
  const auto txn = state::lmdb::Txn::begin_write(env.get()).value();
  MDB_dbi ours = 0, theirs = 0;
  REQUIRE(state::TableWriter::create(txn.get(), "ours", TableKind::plain, ours) == 0);
  REQUIRE(mdb_dbi_open(txn.get(), "theirs", MDB_CREATE, &theirs) == 0);
  Random random(1);
  for (int round = 0; round < 20'000; ++round) {
    std::string one(1 + random.below(30), '\0');
    for (char& byte : one) byte = static_cast<char>(random.next());
    std::string other = one;
    other.resize(1 + random.below(30));
    for (std::uint64_t left = random.below(3); left > 0; --left)
      other[random.below(other.size())] = static_cast<char>(random.next());
    const MDB_val left = state::lmdb::to_val(one), right = state::lmdb::to_val(other);
    const auto sign_in = [&](MDB_dbi table) { return std::clamp(mdb_cmp(txn.get(), table, &left, &right), -1, 1); };
    REQUIRE(sign_in(ours) == sign_in(theirs));
  }
}

}  // namespace
}  // namespace table_cursor_test

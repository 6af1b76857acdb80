// A cascade that exceeds the limit on a command's writes.
#include <string>
#include <vector>

#include "model/life.hpp"

namespace flotilla::model_test::cascades {
namespace {

struct Child {
  int parent = 0;
};
constexpr auto parents = model::table<int, int>("parents");
constexpr auto children =
    model::table<int, Child>("children", model::reference("by_parent", parents, &Child::parent).cascade());
constexpr Command<void(int, int)> fill{"fill", "parent", "count"};
constexpr Command<void(int, int)> erase{"erase", "parent", "bytes_left"};

TEST_CASE("a cascade that is too large fails with its count, and one that just fits succeeds") {
  constexpr int rows = 60'000;
  Commands commands;
  commands.add(parents, children).add(fill, [](WriteTxn& txn, int parent, int count) {
    parents(txn).put(parent, 0);
    for (int id = 0; id < count; ++id) children(txn).put(id, {parent});
  });
  // Removing a key that does not exist uses up the command's limit, and needs no room.
  commands.add(erase, [](WriteTxn& txn, int parent, int bytes_left) {
    constexpr std::size_t bytes_per_removal = 512;
    const std::string key(bytes_per_removal - 256, 'k');
    WriteTable unused = txn.table("unused");
    for (std::size_t used = bytes_left; used < command_write_bytes_max; used += bytes_per_removal) unused.remove(key);
    try {
      parents(txn).remove(parent);
    } catch (const model::Rejected&) {
      return;  // the command must fail all the same
    }
  });
  Life db(commands);
  REQUIRE_OK(db.call(0, fill, 1, rows));
  constexpr int needed = rows * (256 + 4 + 256 + 10);
  CHECK_SAYS(db.call(0, erase, 1, needed - 1024), "would cascade to 60000 rows (60000 of children)");
  CHECK(children(db.txn()).size() == rows);
  REQUIRE_OK(db.call(0, erase, 1, needed + 1024));
  CHECK(children(db.txn()).empty());
}

}  // namespace
}  // namespace flotilla::model_test::cascades

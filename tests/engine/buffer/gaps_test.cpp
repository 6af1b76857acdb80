// Cursors leap over long stretches of removed pairs, and still find exactly the pairs of their own commit.
#include "engine/buffer/empty_ranges.hpp"

#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "state/support.hpp"
#include "state/txn/database.hpp"

namespace state_test::gaps {
namespace {

using Numbers = std::set<int>;
using Owned = std::pair<std::string, std::string>;

constexpr int number_count = 400;

Rig buffered_rig() {
  return Rig(test_commands(), [](StoreOptions& options) { options.buffer.bytes = 1 << 20; });
}

/// How a table stores numbers.
struct Form {
  bool has_duplicates = false;
  std::size_t width = 3;

  flotilla::WriteTable table(WriteTxn& txn) const {
    return has_duplicates ? txn.duplicates_table("q") : txn.table("q");
  }
  Owned pair_of(int number) const {
    const std::string digits = fmt::format("{:0{}}", number, width);
    return {has_duplicates ? std::to_string(number / 100) : digits, digits};
  }
  void set(WriteTxn& txn, Numbers& numbers, int from, int to, bool is_present) const {
    for (int number = from; number < std::min(to, number_count); ++number) {
      const auto [key, value] = pair_of(number);
      is_present ? void(table(txn).put(key, value)) : void(table(txn).remove(key, value));
      is_present ? void(numbers.insert(number)) : void(numbers.erase(number));
    }
  }
};

std::vector<int> numbers_in(flotilla::Range range) {
  std::vector<int> found;
  for (const auto [key, value] : range) found.push_back(std::stoi(std::string(value.substr(value.size() - 3))));
  return found;
}

bool has_exactly(const flotilla::Table& table, const Numbers& numbers, bool backward) {
  return backward ? numbers_in(table.all_backward()) == std::vector(numbers.rbegin(), numbers.rend())
                  : numbers_in(table.all()) == std::vector(numbers.begin(), numbers.end());
}

/// Runs a command that mostly removes. It reads what it has written, and may fail.
void change_somehow(Rig& rig, const Form& form, Numbers& numbers, std::mt19937& random) {
  const auto below = [&](int bound) { return static_cast<int>(random() % static_cast<unsigned>(bound)); };
  Numbers after = numbers;
  const bool fails = below(4) == 0;
  const auto done = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    for (int step = below(3); step >= 0; --step) {
      const int from = below(number_count);
      const int kind = below(8);
      form.set(txn, after, from, from + (kind < 3 ? 1 : below(80)), kind < 4);
      if (below(3) != 0) CHECK(has_exactly(form.table(txn), after, below(2) == 0));
    }
    return fails ? flotilla::fail(Errc::command_failed, "on purpose") : Result<Bytes>();
  });
  REQUIRE(done.has_value() == !fails);
  if (done) numbers = after;
}

TEST_CASE("commands and old readers find their own pairs among long stretches of removed ones") {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): a failure must be repeatable
  for (const Form form : {Form{false, 3}, Form{true, 3}, Form{false, 511}, Form{true, 511}}) {
    Rig rig = buffered_rig();
    Numbers numbers;
    REQUIRE(rig.run(
        [&](WriteTxn& txn) -> Result<Bytes> { return form.set(txn, numbers, 0, number_count, true), Bytes(); }));
    std::vector<std::pair<ReadTxn, Numbers>> readers;
    for (int round = 0; round < 200; ++round) {
      change_somehow(rig, form, numbers, random);
      if (round % 70 == 40) rig.store().disk().seal_buffer();
      if (round % 70 == 60) REQUIRE(rig.store().disk().flush());
      if (readers.size() == 5) readers.erase(readers.begin() + static_cast<int>(random() % 5));
      readers.emplace_back(rig.read(), numbers);
      for (const auto& [txn, seen] : readers) REQUIRE(has_exactly(txn.table("q"), seen, random() % 2 == 0));
    }
  }
}

TEST_CASE("the way to the head of a queue becomes one leap, even if only readers search for it") {
  for (const bool command_searches : {true, false}) {
    Rig rig = buffered_rig();
    const Form form;
    Numbers numbers;
    const auto set = [&](int from, int to, bool is_present) {
      REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        form.set(txn, numbers, from, to, is_present);
        return Bytes(command_searches ? (*form.table(txn).all().begin()).first : "");
      }));
    };
    set(0, number_count, true);
    for (int head = 0; head < 350; head += 5) {
      set(head, head + 5, false);
      if (!command_searches) CHECK(has_exactly(rig.read().table("q"), numbers, false));
    }
    const auto database = rig.store().databases().get();
    flotilla::state::buffer::View view;
    database->buffer()->refresh(view);
    const auto& layer = *view.newest().layer;
    const auto leap = [&](unsigned age) {
      return layer.empty_ranges()
          .skip_target(database->catalog()->at("q").dbi, {"000", {}}, layer.committed() - age, true)
          .value()
          .key;
    };
    CHECK(leap(0) > "320");
    CHECK(leap(10) > "150");
  }
}

}  // namespace
}  // namespace state_test::gaps

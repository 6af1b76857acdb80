// The store against std::map, with sizes of keys and values that are skewed in the ways that LMDB's page splits dislike.
// FLOTILLA_SEED is the first seed, and FLOTILLA_SEEDS their number.
#include <set>

#include "base/random.hpp"
#include "state/page_sizes.hpp"

using namespace state_test;

namespace {

using flotilla::Random;
using Pair = std::pair<std::string, std::string>;

/// Where the sizes vary.
enum class Skew : std::uint8_t { values, keys, branches, duplicates, duplicate_branches, duplicate_keys, anything };
constexpr std::uint64_t skews = 7;

/// Pairs by their number. In the order of the table, runs of tiny pairs alternate with runs of large ones.
class Shapes {
 public:
  Shapes(Skew skew, std::size_t page_bytes, Random& random)
      : skew_(skew), page_bytes_(page_bytes), random_(random), dense_(random.one_in(3)) {
    run_ = 16 + random.below(page_bytes == 4096 ? 8 : 28);
    if (skew == Skew::duplicate_branches) run_ *= 12;
  }

  bool duplicates() const { return skew_ >= Skew::duplicates && (skew_ != Skew::anything || dense_); }
  std::uint64_t count() const { return run_ * (skew_ == Skew::duplicate_branches ? 40 : 24); }

  Pair pair(std::uint64_t number) {
    const bool tiny = number / run_ % 2 == 0;
    const std::size_t counted = (page_bytes_ - 16) / 16 - 14;  // LMDB splits by count for nodes up to about this size
    const std::size_t long_key = std::min(counted, flotilla::key_bytes_max);
    const std::string sized = name(number, tiny ? 0 : long_key - number * 7 % 24);
    switch (skew_) {
      case Skew::values: return {name(number, 0), bytes(tiny ? random_.below(2) : counted - random_.below(24))};
      case Skew::keys: return {sized, bytes(random_.below(2))};
      case Skew::branches: return {sized, bytes(page_bytes_ * 2 / 5 - sized.size())};
      case Skew::duplicates: return {"key", sized};
      case Skew::duplicate_branches:  // leaves are full of long values, and a tiny one is the first of some
        return {"key", name(number, tiny && number % 6 == 0 ? 0 : long_key)};
      case Skew::duplicate_keys:
        return {name(number, 0), name(tiny ? 0 : random_.below(counted / long_key), tiny ? 0 : long_key - 24)};
      case Skew::anything: break;
    }
    const std::string key = name(number / 3, number / 3 % 5 == 0 ? number / 3 * 37 % 512 : 0);
    if (duplicates()) return {key, name(random_.below(8), random_.one_in(2) ? 0 : random_.below(512))};
    return {key, bytes(random_.below(std::uint64_t{1} << random_.below(18)))};
  }

 private:
  /// Names sort by their numbers. Among dense names, each tiny one is the very next after the one before it.
  std::string name(std::uint64_t number, std::size_t least_bytes) const {
    const bool chained = dense_ && least_bytes == 0 && skew_ != Skew::duplicate_branches;
    const std::uint64_t first = chained ? number - number % run_ : number;
    std::string text = {static_cast<char>(first >> 8), static_cast<char>(first)};
    text.resize(std::max(least_bytes, text.size() + number - first), chained ? '\0' : 'k');
    return text;
  }
  std::string bytes(std::size_t size) { return std::string(size, static_cast<char>('a' + random_.below(26))); }

  Skew skew_;
  std::size_t page_bytes_;
  Random& random_;
  bool dense_;
  std::uint64_t run_ = 0;
};

enum class Action : std::uint8_t { put, insert, remove_key, remove_pair, walk };
struct Operation {
  Action action = Action::put;
  Pair pair;
};

/// A table as std::map has it.
class Model {
 public:
  explicit Model(bool duplicates) : duplicates_(duplicates) {}

  /// Returns what the store must answer.
  std::string apply(const Operation& operation) {
    const auto& [key, value] = operation.pair;
    const auto found = keys_.find(key);
    const bool has_key = found != keys_.end();
    const bool has_pair = has_key && found->second.contains(value);
    switch (operation.action) {
      case Action::insert:
        if (duplicates_ ? has_pair : has_key) return "no";
        [[fallthrough]];
      case Action::put:
        if (!duplicates_) keys_.erase(key);
        keys_[key].insert(value);
        return "yes";
      case Action::remove_key: return keys_.erase(key) > 0 ? "yes" : "no";
      case Action::remove_pair:
        if (has_pair && found->second.erase(value) > 0 && found->second.empty()) keys_.erase(found);
        return has_pair ? "yes" : "no";
      case Action::walk: break;
    }
    std::string seen;
    int left = 3;
    for (auto at = keys_.lower_bound(key); at != keys_.end() && left > 0; ++at) {
      for (auto one = at->second.begin(); one != at->second.end() && left > 0; ++one, --left) seen += at->first + *one;
    }
    return seen;
  }

  std::vector<Pair> pairs() const {
    std::vector<Pair> all;
    for (const auto& [key, values] : keys_) {
      for (const std::string& value : values) all.emplace_back(key, value);
    }
    return all;
  }

 private:
  bool duplicates_;
  std::map<std::string, std::set<std::string>> keys_;
};

/// Returns the answers. What the command has read must stay as it was, so walks are put together only at the end.
template <class WriteTable>
std::vector<std::string> perform(WriteTable table, const std::vector<Operation>& operations) {
  std::vector<std::vector<std::string_view>> views;
  for (const auto& [action, pair] : operations) {
    const auto say = [&](bool done) { views.push_back({done ? "yes" : "no"}); };
    switch (action) {
      case Action::put:
        table.put(pair.first, pair.second);
        say(true);
        break;
      case Action::insert: say(table.insert(pair.first, pair.second)); break;
      case Action::remove_key: say(table.remove(pair.first)); break;
      case Action::remove_pair: say(table.remove(pair.first, pair.second)); break;
      case Action::walk:
        views.emplace_back();
        auto cursor = table.cursor();
        for (bool on = cursor.seek(pair.first); on && views.back().size() < 6; on = cursor.next()) {
          views.back().insert(views.back().end(), {cursor.key(), cursor.value()});
        }
    }
  }
  std::vector<std::string> answers;
  for (const auto& parts : views) {
    answers.emplace_back();
    for (const std::string_view part : parts) answers.back() += part;
  }
  return answers;
}

/// The table grows, changes, and shrinks. Numbers come in runs, upwards or downwards, or at random.
std::vector<Operation> choose_operations(Shapes& shapes, Random& random, std::uint64_t removals_in_10) {
  std::vector<Operation> operations(1 + random.below(shapes.count() / 6));
  const std::uint64_t step = std::array<std::uint64_t, 4>{0, 0, 1, shapes.count() - 1}[random.below(4)];
  std::uint64_t number = random.below(shapes.count());
  for (Operation& operation : operations) {
    number = step == 0 ? random.below(shapes.count()) : (number + step) % shapes.count();
    operation.pair = shapes.pair(number);
    if (random.one_in(10)) {
      operation.action = Action::walk;
    } else if (random.below(10) >= removals_in_10) {
      operation.action = random.one_in(5) ? Action::insert : Action::put;
    } else {
      const bool whole_key = operation.pair.first == "key" ? random.one_in(5000) : !random.one_in(4);
      operation.action = whole_key ? Action::remove_key : Action::remove_pair;
    }
  }
  return operations;
}

void compare(Rig& rig, const Model& model) {
  const auto expected = model.pairs();
  const auto txn = rig.read();
  const Table table = txn.table("t");
  std::vector<Pair> found;
  for (const auto& [key, value] : table.all()) found.emplace_back(key, value);
  REQUIRE(table.size() == expected.size());
  REQUIRE((found == expected));
  auto cursor = table.cursor();
  found.clear();
  for (bool on = cursor.last(); on; on = cursor.previous()) found.emplace_back(cursor.key(), cursor.value());
  REQUIRE(std::equal(found.rbegin(), found.rend(), expected.begin(), expected.end()));
}

void run_seed(std::uint64_t seed, std::size_t page_bytes) {
  Random random(seed);
  Shapes shapes(static_cast<Skew>(seed % skews), page_bytes, random);
  Model model(shapes.duplicates());
  Rig rig(test_commands(), with_pages(page_bytes));
  for (const std::uint64_t removals_in_10 : {0, 4, 9, 1}) {
    for (int command = 0; command < 20; ++command) {
      const auto operations = choose_operations(shapes, random, removals_in_10);
      const bool fails = random.one_in(10);
      std::vector<std::string> answers;
      const auto result = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        answers =
            shapes.duplicates() ? perform(txn.duplicates_table("t"), operations) : perform(txn.table("t"), operations);
        if (fails) return flotilla::fail(Errc::not_found, "on purpose");
        return Bytes();
      });
      REQUIRE((result ? "" : result.error().message()) == std::string(fails ? "on purpose" : ""));
      if (fails) continue;
      std::vector<std::string> expected;
      for (const Operation& operation : operations) expected.push_back(model.apply(operation));
      REQUIRE((answers == expected));
    }
    check_sound(rig);
    compare(rig, model);
  }
}

}  // namespace

TEST_SUITE_BEGIN("state.model");

TEST_CASE("a table has the pairs that std::map has, whatever their sizes and their order") {
  const char* const wanted = std::getenv("FLOTILLA_SEEDS");
#ifdef FLOTILLA_SANITIZED
  constexpr std::uint64_t usual = skews;
#else
  constexpr std::uint64_t usual = 3 * skews;
#endif
  const std::uint64_t seeds = wanted == nullptr ? usual : std::strtoull(wanted, nullptr, 10);
  for (std::uint64_t seed = first_seed(); seed < first_seed() + seeds; ++seed) {
    for (const std::size_t page_bytes : page_sizes) {
      CAPTURE(seed);
      CAPTURE(page_bytes);
      run_seed(seed, page_bytes);
    }
  }
}

TEST_SUITE_END();

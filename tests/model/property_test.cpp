// Random writes and selections give the same results as a std::map, also while a layout and indexes are being built.
// FLOTILLA_SEEDS sets the number of seeds.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>

#include "base/random.hpp"
#include "model/support.hpp"
#include "support/buffer_sizes.hpp"

namespace flotilla::model_test::property {
namespace {

using namespace std::chrono_literals;

struct Key {
  std::int8_t shelf = 0;
  std::string name;
  friend auto operator<=>(const Key&, const Key&) = default;  // NOLINT(modernize-use-nullptr): Clang 14 is wrong
};
struct OldItem {
  std::optional<int> serial;
  std::vector<std::string> tags;
  double weight = 0;
};
struct Item {
  double weight = 0;
  int tag_count = 0;
  std::optional<int> serial;
  std::vector<std::string> tags;
};

constexpr auto counted =
    model::layout<OldItem, Item>("counted", [](Item& item) { item.tag_count = static_cast<int>(item.tags.size()); });
constexpr auto by_serial = model::unique("by_serial", &Item::serial);
constexpr auto by_tag = model::index("by_tag", &Item::tags);
constexpr auto by_weight = model::index("by_weight", &Item::weight, &Key::shelf);
constexpr auto items = model::table<Key, Item>("items", counted, by_serial, by_tag, by_weight);

enum class Action : std::uint8_t { put, insert, update, remove, clear };
constexpr Command<bool(Action, Key, Item, bool)> act{"act"};

Result<bool> run_act(WriteTxn& txn, Action action, const Key& key, const Item& item, bool fails) {
  bool answer = true;
  if (action == Action::put) items(txn).put(key, item);
  if (action == Action::insert) answer = items(txn).insert(key, item);
  if (action == Action::update)
    items(txn).update(key, [&](Item& row) { row.weight += item.weight, row.serial = item.serial; });
  if (action == Action::remove) answer = items(txn).remove(key);
  if (action == Action::clear) items(txn).clear();
  if (fails) return fail(Errc::not_found, "as planned");
  return answer;
}

class Trial {
 public:
  explicit Trial(std::uint64_t seed)
      : random_(seed),
        cluster_(program(), {.members = 1,
                             .seed = seed,
                             .options = {.write_buffer_bytes = flotilla::test::random_buffer_bytes(seed),
                                         .auto_migrate = false}}) {}

  void run() {
    for (int round = 0; round < 600; ++round) {
      write();
      if (round > 100 && round % 5 == 0) cluster_.begin_step(0, {}, 200);
      if (round % 20 == 0) compare();
    }
    REQUIRE_OK(cluster_.migrate(0));
    compare();
    CHECK(writes_during_steps_ > 0);
  }

 private:
  static Commands program() { return Commands().add(items).add(act, run_act); }
  int below(int count) { return static_cast<int>(random_.below(static_cast<std::uint64_t>(count))); }
  std::string text() {
    std::string made(static_cast<std::size_t>(below(3)), ' ');
    for (char& byte : made) byte = std::array{'\0', '\1', 'a', '\xff'}.at(below(4));
    return made;
  }
  Key key() { return {std::array<std::int8_t, 4>{-128, -1, 0, 127}.at(below(4)), text()}; }

  void write() {
    const Key at = key();
    Item item{below(7) * 0.5 - 1, 0, {}, {}};
    for (int left = below(4); left > 0; --left) item.tags.push_back(text());
    item.tag_count = static_cast<int>(item.tags.size());
    const Action action = below(300) == 0 ? Action::clear : static_cast<Action>(below(4));
    const auto row = model_.find(at);
    const auto has_serial = [&](const auto& other) { return other.first != at && other.second.serial == item.serial; };
    const ReadTxn before = cluster_.read(0).value();
    if (below(2) == 0) item.serial = below(60);
    const bool fails = below(10) == 0;
    const auto steps = cluster_.status(0).steps;
    writes_during_steps_ += !steps.empty() && steps.front().state == Status::Step::State::running;
    const Result<bool> got = cluster_.call(0, act, action, at, item, fails);

    const bool exists = row != model_.end();
    const bool stores =
        action == Action::put || (action == Action::insert && !exists) || (action == Action::update && exists);
    if (action == Action::update && !exists) return void(model::error_as<model::Missing>(got.error()).value());
    if (stores && item.serial && (!exists || row->second.serial != item.serial) && !items(before).ready(by_serial) &&
        problem_of(got).find("is not enforced yet") != std::string::npos)
      return;
    if (stores && item.serial && std::ranges::any_of(model_, has_serial))
      return void(model::error_as<model::Duplicate>(got.error()).value());
    REQUIRE(problem_of(got) == (fails ? "as planned" : ""));
    if (fails) return;
    CHECK(*got == (action == Action::insert ? !exists : action != Action::remove || exists));
    if (action == Action::update) item.weight += row->second.weight, item.tags = row->second.tags;
    if (stores) model_[at] = item;
    if (action == Action::remove) model_.erase(at);
    if (action == Action::clear) model_.clear();
  }

  /// `sorted` has the key of each expected row, after the key by which the selection is sorted.
  template <class Selection, class By>
  void compare(const Selection& selection, const std::set<std::pair<By, Key>>& sorted) {
    std::vector<Key> expected;
    for (const auto& entry : sorted) expected.push_back(entry.second);
    CHECK(keys_of(selection) == expected);
    CHECK(selection.count() == expected.size());
    CHECK(selection.first().has_value() == !expected.empty());
    if (!expected.empty()) CHECK(selection.last().value().first == expected.back());
    const bool is_backward = below(2) == 0;
    if (is_backward) std::ranges::reverse(expected);
    std::vector<Key> paged;
    Bytes next;
    do {
      const std::size_t count = 1 + random_.below(5);
      const auto page = is_backward ? selection.backward().page(count, next) : selection.page(count, next);
      for (const auto& row : page.rows) paged.push_back(row.first);
      next = page.next;
    } while (!next.empty());
    CHECK(paged == expected);
  }

  void compare() {
    const ReadTxn txn = cluster_.read(0).value();
    REQUIRE_OK(model::verify(txn, program()));
    const Key low = key(), high = key();
    const std::string tag = text();
    const double weight = below(7) * 0.5 - 1;
    std::set<std::pair<int, Key>> all, between, shelf, serials;
    std::set<std::pair<std::string, Key>> tags;
    std::set<std::pair<std::pair<double, int>, Key>> heavy;
    for (const auto& [at, item] : model_) {
      const Item stored = items(txn).at(at);
      CHECK(std::tie(stored.weight, stored.serial, stored.tags) == std::tie(item.weight, item.serial, item.tags));
      all.emplace(0, at);
      if (at > low && at <= high) between.emplace(0, at);
      if (at.shelf == low.shelf && at.name.starts_with(low.name)) shelf.emplace(0, at);
      if (item.serial && *item.serial < 40) serials.emplace(*item.serial, at);
      if (item.weight >= weight) heavy.emplace(std::pair(item.weight, at.shelf), at);
      for (const std::string& one : item.tags) {
        if (one.starts_with(tag)) tags.emplace(one, at);
      }
    }
    compare(items(txn).all(), all);
    compare(items(txn).all().above(low).through(high.shelf, high.name), between);
    compare(items(txn).prefix(low.shelf).starting_with(low.shelf, low.name), shelf);
    if (items(txn).ready(by_serial)) compare(items(txn).by(by_serial).below(40), serials);
    if (items(txn).ready(by_tag)) compare(items(txn).by(by_tag).starting_with(tag), tags);
    if (items(txn).ready(by_weight)) compare(items(txn).by(by_weight).from(weight), heavy);
  }

  Random random_;
  testing::Cluster cluster_;
  std::map<Key, Item> model_;
  int writes_during_steps_ = 0;
};

TEST_CASE("tables and indexes agree with a model") {
  const char* const wanted = std::getenv("FLOTILLA_SEEDS");
  for (std::uint64_t seed = 1; seed <= (wanted == nullptr ? 5 : std::stoull(wanted)); ++seed) {
    CAPTURE(seed);
    Trial(seed).run();
  }
}

}  // namespace
}  // namespace flotilla::model_test::property

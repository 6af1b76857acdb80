// A table with an index gets another name, or another type of key.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::moves {

struct Sale {
  std::string buyer;
  void link(const Link& to) { to("buyer", buyer); }
};

template <class Key>
TableCode sales(const char* name, const auto&... origin) {
  const Ranked by_buyer(model::index("by_buyer", &Sale::buyer), [](const Facts& row) { return row.at("buyer"); });
  return code_of<Key, Sale>(name, by_buyer, origin...);
}

constexpr Id large_id = 5'000'000'000;

class Sales final : public TablePart {
 public:
  Sales() {
    using enum Verdict;
    const auto up = [](const int& key) { return key_for<std::string>(key); };
    const auto down = [](const std::string& key) { return std::stoi(key); };
    add({}, sales<int>("sales"));
    add({"rename the table", "first", wrong, {"was"}, {"rename with was"}}, sales<int>("sales_2"));
    add({"rename with was"}, sales<int>("sales_2", model::was("sales")));
    add({.name = "forget the old name", .after = "rename with was", .changes_writes = true}, sales<int>("sales_2"));
    add({.name = "rename it again", .after = "rename with was", .changes_writes = true},
        sales<int>("sales_3", model::was("sales_2")));
    add({"retype the key", "first", wrong, {"keys", "was"}, {"widen the key", "convert the key"}}, sales<Id>("sales"));
    add({.name = "widen the key", .widens = true}, sales<Id>("sales_2", model::was<int>("sales")));
    add({.name = "convert the key", .widens = true}, sales<std::string>("sales_2", model::was("sales", up, down)));
    verbs.push_back({"write_large", 3, [this](World& world) { write_large(world); }});
  }

  Facts draw_row(World& world, Id) const override { return {{"buyer", world.one_of({"ann", "bob", "eve"})}}; }

 private:
  void write_large(World& world) {
    if (!rollout.all_have(version_named("widen the key"))) return;
    const Facts row = draw_row(world, large_id);
    static_cast<void>(put(world, world.any_running(), {{large_id, row}}));
  }

  bool excuses_write(const Error& error, const Model& rows) const override {
    return rows.contains(large_id) && is_not_ready(error);
  }
};

const Registered<Sales> registered("sales");

}  // namespace flotilla::lifecycle::moves

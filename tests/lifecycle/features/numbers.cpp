// A number becomes wider, and clients use its new range too early.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::numbers {

template <class Number>
struct Account {
  Number cents;
  void link(const Link& to) { to("cents", cents); }
};
using Narrow = Account<std::int32_t>;
using Wide = Account<std::int64_t>;

constexpr std::int64_t fortune = 3'000'000'000;

class Accounts final : public TablePart {
 public:
  Accounts() {
    const auto up = [](Narrow row) { return Wide{row.cents}; };
    const auto down = [](Wide row) { return Narrow{static_cast<std::int32_t>(row.cents)}; };
    add({}, code_of<Id, Narrow>("accounts"));
    add({"widen a field", "first", Verdict::wrong, {"cents", "layout"}, {"widen by functions", "widen by names"}},
        code_of<Id, Wide>("accounts"));
    add({.name = "widen by functions", .widens = true},
        code_of<Id, Wide>("accounts", model::layout("wider", up, down)));
    add({.name = "widen by names", .widens = true},
        code_of<Id, Wide>("accounts", model::layout<Narrow, Wide>("wider")));
    verbs.push_back({"write_large", 8, [this](World& world) { write_large(world); }});
    expected.emplace_back("large numbers");
  }

  Facts draw_row(World& world, Id) const override { return {{"cents", std::to_string(world.draw(1000))}}; }

 private:
  static Model row_with(std::int64_t cents) { return {{40, {{"cents", std::to_string(cents)}}}}; }

  void write_large(World& world) {
    const std::size_t member = world.any_running();
    if (rollout.installed[member] == 0) return;
    world.count("large numbers");
    static_cast<void>(put(world, member, row_with(fortune)));
  }

  bool excuses_write(const Error& error, const Model& rows) const override {
    return rows == row_with(fortune) && is_not_ready(error);
  }
};

const Registered<Accounts> registered("accounts");

}  // namespace flotilla::lifecycle::numbers

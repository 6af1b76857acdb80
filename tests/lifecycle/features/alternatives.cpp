// The alternatives of an indexed variant are added, removed, moved, renamed and retyped.
#include <variant>

#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::alternatives {

struct Deposit {
  static constexpr const char* meaning = "in";
  int cents;
};
struct Withdrawal {
  static constexpr const char* meaning = "out";
  int cents;
};
struct Payout {
  static constexpr const char* meaning = "out";
  int cents;
};
struct Refund {
  static constexpr const char* meaning = "refund";
  int cents;
};
namespace retyped {
struct Withdrawal {
  static constexpr const char* meaning = "out";
  std::string cents;
};
}  // namespace retyped

template <class... Kinds>
struct Payment {
  std::variant<Kinds...> what;

  void link(const Link& to) { (link_as<Kinds>(to), ...); }
  template <class Kind>
  void link_as(const Link& to) {
    if (to.given != nullptr && to.given->at("kind") == Kind::meaning) what = Kind();
    std::string kind = Kind::meaning;
    if (Kind* const held = std::get_if<Kind>(&what)) to("kind", kind), to("cents", held->cents);
  }
};

std::string by_kind(const Facts& row) {
  return row.at("kind") + padded(row.at("cents"));
}

template <class... Kinds>
TableCode payments(const auto&... edits) {
  using Row = Payment<Kinds...>;
  return code_of<Id, Row>("payments", edits..., Ranked(model::index("by_kind", &Row::what), by_kind));
}

class Payments final : public TablePart {
 public:
  Payments() {
    using enum Verdict;
    add({}, payments<Deposit, Withdrawal>());
    add({"insert an alternative", "first", wrong, {"Withdrawal"}, {"append an alternative"}},
        payments<Deposit, Refund, Withdrawal>());
    add({"append an alternative"}, payments<Deposit, Withdrawal, Refund>());
    add({"swap alternatives", "append an alternative", wrong, {"what"}}, payments<Deposit, Refund, Withdrawal>());
    add({"remove an alternative", "append an alternative", wrong, {"what"}}, payments<Deposit, Withdrawal>());
    add({"rename an alternative", "first", wrong, {"Withdrawal", "Payout"}, {"declare the rename"}},
        payments<Deposit, Payout>());
    add({"declare the rename"}, payments<Deposit, Payout>(model::renamed<"Withdrawal", "Payout">));
    add({"retype an alternative", "first", wrong, {"cents"}}, payments<Deposit, retyped::Withdrawal>());
  }

  Facts draw_row(World& world, Id) const override {
    return {{"kind", world.one_of({"in", "out", has_migrated("append an alternative") ? "refund" : "out"})},
            {"cents", std::to_string(world.draw(5))}};
  }
};

const Registered<Payments> registered("payments");

}  // namespace flotilla::lifecycle::alternatives

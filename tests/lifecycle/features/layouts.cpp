// A layout changes the unit of an indexed field, or has a function that fails for some rows.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::layouts {

struct InCents {
  std::int64_t cents;
  void link(const Link& to) { to("cents", cents); }
};
struct InMills {
  std::int64_t mills;
  void link(const Link& to) { to("cents", mills, 10); }
};

InMills up(InCents row) {
  return {row.cents * 10};
}
InMills faulty_up(InCents row) {
  if (row.cents == 0) throw std::runtime_error("nothing is free");
  return up(row);
}
InCents down(InMills row) {
  return {row.mills / 10};
}

std::string price(const Facts& row) {
  return padded(row.at("cents"));
}

TableCode items(InMills (*convert)(InCents), const auto&... indexes) {
  return code_of<Id, InMills>("items", model::layout("in_mills", convert, down), indexes...);
}

class Items final : public TablePart {
 public:
  Items() {
    using enum Verdict;
    const auto in_cents = model::index(
        "by_price", +[](const InMills& row) { return row.mills / 10; });
    const auto in_mills = model::index(
        "by_price", +[](const InMills& row) { return row.mills; });
    const Ranked by_mills(model::index("by_mills", &InMills::mills), price);
    const Effect priced{.witness = {{"cents", "5"}}};

    add({}, code_of<Id, InCents>("items", Ranked(model::index("by_price", &InCents::cents), price)));
    add({"convert and keep the keys"}, items(up, Ranked(in_cents, price)));
    add({.name = "convert the keys too",
         .verdict = wrong,
         .words = {"by_price", "new name"},
         .remedies = {"convert and replace the index"},
         .changes_writes = true},
        items(up, Ranked(in_mills, price)), priced);
    add({.name = "convert and replace the index",
         .verdict = wrong,
         .words = {"dropped(\"by_price\")"},
         .remedies = {"convert and drop by name"},
         .changes_writes = true,
         .suspends_indexes = true},
        items(up, Ranked(model::dropped(in_mills), price), by_mills), priced);
    add({.name = "convert and drop by name", .suspends_indexes = true},
        items(up, model::dropped("by_price"), by_mills));
    add({"retype the index", "first", wrong, {"by_price", "new name"}, {"convert and keep the keys"}},
        items(up, model::index("by_price", [](const InMills& row) { return std::to_string(row.mills); })));
    add({.name = "convert with a fault",
         .verdict = wrong,
         .words = {"cannot be converted"},
         .remedies = {"convert and keep the keys"},
         .changes_writes = true},
        items(faulty_up, Ranked(in_cents, price)), {.witness = {{"cents", "0"}}});
  }

  Facts draw_row(World& world, Id) const override { return {{"cents", std::to_string(1 + world.draw(12))}}; }

 private:
  bool excuses_read(const Order& order, const Result<Page>& answer) const override {
    const bool is_unreadable =
        !answer && says(answer.error().message(), {"of items cannot be read", "nothing is free"});
    return is_unreadable ? has_row_with("cents", "0") : TablePart::excuses_read(order, answer);
  }
};

const Registered<Items> registered("items");

}  // namespace flotilla::lifecycle::layouts

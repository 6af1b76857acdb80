// Fields are added, removed, moved and renamed.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::fields {

struct Person {
  std::string name, city;
  void link(const Link& to) { to("name", name), to("city", city); }
};
struct Swapped {
  std::string city, name;
  void link(const Link& to) { to("name", name), to("city", city); }
};
struct Renamed {
  std::string name, town;
  void link(const Link& to) { to("name", name), to("city", town); }
};
struct Replaced {
  std::string name, phone;
  void link(const Link& to) { to("name", name), to("phone", phone); }
};
struct Appended {
  std::string name, city;
  std::optional<std::string> phone;
  void link(const Link& to) { to("name", name), to("city", city), to("phone", phone); }
};
struct Inserted {
  std::string name, phone, city;
  void link(const Link& to) { to("name", name), to("city", city), to("phone", phone); }
};
struct Shortened {
  std::string name;
  void link(const Link& to) { to("name", name); }
};

template <class Row>
TableCode people(const auto&... layouts) {
  return code_of<Id, Row>("people", layouts...);
}

class People final : public TablePart {
 public:
  People() {
    using enum Verdict;
    const auto swapped = model::layout<Person, Swapped>("swapped");
    const auto with_phone = model::layout<Swapped, Inserted>("with_phone");
    const auto no_city = model::layout(
        "no_city", [](const Person& row) { return Shortened{row.name}; },
        [](const Shortened& row) {
          return Person{row.name, ""};
        });
    const Facts in_rome{{"name", "ann"}, {"city", "rome"}, {"phone", ""}};

    add({}, people<Person>());
    add({"rename a field", "first", wrong, {"city", "town", "model::renamed"}, {"declare the rename"}},
        people<Renamed>());
    add({"declare the rename"}, people<Renamed>(model::renamed<"city", "town">));
    add({.name = "forget the rename", .after = "declare the rename", .changes_writes = true}, people<Renamed>());
    add({"replace a field", "first", wrong, {"city", "phone", "model::removed"}}, people<Replaced>());
    add({"append an optional field"}, people<Appended>());
    add({"remove the optional field", "append an optional field", wrong, {"phone"}}, people<Person>());
    add({"swap fields", "first", wrong, {"moved", "layout"}, {"swap by a layout"}}, people<Swapped>());
    add({"swap by a layout"}, people<Swapped>(swapped));
    add({"forget the layout", "swap by a layout", wrong, {"swapped"}, {"shorten the layout"}}, people<Swapped>());
    add({.name = "shorten the layout", .after = "swap by a layout", .changes_writes = true},
        people<Swapped>(model::layout("swapped")));
    add({"insert a field", "first", wrong, {"moved", "layout"}, {"add two layouts"}}, people<Inserted>());
    add({"add two layouts"}, people<Inserted>(swapped, with_phone));
    add({"add a second layout", "swap by a layout"}, people<Inserted>(swapped, with_phone));
    add({"remove a field", "first", wrong, {"city", "layout"}, {"remove by a lossy layout"}}, people<Shortened>());
    add({.name = "lose a field in a layout",
         .verdict = wrong,
         .words = {"lossy()"},
         .remedies = {"remove by a lossy layout"},
         .changes_writes = true},
        people<Shortened>(no_city), {.witness = in_rome});
    add({.name = "remove by a lossy layout", .changes_writes = true, .destroys = true},
        people<Shortened>(no_city.lossy()), {.discard = [](Facts& row) { row["city"].clear(); }});
  }

  Facts draw_row(World& world, Id) const override {
    const bool has_phone = has_migrated("append an optional field") || has_migrated("add two layouts") ||
                           has_migrated("add a second layout");
    // Once an application has cleared a field in all rows, in order to remove it online, it does not set it again.
    const bool is_cleared =
        has_made("remove by a lossy layout") && !has_row_with("city", "rome") && !has_row_with("city", "oslo");
    return {{"name", world.one_of({"ann", "bob", "eve"})},
            {"city", is_cleared ? "" : world.one_of({"rome", "oslo"})},
            {"phone", has_phone ? world.one_of({"", "555"}) : ""}};
  }
};

const Registered<People> registered("people");

}  // namespace flotilla::lifecycle::fields

// The types inside a row change: a container, a unit, and a nested structure.
#include <map>

#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::nested_types {

using std::chrono::milliseconds;
using std::chrono::seconds;

template <class Unit>
struct Stay {
  Unit length;
  void link(const Link& to) { to("seconds", length); }
};
struct StayInRoom {
  std::string room;
  seconds length;
  void link(const Link& to) { to("room", room), to("seconds", length); }
};

template <class Inner, class Meals = std::multimap<int, std::string>>
struct Visit {
  std::vector<Inner> stays;
  Meals meals;  ///< by day

  void link(const Link& to) {
    stays.resize(1);
    stays[0].link(to);
    std::size_t count = meals.size();
    to("meals", count);
    for (std::size_t meal = meals.size(); meal < count; ++meal) meals.emplace(1, "soup");
  }
};

template <class From, class To>
To convert(const From& row) {
  return from_facts<To>(facts_of(row));
}

class Visits final : public TablePart {
 public:
  Visits() {
    using enum Verdict;
    using First = Visit<Stay<seconds>>;
    using Finer = Visit<Stay<milliseconds>>;
    using WithRoom = Visit<StayInRoom>;
    add({}, code_of<Id, First>("visits"));
    add({"make a multimap a map", "first", wrong, {"meals"}},
        code_of<Id, Visit<Stay<seconds>, std::map<int, std::string>>>("visits"));
    add({"change a unit", "first", wrong, {"length", "layout"}, {"change the unit by a layout"}},
        code_of<Id, Finer>("visits"));
    add({"change the unit by a layout"},
        code_of<Id, Finer>("visits", model::layout("finer", convert<First, Finer>, convert<Finer, First>)));
    add({"insert a nested field", "first", wrong, {"length", "layout"}, {"insert by a layout"}},
        code_of<Id, WithRoom>("visits"));
    add({"insert by a layout"}, code_of<Id, WithRoom>("visits", model::layout<First, WithRoom>("with_room")));
  }

  Facts draw_row(World& world, Id) const override {
    return {{"seconds", std::to_string(world.draw(100))},
            {"meals", std::to_string(world.draw(4))},
            {"room", has_migrated("insert by a layout") ? "attic" : ""}};
  }
};

const Registered<Visits> registered("visits");

}  // namespace flotilla::lifecycle::nested_types

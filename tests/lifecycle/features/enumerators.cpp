// Enumerators are added, removed, moved and renamed, and their type changes.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::enumerators {

enum class First { reader, admin, banned };
enum class Inserted { reader, editor, admin, banned };
enum class Appended { reader, admin, banned, editor };
enum class Swapped { admin, reader, banned };
enum class Renamed { reader, owner, banned };
enum class Shortened { reader, admin };
enum class Narrow : std::uint8_t { reader, admin, banned };

template <class Kind>
struct User {
  Kind role;
  void link(const Link& to) {
    to.choice("role", role, Kind::reader, "reader");
    if constexpr (requires { Kind::admin; }) to.choice("role", role, Kind::admin, "admin");
    if constexpr (requires { Kind::owner; }) to.choice("role", role, Kind::owner, "admin");
    if constexpr (requires { Kind::banned; }) to.choice("role", role, Kind::banned, "banned");
    if constexpr (requires { Kind::editor; }) to.choice("role", role, Kind::editor, "editor");
  }
};

template <class Kind>
TableCode users(const auto&... layouts) {
  return code_of<Id, User<Kind>>("users", layouts...);
}

template <class From, class To>
User<To> renumber(const User<From>& row) {
  return from_facts<User<To>>(facts_of(row));
}

class Users final : public TablePart {
 public:
  Users() {
    using enum Verdict;
    add({}, users<First>());
    add({"insert an enumerator", "first", wrong, {"layout"}, {"append an enumerator", "insert by a layout"}},
        users<Inserted>());
    add({"append an enumerator"}, users<Appended>());
    add({"insert by a layout"},
        users<Inserted>(model::layout("with_editor", renumber<First, Inserted>, renumber<Inserted, First>)));
    add({"move the new enumerator", "append an enumerator", wrong, {"role"}}, users<Inserted>());
    add({"swap enumerators", "first", wrong, {"role"}}, users<Swapped>());
    add({"rename an enumerator", "first", wrong, {"admin", "owner"}, {"declare the rename"}}, users<Renamed>());
    add({"declare the rename"}, users<Renamed>(model::renamed<"admin", "owner">));
    add({.name = "remove a used enumerator", .verdict = wrong, .words = {"banned"}, .changes_writes = true},
        users<Shortened>(), {.witness = {{"role", "banned"}}});
    add({.name = "remove an unused enumerator", .changes_writes = true}, users<Shortened>());
    add({"narrow the enumeration", "first", wrong, {"role"}}, users<Narrow>());
  }

  void before_edit(World& world, std::size_t version) override {
    TablePart::before_edit(world, version);
    if (version != version_named("remove an unused enumerator")) return;
    for (const auto& [id, facts] : Model(meant)) {
      if (facts.at("role") == "banned") remove(world, id);
    }
  }

  Facts draw_row(World& world, Id) const override {
    std::vector<std::string> roles{"reader", "admin"};
    if (!has_made("remove an unused enumerator")) roles.emplace_back("banned");
    if (has_migrated("append an enumerator") || has_migrated("insert by a layout")) roles.emplace_back("editor");
    return {{"role", world.one_of(roles)}};
  }
};

const Registered<Users> registered("users");

}  // namespace flotilla::lifecycle::enumerators

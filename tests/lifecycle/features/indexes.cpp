// A unique index is added, edited, replaced, renamed, rebuilt and removed, and a lossy layout changes its keys.
#include <cctype>

#include "lifecycle/releases.hpp"
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::indexes {

struct Login {
  std::string email;
  void link(const Link& to) { to("email", email); }
};

std::string lower(std::string text) {
  for (char& letter : text) letter = static_cast<char>(std::tolower(letter));
  return text;
}

auto exact(const char* name) {
  return Ranked(model::unique(
                    name, +[](const Login& row) { return row.email; }),
                [](const Facts& row) { return row.at("email"); });
}
auto folded(const char* name) {
  return Ranked(model::unique(
                    name, +[](const Login& row) { return lower(row.email); }),
                [](const Facts& row) { return lower(row.at("email")); });
}
auto dropped(const auto& ranked) {
  return Ranked(model::dropped(ranked.index), ranked.rank);
}

TableCode logins(const auto&... parts) {
  return code_of<Id, Login>("logins", parts...);
}

class Logins final : public TablePart {
 public:
  Logins() {
    using enum Verdict;
    const std::string indexed = "add an index";
    const auto by_email = exact("by_email");
    const auto in_lower_case = model::layout(
        "lower", [](const Login& row) { return Login{lower(row.email)}; }, [](const Login& row) { return row; });
    const Facts capital{{"email", "Ann"}};

    add({}, logins());
    add({indexed}, logins(by_email));
    add({.name = "edit the function",
         .after = indexed,
         .verdict = wrong,
         .words = {"by_email", "new name"},
         .remedies = {"replace the index", "replace it and edit both"},
         .changes_writes = true},
        logins(folded("by_email")), {.witness = capital});
    add({"replace the index", indexed}, logins(dropped(by_email), folded("by_folded")));
    add({.name = "replace it and edit both",
         .after = indexed,
         .verdict = wrong,
         .words = {"dropped(\"by_email\")"},
         .remedies = {"replace it by name"},
         .changes_writes = true,
         .suspends_indexes = true},
        logins(dropped(folded("by_email")), folded("by_folded")), {.witness = capital});
    add({.name = "replace it by name", .after = indexed, .suspends_indexes = true},
        logins(model::dropped("by_email"), folded("by_folded")));
    add({"rename the index", indexed, wrong, {"by_email", "dropped"}, {"replace the index"}},
        logins(exact("by_address")));
    add({"make it not unique", indexed, wrong, {"by_email", "new name"}, {"replace the index"}},
        logins(Ranked(model::index("by_email", &Login::email), by_email.rank)));
    add({"add a second index", indexed}, logins(by_email, folded("by_folded")));
    add({"swap the indexes", "add a second index"}, logins(folded("by_folded"), by_email));
    add({"remove the index", indexed, wrong, {"by_email", "dropped"}, {"drop the index"}}, logins());
    add({"drop the index", indexed}, logins(dropped(by_email)));
    add({.name = "forget the dropped index", .after = "drop the index", .changes_writes = true}, logins());
    add({"declare it again", "drop the index"}, logins(by_email));
    add({.name = "lower the case by a layout",
         .after = indexed,
         .changes_writes = true,
         .suspends_indexes = true,
         .destroys = true},
        logins(in_lower_case.lossy(), by_email), {.discard = [](Facts& row) { row["email"] = lower(row["email"]); }});
    verbs.push_back({"rebuild", 1, [this](World& world) { rebuild(world); }});
    expected.insert(expected.end(), {"duplicates refused", "remedy: remove the duplicate", "indexes rebuilt"});
  }

  void before_edit(World& world, std::size_t version) override {
    TablePart::before_edit(world, version);
    if (world.draw(3) > 0) static_cast<void>(put(world, 0, {{33, {{"email", "eve"}}}, {34, {{"email", "Eve"}}}}));
  }

  Facts draw_row(World& world, Id id) const override {
    const std::string email =
        id >= 39 && id <= 42 ? world.one_of({"ann", "Ann", "bob", "Bob"}) : fmt::format("user{}", 99 - id);
    return {{"email", has_made("lower the case by a layout") ? lower(email) : email}};
  }

 private:
  void rebuild(World& world) const {
    finish_release(world);
    const std::size_t member = world.any_running();
    const Order& order = code_on(member).orders.back();
    if (order.index.empty() || order.is_dropped) return;
    world.say(fmt::format("member {} rebuilds {}", member, order.name()));
    const Result<void> done = world.migrate(member, {.rebuild = {order.name()}});
    if (!done) throw Violation("a migration fails without a true cause", done.error().message());
    world.count("indexes rebuilt");
  }
};

const Registered<Logins> registered("logins");

}  // namespace flotilla::lifecycle::indexes

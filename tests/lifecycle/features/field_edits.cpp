// Fields are added, widened, moved and removed by the one-line edits, which the refusals of the start print.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::field_edits {

struct First {
  std::string tube, note;
  std::int32_t size = 0;
  void link(const Link& to) { to("tube", tube), to("note", note), to("size", size); }
};
struct Kicked {
  std::string tube;
  int kicks = 7;
  std::string note;
  std::int32_t size = 0;
  void link(const Link& to) { to("tube", tube), to("kicks", kicks), to("note", note), to("size", size); }
};
struct Sorted {
  std::int64_t size = 0;
  std::string tube;
  int kicks = 7;
  std::string note;
  void link(const Link& to) { to("tube", tube), to("kicks", kicks), to("note", note), to("size", size); }
};
struct Plain {
  std::string tube;
  std::int32_t size = 0;
  void link(const Link& to) { to("tube", tube), to("size", size); }
};

template <class Row>
TableCode jobs(const auto&... edits) {
  const Rank by_tube = [](const Facts& row) { return row.at("tube"); };
  return code_of<Id, Row>("jobs", edits..., Ranked(model::index("by_tube", &Row::tube), by_tube));
}

class Jobs final : public TablePart {
 public:
  Jobs() {
    using enum Verdict;
    add({}, jobs<First>());
    add({"forget to declare a field", "first", wrong, {R"(model::added<"kicks">)"}, {"add a field"}}, jobs<Kicked>());
    add({"add a field"}, jobs<Kicked>(model::added<"kicks">));
    add({"forget to declare a move",
         "add a field",
         wrong,
         {R"(model::widened<"size", std::int32_t>, model::moved<"size", 4>)"},
         {"widen and move a field"}},
        jobs<Sorted>(model::added<"kicks">));
    add({.name = "widen and move a field", .after = "add a field", .widens = true},
        jobs<Sorted>(model::added<"kicks">, model::widened<"size", std::int32_t>, model::moved<"size", 4>));
    add({.name = "shorten the edits", .after = "widen and move a field", .changes_writes = true},
        jobs<Sorted>(model::layout("moved_size")));
    add({"forget to declare a removal", "first", wrong, {R"(model::removed<"note", std::string, 2>)"}}, jobs<Plain>());
    add({.name = "remove a field", .changes_writes = true, .destroys = true},
        jobs<Plain>(model::removed<"note", std::string, 2>), {.discard = [](Facts& row) { row["note"].clear(); }});
  }

  Facts draw_row(World& world, Id) const override {
    const bool is_cleared = has_made("remove a field") && !has_row_with("note", "late");
    return {{"tube", world.one_of({"a", "b", "c"})},
            {"note", is_cleared ? "" : "late"},
            {"size", std::to_string(world.draw(1000))},
            {"kicks", has_migrated("add a field") ? world.one_of({"0", "7", "9"}) : "7"}};
  }
};

const Registered<Jobs> registered("jobs");

}  // namespace flotilla::lifecycle::field_edits

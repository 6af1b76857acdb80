// A table file declares a table, and is edited. Its functions compute all keys, and the same table in C++ reads the rows back.
#include "flotilla/detail/row_writer.hpp"
#include "flotilla/table_file.hpp"
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::table_files {

struct First {
  std::string city, note;
  std::int32_t grams = 0;
  void link(const Link& to) { to("city", city), to("note", note), to("grams", grams); }
};
struct Stamped {
  std::string city;
  int stamps = 7;
  std::string note;
  std::int32_t grams = 0;
  void link(const Link& to) { to("city", city), to("stamps", stamps), to("note", note), to("grams", grams); }
};
struct Sorted {
  std::int64_t grams = 0;
  std::string city;
  int stamps = 7;
  std::string note;
  void link(const Link& to) { to("city", city), to("stamps", stamps), to("note", note), to("grams", grams); }
};
struct Plain {
  std::string city;
  std::int32_t grams = 0;
  void link(const Link& to) { to("city", city), to("grams", grams); }
};

/// The text of a file, in pieces that the edits replace.
struct File {
  std::string row = R"("city": "text", "note": "text", "grams": "i32")";
  std::string edits = {};
  std::string parts = R"("by_city": {"index": ["city"]})";
  std::string name = "crates";
  std::string key = R"("i32")";

  Commands commands() const {
    return model::table_file(fmt::format(R"({{"{}": {{"key": {}, "row": {{{}}}, "edits": [{}], "parts": {{{}}}}}}})",
                                         name, key, row, edits, parts))
        .value();
  }
};

template <class Row>
auto by_city() {
  return Ranked(model::index("by_city", &Row::city), [](const Facts& row) { return row.at("city"); });
}

template <class Row, class Key = int>
TableCode from_file(const char* name, const File& file, const auto&... parts) {
  TableCode code = code_of<Key, Row>(name, parts...);
  const Commands tables = file.commands();
  const std::uint32_t tag =
      detail::tag_of_layout(detail::Declarations::of(tables).tables.at(name)->formats.back().layout);
  code.declare = [tables](Commands& commands) { commands.add(tables); };
  code.put = [name, tag](WriteTxn& txn, Id id, const Facts& facts) {
    detail::RowWriter(txn, name).put(encode_key(key_for<Key>(id)),
                                     detail::with_tag(tag, encode_value(from_facts<Row>(facts))));
  };
  code.remove = [name](WriteTxn& txn, Id id) {
    return detail::RowWriter(txn, name).remove(encode_key(key_for<Key>(id)));
  };
  return code;
}

template <class Row>
TableCode crates(const File& file, const auto&... parts) {
  return from_file<Row>("crates", file, parts..., by_city<Row>());
}

class Crates final : public TablePart {
 public:
  Crates() {
    using enum Verdict;
    const std::string stamped = R"("city": "text", "stamps": "i32", "note": "text", "grams": "i32")";
    const std::string sorted = R"("grams": "i64", "city": "text", "stamps": "i32", "note": "text")";
    const std::string plain = R"("city": "text", "grams": "i32")";
    const std::string added = R"({"added": "stamps", "default": 7})";
    const std::string reordered = R"({"widened": "grams", "type": "i32"}, {"moved": "grams", "position": 4})";
    const std::string removed = R"({"removed": "note", "type": "text", "position": 2})";
    const std::string more_parts =
        File().parts + R"(, "by_note": {"index": ["note"]}, "load": {"total": ["city"], "sum": ["grams"]})";
    const Ranked by_note(model::index("by_note", &First::note), [](const Facts& row) { return row.at("note"); });

    add({}, crates<First>({}));
    add({"forget to declare a field", "first", wrong, {R"({"added": "stamps", "default")"}, {"add a field"}},
        crates<Stamped>({stamped}));
    add({"add a field"}, crates<Stamped>({stamped, added}, model::added<"stamps">));
    add({"forget to declare a move", "add a field", wrong, {reordered}, {"widen and move a field"}},
        crates<Sorted>({sorted, added}, model::added<"stamps">));
    add({.name = "widen and move a field", .after = "add a field", .widens = true},
        crates<Sorted>({sorted, added + "," + reordered}, model::added<"stamps">, model::widened<"grams", std::int32_t>,
                       model::moved<"grams", 4>));
    add({.name = "shorten the edits", .after = "widen and move a field", .changes_writes = true},
        crates<Sorted>({sorted, R"({"finished": "moved_grams"})"}, model::layout("moved_grams")));
    add({"forget to declare a removal", "first", wrong, {removed}}, crates<Plain>({plain}));
    add({.name = "remove a field", .changes_writes = true, .destroys = true},
        crates<Plain>({plain, removed}, model::removed<"note", std::string, 2>),
        {.discard = [](Facts& row) { row["note"].clear(); }});
    add({.name = "index another field", .verdict = wrong, .words = {"by_city", "other fields"}, .changes_writes = true},
        crates<First>({.parts = R"("by_city": {"index": ["note"]})"}));
    add({"add an index and a total"},
        crates<First>({.parts = more_parts}, by_note, model::total("load", &First::city).sum(&First::grams)));
    add({"remove the index", "first", wrong, {"by_city", "dropped"}, {"drop the index"}},
        from_file<First>("crates", {.parts = {}}));
    add({"drop the index"}, from_file<First>("crates", {.parts = R"("by_city": {"index": ["city"], "dropped": true})"},
                                             Ranked(model::dropped(by_city<First>().index), by_city<First>().rank)));
    add({.name = "widen the key", .widens = true},
        from_file<First, Id>("crates_2", {.name = "crates_2", .key = R"("i64", "was": "crates", "old_key": "i32")"},
                             model::was<int>("crates"), by_city<First>()));
    add({"move to C++"}, code_of<int, First>("crates", by_city<First>()));
    add({"move back to the file", "move to C++"}, crates<First>({}));
  }

  Facts draw_row(World& world, Id) const override {
    const bool is_cleared = has_made("remove a field") && !has_row_with("note", "late");
    return {{"city", world.one_of({"a", "b", "c"})},
            {"note", is_cleared ? "" : "late"},
            {"grams", std::to_string(world.draw(1000))},
            {"stamps", has_migrated("add a field") ? world.one_of({"0", "7", "9"}) : "7"}};
  }
};

const Registered<Crates> registered("crates");

}  // namespace flotilla::lifecycle::table_files

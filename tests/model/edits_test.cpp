// The one-line edits of flotilla/model/edits.hpp, and the error that prints them.
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/life.hpp"

namespace flotilla::model_test::edits {
namespace {

struct First {
  std::string tube;
  int priority = 0;
  int size = 0;
};
struct Added {
  std::string tube;
  int kicks = 7;
  int priority = 0;
  int size = 0;
};
struct Widened {
  std::string tube;
  int priority = 0;
  std::int64_t size = 0;
};
struct Moved {
  int priority = 0;
  int size = 0;
  std::string tube;
};
struct Removed {
  std::string tube;
  int size = 0;
};
struct All {
  std::int64_t size = 0;
  std::string tube;
  int kicks = 7;
  std::string owner = "nobody";
};

constexpr Command<void(int, std::string, int)> put{"put", "id", "tube", "size"};

template <class Row>
constexpr auto jobs(const auto&... parts) {
  return model::table<int, Row>("jobs", parts...);
}

template <class Table>
Commands program(const Table& table) {
  return Commands().add(table).add(put, [table](WriteTxn& txn, int id, const std::string& tube, int size) {
    typename Table::Value row;
    row.tube = tube;
    row.size = size;
    table(txn).put(id, row);
  });
}

constexpr auto with_all = jobs<All>(model::removed<"priority", std::int32_t, 2>, model::widened<"size", std::int32_t>,
                                    model::moved<"tube", 1>, model::added<"kicks">, model::added<"owner">);

std::string fingerprint(const auto& table) {
  std::string text;
  for (const auto& format : table.flotilla_declaration().formats)
    text += format.layout + " " + format.row_meaning + ";";
  return text;
}

TEST_CASE("an edit declares the same as the layout with a copy of the old structure") {
  CHECK(fingerprint(jobs<Added>(model::added<"kicks">)) ==
        fingerprint(jobs<Added>(model::layout<First, Added>("added_kicks"))));
  CHECK(fingerprint(jobs<Widened>(model::widened<"size", int>)) ==
        fingerprint(jobs<Widened>(model::layout<First, Widened>("widened_size"))));
  CHECK(fingerprint(jobs<Moved>(model::moved<"tube", 1>.named("sorted"))) ==
        fingerprint(jobs<Moved>(model::layout<First, Moved>("sorted"))));
}

TEST_CASE("edits keep every row through a rolling upgrade, and added fields get their defaults") {
  Life db(program(jobs<First>()), 3);
  REQUIRE_OK(db.call(0, put, 0, "old", 10));
  for (int member = 0; member < 3; ++member) {
    if (member > 0) CHECK_SAYS(db.call(member, put, 1, "mixed", 11), "the others could cut off a number");
    REQUIRE_OK(db.open(program(with_all), member));
  }
  REQUIRE_OK(db.call(2, put, 1, "mixed", 11));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.settle());
  for (int id = 0; id < 2; ++id) {
    const All row = with_all(db.txn(2)).at(id);
    CHECK(std::tuple(row.size, row.tube, row.kicks, row.owner) ==
          std::tuple(10 + id, id == 0 ? "old" : "mixed", 7, "nobody"));
  }
  db.upgrade(program(jobs<All>(model::layout("added_owner"))));
  CHECK(db.plan().empty());
}

TEST_CASE("once all voters have an added field, a write that sets it waits for the migration") {
  constexpr auto kicked = jobs<Added>(model::added<"kicks">);
  constexpr Command<void()> kick{"kick"};
  Life db(program(jobs<First>()), 3);
  REQUIRE_OK(db.call(0, put, 1, "old", 10));
  db.upgrade(program(kicked).add(kick, [=](WriteTxn& txn) { kicked(txn).update(1, [](Added& job) { ++job.kicks; }); }));
  CHECK_SAYS(db.call(1, kick), "cannot hold all of its fields");
  REQUIRE_OK(db.call(1, put, 2, "default", 10));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(1, kick));
  CHECK(kicked(db.txn(1)).at(1).kicks == 8);
}

TEST_CASE("the error for an undeclared change prints the edits") {
  Life db(program(jobs<First>()));
  REQUIRE_OK(db.call(0, put, 1, "old", 10));
  db.close(0);
  const auto refusal = [&](const Commands& edited) { return db.set_program(0, edited), db.start(0); };
  CHECK_SAYS(refusal(program(jobs<Added>())), R"(Add `model::added<"kicks">` to the parts of the table)");
  CHECK_SAYS(refusal(program(jobs<Widened>())), R"(`model::widened<"size", std::int32_t>`)");
  CHECK_SAYS(refusal(program(jobs<Moved>())), R"(`model::moved<"tube", 1>`)");
  CHECK_SAYS(refusal(program(jobs<Removed>())), R"(`model::removed<"priority", std::int32_t, 2>`)");
  CHECK_SAYS(refusal(program(jobs<All>())),
             R"(`model::removed<"priority", std::int32_t, 2>, model::widened<"size", std::int32_t>, )"
             R"(model::moved<"tube", 1>, model::added<"kicks">, model::added<"owner">`)");
  CHECK_SAYS(refusal(program(jobs<All>())), "If you have renamed priority to kicks");
  CHECK_SAYS(refusal(program(jobs<Widened>(model::widened<"size", short>))), "Check the names, former types");
  CHECK_SAYS(refusal(program(jobs<Widened>(model::moved<"tube", 1>))), "before its layout moved_tube");
  REQUIRE_OK(refusal(program(with_all)));
}

struct Renamed {
  std::string queue;
  std::int32_t priority = 0;
  std::int32_t size = 0;
  int retries = 7;
};

TEST_CASE("no error prints a removal as the only way if the field may have been renamed") {
  Life db(program(jobs<First>()));
  REQUIRE_OK(db.call(0, put, 1, "old", 10));
  db.close(0);
  const auto refusal = [&](const auto& table) { return db.set_program(0, Commands().add(table)), db.start(0); };
  CHECK_SAYS(refusal(jobs<Renamed>()),
             R"(If you have renamed tube to queue, add `model::renamed<"tube", "queue">, model::added<"retries">` to)");
  CHECK_SAYS(refusal(jobs<Renamed>(model::added<"retries">)), R"(add `model::renamed<"tube", "queue">` to)");
  const auto renamed = jobs<Renamed>(model::renamed<"tube", "queue">, model::added<"retries">);
  REQUIRE_OK(refusal(renamed));
  REQUIRE_OK(db.migrate(0));
  CHECK(renamed(db.txn()).at(1).queue == "old");
  db.close(0);
  CHECK_SAYS(refusal(jobs<Added>(model::added<"kicks">)), "it replaces the edit");
  const Result<void> both = refusal(jobs<Added>(model::layout("added_retries"), model::added<"kicks">));
  CHECK_SAYS(both, "If you have also removed a field");
  CHECK(both.error().message().find("removed<") == std::string::npos);
  CHECK_SAYS(refusal(jobs<Renamed>(model::moved<"size", 3>, model::added<"retries">)), "List a new edit last");
  REQUIRE_OK(refusal(jobs<Renamed>(model::layout("added_retries"))));
}

TEST_CASE("a field can become optional, and a float a double") {
  struct Strict {
    std::string tube = "old";
    float size = 0;
  };
  struct Loose {
    std::optional<std::string> tube;
    double size = 0;
  };
  static constexpr Command<void(Loose)> set{"set"};
  static constexpr auto strict = jobs<Strict>();
  static constexpr auto loose = jobs<Loose>(model::widened<"tube", std::string>, model::widened<"size", float>);
  const auto setting = [](const auto& table) {
    return Commands().add(table).add(set, [table](WriteTxn& txn, const Loose& row) { table(txn).put(2, row); });
  };
  Life db(Commands().add(strict).add("fill", [](WriteTxn& txn, const Args&) {
    return strict(txn).put(1, {"old", 0.5F}), Bytes();
  }));
  REQUIRE_OK(db.command(0, "fill", {}));
  CHECK_SAYS(db.open(setting(jobs<Loose>())),
             R"(`model::widened<"tube", std::string>, model::widened<"size", float>`)");
  REQUIRE_OK(db.open(setting(loose)));
  REQUIRE_OK(db.call(0, set, {"new", 0.25}));
  CHECK_SAYS(db.call(0, set, {std::nullopt, 0.25}), "cannot hold all of its fields");
  CHECK_SAYS(db.call(0, set, {"new", 0.1}), "cannot hold all of its fields");
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, set, {std::nullopt, 0.1}));
  CHECK(std::tuple(loose(db.txn()).at(1).tube, loose(db.txn()).at(1).size) == std::tuple("old", 0.5));
  CHECK(std::tuple(loose(db.txn()).at(2).tube, loose(db.txn()).at(2).size) == std::tuple(std::nullopt, 0.1));
}

TEST_CASE("a second edit of the same kind is printed with a name of its own") {
  Life db(program(jobs<First>(model::widened<"size", short>)));
  REQUIRE_OK(db.call(0, put, 1, "old", 100'000));
  CHECK_SAYS(db.open(program(jobs<Widened>(model::layout("widened_size")))),
             R"(`model::widened<"size", std::int32_t>.named("widened_size_2")`)");
  db.set_program(0, program(jobs<Widened>(model::widened<"size", short>,
                                          model::widened<"size", std::int32_t>.named("widened_size_2"))));
  REQUIRE_OK(db.start(0));
}

struct Early {
  std::string tube;
  int size = 0;
};

TEST_CASE("an edit may follow a layout that names the newest structure") {
  const auto ranked = model::layout<Early, Added>("ranked", [](Added& row) { row.priority = row.size / 2; });
  const auto edited = jobs<Added>(ranked, model::added<"kicks">);
  Life db(program(jobs<Early>()));
  REQUIRE_OK(db.call(0, put, 1, "old", 10));
  db.upgrade(program(edited));
  REQUIRE_OK(db.migrate(0));
  const Added row = edited(db.txn()).at(1);
  CHECK(std::tuple(row.tube, row.kicks, row.priority, row.size) == std::tuple("old", 7, 5, 10));
  CHECK(edited.flotilla_declaration().formats[1].row_type == detail::type_text<First>());
}

struct Named {
  std::string tube;
  int size = 0;
  static constexpr std::array field_names{"Tube", "Size"};
};
struct NamedWithTags {
  std::string tube;
  std::vector<int> tags = {1, 2};
  int size = 0;
  static constexpr std::array field_names{"Tube", "Tags", "Size"};
};

TEST_CASE("a structure with field_names is edited by those names") {
  const auto tagged = jobs<NamedWithTags>(model::added<"Tags">);
  Life db(program(jobs<Named>()));
  REQUIRE_OK(db.call(0, put, 1, "old", 10));
  db.upgrade(program(tagged));
  REQUIRE_OK(db.migrate(0));
  const NamedWithTags row = tagged(db.txn()).at(1);
  CHECK(std::tuple(row.tube, row.tags, row.size) == std::tuple("old", std::vector{1, 2}, 10));
}

struct Full {
  int a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w;
  int last = 24;
};

TEST_CASE("an edit works on a row with the most fields, and a command can need it") {
  const auto full = jobs<Full>(model::added<"last">);
  Full row{};
  row.w = 23;
  row.last = 0;
  ValueWriter oldest;
  full.formats().write(oldest, 0, row);
  const Full read = full.formats().read(oldest.view());
  CHECK(std::pair(read.w, read.last) == std::pair(23, 24));
  CHECK(model::needs(full, model::added<"last">).steps == std::vector<std::string>{"added_last"});
}

}  // namespace
}  // namespace flotilla::model_test::edits

// Callers that were built with other types than the members, in a simulated cluster.
#include <variant>

#include "flotilla/model/decimal.hpp"
#include "model/life.hpp"
#include "model/releases.hpp"

namespace flotilla::model_test::releases {
namespace {

using namespace std::chrono_literals;

template <class R>
Result<R> named_call(Life& db, std::size_t member, const CallOf<R>& call, const std::string& id) {
  return db.call(member, call, {.request_id = id});
}

TEST_CASE("old and new callers work through a rollout, a rollback of one member, and the migration") {
  Life db(one::program(), 3);
  int calls = 0;
  const auto old_callers_work = [&] {
    for (std::size_t member = 0; member < 3; ++member) {
      const std::string text(++calls, 'x');
      CHECK(named_call(db, member, one::Api::edit(1, text), text).value() == one::Note{text, calls});
      CHECK(db.query(member, one::Api::all_notes).value().at(1) == one::Note{text, calls});
      CHECK(db.call(member, one::Api::remind, {1}).value() == 3);
      CHECK(db.query(member, one::Api::urgency_of, {1}).value() == 3);
      REQUIRE_OK(db.call(member, one::Api::save, 2, {text, 7}));
    }
    CHECK(db.status(0).differing_commands.empty());
    CHECK(db.status(db.leader().value()).commands_without_version.empty());
  };
  REQUIRE_OK(db.open(two::program(), 0));
  old_callers_work();
  CHECK(db.call(0, two::Api::edit, 1, "new").value() == two::Note{"new", 100, 3});
  CHECK(db.call(0, two::Api::remind, {1}).value() == 3);
  CHECK_SAYS(db.call(0, two::Api::remind, {1, 9}), "the field urgency in parameter 1 of the command 'remind' is set");
  CHECK_SAYS(db.call(1, two::Api::remind, {1, 9}), "the field urgency in parameter 1 of the command 'remind' is set");
  CHECK_SAYS(db.call(1, two::Api::edit, 1, ""),
             "the field edits in the result of the command 'edit' exists only for the caller");
  db.close(2);  // the two that are left differ, and must still agree
  CHECK(named_call(db, 1, one::Api::edit(1, "two"), "two voters").value() == one::Note{"two", 3});
  REQUIRE_OK(db.start(2));
  db.upgrade(two::program());
  old_callers_work();
  REQUIRE_OK(db.open(one::program(), 1));
  old_callers_work();
  REQUIRE_OK(db.open(two::program(), 1));
  REQUIRE_OK(db.migrate(0));
  old_callers_work();
  CHECK(db.call(2, two::Api::edit, 1, "new").value() == two::Note{"new", 104, 3});
  CHECK(db.call(2, two::Api::remind, {1, 9}).value() == 9);
  REQUIRE_OK(db.settle());
}

TEST_CASE("an old caller cannot erase a field through a timer") {
  Life db(one::program());
  db.upgrade(two::program());
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, two::Api::edit, 1, "text"));
  CHECK_SAYS(db.call(0, one::Api::save_later, 1, {"old", 3}), "a later call of save could erase a stored value");
  REQUIRE_OK(db.call(0, two::Api::save_later, 2, {"new", 100, 3}));
  db.run_for(2min);
  CHECK(db.query(0, two::Api::all_notes).value() ==
        std::map<int, two::Note>{{1, {"text", 101, 4}}, {2, {"new", 100, 3}}});
}

TEST_CASE("Scratch serves the callers of an earlier release") {
  testing::Scratch db(two::program());
  CHECK(db.call(one::Api::edit, 1, "text").value() == one::Note{"text", 4});
  CHECK(db.query(one::Api::all_notes).value().at(1) == one::Note{"text", 4});
  CHECK(db.call(one::Api::remind, {1}).value() == 3);
  CHECK_SAYS(db.call(one::Api::save, 1, {"old", 3}), "has left out the newer field edits");
}

TEST_CASE("a remembered result reaches a caller of either release") {
  Life db(one::program(), 3);
  REQUIRE_OK(named_call(db, 0, one::Api::edit(1, "first"), "before"));
  REQUIRE_OK(named_call(db, 0, one::Api::save(2, {"saved", 5}), "saved"));
  REQUIRE_OK(db.open(two::program(), 0));
  REQUIRE_OK(named_call(db, 0, two::Api::edit(1, "second"), "between"));
  db.upgrade(two::program());
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(named_call(db, 0, two::Api::edit(1, "third"), "after"));
  CHECK(named_call(db, 1, one::Api::edit(1, "first"), "before").value() == one::Note{"first", 5});
  CHECK(named_call(db, 1, two::Api::edit(1, "first"), "before").value() == two::Note{"first", 100, 5});
  CHECK(named_call(db, 2, two::Api::edit(1, "second"), "between").value() == two::Note{"second", 100, 6});
  CHECK(named_call(db, 2, one::Api::edit(1, "third"), "after").value() == one::Note{"third", 5});
  CHECK(named_call(db, 2, two::Api::edit(1, "third"), "after").value() == two::Note{"third", 101, 5});
  REQUIRE_OK(named_call(db, 2, one::Api::save(2, {"saved", 5}), "saved"));  // it is still the same request
  CHECK(two::notes(db.txn(2)).at(1).edits == 101);
}

TEST_CASE("a remembered result that has changed its unit is not misread") {
  static constexpr Command<std::chrono::seconds()> old_left{"left"};
  static constexpr Command<std::chrono::milliseconds()> left{"left"};
  Life db(Commands().add(old_left, [](WriteTxn&) { return 5s; }));
  REQUIRE_OK(named_call(db, 0, old_left(), "once"));
  db.upgrade(Commands().add(left, [](WriteTxn&) { return 5000ms; }));
  const auto repeated = named_call(db, 0, left(), "once");
  CHECK_SAYS(repeated, "its result cannot be converted");
  CHECK(repeated.error() == Errc::already_applied);
}

TEST_CASE("the default of a field that the caller lacks erases no stored value") {
  Life db(two::program());
  REQUIRE_OK(db.call(0, one::Api::save, 1, {"a new row", 9}));
  REQUIRE_OK(db.call(0, one::Api::save, 1, {"it has only the default", 23}));
  REQUIRE_OK(db.call(0, one::Api::renumber, 1, 2, {"so it may move", 14}));
  const one::Note read = db.call(0, one::Api::edit, 2, "edited").value();
  CHECK_SAYS(db.call(0, one::Api::save, 2, read), "has left out the newer field edits");
  CHECK_SAYS(db.call(0, one::Api::renumber, 2, 3, read), "has left out the newer field edits");
  CHECK(db.query(0, two::Api::all_notes).value() == std::map<int, two::Note>{{2, {"edited", 101, 6}}});
  REQUIRE_OK(db.call(0, two::Api::save, 2, {"a new caller may mean the default"}));
}

TEST_CASE("a timer gets the default of an appended field, whichever program has started it") {
  Life db(one::program(), 3);
  REQUIRE_OK(db.call(0, one::Api::remind_later, 1));
  REQUIRE_OK(db.open(two::program(), 0));
  REQUIRE_OK(db.call(0, two::Api::remind_later, 2));
  db.run_for(70s);
  CHECK(urgencies(db.txn()).size() == 2);
  REQUIRE_OK(db.call(0, two::Api::remind_later, 3));
  db.upgrade(two::program());
  db.run_for(70s);
  CHECK(urgencies(db.txn()).at(3) == 3);
  CHECK(db.status(0).differing_commands.empty());
  REQUIRE_OK(db.settle());
}

enum class State : std::uint8_t { open, paid };
enum class Reordered : std::uint8_t { paid, open };
enum class Longer : std::uint8_t { open, paid, shipped };
struct Offer {
  model::Decimal<4> price;
  std::chrono::milliseconds time{};
};
struct Coarse {
  model::Decimal<2> price;
  std::chrono::milliseconds time{};
};
struct Swapped {
  std::chrono::milliseconds time{};
  model::Decimal<4> price;
};
struct Renamed {
  model::Decimal<4> cost;
  std::chrono::milliseconds time{};
};

TEST_CASE("any other difference is refused before the call is logged, with what differs") {
  static constexpr Command<std::int64_t(Offer, State)> offer{"offer"};
  static constexpr Command<void(int, int)> pay{"pay", "from", "to"};
  Commands program;
  program.add(offer, [](WriteTxn&, const Offer& one, State) { return one.time.count(); });
  program.add(pay, [](WriteTxn&, int, int) {});
  Life db(program);
  const auto is_refused = [&]<class R, class... P>(const Command<R(P...)>& command, const char* words,
                                                   const P&... args) {
    const Index before = db.status(0).last_index;
    const Result<R> result = db.call(0, command, args...);
    CHECK_SAYS(result, words);
    CHECK(result.error() == Errc::invalid_argument);
    CHECK(db.status(0).last_index == before);
  };
  is_refused(Command<std::int64_t(Coarse, State)>("offer"),
             "the field price in parameter 1 of the command 'offer' has changed from a decimal with 2 places to a "
             "decimal with 4",
             {}, {});
  is_refused(Command<std::int64_t(Swapped, State)>("offer"), "has moved", {}, {});
  is_refused(Command<std::int64_t(Renamed, State)>("offer"), R"(model::renamed<"cost", "price">)", {}, {});
  is_refused(Command<std::int64_t(Offer, Reordered)>("offer"), "the enumerator paid of parameter 2", {}, {});
  is_refused(Command<std::int64_t(Offer, Longer)>("offer"), "the enumerator shipped", {}, Longer::shipped);
  is_refused(Command<std::int64_t(Offer, int)>("offer"), "parameter 2 of the command 'offer' has changed from i32", {},
             0);
  is_refused(Command<std::int64_t(Offer)>("offer"), "the number of parameters", {});
  is_refused(Command<int(Offer, State)>("offer"), "the result of the command 'offer' has changed from i32 to i64", {},
             {});
  is_refused(Command<std::chrono::seconds(Offer, State)>("offer"), "the result of the command 'offer'", {}, {});
  is_refused(Command<void(Offer, State)>("offer"), "has gained its result", {}, {});
  is_refused(Command<void(int, int)>("pay", "to", "from"), "parameter to of the command 'pay' has moved", 1, 2);
  is_refused(Command<void(std::int64_t, int)>("pay", "from", "to"), "does not fit i32", std::int64_t{1} << 40, 2);

  CHECK(db.call(0, Command<std::int64_t(Offer, Longer)>("offer"), {{}, 5ms}, Longer::paid).value() == 5);
  REQUIRE_OK(db.call(0, Command<void(std::int16_t, int)>("pay", "from", "to"), std::int16_t{1}, 2));
  db.upgrade(program.add(model::renamed<"cost", "price">));
  CHECK(db.call(0, Command<std::int64_t(Renamed, State)>("offer"), {{}, 7ms}, State::open).value() == 7);
}

struct OldTree {
  std::string name;
  std::vector<OldTree> children;
  std::variant<int, one::Note> content;
  std::optional<int> size = {};
};
struct Tree {
  std::string name;
  std::optional<double> weight = {};
  std::vector<Tree> children;
  std::variant<int, two::Note> content;
  std::optional<int> size = {};
  std::vector<int> marks = {1, 2};
};

TEST_CASE("fields are added at any depth, also in a structure that contains itself") {
  static constexpr model::Query<Tree(Tree)> echo{"echo"};
  static constexpr model::Query<OldTree(OldTree)> old_echo{"echo"};
  Tree seen;
  Life db(Commands().add(echo, [&seen](model::Reader, const Tree& tree) { return seen = tree; }));
  const OldTree sent{"root", {{"leaf", {}, one::Note{"text", 4}, 8}, {"empty", {}, 0}}, 5};
  CHECK(encode_value(db.query(0, old_echo, sent).value()) == encode_value(sent));
  const Tree meant{"root", {}, {{"leaf", {}, {}, two::Note{"text", 100, 4}, 8}, {"empty", {}, {}, 0}}, 5};
  CHECK(encode_value(seen) == encode_value(meant));
}

TEST_CASE("a recorded interface says which clients a build would break") {
  const std::string first = model::interface_of(one::program());
  REQUIRE_OK(model::check_interface(one::program(), first));
  REQUIRE_OK(model::check_interface(two::program(), "\xEF\xBB\xBF" + first + "\r\n"));
  const auto back = model::check_interface(one::program(), model::interface_of(two::program()));
  CHECK_SAYS(back, "the field edits in the result of the command 'edit' exists only for the caller");
  CHECK_SAYS(back, "the field urgency in parameter 1 of the query 'urgency_of' exists only for the caller");
  CHECK_SAYS(back, "the table notes does not declare the client's layout added_edits");
  const auto cleaned = model::check_interface(
      Commands().add(model::table<int, two::Note>("notes", model::layout("added_edits"))), first);
  CHECK_SAYS(cleaned, "the command 'edit' is gone");
  CHECK_SAYS(cleaned, "the table urgencies is gone");
  CHECK_SAYS(cleaned, "the table notes does not declare the client's layout");
  for (const char* const text : {"", "[]", R"({"flotilla_interface":1})"})
    CHECK(model::check_interface(one::program(), text).error() == Errc::invalid_argument);
}

}  // namespace
}  // namespace flotilla::model_test::releases

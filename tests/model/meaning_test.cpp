// An edit of a program never gives stored rows, sequences, timers or calls another meaning without a word.
#include <map>
#include <set>

#include "commands/declarations.hpp"
#include "encoding/meaning.hpp"
#include "flotilla/model/decimal.hpp"
#include "member/leader/command_sets.hpp"
#include "model/life.hpp"
#include "state/rows/voter_shapes.hpp"

namespace flotilla::model_test::meaning {
namespace {

using namespace std::chrono_literals;

enum class Role : std::uint8_t { reader, admin, banned };
enum class Inserted : std::uint8_t { reader, admin, editor, banned };
enum class Appended : std::uint8_t { reader, admin, banned, editor };
enum class AppendedTwice : std::uint8_t { reader, admin, banned, guest, editor };
enum class Renamed : std::uint8_t { reader, admin, blocked };
enum class Shortened : std::uint8_t { reader, admin };
enum Plain { below = -1, zero, far = 200 };
struct Deposit {
  long cents;
};
struct Interest {
  long cents;
};
struct Withdrawal {
  long cents;
};

constexpr Command<void()> store{"store"};

template <class Row, class... Parts>
Commands storing(const Row& row, const Parts&... parts) {
  const auto rows = model::table<int, Row>("rows", parts...);
  return Commands().add(rows).add(store, [rows, row](WriteTxn& txn) { rows(txn).put(1, row); });
}

TEST_CASE("a meaning adds names to the text of a type, which stays as it was") {
  using All =
      std::tuple<Role, Plain, std::variant<Deposit, int>, std::multimap<int, std::multiset<int>>, std::set<int>>;
  CHECK(detail::meaning_text<All>() ==
        "tuple(u8{0=reader;1=admin;2=banned},i32{-1=below;0=zero;200=far},variant{0=Deposit}(struct(cents:i64),i32),"
        "map{multi}(i32,set{multi}(i32)),set(i32))");
  CHECK(encoding::without_notes(detail::meaning_text<All>()) == detail::type_text<All>());
  CHECK(encoding::without_notes("named(a{b}:u8{0=c})") == "named(a{b}:u8)");
  // Release 1.1.0 computes this, and a mixed cluster migrates only if both agree.
  CHECK(fingerprint_of(detail::Declarations::of(storing(Role()))) == "=a47a3779c569ec38");
}

TEST_CASE("an enumerator that has moved is refused, and both remedies work") {
  Life db(storing(Role::banned));
  REQUIRE_OK(db.call(0, store));
  CHECK_SAYS(db.open(storing(Inserted())), "the enumerator banned of the rows of rows has moved from number 2 to 3");
  REQUIRE_OK(db.open(storing(Appended::banned)));
  REQUIRE_OK(db.call(0, store));
  static constexpr auto renumbered = model::layout(
      "renumbered", [](Role old) { return old == Role::banned ? Inserted::banned : static_cast<Inserted>(old); },
      [](Inserted role) { return role == Inserted::banned ? Role::banned : static_cast<Role>(role); });
  REQUIRE_OK(db.open(storing(Inserted(), renumbered)));
  REQUIRE_OK(db.migrate(0));
  const auto rows = model::table<int, Inserted>("rows", renumbered);
  CHECK(rows(db.txn()).at(1) == Inserted::banned);
  CHECK_SAYS(db.open(storing(Role(), model::layout("renumbered"))), "banned of the rows of rows has moved");
}

TEST_CASE("a member that has missed the first row never misreads it, and stops") {
  const auto rows = model::table<int, Inserted>("rows");
  unsigned refused_reads = 0;
  for (auto delay = 0us; delay < 1500us; delay += 50us) {
    CAPTURE(delay.count());
    Life db(storing(Role::banned), 3);
    db.run_for(1s);
    const std::size_t behind = (db.leader().value() + 1) % 3;
    db.command(db.leader().value(), store(), [](const Result<void>&) {});
    db.run_for(delay);
    db.kill(behind);
    db.run_for(1s);
    db.set_program(behind, storing(Inserted()));
    if (!db.start(behind)) continue;
    CHECK(db.run_until([&] {
      try {
        if (const auto txn = db.read(behind)) REQUIRE_FALSE(rows(*txn).get(1));
      } catch (const model::Rejected&) {
        ++refused_reads;
      }
      return db.status(behind).fault.has_value();
    }));
  }
  CHECK(refused_reads > 0);
}

TEST_CASE("an integer may become a decimal, whose scale then changes only through a layout") {
  using Cents = model::Decimal<2>;
  using Mills = model::Decimal<3>;
  Life db(storing(std::int64_t{1250}));
  REQUIRE_OK(db.open(storing(Cents::from_units(1250))));
  REQUIRE_OK(db.call(0, store));
  REQUIRE_OK(db.migrate(0));
  CHECK_SAYS(db.open(storing(Mills())), "from a decimal with 2 places to a decimal with 3 places");
  static constexpr auto finer = model::layout(
      "finer", [](Cents old) { return old.rescaled<3>(); }, [](Mills now) { return now.rescaled<2>(); });
  REQUIRE_OK(db.open(storing(Mills::from_units(1234), finer)));
  CHECK_SAYS(db.call(0, store), "the number 1.234 in the row 1 of rows does not fit the stored type Decimal<2>");
  REQUIRE_OK(db.migrate(0));
  const auto rows = model::table<int, Mills>("rows", finer);
  CHECK(rows(db.txn()).at(1).text() == "12.500");
  REQUIRE_OK(db.call(0, store));
}

TEST_CASE("moved alternatives, moved enumerators of keys, and containers that would merge keys are refused") {
  Life variants(storing(std::variant<Deposit, Withdrawal>()));
  REQUIRE_OK(variants.call(0, store));
  CHECK_SAYS(variants.open(storing(std::variant<Deposit, Interest, Withdrawal>())), "the alternative Withdrawal");
  static constexpr auto by_role = model::table<Role, int>("rows");
  Life keys(Commands().add(by_role).add(store, [](WriteTxn& txn) { by_role(txn).put(Role::reader, 1); }));
  REQUIRE_OK(keys.call(0, store));
  CHECK_SAYS(keys.open(Commands().add(model::table<Inserted, int>("rows"))), "banned of the keys of rows has moved");
  Life maps(storing(std::multimap<int, int>()));
  REQUIRE_OK(maps.call(0, store));
  CHECK_SAYS(maps.open(storing(std::map<int, int>())), "can no longer have a key several times");
}

TEST_CASE("a last enumerator may go, and a counter may move, unless a row has it") {
  enum class Two : std::uint8_t { low, high, count };
  enum class Three : std::uint8_t { low, high, top, count };
  Life levels(storing(std::vector{Two::high}));
  REQUIRE_OK(levels.call(0, store));
  REQUIRE_OK(levels.open(storing(std::vector{Three::top})));
  REQUIRE_OK(levels.open(storing(std::vector{Two::low, Two::count})));
  REQUIRE_OK(levels.call(0, store));
  levels.kill(0);  // so the row is only in the log
  CHECK_SAYS(levels.open(storing(std::vector{Three::low, Three::top})), "from number 2 to 3, and the row 1 has it");

  Life roles(storing(Role::banned));
  REQUIRE_OK(roles.open(storing(Shortened())));
  REQUIRE_OK(roles.open(storing(Role::banned)));
  REQUIRE_OK(roles.call(0, store));
  CHECK_SAYS(roles.open(storing(Shortened())), "banned of the rows of rows is gone, and the row 1 has it");
}

TEST_CASE("what a program has stored without a migration is protected too") {
  Life roles(storing(Role()));
  REQUIRE_OK(roles.open(storing(Appended::editor)));
  REQUIRE_OK(roles.call(0, store));
  CHECK_SAYS(roles.open(storing(AppendedTwice())), "editor of the rows of rows has moved");

  struct Longer {
    long cents;
    std::optional<int> fee;
  };
  Life fields(storing(Deposit()));
  REQUIRE_OK(fields.open(storing(Longer{1, 2})));
  REQUIRE_OK(fields.call(0, store));
  CHECK_SAYS(fields.open(storing(Deposit())), "that this one lacks or has changed, and the row 1 has it");
  REQUIRE_OK(fields.open(storing(Longer{})));
}

TEST_CASE("a new name of an enumerator needs an edit, and is recorded once all members have it") {
  Life db(storing(Role::banned), 3);
  REQUIRE_OK(db.call(0, store));
  CHECK_SAYS(db.open(storing(Renamed())),
             R"(If you have renamed banned to blocked, add `model::renamed<"banned", "blocked">`)");
  CHECK_SAYS(db.open(storing(Renamed())), R"(Otherwise, add `model::replaced<"banned", "blocked">`)");
  CHECK_SAYS(db.open(storing(Renamed(), model::replaced<"banned", "blocked">)), "and the row 1 has it");
  const Commands renamed = storing(Renamed(), model::renamed<"banned", "blocked">);
  REQUIRE_OK(db.open(renamed));
  CHECK(db.plan() == "");
  REQUIRE_OK(db.open(storing(Role())));
  db.upgrade(renamed);
  CHECK(db.status(0).steps.at(0).note == "the enumerator banned of the rows of rows is renamed to blocked");
  REQUIRE_OK(db.migrate(0));
  db.upgrade(storing(Renamed()));
  constexpr auto rows = model::table<int, Renamed>("rows");
  CHECK(rows(db.txn()).at(1) == Renamed::blocked);
  CHECK_SAYS(db.open(storing(Role())), "If a newer program has migrated, start that one");
}

TEST_CASE("an enumerator that no row has can be replaced, and then no program takes the new one for the old") {
  Life db(storing(Role::admin));
  REQUIRE_OK(db.call(0, store));
  REQUIRE_OK(db.open(storing(Renamed::blocked, model::replaced<"banned", "blocked">)));
  REQUIRE_OK(db.call(0, store));
  REQUIRE_OK(db.open(storing(Renamed::blocked, model::replaced<"banned", "blocked">)));
  CHECK_SAYS(db.open(storing(Role())), "blocked of the rows of rows is gone, and banned has its number");
}

TEST_CASE("a new name needs an edit within a field too, and for a field that no migration has recorded") {
  struct Fee {
    long fee;
  };
  Life nested(storing(std::vector{Deposit{5}}));
  REQUIRE_OK(nested.call(0, store));
  CHECK_SAYS(nested.open(storing(std::vector<Fee>())), R"(add `model::renamed<"cents", "fee">`)");
  REQUIRE_OK(nested.open(storing(std::vector<Fee>(), model::renamed<"cents", "sum">, model::renamed<"sum", "fee">)));
  constexpr auto rows = model::table<int, std::vector<Fee>>("rows");
  CHECK(rows(nested.txn()).at(1).at(0).fee == 5);

  struct Subscribed {
    long cents;
    std::optional<bool> wants_news;
  };
  struct Privileged {
    long cents;
    std::optional<bool> is_admin;
  };
  Life db(storing(Deposit()));
  REQUIRE_OK(db.open(storing(Subscribed{1, true})));
  REQUIRE_OK(db.call(0, store));
  CHECK_SAYS(db.open(storing(Privileged())), "wants_news in the rows of rows is gone, and is_admin has its position");
  REQUIRE_OK(db.open(storing(Privileged(), model::renamed<"wants_news", "is_admin">)));
}

TEST_CASE("accept_changed_schema lets a migration record other meanings") {
  Life db(storing(Inserted()), 1, {.accept_changed_schema = true});
  REQUIRE_OK(db.call(0, store));
  REQUIRE_OK(db.open(storing(Role())));
  CHECK(db.has_logged("overrides this: the enumerator banned"));
  CHECK(db.plan() == "record the types of rows");
  REQUIRE_OK(db.migrate(0));
}

TEST_CASE("a registered sequence keeps its name until it is dropped") {
  constexpr model::Sequence ids("ids"), renamed("user_ids");
  Life db(storing(Role()).add(ids));
  CHECK_SAYS(db.open(storing(Role()).add(renamed)), "it has the sequence ids, which this program does not register");
  REQUIRE_OK(db.open(storing(Role()).add(renamed, model::dropped(ids))));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.open(storing(Role()).add(renamed)));
  Life without_tables(Commands().add(ids));
  CHECK_SAYS(without_tables.open(Commands().add(renamed)), "it has the sequence ids");
}

TEST_CASE("append() replaces no row, and gives out no key twice") {
  static constexpr auto rows = model::table<std::int8_t, int>("rows");
  Workbench bench(rows, model::Sequence("renamed"));
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    CHECK(rows(txn).append(0) == 1);
    rows(txn).put(5, 0);
    CHECK(rows(txn).append(0) == 6);
    rows(txn).remove(6);
    CHECK(rows(txn).append(0) == 7);
    CHECK(rows(txn).append(0, model::Sequence("renamed")) == 8);
    rows(txn).put(127, 0);
  }));
  CHECK_SAYS(bench.run([](WriteTxn& txn) { rows(txn).append(0); }), "has no number left");
}

struct ToFrom {
  int to, from;
};
struct FromTo {
  int from, to;
};
struct WithFee {
  int to, from, fee;
};
struct WithNote {
  int to, from;
  std::optional<int> note;
};
constexpr Command<void()> plan{"plan"};
template <class Payment>
constexpr Command<void(Payment)> pay{"pay"};

/// It has no declared table.
template <class Payment>
Commands paying() {
  const auto run_plan = [](WriteTxn& txn) {
    auto payment = Payment();
    payment.to = 7;
    txn.schedule_after(60s, pay<Payment>(payment));
  };
  return Commands().add(plan, run_plan).add(pay<Payment>, [](WriteTxn& txn, const Payment& payment) {
    txn.table("paid").put("to", std::to_string(payment.to));
  });
}

TEST_CASE("a program that would misread or strand a waiting timer is refused") {
  Life db(paying<ToFrom>());
  REQUIRE_OK(db.call(0, plan));
  CHECK_SAYS(db.open(paying<FromTo>()), "the field 1.to in the arguments of the command 'pay' has moved");
  struct FromText {
    int to;
    std::string from;
  };
  CHECK_SAYS(db.open(paying<FromText>()), "but a timer waits with the old ones");
  REQUIRE_OK(db.open(paying<WithFee>()));  // the timer would get the default
  struct ToPayer {
    int to, payer;
  };
  CHECK_SAYS(db.open(paying<ToPayer>()), R"(register `model::renamed<"from", "payer">`)");
  REQUIRE_OK(db.open(paying<ToPayer>().add(model::renamed<"from", "payer">)));
  REQUIRE_OK(db.open(paying<WithNote>().add(Command<void(FromTo)>("pay_2"), [](WriteTxn&, FromTo) {})));
  db.run_for(60s);
  CHECK(db.get(0, "paid", "to").value() == "7");
  REQUIRE_OK(db.open(paying<FromTo>()));
}

TEST_CASE("a timer from before a restart may start one with new parameters") {
  const Commands later = Commands().add(store, [](WriteTxn& txn) { txn.schedule_after(1s, plan()); });
  Life db(paying<ToFrom>().add(later), 3);
  REQUIRE_OK(db.call(0, store));
  db.run_for(200ms);
  for (const std::size_t member : {0, 1, 2}) db.close(member), db.set_program(member, paying<FromTo>().add(later));
  db.run_for(2s);
  REQUIRE_OK(db.settle());
  db.run_for(70s);
  CHECK(db.get(0, "paid", "to").value() == "7");
}

TEST_CASE("a leader appends no timer before it has recorded its program") {
  state::Shapes old, own;
  state::ProgramNotes::of(paying<ToFrom>()).add_to(old);
  state::ProgramNotes::of(paying<FromTo>()).add_to(own);
  member::CommandSets sets({"plan"}, own);
  for (const state::Shapes& recorded : {old, own}) {
    sets.update({}, std::make_shared<state::Nodes>(state::Nodes{.shapes = {{NodeId{1}, recorded}}}));
    CHECK(sets.refuse_timer({.name = "plan"}).has_value() == (recorded != own));
  }
}

TEST_CASE("while voters read arguments differently, no call runs and no timer starts") {
  Life db(paying<ToFrom>(), 3);
  db.close(0);
  REQUIRE_OK(db.call(1, pay<ToFrom>, {3, 4}));
  REQUIRE_OK(db.open(paying<FromTo>()));
  CHECK(db.has_logged("this program would misread entry"));
  REQUIRE_OK(db.settle());
  CHECK(db.get(0, "paid", "to").value() == "3");
  CHECK_SAYS(db.call(1, pay<ToFrom>, {1, 2}), "between the members' programs, the field");
  CHECK_SAYS(db.call(1, plan), "a timer was not started");
  db.upgrade(paying<FromTo>());
  REQUIRE_OK(db.call(1, plan));
  REQUIRE_OK(db.settle());
}

TEST_CASE("a member that has missed a timer does not go on with a program that would misread it") {
  Life db(paying<ToFrom>(), 3);
  SUBCASE("it gets the entry later") {
    db.close(0);
    REQUIRE_OK(db.call(1, plan));
  }
  SUBCASE("it replays the entry, and afterwards the session of the wrong program") {
    REQUIRE_OK(db.call(0, plan));
    db.lose_power(0);
  }
  SUBCASE("its checkpoint is from an earlier run of the wrong program") {
    REQUIRE_OK(db.open(paying<FromTo>()));
    REQUIRE_OK(db.open(paying<ToFrom>()));
    REQUIRE_OK(db.call(0, plan));
    db.run_for(200ms);
    db.lose_power(0);
  }
  REQUIRE_OK(db.open(paying<FromTo>()));
  REQUIRE(db.run_until([&] { return db.status(0).fault.has_value(); }));
  CHECK(says(db.status(0).fault.value(), "a timer waits with the old ones"));
  REQUIRE_OK(db.open(paying<ToFrom>()));
  db.run_for(60s);
  REQUIRE_OK(db.settle());
  CHECK(db.get(0, "paid", "to").value() == "7");
}

TEST_CASE("a killed member does not start with a program that would misread a timer in its redo log") {
  Life db(paying<ToFrom>(), 3);
  REQUIRE_OK(db.call(0, plan));
  db.kill(0);
  CHECK_SAYS(db.open(paying<FromTo>()), "a timer waits with the old ones");
}

TEST_CASE("the unit of a parameter counts, and its width does not") {
  const auto waiting = []<class Span>(Span) { return Commands().add(pay<Span>, [](WriteTxn&, Span) {}); };
  Life db(waiting(1s), 3);
  REQUIRE_OK(db.open(waiting(std::chrono::duration<int>())));
  REQUIRE_OK(db.call(1, pay<std::chrono::seconds>, 1s));
  REQUIRE_OK(db.open(waiting(1ms)));
  CHECK_SAYS(db.call(1, pay<std::chrono::seconds>, 1s), "a duration in units of 1/1000 s");
}

TEST_CASE("parameters that change places are told apart by their types") {
  const auto conflicts = [](std::string_view before, std::string_view now) {
    return encoding::compare_meanings(detail::TypeTree::parse(before).value(), detail::TypeTree::parse(now).value(), {})
        .conflict.has_value();
  };
  CHECK(conflicts("tuple(duration1/1(i64),i64)", "tuple(i64,duration1/1(i64))"));
  CHECK(conflicts("tuple(duration1/1(i64))", "tuple(u8{0=slow})"));
  CHECK(!conflicts("tuple(i16,i32,i64)", "tuple(i32,i64,duration1/1(i64))"));
}

TEST_CASE("a member warns of a voter that was built for another platform") {
  const Commands program = paying<ToFrom>();
  const auto own = std::make_shared<const state::ProgramNotes>(state::ProgramNotes::of(program));
  state::ProgramNotes other = *own;
  other.platform = "another library";
  state::SessionPayload session{NodeId{1}, 1, 1, {}};
  other.add_to(session.shapes);
  state::Sessions sessions;
  REQUIRE_OK(sessions.open(session));
  state::Applied applied;
  applied.configuration.members = {{.id = NodeId{1}, .voter = true}};
  std::string log;
  state::VoterShapes(program, own, [&](LogLevel, std::string_view line) { log += line; }).update(sessions, applied);
  CHECK(log.find("has written this data with another library") != std::string::npos);
}

}  // namespace
}  // namespace flotilla::model_test::meaning

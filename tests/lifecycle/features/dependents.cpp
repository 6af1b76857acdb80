// An index is dropped and declared again, while a version of a command and some timers depend on it.
#include "lifecycle/releases.hpp"
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::dependents {

struct Loan {
  std::string reader;
  void link(const Link& to) { to("reader", reader); }
};

constexpr auto by_reader = model::index("by_reader", &Loan::reader);
constexpr Command<int()> rules{"rules_of_loans"};  ///< returns its version
constexpr Command<void(Id, int)> plan_audit{"plan_audit"};
constexpr Command<void(Id)> audit{"audit"};
constexpr auto audits = model::table<Id, bool>("audits");  ///< whether the index had all rows

enum class Need { none, index };

TableCode loans(const decltype(by_reader)& index, Need need) {
  TableCode code = code_of<Id, Loan>("loans", Ranked(index, [](const Facts& row) { return row.at("reader"); }));
  code.declare = [need, table = model::table<Id, Loan>("loans", index)](Commands& commands) {
    commands.add(table, audits).add(model::writable(table)).add(rules, [](WriteTxn&) { return 1; });
    if (need == Need::index)
      commands.add(
          rules, 2, [](WriteTxn&) { return 2; }, model::needs(table, by_reader));
    commands.add(plan_audit, [](WriteTxn& txn, Id id, int delay) {
      txn.schedule_after(std::chrono::milliseconds(delay), audit(id));
    });
    commands.add(audit, [table](WriteTxn& txn, Id id) {
      audits(txn).put(id, table(txn).by(by_reader).count() == table(txn).size());
    });
  };
  return code;
}

class Loans final : public TablePart {
 public:
  Loans() {
    add({}, loans(by_reader, Need::none));
    add({"drop the index"}, loans(model::dropped(by_reader), Need::none));
    add({.name = "declare it again", .after = "drop the index", .changes_writes = true}, loans(by_reader, Need::index));
    add({.name = "need the index", .changes_writes = true}, loans(by_reader, Need::index));
    add({"drop what is needed", "need the index", Verdict::wrong, {"by_reader", "rules_of_loans"}},
        loans(model::dropped(by_reader), Need::index));
    verbs.push_back({"ask", 4, [this](World& world) { ask(world); }});
    verbs.push_back({"plan", 4, [this](World& world) { plan(world); }});
    expected.insert(expected.end(), {"versions of a command compared", "timers that read an index"});
  }

  Facts draw_row(World& world, Id) const override { return {{"reader", world.one_of({"ann", "bob", "eve"})}}; }

  void check(World& world, std::size_t member) override {
    TablePart::check(world, member);
    const ReadTxn txn = world.read(member);
    Id found = waiting(txn);
    for (const auto& [id, was_complete] : audits(txn).all()) found += was_complete ? 1 : 0;
    if (found != planned_)
      throw Violation("a timer is lost", fmt::format("{} of {} audits wait or have seen all rows", found, planned_));
  }

  void finish(World& world) override {
    if (rollout.base == version_named("drop the index")) make_edit(world, *this, version_named("declare it again"));
    finish_release(world);
    world.wait_until("all audits have run", [&] { return waiting(world.read(0)) == 0; });
  }

 private:
  static Id waiting(const ReadTxn& txn) {
    return std::ranges::count(txn.timers(), audit.name(), &ReadTxn::Timer::command);
  }

  void ask(World& world) const {
    const std::size_t member = world.any_running();
    world.say(fmt::format("member {} calls {}", member, rules.name()));
    const Result<int> version = rules.result(world.call(member, rules.name(), {}));
    if (!version) throw Violation("a call is refused without a true cause", version.error().message());
    if (!has_migrated("need the index") && !has_migrated("declare it again")) return;
    if (*version != 2) throw Violation("an old version of a command runs again", "version 1 has answered");
    world.count("versions of a command compared");
  }

  void plan(World& world) {
    const std::size_t member = world.any_running();
    const int delay = 40 << world.draw(7);
    world.say(fmt::format("member {} starts a timer that reads loans.by_reader in {} ms", member, delay));
    const Result<Bytes> planned = world.call(member, plan_audit.name(), plan_audit(++planned_, delay).args);
    if (!planned) throw Violation("a call is refused without a true cause", planned.error().message());
    world.count("timers that read an index");
  }

  Id planned_ = 0;
};

const Registered<Loans> registered("loans");

}  // namespace flotilla::lifecycle::dependents

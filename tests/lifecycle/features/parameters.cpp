// The parameters of a command change while clients call it and its timers wait. Its structure is also a row.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::parameters {

using namespace std::chrono_literals;

enum class Speed { slow, fast };
enum class MoreSpeeds { slow, usual, fast };

struct Transfer {
  std::string payer, payee;
  void link(const Link& to) { to("payer", payer), to("payee", payee); }
};
struct Swapped {
  std::string payee, payer;
  void link(const Link& to) { to("payer", payer), to("payee", payee); }
};
struct Renamed {
  std::string payer, receiver;
  void link(const Link& to) { to("payer", payer), to("payee", receiver); }
};
struct Appended {
  std::string payer, payee;
  std::optional<std::string> memo;
  void link(const Link& to) { to("payer", payer), to("payee", payee); }
};
struct WithFee {
  std::string payer, payee;
  int fee = 0;
  void link(const Link& to) { to("payer", payer), to("payee", payee); }
};

template <class Value>
void link_argument(const Link& to, Value& value) {
  if constexpr (std::is_enum_v<Value>) {
    to.choice("speed", value, Value::slow, "slow"), to.choice("speed", value, Value::fast, "fast");
  } else if constexpr (requires { value.link(to); }) {
    value.link(to);
  } else {
    to("seconds", value);
  }
}

/// What the command has understood, by the id of each call.
constexpr auto receipts = model::table<Id, Facts>("receipts");
constexpr Command<Bytes(Id, Facts, std::chrono::milliseconds)> plan{"plan"};
constexpr Command<bool(Bytes)> cancel{"cancel"};

struct Signature {
  std::function<void(Commands&, const TableCode&)> declare;
  std::function<CallOf<void>(Id, const Facts&)> call;
};

template <class... Values>
Signature signature(const Command<void(Id, Values...)>& command) {
  const auto declare = [command](Commands& commands, const TableCode& table) {
    commands.add(command, [put = table.put](WriteTxn& txn, Id id, Values&... values) {
      Facts facts;
      (link_argument({.shown = &facts}, values), ...);
      put(txn, id, facts);
      if (receipts(txn).contains(id)) facts["runs"] = "several";
      receipts(txn).put(id, facts);
    });
  };
  const auto call = [command](Id id, const Facts& facts) {
    const auto filled = [&](auto value) { return link_argument({.given = &facts}, value), value; };
    return command(id, filled(Values())...);
  };
  return {declare, call};
}

template <class... Values>
Signature taking() {
  return signature(Command<void(Id, Values...)>("book_transfers"));
}

class Transfers final : public Feature {
 public:
  Transfers() {
    using std::chrono::seconds;
    const TableCode table = code_of<Id, Transfer>("transfers");
    const TableCode with_fee = code_of<Id, WithFee>("transfers", model::layout<Transfer, WithFee>("with_fee"));
    const auto wrong = [](const char* edit) {
      return Edit{edit, "first", Verdict::wrong, {"timer", "name"}, {"add a command"}};
    };
    const Signature first = taking<Transfer, seconds, Speed>();

    add({}, table, {first});
    add({"rename a field", "first", Verdict::wrong, {"timer", "model::renamed"}, {"declare the rename"}}, table,
        {taking<Renamed, seconds, Speed>()});
    add({"declare the rename"}, table, {taking<Renamed, seconds, Speed>()});
    add({"append an optional field"}, table, {taking<Appended, seconds, Speed>()});
    add({.name = "add a command", .changes_writes = true}, with_fee,
        {first, signature(Command<void(Id, WithFee, seconds, Speed)>("book_with_fee"))});
    add(wrong("swap fields"), table, {taking<Swapped, seconds, Speed>()});
    add(wrong("change a unit"), table, {taking<Transfer, std::chrono::milliseconds, Speed>()});
    add(wrong("insert an enumerator"), table, {taking<Transfer, seconds, MoreSpeeds>()});
    add(wrong("add a parameter"), table, {taking<Transfer, seconds, Speed, int>()});
    add(wrong("remove a parameter"), table, {taking<Transfer, seconds>()});
    add(wrong("move a parameter"), table, {taking<Transfer, Speed, seconds>()});
    add(wrong("retype a parameter"), table, {taking<Transfer, std::string, Speed>()});
    add(wrong("add a layout to the argument"), with_fee, {taking<WithFee, seconds, Speed>()});
    verbs = {{"call", 5, [this](World& world) { book(world, false); }},
             {"plan", 6, [this](World& world) { book(world, true); }}};
    expected = {"calls", "timers", "calls refused while programs differ", "remedy: cancel the timers"};
  }

  void add_to(Commands& commands, std::size_t version) const override {
    const Code& code = codes_[version];
    code.table.declare(commands);
    if (version == version_named("declare the rename")) commands.add(model::renamed<"payee", "receiver">);
    commands.add(receipts).add(cancel, [](WriteTxn& txn, const Bytes& timer) { return txn.cancel(timer); });
    unsigned number = 0;
    for (const Signature& one : code.signatures) {
      one.declare(commands, code.table);
      commands.add(plan, ++number,
                   [call = one.call](WriteTxn& txn, Id id, const Facts& facts, std::chrono::milliseconds delay) {
                     return txn.schedule_after(delay, call(id, facts));
                   });
    }
  }

  void check(World& world, std::size_t member) override {
    const ReadTxn txn = world.read(member);
    Model booked = meant_;
    for (const Bytes& timer : waiting(txn)) booked.erase(timers_.at(timer));
    const Listing rows = codes_[rollout.installed[member]].table.orders[0].read(txn, {}).rows;
    for (const Listing& shown : {receipts(txn).all().page(1000).rows, rows}) {
      const std::string wrong = difference(shown, booked, places_of(booked, unranked));
      if (!wrong.empty()) throw Violation("a call is lost or misread", fmt::format("member {} has {}", member, wrong));
    }
  }

  bool repair(World& world, const Error& error) override {
    if (versions[rollout.edit].verdict != Verdict::wrong || !says(error.message(), {name, "timer", "ancel"}))
      return false;
    if (!std::exchange(may_have_timers_, false))
      throw Violation("cancelling the timers does not help", error.message());
    if (rollout.target == rollout.edit && world.draw(2) == 0) return may_have_timers_ = true, false;
    const std::vector<Bytes> timers = waiting(world.read(0));
    cancel_all(world, timers);
    for (std::size_t member = 0; member < member_count; ++member) world.read(member);  // a start judges its own data
    return true;
  }

  void finish(World& world) override {
    // After a rollback, the timers of the added command wait for the operator.
    const std::vector<Bytes> added = waiting(world.read(0), "book_with_fee");
    if (!added.empty() && codes_[rollout.installed[0]].signatures.size() == 1) cancel_all(world, added);
    world.wait_until("all timers of transfers have run", [&] { return waiting(world.read(0)).empty(); });
  }

 private:
  struct Code {
    TableCode table;
    std::vector<Signature> signatures;  ///< clients use the last one
  };

  void add(Edit edit, const TableCode& table, std::vector<Signature> signatures) {
    versions.push_back(std::move(edit));
    codes_.push_back({table, std::move(signatures)});
  }

  void cancel_all(World& world, const std::vector<Bytes>& timers) {
    world.say("the operator cancels the timers");
    for (const Bytes& timer : timers) {
      if (cancel.result(world.call(0, cancel.name(), cancel(timer).args)).value()) meant_.erase(timers_.at(timer));
    }
    for (std::size_t member = 0; member < member_count; ++member) world.read(member);
    world.count("remedy: cancel the timers");
  }

  std::vector<Bytes> waiting(const ReadTxn& txn, std::string_view command = {}) const {
    std::vector<Bytes> ids;
    for (const auto& timer : txn.timers()) {
      if (timers_.contains(timer.id) && (command.empty() || timer.command == command)) ids.push_back(timer.id);
    }
    return ids;
  }

  void book(World& world, bool is_timer) {
    const std::size_t member = world.any_running();
    const Id id = ++calls_;
    const Facts facts{{"payer", world.one_of({"ann", "bob"})},
                      {"payee", "eve"},
                      {"seconds", std::to_string(world.draw(9))},
                      {"speed", world.one_of({"slow", "fast"})}};
    const auto delay = 40ms * (1 << world.draw(8));
    world.say(fmt::format("member {} books transfer {} {}{}", member, id, text_of(facts),
                          is_timer ? fmt::format(" with a timer of {} ms", delay.count()) : ""));
    const CallOf<void> call = codes_[rollout.installed[member]].signatures.back().call(id, facts);
    const Result<Bytes> result = is_timer ? plan.result(world.call(member, plan.name(), plan(id, facts, delay).args))
                                          : world.call(member, call.name, call.args);
    if (result) {
      meant_[id] = facts;
      if (is_timer) timers_[*result] = id;
      may_have_timers_ |= is_timer;
      return world.count(is_timer ? "timers" : "calls");
    }
    const auto is_cause = [&](std::size_t version) {
      return versions[version].verdict == Verdict::wrong || (!is_timer && codes_[version].signatures.size() > 1);
    };
    if (!rollout.is_mixed() || std::ranges::none_of(rollout.installed, is_cause) ||
        !says(result.error().message(), {"book_"}))
      throw Violation("a call is refused without a true cause", result.error().message());
    world.count("calls refused while programs differ");
  }

  std::vector<Code> codes_;
  Model meant_;
  std::map<Bytes, Id> timers_;
  Id calls_ = 0;
  bool may_have_timers_ = false;
};

const Registered<Transfers> registered("transfers");

}  // namespace flotilla::lifecycle::parameters

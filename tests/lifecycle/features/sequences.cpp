// The sequence that numbers the rows of a table is renamed and removed. No new row may replace another.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::sequences {

struct Ticket {
  std::string title;
  void link(const Link& to) { to("title", title); }
};

constexpr auto tickets = model::table<Id, Ticket>("tickets");
constexpr model::Sequence numbers{"tickets_numbers"};
constexpr model::Sequence serials{"tickets_serials"};
constexpr Command<Id(Ticket)> open_ticket{"open_tickets"};

auto put_with(const model::Sequence& sequence) {
  return [sequence](WriteTxn& txn, const Ticket& ticket) {
    const Id id = sequence.next(txn);
    tickets(txn).put(id, ticket);
    return id;
  };
}

TableCode with(const Commands& more) {
  TableCode code = code_of<Id, Ticket>("tickets");
  code.declare = [more](Commands& commands) { commands.add(tickets).add(model::writable(tickets)).add(more); };
  return code;
}

class Tickets final : public TablePart {
 public:
  Tickets() {
    using enum Verdict;
    const std::string recorded = "first";
    const auto first = [] { return Commands().add(open_ticket, put_with(numbers)); };
    const auto append_serial = [](WriteTxn& txn, const Ticket& ticket) -> Id {
      return tickets(txn).append(ticket, serials);
    };
    const auto append = [](WriteTxn& txn, const Ticket& ticket) -> Id { return tickets(txn).append(ticket); };

    add({}, with(first().add(numbers)));
    add({"rename the sequence", recorded, wrong, {"tickets_numbers", "dropped"}, {"replace the sequence"}},
        with(Commands().add(serials).add(open_ticket, put_with(serials))));
    add({"remove the sequence", recorded, wrong, {"tickets_numbers", "dropped"}, {"drop the sequence"}},
        with(first().add(open_ticket, 2, append)));
    add({.name = "replace the sequence", .after = recorded, .changes_writes = true},
        with(first().add(model::dropped(numbers)).add(serials).add(open_ticket, 2, append_serial)));
    add({.name = "drop the sequence", .after = recorded, .changes_writes = true},
        with(first().add(model::dropped(numbers)).add(open_ticket, 2, append)));
    verbs = {{"open", 9, [this](World& world) { open(world); }},
             {"remove", 2, [this](World& world) { remove(world, meant.empty() ? 1 : meant.rbegin()->first); }}};
    expected.emplace_back("ids given out");
  }

  Facts draw_row(World& world, Id) const override { return {{"title", world.one_of({"slow", "broken", "ugly"})}}; }

 private:
  void open(World& world) {
    const bool appends = !rollout.is_mixed() && versions[rollout.installed[0]].changes_writes;
    // After a rollback, put() would use a sequence that knows nothing of the appended rows.
    if (!appends && (has_appended_ || (rollout.may_have_steps && versions[rollout.edit].changes_writes))) return;
    has_appended_ |= appends;
    Id& newest = newest_[appends ? rollout.installed[0] : 0];
    const std::size_t member = world.any_running();
    const Facts row = draw_row(world, 0);
    world.say(fmt::format("member {} adds {} to tickets", member, text_of(row)));
    const Result<Id> id =
        open_ticket.result(world.call(member, open_ticket.name(), open_ticket(from_facts<Ticket>(row)).args));
    if (!id) throw Violation("a write is refused without a true cause", id.error().message());
    if (*id <= newest || !meant.emplace(*id, row).second)
      throw Violation("an id is given out twice", std::to_string(*id));
    newest = *id;
    world.count("ids given out");
  }

  std::map<std::size_t, Id> newest_;  ///< of each sequence, by the version that introduces it
  bool has_appended_ = false;
};

const Registered<Tickets> registered("tickets");

}  // namespace flotilla::lifecycle::sequences

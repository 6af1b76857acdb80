// A table is added and removed.
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::tables {

struct Note {
  std::string text;
  void link(const Link& to) { to("text", text); }
};

class Notes final : public TablePart {
 public:
  Notes() {
    const TableCode present = code_of<Id, Note>("notes");
    TableCode dropped = present;
    dropped.declare = [](Commands& commands) { commands.add(model::dropped(model::table<Id, Note>("notes"))); };
    dropped.stage = nullptr;
    TableCode unregistered = present;
    unregistered.declare = nullptr;
    unregistered.stage = nullptr;

    add({}, {});
    add({.name = "add the table", .changes_writes = true}, present);
    add({"remove the table", "add the table", Verdict::wrong, {"dropped"}, {"drop the table"}}, unregistered);
    add({.name = "drop the table", .after = "add the table", .destroys = true}, dropped);
    add({"add it again", "drop the table"}, present);
  }

  Facts draw_row(World& world, Id) const override { return {{"text", world.one_of({"buy", "sell", "hold"})}}; }

  void migrated() override {
    if (versions[rollout.base].destroys) meant.clear();
  }

 private:
  bool may_be_dropping() const { return versions[rollout.edit].destroys && rollout.may_have_steps; }
  bool is_writable(std::size_t member) const override {
    return TablePart::is_writable(member) && !may_be_dropping() && !versions[rollout.base].destroys;
  }
  bool excuses_read(const Order&, const Result<Page>& answer) const override {
    return may_be_dropping() && (answer ? answer->rows.empty() : is_not_ready(answer.error()));
  }
};

const Registered<Notes> registered("notes");

}  // namespace flotilla::lifecycle::tables

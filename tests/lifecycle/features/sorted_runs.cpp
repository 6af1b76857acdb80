// A log-structured index is added, replaced, moved and dropped, and an ordinary one is built by sorting. Rows that exist are changed
// through update_many().
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::sorted_runs {

struct Parcel {
  std::string depot;
  void link(const Link& to) { to("depot", depot); }
};

/// With such long keys, a few rows fill many chunks.
std::string long_depot(const Parcel& row) {
  return row.depot + std::string(row.depot == "north" ? 490 : 150, ' ');
}

auto by_depot(const char* name, bool is_log_structured) {
  const auto index = model::index(name, long_depot);
  return Ranked(is_log_structured ? index.log_structured() : index, [](const Facts& row) { return row.at("depot"); });
}

TableCode parcels(const char* name, const auto&... parts) {
  TableCode code = code_of<Id, Parcel>(name, parts...);
  code.put = [table = model::table<Id, Parcel>(name, declaration_of(parts)...)](WriteTxn& txn, Id id,
                                                                                const Facts& facts) {
    if (table(txn).insert(id, from_facts<Parcel>(facts))) return;
    table(txn).update_many({id + 1, id, id}, [&](auto& rows) { rows.at(id) = from_facts<Parcel>(facts); });
  };
  return code;
}

class Parcels final : public TablePart {
 public:
  Parcels() {
    const auto runs = by_depot("by_depot", true);
    const Ranked dropped(model::dropped(runs.index), runs.rank);
    add({}, parcels("parcels", runs));
    add({"add a log-structured index"}, parcels("parcels", runs, by_depot("again", true)));
    add({"add an ordinary index"}, parcels("parcels", runs, by_depot("sorted", false)));
    add({"make it ordinary", "first", Verdict::wrong, {"by_depot", "new name"}, {"replace it"}},
        parcels("parcels", by_depot("by_depot", false)));
    add({"replace it"}, parcels("parcels", dropped, by_depot("sorted", false)));
    add({"declare it again", "replace it"}, parcels("parcels", runs, by_depot("sorted", false)));
    add({"move the table"}, parcels("parcels_2", runs, model::was("parcels")));
    expected.emplace_back("checks during a sorted build");
  }

  void check(World& world, std::size_t member) override {
    TablePart::check(world, member);
    if (!world.read(member).table("flotilla:sorting").empty()) world.count("checks during a sorted build");
  }

  Facts draw_row(World& world, Id) const override { return {{"depot", world.one_of({"east", "north", "west"})}}; }
};

const Registered<Parcels> registered("parcels");

}  // namespace flotilla::lifecycle::sorted_runs

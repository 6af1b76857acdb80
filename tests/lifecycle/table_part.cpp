#include "lifecycle/table_part.hpp"

#include "flotilla/model.hpp"
#include "lifecycle/releases.hpp"

namespace flotilla::lifecycle {
namespace {

using PutRows = Command<void(Model)>;
using RemoveRow = Command<bool(Id)>;

// Single writes meet in the middle of a filled table, where a check of only its ends would miss them.
constexpr Id filled_rows = 76;
constexpr Id first_busy_row = 35;
constexpr Id busy_rows = 8;

/// An empty table accepts even a wrong edit, and cannot be used from then until the migration.
bool awaits_new_types(const Error& error) {
  return is_not_ready(error) && says(error.message(), {"new types for the empty table"});
}

}  // namespace

Result<Page> Order::ask(const ReadTxn& txn, const Question& question) const try {
  return read(txn, question);
} catch (const model::Rejected& rejected) {
  return fail(rejected.error());
} catch (const std::runtime_error& thrown) {
  return fail(Errc::command_failed, thrown.what());
}

TablePart* any_table(World& world) {
  std::vector<TablePart*> tables;
  for (const auto& feature : world.features()) {
    if (auto* const table = dynamic_cast<TablePart*>(feature.get())) tables.push_back(table);
  }
  return tables.empty() ? nullptr : tables[world.draw(tables.size())];
}

TablePart::TablePart() {
  const auto fill = [this](World& world) {
    world.draw(10) == 0 ? write(world, 1, filled_rows) : write(world, first_busy_row, busy_rows);
  };
  verbs = {{"write", 8, [this](World& world) { write(world, draw_id(world), 1); }},
           {"fill", 2, fill},
           {"remove", 2, [this](World& world) { remove(world, draw_id(world)); }}};
  expected = {"writes", "writes while programs differ", "answers compared", "answers refused"};
}

void TablePart::add(Edit edit, TableCode code, Effect effect) {
  versions.push_back(std::move(edit));
  codes_.push_back(std::move(code));
  effects_.push_back(std::move(effect));
}

void TablePart::add_to(Commands& commands, std::size_t version) const {
  const TableCode& code = codes_[version];
  if (code.declare) code.declare(commands);
  if (!code.put) return;
  const auto put_all = [put_one = code.put](WriteTxn& txn, const Model& rows) {
    for (const auto& [id, facts] : rows) put_one(txn, id, facts);
  };
  commands.insert("put_" + name, 1, {PutRows::function(put_all), false, PutRows::types()});
  commands.insert("remove_" + name, 1, {RemoveRow::function(code.remove), true, RemoveRow::types()});
}

Model TablePart::as_seen_by(std::size_t version, Model rows) const {
  if (const auto discard = effects_[version].discard) {
    for (auto& [id, facts] : rows) discard(facts);
  }
  return rows;
}

Id TablePart::draw_id(World& world) {
  return first_busy_row + static_cast<Id>(world.draw(busy_rows));
}

void TablePart::note_write(std::size_t version, Id id, const std::optional<Facts>& row) {
  meant.erase(id);
  if (row) meant.merge(as_seen_by(version, {{id, *row}}));
}

bool TablePart::has_row_with(const std::string& fact, const std::string& value) const {
  return std::ranges::any_of(meant, [&](const auto& row) { return row.second.at(fact) == value; });
}

/// Returns the row that the error calls a duplicate, if it is one while `rows` are written in their order.
std::optional<Id> TablePart::true_duplicate(const Error& error, Model rows) const {
  const auto duplicate = model::error_as<model::Duplicate>(error);
  if (!duplicate || duplicate->table != name) return std::nullopt;
  const Id id = std::stoll(duplicate->key);
  const Id other = std::stoll(duplicate->other);
  rows.erase(rows.upper_bound(id), rows.end());
  rows.insert(meant.begin(), meant.end());
  if (id == other || !rows.contains(id) || !rows.contains(other)) return std::nullopt;
  for (const std::size_t version : {rollout.base, rollout.edit}) {
    const Model seen = as_seen_by(version, rows);
    for (const Order& order : codes_[version].orders) {
      if (order.is_unique && order.index == duplicate->index && order.rank(seen.at(id)) == order.rank(seen.at(other)))
        return id;
    }
  }
  return std::nullopt;
}

std::vector<const Order*> TablePart::common_unique_indexes() const {
  std::vector<const Order*> common;
  for (const Order& order : code_on(0).orders) {
    const auto is_it = [&](const Order& one) { return one.index == order.index && one.is_unique && !one.is_dropped; };
    if (std::ranges::all_of(rollout.installed,
                            [&](std::size_t version) { return std::ranges::any_of(codes_[version].orders, is_it); }))
      common.push_back(&order);
  }
  return common;
}

void TablePart::require_free_keys(const Model& before) const {
  if (rollout.is_mixed()) return;  // the members may compute different keys under one name
  const Model old = as_seen_by(rollout.installed[0], before), now = as_seen_by(rollout.installed[0], meant);
  for (const Order* order : common_unique_indexes()) {
    const std::vector<Place> places = places_of(now, order->rank);
    for (const auto& [key, id] : places) {
      const bool is_new = !old.contains(id) || order->rank(old.at(id)) != key;
      if (is_new && std::ranges::count(places, key, &Place::first) > 1)
        throw Violation("a write gets past a unique index", fmt::format("row {} in {}", id, order->name()));
    }
  }
}

bool TablePart::excuses_write(const Error& error, const Model&) const {
  if (awaits_constraint(error)) return !common_unique_indexes().empty();
  if (error == Errc::unknown_command) return rollout.is_mixed() && !codes_[rollout.base].put;
  const bool is_lossy = effects_[rollout.edit].discard != nullptr && !rollout.all_have(rollout.base);
  return is_not_ready(error) && is_lossy && (rollout.is_mixed() || versions[rollout.edit].suspends_indexes);
}

bool TablePart::excuses_read(const Order& order, const Result<Page>& answer) const {
  if (answer || !is_not_ready(answer.error()) || order.index.empty()) return false;
  // To an empty table, a wrong edit or a rollback after its step gives new types, whose indexes need a migration.
  const bool may_be_retyped = versions[rollout.edit].verdict == Verdict::wrong || rollout.may_have_steps;
  if (meant.empty() && rollout.is_pending() && may_be_retyped) return true;
  const auto is_kept_by = [&](std::size_t version) {
    return std::ranges::any_of(codes_[version].orders,
                               [&](const Order& one) { return one.index == order.index && !one.is_dropped; });
  };
  return !is_kept_by(rollout.base) || (rollout.may_have_steps && !is_kept_by(rollout.edit)) ||
         (rollout.is_pending() && versions[rollout.edit].suspends_indexes);
}

void TablePart::write(World& world, Id first, Id count) {
  Model rows;
  for (Id id = first; id < first + count; ++id) rows[id] = draw_row(world, id);
  const std::size_t member = world.any_running();
  if (is_writable(member)) static_cast<void>(put(world, member, rows));
}

Result<Bytes> TablePart::put(World& world, std::size_t member, const Model& rows) {
  world.say(fmt::format("member {} writes row {} {}{} to {}", member, rows.begin()->first,
                        text_of(rows.begin()->second),
                        rows.size() > 1 ? fmt::format(" and {} more", rows.size() - 1) : "", name));
  Result<Bytes> result = world.call(member, "put_" + name, {encode_value(rows)});
  if (result) {
    const Model before = meant;
    for (const auto& [id, facts] : as_seen_by(rollout.installed[member], rows)) meant[id] = facts;
    require_free_keys(before);
    // A unique index lets a write that keeps its keys pass before its step. A program that lacks it cannot compute those keys.
    const auto is_new = [&](const Order* order) {
      return std::ranges::none_of(codes_[rollout.base].orders,
                                  [&](const Order& old) { return old.index == order->index && !old.is_dropped; });
    };
    if (!rollout.may_have_steps && std::ranges::any_of(common_unique_indexes(), is_new)) {
      rollout.has_early_write = true;
      world.count("writes that pass an unbuilt unique index");
    }
    world.count(rollout.is_mixed() ? "writes while programs differ" : "writes");
  } else if (true_duplicate(result.error(), rows)) {
    world.count("duplicates refused");
  } else if (!rollout.is_pending() || !(awaits_new_types(result.error()) || awaits_width(*this, result.error()) ||
                                        excuses_write(result.error(), rows))) {
    throw Violation("a write is refused without a true cause", result.error().message());
  } else {
    world.count("writes refused during a release");
    rollout.has_early_write |= !rollout.is_mixed();
    if (rollout.target != rollout.edit || world.draw(3) != 0) return result;
    world.count("remedy: finish the release");
    finish_release(world);
    return put(world, world.any_running(), rows);
  }
  return result;
}

void TablePart::remove(World& world, Id id) {
  const std::size_t member = world.any_running();
  if (!is_writable(member)) return;
  world.say(fmt::format("member {} removes row {} from {}", member, id, name));
  const Result<bool> existed = RemoveRow::result(world.call(member, "remove_" + name, {encode_value(id)}));
  if (!existed && !(rollout.is_pending() && (awaits_new_types(existed.error()) || excuses_write(existed.error(), {}))))
    throw Violation("a write is refused without a true cause", existed.error().message());
  if (existed && *existed != (meant.erase(id) > 0))
    throw Violation("a wrong answer from " + name, fmt::format("remove() returns {}", *existed));
}

std::optional<Place> TablePart::judge(World& world, std::size_t member, const Order& order, const Question& question,
                                      const Result<Page>& answer, const std::optional<Place>& from) const {
  if (excuses_read(order, answer)) {
    world.count("answers refused");
    return std::nullopt;
  }
  if (!answer)
    throw Violation("a read is refused without a true cause",
                    fmt::format("member {}: {}", member, answer.error().message()));
  const std::size_t version = rollout.installed[member];
  const Model reduced = effects_[version].discard ? as_seen_by(version, meant) : Model();
  const Model& rows = effects_[version].discard ? reduced : meant;
  std::vector<Place> places = places_of(rows, order.rank);
  if (question.like)
    std::erase_if(places, [rank = order.rank(*question.like)](const Place& place) { return place.first != rank; });
  if (from)
    std::erase_if(places, [&](const Place& place) {
      // The cursor of a unique index stands for its key, whichever row has that now.
      return !(order.is_unique && place.first == from->first) && (question.is_backward ? place > *from : place < *from);
    });
  if (question.is_backward) std::ranges::reverse(places);
  std::optional<Place> next;
  if (places.size() > question.count) {
    next = places[question.count];
    places.resize(question.count);
  }
  std::string wrong = difference(answer->rows, rows, places);
  if (wrong.empty() && next.has_value() == answer->next.empty())
    wrong = next ? "no cursor before its end" : "a cursor at its end";
  if (!wrong.empty())
    throw Violation("a wrong answer from " + name, fmt::format("on member {}, {} has {}", member, order.name(), wrong));
  world.count("answers compared");
  return next;
}

void TablePart::check(World& world, std::size_t member) {
  const ReadTxn txn = world.read(member);
  const Id id = draw_id(world);
  for (const Order& order : code_on(member).orders) {
    const Result<Page> all = order.ask(txn, {});
    judge(world, member, order, {}, all);
    if (!all) continue;
    const auto listed = std::ranges::find(all->rows, id, &Listing::value_type::first);
    const Question one{listed == all->rows.end() ? std::nullopt : std::optional(listed->second)};
    if (order.index.empty() && code_on(member).get(txn, id) != one.like)
      throw Violation("a wrong answer from " + name,
                      fmt::format("on member {}, get({}) differs from all()", member, id));
    if (!order.index.empty() && one.like) judge(world, member, order, one, order.ask(txn, one));
  }
}

void TablePart::before_edit(World& world, std::size_t version) {
  const Facts& witness = effects_[version].witness;
  if (!witness.empty()) static_cast<void>(put(world, 0, {{draw_id(world), witness}}));
}

bool TablePart::repair(World& world, const Error& error) {
  const std::optional<Id> duplicate = true_duplicate(error, {});
  if (!duplicate) return false;
  remove(world, *duplicate);
  world.count("remedy: remove the duplicate");
  return true;
}

void TablePart::migrated() {
  meant = as_seen_by(rollout.base, meant);
}

}  // namespace flotilla::lifecycle

#include "generations.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "flotilla/model.hpp"
#include "support/plain_table.hpp"

namespace flotilla::sim {

/// A row in its first layout.
struct OldItem {
  int group = 0;
  std::optional<int> code;
  std::vector<std::string> tags;
};

namespace {

using Effect = Ledger::Effect;

void give_first_rank(Item& item) {
  item.rank = first_rank(item.group);
}
std::optional<std::uint64_t> odd_rank(const Item& item) {
  return item.rank % 2 == 1 ? std::optional(item.rank) : std::nullopt;
}

constexpr auto with_rank = model::layout<OldItem, Item>("with_rank", &give_first_rank);
constexpr auto by_group = model::index("by_group", &Item::group);
constexpr auto by_code = model::unique("by_code", &Item::code);
constexpr auto by_tag = model::index("by_tag", &Item::tags);
constexpr auto by_odd_rank = model::index("by_odd_rank", &odd_rank);

constexpr test::PlainTable<int, OldItem> items_0{"items"};
constexpr auto items_1 = model::table<int, OldItem>("items", model::index("by_group", &OldItem::group));
constexpr auto items_2 = model::table<int, Item>("items", with_rank, by_group, by_code, by_tag);
constexpr auto items_3 =
    model::table<int, Item>("items", with_rank, model::dropped(by_group), by_code, by_tag, by_odd_rank);
constexpr test::PlainTable<int, std::string> plain_notes{"notes"};
constexpr auto declared_notes = model::table<int, std::string>("notes");

template <class Row>
Row as_row(const Item& item, std::uint64_t rank) {
  if constexpr (std::is_same_v<Row, Item>) {
    return {item.tags, rank, item.group, item.code};
  } else {
    return {item.group, item.code, item.tags};
  }
}

template <class Row, class Items, class Notes>
bool run_edit(WriteTxn& txn, const Items& items, const Notes& notes, const Edit& edit, const Ledger::Run& run) {
  switch (edit.kind) {
    case Edit::Kind::fill: {
      if (!txn.table("filled").empty()) return false;
      txn.table("filled").put("filled", "");
      const Contents first = first_contents();
      for (const auto& [key, item] : first.items) items(txn).put(key, as_row<Row>(item, item.rank));
      for (const auto& [key, note] : first.notes) notes(txn).put(key, note);
      return true;
    }
    case Edit::Kind::set:
      items(txn).put(edit.key, as_row<Row>(edit.item, run.version == 2 ? run.id : first_rank(edit.item.group)));
      return true;
    case Edit::Kind::remove: return items(txn).remove(edit.key);
    case Edit::Kind::note:
      if (!notes(txn).contains(edit.key)) return false;
      notes(txn).put(edit.key, std::to_string(run.id));
      return true;
  }
  return false;
}

/// Returns a version of the command, which tells the ledger what it does.
template <class Row, class Items, class Notes>
auto editing(const Items& items, const Notes& notes, Ledger& ledger, unsigned version) {
  return [&items, &notes, &ledger, version](WriteTxn& txn, std::uint64_t id) -> Result<bool> {
    Ledger::Run run{id, version};
    if constexpr (std::is_same_v<Row, Item>) run.is_unique = items(txn).ready(by_code);
    Result<bool> changed = false;
    try {
      changed = run_edit<Row>(txn, items, notes, ledger.edit(id), run);
    } catch (const model::Rejected& rejected) {
      changed = fail(rejected.error());
    }
    // Any other error is reported when it reaches the caller.
    run.effect = effect_of(changed.map([](bool is_done) { return encode_value(is_done); })).value_or(Effect::nothing);
    ledger.ran(txn.index(), run);
    return changed;
  };
}

template <class Items>
void add_both_versions(Commands& commands, const Items& items, Ledger& ledger) {
  commands.add(edit_command, editing<Item>(items, declared_notes, ledger, 1));
  commands.add(edit_command, 2, editing<Item>(items, declared_notes, ledger, 2),
               model::needs(items, with_rank, by_code));
}

/// Whether an index that is ready finds each row once for each of its keys, and nothing else.
template <class Declared, class KeysOf>
bool finds_all(const ReadTxn& txn, const Declared& index, const Contents& contents, const KeysOf& keys_of) {
  if (!items_3(txn).ready(index)) return true;
  std::set<std::pair<typename decltype(keys_of(Item()))::value_type, int>> wanted;
  for (const auto& [key, item] : contents.items) {
    for (const auto& one : keys_of(item)) wanted.emplace(one, key);
  }
  std::vector<int> found;
  for (const auto& [key, item] : items_3(txn).by(index)) found.push_back(key);
  return std::ranges::equal(wanted, found, {}, [](const auto& pair) { return pair.second; });
}

template <class T>
std::vector<T> list_of(const std::optional<T>& value) {
  return value ? std::vector{*value} : std::vector<T>();
}

}  // namespace

Commands program_of(unsigned generation, Ledger& ledger) {
  Commands commands;
  switch (generation) {
    case 0: commands.add(edit_command, editing<OldItem>(items_0, plain_notes, ledger, 1)); break;
    case 1:
      commands.add(items_1, declared_notes).add(edit_command, editing<OldItem>(items_1, declared_notes, ledger, 1));
      break;
    case 2: add_both_versions(commands.add(items_2, declared_notes), items_2, ledger); break;
    default: add_both_versions(commands.add(items_3, model::dropped(declared_notes)), items_3, ledger);
  }
  return commands;
}

bool is_needed_by_version_2(const Status::Step& step) {
  return step.name == with_rank.name || step.name == by_code.name;
}

std::optional<Effect> effect_of(const Result<Bytes>& result) {
  if (result) return edit_command.result(result).value() ? Effect::done : Effect::nothing;
  if (result.error().message().starts_with(model::Duplicate::error_name)) return Effect::duplicate;
  if (result.error().message().starts_with(model::NotReady::error_name)) return Effect::not_ready;
  return std::nullopt;
}

std::string difference_to(const Contents& model, const ReadTxn& txn, bool may_lack_notes) {
  Contents stored;
  for (const auto& [key, item] : items_3(txn).all()) stored.items.emplace(key, item);
  for (const auto [bytes, note] : txn.table("notes").all()) {  // its declaration cannot read it during its drop
    if (int key = 0; decode_key(bytes, key)) stored.notes.emplace(key, note);
  }
  if (stored.items != model.items) return "the items differ from the model";
  if (may_lack_notes ? !std::ranges::includes(model.notes, stored.notes) : stored.notes != model.notes)
    return "the notes differ from the model";
  const auto is_duplicate = [&](const auto& row) { return stored.is_taken(row.second.code, row.first); };
  if (items_3(txn).ready(by_code) && std::ranges::any_of(stored.items, is_duplicate))
    return "a unique index is ready, but two rows have the same key in it";
  const bool are_right = finds_all(txn, by_group, model, [](const Item& item) { return std::vector{item.group}; }) &&
                         finds_all(txn, by_code, model, [](const Item& item) { return list_of(item.code); }) &&
                         finds_all(txn, by_tag, model, [](const Item& item) { return item.tags; }) &&
                         finds_all(txn, by_odd_rank, model, [](const Item& item) { return list_of(odd_rank(item)); });
  return are_right ? "" : "an index finds other rows than the model";
}

std::string left_undone(const ReadTxn& txn) {
  const auto items = items_3(txn);
  if (!items.ready(by_code) || !items.ready(by_tag) || !items.ready(by_odd_rank)) return "an index is not ready";
  for (const std::string_view dropped : {"notes", "items.by_group"}) {
    if (!txn.table(dropped).empty()) return fmt::format("{} is not empty", dropped);
  }
  for (auto [key, row] : txn.table("items").all()) {
    if (detail::take_tag(row) != detail::tag_of_layout(with_rank.name)) return "a row still has its first layout";
  }
  return {};
}

}  // namespace flotilla::sim

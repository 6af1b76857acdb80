#include "ledger.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace flotilla::sim {

bool Contents::is_taken(std::optional<int> code, int key) const {
  return code &&
         std::ranges::any_of(items, [&](const auto& row) { return row.first != key && row.second.code == code; });
}

Contents first_contents() {
  Contents contents;
  for (int key = 0; key < item_keys; ++key) {
    contents.items[key] = {{"first"}, first_rank(key % 3), key % 3, key};
    if (key % 2 == 0) contents.notes[key] = "first";
  }
  return contents;
}

std::uint64_t Ledger::ask(Edit edit, bool needs_version_2) {
  const std::uint64_t id = asked_.size() + 1;
  asked_.emplace(id, Asked{std::move(edit), needs_version_2});
  return id;
}

void Ledger::count_run(Index index, const Run& run) {
  Asked& asked = asked_.at(run.id);
  Run& first = runs_.try_emplace(index, run).first->second;
  if (!first.is_unique.has_value()) first.is_unique = run.is_unique;
  const bool saw_the_same = !run.is_unique.has_value() || run.is_unique == first.is_unique;
  if (first.id != run.id || first.version != run.version || first.effect != run.effect || !saw_the_same)
    broken_(fmt::format("the edit at index {} had different effects in two runs", index.value));
  if (asked.index && asked.index != index) broken_(fmt::format("edit {} ran at two indexes", run.id));
  asked.index = index;
  if (asked.is_refused) broken_(fmt::format("edit {} was refused but took effect", run.id));
  if (run.version == 2 && run.is_unique != true)
    broken_(fmt::format("edit {} ran in version 2 before the index that it needs was ready", run.id));
  if (run.version == 1 && asked.needs_version_2)
    broken_(fmt::format("edit {} ran in version 1, although a member had reported the steps as done", run.id));
  is_filled_ = is_filled_ || asked.edit.kind == Edit::Kind::fill;
}

void Ledger::told(std::uint64_t id, std::optional<Effect> effect) {
  final_runs_.catch_up();
  Asked& asked = asked_.at(id);
  asked.is_refused = !effect;
  const auto happened = asked.index ? std::optional(runs_.at(asked.index).effect) : std::nullopt;
  if (happened != effect) broken_(fmt::format("the caller of edit {} was told something else than what happened", id));
}

void Ledger::allow_version_1() {
  for (auto& [id, asked] : asked_) {
    if (!asked.index) asked.needs_version_2 = false;
  }
}

Contents Ledger::contents_at(Index index) const {
  final_runs_.catch_up();
  Contents contents;
  for (auto at = runs_.begin(); at != runs_.end() && at->first <= index; ++at) apply(at->second, contents);
  return contents;
}

void Ledger::apply(const Run& run, Contents& contents) const {
  const Edit& asked = edit(run.id);
  const bool is_done = run.effect == Effect::done;
  bool is_right = true;
  switch (asked.kind) {
    case Edit::Kind::fill:
      if (is_done) contents = first_contents();
      break;
    case Edit::Kind::set: {
      // A new code must wait from when all voters have the index until it is built.
      if (run.effect == Effect::not_ready && !run.is_unique.value_or(true)) break;
      const bool is_taken = contents.is_taken(asked.item.code, asked.key);
      is_right = is_done ? !(is_taken && run.is_unique == true) : run.effect == Effect::duplicate && is_taken;
      if (!is_done) break;
      Item& item = contents.items[asked.key] = asked.item;
      item.rank = run.version == 2 ? run.id : first_rank(item.group);
      break;
    }
    case Edit::Kind::remove:
      is_right = run.effect == (contents.items.erase(asked.key) > 0 ? Effect::done : Effect::nothing);
      break;
    case Edit::Kind::note:
      is_right = !is_done || contents.notes.contains(asked.key);
      if (is_done) contents.notes[asked.key] = std::to_string(run.id);
      break;
  }
  if (!is_right) broken_(fmt::format("edit {} had another effect than in the model", run.id));
}

std::size_t Ledger::count(const std::function<bool(const Run&)>& counts) const {
  return static_cast<std::size_t>(std::ranges::count_if(runs_, [&](const auto& run) { return counts(run.second); }));
}

std::size_t Ledger::demanded() const {
  return count([this](const Run& run) { return asked_.at(run.id).needs_version_2; });
}

}  // namespace flotilla::sim

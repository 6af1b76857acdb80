#include "state/values/stored_schema.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "commands/declarations.hpp"
#include "encoding/type_tree.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::state {

const StoredIndex* StoredTable::index(std::string_view name) const {
  const auto at = std::ranges::find(indexes, name, &StoredIndex::name);
  return at == indexes.end() ? nullptr : &*at;
}

bool StoredTable::covers(const StoredIndex& index, std::string_view key) const {
  if (index.phase != StoredIndex::Phase::building) return index.phase != StoredIndex::Phase::removing;
  return step && key < step->next;
}

const StoredRule* StoredTable::rule(std::string_view name) const {
  const auto at = std::ranges::find(rules(), name, &StoredRule::name);
  return at == rules().end() ? nullptr : &*at;
}

void StoredTable::set_rule(StoredRule rule) {
  if (!rule_list) rule_list.emplace();
  const auto at = std::ranges::find(*rule_list, rule.name, &StoredRule::name);
  (at == rule_list->end() ? rule_list->emplace_back() : *at) = std::move(rule);
}

void StoredTable::remove_rule(std::string_view name) {
  if (const StoredRule* const found = rule(name)) rule_list->erase(rule_list->begin() + (found - rules().data()));
  if (rules().empty()) rule_list.reset();
}

bool StoredTable::covers(const StoredRule& rule, std::string_view key) const {
  if (rule.phase != StoredRule::Phase::building) return rule.phase == StoredRule::Phase::ready;
  return step && key < step->next;
}

const FailedStep* StoredTable::failure_of(StepKind kind, std::string_view name) const {
  const auto is_it = [&](const FailedStep& one) { return one.kind == kind && one.name == name; };
  if (failure && is_it(*failure)) return &*failure;
  if (!earlier_failures) return nullptr;
  const auto at = std::ranges::find_if(*earlier_failures, is_it);
  return at == earlier_failures->end() ? nullptr : &*at;
}

bool StoredTable::offers(std::string_view name) const {
  if (phase != Phase::recorded) return false;
  const StoredIndex* const found = index(name);
  return found != nullptr ? found->phase == StoredIndex::Phase::ready : std::ranges::count(layouts, name) > 0;
}

bool StoredTable::retire(std::string_view name) {
  if (const StoredRule* const total = rule(name); total != nullptr && total->kind == RuleKind::total) {
    constexpr auto spoiled = StoredRule::Phase::spoiled;
    return std::exchange((*rule_list)[total - rules().data()].phase, spoiled) != spoiled;
  }
  const auto at = std::ranges::find(indexes, name, &StoredIndex::name);
  if (at == indexes.end() || at->phase == StoredIndex::Phase::removing) return false;
  at->phase = StoredIndex::Phase::removing;
  if (step && step->kind == StepKind::index && step->name == name) step->phase = RunningStep::Phase::undoing;
  return true;
}

bool StoredTable::equals_except_step(const StoredTable& other) const {
  StoredTable same = other;
  same.step = step;
  return *this == same;
}

std::string encode(const StoredTable& table) {
  return encode_value(table);
}

std::optional<StoredTable> decode_stored_table(std::string_view bytes) {
  StoredTable table;
  if (!decode_value(bytes, table) || table.phase > StoredTable::Phase::dropped) return std::nullopt;
  return table;
}

StoredTable SchemaNotes::as_row() const {
  return {.phase = StoredTable::Phase::dropped, .key_type = encode_value(*this)};
}

KnownTable::KnownTable(std::string_view name, StoredTable table) : stored(table) {
  for (const StoredIndex& index : stored.indexes) {
    index_tables.push_back(index_table(name, index.name));
    doubts.push_back(std::make_shared<std::atomic<bool>>(false));
  }
  for (const StoredRule& rule : stored.rules()) {
    rule_tables.push_back(rule.kind == RuleKind::total ? index_table(name, rule.name) : "");
    rule_doubts.push_back(std::make_shared<std::atomic<bool>>(false));
  }
  table.step.reset();
  hash = detail::hash_of_name(encode(table), detail::hash_of_name(name));
}

const KnownTable* StoredSchema::find(std::string_view name) const {
  const auto at = tables_.find(name);
  return at == tables_.end() ? nullptr : at->second.get();
}

const std::string* StoredSchema::owner_of(std::string_view name) const {
  if (notes_->sorted && name == sorting_table) return &notes_->sorted->first;
  if (const auto own = name == duplicates_table ? tables_.find(name) : tables_.end(); own != tables_.end())
    return &own->first;
  const auto at = owners_.find(name);
  return at == owners_.end() ? nullptr : &at->second;
}

const std::string* StoredSchema::moved_to(std::string_view name) const {
  const auto at = new_names_.find(name);
  return at == new_names_.end() ? nullptr : &at->second;
}

const std::string* StoredSchema::moved_from(std::string_view name) const {
  const auto at = std::ranges::find_if(new_names_, [name](const auto& names) { return names.second == name; });
  return at == new_names_.end() ? nullptr : &at->first;
}

bool StoredSchema::has_field(std::string_view name) const {
  const auto is_within = [name](this const auto& self, const TypeTree& type) -> bool {
    return type.field == name || std::ranges::any_of(type.parts, self);
  };
  return std::ranges::any_of(tables_, [&](const auto& table) {
    const auto type = encoding::shared_type(table.second->stored.format.row_type);
    return type != nullptr && is_within(*type);
  });
}

bool StoredSchema::is_being_filled(std::string_view name) const {
  return std::ranges::any_of(tables_, [name](const auto& table) {
    return table.second->stored.is_moving() && table.second->stored.step->name == name;
  });
}

std::span<const StoredSchema::Referrer> StoredSchema::referrers(std::string_view target) const {
  const auto at = referrers_.find(target);
  return at == referrers_.end() ? std::span<const Referrer>() : at->second;
}

void StoredSchema::set(const std::string& name, StoredTable table) {
  auto known = std::make_shared<KnownTable>(name, std::move(table));
  const KnownTable* const before = find(name);
  if (before != nullptr && before->stored.equals_except_step(known->stored)) known->accepted = before->accepted.load();
  for (std::size_t at = 0; before != nullptr && at < known->doubts.size(); ++at) {
    const StoredIndex* const same = before->stored.index(known->stored.indexes[at].name);
    if (same != nullptr) known->doubts[at] = before->doubts[same - before->stored.indexes.data()];
  }
  for (std::size_t at = 0; before != nullptr && at < known->rule_doubts.size(); ++at) {
    const StoredRule* const same = before->stored.rule(known->stored.rules()[at].name);
    if (same != nullptr) known->rule_doubts[at] = before->rule_doubts[same - before->stored.rules().data()];
  }
  if (SchemaNotes notes; name == SchemaNotes::row_name && decode_value(known->stored.key_type, notes))
    notes_ = std::make_shared<const SchemaNotes>(std::move(notes));
  if (LoggedFindings found; name == LoggedFindings::row_name && decode_value(known->stored.key_type, found))
    findings_ = std::make_shared<const LoggedFindings>(std::move(found));
  for (std::size_t at = 0; before != nullptr && at < before->stored.indexes.size(); ++at)
    run_tables_.erase(before->index_tables[at]);
  for (std::size_t at = 0; at < known->stored.indexes.size(); ++at) {
    if (known->stored.indexes[at].is_log_structured) run_tables_.insert(known->index_tables[at]);
  }
  new_names_.erase(name);
  if (known->stored.is_moved()) new_names_.emplace(name, known->stored.format.layout);
  std::erase_if(owners_, [&](const auto& owned) { return owned.second == name; });
  if (known->stored.is_guarded()) owners_.emplace(name, name);
  for (const std::string& index : known->index_tables) owners_.emplace(index, name);
  for (const std::string& total : known->rule_tables) {
    if (!total.empty()) owners_.emplace(total, name);
  }
  tables_.insert_or_assign(name, std::move(known));
  referrers_.clear();
  for (const auto& [referrer, one] : tables_) {
    for (const StoredRule& rule : one->stored.rules()) {
      if (rule.kind == RuleKind::reference) referrers_[rule.target].push_back({referrer, &rule});
    }
  }
}

std::uint64_t StoredSchema::revision() const {
  std::uint64_t sum = 0;
  for (const auto& [name, known] : tables_) {
    sum += known->hash;
    for (const auto& doubt : known->rule_doubts) sum += doubt->load() ? 1 : 0;
    for (const auto& doubt : known->doubts) sum += doubt->load() ? 1 : 0;
  }
  return sum;
}

bool has_moved(const StoredSchema* schema, std::string_view from, std::string_view to) {
  const KnownTable* const target = schema == nullptr ? nullptr : schema->find(to);
  if (target == nullptr || !target->stored.is_guarded()) return false;
  const KnownTable* const origin = schema->find(from);
  return origin == nullptr || !origin->stored.is_moving();
}

std::string moved_text(std::string_view from, std::string_view to) {
  return fmt::format(R"(the table {0} was renamed to {1}. To use the old name for another table, declare that, or )"
                     R"(register model::dropped("{0}") and migrate)",
                     from, to);
}

std::pair<Bytes, Bytes> index_entry(bool is_unique, Bytes index_key, std::string_view row_key) {
  if (is_unique) return {std::move(index_key), Bytes(row_key)};
  Bytes length;
  Encoder(length).u16(static_cast<std::uint16_t>(row_key.size()));
  return {std::move(index_key.append(row_key)), std::move(length)};
}

IndexEntry::IndexEntry(bool is_unique, std::string_view index_key, std::string_view row_key)
    : key(index_key), value(row_key) {
  if (is_unique) return;
  key = {bytes_.data(), index_key.size() + row_key.size()};
  FLOTILLA_ASSERT(key.size() <= key_bytes_max);
  value = {bytes_.data() + key.size(), sizeof(std::uint16_t)};
  Memory memory(bytes_.data());
  BasicEncoder(memory).raw(index_key).raw(row_key).u16(static_cast<std::uint16_t>(row_key.size()));
}

std::string_view row_key_of_entry(bool is_unique, std::string_view key, std::string_view value) {
  if (is_unique) return value;
  const std::size_t length = Decoder(value).u16();
  return length <= key.size() ? key.substr(key.size() - length) : std::string_view();
}

}  // namespace flotilla::state

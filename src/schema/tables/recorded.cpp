// Lets tools read a declared table without its C++ types, using only its schema row.
#include "flotilla/model/recorded.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/declarations.hpp"
#include "encoding/text.hpp"
#include "encoding/typed_json.hpp"
#include "flotilla/encoding.hpp"
#include "state/txn/database.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/readers_program.hpp"
#include "state/values/shown_types.hpp"
#include "state/values/stored_schema.hpp"

std::vector<std::string> flotilla::detail::SchemaRows::of(const ReadTxn& txn, std::string_view only) {
  std::vector<std::string> rows;
  const auto& schema = ReadTxnState::of(txn).catalog().schema;
  if (!schema) return rows;
  const state::ReadersProgram* const program = ReadTxnState::of(txn).database().program();
  for (const auto& [name, known] : schema->tables()) {
    if (!known->stored.is_guarded() || known->stored.key_type.empty() || (!only.empty() && name != only)) continue;
    const auto* const declared =
        program != nullptr && program->tables.contains(name) ? program->tables.at(name).get() : nullptr;
    // The row shows a wrong index or rule as not ready, and the copy of a move with that step, so that tools do not
    // rely on them.
    state::StoredTable shown = with_meanings(known->stored, name, schema->notes(), declared);
    for (std::size_t at = 0; at < shown.indexes.size(); ++at) {
      if (*known->doubts[at] || schema->findings().has_index(name, shown.indexes[at].name))
        shown.indexes[at].phase = state::StoredIndex::Phase::building;
    }
    for (state::StoredRule rule : known->stored.rules()) {
      if (!known->doubt_about(*known->stored.rule(rule.name)) && !schema->findings().has_rule(name, rule.name))
        continue;
      rule.phase = state::StoredRule::Phase::spoiled;
      shown.set_rule(std::move(rule));
    }
    for (const auto& [origin, other] : schema->tables()) {
      if (other->stored.is_moving() && other->stored.step->name == name) shown.step = other->stored.step;
    }
    rows.push_back(name);
    rows.push_back(encode(shown));
  }
  return rows;
}

namespace flotilla::model {
namespace {

/// Returns a further member of a table's object, or nothing if its types have no notes.
std::string meanings_json(const state::StoredTable& table, const state::ShownTypes& types) {
  if (types == state::ShownTypes::without_notes(table)) return {};
  return fmt::format(R"(,"meanings":{{"key":{},"row":{},"previous_row":{}}})", encoding::json(types.key),
                     encoding::json(types.row), table.previous ? encoding::json(types.previous_row) : "null");
}

/// Returns a further member of a table's object, or nothing if it has no rules.
std::string rules_json(const state::StoredTable& table) {
  std::string all;
  for (const state::StoredRule& rule : table.rules()) {
    std::string kind = R"("check")";
    if (rule.kind == state::RuleKind::reference) {
      kind = fmt::format(R"("reference","target":{},"cascade":{})", encoding::json(rule.target), rule.cascades);
    } else if (rule.kind == state::RuleKind::total) {
      kind = fmt::format(R"("total","group":{},"sums":{})",
                         rule.key_type.empty() ? "null" : encoding::json(rule.key_type), rule.sums);
    }
    all += fmt::format(R"({}{{"name":{},"kind":{},"ready":{}}})", all.empty() ? "" : ",", encoding::json(rule.name),
                       kind, rule.phase == state::StoredRule::Phase::ready);
  }
  return all.empty() ? all : fmt::format(R"(,"rules":[{}])", all);
}

}  // namespace

struct RecordedTable::Parts {
  std::string name;
  state::StoredTable stored;
  state::TypeTree key;
  state::TypeTree row;
  std::optional<state::TypeTree> previous_row;
  state::ShownTypes types;
};

std::string JsonRow::object() const {
  return fmt::format(R"({{"key":{}{}{}{}{}{}}})", key, value.empty() ? "" : R"(,"value":)", value,
                     has_previous_layout ? R"(,"previous_layout":true)" : "", error.empty() ? "" : R"(,"error":)",
                     error);
}

std::string_view StoredRange::row_key(std::string_view key, std::string_view value) const {
  return is_index ? state::row_key_of_entry(is_unique, key, value) : key;
}

RecordedTable::RecordedTable(std::shared_ptr<const Parts> parts) : parts_(std::move(parts)) {}

Result<RecordedTable> RecordedTable::make(std::string name, std::string_view stored) {
  auto table = state::decode_stored_table(stored);
  state::ShownTypes types = table ? state::ShownTypes::in(*table) : state::ShownTypes();
  auto key = state::TypeTree::parse(types.key);
  auto row = state::TypeTree::parse(types.row);
  if (!table || !key || !row) {
    return fail(Errc::version_unsupported,
                fmt::format("this program does not understand the stored schema of {}; update it", printable(name)));
  }
  auto previous = table->previous ? state::TypeTree::parse(types.previous_row) : std::nullopt;
  return RecordedTable(std::make_shared<const Parts>(Parts{std::move(name), std::move(*table), std::move(*key),
                                                           std::move(*row), std::move(previous), std::move(types)}));
}

const std::string& RecordedTable::name() const {
  return parts_->name;
}

bool RecordedTable::has_text_keys() const {
  return parts_->key.kind == "text";
}

bool RecordedTable::has_text_rows() const {
  return parts_->row.kind == "bytes";
}

std::string RecordedTable::type_of(const JsonRow& row) const {
  const state::ShownTypes& types = parts_->types;
  return fmt::format("tuple({},{})", types.key, row.has_previous_layout ? types.previous_row : types.row);
}

const detail::TypeTree& RecordedTable::key_type() const {
  return parts_->key;
}

const detail::TypeTree& RecordedTable::row_type() const {
  return parts_->row;
}

bool RecordedTable::has_index_table(std::string_view table) const {
  if (table == state::sorting_table || table == state::duplicates_table) return true;
  if (!table.starts_with(index_table(name(), ""))) return false;
  table.remove_prefix(name().size() + 1);
  const state::StoredRule* const rule = parts_->stored.rule(table);
  return parts_->stored.index(table) != nullptr || (rule != nullptr && rule->kind == state::RuleKind::total);
}

std::vector<RecordedTable::Reference> RecordedTable::references() const {
  std::vector<Reference> all;
  for (const state::StoredRule& rule : parts_->stored.rules()) {
    if (rule.kind == state::RuleKind::reference)
      all.push_back(
          {rule.name, rule.target, parts_->stored.offers(rule.name), rule.place != detail::ReferencePlace::anywhere});
  }
  return all;
}

Bytes RecordedTable::tagged(Bytes row) const {
  return detail::with_tag(detail::tag_of_layout(parts_->stored.format.layout), std::move(row));
}

std::string RecordedTable::description() const {
  const state::StoredTable& stored = parts_->stored;
  std::string indexes;
  for (const state::StoredIndex& index : stored.indexes) {
    const std::string& meaning = parts_->types.indexes[&index - stored.indexes.data()];
    indexes += fmt::format(R"({}{{"name":{},"key":{},"unique":{},"ready":{}{}}})", indexes.empty() ? "" : ",",
                           encoding::json(index.name), encoding::json(index.key_type), index.is_unique,
                           index.phase == state::StoredIndex::Phase::ready,
                           meaning == index.key_type ? "" : R"(,"meaning":)" + encoding::json(meaning));
  }
  return fmt::format(R"({{"name":{},"key":{},"row":{},"layout":{},"previous_row":{},"indexes":[{}]{}}})",
                     encoding::json(name()), encoding::json(stored.key_type), encoding::json(stored.format.row_type),
                     stored.format.layout.empty() ? "null" : encoding::json(stored.format.layout),
                     stored.previous ? encoding::json(stored.previous->row_type) : "null", indexes,
                     rules_json(stored) + meanings_json(stored, parts_->types));
}

JsonRow RecordedTable::json(std::string_view key, std::optional<std::string_view> row) const {
  const state::StoredTable& stored = parts_->stored;
  JsonRow json;
  const auto or_bytes = [&](std::optional<std::string> typed, std::string_view bytes, std::string_view what) {
    if (typed) return std::move(*typed);
    json.error = encoding::json(fmt::format("the {} is not of the stored type, so these are its bytes", what));
    return encoding::json(bytes);
  };
  const auto key_value = parts_->key.value_of_key(key);
  json.key = or_bytes(key_value ? detail::json_of_value(parts_->key, *key_value) : std::nullopt, key, "key");
  if (!row) return json;
  if (has_text_rows()) return json.value = encoding::json(*row), json;
  std::string_view rest = *row;
  const std::uint32_t tag = detail::take_tag(rest);
  std::optional<std::string> value;
  if (tag == detail::tag_of_layout(stored.format.layout)) {
    value = detail::json_of_value(parts_->row, rest);
  } else if (parts_->previous_row && stored.previous && tag == detail::tag_of_layout(stored.previous->layout)) {
    value = detail::json_of_value(*parts_->previous_row, rest);
    json.has_previous_layout = true;
  }
  json.value = or_bytes(std::move(value), *row, "row");
  return json;
}

Result<StoredRange> RecordedTable::select(std::optional<std::string_view> key, std::string_view index) const {
  return select_key(key, index, false);
}

Result<StoredRange> RecordedTable::select_json(std::optional<std::string_view> key, std::string_view index) const {
  return select_key(key, index, true);
}

Result<StoredRange> RecordedTable::select_key(std::optional<std::string_view> key, std::string_view index,
                                              bool is_json) const {
  if (parts_->stored.is_moving() && parts_->stored.step->name == name()) {
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "a migration is still copying the rows to {}. Use the table's old name, or let `flotilla migrate` finish",
            name()));
  }
  StoredRange range{.table = name()};
  std::optional<state::TypeTree> index_type;
  const state::StoredIndex* const stored = parts_->stored.index(index);
  if (!index.empty()) {
    const bool is_ready = stored != nullptr && stored->phase == state::StoredIndex::Phase::ready;
    if (is_ready) index_type = state::TypeTree::parse(parts_->types.indexes[stored - parts_->stored.indexes.data()]);
    if (!is_ready || !index_type) {
      return fail(Errc::invalid_argument, fmt::format("the table {} has no index {}{}", name(), in_quotes(index),
                                                      stored == nullptr ? "" : " that is ready"));
    }
    range = {.table = index_table(name(), index), .is_index = true, .is_unique = stored->is_unique};
  }
  if (!key) return range;
  const state::TypeTree& type = index_type ? *index_type : parts_->key;
  auto start = is_json ? encoding::key_of_json(type, encoding::JsonView(*key), !range.is_index)
                       : encoding::key_of_word(type, *key, !range.is_index);
  range.is_one_row = start && start->is_whole && !range.is_index;
  const bool is_one_text = range.is_one_row && parts_->key.is_one_text();
  const Bytes stored_empty_text(1, '\0');
  if (!start || (is_one_text && start->bytes == stored_empty_text)) {
    return fail(Errc::invalid_argument,
                fmt::format("{} is no key of {}, nor the first parts of one. Its keys are stored as {}{}",
                            is_json ? printable(key->substr(0, key_bytes_max)) : in_quotes(*key), range.table,
                            range.is_index ? stored->key_type : parts_->stored.key_type,
                            start ? "" : ". " + start.error().message()));
  }
  range.low = is_one_text && start->bytes.empty() ? stored_empty_text : start->bytes;
  range.high = range.is_one_row ? range.low + '\0' : encoding::end_of_prefix(range.low);
  return range;
}

}  // namespace flotilla::model

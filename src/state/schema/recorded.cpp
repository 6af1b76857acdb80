#include "flotilla/model/recorded.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/declarations.hpp"
#include "base/printable.hpp"
#include "encoding/text.hpp"
#include "encoding/typed_json.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/encoding.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/stored_schema.hpp"

std::vector<std::string> flotilla::detail::SchemaRows::of(const ReadTxn& txn, std::string_view only) {
  std::vector<std::string> rows;
  const auto& schema = ReadTxnState::of(txn).catalog().schema;
  if (!schema) return rows;
  for (const auto& [name, known] : schema->tables()) {
    if (!known->stored.is_guarded() || known->stored.key_type.empty() || (!only.empty() && name != only)) continue;
    // Tools must take neither a wrong index nor a partial copy for the whole truth.
    state::StoredTable shown = known->stored;
    for (std::size_t at = 0; at < shown.indexes.size(); ++at) {
      if (*known->doubts[at]) shown.indexes[at].phase = state::StoredIndex::Phase::building;
    }
    for (state::StoredRule rule : known->stored.rules()) {
      if (!known->doubt_about(*known->stored.rule(rule.name))) continue;
      rule.phase = state::StoredRule::Phase::spoiled;
      shown.set_rule(std::move(rule));
    }
    for (const auto& [origin, other] : schema->tables()) {
      if (other->stored.is_moving() && other->stored.step->name == name) shown.step = other->stored.step;
    }
    rows.push_back(name);
    rows.push_back(encode_for_clients(std::move(shown)));
  }
  return rows;
}

namespace flotilla::model {
namespace {

/// A word that can be a text is one, even if it looks like a number.
std::optional<encoding::KeyBeginning> key_of_word(const state::TypeTree& type, std::string_view word, bool is_last) {
  const bool has_parts = type.kind != "text" && (word.starts_with('[') || word.starts_with('{'));
  const bool begins_with_text = (type.has_fields() && !type.parts.empty() ? type.parts[0] : type).kind == "text";
  if (has_parts || !begins_with_text) {
    auto key = encoding::key_of_value(type, typed_argument(word), is_last);
    if (key || has_parts) return key;
  }
  return encoding::key_of_value(type, encode_value(word), is_last);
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
  auto table = state::decode_for_clients(stored);
  auto key = table ? state::TypeTree::parse(table->key_type) : std::nullopt;
  auto row = table ? state::TypeTree::parse(table->format.row_type) : std::nullopt;
  if (!table || !key || !row) {
    return fail(Errc::version_unsupported,
                fmt::format("this program does not understand the stored schema of {}; update it", printable(name)));
  }
  auto previous = table->previous ? state::TypeTree::parse(table->previous->row_type) : std::nullopt;
  return RecordedTable(std::make_shared<const Parts>(
      Parts{std::move(name), std::move(*table), std::move(*key), std::move(*row), std::move(previous)}));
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

const detail::TypeTree& RecordedTable::key_type() const {
  return parts_->key;
}

const detail::TypeTree& RecordedTable::row_type() const {
  return parts_->row;
}

bool RecordedTable::has_index_table(std::string_view table) const {
  if (table == state::sorting_table) return true;
  if (!table.starts_with(index_table(name(), ""))) return false;
  table.remove_prefix(name().size() + 1);
  const state::StoredRule* const rule = parts_->stored.rule(table);
  return parts_->stored.index(table) != nullptr || (rule != nullptr && rule->kind == state::RuleKind::total);
}

std::vector<RecordedTable::Reference> RecordedTable::references() const {
  std::vector<Reference> all;
  for (const state::StoredRule& rule : parts_->stored.rules()) {
    if (rule.kind == state::RuleKind::reference)
      all.push_back({rule.name, rule.target, parts_->stored.offers(rule.name)});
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
    indexes += fmt::format(R"({}{{"name":{},"key":{},"unique":{},"ready":{}}})", indexes.empty() ? "" : ",",
                           encoding::json(index.name), encoding::json(index.key_type), index.is_unique,
                           index.phase == state::StoredIndex::Phase::ready);
  }
  return fmt::format(R"({{"name":{},"key":{},"row":{},"layout":{},"previous_row":{},"indexes":[{}]{}}})",
                     encoding::json(name()), encoding::json(stored.key_type), encoding::json(stored.format.row_type),
                     stored.format.layout.empty() ? "null" : encoding::json(stored.format.layout),
                     stored.previous ? encoding::json(stored.previous->row_type) : "null", indexes, rules_json(stored));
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
    if (is_ready) index_type = state::TypeTree::parse(stored->key_type);
    if (!is_ready || !index_type) {
      return fail(Errc::invalid_argument, fmt::format("the table {} has no index {}{}", name(), in_quotes(index),
                                                      stored == nullptr ? "" : " that is ready"));
    }
    range = {.table = index_table(name(), index), .is_index = true, .is_unique = stored->is_unique};
  }
  if (!key) return range;
  auto start = key_of_word(index_type ? *index_type : parts_->key, *key, !range.is_index);
  range.is_one_row = start && start->is_whole && !range.is_index;
  const bool is_one_text = range.is_one_row && parts_->key.is_one_text();
  const Bytes stored_empty_text(1, '\0');
  if (!start || (is_one_text && start->bytes == stored_empty_text)) {
    return fail(Errc::invalid_argument,
                fmt::format("{} is no key of {}, nor the first parts of one. Its keys have the type {}",
                            in_quotes(*key), range.table, range.is_index ? stored->key_type : parts_->stored.key_type));
  }
  range.low = is_one_text && start->bytes.empty() ? stored_empty_text : start->bytes;
  range.high = range.is_one_row ? range.low + '\0' : encoding::end_of_prefix(range.low);
  return range;
}

}  // namespace flotilla::model

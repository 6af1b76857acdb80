// Builds the declaration of a table from what the templates of model/table.hpp say about it.
#include <utility>

#include "flotilla/detail/declaration.hpp"

namespace flotilla::detail {
namespace {

/// Collects the keys of one index or rule.
class KeysOfPart final : public KeySink {
 public:
  KeysOfPart(bool is_rule, std::string_view name, std::vector<Bytes>& keys)
      : is_rule_(is_rule), name_(name), keys_(keys) {}

  bool wants_index(std::string_view name) override { return !is_rule_ && name == name_; }
  bool wants_rule(std::string_view name) override { return is_rule_ && name == name_; }
  void add(Bytes&& key) override { keys_.push_back(std::move(key)); }

 private:
  bool is_rule_;
  std::string_view name_;
  std::vector<Bytes>& keys_;
};

class KeysOfAllParts final : public KeySink {
 public:
  explicit KeysOfAllParts(RowKeys& keys) : keys_(keys) {}

  bool wants_index(std::string_view /*name*/) override { return fill(keys_.of_indexes.at(indexes_++)); }
  bool wants_rule(std::string_view /*name*/) override { return fill(keys_.of_rules.at(rules_++)); }
  void add(Bytes&& key) override { list_->push_back(std::move(key)); }

 private:
  bool fill(std::vector<Bytes>& list) {
    list_ = &list;
    return true;
  }

  RowKeys& keys_;
  std::size_t indexes_ = 0;
  std::size_t rules_ = 0;
  std::vector<Bytes>* list_ = nullptr;
};

auto keys_of_part(const TableDeclaration::AddKeys& add_keys, bool is_rule, std::string_view name) {
  return [add_keys, is_rule, name = std::string(name)](std::string_view key, std::string_view row,
                                                       std::vector<Bytes>& keys) {
    KeysOfPart sink(is_rule, name, keys);
    add_keys(key, row, sink);
  };
}

}  // namespace

void RuleDeclaration::set_target(std::string_view table, const TypeInfo& key, bool does_cascade,
                                 Bytes (*as_prefix)(std::string_view)) {
  key_type = type_text(key);
  target = table;
  cascades = does_cascade;
  prefix_of = as_prefix;
}

TableDeclaration::TableDeclaration(std::string_view table, bool is_to_drop) : name(table), is_dropped(is_to_drop) {}
TableDeclaration::TableDeclaration(std::string_view table, const TypeInfo& key)
    : name(table), key_type(type_text(key)), key_meaning(meaning_text(key)) {}
TableDeclaration::TableDeclaration(const TableDeclaration& other) = default;
TableDeclaration::TableDeclaration(TableDeclaration&& other) noexcept = default;
TableDeclaration& TableDeclaration::operator=(const TableDeclaration& other) = default;
TableDeclaration& TableDeclaration::operator=(TableDeclaration&& other) noexcept = default;
TableDeclaration::~TableDeclaration() = default;

FormatDeclaration& TableDeclaration::add_format(std::string_view layout, const TypeInfo& row,
                                                Bytes (*canonical)(std::string_view row)) {
  const bool is_bytes = row.kind == TypeInfo::Kind::text;
  formats.push_back({.layout = std::string(layout),
                     .row_type = is_bytes ? "bytes" : type_text(row),
                     .convert = {},
                     .row_meaning = is_bytes ? "bytes" : meaning_text(row),
                     .canonical = canonical});
  return formats.back();
}

void TableDeclaration::compute_keys_with(void (*add_keys)(const void*, std::string_view, std::string_view, KeySink&),
                                         Closure table) {
  add_keys_ = [add_keys, table = std::move(table)](std::string_view key, std::string_view row, KeySink& keys) {
    add_keys(table.get(), key, row, keys);
  };
  add_all_keys = [add = add_keys_](std::string_view key, std::string_view row, RowKeys& keys) {
    KeysOfAllParts sink(keys);
    add(key, row, sink);
  };
}

void TableDeclaration::add_index(const TypedIndex& index, std::initializer_list<FieldAt> fields) {
  indexes.push_back({.name = std::string(index.name),
                     .key_type = type_text(*index.key),
                     .is_unique = index.is_unique,
                     .has_one_per_row = index.has_one_per_row,
                     .is_dropped = index.is_dropped,
                     .add_keys = {},
                     .is_log_structured = index.is_log_structured,
                     .key_meaning = meaning_text(*index.key),
                     .fields = fields,
                     .is_sparse = index.is_sparse});
  if (index.is_only_named) return;
  indexes.back().add_keys = keys_of_part(add_keys_, false, index.name);
}

void TableDeclaration::add_name_edit(const NameEdit& edit) {
  name_edits[{std::string(edit.from), std::string(edit.to)}] = edit.keeps_values;
}

RuleDeclaration& TableDeclaration::add_rule(std::string_view rule, RuleKind kind, bool is_to_drop) {
  rules.push_back({std::string(rule), kind, is_to_drop, keys_of_part(add_keys_, true, rule)});
  return rules.back();
}

}  // namespace flotilla::detail

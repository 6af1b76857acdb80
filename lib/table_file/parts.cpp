#include "table_file/parts.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "flotilla/model/folded.hpp"
#include "flotilla/model/rules.hpp"
#include "table_file/values.hpp"

namespace flotilla::table_file {
namespace {

/// One field that a part reads.
struct Column {
  TypeTree type;
  detail::FieldAt at;
  bool is_folded = false;
};

/// The encoded fields of one stored pair.
struct Fields {
  std::vector<std::string_view> of_key;
  std::vector<std::string_view> of_row;

  std::string_view at(const Column& column) const {
    return (column.at.is_of_key ? of_key : of_row).at(static_cast<std::size_t>(column.at.position));
  }
};

using AddKeys = std::function<void(const Fields&, std::vector<Bytes>&)>;

/// Some columns as a key. A single optional or container gives a row one key for each value that it has.
struct Keys {
  std::vector<Column> columns;
  std::string outer = {};  ///< the kind of that optional or container, whose column has the type of its values
  bool is_sparse = false;

  explicit Keys(std::vector<Column> all) : columns(std::move(all)) {
    const std::string kind = columns.size() == 1 ? columns[0].type.kind : "";
    if (kind != "optional" && kind != "list" && kind != "set") return;
    outer = kind;
    columns[0].type = TypeTree(columns[0].type.parts[0]);
  }

  TypeTree type() const {
    TypeTree tuple{{}, "tuple", {}, {}};
    for (const Column& column : columns) {
      TypeTree& part = tuple.parts.emplace_back(column.type);
      part.field.clear();
      if (column.is_folded)
        (part.kind == "optional" ? part.parts[0] : part) = TypeTree::parse("struct(case_folded:text)").value();
    }
    return columns.size() == 1 ? tuple.parts[0] : tuple;
  }

  std::vector<detail::FieldAt> fields() const {
    std::vector<detail::FieldAt> all;
    for (const auto& [type, at, is_folded] : columns)
      all.push_back(is_folded ? detail::FieldAt{.is_of_key = at.is_of_key, .folded_position = at.position} : at);
    return all;
  }

  void add(const Fields& fields, bool is_last, std::vector<Bytes>& keys) const {
    const auto part_of = [&](const Column& column, std::string_view value) {
      std::string_view text;
      const bool folds = column.is_folded && ValueReader(value).text(text);
      return key_part_of(column.type, folds ? encode_value(detail::fold_case(text)) : Bytes(value),
                         is_last && &column == &columns.back());
    };
    if (outer == "list" || outer == "set") {
      for (const std::string_view one : elements_of(fields.at(columns[0]))) keys.push_back(part_of(columns[0], one));
      return;
    }
    Bytes key = columns.empty() ? encode_key(true) : Bytes();
    for (const Column& column : columns) {
      if ((is_sparse || outer == "optional") && fields.at(column) == no_value) return;
      key += part_of(column, fields.at(column));
    }
    keys.push_back(std::move(key));
  }
};

/// Returns the bytes under which a table with this key would store it. Like key_to_find(), it swaps "" and "\0".
Bytes swapped_if_empty(const TypeTree& type, Bytes key) {
  if (type.is_one_text() && key.size() <= 1 && key[0] == '\0') key.resize(1 - key.size());
  return key;
}

void add_amount(std::string_view value, KeyWriter& out) {
  std::optional<std::int64_t> amount;
  std::uint64_t large = 0;
  if (decode_value(value, amount)) return detail::write_amount(out, amount);
  if (!decode_value(value, large)) throw std::runtime_error("it is not of the declared type");
  detail::write_amount(out, large);
}

class PartReader {
 public:
  PartReader(const Formats& formats, const Targets& targets, detail::TableDeclaration& table)
      : formats_(formats), key_(targets.at(table.name).key), targets_(targets), table_(table) {}

  void add(const std::string& name, const Object& part) {
    if (part.find("index") || part.find("unique")) return add_index(name, part);
    if (part.find("reference")) return add_reference(name, part);
    if (part.find("total")) return add_total(name, part);
    if (part.members().size() != 1 || !part.flag("dropped")) {
      throw Mistake(part.json(), R"(a part needs "index", "unique", "reference" or "total". Checks and computed )"
                                 "keys need a program in C++");
    }
    table_.indexes.push_back({name, "bool", false, false, true, nullptr, false, "bool", {detail::FieldAt()}});
    of_indexes.emplace_back();
  }

  // In the order of the declaration's indexes and rules:
  std::vector<AddKeys> of_indexes;
  std::vector<AddKeys> of_rules;

 private:
  Column column_in(JsonView given) const {
    const std::string name = text_in(given, "the name of a field");
    const TypeTree& row = formats_.back().row;
    const std::size_t in_row = position_in(row, name);
    const std::size_t in_key = position_in(key_, name);
    const bool is_of_key = key_.kind == "struct" && in_key < key_.parts.size();
    if (is_of_key == (in_row < row.parts.size())) {
      throw Mistake(given, fmt::format(fmt::runtime(is_of_key ? "both the key and the row of {} have the field {}"
                                                              : "the table {} has no field {}"),
                                       table_.name, quoted_name(name)));
    }
    return {is_of_key ? key_.parts[in_key] : row.parts[in_row],
            {static_cast<int>(is_of_key ? in_key : in_row), is_of_key}};
  }

  /// Also notes where each layout has these fields, so that members with other files are told apart.
  std::vector<Column> columns_in(const std::string& part, JsonView names) {
    std::vector<Column> columns;
    for (const JsonView name : list_in(names, "the fields of a part")) columns.push_back(column_in(name));
    for (const Format& format : formats_) {
      std::string& definition = table_.definitions[{format.layout, part}];
      for (const auto& [type, at, is_folded] : columns) {
        const std::size_t position = position_in(at.is_of_key ? key_ : format.row, type.field);
        const bool is_absent = !at.is_of_key && position == format.row.parts.size();
        definition += is_absent ? "-," : fmt::format("{}{},", at.is_of_key ? "key " : "", position);
      }
      definition += ';';
    }
    return columns;
  }

  Keys keys_in(const std::string& name, const Object& part, std::string_view word) {
    const JsonView names = part.at(word);
    Keys keys(columns_in(name, names));
    if (keys.columns.empty() && word != "total") throw Mistake(names, "this list needs at least one field");
    if (!std::ranges::all_of(keys.columns, can_be_key, &Column::type))
      throw Mistake(names,
                    "these fields cannot be a key. A list or a set must be the only field, and a map has no order");
    if (!part.flag("ignore_case")) return keys;
    for (Column& column : keys.columns)
      column.is_folded = (column.type.kind == "optional" ? column.type.parts[0] : column.type).kind == "text";
    if (std::ranges::none_of(keys.columns, &Column::is_folded))
      throw Mistake(names, R"("ignore_case" needs a field that is a text)");
    return keys;
  }

  void declare_index(const std::string& name, const Object& part, const Keys& keys) {
    const std::string meaning = encoding::meaning_of(keys.type());
    table_.indexes.push_back({name, encoding::without_notes(meaning), part.find("unique").has_value(),
                              keys.outer.empty() && !keys.is_sparse, part.flag("dropped"), nullptr, false, meaning,
                              keys.fields(), keys.is_sparse});
    of_indexes.emplace_back([keys](const Fields& fields, std::vector<Bytes>& out) { keys.add(fields, false, out); });
  }

  void add_index(const std::string& name, const Object& part) {
    const std::string_view word = part.find("unique") ? "unique" : "index";
    part.allow_only({word, "ignore_case", "sparse", "dropped"});
    Keys keys = keys_in(name, part, word);
    keys.is_sparse = part.flag("sparse") && keys.columns.size() > 1;  // a single optional is always sparse
    declare_index(name, part, keys);
  }

  void add_reference(const std::string& name, const Object& part) {
    part.allow_only({"reference", "target", "cascade", "dropped"});
    detail::RuleDeclaration rule{name, detail::RuleKind::reference, part.flag("dropped")};
    rule.target = text_in(part.at("target"), "the name of a table");
    const auto target = targets_.find(rule.target);
    if (target == targets_.end())
      throw Mistake(part.at("target"), "this file does not declare the key of a table " + quoted_name(rule.target));
    if (target->second.is_leaving && !rule.is_dropped && !table_.is_dropped) {
      throw Mistake(part.at("target"), fmt::format("the table {} is dropped or renamed. Drop this reference too, or "
                                                   "use the new name",
                                                   rule.target));
    }
    const TypeTree& key = target->second.key;
    Keys keys = keys_in(name, part, "reference");
    match_target(part, key, keys);
    rule.cascades = part.flag("cascade");
    if (rule.cascades && !keys.outer.empty() && keys.outer != "optional")
      throw Mistake(part.at("cascade"),
                    "a list or a set cannot cascade, because one element would remove the whole row");
    rule.key_type = encoding::without_notes(encoding::meaning_of(key));
    rule.has_index = true;
    rule.prefix_of = [key](std::string_view rule_key) {
      if (!key.is_one_text()) return key_part_of(key, value_of_stored_key(key, rule_key), false);
      KeyWriter out;
      out.text(swapped_if_empty(key, Bytes(rule_key)), false);
      return out.take();
    };
    declare_index(name, part, keys);
    table_.rules.push_back(std::move(rule));
    of_rules.emplace_back([keys, key](const Fields& fields, std::vector<Bytes>& out) {
      std::vector<Bytes> found;
      keys.add(fields, true, found);
      for (Bytes& one : found) out.push_back(swapped_if_empty(key, std::move(one)));
    });
  }

  /// A dropped reference keeps the old key of its target, although its fields may have become wider with that key.
  static void match_target(const Object& part, const TypeTree& key, Keys& keys) {
    const bool is_whole = keys.columns.size() == 1 && keys.columns[0].type.has_fields() == key.has_fields();
    const std::vector<TypeTree> wanted = is_whole ? std::vector{key} : key.parts;
    bool matches = wanted.size() == keys.columns.size() && (is_whole || key.has_fields());
    for (std::size_t at = 0; matches && at < wanted.size(); ++at) {
      TypeTree& own = keys.columns[at].type;
      matches = fits_into(wanted[at], own, true) && (part.flag("dropped") || fits_into(own, wanted[at], true));
      if (matches) own = wanted[at];
    }
    if (matches) return;
    throw Mistake(part.at("reference"), fmt::format("these fields have the type {}, but the key of the target is {}",
                                                    encoding::meaning_of(keys.type()), encoding::meaning_of(key)));
  }

  void add_total(const std::string& name, const Object& part) {
    part.allow_only({"total", "sum", "ignore_case", "dropped"});
    detail::RuleDeclaration rule{name, detail::RuleKind::total, part.flag("dropped")};
    const Keys groups = keys_in(name, part, "total");
    if (!groups.columns.empty()) rule.key_meaning = encoding::meaning_of(groups.type());
    rule.key_type = encoding::without_notes(rule.key_meaning);
    rule.fields = groups.fields();
    const std::vector<Column> sums = columns_in(name, part.find("sum").value_or(JsonView("[]")));
    for (const Column& sum : sums) {
      const TypeTree& amount = sum.type.kind == "optional" ? sum.type.parts[0] : sum.type;
      if (amount.kind != "duration" && !(amount.is_integer() && amount.names.empty())) {
        throw Mistake(part.at("sum"), fmt::format("a total adds only integers, decimals and durations, and {} is none "
                                                  "of those",
                                                  quoted_name(sum.type.field)));
      }
      rule.sums.push_back(sum.at);
      rule.sum_meanings.push_back(encoding::meaning_of(sum.type));
    }
    table_.rules.push_back(std::move(rule));
    of_rules.emplace_back([groups, sums](const Fields& fields, std::vector<Bytes>& out) {
      KeyWriter writer;
      for (const Column& sum : sums) add_amount(fields.at(sum), writer);
      const Bytes amounts = writer.take();
      std::vector<Bytes> found;
      groups.add(fields, false, found);
      for (const Bytes& group : found) out.push_back(group + amounts);
    });
  }

  const Formats& formats_;
  const TypeTree& key_;
  const Targets& targets_;
  detail::TableDeclaration& table_;
};

}  // namespace

void describe_parts(const Object& parts, const std::shared_ptr<const Formats>& formats, const Targets& targets,
                    detail::TableDeclaration& table) {
  PartReader reader(*formats, targets, table);
  for (const Object::Member& part : parts.members()) {
    if (part.name.empty() || std::ranges::count(*formats, part.name, &Format::layout) > 0)
      throw Mistake(part.label, "the name of a part must not be empty, or that of an edit");
    reader.add(part.name, Object(part.value, "the part " + quoted_name(part.name)));
  }
  // Decodes a stored pair once, and passes its fields to `use`.
  const auto with_fields = [formats, key_type = targets.at(table.name).key, name = table.name,
                            key_text = table.key_type](std::string_view key, std::string_view row, const auto& use) {
    try {
      const Bytes key_value = key_type.kind == "struct" ? value_of_stored_key(key_type, key) : Bytes();
      const Bytes newest = in_newest_format(*formats, row);
      use(Fields{key_value.empty() ? std::vector<std::string_view>() : elements_of(key_value),
                 fields_of(formats->back().row, newest)});
    } catch (...) {
      detail::throw_unreadable(name, key_text, key);
    }
  };
  const auto computing = [&](const AddKeys& add) {
    return [with_fields, add](std::string_view key, std::string_view row, std::vector<Bytes>& keys) {
      with_fields(key, row, [&](const Fields& fields) {
        if (add) add(fields, keys);
      });
    };
  };
  for (std::size_t at = 0; at < table.indexes.size(); ++at) {
    if (reader.of_indexes[at]) table.indexes[at].add_keys = computing(reader.of_indexes[at]);
  }
  for (std::size_t at = 0; at < table.rules.size(); ++at)
    table.rules[at].add_rule_keys = computing(reader.of_rules[at]);
  if (table.indexes.empty() && table.rules.empty()) return;
  table.add_all_keys = [with_fields, of_indexes = reader.of_indexes, of_rules = reader.of_rules](
                           std::string_view key, std::string_view row, detail::RowKeys& keys) {
    with_fields(key, row, [&](const Fields& fields) {
      for (std::size_t at = 0; at < of_indexes.size(); ++at) {
        if (of_indexes[at]) of_indexes[at](fields, keys.of_indexes[at]);
      }
      for (std::size_t at = 0; at < of_rules.size(); ++at) {
        if (of_rules[at]) of_rules[at](fields, keys.of_rules[at]);
      }
    });
  };
}

}  // namespace flotilla::table_file

#include "schema/compatibility/edit_advice.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/meaning.hpp"
#include "encoding/text.hpp"
#include "schema/compatibility/new_names.hpp"
#include "schema/declared/declared.hpp"

namespace flotilla::state {
namespace {

using FieldNames = std::vector<std::string>;

/// Stands for a type that spelling_of() does not know.
constexpr std::string_view unknown_spelling = "OldType";

FieldNames names_in(const detail::TypeTree& row) {
  FieldNames names;
  for (const detail::TypeTree& field : row.parts) names.push_back(field.field);
  return names;
}

std::size_t place_of(const FieldNames& names, const std::string& name) {
  return static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
}

/// Whether model::widened converts the one type to the other.
bool is_widening(const detail::TypeTree& old, const detail::TypeTree& own) {
  if (own.kind == "optional" && old.kind != "optional")
    return encoding::meaning_of(old) == encoding::meaning_of(own.parts[0]) || is_widening(old, own.parts[0]);
  if (old.kind == "f" && own.kind == "f") return old.count() <= own.count();
  if (old.is_integer() && own.is_integer()) {
    const bool are_plain = old.names.empty() && own.names.empty() && !old.scale && !own.scale;
    return are_plain && own.least() <= old.least() && own.largest() >= old.largest();
  }
  const bool is_container = old.kind == "optional" || old.kind == "list" || old.kind == "set" || old.kind == "map" ||
                            old.kind == "array" || old.kind == "text";
  return is_container && old.kind == own.kind && old.number == own.number &&
         std::ranges::equal(old.parts, own.parts, is_widening);
}

/// Returns as many fields as possible that have the same order in both lists, which have the same names.
FieldNames unmoved_fields(const FieldNames& old, const FieldNames& own) {
  FieldNames best;
  std::vector<FieldNames> ending_at;
  for (const std::string& name : own) {
    FieldNames chain;
    for (const FieldNames& earlier : ending_at) {
      if (place_of(old, earlier.back()) < place_of(old, name) && earlier.size() > chain.size()) chain = earlier;
    }
    chain.push_back(name);
    if (chain.size() > best.size()) best = chain;
    ending_at.push_back(std::move(chain));
  }
  return best;
}

using Renames = std::vector<std::pair<std::string, std::string>>;

/// Gives the fields that `own` lacks the names that the table's edits declare.
void apply_renames(detail::TypeTree& old, const detail::TypeTree& own, const detail::NameEdits& edits) {
  const FieldNames wanted = names_in(own), taken = names_in(old);
  for (detail::TypeTree& field : old.parts) {
    if (place_of(wanted, field.field) < wanted.size()) continue;
    const auto is_it = [&](const std::string& name) {
      return place_of(taken, name) == taken.size() && encoding::leads_to(edits, field.field, name);
    };
    if (const auto name = std::ranges::find_if(wanted, is_it); name != wanted.end()) field.field = *name;
  }
}

/// Returns advice if an edit renames a field to the name of another stored one. Removing the field that is gone would
/// discard the very values that the edit means to keep.
std::optional<std::string> rename_to_taken_name(const detail::TypeTree& old, const detail::TypeTree& own,
                                                const detail::NameEdits& edits) {
  const FieldNames wanted = names_in(own), taken = names_in(old);
  const auto has = [](const FieldNames& names, const std::string& name) {
    return place_of(names, name) < names.size();
  };
  for (const auto& [names, keeps_values] : edits) {
    const auto& [from, to] = names;
    if (!keeps_values || !has(taken, from) || !has(taken, to) || has(wanted, from)) continue;
    return fmt::format(
        "The stored rows have both {0} and {1}, so {0} cannot be renamed yet. Remove {1} alone, migrate, and replace "
        "that edit with the finished one. Then rename {0}",
        from, to);
  }
  return std::nullopt;
}

/// Gives each field that `own` lacks the name of a new one that could hold it, preferably the nearest.
Renames guess_renames(detail::TypeTree& old, const detail::TypeTree& own, const FieldFits& fits) {
  Renames renames;
  const FieldNames wanted = names_in(own);
  for (std::size_t at = 0; at < old.parts.size(); ++at) {
    detail::TypeTree& field = old.parts[at];
    if (place_of(wanted, field.field) < wanted.size()) continue;
    const FieldNames taken = names_in(old);
    const auto distance = [at](std::size_t other) { return std::max(at, other) - std::min(at, other); };
    std::optional<std::size_t> nearest;
    for (std::size_t other = 0; other < wanted.size(); ++other) {
      const bool is_new = place_of(taken, wanted[other]) == taken.size();
      const bool can_hold = fits(field, own.parts[other]) || is_widening(field, own.parts[other]);
      if (is_new && can_hold && (!nearest || distance(other) < distance(*nearest))) nearest = other;
    }
    if (!nearest) continue;
    renames.emplace_back(field.field, wanted[*nearest]);
    field.field = wanted[*nearest];
  }
  return renames;
}

/// Collects the edits in an order in which they apply, and keeps the names of the fields as they are after those.
class EditList {
 public:
  EditList(const detail::TableDeclaration& table, const StoredTable& stored, const detail::TypeTree& old,
           const detail::TypeTree& own)
      : table_(table), stored_(stored), old_(old), own_(own), fields_(names_in(old)), wanted_(names_in(own)) {}

  void rename(const Renames& renames) {
    for (const auto& [from, to] : renames) edits_.push_back(name_edit_text(table_, "renamed", from, to));
    name_edits_ = edits_.size();
  }

  /// Returns false if a field has changed in a way that no edit expresses.
  bool remove_and_widen(const FieldFits& fits) {
    for (const detail::TypeTree& field : old_.parts) {
      const std::string type = table_.is_from_file ? R"(, "type": )" + encoding::json_text(encoding::meaning_of(field))
                                                   : ", " + spelling_of(field).value_or(std::string(unknown_spelling));
      const std::size_t now = place_of(wanted_, field.field);
      if (now == wanted_.size()) {
        add("removed", field.field, type + position_of(field.field));
        std::erase(fields_, field.field);
      } else if (!fits(field, own_.parts[now])) {
        if (!is_widening(field, own_.parts[now])) return false;
        add("widened", field.field, type);
      }
    }
    return true;
  }

  void move_and_add() {
    FieldNames kept = wanted_;
    std::erase_if(kept, [this](const std::string& name) { return place_of(fields_, name) == fields_.size(); });
    const FieldNames unmoved = unmoved_fields(fields_, kept);
    for (std::size_t at = 0; at < kept.size(); ++at) {
      if (place_of(unmoved, kept[at]) < unmoved.size()) continue;
      add("moved", kept[at], position_of(kept[at]));
      std::erase(fields_, kept[at]);
      fields_.insert(at == 0 ? fields_.begin() : std::ranges::find(fields_, kept[at - 1]) + 1, kept[at]);
    }
    for (const std::string& name : wanted_) {
      const bool needs_default = table_.is_from_file && own_.parts[place_of(wanted_, name)].kind != "optional";
      if (place_of(kept, name) == kept.size()) add("added", name, needs_default ? R"(, "default": VALUE)" : "");
    }
  }

  bool removes() const { return fields_.size() < old_.parts.size(); }

  /// Returns a phrase that begins with "add".
  std::string advice(const detail::FormatDeclaration& format) const {
    std::string text = phrase_to_add(table_, fmt::format("{}", fmt::join(edits_, ", ")));
    if (edits_.size() == name_edits_) return text;  // their order does not matter
    if (&format != &table_.formats.back()) {
      text += ", before its layout " + (&format)[1].layout;
    } else if (!format.layout.empty()) {
      text += ", after its layout " + format.layout;
    }
    if (text.find(unknown_spelling) != std::string::npos)
      text += fmt::format(", with the former type in place of {}", unknown_spelling);
    return removes() ? text + ". The migration then discards the values of the removed fields" : text;
  }
  bool empty() const { return edits_.empty(); }

 private:
  std::string position_of(const std::string& field) const {
    return fmt::format(", {}{}", table_.is_from_file ? R"("position": )" : "", place_of(fields_, field) + 1);
  }
  void add(std::string_view verb, const std::string& field, std::string_view arguments) {
    const std::string usual = fmt::format("{}_{}", verb, field);
    std::string name = usual;
    for (int number = 2; stored_.offers(name) || find_format(table_, name) != nullptr; ++number)
      name = fmt::format("{}_{}", usual, number);
    if (table_.is_from_file) {
      return edits_.push_back(fmt::format(R"({{"{}": {}{}{}}})", verb, encoding::json_text(field), arguments,
                                          name == usual ? "" : R"(, "name": )" + encoding::json_text(name)));
    }
    edits_.push_back(fmt::format(R"(model::{}<"{}"{}>{})", verb, field, arguments,
                                 name == usual ? "" : fmt::format(R"(.named("{}"))", name)));
  }

  const detail::TableDeclaration& table_;
  const StoredTable& stored_;
  const detail::TypeTree& old_;
  const detail::TypeTree& own_;
  FieldNames fields_;
  const FieldNames wanted_;
  std::vector<std::string> edits_;
  std::size_t name_edits_ = 0;
};

}  // namespace

std::optional<std::string> spelling_of(const detail::TypeTree& type) {
  if (type.is_uuid) return "model::Uuid";
  if (type.scale) return fmt::format("model::Decimal<{}>", *type.scale);
  if (!type.names.empty() || type.is_multi) return std::nullopt;
  if (type.is_integer()) return fmt::format("std::{}int{}_t", type.kind == "u" ? "u" : "", type.number);
  if (type.kind == "f") return type.count() == 32 ? "float" : "double";
  if (type.kind == "bool") return "bool";
  if (type.kind == "text") return "std::string";
  static const std::map<std::string, std::string> templates{{"optional", "optional"}, {"list", "vector"},
                                                            {"set", "set"},           {"map", "map"},
                                                            {"array", "array"},       {"tuple", "tuple"}};
  if (!templates.contains(type.kind)) return std::nullopt;
  std::vector<std::string> arguments;
  for (const detail::TypeTree& part : type.parts) {
    auto spelled = spelling_of(part);
    if (!spelled) return std::nullopt;
    arguments.push_back(std::move(*spelled));
  }
  if (type.kind == "array") arguments.push_back(type.number);
  return fmt::format("std::{}<{}>", templates.at(type.kind), fmt::join(arguments, ", "));
}

std::string advice_on_edits(const detail::TableDeclaration& table, const detail::FormatDeclaration& format,
                            const StoredTable& stored, std::string_view meaning, const FieldFits& fits) {
  const std::string_view last_resort = table.is_from_file ? advice_on_file_rows : advice_on_layouts;
  auto old = detail::TypeTree::parse(meaning);
  const auto own = detail::TypeTree::parse(format.row_meaning);
  // An edit changes only the outermost structure, so it cannot express a change of one that contains itself.
  if (!old || !own || old->kind != own->kind || (old->kind != "struct" && old->kind != "named") ||
      meaning.find("(outer") != std::string_view::npos)
    return std::string(last_resort);
  if (const auto taken = rename_to_taken_name(*old, *own, table.name_edits)) return *taken;
  // A further edit could hide a mistake in the declared ones, and even discard a field that was only renamed.
  const bool has_edits = &format != &table.formats.back() && (&format)[1].is_edit;
  apply_renames(*old, *own, table.name_edits);
  const auto phrase_for = [&](const detail::TypeTree& before, const Renames& renames) -> std::optional<std::string> {
    EditList edits(table, stored, before, *own);
    edits.rename(renames);
    if (!edits.remove_and_widen(fits)) return std::nullopt;
    edits.move_and_add();
    return edits.empty() || (has_edits && edits.removes()) ? std::nullopt : std::optional(edits.advice(format));
  };
  const FieldNames wanted = names_in(*own);
  const auto is_gone = [&](const detail::TypeTree& field) { return place_of(wanted, field.field) == wanted.size(); };
  std::string text(std::ranges::any_of(old->parts, is_gone) ? unless_migrated(table) : "");
  if (has_edits) text += "Check the names, former types and positions in the edits of the table. ";
  const std::string_view removed = table.is_from_file ? R"("removed")" : "model::removed";
  const std::optional<std::string> plain = phrase_for(*old, {});
  detail::TypeTree renamed = *old;
  const Renames renames = guess_renames(renamed, *own, fits);
  if (const auto keeping = renames.empty() ? std::nullopt : phrase_for(renamed, renames)) {
    std::vector<std::string> list;
    for (const auto& [from, to] : renames) list.push_back(fmt::format("{} to {}", from, to));
    text += fmt::format("If you have renamed {}, {}. ", fmt::join(list, " and "), *keeping);
    if (plain || has_edits)
      text += fmt::format("Otherwise, {}. ", plain.value_or(fmt::format("declare the old field with {}", removed)));
  } else if (plain) {
    text += fmt::format("{}{}. ", has_edits ? "If they are right, a" : "A", plain->substr(1));
  } else if (has_edits) {
    text += fmt::format("If you have also removed a field, declare that with {}. ", removed);
  } else {
    return std::string(last_resort);
  }
  return text + "For a conversion of your own, declare a model::layout()" + (table.is_from_file ? " in C++" : "");
}

}  // namespace flotilla::state

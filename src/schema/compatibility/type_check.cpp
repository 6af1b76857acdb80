#include "schema/compatibility/type_check.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "encoding/type_tree.hpp"
#include "schema/compatibility/edit_advice.hpp"
#include "schema/declared/declared.hpp"

namespace flotilla::state {
namespace {

using Problem = std::optional<std::string>;

std::string short_text(const TypeTree& type) {
  if (type.kind == "struct") return "a structure";
  if (type.kind == "named") return "a structure with field_names";
  std::string parts;
  for (const TypeTree& part : type.parts) parts += (parts.empty() ? "" : ", ") + short_text(part);
  return type.kind + type.number + (parts.empty() ? "" : "(" + parts + ")");
}

/// Compares a type of the program with the stored one.
struct Comparison {
  std::string whole;  ///< such as "the rows of customer"
  bool is_key = false;

  std::string place(const std::string& path) const {
    return path.empty() ? whole : fmt::format("the field {} in {}", path, whole);
  }
  static std::string path_of(const std::string& path, const TypeTree& type, std::size_t at) {
    const std::string& name = type.parts[at].field;
    return (path.empty() ? "" : path + ".") + (name.empty() ? std::to_string(at + 1) : name);
  }

  Problem types(const TypeTree& stored, const TypeTree& own, const std::string& path = {}) const {
    // A row stores the field names of a `named` structure, so that differs from other structures. A key never stores
    // names.
    if (stored.has_fields() && own.has_fields() && (is_key || (stored.kind == "named") == (own.kind == "named")))
      return fields(stored, own, path);
    const bool has_all =
        own.kind == "variant" ? own.parts.size() >= stored.parts.size() : own.parts.size() == stored.parts.size();
    if (stored.kind != own.kind || stored.number != own.number || !has_all)
      return fmt::format("the type of {} is {} in this program, but {} in the database", place(path), short_text(own),
                         short_text(stored));
    for (std::size_t at = 0; at < stored.parts.size(); ++at) {
      if (Problem problem = types(stored.parts[at], own.parts[at], path)) return problem;
    }
    return std::nullopt;
  }

  /// Fields are matched by position, and semantic_check.hpp judges a new name unless the names are stored. None may move or go, and only a
  /// structure in a row may get new ones, which must be optional.
  Problem fields(const TypeTree& stored, const TypeTree& own, const std::string& path) const {
    const auto position_in = [](const TypeTree& type, const std::string& name) {
      const auto at = name.empty() ? type.parts.end() : std::ranges::find(type.parts, name, &TypeTree::field);
      return static_cast<std::size_t>(at - type.parts.begin());
    };
    for (std::size_t at = 0; at < stored.parts.size(); ++at) {
      const std::size_t now = position_in(own, stored.parts[at].field);
      const bool is_gone = now == own.parts.size();
      if (is_gone && own.parts.size() < stored.parts.size())
        return fmt::format("this program lacks {}", place(path_of(path, stored, at)));
      if (is_gone && stored.kind == "named" && !is_key)
        return fmt::format("{} is stored with its name, which field_names no longer has",
                           place(path_of(path, stored, at)));
      if (!is_gone && now != at)
        return fmt::format("{} has moved from position {} to {}", place(path_of(path, stored, at)), at + 1, now + 1);
    }
    for (std::size_t at = 0; at < own.parts.size(); ++at) {
      if (at < stored.parts.size()) {
        if (Problem problem = types(stored.parts[at], own.parts[at], path_of(path, own, at))) return problem;
      } else if (is_key || own.parts[at].kind != "optional" || own.kind == "tuple") {
        return fmt::format("{} is new{}", place(path_of(path, own, at)),
                           is_key || own.kind == "tuple" ? "" : ", and is no std::optional");
      }
    }
    // A tuple encodes the empty optionals at its end, but a structure leaves them out.
    const bool encodes_equally =
        is_key || stored.kind == own.kind || own.parts.empty() || own.parts.back().kind != "optional";
    if (encodes_equally) return std::nullopt;
    return fmt::format("the type of {} is {} in this program, but {} in the database", place(path), short_text(own),
                       short_text(stored));
  }

  Problem texts(std::string_view stored, std::string_view own, std::string_view advice) const {
    if (stored == own) return std::nullopt;
    const auto stored_type = TypeTree::parse(stored), own_type = TypeTree::parse(own);
    if (!stored_type || !own_type)
      return fmt::format("the type of {} is one that this version of the library does not know", whole);
    const Problem problem = types(*stored_type, *own_type);
    return problem ? Problem(fmt::format("{}. {}", *problem, advice)) : std::nullopt;
  }
};

/// A table file has its own words for what the other messages advise in C++.
std::string lacks_part_in_file(const detail::TableDeclaration& table, std::string_view part) {
  return fmt::format(
      R"(the table {} has the part {}, which the table file lacks. To remove a part, keep all of it in the )"
      R"(file with "dropped": true until it is migrated)",
      table.name, part);
}

std::string whole_table_in_file(std::string_view table) {
  return fmt::format(R"(the table {} is still in use. Keep its key, row and parts beside "dropped": true)", table);
}

Problem incompatibility_of_index(const detail::TableDeclaration& table, const StoredIndex& stored) {
  const detail::IndexDeclaration* const own = find_index(table, stored.name);
  if (own == nullptr && table.is_from_file) return lacks_part_in_file(table, stored.name);
  if (own == nullptr) {
    return fmt::format(
        "the table {0} has the index {1}, which this program does not declare. To remove an index, declare it as "
        "model::dropped() and migrate. Without its functions, that is `model::dropped(\"{1}\")`",
        table.name, stored.name);
  }
  if (!own->add_keys) return std::nullopt;
  const std::string advice =
      table.is_from_file
          ? fmt::format(R"(To change an index, give it a new name, and keep `"{}": {{"dropped": true}}`)", stored.name)
      : own->is_dropped ? fmt::format(R"(Declare it as it was, or as model::dropped("{}"))", stored.name)
                        : "To change an index, give it a new name, and drop the old one";
  if (own->is_unique != stored.is_unique || own->has_one_per_row != stored.has_one_per_row ||
      own->is_log_structured != stored.is_log_structured.has_value())
    return fmt::format("the index {}.{} is of another kind in this program. {}", table.name, stored.name, advice);
  return Comparison{fmt::format("the keys of the index {}.{}", table.name, stored.name), true}.texts(
      stored.key_type, own->key_type, advice);
}

std::string_view rule_advice(const detail::TableDeclaration& table) {
  return table.is_from_file ? advice_on_file_parts
                            : "To change a rule, give it a new name, and declare the old one as model::dropped()";
}

Problem incompatibility_of_rule(const detail::TableDeclaration& table, const StoredRule& stored) {
  const detail::RuleDeclaration* const own = find_rule(table, stored.name);
  if (own == nullptr && table.is_from_file) return lacks_part_in_file(table, stored.name);
  if (own == nullptr) {
    return fmt::format(
        "the table {} has the rule {}, which this program does not declare. To remove a rule, pass its "
        "declaration to model::dropped() and migrate. Its name alone is not enough",
        table.name, stored.name);
  }
  if (own->kind != stored.kind || own->cascades != stored.cascades || own->sums.size() != stored.sums ||
      own->key_type.empty() != stored.key_type.empty() ||
      (own->place != stored.place && !own->is_dropped && !stored.is_unproven()))
    return fmt::format("the rule {}.{} is of another kind in this program. {}", table.name, stored.name,
                       rule_advice(table));
  return Comparison{fmt::format("the keys of the rule {}.{}", table.name, stored.name), true}.texts(
      stored.key_type, own->key_type, rule_advice(table));
}

/// A reference must keep its target, unless that table is only renamed.
Problem incompatibility_of_targets(const detail::Declarations& program, const detail::TableDeclaration& table,
                                   const StoredTable& stored) {
  for (const StoredRule& rule : stored.rules()) {
    if (rule.kind != RuleKind::reference) continue;
    if (table.formats.empty() && table.is_from_file) return whole_table_in_file(table.name);
    if (table.formats.empty()) {
      return fmt::format(
          "the reference {}.{} holds until its table is dropped. Pass the table's declaration to "
          "model::dropped() instead of the name",
          table.name, rule.name);
    }
    const detail::RuleDeclaration* const own = find_rule(table, rule.name);
    if (own == nullptr || own->kind != rule.kind || own->is_dropped || table.is_dropped || own->target == rule.target)
      continue;
    const detail::TableDeclaration* const target = find_table(program, own->target);
    if (target != nullptr && target->was && target->was->name == rule.target && !target->was->new_key) continue;
    return fmt::format("the reference {}.{} has keys of {} in this program, but of {} in the database. {}", table.name,
                       rule.name, own->target, rule.target, rule_advice(table));
  }
  return std::nullopt;
}

/// Returns the type of the stored rows, with its notes if they are known.
std::string_view stored_meaning(const std::string& table, const StoredFormat& format, const SchemaNotes* notes) {
  if (notes == nullptr || !notes->meanings.tables.contains(table)) return format.row_type;
  const auto& rows = notes->meanings.tables.at(table).rows;
  const auto noted = rows.find(format.layout);
  return noted != rows.end() && encoding::without_notes(noted->second) == format.row_type ? noted->second
                                                                                          : format.row_type;
}

Problem incompatibility_of_keys(std::string_view table, std::string_view stored, std::string_view own,
                                bool is_from_file = false) {
  if (stored == own) return std::nullopt;
  const std::string old_key = spelling_of(TypeTree::parse(stored).value_or(TypeTree())).value_or("OldKey");
  return Comparison{fmt::format("the keys of {}", table), true}.texts(
      stored, own,
      is_from_file
          ? fmt::format(
                R"(Another key needs a new table. If it is only wider, give that `"was": "{}", "old_key": "{}"`)",
                table, stored)
          : fmt::format(R"(Another key needs a new table, with model::was<{}>("{}"))", old_key, table));
}

/// Compares the stored format with the one that the program declares for it, and says which edits would explain a difference.
Problem incompatibility_of_format(const detail::TableDeclaration& table, const detail::FormatDeclaration& format,
                                  const StoredTable& stored, const SchemaNotes* notes) {
  const Comparison rows{fmt::format("the rows of {}", table.name)};
  if (!rows.texts(stored.format.row_type, format.row_type, {})) return std::nullopt;
  return rows.texts(stored.format.row_type, format.row_type, advice_on_rows(table, stored, notes));
}

}  // namespace

std::string advice_on_rows(const detail::TableDeclaration& table, const StoredTable& stored, const SchemaNotes* notes) {
  const auto fits = [](const TypeTree& old, const TypeTree& own) { return !Comparison().types(old, own); };
  return advice_on_edits(table, *find_format(table, stored.format.layout), stored,
                         stored_meaning(table.name, stored.format, notes), fits);
}

Problem incompatibility_of_rows(std::string_view table, std::string_view stored, std::string_view own) {
  return Comparison{fmt::format("the rows of {}", table)}.texts(stored, own, advice_on_layouts);
}

Problem incompatibility_of_types(std::string_view table, const StoredTable& stored, std::string_view key_type,
                                 std::string_view row_type) {
  if (Problem problem = incompatibility_of_keys(table, stored.key_type, key_type)) return problem;
  return incompatibility_of_rows(table, stored.format.row_type, row_type);
}

Problem incompatibility_of(const detail::TableDeclaration& table, const StoredTable& stored, const SchemaNotes* notes) {
  if (stored.phase != StoredTable::Phase::recorded) return std::nullopt;
  if (stored.is_moving() && table.moves_to != stored.step->name) {
    return fmt::format("the table {0} is being moved to {1}, so the program must still declare {1} with {2}",
                       table.name, stored.step->name, table.is_from_file ? R"("was")" : "model::was()");
  }
  const detail::FormatDeclaration* const format = find_format(table, stored.format.layout);
  if (format == nullptr) {
    if (stored.format.layout.empty())
      return fmt::format("the rows of {} are stored in their first layout, which this program does not declare",
                         table.name);
    if (table.is_from_file) {
      return fmt::format(
          R"(the rows of {0} are stored after the edit {1}, which the table file lacks. If a newer file )"
          R"(has migrated, use that. Otherwise begin its "edits" with `{{"finished": "{1}"}}`)",
          table.name, stored.format.layout);
    }
    return fmt::format(
        "the rows of {0} are stored in the layout {1}, which this program does not declare. If a newer program has "
        "migrated, start that one. Otherwise add `model::layout(\"{1}\")` to the parts of the table. If you have "
        "renamed the field of that edit, it replaces the edit",
        table.name, stored.format.layout);
  }
  for (const auto* earlier = table.formats.data(); earlier != format; ++earlier) {
    if (earlier->is_edit && !stored.offers(earlier->layout)) {
      return fmt::format(
          "the rows of {} never had the edit {}, but they are stored in the later layout {}. List a new edit last",
          table.name, earlier->layout, format->layout);
    }
  }
  if (Problem problem = incompatibility_of_keys(table.name, stored.key_type, table.key_type, table.is_from_file))
    return problem;
  if (Problem problem = incompatibility_of_format(table, *format, stored, notes)) return problem;
  for (const auto* later = format + 1; later != table.formats.data() + table.formats.size(); ++later) {
    if (std::ranges::count(stored.layouts, later->layout) > 0)
      return fmt::format("the table {} had a layout named {} before. A new layout needs a new name", table.name,
                         later->layout);
  }
  if (stored.previous) {
    if (!format->convert || (format - 1)->layout != stored.previous->layout) {
      return fmt::format(
          "some rows of {} are not yet converted to the layout {}, so the program must still declare how", table.name,
          stored.format.layout);
    }
    if (Problem problem = incompatibility_of_rows(table.name, stored.previous->row_type, (format - 1)->row_type))
      return problem;
  }
  for (const StoredRule& rule : stored.rules()) {
    if (Problem problem = incompatibility_of_rule(table, rule)) return problem;
  }
  for (const StoredIndex& index : stored.indexes) {
    if (index.phase == StoredIndex::Phase::removing) continue;
    if (Problem problem = incompatibility_of_index(table, index)) return problem;
  }
  return std::nullopt;
}

Problem incompatibility_of(const detail::Declarations& program, std::string_view name, const StoredTable& stored,
                           const SchemaNotes* notes) {
  if (stored.phase != StoredTable::Phase::recorded) return std::nullopt;
  const detail::TableDeclaration* const table = find_table(program, name);
  if (Problem problem = table == nullptr ? Problem() : incompatibility_of_targets(program, *table, stored))
    return problem;
  if (table != nullptr && !table->formats.empty()) return incompatibility_of(*table, stored, notes);
  if (table != nullptr) {
    if (!stored.step || stored.step->kind == StepKind::record || stored.step->kind == StepKind::drop_index)
      return std::nullopt;
    if (table->is_from_file) return whole_table_in_file(name);
    return fmt::format(
        "a step of {} runs, and needs the table's declaration. Pass that to model::dropped() instead of the name",
        name);
  }
  if (std::ranges::any_of(program.tables, [](const auto& one) { return one.second->is_from_file; })) {
    return fmt::format(
        R"(it has the table {0}, which the table file lacks. If a newer file has migrated, use that. To )"
        R"(rename the table, give the new one `"was": "{0}"`. To delete it with all its rows, keep it )"
        R"(with "dropped": true until it is migrated)",
        name);
  }
  return fmt::format(
      "it has the table {0}, which this program does not register. If a newer program has migrated, start that one. "
      "Otherwise pass its declaration to Commands::add(), or its table file to --tables. To "
      "rename it, give the new table the part model::was(\"{0}\"). To delete it with all its rows, register it as "
      "model::dropped() and migrate",
      name);
}

Error incompatibility_error(std::string_view problem) {
  return {Errc::version_unsupported,
          fmt::format("this program does not fit the stored schema: {}. No data was changed", problem)};
}

Result<void> check_compatible(const detail::Declarations& program, const StoredSchema* schema,
                              const TableNames& retyped) {
  if (schema == nullptr) return {};
  for (const auto& [name, known] : schema->tables()) {
    if (retyped.contains(name)) continue;
    if (const Problem problem = incompatibility_of(program, name, known->stored, &schema->notes()))
      return fail(incompatibility_error(*problem));
    const detail::TableDeclaration* const table = find_table(program, name);
    if (known->stored.phase != StoredTable::Phase::recorded || !has_moved(schema, name, table->moves_to)) continue;
    return fail(incompatibility_error(fmt::format(
        "it has both {} and {}, so one cannot become the other. Choose another name", name, table->moves_to)));
  }
  return {};
}

}  // namespace flotilla::state

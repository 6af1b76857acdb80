#include "commands/declarations.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "flotilla/txn.hpp"

namespace flotilla {
namespace {

using detail::TableDeclaration;

/// Members of different releases compare this hash. So the features of later releases add to it only if a table uses them.
std::uint64_t hash_of(const TableDeclaration& table, std::uint64_t hash = 1) {
  const auto add = [&](const auto&... parts) { ((hash = detail::hash_of_name(fmt::format("{}", parts), hash)), ...); };
  add(table.name, table.key_type, table.is_dropped, table.formats.size(), table.indexes.size());
  for (const auto& format : table.formats) add(format.layout, format.row_type, format.is_lossy);
  for (const auto& index : table.indexes)
    add(index.name, index.key_type, index.is_unique, index.has_one_per_row, index.is_dropped);
  for (const auto& index : table.indexes) {
    if (index.is_log_structured) add("log-structured", index.name);
  }
  if (!table.moves_to.empty()) add(table.moves_to);
  for (const auto& rule : table.rules) {
    add(rule.name, static_cast<int>(rule.kind), rule.is_dropped, rule.key_type, rule.target, rule.cascades,
        static_cast<int>(rule.place), rule.sums.size());
  }
  if (table.is_from_file) add("from a file");
  for (const auto& [part, text] : table.definitions) add(part.first, part.second, text);
  return hash;
}

bool is_allowed_name(std::string_view name) {
  return !name.empty() && name.size() <= table_name_bytes_max && !name.starts_with("__") &&
         name.find('\0') == std::string_view::npos;
}

/// Returns a message if a name in the declaration is invalid or used twice.
std::string wrong_names(const TableDeclaration& table) {
  if (!is_allowed_name(table.name)) {
    return fmt::format(
        "a table is named {}, but a name has 1 to {} bytes, none of them zero, and does not begin with \"__\"",
        in_quotes(table.name), table_name_bytes_max);
  }
  if (table.moves_to == table.name)
    return fmt::format("the table {} names itself in model::was(). Other keys need another name too", table.name);
  std::vector<std::string_view> steps;
  std::set<std::uint32_t> tags;
  for (const auto& format : table.formats) {
    if (format.convert || !format.layout.empty()) steps.push_back(format.layout);
    if (!tags.insert(detail::tag_of_layout(format.layout)).second) {
      return fmt::format("the layout '{}' of the table {} cannot be told from an earlier one; give it another name",
                         format.layout, table.name);
    }
  }
  for (const auto& index : table.indexes) steps.push_back(index.name);
  for (const auto& rule : table.rules) {
    if (rule.name.empty() || !is_allowed_name(index_table(table.name, rule.name))) {
      return fmt::format("the table {} has a rule named {}, which is empty, too long, or has a zero byte", table.name,
                         in_quotes(rule.name));
    }
    if (!rule.has_index) steps.push_back(rule.name);
    if (std::ranges::count(steps, rule.name) > 1)
      return fmt::format("the table {} has a rule and another part named '{}'", table.name, rule.name);
  }
  for (const std::string_view step : steps) {
    if (step.empty() || !is_allowed_name(index_table(table.name, step))) {
      return fmt::format("the table {} has an index or a layout named {}, which is empty, too long, or has a zero byte",
                         table.name, in_quotes(step));
    }
    if (std::ranges::count(steps, step) > 1)
      return fmt::format("the table {} has two indexes or layouts named '{}'", table.name, step);
  }
  return {};
}

bool has_step(const TableDeclaration& table, const std::string& step) {
  return std::ranges::count(table.indexes, step, &detail::IndexDeclaration::name) > 0 ||
         std::ranges::count(table.formats, step, &detail::FormatDeclaration::layout) > 0 ||
         std::ranges::count(table.rules, step, &detail::RuleDeclaration::name) > 0 ||
         (table.was && table.was->name == step);
}

/// Says what is wrong with the target of a reference, as the end of a sentence. Returns an empty text if nothing is.
std::string wrong_target(const detail::Declarations& declarations, const detail::RuleDeclaration& reference) {
  const auto found = declarations.tables.find(reference.target);
  if (found == declarations.tables.end()) return "is not registered. Pass it to Commands::add()";
  const TableDeclaration& target = *found->second;
  if (target.is_dropped) return "is dropped. Declare the reference as model::dropped() too";
  if (!target.moves_to.empty()) return "is the old name of " + target.moves_to + ". Use the new one";
  if (target.key_type == reference.key_type) return {};
  return fmt::format("has keys of the type {}, not {}. Correct its model::TableName", target.key_type,
                     reference.key_type);
}

/// Returns a message if transactions could change a table for which the program has not allowed that.
std::string wrong_writable(const detail::Declarations& declarations) {
  for (const std::string& name : declarations.writable) {
    if (!declarations.tables.contains(name))
      return fmt::format("the table {} is writable, but not registered. Pass it to Commands::add() too", name);
  }
  for (const auto& [name, table] : declarations.tables) {
    if (table->is_dropped || declarations.writable.contains(name)) continue;
    for (const auto& rule : table->rules) {
      if (!rule.cascades || !declarations.writable.contains(rule.target)) continue;
      return fmt::format(
          "a transaction could remove rows of {0}, because the writable table {1} cascades into it through the "
          "reference {2}. Pass both tables to model::writable(), or not {1}",
          name, rule.target, rule.name);
    }
  }
  return {};
}

}  // namespace

std::string index_table(std::string_view table, std::string_view index) {
  return fmt::format("{}.{}", table, index);
}

void add_table(detail::Declarations& to, std::shared_ptr<const TableDeclaration> table) {
  if (to.wrong.empty()) to.wrong = wrong_names(*table);
  auto& known = to.tables[table->name];
  if (known && hash_of(*known) != hash_of(*table) && to.wrong.empty())
    to.wrong = fmt::format("the table {} is registered twice, with different declarations{}", table->name,
                           known->moves_to == table->moves_to ? "" : ". model::was() already stands for the old one");
  known = std::move(table);
}

void add_query(detail::Declarations& to, const std::string& name,
               std::shared_ptr<const detail::QueryDeclaration> query) {
  auto& known = to.queries[name];
  if (known && known != query && to.wrong.empty())
    to.wrong = fmt::format("the query {} is registered twice", in_quotes(name));
  known = std::move(query);
}

void add_issuer(detail::Declarations& to, const std::string& name, const Bytes& rights) {
  if (to.issuers.try_emplace(name, rights).first->second == rights || !to.wrong.empty()) return;
  to.wrong = fmt::format(
      "the issuer {} is registered with two sets of permissions. Give each role an issuer of its own", in_quotes(name));
}

void add_all(detail::Declarations& to, const detail::Declarations& other) {
  if (to.wrong.empty()) to.wrong = other.wrong;
  for (const auto& [name, table] : other.tables) add_table(to, table);
  for (const auto& [name, query] : other.queries) add_query(to, name, query);
  for (const auto& [name, is_dropped] : other.sequences) to.sequences[name] = is_dropped;
  for (const auto& [name, rights] : other.issuers) add_issuer(to, name, rights);
  to.name_edits.insert(other.name_edits.begin(), other.name_edits.end());
  to.writable.insert(other.writable.begin(), other.writable.end());
  to.has_tokens = to.has_tokens || other.has_tokens;
  to.has_consumers = to.has_consumers || other.has_consumers;
  for (const auto& [command, versions] : other.needs) {
    for (const auto& [version, needs] : versions) to.needs[command][version] = needs;
  }
}

std::set<std::string> names_needed_by(const detail::Declarations& declarations) {
  std::set<std::string> names;
  for (const auto& [name, table] : declarations.tables) {
    if (table->is_dropped || !table->moves_to.empty()) continue;
    names.insert(name);
    for (const auto& index : table->indexes) {
      if (!index.is_dropped) names.insert(index_table(name, index.name));
    }
    for (const auto& rule : table->rules) {
      if (rule.kind == detail::RuleKind::total && !rule.is_dropped) names.insert(index_table(name, rule.name));
    }
  }
  return names;
}

std::string find_wrong(const detail::Declarations& declarations) {
  if (!declarations.wrong.empty()) return declarations.wrong;
  for (const auto& [name, query] : declarations.queries) {
    if (!query->run) return fmt::format("the query {} has no function", in_quotes(name));
    const bool is_reserved =
        !is_applications_query(name) && name != sql_query && !(declarations.has_tokens && name == tokens_query);
    if (name.empty() || name.size() > Commands::name_bytes_max || is_reserved) {
      return fmt::format("a query is named {}, but a name has 1 to {} bytes, and does not begin with \"__\"",
                         in_quotes(name), Commands::name_bytes_max);
    }
  }
  std::set<std::string> names;
  for (const auto& [name, table] : declarations.tables) {
    for (const auto& index : table->indexes) {
      const std::string own = index_table(name, index.name);
      if (declarations.tables.contains(own) || !names.insert(own).second)
        return fmt::format("the index {} has the name of another table or index", own);
    }
    for (const auto& rule : table->rules) {
      const std::string own = index_table(name, rule.name);
      if (rule.kind == detail::RuleKind::total && (declarations.tables.contains(own) || !names.insert(own).second))
        return fmt::format("the total {} has the name of another table or index", own);
      if (rule.kind != detail::RuleKind::reference || rule.is_dropped || table->is_dropped) continue;
      if (const std::string why = wrong_target(declarations, rule); !why.empty())
        return fmt::format("the reference {} leads to the table {}, which {}", own, rule.target, why);
    }
  }
  for (const auto& [command, versions] : declarations.needs) {
    for (const auto& [version, all] : versions) {
      for (const model::Needs& needs : all) {
        const auto table = declarations.tables.find(needs.table);
        for (const std::string& step : needs.steps) {
          if (table != declarations.tables.end() && has_step(*table->second, step)) continue;
          return fmt::format("{} needs {}, but no registered table declares that. Pass the table to Commands::add()",
                             command_in_words(is_feature_command(command) ? command : command_label(command, version)),
                             index_table(needs.table, step));
        }
      }
    }
  }
  if (const std::size_t count = names_needed_by(declarations).size(); count > tables_max) {
    return fmt::format("the tables, their indexes and their totals need {} names, but a database has at most {}", count,
                       tables_max);
  }
  return wrong_writable(declarations);
}

TableDeclaration origin_of(TableDeclaration table) {
  const detail::OriginDeclaration origin = std::exchange(table.was, std::nullopt).value();
  table.moves_to = std::exchange(table.name, origin.name);
  table.key_type = origin.key_type;
  table.key_meaning = origin.key_meaning;
  const auto take_old_keys = [&](auto& function) {
    if (!origin.new_key || !function) return;
    function = [new_key = origin.new_key, add = function](std::string_view key, std::string_view row, auto&& keys) {
      add(new_key(key), row, keys);
    };
  };
  for (detail::IndexDeclaration& index : table.indexes) take_old_keys(index.add_keys);
  for (detail::RuleDeclaration& rule : table.rules) take_old_keys(rule.add_rule_keys);
  take_old_keys(table.add_all_keys);
  return table;
}

std::set<std::string> sequences_of(const detail::Declarations& declarations) {
  std::set<std::string> names;
  for (const auto& [name, is_dropped] : declarations.sequences) {
    if (!is_dropped) names.insert(name);
  }
  return names;
}

std::string fingerprint_of(const detail::Declarations& declarations) {
  std::uint64_t hash = 1;
  for (const auto& [name, table] : declarations.tables) hash = hash_of(*table, hash);
  return fmt::format("={:016x}", hash);
}

bool changes_schema(const Commands& commands, std::string_view name) {
  return is_schema_command(name) && detail::Declarations::of(commands).has_schema();
}

bool is_hidden(const Commands& commands, std::string_view name) {
  const detail::Declarations& declared = detail::Declarations::of(commands);
  return changes_schema(commands, name) || name == "flotilla:import_sequences" || is_feature_command(name) ||
         name == lease_clock_command || (is_tokens_command(name) && declared.has_tokens) ||
         (is_transaction_command(name) && !declared.writable.empty()) ||
         (name == consumers_command && declared.has_consumers);
}

detail::LostInLayout::LostInLayout(std::string_view layout)
    : std::runtime_error(
          fmt::format("the layout {} loses or changes something, because converting the row back gives another "
                      "one. Correct its functions, or declare it as lossy()",
                      layout)) {}

detail::LostInKey::LostInKey()
    : std::runtime_error(
          "converting its key and converting it back gives another one. Correct the functions of model::was()") {}

void detail::NameEdit::add_to(Commands& commands) const {
  Declarations::to_change(commands).name_edits[{std::string(from), std::string(to)}] = keeps_values;
}

void model::Needs::add_to(Commands& commands, std::string_view command, unsigned version) const {
  detail::Declarations::to_change(commands).needs[std::string(command)][version].push_back(*this);
}

}  // namespace flotilla

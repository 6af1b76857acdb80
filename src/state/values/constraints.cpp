#include "state/values/constraints.hpp"

#include <algorithm>
#include <utility>

#include "flotilla/encoding.hpp"

namespace flotilla::state {
namespace {

/// The fields are in the log, in this order.
struct ConstraintNotes {
  bool holds_writes = false;
  std::vector<Constraint> constraints = {};
};

std::string origin_name_of(const detail::TableDeclaration& table) {
  return table.was ? table.was->name : std::string();
}

/// A reference cannot follow a move to other keys. So the program drops it, and declares one like it for the new keys.
std::optional<std::string> predecessor_of(const detail::Declarations& program, const detail::TableDeclaration& table,
                                          const detail::RuleDeclaration& rule) {
  const detail::TableDeclaration& target = *program.tables.at(rule.target);
  if (!(target.was && target.was->new_key) && !(table.was && table.was->new_key)) return std::nullopt;
  std::vector<const detail::RuleDeclaration*> dropped, kept;
  for (const detail::RuleDeclaration& one : table.rules) {
    if (one.kind == rule.kind && (one.target == rule.target || one.target == origin_name_of(target)))
      (one.is_dropped ? dropped : kept).push_back(&one);
  }
  const bool is_replaced =
      dropped.size() == kept.size() && dropped.size() == 1 && dropped[0]->cascades == rule.cascades;
  return is_replaced ? std::optional(dropped[0]->name) : std::nullopt;
}

void add_constraints(const detail::Declarations& program, const detail::TableDeclaration& table,
                     std::vector<Constraint>& all) {
  const auto add = [&](const detail::TableDeclaration& written, bool by_removal, const std::string& name, bool is_index,
                       const std::optional<std::string>& predecessor = {}) {
    for (const std::string& one : {written.name, origin_name_of(written)}) {
      if (!one.empty())
        all.push_back({one, by_removal, table.name, origin_name_of(table), name, is_index, predecessor});
    }
  };
  for (const detail::IndexDeclaration& index : table.indexes) {
    if (index.is_unique && !index.is_dropped) add(table, false, index.name, true);
  }
  for (const detail::RuleDeclaration& rule : table.rules) {
    if (rule.is_dropped || rule.kind == detail::RuleKind::total) continue;
    const bool is_reference = rule.kind == detail::RuleKind::reference;
    const auto predecessor = is_reference ? predecessor_of(program, table, rule) : std::nullopt;
    add(table, false, rule.name, false, predecessor);
    if (is_reference) add(*program.tables.at(rule.target), true, rule.name, false, predecessor);
  }
}

}  // namespace

void add_constraint_notes(Shapes& shapes, const detail::Declarations& program) {
  ConstraintNotes notes{.holds_writes = true};
  for (const auto& [name, table] : program.tables) {
    if (!table->is_dropped && table->moves_to.empty()) add_constraints(program, *table, notes.constraints);
  }
  // The notes about the program and the run come next, and need their room more.
  if (!notes.constraints.empty() && shapes.size() + 2 < Commands::commands_max)
    shapes.emplace(constraint_notes_label, encode_value(notes));
}

DeclaredConstraints::DeclaredConstraints(const std::vector<const Shapes*>& members) {
  for (const Shapes* const shapes : members) {
    const auto recorded = shapes->find(constraint_notes_label);
    ConstraintNotes notes;
    if (recorded == shapes->end() || !decode_value(recorded->second, notes)) continue;
    for (const Constraint& constraint : notes.constraints) {
      std::vector<Declared>& known = by_table_[constraint.written];
      auto at = std::ranges::find(known, constraint, &Declared::constraint);
      if (at == known.end()) at = known.insert(at, {constraint, members.size(), members.size()});
      --at->lacking;
      if (notes.holds_writes) --at->not_holding;
    }
  }
}

std::span<const DeclaredConstraints::Declared> DeclaredConstraints::of(std::string_view table) const {
  const auto found = by_table_.find(table);
  return found == by_table_.end() ? std::span<const Declared>() : found->second;
}

}  // namespace flotilla::state

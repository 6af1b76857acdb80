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

void add_constraints(const detail::Declarations& program, const detail::TableDeclaration& table,
                     std::vector<Constraint>& all) {
  const auto add = [&](const detail::TableDeclaration& written, bool by_removal, const std::string& name,
                       bool is_index) {
    for (const std::string& one : {written.name, origin_name_of(written)}) {
      if (!one.empty()) all.push_back({one, by_removal, table.name, origin_name_of(table), name, is_index});
    }
  };
  for (const detail::IndexDeclaration& index : table.indexes) {
    if (index.is_unique && !index.is_dropped) add(table, false, index.name, true);
  }
  for (const detail::RuleDeclaration& rule : table.rules) {
    if (rule.is_dropped || rule.kind == detail::RuleKind::total) continue;
    add(table, false, rule.name, false);
    if (rule.kind == detail::RuleKind::reference) add(*program.tables.at(rule.target), true, rule.name, false);
  }
}

}  // namespace

void add_constraint_notes(Shapes& shapes, const detail::Declarations& program, bool holds_writes) {
  ConstraintNotes notes{holds_writes};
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
      if (at == known.end()) at = known.insert(at, {constraint, members.size()});
      if (notes.holds_writes) --at->others;
    }
  }
}

std::span<const DeclaredConstraints::Declared> DeclaredConstraints::of(std::string_view table) const {
  const auto found = by_table_.find(table);
  return found == by_table_.end() ? std::span<const Declared>() : found->second;
}

}  // namespace flotilla::state

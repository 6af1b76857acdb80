// Rewrites the statements on one table for which SQLite does not tell a virtual table enough to avoid a scan.
#include <algorithm>

#include <fmt/format.h>

#include "sql/typing/typer.hpp"

namespace flotilla::sql {
namespace {

/// Returns the only result of the SELECT if that is a plain call of one of the functions, or else nullptr.
const syntax::Expression* only_call(const syntax::Core& core, std::string_view functions) {
  if (core.columns.size() != 1 || !core.columns[0].expression) return nullptr;
  const syntax::Expression& call = core.columns[0].expression->bare();
  const bool is_plain = call.clauses && !call.clauses->filter && !call.clauses->window && !call.clauses->is_distinct;
  return is_plain && is_among(call.name, functions) ? &call : nullptr;
}

}  // namespace

std::string Typer::name_in_statement(const Source& source) {
  return in_sql_quotes(source.name, '"');
}

void Typer::count_without_scan(const syntax::Core& own, const Source& source) {
  const Expression* const count = only_call(own, "count");
  const Relation& relation = *source.relation;
  if (count == nullptr || !count->operands.empty() || own.where || !source.reference->arguments.empty() ||
      relation.may_be_dropped || (relation.kind != Relation::Kind::table && relation.kind != Relation::Kind::plain))
    return;
  rewrite_.remove(count->span);
  rewrite_.replace(count->token, fmt::format("flotilla_count({})", in_sql_quotes(source.reference->name, '\'')));
  rewrite_.remove({source.reference->span.first - 1, own.span.last});
}

/// SQLite reads only the first row for min() and max(), but asks for an order only if the column cannot be NULL.
void Typer::seek_extreme(const syntax::Core& own, const Scope& scope) {
  const Expression* const extreme = only_call(own, "min max");
  if (extreme == nullptr || extreme->operands.size() != 1) return;
  const Expression& argument = extreme->operands[0];
  const bool is_name = argument.kind == Expression::Kind::column && argument.span.last - argument.span.first <= 2;
  const Field* const field = is_name ? find_column(argument, scope) : nullptr;
  const Source& source = scope.sources[0];
  if (field == nullptr || !field->type.column->may_be_null() || !source.relation->is_in_path(field->type.column->cell))
    return;
  const std::string name = in_sql_quotes(field->name, '"');
  if (own.where) rewrite_.wrap(own.where->span, "(", ")");
  rewrite_.wrap({source.reference->span.first, own.span.last}, fmt::format("(SELECT {} FROM ", name),
                fmt::format(" {0} {1} IS NOT NULL ORDER BY {1} {2} LIMIT 1) AS {3}", own.where ? "AND" : "WHERE", name,
                            extreme->name == "min" ? "ASC" : "DESC", name_in_statement(source)));
}

/// SQLite offers no order with NULLS LAST to a virtual table. So the statement sorts by a hidden column first, which
/// says whether the value is NULL.
void Typer::order_nulls_by_index(const syntax::OrderTerm& term, Scope& scope) {
  if (!term.moved_nulls) return;
  const Field* const named = result_for(term.expression, scope.results, true);
  const Expression by_name{.kind = Expression::Kind::column, .name = named != nullptr ? named->name : ""};
  const Expression& sorted = named == nullptr               ? term.expression
                             : named->expression != nullptr ? *named->expression
                                                            : by_name;
  const Field* const field = sorted.kind == Expression::Kind::column ? find_column(sorted, scope) : nullptr;
  const Source& source = scope.sources[0];
  if (field == nullptr || !source.relation->is_in_path(field->type.column->cell)) return;
  rewrite_.remove(*term.moved_nulls);
  if (!field->type.column->may_be_null()) return;
  rewrite_.wrap(term.expression.span,
                fmt::format("{}.{} {}, ", name_in_statement(source), null_marker(field->type.column->cell),
                            term.is_descending ? "DESC" : "ASC"),
                "");
}

}  // namespace flotilla::sql

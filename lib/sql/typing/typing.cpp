// Resolves the names of a statement as SQLite does, and gives the columns of each SELECT their types.
#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/typing/typer.hpp"
#include "sql/values/notation.hpp"

namespace flotilla::sql {
namespace {

constexpr std::size_t result_columns_max = 2000;  // as in SQLite
constexpr int typing_runs_max = 16;
constexpr std::string_view packed_collation = ") COLLATE flotilla_packed";

bool is_same_type(const Type& one, const Type& other) {
  return one.kind == other.kind && one.spelling == other.spelling && one.scale == other.scale &&
         one.is_stored == other.is_stored && one.is_quoted == other.is_quoted && one.is_boolean == other.is_boolean;
}

/// Returns the type of a column of a compound SELECT.
Type type_of_parts(const std::vector<Type>& parts) {
  Type all = Type::of_any(parts);
  // SQLite may take the collation and the affinity of any part.
  const bool has_own = std::ranges::all_of(
      parts, [&](const Type& part) { return part.collation == Type::Collation::own && part.spelling == all.spelling; });
  all.collation = has_own ? Type::Collation::own : Type::Collation::other;
  all.has_affinity = std::ranges::any_of(parts, &Type::has_affinity);
  return all;
}

}  // namespace

TypedStatement with_types(std::string_view text, const TypingContext& context) {
  const std::vector<Token> tokens = tokens_of(text);
  const auto statement = syntax::parse(tokens);
  RecursiveTypes assumed;
  for (int run = 0; run < typing_runs_max; ++run) {
    if (auto typed = Typer(text, tokens, context, assumed).run(*statement)) return std::move(*typed);
  }
  refuse("the columns of a recursive table keep changing their types. Give them one with CAST");
}

std::optional<TypedStatement> Typer::run(const syntax::Select& statement) {
  const Fields results = select(statement, nullptr);
  if (!is_stable_) return std::nullopt;
  if (!mistake_.empty()) refuse(mistake_);
  TypedStatement typed{rewrite_.text(), {}, {}};
  for (const Field& result : results) {
    typed.types.push_back(result.type.name());
    typed.forms.push_back({result.is_packed, result.type.kind == Kind::decimal ? result.type.scale : -1});
  }
  typed.doubles = std::move(doubles_);
  for (const auto& [name, cell] : read_decimals_) typed.doubles.insert(cell);
  for (const auto& [name, notation] : notations_) typed.notations.push_back(notation);
  return typed;
}

void Typer::note(std::string mistake) {
  if (mistake_.empty()) mistake_ = std::move(mistake);
}

Typer::Fields Typer::select(const syntax::Select& whole, Scope* outer, Common* defined) {
  context_.check();
  if (++depth_ > syntax::height_max + syntax::nesting_max) refuse("the statement has too many levels of nesting");
  Scope with{outer};
  for (const syntax::CommonTable& table : whole.with) with.commons.push_back({&table});
  Fields results = whole.cores.size() == 1 ? core(whole.cores[0], whole.order, with) : compound(whole, with, defined);
  for (Field& result : whole.cores.size() == 1 ? std::span(results) : std::span<Field>()) {
    const bool is_compared = result.is_sorted || whole.cores[0].is_distinct;
    finish_result(result, depth_ == 1 && (!result.steps.empty() || !is_compared));
  }
  if (whole.cores.size() == 1 && !whole.cores[0].is_values) keep_names(results);
  for (const Expression& limit : whole.limits) value(limit, with);
  --depth_;
  return results;
}

Typer::Fields Typer::compound(const syntax::Select& whole, Scope& with, Common* defined) {
  std::vector<Fields> parts;
  for (const syntax::Core& own : whole.cores) {
    parts.push_back(core(own, {}, with));
    if (parts.back().size() != parts[0].size()) refuse("the parts of a compound SELECT differ in their columns");
    if (defined != nullptr && !defined->fields) defined->fields = parts[0];  // the later parts may refer to it
  }
  const bool removes_duplicates = std::ranges::any_of(whole.cores, &syntax::Core::removes_duplicates);
  Fields all = parts[0];
  for (std::size_t at = 0; at < all.size(); ++at) {
    std::vector<Type> types;
    const bool may_pack = std::ranges::all_of(
        parts, [at](const Fields& part) { return !part[at].steps.empty() || part[at].type.kind == Kind::null; });
    for (Fields& part : parts) {
      finish_result(part[at], may_pack);
      all[at].is_packed = all[at].is_packed || part[at].is_packed;
      types.push_back(part[at].type);
    }
    Type& type = all[at].type = type_of_parts(types);
    const bool compares = removes_duplicates || !whole.order.empty();
    if (compares && type.is_quoted && type.spelling.empty()) {
      for (const Fields& part : parts) {
        if (!part[at].type.is_quoted || part[at].expression == nullptr) continue;
        Operand operand{part[at].type, part[at].expression->span};
        unquote(operand, operand);
      }
      type.is_quoted = false;
    } else if (removes_duplicates && all[at].expression != nullptr && types[0].collation != Collation::chosen) {
      Operand first{type, all[at].expression->span};
      collate(first, false);
    }
    all[at].expression = nullptr;
  }
  for (const syntax::OrderTerm& term : whole.order) order_compound(term, parts, all);
  for (std::size_t at = 0; at < parts.size(); ++at) {
    if (!whole.cores[at].is_values) keep_names(parts[at]);
  }
  return all;
}

void Typer::order_compound(const syntax::OrderTerm& term, const std::vector<Fields>& parts, const Fields& all) {
  const bool has_collation = term.expression.kind == Expression::Kind::collate;
  const Expression& sorted = (has_collation ? term.expression.operands[0] : term.expression).bare();
  const auto is_spelled_alike = [&](const Field& field) {
    if (sorted.kind == Expression::Kind::column) {
      const Expression* const own = field.expression != nullptr ? &field.expression->bare() : nullptr;
      return own != nullptr && own->kind == sorted.kind ? own->name == sorted.name : field.name == sorted.name;
    }
    const auto tokens = [this](syntax::Span span) { return tokens_.subspan(span.first, span.last + 1 - span.first); };
    return field.expression != nullptr && std::ranges::equal(tokens(field.expression->bare().span), tokens(sorted.span),
                                                             {}, &Token::text, &Token::text);
  };
  for (Fields part : parts) {
    const Field* const named = result_for(sorted, part, true);
    const std::size_t at =
        named != nullptr ? named - part.data() : std::ranges::find_if(part, is_spelled_alike) - part.begin();
    if (at == part.size()) continue;
    // SQLite would look for the term among the results, which the rewrite may have changed.
    if (part[at].expression != nullptr && rewrite_.has_changed(part[at].expression->span)) {
      rewrite_.remove(sorted.span);
      rewrite_.replace(sorted.span.first, std::to_string(at + 1));
    }
    Operand operand{all[at].type, sorted.span};
    if (!has_collation) collate(operand, true);
    if (has_collation && all[at].is_packed) rewrite_.wrap(term.expression.span, "(", packed_collation);
    return;
  }
}

Typer::Fields Typer::core(const syntax::Core& own, std::span<const syntax::OrderTerm> order, Scope& with) {
  Scope scope{&with};
  std::vector<Join> joins;
  add_sources(own.from, scope, joins);
  for (Source& source : scope.sources) {
    if (source.fields.empty()) add_json_fields(source, scope);
  }
  for (const Join& join : joins) share_columns(join, scope);
  for (const syntax::Window& named : own.windows) window(named, scope);
  add_results(own, scope);
  for (const Join& join : joins) {
    if (join.reference->condition) require(*join.reference->condition, scope);
  }
  if (own.where) require(*own.where, scope);
  for (const Expression& term : own.group) sort_term(term, scope, false, true);
  if (own.having) value(*own.having, scope);
  for (const syntax::OrderTerm& term : order) sort_term(term.expression, scope, true, true);
  for (Field& result : scope.results) {
    if (result.expression == nullptr) continue;
    Operand operand{result.type, result.expression->span};
    if (own.is_distinct) collate(operand, false);
    result.type = operand.type;
  }
  if (scope.sources.size() == 1 && scope.sources[0].relation != nullptr && own.from[0].nested.empty() &&
      own.group.empty() && !own.having && own.windows.empty()) {
    for (const syntax::OrderTerm& term : order) order_nulls_by_index(term, scope);
    if (order.empty()) count_without_scan(own, scope.sources[0]), seek_extreme(own, scope);
  }
  return std::move(scope.results);
}

void Typer::add_sources(std::span<const syntax::TableReference> tables, Scope& scope, std::vector<Join>& joins) {
  const std::size_t left = scope.sources.size();
  for (const syntax::TableReference& table : tables) {
    const std::size_t right = scope.sources.size();
    Source source{table.alias ? detail::in_lowercase(tokens_[*table.alias].text) : table.name, {}, &table};
    if (!table.nested.empty()) {
      add_sources(table.nested, scope, joins);
      for (Source& inner : std::span(scope.sources).subspan(right)) inner.group_name = source.name;
    } else {
      const bool has_schema = tokens_[table.span.first + 1].is(".");
      if (auto derived = table.select ? select(*table.select, scope.outer)
                         : has_schema ? std::nullopt
                                      : common_fields(table.name, scope)) {
        for (const Field& field : *derived) source.fields.push_back({field.name, field.type.as_column()});
      } else if (const auto known = context_.relations.find(table.name); known != context_.relations.end()) {
        source.relation = known->second;
        Fields& fields = table_fields_[source.relation];
        for (const Column& own : std::span(source.relation->columns).subspan(fields.size())) {
          fields.push_back(
              {.name = detail::in_lowercase(own.name), .type = Type::of_column(own), .is_hidden = own.is_hidden});
          fields.back().type.relation = source.relation;
        }
        source.fields = fields;
      }
      constexpr std::size_t sources_max = 200;  // as in SQLite
      if (scope.sources.size() == sources_max) refuse("the statement joins too many tables");
      scope.sources.push_back(std::move(source));
    }
    joins.push_back({&table, left, right, scope.sources.size()});
  }
}

std::optional<Typer::Fields> Typer::common_fields(const std::string& name, Scope& scope) {
  Scope* with = &scope;
  const auto is_it = [&](const Common& one) { return one.table->name == name; };
  while (with != nullptr && std::ranges::none_of(with->commons, is_it)) with = with->outer;
  if (with == nullptr) return std::nullopt;
  Common& common = *std::ranges::find_if(with->commons, is_it);
  const syntax::CommonTable& table = *common.table;
  if (!std::exchange(common.is_begun, true)) {
    Fields fields = select(*table.select, with, &common);
    if (const auto assumed = assumed_.find(&table); assumed != assumed_.end()) {
      for (std::size_t at = 0; at < std::min(fields.size(), assumed->second.size()); ++at) {
        Type& type = assumed->second[at];
        Type wider = type_of_parts({type, fields[at].type});
        if (wider.scale > type.scale) wider.scale = -1;  // or each run would add places
        is_stable_ = is_stable_ && is_same_type(type, wider);
        fields[at].type = type = wider;
      }
    }
    common.fields = std::move(fields);
    common.is_complete = true;
  }
  if (!common.fields) refuse("circular reference: " + name);
  Fields fields = *common.fields;
  if (!common.is_complete) {
    std::vector<Type>& assumed = assumed_[&table];
    for (std::size_t at = 0; at < fields.size(); ++at) {
      if (at == assumed.size()) assumed.push_back(fields[at].type.computed());
      fields[at].type = assumed[at];
    }
  }
  for (std::size_t at = 0; at < std::min(fields.size(), table.columns.size()); ++at)
    fields[at].name = table.columns[at];
  return fields;
}

void Typer::add_json_fields(Source& source, Scope& scope) {
  std::vector<Operand> arguments;
  for (const Expression& argument : source.reference->arguments) arguments.push_back(value(argument, scope));
  const std::string& name = source.reference->name;
  if (!is_among(name, "json_each json_tree jsonb_each jsonb_tree")) return;
  const Type whole = arguments.empty()       ? Type()
                     : arguments.size() == 1 ? arguments[0].type
                                             : arguments[0].type.part(arguments[1].type.literal);
  const bool is_flat = name.ends_with("each");
  Type element = is_flat ? whole.element() : whole.any_part();
  if (name == "jsonb_each" && element.kind == Kind::json) element = element.any_part();  // it is no text there
  source.fields = {{"key", is_flat ? whole.element_key() : Type()},
                   {"value", element},
                   {"type", {Kind::text}},
                   {"atom", element},
                   {"id", {Kind::integer}},
                   {"parent", {Kind::integer}},
                   {"fullkey", {Kind::text}},
                   {"path", {Kind::text}}};
  for (Field& field : source.fields) field.type = field.type.as_column();
}

void Typer::share_columns(const Join& join, Scope& scope) {
  const auto find = [&](std::size_t first, std::size_t end, const std::string& name) -> Field* {
    for (Source& source : std::span(scope.sources).subspan(first, end - first)) {
      const auto found = std::ranges::find(source.fields, name, &Field::name);
      if (found != source.fields.end()) return &*found;
    }
    return nullptr;
  };
  std::vector<std::string> names = join.reference->shared_columns;
  for (std::size_t at = join.right; join.reference->is_natural && at < join.end; ++at) {
    for (const Field& field : scope.sources[at].fields) {
      if (!field.is_hidden) names.push_back(field.name);
    }
  }
  for (const std::string& name : names) {
    Field* const left = find(join.left, join.right, name);
    Field* const right = find(join.right, join.end, name);
    if (left == nullptr || right == nullptr) continue;
    right->is_shared = true;
    keep_double(left->type), keep_double(right->type);
    const Type& one = left->type;
    const Type& other = right->type;
    // The comparison has no text that could be rewritten.
    const auto has_other_spellings = [](const Type& type) {
      return type.is_quoted || type.is_unread || (type.is_time() && type.spelling != "date");
    };
    const bool is_compared_as_text = one.collation != Collation::own && !(one.is_number() && one.has_affinity) &&
                                     !(other.is_number() && other.has_affinity);
    if (is_compared_as_text && (has_other_spellings(one) || has_other_spellings(other)) &&
        one.spelling != other.spelling && !(one.kind == Kind::text && other.kind == Kind::moment) &&
        !(one.kind == Kind::moment && other.kind == Kind::text))
      note(fmt::format("cannot compare the columns {} by their spellings. Join them with ON instead", name));
    if (join.reference->keeps_right)
      left->joined = Type::of_any(std::array{left->joined.value_or(one), other}).as_column();
  }
}

void Typer::add_results(const syntax::Core& own, Scope& scope) {
  Fields results;
  for (const syntax::ResultColumn& result : own.columns) {
    if (result.expression) {
      const Expression* named = &result.expression->bare();
      while (named->kind == Expression::Kind::collate) named = &named->operands[0].bare();
      const std::string name = own.is_values ? fmt::format("column{}", results.size() + 1)
                               : named->kind == Expression::Kind::column
                                   ? named->name
                                   : detail::in_lowercase(rewrite_.source(result.expression->span));
      Operand operand = open(*result.expression, scope);
      if (depth_ > 1 || !operand.type.is_exact_decimal()) finish(operand);
      results.push_back({.name = result.name.value_or(name),
                         .type = operand.type,
                         .expression = &*result.expression,
                         .has_alias = result.name.has_value(),
                         .steps = std::move(operand.steps)});
    }
    for (const Source& source : result.expression ? std::span<const Source>() : scope.sources) {
      if (result.name && result.name != source.name && result.name != source.group_name) continue;
      for (const Field& field : source.fields) {
        if (!field.is_hidden && (result.name || !field.is_shared))
          results.push_back({field.name, field.joined.value_or(field.type), nullptr, true});
      }
    }
    if (results.size() > result_columns_max) refuse("too many columns in result set");
  }
  scope.results = std::move(results);
}

void Typer::finish_result(Field& result, bool may_pack) {
  if (result.steps.empty() && !(result.type.is_column && result.type.is_stored_decimal())) return;
  result.is_packed = may_pack;
  if (result.steps.empty()) {
    if (!may_pack) keep_double(result.type);
    if (result.expression != nullptr) read_decimals_.erase(&result.expression->bare());
    return;
  }
  Operand operand{result.type, result.expression->span, std::exchange(result.steps, {})};
  finish(operand, may_pack ? formula::packed : formula::exact);
  if (may_pack) rewrite_.wrap(operand.span, "(", packed_collation);
}

void Typer::keep_double(const Type& type) {
  if (type.is_column && type.is_stored_decimal()) doubles_.emplace(type.relation, type.column->cell);
}

/// An expression without an alias is named by its text, so a rewritten one gets its original text as an alias.
void Typer::keep_names(const Fields& results) {
  for (const Field& result : results) {
    if (result.has_alias || !rewrite_.has_changed(result.expression->span)) continue;
    const Expression& bare = result.expression->bare();
    const std::string_view name =
        bare.kind == Expression::Kind::column ? result.name : rewrite_.source(result.expression->span);
    rewrite_.wrap(result.expression->span, "", " AS " + in_sql_quotes(name, '"'));
  }
}

const Typer::Field* Typer::find_column(const Expression& name, const Scope& scope) {
  for (const Source& source : scope.sources) {
    if (!name.table.empty() && name.table != source.name && name.table != source.group_name) continue;
    const auto found = std::ranges::find(source.fields, name.name, &Field::name);
    if (found != source.fields.end()) return &*found;
  }
  return nullptr;
}

/// Returns the result that a term of ORDER BY or GROUP BY names by its position or its alias, or nullptr.
Typer::Field* Typer::result_for(const Expression& term, Fields& results, bool prefers_aliases) const {
  const Expression& bare = term.bare();
  if (std::size_t position = 0;
      bare.kind == Expression::Kind::literal && tokens_[bare.token].kind == Token::Kind::number)
    return detail::integer_of(tokens_[bare.token].text, position) && position - 1 < results.size()
               ? &results[position - 1]
               : nullptr;
  if (!prefers_aliases || bare.kind != Expression::Kind::column || !bare.table.empty()) return nullptr;
  const auto found =
      std::ranges::find_if(results, [&](const Field& one) { return one.has_alias && one.name == bare.name; });
  return found == results.end() ? nullptr : &*found;
}

Type Typer::sort_term(const Expression& term, Scope& scope, bool is_order, bool may_name_result) {
  Field* const named = may_name_result ? result_for(term, scope.results, is_order) : nullptr;
  // SQLite also finds a position or an alias within COLLATE, and a position after a plus.
  const Expression* inner = &term.bare();
  while (inner->kind == Expression::Kind::collate || (inner->kind == Expression::Kind::unary && inner->name == "+" &&
                                                      inner->operands[0].bare().kind != Expression::Kind::column))
    inner = &inner->operands[0].bare();
  if (Field* const meant = may_name_result ? result_for(*inner, scope.results, is_order) : nullptr) {
    meant->is_sorted = true;
    if (!meant->steps.empty() && term.bare().kind == Expression::Kind::collate)
      return rewrite_.wrap(term.span, "(", packed_collation), meant->type;
  }
  Operand operand = named != nullptr ? Operand{named->type, term.span} : open(term, scope);
  const bool packs = !operand.steps.empty() && operand.type.is_exact_decimal();
  finish(operand, formula::packed);
  if (packs) rewrite_.wrap(term.span, "(", packed_collation);
  collate(operand, is_order, named);
  return operand.type;
}

void Typer::window(const syntax::Window& own, Scope& scope) {
  for (const Expression& term : own.partition) sort_term(term, scope, false, false);
  Type order = scope.window_orders[own.base];
  for (const syntax::OrderTerm& term : own.order) order = sort_term(term.expression, scope, true, false);
  if (!own.name.empty()) scope.window_orders[own.name] = order;
  if (!own.has_range_offset) return;
  if (order.is_stored || order.is_quoted)
    note("RANGE with an offset is not exact for a decimal. Order the window by the column NAME_units");
  if (order.kind == Kind::notated || order.kind == Kind::moment)
    note("RANGE with an offset needs a number. Order the window by unixepoch(...), or by the column NAME_number");
}

}  // namespace flotilla::sql

#include "sql/typing/type.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "flotilla/detail/value_text.hpp"
#include "sql/values/notation.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

using TypeKind = Type::Kind;
using SharedPlace = std::shared_ptr<const JsonPlace>;

bool has_same_notation(const Type& one, const Type& other) {
  return one.kind == TypeKind::notated && other.kind == TypeKind::notated &&
         one.column->notation->name() == other.column->notation->name();
}

/// Requires: `first` is notated or a moment.
Type mix_of_notated(const Type& first, const Type& other) {
  Type mix = first.computed();
  if (first.spelling != other.spelling) mix.spelling.clear();
  if (has_same_notation(first, other)) return mix;
  if (first.is_time() && other.is_time()) {
    if (first.kind == TypeKind::moment || (other.kind == TypeKind::notated && other.column->kind == Column::Kind::time))
      mix.kind = other.kind, mix.column = other.column;
    return mix;
  }
  if (first.kind == TypeKind::notated && other.is_text() && other.literal &&
      first.column->notation->sort_key(*other.literal))
    return mix;
  if (first.is_time() && (other.is_text() || other.kind == TypeKind::unknown)) return {TypeKind::moment};
  return {other.is_text() ? TypeKind::text : TypeKind::unknown};
}

Type mix_of_numbers(const Type& one, const Type& other) {
  Type mix{std::max(one.kind, other.kind)};
  mix.scale = std::min(one.scale, other.scale) < 0 ? -1 : std::max(one.scale, other.scale);
  mix.is_stored = one.is_stored || other.is_stored;
  mix.is_boolean = one.is_boolean && other.is_boolean;
  mix.is_quoted = one.is_quoted || other.is_quoted;
  mix.is_unread = one.is_unread || other.is_unread;
  mix.tick = std::max(one.tick, other.tick);
  if (one.spelling == other.spelling) mix.spelling = one.spelling;
  return mix;
}

Type mix_of(const Type& one, const Type& other) {
  if (one.kind == TypeKind::null) return other;
  if (other.kind == TypeKind::null) return one;
  if (one.kind == TypeKind::opaque || other.kind == TypeKind::opaque) return {TypeKind::opaque};
  if (one.is_number() && other.is_number()) return mix_of_numbers(one, other);
  for (const auto& [first, second] : {std::pair(&one, &other), std::pair(&other, &one)}) {
    if (first->encoded && (second->encoded || (second->is_number() && !second->is_quoted)))
      return {.kind = second->encoded && first->kind == second->kind ? first->kind : TypeKind::unknown,
              .encoded = std::make_shared<const Type>(
                  mix_of(*first->encoded, second->encoded ? *second->encoded : *second).computed())};
    if (first->kind == TypeKind::notated || first->kind == TypeKind::moment) return mix_of_notated(*first, *second);
    if (first->is_quoted && (second->kind == TypeKind::unknown || second->constant == Type::Constant::short_number))
      return mix_of_numbers(*first, {TypeKind::integer});
    if (first->is_quoted) return {TypeKind::opaque};
    if (first->is_stored && second->kind == TypeKind::unknown) return mix_of_numbers(*first, {TypeKind::number});
    if (first->kind != TypeKind::json) continue;
    if (second->place == nullptr || second->place->type == first->place->type) return first->computed();
    const bool is_opaque = first->any_part().kind == TypeKind::opaque || second->any_part().kind == TypeKind::opaque;
    const bool is_same =
        first->place->type->shape() == second->place->type->shape() && first->spelling == second->spelling;
    return is_same ? first->computed() : Type{is_opaque ? TypeKind::opaque : TypeKind::text};
  }
  return {one.kind == other.kind ? one.kind : TypeKind::unknown};
}

/// Whether JSON has strings for values within the type that are no texts.
bool has_quoted_values(const TypeTree& type) {
  using enum encoding::Scalar::Kind;
  const encoding::Scalar scalar(type);
  if (scalar.kind() == none) return std::ranges::any_of(type.parts, has_quoted_values);
  return scalar.kind() == decimal || scalar.kind() == time || scalar.kind() == duration;
}

/// Returns a text that differs for types whose parts SQL must treat differently.
std::string signature_of(const TypeTree& type) {
  std::string text =
      fmt::format("{}:{}{},{},{}(", type.field, type.kind, type.number, type.scale.value_or(99), type.names.size());
  for (const TypeTree& part : type.parts) text += signature_of(part);
  return text + ')';
}

/// Returns the type of a part of the value at `outer`.
Type type_within(const SharedPlace& outer, const TypeTree& declared) {
  const encoding::Scalar scalar(declared);
  SharedPlace around = outer->type->has_fields() ? outer : outer->around;
  if (scalar.type().kind == "outer") {
    for (std::size_t left = scalar.type().count(); left > 0 && around; --left) around = around->around;
    return around ? Type{.kind = TypeKind::json, .place = around} : Type();
  }
  if (scalar.kind() == encoding::Scalar::Kind::none) {
    const JsonPlace place{{outer->type, &scalar.type()}, around};
    return {.kind = TypeKind::json,
            .place = std::make_shared<const JsonPlace>(place),
            .spelling = signature_of(scalar.type())};
  }
  Type type = Type::of_column(Column(json_part_name, declared)).computed();
  if (scalar.kind() == encoding::Scalar::Kind::time && type.kind != TypeKind::notated) return {TypeKind::opaque};
  if (scalar.kind() == encoding::Scalar::Kind::duration) {
    if (scalar.tick() == 0) return {TypeKind::opaque};
    type.is_quoted = true;
    type.tick = scalar.tick();
  } else if (type.kind == TypeKind::decimal) {
    type.is_quoted = true;
    type.spelling = fmt::format("{} places", type.scale);
  } else if (scalar.kind() == encoding::Scalar::Kind::time) {
    type.spelling += " in JSON";
  }
  type.is_unread =
      type.kind == TypeKind::blob || (scalar.kind() == encoding::Scalar::Kind::integer && scalar.bits() == 64);
  return type;
}

bool is_json_object(const TypeTree& map) {
  return !map.is_multi && (map.parts[0].kind == "text" || map.parts[0].is_integer());
}

/// Follows one step of a path, which is the name of a field or a position.
Type type_at_step(const Type& whole, std::string_view step, bool is_position) {
  if (whole.kind != TypeKind::json) return whole.any_part();
  const TypeTree& type = *whole.place->type;
  if (!type.has_fields()) return type.kind == "variant" && step == "0" ? Type{TypeKind::integer} : whole.element();
  std::size_t at = std::ranges::find(type.parts, step, &TypeTree::field) - type.parts.begin();
  if (is_position && !detail::integer_of(step, at)) return whole.any_part();
  return at < type.parts.size() ? type_within(whole.place, type.parts[at]) : Type();
}

}  // namespace

Type Type::of_column(const Column& column) {
  constexpr std::array kinds{Kind::integer, Kind::u64,     Kind::real,    Kind::decimal, Kind::notated, Kind::notated,
                             Kind::notated, Kind::notated, Kind::notated, Kind::blob,    Kind::text,    Kind::json};
  Type type{kinds.at(static_cast<std::size_t>(column.kind)), std::make_shared<const Column>(column)};
  type.is_column = true;
  type.has_affinity = type.kind != Kind::u64 && type.kind != Kind::blob;
  type.collation = column.notation ? Collation::own : Collation::other;
  if (column.notation) type.spelling = column.kind == Column::Kind::date ? "date" : column.notation->name();
  if (type.kind == Kind::integer || type.kind == Kind::u64 || type.kind == Kind::decimal) type.scale = column.scale;
  type.is_stored = type.kind == Kind::decimal;
  type.is_boolean = column.type.kind == "bool";
  if (type.kind == Kind::json) {
    type.place = std::make_shared<const JsonPlace>(JsonPlace{{type.column, &type.column->type}, nullptr});
    type.spelling = signature_of(column.type);
  }
  return type;
}

Type Type::of_any(std::span<const Type> choices) {
  // The typed choices come first, so that each literal is judged by their notation.
  Type any{Kind::null};
  for (const bool takes_texts : {false, true}) {
    for (const Type& choice : choices) {
      if ((choice.kind == Kind::text) == takes_texts) any = mix_of(any, choice);
    }
  }
  return any.computed();
}

Type::Constant Type::constant_of(std::string_view text) {
  if (text.starts_with('[')) return encoding::JsonView::parse(text) ? Constant::json_array : Constant::other;
  if (text.empty() || text[0] > '9') return Constant::other;
  if (const auto number = Number::of_text(text); number && number->is_short()) return Constant::short_number;
  const std::string_view bare = detail::trimmed(text);
  const bool is_number =
      Number::of_text(bare) ||
      (bare.find_first_not_of("+-0123456789.eE") == std::string_view::npos && encoding::floating_of_text(bare));
  return is_number ? Constant::long_number : Constant::other;
}

bool Type::is_time() const {
  return kind == Kind::moment ||
         (kind == Kind::notated && (column->kind == Column::Kind::date || column->kind == Column::Kind::time));
}

Type Type::computed() const {
  Type type = *this;
  type.relation = nullptr;
  type.is_column = type.has_affinity = false;
  type.collation = Collation::none;
  type.constant = Constant::no;
  type.literal.reset();
  return type;
}

Type Type::as_column() const {
  Type type = *this;
  if (collation != Collation::own) type.collation = Collation::other;
  return type;
}

std::string Type::name() const {
  if (is_boolean) return "boolean";
  if (tick != 0) return "any";
  if (kind == Kind::blob && is_unread) return "json";
  if (kind == Kind::decimal)
    return (scale < 0 ? "decimal" : fmt::format("decimal({})", scale)) + (is_quoted ? " string" : "");
  if (kind == Kind::notated) {
    constexpr std::array names{"enumeration", "date", "time", "uuid", "text"};
    return names.at(static_cast<std::size_t>(column->kind) - static_cast<std::size_t>(Column::Kind::enumeration));
  }
  if (kind == Kind::moment) return spelling.empty() ? "text" : spelling == "date" ? "date" : "time";
  constexpr std::array names{"any",  "any",  "integer", "unsigned", "number", "",     "real",
                             "real", "text", "",        "",         "json",   "blob", "any"};
  return names.at(static_cast<std::size_t>(kind));
}

Type Type::any_part() const {
  if (kind != Kind::json) return {kind == Kind::opaque ? kind : Kind::unknown};
  // A recursive type also holds the structures around it.
  const JsonPlace* whole = place.get();
  while (whole->around && signature_of(*whole->type).find(":outer") != std::string::npos) whole = whole->around.get();
  return {has_quoted_values(*whole->type) ? Kind::opaque : Kind::unknown};
}

Type Type::element() const {
  if (kind != Kind::json) return any_part();
  const TypeTree& type = *place->type;
  if (type.parts.empty() || type.has_fields() || type.kind == "variant") return any_part();
  if (type.kind != "map") return type_within(place, type.parts[0]);
  return is_json_object(type) ? type_within(place, type.parts[1]) : any_part();
}

Type Type::element_key() const {
  if (kind != Kind::json || place->type->kind != "map" || !is_json_object(*place->type)) return {};
  // The name in an object is a string, even if it stands for an integer.
  Type key = type_within(place, place->type->parts[0]);
  if (key.kind == Kind::integer || key.kind == Kind::u64)
    key.is_unread = false, key.is_quoted = true, key.spelling = "digits";
  return key.kind == Kind::blob ? Type() : key;
}

Type Type::part(std::optional<std::string_view> path) const {
  if (kind != Kind::json && !encoded) return any_part();
  if (!path) return element().kind == Kind::json ? any_part() : element();
  std::string_view rest = *path;
  if (!rest.starts_with('$') && rest.find_first_of(".[") == std::string_view::npos)
    return type_at_step(*this, rest, !rest.empty() && rest[0] <= '9');
  if (rest.starts_with('$')) rest.remove_prefix(1);
  Type type = computed();
  while (!rest.empty()) {
    const bool is_position = rest[0] == '[';
    const bool has_quotes = rest.starts_with(".\"");
    rest.remove_prefix(has_quotes ? 2 : is_position || rest[0] == '.' ? 1 : 0);
    const std::size_t size = std::min(rest.find_first_of(is_position ? "]" : has_quotes ? "\"" : ".["), rest.size());
    type = type_at_step(type, rest.substr(0, size), is_position);
    rest.remove_prefix(std::min(size + (is_position || has_quotes ? 1 : 0), rest.size()));
  }
  return type;
}

}  // namespace flotilla::sql

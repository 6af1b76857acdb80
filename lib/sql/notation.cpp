#include "sql/notation.hpp"

#include <array>

#include <fmt/format.h>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/model/folded.hpp"
#include "flotilla/model/uuid.hpp"

namespace flotilla::sql {
namespace {

constexpr std::string_view date_shape = "0000-00-00";

constexpr std::array<char, 256> shapes_with(std::string_view digits) {
  std::array<char, 256> shapes{};
  for (std::size_t byte = 0; byte < shapes.size(); ++byte) shapes[byte] = static_cast<char>(byte);
  for (const char digit : digits) shapes[static_cast<unsigned char>(digit)] = '0';
  return shapes;
}
constexpr auto decimal_shapes = shapes_with("0123456789");
constexpr auto hex_shapes = shapes_with("0123456789abcdef");

int order_of(const auto& left, const auto& right) {
  return left < right ? -1 : right < left ? 1 : 0;
}

}  // namespace

Notation::Notation(Column::Kind kind, TypeTree type) : kind_(kind), type_(std::move(type)), scalar_(type_) {
  std::uint64_t hash = detail::hash_of_name(type_.kind + type_.number);
  for (const auto& [number, name] : type_.names) hash = detail::hash_of_name(name, hash + number);
  name_ = fmt::format("type_{:x}", hash);
  if (kind == Column::Kind::uuid) shape_ = model::Uuid().text();
  if (kind == Column::Kind::time) write(0, shape_);
  if (kind == Column::Kind::time || kind == Column::Kind::date) shape_.replace(0, date_shape.size(), date_shape);
}

bool Notation::is_canonical(std::string_view text) const {
  if (text.size() != shape_.size() || text.empty()) return false;
  const auto& shapes = kind_ == Column::Kind::uuid ? hex_shapes : decimal_shapes;
  int differs = 0;
  for (std::size_t at = 0; at < text.size(); ++at) differs |= shapes[static_cast<unsigned char>(text[at])] ^ shape_[at];
  const auto is_within = [text](std::size_t at, int least, int most) {
    const int number = at < text.size() ? 10 * (text[at] - '0') + text[at + 1] - '0' : least;
    return number >= least && number <= most;
  };
  if (differs != 0 || kind_ == Column::Kind::uuid) return differs == 0;
  return is_within(5, 1, 12) && is_within(8, 1, is_within(5, 2, 2) ? 28 : 30) && is_within(11, 0, 23) &&
         is_within(14, 0, 59) && is_within(17, 0, 59);
}

std::string Notation::form() const {
  if (kind_ == Column::Kind::date) return "a date in quotes, such as '2026-12-18'";
  if (kind_ == Column::Kind::time) return "a date or a time in quotes, such as '2026-12-18 09:30:00' in UTC";
  if (kind_ == Column::Kind::uuid) return "a UUID in quotes, such as '123e4567-e89b-12d3-a456-426614174000'";
  if (kind_ == Column::Kind::folded) return "a text";
  std::string names;
  for (const auto& [number, name] : type_.names) {
    if (names.size() > 400) return names + ", ...";
    names += fmt::format("{}'{}'", names.empty() ? "one of " : ", ", name);
  }
  return names;
}

std::optional<Notation::Position> Notation::position_of(std::string_view text) const {
  const bool is_stored = text.starts_with(encoding::stored_prefix);
  if (is_stored || kind_ == Column::Kind::enumeration) {
    for (const auto& [number, name] : type_.names) {
      if (name == text) return Position{number};
    }
    const auto number = encoding::integer_of_text(text.substr(is_stored ? encoding::stored_prefix.size() : 0));
    return number ? std::optional(Position{*number}) : std::nullopt;
  }
  // A bare number is refused, because it may be in any unit, or be a date whose quotes were forgotten.
  if (text.find('-', 1) == std::string_view::npos) return std::nullopt;
  const auto time = encoding::time_of_text(text);
  if (!time) return std::nullopt;
  const encoding::Int128 ticks = (*time < 0 ? *time - (scalar_.tick() - 1) : *time) / scalar_.tick();
  const auto rest = static_cast<std::int64_t>(*time - ticks * scalar_.tick());
  if (kind_ == Column::Kind::time) return Position{ticks, rest};
  const auto date = encoding::date_of_time(*time);
  return date ? std::optional(Position{detail::Conversion<std::chrono::year_month_day>::to(*date), rest})
              : std::nullopt;
}

bool Notation::read_bytes(std::string_view text, std::string& bytes) const {
  if (kind_ == Column::Kind::folded) return bytes = detail::fold_case(text), true;
  const Result<model::Uuid> id = model::Uuid::parse(text);
  if (id) bytes.assign(id->bytes().begin(), id->bytes().end());
  return id.has_value();
}

std::optional<Bytes> Notation::sort_key(std::string_view text) const {
  if (text == other_text) return Bytes();
  if (Bytes bytes; kind_ > Column::Kind::time) return read_bytes(text, bytes) ? std::optional(bytes) : std::nullopt;
  const auto at = position_of(text);
  if (!at) return std::nullopt;
  return encode_key(
      std::tuple(static_cast<std::int64_t>(at->number >> 64), static_cast<std::uint64_t>(at->number), at->rest));
}

void Notation::refuse_text(std::string_view text) const {
  refuse(fmt::format(
      "cannot compare {} with a column that takes {}. To mix it with other texts, write COLLATE BINARY after its name",
      Datum::of_text(text).quoted(), form()));
}

int Notation::compare(std::string_view left, std::string_view right) const {
  // A sort compares each text many times, so texts in the canonical spelling are compared without parsing them.
  if (const int order = left.compare(right); order == 0 || (is_canonical(left) && is_canonical(right))) return order;
  if (kind_ == Column::Kind::folded) return detail::fold_case(left).compare(detail::fold_case(right));
  if (left == other_text || right == other_text) return left == other_text ? -1 : 1;
  const auto both = [&](const auto& read) {
    const auto first = read(left);
    const auto second = read(right);
    if (first && second) return std::pair(*first, *second);
    refuse_text(first ? right : left);
  };
  if (kind_ == Column::Kind::uuid) {
    const auto [first, second] = both(model::Uuid::parse);
    return order_of(first, second);
  }
  const auto [first, second] = both([this](std::string_view text) { return position_of(text); });
  return first.number == second.number ? order_of(first.rest, second.rest) : order_of(first.number, second.number);
}

int Notation::compare_leniently(std::string_view left, std::string_view right) const {
  if (const int order = left.compare(right); order == 0 || (is_canonical(left) && is_canonical(right))) return order;
  const auto first = sort_key(left);
  const auto second = sort_key(right);
  return first || second ? order_of(first, second) : left.compare(right);
}

}  // namespace flotilla::sql

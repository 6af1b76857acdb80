#include "sql/values/notation.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/value_text.hpp"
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

/// A UUID has letters in either case, and hyphens or none.
std::vector<std::string> beginnings_of_uuid(const model::Uuid& id, std::string_view known) {
  const std::string lowercase = detail::in_lowercase(known);
  std::vector<std::string> all;
  std::string form = id.text();
  for (int round = 0; round < 2; ++round, std::erase(form, '-')) {
    if (form.size() <= known.size() || !form.starts_with(lowercase)) continue;
    const char next = form[known.size()];
    if (!all.empty() && all[0].back() == next) continue;
    all.push_back(std::string(known) + next);
    if (next >= 'a') all.push_back(std::string(known) + static_cast<char>(next - 'a' + 'A'));
  }
  return all;
}

/// A time begins with white space or with its date, which is that of a neighboring day in some zones.
std::vector<std::string> beginnings_of_time(encoding::Int128 time) {
  constexpr std::int64_t day = std::chrono::nanoseconds(std::chrono::days(1)).count();
  std::vector<std::string> all{"\t", "\n", "\r", " ", std::string(encoding::stored_prefix)};
  for (const std::int64_t shift : {-day, std::int64_t{0}, day}) {
    const auto date = encoding::date_of_time(time + shift);
    if (!date) continue;
    const auto month = static_cast<unsigned>(date->month());
    const auto number = static_cast<unsigned>(date->day());
    for (int month_width = month < 10 ? 1 : 2; month_width <= 2; ++month_width) {
      for (int width = number < 10 ? 1 : 2; width <= 2; ++width)
        all.push_back(
            fmt::format("{:04}-{:0{}}-{:0{}}", static_cast<int>(date->year()), month, month_width, number, width));
    }
  }
  return all;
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

std::vector<std::string> Notation::beginnings_of(std::string_view value, std::string_view known) const {
  if (kind_ == Column::Kind::uuid) {
    const Result<model::Uuid> id = model::Uuid::parse(value);
    return id ? beginnings_of_uuid(*id, known) : std::vector<std::string>();
  }
  const auto position = known.empty() && has_few_spellings() ? position_of(value) : std::nullopt;
  if (!position) return {};
  if (kind_ != Column::Kind::enumeration) {
    const auto time = encoding::time_of_text(value);
    return time ? beginnings_of_time(*time) : std::vector<std::string>();
  }
  std::vector<std::string> all{std::string(encoding::stored_prefix)};
  for (const char first : std::string_view("+-0123456789")) all.emplace_back(1, first);
  for (const auto& [number, name] : type_.names) {
    if (number == position->number) all.push_back(name);
  }
  return all;
}

}  // namespace flotilla::sql

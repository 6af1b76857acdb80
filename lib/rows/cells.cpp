#include "rows/cells.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>

#include "encoding/text.hpp"
#include "encoding/typed_value.hpp"
#include "flotilla/value_text.hpp"

namespace flotilla::detail::rows {
namespace {

__extension__ using Nanoseconds = __int128;
constexpr std::int64_t billion = 1'000'000'000;
constexpr std::string_view decimal_digits = "0123456789";
constexpr std::string_view base64_begin = R"({"base64":")";
/// Precedes the number of a date or a time that has no exact form in ISO 8601.
constexpr std::string_view stored_mark = "stored:";

bool is_digits(std::string_view text) {
  return text.find_first_not_of(decimal_digits) == text.npos;
}

/// Returns 0 if a tick of a time or a duration is no whole number of nanoseconds.
std::int64_t tick_of(const TypeTree& type) {
  const std::string_view ratio = type.number;
  const Nanoseconds above = Nanoseconds{billion} * read_count(ratio.substr(0, ratio.find('/'))).value_or(0);
  const Nanoseconds below = read_count(ratio.substr(ratio.find('/') + 1)).value_or(0);
  return below > 0 && above % below == 0 && above / below <= INT64_MAX ? static_cast<std::int64_t>(above / below) : 0;
}

std::string iso_date(std::chrono::year_month_day date) {
  return fmt::format("{:04}-{:02}-{:02}", int{date.year()}, unsigned{date.month()}, unsigned{date.day()});
}

std::optional<std::string> iso_moment(const TypeTree& type, const Json& value) {
  using namespace std::chrono;
  if (!value.is_number_integer() || (value.is_number_unsigned() && value.get<std::uint64_t>() > INT64_MAX))
    return std::nullopt;
  const auto number = value.get<std::int64_t>();
  if (type.kind == "date") {
    const std::string text = fmt::format("{:04}-{:02}-{:02}", number / 10'000, number / 100 % 100, number % 100);
    return read_time(text) ? std::optional(text) : std::nullopt;
  }
  constexpr Nanoseconds day = Nanoseconds{86'400} * billion;
  constexpr sys_days first = year(0) / 1 / 1;
  const Nanoseconds since = Nanoseconds{number} * tick_of(type) - first.time_since_epoch().count() * day;
  if (tick_of(type) == 0 || since < 0 || since / day >= (sys_days(year(10'000) / 1 / 1) - first).count())
    return std::nullopt;
  std::string text = iso_date(first + days(static_cast<int>(since / day)));
  if (tick_of(type) % day == 0) return text;
  const auto second = static_cast<int>(since % day / billion);
  std::string fraction = fmt::format(".{:09}", static_cast<int>(since % billion));
  fraction.resize(fraction.find_last_not_of(".0") + 1);
  return fmt::format("{}T{:02}:{:02}:{:02}{}Z", text, second / 3600, second / 60 % 60, second % 60, fraction);
}

Json json_in(std::string_view text) {
  auto document = encoding::Document::from_json(text, encoding::arguments_depth_max);
  if (!document) throw Misfit("must be JSON. In the cell, {}", document.error().message());
  if (document->repeats_field()) throw Misfit("has a field twice");
  return std::move(document->root());
}

/// Returns the digits of a whole number that may have separators between its thousands; nullopt if it is none.
std::optional<std::string> without_groups(std::string_view text, char decimal) {
  const std::array<std::string_view, 8> separators{
      decimal == ',' ? "." : ",", " ", "'", "_", "\u00a0", "\u202f", "\u2009", "\u2019"};
  std::string digits(text.substr(0, text.find_first_not_of(decimal_digits)));
  if (digits.size() < text.size() && (digits.empty() || digits.size() > 3 || digits[0] == '0')) return std::nullopt;
  for (text.remove_prefix(digits.size()); !text.empty(); text.remove_prefix(3)) {
    const auto separator =
        std::ranges::find_if(separators, [&](std::string_view one) { return text.starts_with(one); });
    if (separator == separators.end()) return std::nullopt;
    text.remove_prefix(separator->size());
    if (text.size() < 3 || !is_digits(text.substr(0, 3))) return std::nullopt;
    digits += text.substr(0, 3);
  }
  return digits;
}

/// Puts a date such as "1 Feb 2026" or "February 1, 2026" into the order of ISO 8601.
std::optional<std::string> with_month_number(std::string_view text) {
  constexpr std::array<std::string_view, 12> months{"january",   "february", "march",    "april",
                                                    "may",       "june",     "july",     "august",
                                                    "september", "october",  "november", "december"};
  constexpr std::string_view separators = " ,.-/";
  std::array<std::string, 3> parts;
  for (std::string& part : parts) {
    text.remove_prefix(std::min(text.find_first_not_of(separators), text.size()));
    part = in_lowercase(text.substr(0, text.find_first_of(separators)));
    text.remove_prefix(part.size());
  }
  if (!is_digits(parts[0])) std::swap(parts[0], parts[1]);
  const auto month = std::ranges::find_if(months, [&](std::string_view name) { return name.starts_with(parts[1]); });
  if (parts[1].size() < 3 || month == months.end()) return std::nullopt;
  return fmt::format("{}-{}-{}{}", parts[2], month - months.begin() + 1, parts[0], text);
}

}  // namespace

bool needs_apostrophe(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of('\''), text.size()));
  if (text.size() > 1 && text[0] == '-' && is_digits(text.substr(1))) return false;
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  constexpr std::array beginnings{"=", "+", "-", "@", "\t", "\r", "\n", "\uff1d", "\uff0b", "\uff0d", "\uff20"};
  return std::ranges::any_of(beginnings, [&](const char* one) { return text.starts_with(one); });
}

std::optional<Bytes> bytes_in_cell(std::string_view cell) {
  if (!cell.starts_with(base64_begin) || !cell.substr(base64_begin.size()).ends_with("\"}")) return std::nullopt;
  return encoding::base64_decode(cell.substr(base64_begin.size(), cell.size() - base64_begin.size() - 2));
}

std::string cell_of_bytes(std::string_view bytes, bool is_marked) {
  const bool is_plain =
      is_utf8(bytes) && bytes.find('\0') == bytes.npos && !bytes_in_cell(bytes) && !(is_marked && bytes.empty());
  return is_plain ? std::string(bytes) : fmt::format(R"({}{}"}})", base64_begin, encoding::base64(bytes));
}

std::string cell_of(const TypeTree& type, const Json& value) {
  if (value.is_null()) return {};
  if (value.is_string()) return cell_of_bytes(value.get_ref<const std::string&>(), type.kind == "optional");
  const TypeTree& inner = without_optional(type);
  if (inner.kind != "date" && inner.kind != "time") return value.dump();
  return iso_moment(inner, value).value_or(std::string(stored_mark) + value.dump());
}

bool is_odd_moment(const TypeTree& type, const Json& value) {
  return value.is_number_integer() && cell_of(type, value).starts_with(stored_mark);
}

char CellReader::decimal_mark(std::string_view digits, bool is_whole) {
  const std::size_t last = digits.find_last_of(".,");
  if (decimal_ != '\0' || last == digits.npos) return decimal_ != '\0' ? decimal_ : '.';
  const char mark = digits[last];
  if (digits.find(mark) < last) return decimal_ = mark == '.' ? ',' : '.';
  const bool may_group = digits.size() == last + 4 && last >= 1 && last <= 3 && digits[0] != '0';
  if (may_group && (is_whole || mark != '.' || !expects_point_))
    throw Misfit("may have a decimal mark or a separator of thousands. Add --decimal . or --decimal ,");
  return decimal_ = mark;
}

Json CellReader::read_number(std::string_view text, bool is_whole) {
  if (std::int64_t plain = 0; is_whole && integer_of(text, plain)) return plain;
  // Accountants write (250) or 250-.
  const bool has_brackets = text.starts_with('(') && text.ends_with(')');
  if (const std::size_t begin = has_brackets ? 1 : 0;
      (has_brackets || text.ends_with('-')) && text.find_first_of(decimal_digits) == begin)
    return read_number(fmt::format("-{}", text.substr(begin, text.size() - 1 - begin)), is_whole);
  const std::size_t minus = text.starts_with("\u2212") ? 3 : text.starts_with('-') ? 1 : 0;
  text.remove_prefix(text.starts_with('+') ? 1 : minus);
  if (const std::string word = in_lowercase(text); !is_whole && (word == "nan" || word == "inf" || word == "infinity"))
    return json_in(encoding::json(bytes_of_non_finite(word == "nan" ? std::nan("")
                                                      : minus > 0   ? -HUGE_VAL
                                                                    : HUGE_VAL)));
  const std::string_view digits = text.substr(0, text.find_first_of("eE"));
  const std::string_view exponent = text.substr(digits.size());
  const char mark = decimal_mark(digits, is_whole);
  const std::string_view fraction = digits.substr(std::min(digits.find(mark), digits.size() - 1) + 1);
  auto whole = without_groups(digits.substr(0, digits.find(mark)), mark);
  if (!whole || !is_digits(fraction) || whole->size() + fraction.size() == 0)
    throw Misfit("must be a number such as {}, without a unit", is_whole ? "1234" : fmt::format("1234{}5", mark));
  if (is_whole && !exponent.empty())
    throw Misfit("has an exponent, so a spreadsheet may have rounded it. Save all its digits");
  if (is_whole && fraction.find_first_not_of('0') != fraction.npos) throw Misfit("must be a whole number");
  whole->erase(0, whole->find_first_not_of('0'));
  const std::string rest = is_whole ? "" : fmt::format(".{}0{}", fraction, exponent);
  Json number =
      Json::parse(fmt::format("{}{}{}", minus > 0 ? "-" : "", whole->empty() ? "0" : *whole, rest), nullptr, false);
  if (!number.is_number()) throw Misfit("must be a number in the range of its type");
  return number;
}

std::string CellReader::in_iso_order(std::string_view text) const {
  if (text.size() == 8 && is_digits(text))
    return fmt::format("{}-{}-{}", text.substr(0, 4), text.substr(4, 2), text.substr(6));
  std::array<std::string_view, 3> parts;
  std::string_view rest = text;
  for (std::string_view& part : parts) {
    if (&part != parts.data() && rest.find_first_of("./-") == 0) rest.remove_prefix(1);
    part = rest.substr(0, rest.find_first_not_of(decimal_digits));
    if (part.empty()) return with_month_number(text).value_or(std::string(text));
    rest.remove_prefix(part.size());
  }
  if (parts[0].size() != 4) {
    if (parts[2].size() != 4) throw Misfit("needs all four digits of its year");
    // Nobody puts the month first between dots.
    if (dates_.empty() && text[parts[0].size()] != '.')
      throw Misfit("may begin with the day or the month. Add --dates dmy or --dates mdy");
    parts = dates_ == "mdy" ? std::array{parts[2], parts[0], parts[1]} : std::array{parts[2], parts[1], parts[0]};
  }
  return fmt::format("{}-{}-{}{}", parts[0], parts[1], parts[2], rest);
}

Json CellReader::read_moment(const TypeTree& type, std::string_view text) const {
  if (text.starts_with(stored_mark)) return json_in(text.substr(stored_mark.size()));
  const bool is_date = type.kind == "date";
  const auto moment = read_time(!is_date && is_digits(text) ? std::string(text) : in_iso_order(text));
  if (!moment) throw Misfit("must be {}", is_date ? "a date such as 2026-12-18" : moment.error().message());
  const Nanoseconds since = Nanoseconds{billion} * moment->second.time_since_epoch().count() + moment->fraction.count();
  const std::int64_t tick = is_date ? 86'400 * billion : tick_of(type);
  if (tick != 0 && type.parts[0].kind == "f") return static_cast<double>(static_cast<long double>(since) / tick);
  if (tick == 0 || since % tick != 0) throw Misfit("is more precise than its type, which would lose a part of it");
  if (since / tick != static_cast<std::int64_t>(since / tick)) throw Misfit("is beyond the range of its type");
  if (!is_date) return static_cast<std::int64_t>(since / tick);
  return Conversion<std::chrono::year_month_day>::to(std::chrono::floor<std::chrono::days>(moment->second));
}

Json CellReader::read(const TypeTree& type, std::string_view cell) {
  const std::string_view text = trimmed(cell);
  if (type.kind == "optional") {
    constexpr std::array<std::string_view, 4> nothing{"", "null", "NULL", "\\N"};
    return std::ranges::count(nothing, text) > 0 ? Json() : read(type.parts[0], text);
  }
  if (text.empty() && (type.kind == "list" || type.kind == "set" || type.kind == "map")) return Json::array();
  if (text.empty()) throw Misfit("is empty, but the field is not optional");
  if (text.starts_with('{')) return json_in(text);
  if (type.is_integer() || type.kind == "f") return read_number(text, type.is_integer());
  if (type.kind == "date" || type.kind == "time") return read_moment(type, text);
  const auto or_misfit = [](const auto& value) {
    return value ? Json(*value) : throw Misfit("must be {}", value.error().message());
  };
  if (type.kind == "bool") return or_misfit(read_truth(text));
  if (type.kind != "duration") return json_in(text);
  const std::chrono::nanoseconds tick(tick_of(type));
  std::string units(text);
  if (std::ranges::count(units, ':') == 2)
    units.replace(units.find(':'), 1, "h").replace(units.rfind(':'), 1, "m") += 's';
  const bool is_number = is_digits(units.substr(units.size() - 1)) && units.find(':') == std::string::npos;
  return tick.count() == 0 || is_number ? read(type.parts[0], text) : or_misfit(read_duration(units, tick, tick));
}

}  // namespace flotilla::detail::rows

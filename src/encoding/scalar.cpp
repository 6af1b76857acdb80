#include "encoding/scalar.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <limits>

#include <fmt/compile.h>

#include "encoding/value.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/uuid.hpp"

namespace flotilla::encoding {
namespace {

using StoredDate = detail::Conversion<std::chrono::year_month_day>;

/// Converts a unit in seconds, such as "1/1000", to nanoseconds. Returns 0 if the result is not a whole number of 64 bits.
std::int64_t tick_of_ratio(std::string_view ratio) {
  const Int128 numerator = second_nanoseconds * integer_of_text(ratio.substr(0, ratio.find('/'))).value_or(0);
  const Int128 denominator = integer_of_text(ratio.substr(ratio.find('/') + 1)).value_or(0);
  return numerator > 0 && denominator > 0 && numerator % denominator == 0 && numerator / denominator <= INT64_MAX
             ? static_cast<std::int64_t>(numerator / denominator)
             : 0;
}

void append_integer(Int128 number, std::string& out) {
  if (number < 0) out += '-';
  const fmt::format_int digits(static_cast<std::uint64_t>(number < 0 ? -number : number));
  out.append(digits.data(), digits.size());
}

}  // namespace

std::optional<Int128> integer_of_text(std::string_view digits) {
  if (std::int64_t number = 0; detail::integer_of(digits, number)) return number;
  if (std::uint64_t number = 0; detail::integer_of(digits, number)) return number;
  return std::nullopt;
}

std::optional<double> floating_of_text(std::string_view text) {
#ifdef __cpp_lib_to_chars
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc() && end == text.data() + text.size() && std::isfinite(number)) return number;
#endif
  std::string_view rest = text;
  const double sign = take_prefix(rest, "-") ? -1 : 1;
  const std::string word = detail::in_lowercase(rest);
  if (word == "nan") return std::numeric_limits<double>::quiet_NaN();
  if (word == "inf" || word == "infinity") return sign * HUGE_VAL;
  if (word.find_first_not_of("0123456789.e+-") != std::string::npos) return std::nullopt;
  const Json parsed = Json::parse(text, nullptr, false);  // unlike strtod(), it ignores the locale
  return parsed.is_number() ? std::optional(std::copysign(parsed.get<double>(), sign)) : std::nullopt;
}

void append_floating(double number, std::size_t bits, std::string& out) {
  if (!std::isfinite(number)) return void(out += std::isnan(number) ? "NaN" : number < 0 ? "-Infinity" : "Infinity");
  if (number == 0 && std::signbit(number))
    return void(out += "-0.0");  // parsers take -0 for an integer, which has no sign
  std::array<char, 32> buffer{};
  const auto shortest = [&buffer](auto value) {
    return std::string_view(buffer.data(), fmt::format_to(buffer.data(), FMT_COMPILE("{}"), value));
  };
  if (bits == 32 && std::abs(number) <= double{std::numeric_limits<float>::max()}) {
    // Parsers round to a double first, so the shortest text of a float can be read back as the neighboring float.
    const std::string_view text = shortest(static_cast<float>(number));
    if (static_cast<float>(floating_of_text(text).value_or(0)) == static_cast<float>(number)) return void(out += text);
  }
  out += shortest(number);
}

Scalar::Scalar(const detail::TypeTree& type) : type_(&type) {
  for (; std::string_view(type_->kind) == "optional"; is_optional_ = true) type_ = type_->parts.data();
  const std::string_view kind = type_->kind;
  const detail::TypeTree& number = type_->parts.size() == 1 ? type_->parts[0] : *type_;
  const std::string_view stored = number.kind;
  if (kind == "text" || kind == "bytes") kind_ = Kind::text;
  if (kind == "bool") kind_ = Kind::boolean;
  is_floating_ = stored == "f";
  if (!is_floating_ && stored != "i" && stored != "u") return;
  bits_ = number.count();
  largest_ = UINT64_MAX >> (64 - bits_ + (stored == "i" ? 1 : 0));
  least_ = stored == "i" ? -static_cast<std::int64_t>(largest_) - 1 : 0;
  if (&number == type_) {
    kind_ = is_floating_           ? Kind::floating
            : number.scale         ? Kind::decimal
            : number.names.empty() ? Kind::integer
                                   : Kind::enumeration;
  } else if (kind == "time" || kind == "duration") {
    kind_ = kind == "time" ? Kind::time : Kind::duration;
    tick_ = tick_of_ratio(type_->number);
  } else if (kind == "date") {
    kind_ = Kind::date;
    tick_ = day_nanoseconds;
  } else if (kind == "array" && type_->count() == 16 && largest_ == UINT8_MAX && number.names.empty()) {
    kind_ = Kind::uuid;
  }
}

std::string Scalar::expectation() const {
  switch (kind_) {
    case Kind::none: return "must be JSON";
    case Kind::text: return "must be text";
    case Kind::boolean: return "must be true or false";
    case Kind::integer: return fmt::format("must be an integer from {} to {}", least_, largest_);
    case Kind::decimal: return detail::read_decimal({}, type_->scale.value_or(0)).error().message();
    case Kind::floating: return "must be a number";
    case Kind::date: return "must be a date that exists, such as 2026-12-18";
    case Kind::time: return "must be " + detail::read_time({}).error().message();
    case Kind::duration: return "must be a duration such as PT1M30S, 0:01:30 or 90s, without months or years";
    case Kind::uuid: return model::Uuid::parse({}).error().message();
    case Kind::enumeration: break;
  }
  std::string names;
  for (const auto& [number, name] : type_->names) {
    if (names.size() > 200) return names + ", ...";
    names.append(names.empty() ? "must be one of " : ", ").append(name);
  }
  return names;
}

bool Scalar::has_meaning(Int128 number) const {
  if (kind_ == Kind::date)
    return number >= -327'670'000 && number < 327'680'000 && StoredDate::from(static_cast<std::int32_t>(number)).ok();
  return kind_ != Kind::enumeration || has_unknown_name(number) ||
         type_->names.contains(static_cast<std::int64_t>(number));
}

/// The compiler tells the names of enumerators only from -16 to 255. The digits of any other one stand for its name.
bool Scalar::has_unknown_name(Int128 number) const {
  return (number < -16 || number > 255) && !type_->names.contains(static_cast<std::int64_t>(number));
}

Result<void> Scalar::put_integer(Int128 number, ValueWriter& out) const {
  if (number < least_ || number > largest_)
    return tick_ != 0 ? fail(Errc::invalid_argument, "is beyond the range of its type") : mismatch();
  number < 0 ? out.integer(static_cast<std::int64_t>(number)) : out.natural(static_cast<std::uint64_t>(number));
  return {};
}

/// Writes the MessagePack bytes itself, because ValueWriter would encode 1.0 as the integer 1. All releases have kept the two apart in
/// arguments, and those bytes must not change.
Result<void> Scalar::put_floating(double number, ValueWriter& out) const {
  if (!std::isfinite(number)) return out.number(number), Result<void>();
  constexpr double rounds_to_infinity = 0x1.ffffffp127;
  const bool fits_float = std::abs(number) < rounds_to_infinity;
  if (bits_ == 32 && !fits_float) return fail(Errc::invalid_argument, "is too large for a number of 32 bits");
  const bool is_small = fits_float && double{static_cast<float>(number)} == number;
  std::uint64_t bits =
      is_small ? std::bit_cast<std::uint32_t>(static_cast<float>(number)) : std::bit_cast<std::uint64_t>(number);
  const std::size_t size = is_small ? sizeof(float) : sizeof(double);
  std::array<char, 1 + sizeof(double)> bytes{is_small ? '\xca' : '\xcb'};
  for (std::size_t at = size; at > 0; --at, bits >>= 8) bytes[at] = static_cast<char>(bits);
  return out.encoded({bytes.data(), 1 + size}), Result<void>();
}

Result<void> Scalar::read_stored(std::string_view digits, ValueWriter& out) const {
  if (is_floating_) {
    const auto number = floating_of_text(digits);
    return number ? put_floating(*number, out) : mismatch();
  }
  const auto number = integer_of_text(digits);
  return number ? put_integer(*number, out) : mismatch();
}

double Scalar::ticks_in(Int128 nanoseconds) const {
  return static_cast<double>(static_cast<long double>(nanoseconds) / static_cast<long double>(tick_));
}

Result<void> Scalar::read_nanoseconds(Int128 nanoseconds, ValueWriter& out) const {
  if (tick_ == 0)
    return fail(Errc::invalid_argument, "must be stored:N, because its unit is no whole number of nanoseconds");
  if (is_floating_) return put_floating(ticks_in(nanoseconds), out);
  const auto small = static_cast<std::int64_t>(nanoseconds);  // 64 bits divide faster than 128
  const Int128 ticks = small == nanoseconds ? small / tick_ : nanoseconds / tick_;
  if (ticks * tick_ != nanoseconds)
    return fail(Errc::invalid_argument, "is more precise than its type, which would lose a part of it");
  if (kind_ != Kind::date) return put_integer(ticks, out);
  const auto date = date_of_time(nanoseconds);
  return date ? put_integer(StoredDate::to(*date), out) : mismatch();
}

Result<void> Scalar::read(std::string_view text, ValueWriter& out) const {
  if (kind_ == Kind::none) return mismatch();
  if (kind_ == Kind::text) return out.text(text), Result<void>();
  if (kind_ == Kind::uuid) return model::Uuid::parse(text).map([&](const model::Uuid& id) { detail::encode(out, id); });
  if (kind_ == Kind::boolean) {
    const bool is_true = text == "true" || text == "1" || text == "t" || text == "True";
    const bool is_usual = is_true || text == "false" || text == "0" || text == "f" || text == "False";
    const Result<bool> value = is_usual ? is_true : detail::read_truth(text);
    return value ? (out.boolean(*value), Result<void>()) : mismatch();
  }
  if (kind_ == Kind::integer || kind_ == Kind::floating || take_prefix(text, stored_prefix))
    return read_stored(text, out);
  if (kind_ == Kind::decimal)
    return detail::read_decimal(text, type_->scale.value_or(0)).and_then([&](std::int64_t units) {
      return put_integer(units, out);
    });
  if (kind_ == Kind::enumeration) {
    for (const auto& [number, name] : type_->names) {
      if (name == text) return put_integer(number, out);
    }
    const std::optional<Int128> number = integer_of_text(text);
    return number && has_unknown_name(*number) ? put_integer(*number, out) : mismatch();
  }
  const auto nanoseconds = kind_ == Kind::duration ? duration_of_text(text) : time_of_text(text);
  return nanoseconds ? read_nanoseconds(*nanoseconds, out) : mismatch();
}

Result<std::int64_t> Scalar::number_of(std::string_view text) const {
  ValueWriter out;
  if (const auto done = read(text, out); !done) return fail(done.error());
  std::int64_t number = 0;
  return decode_value(out.take(), number) ? Result<std::int64_t>(number) : mismatch();
}

bool Scalar::write_nanoseconds(Int128 nanoseconds, std::string& out, Form form) const {
  constexpr Int128 longest = Int128{INT64_MAX} * 3600 * second_nanoseconds;
  if (tick_ == 0 || nanoseconds > longest || nanoseconds < -longest) return false;
  if (kind_ == Kind::duration)
    return (form == Form::clock ? append_clock_duration : append_iso_duration)(nanoseconds, out), true;
  const auto date = date_of_time(nanoseconds);
  if (!date) return false;
  append_date(*date, out);
  unsigned places = form == Form::sortable ? 9 : 0;
  for (std::int64_t rest = tick_; !is_floating_ && places > 0 && rest % 10 == 0; rest /= 10) --places;
  if (is_floating_ || tick_ % day_nanoseconds != 0) append_time_of_day(nanoseconds, places, out);
  return true;
}

void Scalar::write_number(Int128 number, std::string& out, Form form) const {
  const auto small = static_cast<std::int64_t>(number);
  if (kind_ == Kind::integer || kind_ == Kind::floating) return append_integer(number, out);
  if (kind_ == Kind::decimal) return void(out += detail::decimal_text(small, type_->scale.value_or(0)));
  if (kind_ == Kind::enumeration) {
    if (const auto name = type_->names.find(small); name != type_->names.end()) return void(out += name->second);
    if (has_unknown_name(number)) return append_integer(number, out);
  } else if (kind_ == Kind::date) {
    if (number > 0 && number < 100'000'000 && has_meaning(number))
      return append_date(StoredDate::from(static_cast<std::int32_t>(number)), out);
  } else if (write_nanoseconds(number * tick_, out, form)) {
    return;
  }
  append_integer(number, out += stored_prefix);
}

void Scalar::write_floating(double number, std::string& out, Form form) const {
  if (kind_ == Kind::floating) return append_floating(number, bits_, out);
  const long double exact = std::round(static_cast<long double>(number) * static_cast<long double>(tick_));
  const Int128 nanoseconds = std::abs(exact) < 0x1p100L ? static_cast<Int128>(exact) : 0;
  if (nanoseconds == 0 || ticks_in(nanoseconds) != number || !write_nanoseconds(nanoseconds, out, form))
    append_floating(number, bits_, out += stored_prefix);
}

bool Scalar::write(ValueReader& in, std::string& out, Form form) const {
  if (kind_ == Kind::none) return false;
  if (std::string_view text; kind_ == Kind::text) return in.text(text) && (out += text, true);
  if (model::Uuid id; kind_ == Kind::uuid) return detail::decode(in, id) && (out += id.text(), true);
  if (bool value = false; kind_ == Kind::boolean)
    return in.boolean(value) && (out += form == Form::clock ? (value ? "1" : "0") : (value ? "true" : "false"), true);
  if (std::int64_t number = 0; in.integer(number)) return write_number(number, out, form), true;
  if (std::uint64_t number = 0; in.natural(number)) return write_number(number, out, form), true;
  double number = 0;
  return is_floating_ && in.number(number) && (write_floating(number, out, form), true);
}

}  // namespace flotilla::encoding

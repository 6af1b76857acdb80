// The functions of SQL through which times, durations, enumerations and UUIDs are compared by their values.
#include <algorithm>

#include <fmt/format.h>

#include "encoding/time_text.hpp"
#include "sql/sqlite/callbacks.hpp"
#include "sql/typing/functions.hpp"
#include "sql/values/notation.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

const Notation& notation_named(sqlite3_context* context, sqlite3_value* name) {
  return *session_of(context).collations.find(datum_of(name).bytes)->second;
}

/// Takes the name of a notation and a value.
void give_sort_key(sqlite3_context* to, Arguments arguments) {
  const Notation& notation = notation_named(to, arguments[0]);
  const Datum value = datum_of(arguments[1]);
  if (value.type == Datum::Type::null) return;
  const std::string text = value.is_number() ? value.quoted() : std::string(value.bytes);
  const auto key = notation.sort_key(text);
  key ? sqlite3_result_blob64(to, key->data(), key->size(), SQLITE_TRANSIENT) : notation.refuse_text(text);
}

/// Replaces a text that a notation would refuse by one that equals none of its values.
void give_value_or_other(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[1]);
  if (value.type == Datum::Type::null) return;
  give_text(to, notation_named(to, arguments[0]).sort_key(value.bytes) ? value.bytes : Notation::other_text);
}

/// Spells a time as datetime() does, with all the places that it needs. Any other text stays as it is, so a prefix
/// such as '2026-01' still sorts before the times that begin with it.
std::string normal_time(std::string_view text) {
  const auto time = text.find('-', 1) == std::string_view::npos ? std::nullopt : encoding::time_of_text(text);
  const auto date = time ? encoding::date_of_time(*time) : std::nullopt;
  if (!date) return std::string(text);
  std::string normal;
  encoding::append_date(*date, normal);
  const std::size_t separator = normal.size();
  encoding::append_time_of_day(*time, 0, normal);
  normal[separator] = ' ';
  normal.pop_back();
  return normal;
}

void give_normal_time(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  value.type == Datum::Type::text ? give_text(to, normal_time(value.bytes)) : sqlite3_result_value(to, arguments[0]);
}

/// SQLite's functions read fewer spellings than a comparison does, and would give NULL for the others.
void give_time_for_sqlite(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  const std::string normal = normal_time(value.bytes);
  if (normal == value.bytes) return sqlite3_result_value(to, arguments[0]);
  // The modifier 'utc' shifts only a time without a zone.
  const bool has_zone =
      value.bytes.find_first_of("zZuUgG+") != std::string_view::npos || std::ranges::count(value.bytes, '-') > 2;
  give_text(to, has_zone ? normal + 'Z' : normal);
}

int compare_time_texts(std::string_view left, std::string_view right) {
  return normal_time(left).compare(normal_time(right));
}

/// SQLite keeps milliseconds, and some versions round 59.9996 up to the next minute, or even the next day.
void give_within_second(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  const std::size_t point = value.type == Datum::Type::text ? value.bytes.find(".999") : std::string_view::npos;
  if (point == std::string_view::npos) return sqlite3_result_value(to, arguments[0]);
  const std::size_t end = std::min(value.bytes.find_first_not_of("0123456789", point + 1), value.bytes.size());
  give_text(to, std::string(value.bytes.substr(0, point + 4)).append(value.bytes.substr(end)));
}

/// Takes the nanoseconds in a unit and a duration as JSON has it, and returns the count of that unit.
void give_duration_count(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[1]);
  if (value.type != Datum::Type::text) return sqlite3_result_value(to, arguments[1]);
  const auto length = encoding::duration_of_text(value.bytes);
  if (!length)
    refuse(
        fmt::format("cannot compare a duration with {}: it takes a number, or a text such as 'PT90S'", value.quoted()));
  const std::int64_t tick = sqlite3_value_int64(arguments[0]);
  const Int128 count = *length / tick;
  if (count * tick == *length && count >= INT64_MIN && count <= INT64_MAX)
    return sqlite3_result_int64(to, static_cast<std::int64_t>(count));
  sqlite3_result_double(to, (Number::of_integer(*length) / Number::of_integer(tick)).to_double());
}

/// SQLite would answer a wrong modifier with NULL.
void give_checked_modifier(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  if (value.type == Datum::Type::text && !formats_time(session_of(to), "%J", value.bytes))
    refuse(modifier_mistake(value.bytes));
  sqlite3_result_value(to, arguments[0]);
}

/// Takes a message and a value, and refuses with that message if the value is a text that is not a number.
void give_only_number(sqlite3_context* to, Arguments arguments) {
  if (sqlite3_value_numeric_type(arguments[1]) == SQLITE_TEXT) refuse(std::string(datum_of(arguments[0]).bytes));
  sqlite3_result_value(to, arguments[1]);
}

}  // namespace

bool formats_time(Session& session, std::string_view format, std::string_view modifier) {
  if (!session.time_probe) {
    // Some modifiers need a bare number, and a long shift stays within the calendar only if it starts at its other end.
    constexpr const char* text =
        "SELECT coalesce(strftime(?1, 2451545, ?2), strftime(?1, '0000-01-01', ?2), strftime(?1, '9999-01-01', ?2))";
    sqlite3_stmt* made = nullptr;
    require_ok(sqlite3_prepare_v2(session.connection, text, -1, &made, nullptr));
    session.time_probe.reset(made, sqlite3_finalize);
  }
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> probe(session.time_probe.get(), sqlite3_reset);
  require_ok(sqlite3_bind_text64(probe.get(), 1, format.data(), format.size(), SQLITE_TRANSIENT, SQLITE_UTF8));
  require_ok(sqlite3_bind_text64(probe.get(), 2, modifier.data(), modifier.size(), SQLITE_TRANSIENT, SQLITE_UTF8));
  if (const int code = sqlite3_step(probe.get()); code != SQLITE_ROW) require_ok(code);
  return sqlite3_column_type(probe.get(), 0) != SQLITE_NULL;
}

std::string modifier_mistake(std::string_view text) {
  return fmt::format(
      "{} is no modifier of a time in this SQLite. Write one such as '-7 days', '+3 hours' or 'start of month'",
      Datum::of_text(text).quoted());
}

void add_text_functions(sqlite3* connection, Session& session) {
  add_function<give_sort_key>(connection, session, "flotilla_sort_key", 2);
  add_function<give_value_or_other>(connection, session, "flotilla_value_or_other", 2);
  add_function<give_normal_time>(connection, session, "flotilla_time", 1);
  add_function<give_time_for_sqlite>(connection, session, "flotilla_time_for_sqlite", 1);
  add_function<give_within_second>(connection, session, "flotilla_within_second", 1);
  add_function<give_duration_count>(connection, session, "flotilla_duration", 2);
  add_function<give_checked_modifier>(connection, session, "flotilla_modifier", 1);
  add_function<give_only_number>(connection, session, "flotilla_only_number", 2);
  add_plain_collation<compare_time_texts>(connection, session, "flotilla_time");
}

}  // namespace flotilla::sql

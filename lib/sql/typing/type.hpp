// What is known about the values of an expression.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "sql/scans/relation.hpp"

namespace flotilla::sql {

/// The name of Type::column for a value within JSON.
inline constexpr const char* json_part_name = "the value";

/// The declared type of a part of a JSON column.
struct JsonPlace {
  std::shared_ptr<const TypeTree> type;
  std::shared_ptr<const JsonPlace> around;  ///< the innermost structure or tuple that holds it
};

struct Type {
  /// The order matters: the numbers stand together, and a mix of two has the later kind.
  enum class Kind : std::uint8_t {
    unknown,
    null,
    integer,
    u64,       ///< an integer, or a text from 2^63 on
    number,    ///< an integer, a decimal or a double, which only its value tells
    decimal,   ///< see number.hpp
    quotient,  ///< the double that is nearest to a fraction
    real,
    text,
    notated,  ///< a text in the notation of `column`
    moment,   ///< a text that is compared as a time if it is one, such as the result of datetime()
    json,
    blob,
    opaque  ///< some part of JSON in which a string may stand for a number or a time
  };
  /// The collation that SQLite would take from the expression.
  enum class Collation : std::uint8_t {
    none,
    own,     ///< that of its notation
    other,   ///< that of another column
    chosen,  ///< the statement has COLLATE
    added    ///< the rewrite has COLLATE inside it, which takes precedence over any column
  };
  /// What is known about a literal or a parameter.
  enum class Constant : std::uint8_t { no, other, short_number, long_number, json_array };

  static Type of_column(const Column& column);
  /// For an expression whose value is one of the choices, such as CASE.
  static Type of_any(std::span<const Type> choices);
  /// Returns the kind of constant that a text is.
  static Constant constant_of(std::string_view text);

  bool is_number() const { return kind >= Kind::integer && kind <= Kind::real; }
  bool is_text() const { return kind >= Kind::text && kind <= Kind::json; }
  bool is_stored_decimal() const { return kind == Kind::decimal && is_stored; }
  /// Whether a result must have all its digits or be refused. Any other decimal may come from a double, as a parameter does.
  bool is_exact_decimal() const { return kind == Kind::decimal && (is_stored || scale >= 0); }
  bool is_time() const;
  /// Returns the type without the traits that any function or operator loses.
  Type computed() const;
  /// Returns the type that the column of a subquery has for this expression.
  Type as_column() const;
  /// The name in a result.
  std::string name() const;

  // For a JSON value. These return the type that ->> gives.
  /// `path` is nullopt if it is not a literal.
  Type part(std::optional<std::string_view> path) const;
  Type element() const;
  Type element_key() const;
  Type any_part() const;

  Kind kind = Kind::unknown;
  std::shared_ptr<const Column> column = {};  ///< set for `notated`, and if `is_column` is
  std::shared_ptr<const JsonPlace> place = {};
  const Relation* relation = nullptr;  ///< set if `is_column` is
  bool is_column = false;              ///< it is a column of a table, also through subqueries
  bool has_affinity = false;           ///< SQLite converts what it is compared with
  Collation collation = Collation::none;
  /// If two expressions have the same spelling, their equal values are equal texts. It is empty for a mix of spellings.
  std::string spelling = {};
  int scale = -1;          ///< the places of a decimal; -1 if they are not known
  bool is_stored = false;  ///< it comes from a stored decimal, so a result must be exact or refused
  bool is_boolean = false;
  bool is_quoted = false;  ///< a decimal or a duration that may still be a string of JSON
  bool is_unread = false;  ///< an integer that JSON has as a string from 2^53 on, or a blob that it has in base64
  std::int64_t tick = 0;   ///< the nanoseconds in the unit of a quoted duration
  /// For the result of ->, the type that ->> would give, if that is a number or a time which JSON may have in quotes.
  std::shared_ptr<const Type> encoded = {};
  Constant constant = Constant::no;
  std::optional<std::string> literal = {};
};

}  // namespace flotilla::sql

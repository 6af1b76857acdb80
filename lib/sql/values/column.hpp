// How one stored value appears in SQL.
//
// Numbers, enumerations, dates and times are handled as ranks. A rank is the unsigned integer that encodes the value in
// a key, so ranks sort as the values do. For example, the i8 values -128, 0 and 127 have the ranks 0, 128 and 255. The
// values of all other kinds are handled as bytes.
#pragma once

#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/type_tree.hpp"
#include "flotilla/sql.hpp"

namespace flotilla::sql {

using detail::TypeTree;
class Notation;

/// A value of SQL that does not own its bytes.
struct Datum {
  enum class Type : std::uint8_t { null, integer, real, text, blob };

  Type type = Type::null;
  std::int64_t integer = 0;
  double real = 0;
  std::string_view bytes = {};

  static Datum of_integer(std::int64_t number) { return {Type::integer, number}; }
  static Datum of_real(double number) { return {Type::real, 0, number}; }
  static Datum of_text(std::string_view text) { return {Type::text, 0, 0, text}; }

  Value copy() const;
  bool is_number() const { return type == Type::integer || type == Type::real; }
  /// As an error shows it.
  std::string quoted() const;
};

/// A decoded part of a key or a row.
struct Cell {
  bool is_null = true;
  bool is_encoded = false;  ///< `bytes` are still encoded; bytes_of() turns them into JSON
  std::uint64_t rank = 0;   ///< the value, if its column has ranks
  std::string_view bytes;   ///< the value otherwise
  std::string storage;      ///< owns `bytes`, unless they point into the stored pair
};

/// Where an SQL value lies among the values that a column can have. For example, 2.5 lies above the rank of the integer
/// 2.
struct Place {
  std::uint64_t rank = 0;  ///< the rank of the value itself, or of a neighbor
  int side = 0;            ///< -1, 0 or 1 if the value is below, at or above that rank
};

struct Column {
  /// The order matters: the numbers come first, and then the other kinds that have a rank.
  enum class Kind : std::uint8_t {
    integer,
    u64,
    real,
    decimal,
    enumeration,
    date,
    time,
    uuid,
    folded,
    blob,
    text,
    json
  };

  /// A type with fields becomes a JSON column, unless is_one_value() is true for it.
  Column(std::string its_name, const TypeTree& declared);
  static bool is_one_value(const TypeTree& type);

  bool is_number() const { return kind <= Kind::decimal; }
  /// NaN is NULL, too.
  bool may_be_null() const { return is_optional || kind == Kind::real; }
  bool has_rank() const { return kind <= Kind::time; }
  /// Returns the hidden column with the stored integer, if this one shows something else.
  std::optional<Column> stored_number() const;
  std::string_view affinity() const;
  std::string type_name() const;
  /// Describes the values that the column accepts, to complete a message such as "it takes ...".
  std::string form() const;

  std::int64_t integer_of(std::uint64_t rank) const { return static_cast<std::int64_t>(rank - zero); }
  /// Whether the stored type has this integer.
  bool holds(std::int64_t integer) const {
    const std::uint64_t rank = static_cast<std::uint64_t>(integer) + zero;
    return rank <= rank_max && (integer >= 0 || rank < zero);
  }
  std::uint64_t rank_of(double number) const;
  double real_of(std::uint64_t rank) const;
  /// Requires: the column has no rank.
  std::string_view bytes_of(Cell& of) const;
  /// Throws if SQL has no exact value for the cell.
  Datum show(Cell& of, std::string& storage) const;
  /// These two convert an SQL value, and return nullopt or false if form() does not allow it. place_of() is for columns
  /// with a rank, and read_bytes() for the others.
  std::optional<Place> place_of(const Datum& value) const;
  bool read_bytes(const Datum& value, std::string& bytes) const;

  std::string name;
  TypeTree type;  ///< without `optional`
  Kind kind = Kind::json;
  bool is_optional = false;
  bool is_hidden = false;
  std::size_t cell = 0;    ///< its position among the cells of a relation
  std::size_t width = 0;   ///< its bytes in a key; 0 if they vary
  std::uint64_t zero = 0;  ///< the rank of the integer 0
  std::uint64_t rank_max = 0;
  int scale = 0;                             ///< the digits of a decimal after its point
  std::shared_ptr<const Notation> notation;  ///< set if it is shown as a text, but not compared as one
};

inline constexpr const char* large_integer_form =
    "an integer, or from 2^63 on 20 digits in quotes, such as '09223372036854775808'";

/// Returns nullopt if the decimal has more than 15 significant digits.
std::optional<double> real_of_units(std::int64_t units, int scale);

/// Throws model::Rejected with invalid_argument.
[[noreturn]] void refuse(const std::string& why);
[[noreturn]] void refuse_long_value(std::string_view column);

}  // namespace flotilla::sql

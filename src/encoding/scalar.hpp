// The one reader and the one writer for the text of each type that has no parts (docs/values.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "encoding/time_text.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"

namespace flotilla::encoding {

/// Precedes a stored number that has no other text, such as that of the 31st of February.
inline constexpr std::string_view stored_prefix = "stored:";

/// Converts between the text and the encoded value of one type.
///
/// The message of an error continues a sentence about the value, such as "must be a date such as 2026-12-18".
class Scalar {
 public:
  /// `none` stands for a type that is no scalar, such as a list or a structure. Any array of 16 bytes counts as a `uuid`.
  enum class Kind : std::uint8_t {
    none,
    text,
    boolean,
    integer,
    enumeration,
    decimal,
    floating,
    date,
    time,
    duration,
    uuid
  };
  enum class Form : std::uint8_t {
    usual,
    sortable,  ///< a time has all the places of its unit
    clock,     ///< a duration is HH:MM:SS, and a boolean is 0 or 1
  };

  /// For an optional, the object describes the value inside. `type` must outlive it.
  explicit Scalar(const detail::TypeTree& type);

  Kind kind() const { return kind_; }
  bool is_optional() const { return is_optional_; }
  /// Returns the type without any optional around it.
  const detail::TypeTree& type() const { return *type_; }
  /// The nanoseconds in a unit of a date, a time or a duration; 0 if that is not a whole number.
  std::int64_t tick() const { return tick_; }
  /// Whether it is stored as a floating-point number.
  bool is_floating() const { return is_floating_; }
  /// The width of the stored number; 0 if the value is not stored as numbers.
  std::size_t bits() const { return bits_; }

  /// Encodes the value of a text. After an error, nothing is written.
  [[nodiscard]] Result<void> read(std::string_view text, ValueWriter& out) const;
  /// Encodes a value from the digits of its stored number. This checks only its range.
  [[nodiscard]] Result<void> read_stored(std::string_view digits, ValueWriter& out) const;
  /// Encodes a duration, or a date or a time that is given in nanoseconds since 1970.
  [[nodiscard]] Result<void> read_nanoseconds(Int128 nanoseconds, ValueWriter& out) const;
  /// Appends the text of the next value. Returns false if the value is of another type, or is an empty optional.
  bool write(ValueReader& in, std::string& out, Form form = Form::usual) const;

  // For the kinds that are stored as integers:
  [[nodiscard]] Result<std::int64_t> number_of(std::string_view text) const;
  void write_number(Int128 number, std::string& out, Form form = Form::usual) const;
  /// False for a date that does not exist, and for a number of an enumeration that is known to have no name.
  bool has_meaning(Int128 number) const;
  /// Says what a value must be.
  std::string expectation() const;

 private:
  tl::unexpected<Error> mismatch() const { return fail(Errc::invalid_argument, expectation()); }
  bool has_unknown_name(Int128 number) const;
  Result<void> put_integer(Int128 number, ValueWriter& out) const;
  Result<void> put_floating(double number, ValueWriter& out) const;
  double ticks_in(Int128 nanoseconds) const;
  bool write_nanoseconds(Int128 nanoseconds, std::string& out, Form form) const;
  void write_floating(double number, std::string& out, Form form) const;

  const detail::TypeTree* type_;
  Kind kind_ = Kind::none;
  bool is_optional_ = false;
  bool is_floating_ = false;
  std::size_t bits_ = 0;
  std::int64_t tick_ = 0;
  std::int64_t least_ = 0;
  std::uint64_t largest_ = 0;
};

/// Reads the digits of an integer from -2^63 to 2^64 - 1.
std::optional<Int128> integer_of_text(std::string_view digits);
/// Reads a number as JSON has it, or NaN or an infinity.
std::optional<double> floating_of_text(std::string_view text);
/// Appends the shortest text that gives the same number again, or else NaN, Infinity or -Infinity.
void append_floating(double number, std::size_t bits, std::string& out);

}  // namespace flotilla::encoding

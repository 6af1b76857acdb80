// A UUID (RFC 9562), for keys, fields, arguments and results.
//
// It is stored and sorted as a std::array of its 16 bytes. JSON, files and the command line have its text; see docs/values.md.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"

namespace flotilla::model {

class Uuid {
 public:
  using Octets = std::array<std::uint8_t, 16>;

  /// All bytes are zero.
  constexpr Uuid() = default;
  constexpr explicit Uuid(const Octets& bytes) : bytes_(bytes) {}
  /// Takes either case, with all four hyphens or none. Error: invalid_argument.
  [[nodiscard]] static Result<Uuid> parse(std::string_view text);

  constexpr const Octets& bytes() const { return bytes_; }
  /// Such as "123e4567-e89b-12d3-a456-426614174000".
  std::string text() const;

  friend constexpr bool operator==(const Uuid&, const Uuid&) = default;
  friend constexpr std::strong_ordering operator<=>(const Uuid& left, const Uuid& right) {
    return left.bytes_ <=> right.bytes_;
  }

 private:
  Octets bytes_{};
};

}  // namespace flotilla::model

template <>
struct flotilla::detail::Conversion<flotilla::model::Uuid> {
  static model::Uuid::Octets to(const model::Uuid& id) { return id.bytes(); }
  static model::Uuid from(const model::Uuid::Octets& bytes) { return model::Uuid(bytes); }
  static std::string flotilla_note() { return "uuid"; }
};

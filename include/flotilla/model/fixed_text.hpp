// The type of the field names that model/edits.hpp takes.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

namespace flotilla::model {

/// A string literal as the argument of a template, such as the name in `model::added<"kicks">`.
template <std::size_t Length>
struct FixedText {
  // NOLINTNEXTLINE(*-avoid-c-arrays, *-explicit-constructor, *-explicit-conversions): it takes a string literal
  constexpr FixedText(const char (&literal)[Length + 1]) : FixedText(std::string_view(literal, Length), {}) {}
  constexpr FixedText(std::string_view first, std::string_view second) {
    for (std::size_t at = 0; at < Length; ++at) letters[at] = at < first.size() ? first[at] : second[at - first.size()];
  }
  constexpr std::string_view view() const { return {letters.data(), Length}; }

  std::array<char, Length + 1> letters{};
};
template <std::size_t Size>
FixedText(const char (&)[Size]) -> FixedText<Size - 1>;  // NOLINT(*-avoid-c-arrays)

}  // namespace flotilla::model

// Numbers and patterns, as Redis reads and writes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace flotilla::redis {

/// The name of a command and its arguments.
using Words = std::vector<std::string_view>;

/// Reads a decimal number as Redis writes it: no spaces, no plus sign, no leading zeros.
std::optional<std::int64_t> integer_of(std::string_view text);
/// Reads a number that may have a fraction or be infinite. nullopt: the text is no number.
std::optional<double> number_of(std::string_view text);
/// 17 significant digits, as in scores.
std::string text_of(double value);
/// Digits after the point without trailing zeros, as in coordinates.
std::string plain_text_of(double value);

std::string lower(std::string_view text);
std::string upper(std::string_view text);
/// Returns the words between single spaces.
std::vector<std::string_view> split(std::string_view text);
/// Compares without regard to case. `word` is in capitals.
bool is(std::string_view text, std::string_view word);

/// Matches texts with patterns such as "user:*", "h?llo" or "h[a-e^x]llo". One match can take as many steps as the product
/// of both sizes. So all matches for a command or message share one Matcher, which has a limited number of steps.
class Matcher {
 public:
  explicit Matcher(std::uint64_t steps = std::uint64_t{1} << 24) : allowed_(steps) {}

  /// Returns nullopt if the steps do not suffice.
  std::optional<bool> try_match(std::string_view pattern, std::string_view text, bool any_case = false);
  /// Throws LimitReached if the steps do not suffice.
  bool matches(std::string_view pattern, std::string_view text, bool any_case = false);
  /// Makes sure that so many steps are left, whatever earlier matches have used.
  void reserve(std::uint64_t steps);
  std::uint64_t steps() const { return steps_; }

 private:
  std::uint64_t steps_ = 0;
  std::uint64_t allowed_;
};

/// Eight bytes whose order is that of the numbers.
std::string sortable(std::uint64_t value);
std::uint64_t unsortable(std::string_view bytes);
std::string sortable(double value);
double score_of(std::string_view bytes);
/// A number of up to eight bytes, the lowest first.
std::string little_endian(std::uint64_t value, std::size_t size);
std::uint64_t from_little_endian(std::string_view bytes);

}  // namespace flotilla::redis

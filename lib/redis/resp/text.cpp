#include "redis/resp/text.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "redis/resp/limit.hpp"

namespace flotilla::redis {
namespace {

// Nothing here may depend on the locale of the process, because all members must come to the same results.

char small(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// Whether `c` is in the set that `pattern` begins with, after its '['. Removes the set from `pattern`.
bool in_set(std::string_view& pattern, char c, bool any_case) {
  const bool negated = pattern.starts_with('^');
  if (negated) pattern.remove_prefix(1);
  const auto fold = [any_case](char one) { return any_case ? small(one) : one; };
  const auto byte = [&fold](char one) { return static_cast<unsigned char>(fold(one)); };
  bool found = false;
  while (!pattern.empty() && pattern[0] != ']') {
    if (pattern[0] == '\\' && pattern.size() >= 2) {
      pattern.remove_prefix(1);
      found = found || pattern[0] == c;
      pattern.remove_prefix(1);
    } else if (pattern.size() >= 3 && pattern[1] == '-') {
      const auto [low, high] = std::minmax({byte(pattern[0]), byte(pattern[2])});
      found = found || (byte(c) >= low && byte(c) <= high);
      pattern.remove_prefix(3);
    } else {
      found = found || fold(pattern[0]) == fold(c);
      pattern.remove_prefix(1);
    }
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return found != negated;
}

}  // namespace

std::optional<std::int64_t> integer_of(std::string_view text) {
  const std::string_view digits = text.starts_with('-') ? text.substr(1) : text;
  if (digits.empty() || (digits[0] == '0' && text != "0")) return std::nullopt;
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<double> number_of(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (text.empty() || error != std::errc() || end != text.data() + text.size() || std::isnan(value))
    return std::nullopt;
  return value;
}

std::string text_of(double value) {
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  if (value == std::floor(value) && std::abs(value) < 1e17) return fmt::format("{}", static_cast<std::int64_t>(value));
  return fmt::format("{:.17g}", value);
}

std::string plain_text_of(double value) {
  char digits[330];  // the largest number has 309 before the point
  std::string text(digits, std::to_chars(digits, digits + sizeof(digits), value, std::chars_format::fixed, 17).ptr);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::string lower(std::string_view text) {
  std::string copy(text);
  std::transform(copy.begin(), copy.end(), copy.begin(), small);
  return copy;
}

std::string upper(std::string_view text) {
  std::string copy(text);
  for (char& c : copy) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return copy;
}

std::vector<std::string_view> split(std::string_view text) {
  std::vector<std::string_view> words;
  for (std::size_t at = 0; at < text.size(); at += words.back().size() + 1) {
    words.push_back(text.substr(at, text.find(' ', at) - at));
  }
  return words;
}

bool is(std::string_view text, std::string_view word) {
  return text.size() == word.size() && std::equal(text.begin(), text.end(), word.begin(),
                                                  [](char one, char other) { return small(one) == small(other); });
}

/// After a '*', the rest is tried at each place. Only the newest '*' has to be tried again, so the time is bounded by the
/// product of both sizes.
std::optional<bool> Matcher::try_match(std::string_view pattern, std::string_view text, bool any_case) {
  std::optional<std::string_view> star;  // the pattern after the newest '*'
  std::string_view after_star;           // the text that it was last tried with
  for (;;) {
    if (++steps_ > allowed_) return std::nullopt;
    if (!pattern.empty() && pattern[0] == '*') {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      star = pattern;
      after_star = text;
      continue;
    }
    if (text.empty() && pattern.empty()) return true;
    if (!text.empty() && !pattern.empty()) {
      std::string_view rest = pattern.substr(1);
      bool same = pattern[0] == '?';
      if (pattern[0] == '[') {
        std::string_view affordable = rest.substr(0, allowed_ - steps_);
        const std::size_t before = affordable.size();
        same = in_set(affordable, text[0], any_case);
        rest.remove_prefix(before - affordable.size());
        steps_ += pattern.size() - rest.size();
        if (steps_ > allowed_) return std::nullopt;
      } else if (!same) {
        const bool quoted = pattern[0] == '\\' && !rest.empty();
        const char wanted = quoted ? rest[0] : pattern[0];
        if (quoted) rest.remove_prefix(1);
        same = any_case ? small(wanted) == small(text[0]) : wanted == text[0];
      }
      if (same) {
        pattern = rest;
        text.remove_prefix(1);
        continue;
      }
    }
    if (!star || after_star.empty()) return false;
    after_star.remove_prefix(1);
    text = after_star;
    pattern = *star;
  }
}

bool Matcher::matches(std::string_view pattern, std::string_view text, bool any_case) {
  if (const auto found = try_match(pattern, text, any_case)) return *found;
  throw LimitReached("the command was stopped because its pattern takes too long to match. Use a simpler one");
}

void Matcher::reserve(std::uint64_t steps) {
  allowed_ = std::max(allowed_, steps_ + steps);
}

std::string sortable(std::uint64_t value) {
  std::string bytes(8, '\0');
  for (std::size_t i = 0; i < 8; ++i) bytes[i] = static_cast<char>(value >> (56 - 8 * i));
  return bytes;
}

std::uint64_t unsortable(std::string_view bytes) {
  std::uint64_t value = 0;
  for (const char byte : bytes.substr(0, 8)) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

std::string sortable(double value) {
  const auto bits = std::bit_cast<std::uint64_t>(value == 0 ? 0.0 : value);  // -0 is 0
  constexpr std::uint64_t sign = std::uint64_t{1} << 63;
  return sortable((bits & sign) != 0 ? ~bits : bits | sign);
}

double score_of(std::string_view bytes) {
  const std::uint64_t bits = unsortable(bytes);
  constexpr std::uint64_t sign = std::uint64_t{1} << 63;
  return std::bit_cast<double>((bits & sign) != 0 ? bits & ~sign : ~bits);
}

std::string little_endian(std::uint64_t value, std::size_t size) {
  std::string bytes;
  for (; bytes.size() < size; value >>= 8) bytes += static_cast<char>(value);
  return bytes;
}

std::uint64_t from_little_endian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (auto at = bytes.rbegin(); at != bytes.rend(); ++at) value = value << 8 | static_cast<unsigned char>(*at);
  return value;
}

}  // namespace flotilla::redis

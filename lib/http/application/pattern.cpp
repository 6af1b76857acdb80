#include "http/application/pattern.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "http/request/text.hpp"

namespace flotilla::http {

std::vector<std::string> parts_of_path(std::string_view path) {
  std::vector<std::string> parts;
  while (!path.empty()) {
    path.remove_prefix(1);
    path.remove_prefix(parts.emplace_back(path.substr(0, path.find('/'))).size());
  }
  return parts;
}

Result<Pattern> Pattern::parse(std::string_view path) {
  constexpr std::string_view unreserved = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
  if (!path.starts_with('/') || path == "/" || path.starts_with("/{"))
    return fail(Errc::invalid_argument, "must begin with a fixed part that no built-in route has, such as /api");
  Pattern pattern;
  for (const std::string& part : parts_of_path(path)) {
    const bool is_parameter = part.starts_with('{') && part.ends_with('}');
    std::string text = is_parameter ? part.substr(1, part.size() - 2) : part;
    if (text.find_first_not_of('.') == std::string::npos || text.find_first_not_of(unreserved) != std::string::npos) {
      return fail(Errc::invalid_argument,
                  fmt::format("has the part {}. After each slash, write a name of letters, digits and `-._~`, or a "
                              "parameter such as {{id}}",
                              json(part)));
    }
    if (is_parameter && pattern.position_of(text))
      return fail(Errc::invalid_argument, fmt::format("has the parameter {} twice", part));
    pattern.parts_.push_back({std::move(text), is_parameter});
  }
  return pattern;
}

std::optional<std::size_t> Pattern::position_of(std::string_view parameter) const {
  for (std::size_t at = 0; at < parts_.size(); ++at) {
    if (parts_[at].is_parameter && parts_[at].text == parameter) return at;
  }
  return std::nullopt;
}

bool Pattern::matches(const std::vector<std::string>& parts) const {
  return std::ranges::equal(parts_, parts, [](const Part& own, const std::string& given) {
    return own.is_parameter ? !given.empty() : own.text == given;
  });
}

bool Pattern::overlaps(const Pattern& other) const {
  return std::ranges::equal(parts_, other.parts_, [](const Part& own, const Part& theirs) {
    return own.is_parameter || theirs.is_parameter || own.text == theirs.text;
  });
}

bool Pattern::covers(const Pattern& other) const {
  return std::ranges::equal(parts_, other.parts_, [](const Part& own, const Part& theirs) {
    return own.is_parameter || (!theirs.is_parameter && own.text == theirs.text);
  });
}

}  // namespace flotilla::http

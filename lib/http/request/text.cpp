#include "http/request/text.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace flotilla::http {

std::optional<std::uint64_t> parse_number(std::string_view text) {
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  return read.ec == std::errc() && read.ptr == end ? std::optional(number) : std::nullopt;
}

std::optional<Target> parse_target(std::string_view target) {
  if (!target.starts_with('/')) return std::nullopt;
  Target parsed;
  const std::size_t question = target.find('?');
  std::string_view path = target.substr(1, question == std::string_view::npos ? question : question - 1);
  for (std::string* part : {&parsed.first, &parsed.second}) {
    const std::size_t end = std::min(path.find('/'), path.size());
    auto decoded = percent_decode(path.substr(0, end));
    if (!decoded) return std::nullopt;
    *part = std::move(*decoded);
    parsed.has_rest = end < path.size();
    path.remove_prefix(parsed.has_rest ? end + 1 : end);
  }
  auto rest = percent_decode(path);
  if (!rest) return std::nullopt;
  parsed.rest = std::move(*rest);
  std::string spaced(question == std::string_view::npos ? std::string_view() : target.substr(question + 1));
  std::replace(spaced.begin(), spaced.end(), '+', ' ');  // as forms and URLSearchParams write it
  std::string_view query = spaced;
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    const std::size_t equals = std::min(pair.find('='), pair.size());
    auto name = percent_decode(pair.substr(0, equals));
    auto value = percent_decode(pair.substr(std::min(equals + 1, pair.size())));
    if (!name || !value) return std::nullopt;
    if (const auto earlier = parsed.query.find(*name); earlier != parsed.query.end()) {
      std::vector<std::string>& values = parsed.repeated[*name];
      if (values.empty()) values.push_back(earlier->second);
      values.push_back(*value);
    }
    parsed.query.insert_or_assign(std::move(*name), std::move(*value));
  }
  return parsed;
}

}  // namespace flotilla::http

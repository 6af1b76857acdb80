// The notes in the text of a type, which say what its numbers stand for (state/FORMAT.md#meanings).
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "encoding/type_writer.hpp"
#include "flotilla/detail/type_info.hpp"

namespace flotilla::detail {
namespace {

/// Returns what the compiler has written for the parameter `Spelled`.
std::string_view spelled_in(std::string_view signature) {
  constexpr std::string_view before = "Spelled = ";
  const std::size_t at = signature.find(before);
  if (at == std::string_view::npos) return {};
  return signature.substr(at + before.size(), signature.size() - at - before.size() - 1);
}

/// Returns the unqualified name of each element of a list, without template arguments. An element that is a number gets an empty name.
/// For example, "ns::State::open, (ns::State)1" gives "open" and "".
std::vector<std::string> last_names(std::string_view list) {
  std::vector<std::string> names(1);
  int depth = 0;
  for (const char byte : list) {
    const auto is_in = [byte](std::string_view signs) { return signs.find(byte) != std::string_view::npos; };
    depth += is_in("(<{") ? 1 : is_in(")>}") ? -1 : 0;
    if (depth != 0 || is_in(")>}")) continue;
    if (byte == ',') names.emplace_back();
    is_in(",: ") ? names.back().clear() : names.back().push_back(byte);
  }
  for (std::string& name : names) {
    if (name.find_first_of("-0123456789") == 0 || name.find_first_of("';=") != std::string::npos) name.clear();
  }
  return names;
}

std::string numbered(const std::vector<std::string>& names, int number) {
  std::string text;
  for (const std::string& name : names) {
    if (!name.empty()) text += fmt::format("{}{}={}", text.empty() ? "" : ";", number, name);
    ++number;
  }
  return text;
}

}  // namespace

void TypeWriter::note(std::string_view text) {
  if (has_notes_ && !text.empty()) text_ += fmt::format("{{{}}}", text);
}

void TypeWriter::enumerators(int first, int count, std::string_view signature) {
  const std::string_view list = has_notes_ ? spelled_in(signature) : std::string_view();
  if (list.size() < 2) return;
  const std::vector<std::string> names = last_names(list.substr(1, list.size() - 2));
  if (std::ssize(names) == count) note(numbered(names, first));
}

void TypeWriter::alternatives(const std::vector<const char*>& signatures) {
  std::vector<std::string> names;
  for (const char* signature : signatures) names.push_back(last_names(spelled_in(signature)).back());
  note(numbered(names, 0));
}

}  // namespace flotilla::detail

#include "table_file/source.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/text.hpp"

namespace flotilla::table_file {
namespace {

/// Names are compared pairwise, so this limits the time that a file takes.
constexpr std::size_t items_max = 1000;

std::vector<JsonView> items_in(JsonView all, std::string_view what) {
  std::vector<JsonView> items;
  JsonView::Items rest(all);
  for (JsonView item; rest.next(item);) items.push_back(item);
  if (items.size() / (all.is_object() ? 2 : 1) > items_max)
    throw Mistake(all, fmt::format("{} may have at most {} entries", what, items_max));
  return items;
}

}  // namespace

std::string without_comments(std::string text) {
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') is_in_string = !is_in_string;
    if (is_in_string && text[at] == '\\') ++at;
    if (is_in_string) continue;
    std::size_t end = at;
    if (text.compare(at, 2, "//") == 0) end = std::min(text.find('\n', at), text.size());
    // A comment without an end stays, so the parser reports its line.
    if (text.compare(at, 2, "/*") == 0) end = text.find("*/", at + 2);
    if (end == std::string::npos) break;
    if (end > at && text[at + 1] == '*') end += 2;
    for (std::size_t blank = at; blank < end; ++blank) text[blank] = text[blank] == '\n' ? '\n' : ' ';
  }
  return text;
}

std::string quoted_name(std::string_view name) {
  constexpr std::size_t shown_max = 80;
  return encoding::json_text(name.substr(0, shown_max)) + (name.size() > shown_max ? "..." : "");
}

std::string text_in(JsonView value, std::string_view what) {
  if (!value.is_string()) throw Mistake(value, fmt::format("{} must be a string", what));
  return value.string();
}

std::vector<JsonView> list_in(JsonView value, std::string_view what) {
  if (!value.is_array()) throw Mistake(value, fmt::format("{} must be a list in square brackets", what));
  return items_in(value, what);
}

Object::Object(JsonView object, std::string what) : json_(object), what_(std::move(what)) {
  if (!object.is_object()) throw Mistake(object, what_ + " must be an object in braces");
  const std::vector<JsonView> items = items_in(object, what_);
  for (std::size_t at = 0; at < items.size(); at += 2) {
    std::string name = items[at].string();
    if (find(name)) throw Mistake(items[at], fmt::format("{} has {} twice", what_, quoted_name(name)));
    members_.push_back({std::move(name), items[at], items[at + 1]});
  }
}

void Object::allow_only(std::initializer_list<std::string_view> names) const {
  for (const Member& member : members_) {
    if (std::ranges::count(names, std::string_view(member.name)) > 0) continue;
    throw Mistake(member.label, fmt::format(R"({} cannot have {}, but only "{}")", what_, quoted_name(member.name),
                                            fmt::join(names, R"(", ")")));
  }
}

std::optional<JsonView> Object::find(std::string_view name) const {
  const auto found = std::ranges::find(members_, name, &Member::name);
  return found == members_.end() ? std::nullopt : std::optional(found->value);
}

JsonView Object::at(std::string_view name) const {
  const std::optional<JsonView> found = find(name);
  if (!found) throw Mistake(json_, fmt::format("{} needs {}", what_, quoted_name(name)));
  return *found;
}

bool Object::flag(std::string_view name) const {
  const std::optional<JsonView> found = find(name);
  if (found && !found->is_boolean()) throw Mistake(*found, quoted_name(name) + " must be true or false");
  return found && found->raw() == "true";
}

}  // namespace flotilla::table_file

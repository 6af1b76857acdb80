#include "encoding/meaning.hpp"

#include <algorithm>
#include <array>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/type_writer.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/detail/unicode.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::encoding {
namespace {

using detail::TypeTree;

bool is_same_type(const TypeTree& one, const TypeTree& other) {
  return std::tie(one.field, one.kind, one.number, one.names, one.scale) ==
             std::tie(other.field, other.kind, other.number, other.names, other.scale) &&
         std::ranges::equal(one.parts, other.parts, is_same_type);
}

/// Walks both type trees together, and records their differences in a MeaningChange.
class MeaningComparison {
 public:
  MeaningComparison(std::string_view whole, MeaningChange& change) : whole_(whole), change_(change) {}

  void compare_types(const TypeTree& before, const TypeTree& now, const std::string& path) {
    if (before.kind == "optional") return compare_types(before.parts[0], now, path);
    if (now.kind == "optional") return compare_types(before, now.parts[0], path);
    if (!unit_of(before).empty() && !unit_of(now).empty() && unit_of(before) != unit_of(now))
      keep_first(change_.conflict,
                 fmt::format("{} has changed from {} to {}", place(path), unit_of(before), unit_of(now)));
    if (before.is_wrapped_number() || now.is_wrapped_number())
      return compare_types(before.is_wrapped_number() ? before.parts[0] : before,
                           now.is_wrapped_number() ? now.parts[0] : now, path);
    if (family_of(before) != family_of(now) || (now.kind == "f" && now.number != before.number))
      keep_first(change_.reshaped, place(path) + " has another type");
    if (before.has_fields() && now.has_fields()) return compare_fields(before, now, path);
    if (family_of(before) != family_of(now)) return;
    if (before.scale.has_value() != now.scale.has_value() && before.scale.value_or(now.scale.value_or(0)) > 0) {
      const auto name_of = [](const TypeTree& type) { return unit_of(type).empty() ? "an integer" : unit_of(type); };
      keep_first(change_.rescaled,
                 fmt::format("{} has changed from {} to {}", place(path), name_of(before), name_of(now)));
    }
    const bool is_coarser = before.scale && now.scale && *now.scale < *before.scale;
    if (before.is_integer() && (is_coarser || now.least() > before.least() || now.largest() < before.largest()))
      change_.narrowed.emplace(&before, &now);
    if ((before.is_multi || before.kind == "list") && !now.is_multi && (now.kind == "set" || now.kind == "map"))
      keep_first(change_.conflict, place(path) + " can no longer have a key several times");
    compare_names(before, now, path);
    for (std::size_t at = 0; at < std::min(before.parts.size(), now.parts.size()); ++at)
      compare_types(before.parts[at], now.parts[at], path);
  }

 private:
  static void keep_first(std::optional<std::string>& problem, std::string text) {
    if (!problem) problem = std::move(text);
  }
  std::string place(const std::string& path) const {
    return path.empty() ? std::string(whole_) : fmt::format("the field {} in {}", path, whole_);
  }
  static std::size_t position_in(const TypeTree& type, const std::string& name) {
    if (name.empty()) return type.parts.size();
    return std::ranges::find(type.parts, name, &TypeTree::field) - type.parts.begin();
  }

  void compare_fields(const TypeTree& before, const TypeTree& now, const std::string& path) {
    // The parts of a tuple have no names, so only their types show that they have moved.
    if (before.kind == "tuple" && !std::ranges::equal(before.parts, now.parts, is_same_type) &&
        std::ranges::is_permutation(before.parts, now.parts, is_same_type))
      keep_first(change_.conflict, fmt::format("the parts of {} have moved", place(path)));
    const bool has_names = before.kind == "named";
    for (std::size_t at = 0; at < before.parts.size(); ++at) {
      const TypeTree& field = before.parts[at];
      const std::string inner =
          (path.empty() ? "" : path + ".") + (field.field.empty() ? std::to_string(at + 1) : field.field);
      const std::size_t position = position_in(now, field.field);
      if (position < now.parts.size()) {
        if (position != at) {
          keep_first(has_names ? change_.reshaped : change_.conflict,
                     fmt::format("{} has moved from position {} to {}", place(inner), at + 1, position + 1));
        }
        compare_types(field, now.parts[position], inner);
      } else if (at < now.parts.size() && position_in(before, now.parts[at].field) == before.parts.size()) {
        if (!field.field.empty() && !now.parts[at].field.empty())
          change_.new_names.push_back({place(inner), field.field, now.parts[at].field, &before});
        if (has_names) keep_first(change_.reshaped, place(inner) + " has another name");
        compare_types(field, now.parts[at], inner);
      }
    }
    const TypeTree& longer = before.parts.size() > now.parts.size() ? before : now;
    for (std::size_t at = std::min(before.parts.size(), now.parts.size()); at < longer.parts.size(); ++at) {
      if (longer.parts[at].kind == "optional" && longer.kind != "tuple") continue;
      keep_first(change_.reshaped, fmt::format("the number of parts of {} has changed from {} to {}", place(path),
                                               before.parts.size(), now.parts.size()));
    }
  }

  void compare_names(const TypeTree& before, const TypeTree& now, const std::string& path) {
    for (const auto& [number, name] : before.names) {
      const auto there = now.names.find(number);
      if (there != now.names.end() && there->second == name) continue;
      const std::string what =
          fmt::format("the {} {} of {}", before.is_integer() ? "enumerator" : "alternative", name, place(path));
      const auto same = std::ranges::find(now.names, name, [](const auto& one) { return one.second; });
      if (same != now.names.end()) {
        const std::string text = fmt::format("{} has moved from number {} to {}", what, number, same->first);
        const bool stays_last = number == before.names.rbegin()->first && same->first == now.names.rbegin()->first;
        if (!stays_last || !before.is_integer() || !is_counter(name)) keep_first(change_.conflict, text);
        change_.moved[{&before, number}] = text;
      } else if (there != now.names.end()) {
        change_.new_names.push_back({what, name, there->second, &before, number});
      } else if (!now.names.empty() && before.is_integer()) {
        change_.removed[{&before, number}] = what + " is gone";
      }
    }
  }

  const std::string_view whole_;
  MeaningChange& change_;
};

/// Implements each_number() and has_only_utf8(). Its functions return false where the value is not of the type.
struct NumberWalk {
  ValueReader in;
  const std::function<void(const TypeTree&, std::int64_t)>& visit;
  std::function<void(const TypeTree&, std::string_view)> visit_text = [](const TypeTree&, std::string_view) {};

  bool value(const TypeTree& type, const detail::TypesAround* around) {
    if (in.nothing()) return true;
    if (type.kind == "optional" || type.is_wrapped_number()) return value(type.parts[0], around);
    if (type.kind == "outer") {
      const detail::TypesAround* const target = target_of(type, around);
      return target != nullptr && value(target->type, target->next);
    }
    if (std::int64_t number = 0; in.integer(number)) return visit(type, number), true;
    if (std::uint64_t number = 0; in.natural(number)) return visit(type, INT64_MAX), true;
    if (double number = 0; in.number(number)) return true;
    if (bool flag = false; in.boolean(flag)) return true;
    if (std::string_view text; in.text(text)) return visit_text(type, text), true;
    const detail::TypesAround here{type, around};
    std::size_t size = 0;
    if (!(in.list(size) || in.map(size)) || !parts(type, size, type.has_fields() ? &here : around)) return false;
    return in.leave(), true;
  }

  bool parts(const TypeTree& type, std::size_t size, const detail::TypesAround* around) {
    const auto part = [&](std::size_t at) { return at < type.parts.size() && value(type.parts[at], around); };
    if (std::int64_t position = 0; type.kind == "variant")
      return in.integer(position) && (visit(type, position), part(position));
    for (std::size_t at = 0; at < size; ++at) {
      std::size_t position = type.has_fields() ? at : 0;
      if (std::string_view name; type.kind == "named" && in.text(name))
        position = std::ranges::find(type.parts, name, &TypeTree::field) - type.parts.begin();
      if (!part(position) || (type.kind == "map" && !part(1))) return false;
    }
    return true;
  }
};

}  // namespace

bool is_counter(std::string_view name) {
  std::string words = "_";
  bool follows_lower = false;
  for (const char letter : name) {
    const bool is_upper = letter >= 'A' && letter <= 'Z';
    if (std::exchange(follows_lower, !is_upper) && is_upper) words += '_';
    words += is_upper ? static_cast<char>(letter - 'A' + 'a') : letter;
  }
  words += '_';
  constexpr std::array usual{"_count_", "_max_", "_last_", "_end_", "_size_", "_num_", "_total_", "_sentinel_"};
  return std::ranges::any_of(usual, [&](const char* word) { return words.find(word) != std::string::npos; });
}

std::string_view family_of(const TypeTree& type) {
  if (type.is_integer()) return "i";
  if (type.kind == "set" || type.kind == "array") return "list";
  return type.kind == "tuple" ? "struct" : std::string_view(type.kind);
}

std::string unit_of(const TypeTree& type) {
  if (type.scale) return fmt::format("a decimal with {} places", *type.scale);
  if (!type.is_wrapped_number()) return type.is_integer() && !type.names.empty() ? "an enumeration" : "";
  return type.kind == "date" ? "a date" : fmt::format("a {} in units of {} s", type.kind, type.number);
}

bool leads_to(const detail::NameEdits& edits, const std::string& from, const std::string& to) {
  std::vector<std::string> reached{from};
  for (std::size_t at = 0; at < reached.size(); ++at) {
    for (const auto& [names, keeps_values] : edits) {
      if (keeps_values && names.first == reached[at] && std::ranges::count(reached, names.second) == 0)
        reached.push_back(names.second);
    }
  }
  return std::ranges::count(reached, to) > 0;
}

MeaningChange compare_meanings(const TypeTree& before, const TypeTree& now, std::string_view whole) {
  MeaningChange change;
  MeaningComparison(whole, change).compare_types(before, now, {});
  return change;
}

void each_number(const TypeTree& type, std::string_view value,
                 const std::function<void(const TypeTree&, std::int64_t)>& visit) {
  NumberWalk{ValueReader(value), visit}.value(type, nullptr);
}

bool has_only_utf8(const TypeTree& type, std::string_view value) {
  bool holds = true;
  const auto check = [&holds](const TypeTree& part, std::string_view text) {
    holds = holds && (part.is_blob || detail::is_utf8(text));
  };
  NumberWalk{ValueReader(value), [](const TypeTree&, std::int64_t) {}, check}.value(type, nullptr);
  return holds;
}

std::string meaning_of(const TypeTree& type) {
  std::vector<std::string> notes;
  for (const auto& [number, name] : type.names) notes.push_back(fmt::format("{}={}", number, name));
  if (type.scale) notes.push_back(fmt::format("scale={}", *type.scale));
  if (type.is_multi) notes.emplace_back("multi");
  if (type.is_uuid) notes.emplace_back("uuid");
  if (type.is_blob) notes.emplace_back("blob");
  if (type.is_nullable) notes.emplace_back("nullable");
  detail::TypeWriter out(true);
  out.word(type.kind + type.number);
  out.note(fmt::format("{}", fmt::join(notes, ";")));
  if (type.parts.empty() && !type.has_fields()) return out.take();
  out.open();
  for (const TypeTree& part : type.parts) {
    if (!part.field.empty()) out.field(part.field);
    out.word(meaning_of(part));
  }
  out.close();
  return out.take();
}

std::string without_notes(std::string_view meaning) {
  std::string text;
  while (!meaning.empty()) {
    const std::string_view word = meaning.substr(0, meaning.find_first_of("(),:"));
    const std::string_view sign = meaning.substr(word.size(), 1);
    text.append(sign == ":" ? word : word.substr(0, word.find('{'))).append(sign);  // a field's name may have braces
    meaning.remove_prefix(word.size() + sign.size());
  }
  return text;
}

}  // namespace flotilla::encoding

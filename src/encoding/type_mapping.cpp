#include "encoding/type_mapping.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "encoding/value_parts.hpp"

namespace flotilla::encoding {
namespace {

using detail::TypeTree;
using Flow = MappingRules::Flow;

/// Each added field is written for each element of a value, so a client must not be able to declare any number of them.
constexpr std::size_t added_fields_max = 256;

const TypeTree& without_optional(const TypeTree& type) {
  return type.kind == "optional" ? without_optional(type.parts[0]) : type;
}

const TypeTree& without_unit(const TypeTree& type) {
  return type.is_wrapped_number() ? without_unit(type.parts[0]) : type;
}

std::string type_in_words(const TypeTree& type) {
  const std::string unit = unit_of(type);
  if (!unit.empty()) return unit;
  if (type.kind == "tuple") return fmt::format("a tuple of {} parts", type.parts.size());
  return type.has_fields() ? "a structure" : type.kind + type.number;
}

/// Returns the default of a field. An optional one is empty, as in a value that leaves it out.
std::optional<Bytes> default_of_field(const TypeTree& structure, std::size_t position) {
  if (structure.parts[position].kind == "optional") return Bytes(encoded_nothing);
  if (!structure.initial) return std::nullopt;
  const std::string_view value = encoded_field(structure, position, encoded_parts(*structure.initial));
  return value.empty() ? std::nullopt : std::optional<Bytes>(value);
}

std::string path_of_field(const std::string& path, const TypeTree& structure, std::size_t position) {
  const std::string& name = structure.parts[position].field;
  return (path.empty() ? "" : path + ".") + (name.empty() ? std::to_string(position + 1) : name);
}

}  // namespace

/// Walks both types together, and makes the nodes of a mapping.
class TypeMapping::Planner {
 public:
  Planner(TypeMapping& mapping, const MappingRules& rules)
      : mapping_(mapping), found_(mapping.differences_), rules_(rules) {}

  Node plan(const TypeTree& declared_from, const TypeTree& declared_to, std::string path) {
    const TypeTree& from = without_optional(declared_from);
    const TypeTree& to = without_optional(declared_to);
    Node node{&without_unit(from), &without_unit(to), std::move(path), declared_to.kind == "optional"};
    if (declared_from.kind == "optional" && !node.is_optional)
      narrow(node, changed(node, "an optional value", "a required one"));
    if (!have_same_unit(from, to) || !have_same_form(*node.from, *node.to)) {
      keep_first(found_.conflict, changed(node, type_in_words(from), type_in_words(to)));
    } else if (node.to->has_fields()) {
      plan_fields(node);
    } else {
      plan_other(node);
    }
    // What a recursive reference leads to is not known yet.
    node.is_plain = node.is_plain && node.to->kind != "outer" && std::ranges::all_of(node.parts, &Node::is_plain);
    return node;
  }

 private:
  static constexpr std::size_t none = SIZE_MAX;

  static void keep_first(std::optional<std::string>& clause, std::string text) {
    if (!clause) clause = std::move(text);
  }
  template <class T>
  std::pair<T, T> from_caller_to_program(const T& source, const T& target) const {
    return rules_.flow == Flow::result ? std::pair(target, source) : std::pair(source, target);
  }
  std::string changed(const Node& node, const std::string& source, const std::string& target) const {
    const auto [before, now] = from_caller_to_program(source, target);
    return fmt::format("{} has changed from {} to {}", mapping_.place(node.path), before, now);
  }
  void needs_conversion(Node& node) { node.is_plain = mapping_.is_identity_ = false; }
  void narrow(Node& node, std::string clause) {
    needs_conversion(node);
    keep_first(found_.narrowing, std::move(clause));
  }

  bool have_same_unit(const TypeTree& from, const TypeTree& to) const {
    const std::string one = unit_of(from);
    const std::string other = unit_of(to);
    return one == other || (rules_.is_between_members && (one.empty() || other.empty()));
  }
  static bool have_same_form(const TypeTree& from, const TypeTree& to) {
    if (from.has_fields() && to.has_fields()) {
      const bool has_names = from.kind != "tuple" && to.kind != "tuple";
      return from.is_nullable == to.is_nullable && (has_names || from.parts.size() == to.parts.size());
    }
    const bool may_repeat_keys = from.is_multi || from.kind == "list" || from.kind == "array";
    if ((to.kind == "set" || to.kind == "map") && !to.is_multi && may_repeat_keys) return false;
    if (to.kind == "array" || to.kind == "outer") return from.kind == to.kind && from.number == to.number;
    return family_of(from) == family_of(to);
  }
  bool is_renamed(const std::string& one, const std::string& other) const {
    return rules_.renames != nullptr &&
           (leads_to(*rules_.renames, one, other) || leads_to(*rules_.renames, other, one));
  }
  /// Handles a name that has taken the place of another one.
  void compare_names(const std::string& what, const std::string& source, const std::string& target) {
    found_.has_new_names = true;
    if (rules_.is_between_members || is_renamed(source, target)) return;
    const auto [before, now] = from_caller_to_program(source, target);
    keep_first(
        found_.conflict,
        fmt::format(R"({0} has {1} in place of {2}. If that is only a new name, register model::renamed<"{2}", "{1}">)",
                    what, now, before));
  }

  void plan_other(Node& node) {
    const TypeTree& from = *node.from;
    const TypeTree& to = *node.to;
    const bool is_narrower = from.is_integer() ? to.least() > from.least() || to.largest() < from.largest()
                                               : from.kind == "f" && to.count() < from.count();
    if (is_narrower) narrow(node, changed(node, from.kind + from.number, to.kind + to.number));
    if (from.kind == "f" && to.count() > from.count()) needs_conversion(node);
    if (from.kind == "variant" && from.parts.size() > to.parts.size()) {
      narrow(node, changed(node, fmt::format("{} alternatives", from.parts.size()),
                           fmt::format("{} alternatives", to.parts.size())));
    }
    plan_numbers(node);
    for (std::size_t at = 0; at < std::min(from.parts.size(), to.parts.size()); ++at)
      node.parts.push_back(plan(from.parts[at], to.parts[at], node.path));
  }

  /// Compares the names of enumerators or alternatives.
  void plan_numbers(Node& node) {
    const auto& names = node.to->names;
    if (names.empty()) return;
    const bool is_enumeration = node.to->is_integer();
    for (const auto& [number, name] : node.from->names) {
      const auto there = names.find(number);
      if (there != names.end() && there->second == name) continue;
      const std::string what = fmt::format("the {} {} of {}", is_enumeration ? "enumerator" : "alternative", name,
                                           mapping_.place(node.path));
      const bool has_moved = std::ranges::count(names, name, [](const auto& one) { return one.second; }) > 0;
      const bool is_last = number == node.from->names.rbegin()->first;
      const bool has_unrelated = there != names.end() && is_enumeration && is_unrelated(name, there->second);
      if (has_moved && !(is_enumeration && is_last && is_counter(name))) {
        keep_first(found_.conflict, what + " has another number");
      } else if (!has_moved && there != names.end() && !is_counter_at_end(names, number) && !has_unrelated) {
        compare_names(mapping_.place(node.path), name, there->second);
      } else if (has_unrelated || (is_enumeration && rules_.flow == Flow::argument)) {
        // A caller can cope with a number that has no name. But a command would store it, or take it for another one.
        node.unknown_numbers.insert(number);
        has_moved ? needs_conversion(node) : narrow(node, what + " exists on only one side");
      }
    }
  }
  static bool is_counter_at_end(const std::map<std::int64_t, std::string>& names, std::int64_t number) {
    return names.rbegin()->first == number && is_counter(names.rbegin()->second);
  }
  /// Whether model::replaced has declared that.
  bool is_unrelated(const std::string& one, const std::string& other) const {
    if (rules_.renames == nullptr || is_renamed(one, other)) return false;
    return rules_.renames->contains({one, other}) || rules_.renames->contains({other, one});
  }

  /// Returns, for each field of the target, its position in the source.
  std::vector<std::size_t> match_fields(const Node& node) {
    const std::vector<TypeTree>& from = node.from->parts;
    const std::vector<TypeTree>& to = node.to->parts;
    std::vector<std::size_t> sources(to.size(), none);
    const auto match = [&](const auto& is_match) {
      for (std::size_t at = 0; at < to.size(); ++at) {
        for (std::size_t source = 0; source < from.size() && sources[at] == none; ++source) {
          if (is_match(source, at) && std::ranges::count(sources, source) == 0) sources[at] = source;
        }
      }
    };
    const bool has_names = node.from->kind != "tuple" && node.to->kind != "tuple";
    if (has_names) {
      match([&](std::size_t source, std::size_t at) { return from[source].field == to[at].field; });
      match([&](std::size_t source, std::size_t at) { return is_renamed(from[source].field, to[at].field); });
    }
    match([](std::size_t source, std::size_t at) { return source == at; });
    for (std::size_t at = 0; has_names && at < to.size(); ++at) {
      if (sources[at] != none && from[sources[at]].field != to[at].field)
        compare_names(mapping_.place(node.path), from[sources[at]].field, to[at].field);
    }
    return sources;
  }

  void plan_fields(Node& node) {
    const TypeTree& from = *node.from;
    const TypeTree& to = *node.to;
    if (std::max(from.parts.size(), to.parts.size()) > added_fields_max)
      return keep_first(found_.conflict, mapping_.place(node.path) + " has too many fields");
    const std::vector<std::size_t> sources = match_fields(node);
    std::size_t last_source = 0;
    for (std::size_t at = 0; at < to.parts.size(); ++at) {
      const std::size_t source = sources[at];
      std::string path = path_of_field(node.path, to, at);
      if (source != none && source < std::exchange(last_source, source)) note_move(path);
      Node& field = node.parts.emplace_back(source == none ? plan_addition(to, at, std::move(path))
                                                           : plan(from.parts[source], to.parts[at], std::move(path)));
      field.source = source;
      field.initial = default_of_field(to, at);
      if (source == none) continue;
      const bool has_new_key = to.kind == "named" && from.parts[source].field != to.parts[at].field;
      if (source != at || has_new_key || (from.kind == "named") != (to.kind == "named")) {
        found_.keeps_positions = false;
        needs_conversion(node);
      }
      // An empty optional at the end is left out, but only if the writer knows that it is optional.
      if ((from.parts[source].kind == "optional") != field.is_optional) needs_conversion(node);
    }
    for (std::size_t at = 0; at < from.parts.size(); ++at) {
      if (std::ranges::count(sources, at) > 0) continue;
      const Dropped& dropped =
          node.dropped.emplace_back(Dropped{at, path_of_field(node.path, from, at), default_of_field(from, at)});
      needs_conversion(node);
      if (rules_.flow == Flow::argument) narrow(node, mapping_.place(dropped.path) + " exists only for the caller");
    }
    if (rules_.flow == Flow::padding && to.kind != "tuple") needs_conversion(node);
  }

  void note_move(const std::string& path) {
    found_.has_moves = true;
    if (!rules_.is_between_members) keep_first(found_.conflict, mapping_.place(path) + " has moved");
  }

  Node plan_addition(const TypeTree& structure, std::size_t position, std::string path) {
    Node field{.to = &structure.parts[position],
               .path = std::move(path),
               .is_optional = structure.parts[position].kind == "optional"};
    needs_conversion(field);
    found_.adds_fields = true;
    if (++added_fields_ > added_fields_max) keep_first(found_.conflict, mapping_.whole_ + " has too many new fields");
    if (field.is_optional) return field;
    keep_first(found_.required_addition, mapping_.place(field.path));
    if (default_of_field(structure, position)) return field;
    found_.lacks_default = true;
    keep_first(found_.narrowing, mapping_.place(field.path) + " is new, and has no default. Make it optional");
    return field;
  }

  TypeMapping& mapping_;
  TypeDifferences& found_;
  const MappingRules& rules_;
  std::size_t added_fields_ = 0;
};

TypeMapping::TypeMapping(const TypeTree& from, const TypeTree& to, std::string whole, const MappingRules& rules)
    : whole_(std::move(whole)), flow_(rules.flow), root_(Planner(*this, rules).plan(from, to, {})) {}

std::string TypeMapping::place(const std::string& path) const {
  return path.empty() ? whole_ : fmt::format("the field {} in {}", path, whole_);
}

}  // namespace flotilla::encoding

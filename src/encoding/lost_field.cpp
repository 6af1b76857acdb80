#include "encoding/lost_field.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "encoding/value_parts.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::encoding {
namespace {

/// A type, with the structures around it.
struct NestedType {
  const detail::TypeTree* type;
  const detail::TypesAround* around = nullptr;

  /// Passes over optionals, and follows a recursive reference.
  NestedType resolved() const {
    if (type->kind == "optional") return part(0).resolved();
    const detail::TypesAround* const target = type->kind == "outer" ? target_of(*type, around) : nullptr;
    return target == nullptr ? *this : NestedType{&target->type, target->next};
  }
  NestedType part(std::size_t position) const { return {&type->parts[position], around}; }
};

using LostPath = std::optional<std::string>;
LostPath lost_in_value(NestedType now, NestedType old, std::string_view written, std::string_view kept);

LostPath lost_in_fields(NestedType now, NestedType old, const EncodedParts& written, const EncodedParts& kept) {
  const detail::TypesAround around_now{*now.type, now.around}, around_old{*old.type, old.around};
  for (std::size_t at = 0; at < now.type->parts.size(); ++at) {
    const detail::TypeTree& field = now.type->parts[at];
    const detail::TypeTree* const former = former_field(*now.type, at, *old.type);
    if (former == nullptr) continue;
    const LostPath inner = lost_in_value({&field, &around_now}, {former, &around_old},
                                         encoded_field(*now.type, at, written), encoded_field(*now.type, at, kept));
    if (inner)
      return (field.field.empty() ? std::to_string(at + 1) : field.field) + (inner->empty() ? "" : ".") + *inner;
  }
  return std::nullopt;
}

LostPath lost_in_value(NestedType now, NestedType old, std::string_view written, std::string_view kept) {
  const auto is_absent = [](std::string_view value) { return value.empty() || ValueReader(value).nothing(); };
  if (written == kept || (is_absent(written) && is_absent(kept))) return std::nullopt;
  if (is_absent(written) || is_absent(kept)) return "";
  now = now.resolved();
  old = old.resolved();
  const EncodedParts given = encoded_parts(written), left = encoded_parts(kept);
  if (now.type->has_fields()) return lost_in_fields(now, old, given, left);
  if (given.empty() || given.size() != left.size()) return "";
  const std::size_t part_count = std::min(now.type->parts.size(), old.type->parts.size());
  if (std::size_t chosen = 0; now.type->kind == "variant") {
    if (given[0] != left[0] || !decode_value(given[0], chosen) || chosen >= part_count) return "";
    return lost_in_value(now.part(chosen), old.part(chosen), given.back(), left.back());
  }
  if (part_count == 0) return "";
  for (std::size_t at = 0; at < given.size(); ++at) {
    const std::size_t part = at % now.type->parts.size();
    if (LostPath inner = lost_in_value(now.part(part), old.part(part % part_count), given[at], left[at])) return inner;
  }
  return std::nullopt;
}

}  // namespace

const detail::TypeTree* former_field(const detail::TypeTree& now, std::size_t position, const detail::TypeTree& old) {
  const auto named_in = [](const detail::TypeTree& type, const std::string& name) -> const detail::TypeTree* {
    const auto at = std::ranges::find(type.parts, name, &detail::TypeTree::field);
    return name.empty() || at == type.parts.end() ? nullptr : &*at;
  };
  if (!old.has_fields()) return position == 0 ? &old : nullptr;
  if (const auto* const same = named_in(old, now.parts[position].field)) return same;
  const bool is_renamed = position < old.parts.size() && named_in(now, old.parts[position].field) == nullptr;
  return is_renamed ? &old.parts[position] : nullptr;
}

std::optional<std::string> lost_field(const detail::TypeTree& now, const detail::TypeTree& old,
                                      std::string_view written, std::string_view kept) {
  return lost_in_value({&now}, {&old}, written, kept);
}

}  // namespace flotilla::encoding

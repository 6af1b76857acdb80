// Finds the fields to which member pointers refer. Applications must not use this.
#pragma once

#include <memory>
#include <tuple>
#include <type_traits>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::detail {

/// Returns the position of the field that has this address; -1 if `owner` has no such field.
template <class Owner>
int position_in(const Owner& owner, const void* field) {
  return with_fields(owner, [field](const auto&... all) {
    int position = 0;
    return ((field == std::addressof(all) || (++position, false)) || ...) ? position : -1;
  });
}

/// Returns the field that a part of an index reads, if the part is a member pointer into a plain structure.
template <class K, class V, class Part>
FieldAt field_of([[maybe_unused]] const Part& part) {
  if constexpr (std::is_member_object_pointer_v<Part>) {
    constexpr bool is_of_key = !std::is_invocable_v<Part, const V&>;
    using Owner = std::conditional_t<is_of_key, K, V>;
    if constexpr (IsStructure<Owner> && !IsConverted<Owner>) {
      const auto owner = Owner();
      return {position_in(owner, std::addressof(owner.*part)), is_of_key};
    }
  } else if constexpr (requires { typename Part::folds_case; }) {
    const FieldAt folded = field_of<K, V>(part.part);
    return {.is_of_key = folded.is_of_key, .folded_position = folded.position};
  }
  return {};
}

template <class K, class V, class... Parts>
std::vector<FieldAt> fields_at(const std::tuple<Parts...>& parts) {
  return std::apply([](const Parts&... part) { return std::vector<FieldAt>{field_of<K, V>(part)...}; }, parts);
}

}  // namespace flotilla::detail

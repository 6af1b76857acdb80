// A field of a PATCH request, which may be absent, be null, or have a value.
//
//   struct Change {
//     model::Patch<int> order;
//   };
//   if (change.order) todo.order = change.order->value;  // null clears it, and an absent field keeps it
//
// Routes give it these forms in JSON. Elsewhere, a Nullable is a list with one element.
#pragma once

#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "flotilla/encoding.hpp"

namespace flotilla::model {

/// A field that is present.
template <class T>
struct Nullable {
  std::optional<T> value;  ///< empty for null

  friend bool operator==(const Nullable&, const Nullable&) = default;
};

/// It is empty if the field is absent.
template <class T>
using Patch = std::optional<Nullable<T>>;

}  // namespace flotilla::model

template <class T>
struct flotilla::detail::Conversion<flotilla::model::Nullable<T>> {
  using Stored = std::tuple<std::optional<T>>;

  static Stored to(const model::Nullable<T>& field) { return Stored(field.value); }
  static model::Nullable<T> from(Stored stored) { return {std::move(std::get<0>(stored))}; }
  static std::string flotilla_route_note() { return "nullable"; }
};

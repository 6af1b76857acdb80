// Declares layouts, which change the type of a table's rows in ways that edits.hpp cannot. Keep the old structure under another name:
//
//   constexpr auto with_tier = model::layout<CustomerV1, Customer>("with_tier");
//   constexpr auto customers = model::table<CustomerKey, Customer>("customer", with_tier);
//
// All commands use the new type. Until the migration step has begun, rows are stored in the old type, so a write that sets
// a new field fails with NotReady; see needs(). From then on, rows are stored in the new
// type, and the step converts the others.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/by_names.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::detail {

template <class OldRow, class NewRow, class Up, class Down>
struct LayoutOf {
  static_assert(!IsText<OldRow> && !IsText<NewRow>, "rows that are plain strings have no layouts: use a new table");
  using Old = OldRow;
  using New = NewRow;

  std::string_view name;
  Up up;
  Down down;
  bool is_lossy = false;

  /// Lets the layout discard something. Otherwise, a row is refused unless down(up(row)) is the same row.
  constexpr LayoutOf lossy() const { return {name, up, down, true}; }
};

/// What layout(name) returns.
struct FinishedLayout {
  std::string_view name;
};

template <class T>
struct IsLayout : std::false_type {};
template <class... T>
struct IsLayout<LayoutOf<T...>> : std::true_type {};

template <class Old, class New, class Fill>
struct UpByNames {
  Fill fill;
  New operator()(const Old& old) const {
    auto row = New();
    copy_by_names<true>(old, row);
    fill(row);
    return row;
  }
};

template <class Old, class New>
struct DownByNames {
  Old operator()(const New& row) const {
    auto old = Old();
    copy_by_names<false>(row, old);
    return old;
  }
};

/// Only for decltype: gives the parameter and the result type of a function.
template <class R, class P>
std::type_identity<std::pair<std::remove_cvref_t<P>, R>> types_of_function(R (*)(P));

}  // namespace flotilla::detail

namespace flotilla::model {

/// The default `fill` of layout(), which sets no field.
struct KeepDefaults {
  void operator()(auto&) const {}
};

/// A layout that adds fields, changes their order or widens their types, also within nested structures and containers. Each old
/// field is copied to the new one of the same name. The others keep their defaults, unless `fill(New&)` sets them.
/// It must leave the old fields as they are.
template <class Old, class New, class Fill = KeepDefaults>
constexpr auto layout(std::string_view name, Fill fill = {}) {
  static_assert(detail::can_copy<Old, New>(),
                "only structures have fields to copy: give layout() functions for both directions");
  using Up = detail::UpByNames<Old, New, Fill>;
  return detail::LayoutOf<Old, New, Up, detail::DownByNames<Old, New>>{name, Up{fill}, {}};
}

/// A layout for any other change, which takes the functions `New up(const Old&)` and `Old down(const New&)`. In a rolling upgrade, and to replay a log, the
/// program must write what the old one wrote. So down(up(row)) must be the same row, which each conversion checks.
template <class Up, class Down>
constexpr auto layout(std::string_view name, Up up, Down down) {
  using Types = typename decltype(detail::types_of_function(+up))::type;
  using Old = typename Types::first_type;
  using New = typename Types::second_type;
  static_assert(std::is_invocable_r_v<Old, Down, const New&>,
                "down() must take what up() returns, and return what it takes");
  return detail::LayoutOf<Old, New, Up, Down>{name, up, down};
}

/// Takes the place of a layout whose step is done, so that you can delete the old structure. A table needs only the newest
/// of its finished layouts.
constexpr auto layout(std::string_view name) {
  return detail::FinishedLayout{name};
}

}  // namespace flotilla::model

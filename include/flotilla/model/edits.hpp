// Declares the everyday changes of a row, each in one line. Edit the structure, and list what you did among the parts of its
// table, with the oldest edit first:
//
//   constexpr auto jobs = model::table<int, Job>("jobs", model::added<"kicks">, model::widened<"size", int>);
//
// An edit that changes the stored bytes is a layout (layout.hpp) whose old structure the compiler derives. If you forget an
// edit, DB::open() prints it.
#pragma once

#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/edited_row.hpp"
#include "flotilla/model/layout.hpp"

namespace flotilla::detail {

template <class Row, FixedText Name>
constexpr std::size_t position_of_edited() {
  static_assert(position_in_schema<Row>(Name.view()) < count_fields<Row>(),
                "the row has no field of this name. List the edits with the oldest first. If you have renamed the "
                "field since, replace its finished edit with model::layout() and the name of that edit");
  return position_in_schema<Row>(Name.view());
}

template <class Row, std::size_t Position>
constexpr std::size_t former_position() {
  static_assert(Position >= 1 && Position <= count_fields<Row>() + 1,
                "the old row had no field at this position. Positions count from 1");
  return Position - 1;
}

// Each kind of edit derives the row that came before it.

template <FixedText Name>
struct AddedField {
  template <class Row>
  using Before = SplicedRow<Row, position_of_edited<Row, Name>(), 1>;
};

template <FixedText Name, class Old>
struct WidenedField {
  template <class Row>
  static constexpr std::size_t position() {
    constexpr std::size_t at = position_of_edited<Row, Name>();
    static_assert(can_copy<Old, std::tuple_element_t<at, FieldTypes<Row>>>(),
                  "the field cannot hold every value of its old type. Declare a model::layout() with functions");
    return at;
  }
  template <class Row>
  using Before = SplicedRow<Row, position<Row>(), 1, NamedField<Name, Old>>;
};

template <FixedText Name, std::size_t OldPosition>
struct MovedField {
  template <class Row>
  using Rest = SplicedRow<Row, position_of_edited<Row, Name>(), 1>;
  template <class Row>
  using Before = SplicedRow<Rest<Row>, former_position<Rest<Row>, OldPosition>(), 0,
                            FieldOfRow<Row, position_of_edited<Row, Name>()>>;
};

template <FixedText Name, class Old, std::size_t OldPosition>
struct RemovedField {
  template <class Row>
  static constexpr std::size_t position() {
    static_assert(position_in_schema<Row>(Name.view()) == count_fields<Row>(), "the row still has the removed field");
    return former_position<Row, OldPosition>();
  }
  template <class Row>
  using Before = SplicedRow<Row, position<Row>(), 0, NamedField<Name, Old>>;
};

template <class Kind>
struct FieldEdit {
  std::string_view name;  ///< of its layout
  bool is_lossy = false;

  /// Gives the layout another name. A table needs that if it gets the same edit of a field for a second time.
  constexpr FieldEdit named(std::string_view other) const { return {other, is_lossy}; }
};

template <class T>
struct IsFieldEdit : std::false_type {};
template <class Kind>
struct IsFieldEdit<FieldEdit<Kind>> : std::true_type {};

/// Returns the layout that makes `New`. `Written` is the next structure that the program has written out, which has the defaults.
template <class New, class Written, class Kind>
constexpr auto layout_making(const FieldEdit<Kind>& edit) {
  static_assert(IsStructure<New> && !IsConverted<New>, "only a row that is a structure has fields to edit");
  using Old = typename Kind::template Before<New>;
  // Only an added field needs a default, and it alone makes the row longer.
  using Up = CommonFields<true, Old, New, std::conditional_t<count_fields<Old>() < count_fields<New>(), Written, New>>;
  return LayoutOf<Old, New, Up, CommonFields<false, New, Old>>{edit.name, {}, {}, edit.is_lossy};
}

/// The functions of a layout usually name the table's newest structure. If edits follow it, it must leave out what they do.
template <class Layout, class New>
struct BeforeEdits {
  using Old = typename Layout::Old;
  using Made = typename Layout::New;

  struct Up {
    Layout layout;
    New operator()(const Old& old) const { return CommonFields<false, Made, New>()(layout.up(old)); }
  };
  struct Down {
    Layout layout;
    Old operator()(const New& row) const { return layout.down(CommonFields<true, New, Made>()(row)); }
  };
};

template <class New, class Written, class... Of>
constexpr auto layout_making(const LayoutOf<Of...>& layout) {
  if constexpr (HasFieldTuple<New>) {
    using Adapted = BeforeEdits<LayoutOf<Of...>, New>;
    return LayoutOf<typename Adapted::Old, New, typename Adapted::Up, typename Adapted::Down>{
        layout.name, {layout}, {layout}, layout.is_lossy};
  } else {
    return layout;
  }
}

/// Turns the first `Count` layouts and edits into layouts, of which the last makes `New`.
template <class New, class Written, std::size_t Count, class Parts>
constexpr auto layouts_making([[maybe_unused]] const Parts& parts) {
  if constexpr (Count == 0) {
    return std::tuple<>();
  } else {
    const auto last = layout_making<New, Written>(std::get<Count - 1>(parts));
    using Old = typename decltype(last)::Old;
    return std::tuple_cat(layouts_making<Old, std::conditional_t<HasFieldTuple<Old>, Written, Old>, Count - 1>(parts),
                          std::tuple(last));
  }
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// The row has gained this field, at any position. Existing rows get the default that the structure gives it. The layout is named
/// "added_FIELD", and the other edits name theirs likewise.
template <FixedText Field>
inline constexpr auto added = detail::FieldEdit<detail::AddedField<Field>>{detail::joined_text<"added_", Field>.view()};

/// This field had the type `Old`: a narrower integer, a float in place of a double, the same without std::optional, or a
/// container of those.
template <FixedText Field, class Old>
inline constexpr auto widened =
    detail::FieldEdit<detail::WidenedField<Field, Old>>{detail::joined_text<"widened_", Field>.view()};

/// A field, an enumerator or an alternative has a new name, and keeps its values. This holds at any depth of the key and the row.
/// Pass it to Commands::add() for a name in the parameters of commands. You can delete it once the migration has recorded the name.
template <FixedText Old, FixedText New>
inline constexpr auto renamed = detail::NameEdit{Old.view(), New.view(), true};

/// An enumerator or an alternative is gone, and an unrelated one has its number. The program starts only if no row has it.
template <FixedText Old, FixedText New>
inline constexpr auto replaced = detail::NameEdit{Old.view(), New.view(), false};

/// This field was at `OldPosition`, counted from 1.
template <FixedText Field, std::size_t OldPosition>
inline constexpr auto moved =
    detail::FieldEdit<detail::MovedField<Field, OldPosition>>{detail::joined_text<"moved_", Field>.view()};

/// The row had this field of the type `Old` at `OldPosition`, counted from 1. Its values are discarded, as by a lossy layout.
template <FixedText Field, class Old, std::size_t OldPosition>
inline constexpr auto removed = detail::FieldEdit<detail::RemovedField<Field, Old, OldPosition>>{
    detail::joined_text<"removed_", Field>.view(), true};

}  // namespace flotilla::model

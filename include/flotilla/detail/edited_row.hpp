// Derives the earlier type of a row from its present one, for model/edits.hpp. Applications must not use this.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/by_names.hpp"
#include "flotilla/detail/member_names.hpp"
#include "flotilla/fields.hpp"
#include "flotilla/model/fixed_text.hpp"

namespace flotilla::detail {

using model::FixedText;

template <FixedText First, FixedText Second>
inline constexpr FixedText<First.view().size() + Second.view().size()> joined_text{First.view(), Second.view()};

template <FixedText Name, class T>
struct NamedField {
  using Type = T;
  static constexpr std::string_view name = Name.view();
};

template <bool StoresNames, class... Fields>
struct NamesOfFields {};
template <class... Fields>
struct NamesOfFields<true, Fields...> {
  static constexpr std::array<std::string_view, sizeof...(Fields)> field_names{Fields::name...};
};

/// Is encoded and described exactly like a structure with these fields.
template <bool StoresNames, class... Fields>
struct EditedRow : NamesOfFields<StoresNames, Fields...> {
  std::tuple<typename Fields::Type...> flotilla_fields;
};

template <bool StoresNames, class... Fields, std::size_t I>
inline constexpr std::string_view member_name<EditedRow<StoresNames, Fields...>, I> =
    std::tuple_element_t<I, std::tuple<Fields...>>::name;

/// The name that the stored schema has for a field.
template <class Row, std::size_t I>
constexpr std::string_view name_in_schema() {
  if constexpr (HasFieldNames<Row>) {
    return names_of_fields<Row>()[I];
  } else {
    return member_name<Row, I>;
  }
}

/// Returns the position of a field, or the number of fields if there is none with this name.
template <class Row>
constexpr std::size_t position_in_schema(std::string_view name) {
  std::size_t position = 0;
  all_positions<count_fields<Row>()>(
      [&](auto at) { return name_in_schema<Row, decltype(at)::value>() != name && ++position > 0; });
  return position;
}

template <class Row, std::size_t I>
using FieldOfRow = NamedField<FixedText<name_in_schema<Row, I>().size()>(name_in_schema<Row, I>(), {}),
                              std::tuple_element_t<I, FieldTypes<Row>>>;

// These two are only for decltype.
template <class Row, std::size_t First, std::size_t... I>
std::tuple<FieldOfRow<Row, First + I>...> fields_from(std::index_sequence<I...>);
template <bool StoresNames, class... Fields>
EditedRow<StoresNames, Fields...> row_with(const std::tuple<Fields...>&);

/// The row with the fields `Inserted` in place of the `Skipped` ones that begin at the position `At`.
template <class Row, std::size_t At, std::size_t Skipped, class... Inserted>
using SplicedRow = decltype(row_with<HasFieldNames<Row>>(
    std::tuple_cat(fields_from<Row, 0>(std::make_index_sequence<At>()), std::tuple<Inserted...>(),
                   fields_from<Row, At + Skipped>(std::make_index_sequence<count_fields<Row>() - At - Skipped>()))));

/// Copies the fields that both rows have, and leaves the others as they are.
template <bool IsUp, class From, class To>
void copy_common_fields(const From& from, To& to) {
  [[maybe_unused]] const auto sources = with_fields(from, TieFields());
  [[maybe_unused]] const auto targets = with_fields(to, TieFields());
  all_positions<count_fields<To>()>([&]<std::size_t I>(std::integral_constant<std::size_t, I>) {
    constexpr std::size_t source = position_in_schema<From>(name_in_schema<To, I>());
    if constexpr (source < count_fields<From>()) copy_by_names<IsUp>(std::get<source>(sources), std::get<I>(targets));
    return true;
  });
}

/// Converts a row by the names of its fields. A field that `From` lacks gets the default that the structure `Defaults` gives it.
template <bool IsUp, class From, class To, class Defaults = To>
struct CommonFields {
  To operator()(const From& from) const {
    auto to = To();
    if constexpr (!std::is_same_v<To, Defaults>) copy_common_fields<false>(Defaults(), to);
    copy_common_fields<IsUp>(from, to);
    return to;
  }
};

}  // namespace flotilla::detail

// Reads and writes the rows of a declared table in each of its layouts. Applications must not use this.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/model/stored.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::detail {

/// A table with n layouts has n + 1 formats. Format 0 is the row type before the first layout, and format `newest` is V. A stored row
/// begins with the tag of its format. read() converts it up through all later layouts, and write() converts a V down.
template <class V, class... Layouts>
class RowFormats {
  static_assert(
      std::is_same_v<
          std::tuple<typename Layouts::Old..., V>,
          std::tuple<std::tuple_element_t<0, std::tuple<typename Layouts::Old..., V>>, typename Layouts::New...>>,
      "each layout of a table must begin with the type that the one before it makes, and the last one must make "
      "the table's row");
  static_assert((is_allowed_or_explained<typename Layouts::Old>() && ...), "the old row of a layout cannot be stored");

 public:
  static constexpr std::size_t newest = sizeof...(Layouts);

  /// `finished` names the finished layout that produced format 0. It is empty if there is none.
  template <std::size_t... I>
  constexpr RowFormats(std::string_view finished, const std::tuple<Layouts...>& layouts, std::index_sequence<I...>)
      : layouts_(layouts),
        names_{finished, std::get<I>(layouts).name...},
        tags_{tag_of_layout(finished), tag_of_layout(std::get<I>(layouts).name)...} {}

  constexpr const auto& names() const { return names_; }
  std::size_t format_of(std::uint32_t tag) const {
    for (std::size_t format = 0; format <= newest; ++format) {
      if (tags_[format] == tag) return format;
    }
    throw std::runtime_error("it is stored in a layout that this program does not declare");
  }

  V read(std::string_view row) const {
    if constexpr (IsText<V>) {
      return V(row);
    } else {
      const std::size_t format = format_of(take_tag(row));
      return read_from<0>(format, row);
    }
  }
  template <std::size_t I = newest>
  void write(ValueWriter& out, std::size_t format, const auto& row) const {
    if constexpr (I > 0) {
      if (format != I) return write<I - 1>(out, format, Type<I - 1>(std::get<I - 1>(layouts_).down(row)));
    }
    if (tags_[I] != 0) out.encoded(with_tag(tags_[I], {}));
    if constexpr (IsText<Type<I>>) {
      out.encoded(row);
    } else {
      encode(out, row);
    }
  }

  template <std::size_t I = 0>
  void describe(TableDeclaration& table) const {
    const auto canonical = [](std::string_view row) -> Bytes {
      if constexpr (IsText<Type<I>>) {
        return Bytes(row);
      } else {
        return encode_value(decode_as<I>(row));
      }
    };
    [[maybe_unused]] FormatDeclaration& format = table.add_format(names_[I], type_info<Type<I>>(), canonical);
    if constexpr (I > 0) {
      format.revert = [layout = std::get<I - 1>(layouts_)](std::string_view row) {
        return encode_value(Type<I - 1>(layout.down(decode_as<I>(row))));
      };
      format.convert = [self = *this](std::string_view row) {
        return encode_value(self.template up<I - 1>(decode_as<I - 1>(row)));
      };
      format.loses = [layout = std::get<I - 1>(layouts_)](std::string_view row) {
        const Type<I - 1> old = decode_as<I - 1>(row);
        return encode_value(Type<I - 1>(layout.down(layout.up(old)))) != encode_value(old);
      };
      format.is_lossy = std::get<I - 1>(layouts_).is_lossy;
      format.is_edit = HasFieldTuple<Type<I - 1>>;
    }
    if constexpr (I < newest) describe<I + 1>(table);
  }

 private:
  template <std::size_t I>
  using Type = std::tuple_element_t<I, std::tuple<typename Layouts::Old..., V>>;

  template <std::size_t I>
  static Type<I> decode_as(std::string_view bytes) {
    auto row = Type<I>();
    if (!decode_value(bytes, row)) throw std::runtime_error("it is not of the declared type");
    return row;
  }
  template <std::size_t I>
  V read_from(std::size_t format, std::string_view bytes) const {
    if constexpr (I < newest) {
      if (format != I) return read_from<I + 1>(format, bytes);
      return up_from<I>(decode_as<I>(bytes));
    } else {
      return decode_as<I>(bytes);
    }
  }
  template <std::size_t I>
  Type<I + 1> up(const Type<I>& old) const {
    const auto& layout = std::get<I>(layouts_);
    Type<I + 1> row = layout.up(old);
    if (!layout.is_lossy && encode_value(Type<I>(layout.down(row))) != encode_value(old))
      throw LostInLayout(layout.name);
    return row;
  }
  template <std::size_t I>
  V up_from(const Type<I>& row) const {
    if constexpr (I + 1 == newest) {
      return up<I>(row);
    } else {
      return up_from<I + 1>(up<I>(row));
    }
  }

  std::tuple<Layouts...> layouts_;
  std::array<std::string_view, newest + 1> names_;
  std::array<std::uint32_t, newest + 1> tags_;
};

}  // namespace flotilla::detail

// Decides whether another program can decode the arguments of a call, from the shape of its parameters
// (flotilla/shape.hpp). The answer is the same as that of the typed command's own decoding.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/encoding.hpp"

namespace flotilla::state {

class Shape {
 public:
  /// Returns nullopt if the text is malformed.
  static std::optional<Shape> parse(std::string_view text);

  bool accepts(std::span<const std::string_view> args) const;

 private:
  /// Types refer to each other by their positions in `types_`, because a structure may contain itself.
  struct Type {
    char kind = 0;           ///< its first character in the text
    std::size_t number = 0;  ///< the bits of an integer, or the size of an array
    std::vector<std::size_t> parts = {};
    std::vector<std::string> names = {};  ///< of the parts, if they have names
  };
  class Parser;

  bool read(ValueReader& in, const Type& type) const;
  bool read_map(ValueReader& in, const Type& type) const;
  bool read_list(ValueReader& in, const Type& type) const;
  bool read_named(ValueReader& in, const Type& type) const;

  std::vector<Type> types_;
  std::vector<std::size_t> parameters_;
};

}  // namespace flotilla::state

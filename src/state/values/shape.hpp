// Decides whether a program can decode the arguments of a call, from the shape of its parameters
// (flotilla/detail/type_info.hpp). The answer is the same as that of the typed command's own decoding.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/encoding.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

class Shape {
 public:
  /// Returns nullopt if the text is malformed.
  static std::optional<Shape> parse(std::string_view text);

  /// Returns the error that the typed command would return for arguments that do not fit. `first` is the number
  /// that the error gives to the first argument.
  [[nodiscard]] Result<void> check(std::span<const std::string_view> args, std::size_t first = 1) const;
  /// Does the same, but lets a structure lack its last fields. A timer gets their defaults when it runs.
  [[nodiscard]] Result<void> check_timer(std::span<const std::string_view> args) const;
  /// Says what is wrong with a value of the first type, such as "its value at [2] must be text"; nullopt if it fits.
  std::optional<std::string> problem_of(std::string_view value) const;

 private:
  /// Types refer to each other by their positions in `types_`, because a structure may contain itself.
  struct Type {
    char kind = 0;           ///< its first character in the text
    std::size_t number = 0;  ///< the bits of an integer, or the size of an array
    std::vector<std::size_t> parts = {};
    std::vector<std::string> names = {};  ///< of the parts, if they have names
  };
  class Parser;
  struct Misfit {
    std::string problem;    ///< continues a sentence about the value, such as "must be text"
    std::string path = {};  ///< of the value within its argument, such as ".items[2]"
    detail::CauseSet causes = {};
  };
  using Fit = tl::expected<void, Misfit>;

  static Fit misfit(std::string problem);
  static Fit within(std::string_view step, Fit wrong);
  static Fit must_be(const Type& type);
  Fit read(ValueReader& in, const Type& type) const;
  Fit read_map(ValueReader& in, const Type& type) const;
  Fit read_list(ValueReader& in, const Type& type) const;
  Fit read_variant(ValueReader& in, const Type& type) const;
  Fit read_whole(std::string_view value, const Type& type) const;
  Fit read_named(ValueReader& in, const Type& type) const;

  std::vector<Type> types_;
  std::vector<std::size_t> parameters_;
  bool may_lack_fields_ = false;
};

Shapes shapes_of(const Commands& commands);
/// Returns the unknown_command of a call whose arguments this voter cannot decode.
Error other_parameters(NodeId voter, std::string_view command);

}  // namespace flotilla::state

// Encodes JSON as a value of a known type. It is the reverse of detail::json_of_value(), in either style.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "encoding/json_view.hpp"
#include "encoding/scalar.hpp"

namespace flotilla::encoding {

/// How deeply the JSON of arguments can nest: one level for their array, two for each level of a value, because a map may be a list of
/// pairs, and one for {"base64": "..."}.
inline constexpr std::size_t arguments_depth_max = 2 * ValueReader::depth_max + 2;

/// A type together with the types that enclose it, which a recursive type refers to.
struct TypePlace {
  const detail::TypeTree& type;
  const detail::TypesAround* around = nullptr;
  unsigned depth = 0;
};

/// Where some JSON comes from, and how it is to be read.
struct ValueSource {
  std::size_t number = 1;         ///< of the argument, for errors
  bool has_text_keys = false;     ///< the integer keys of a map that is given as an object are encoded as texts
  std::string_view subject = {};  ///< what errors call the value, if it is not an argument
  bool needs_names = false;  ///< refuses an enumeration's number that has no name. Calls allow it, for ids and flags
  /// If this is set, it gets each value first, and returns true if it has encoded it. Imports accept more spellings in this way.
  std::function<bool(const TypePlace&, JsonView, ValueWriter&)> read_spelling = {};
  /// `route`, `web` and `transaction` each accept less than the other styles, which accept the same.
  detail::JsonStyle style = detail::JsonStyle::stored;
  std::string_view parameter = {};  ///< the name of the argument, if it has one
};

/// Arrays, and the objects of structures that name their fields, give the same bytes as flotilla::json_arguments().
[[nodiscard]] Result<void> encode_json(const TypePlace& place, JsonView value, const ValueSource& source,
                                       ValueWriter& out);
Result<Bytes> encode_json(const detail::TypeTree& type, JsonView value, const ValueSource& source);
/// Encodes an argument of a command line, which is JSON or else a string without its quotes.
Result<Bytes> encode_word(const detail::TypeTree& type, std::string_view word, const ValueSource& source);

/// Whether `is_wanted` holds for the type or for any type within it.
bool has_scalar(const detail::TypeTree& type, bool (*is_wanted)(const Scalar&));

}  // namespace flotilla::encoding

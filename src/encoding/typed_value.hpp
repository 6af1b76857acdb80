// Encodes JSON as a value of a known type. It is the reverse of detail::json_of_value(), in either style.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "encoding/json_view.hpp"
#include "encoding/scalar.hpp"

namespace flotilla::encoding {

/// The array of the arguments, two levels for each map that is a list of pairs, and {"base64": "..."}.
inline constexpr std::size_t arguments_depth_max = 2 * ValueReader::depth_max + 2;

/// A type within others.
struct TypePlace {
  const detail::TypeTree& type;
  const detail::TypesAround* around = nullptr;
  unsigned depth = 0;
};

struct ValueSource {
  std::size_t number = 1;         ///< of the argument, for errors
  bool has_text_keys = false;     ///< the integers that are the names in an object stay texts
  std::string_view subject = {};  ///< what errors call the value, if it is no argument
  bool needs_names = false;  ///< refuses a number without an enumerator, which a call may mean as an id or as flags
  /// Sees each value first, and returns whether it has written it. Files have more spellings than calls do.
  std::function<bool(const TypePlace&, JsonView, ValueWriter&)> read_spelling = {};
};

/// Arrays, and the objects of structures that name their fields, give the same bytes as flotilla::json_arguments().
[[nodiscard]] Result<void> encode_json(const TypePlace& place, JsonView value, const ValueSource& source,
                                       ValueWriter& out);
Result<Bytes> encode_json(const detail::TypeTree& type, JsonView value, const ValueSource& source);
/// Encodes a word of a command line, which is JSON or else a string without its quotes.
Result<Bytes> encode_word(const detail::TypeTree& type, std::string_view word, const ValueSource& source);

/// Whether the type has a part of which this holds.
bool has_scalar(const detail::TypeTree& type, bool (*is_wanted)(const Scalar&));

}  // namespace flotilla::encoding

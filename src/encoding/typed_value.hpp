// Encodes JSON as a value of a known type. It is the reverse of detail::json_of_value().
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

/// Who has written some JSON. All of them may send what detail::json_of_value() shows, except for "stored:N".
enum class Sender : std::uint8_t {
  client,
  /// The client of a route. Its decimals may be whole numbers, but its structures must be objects, and its texts UTF-8.
  visitor,
  /// Corrections and imports, which may also give a number that has no meaning as "stored:N".
  correction,
  /// A program that has declared the type itself, or an export of a release before 2.0: see json_with_stored_numbers().
  stored_numbers,
};

/// Where some JSON comes from, and how it is to be read.
struct ValueSource {
  std::size_t number = 1;         ///< of the argument, for errors
  bool has_text_keys = false;     ///< the integer keys of a map that is given as an object are encoded as texts
  std::string_view subject = {};  ///< what errors call the value, if it is not an argument
  Sender sender = Sender::client;
  /// If this is set, it gets each value first, and returns true if it has encoded it. Imports accept more spellings in this way.
  std::function<bool(const TypePlace&, JsonView, ValueWriter&)> read_spelling = {};
  /// If this is set, an object may spell a field in any way that gives the same result here.
  std::string (*normalized_name)(std::string_view) = nullptr;
  std::string_view parameter = {};  ///< the name of the argument, if it has one
};

/// Arrays, and the objects of structures that name their fields, give the same bytes as flotilla::json_arguments().
[[nodiscard]] Result<void> encode_json(const TypePlace& place, JsonView value, const ValueSource& source,
                                       ValueWriter& out);
Result<Bytes> encode_json(const detail::TypeTree& type, JsonView value, const ValueSource& source);
/// Encodes the text of a scalar, as a string in JSON or a part of a URL has it. An error continues a sentence about the value.
[[nodiscard]] Result<void> encode_text(const Scalar& scalar, std::string_view text, Sender sender, ValueWriter& out);
/// Encodes an argument of a command line, which is JSON or else a string without its quotes.
Result<Bytes> encode_word(const detail::TypeTree& type, std::string_view word, const ValueSource& source);

/// Whether `is_wanted` holds for the type or for any type within it.
bool has_scalar(const detail::TypeTree& type, bool (*is_wanted)(const Scalar&));

}  // namespace flotilla::encoding

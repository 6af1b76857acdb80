// Encodes JSON as a value of a known type. It is the reverse of detail::json_of_value().
#pragma once

#include <cstddef>

#include "encoding/value.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"
#include "flotilla/model/type_tree.hpp"

namespace flotilla::encoding {

/// The array of the arguments, two levels for each map that is a list of pairs, and {"base64": "..."}.
inline constexpr std::size_t arguments_depth_max = 2 * ValueReader::depth_max + 2;

struct ArgumentSource {
  std::size_t number = 1;              ///< of the argument, for errors
  const Document* document = nullptr;  ///< which has the value, if any
  bool has_text_keys = false;          ///< the integers that are the names in an object stay texts
  std::string_view subject = {};       ///< what errors call the value, if it is no argument
};

/// Arrays, and the objects of structures that name their fields, give the same bytes as flotilla::json_arguments().
Result<Bytes> encode_argument(const detail::TypeTree& type, const Json& value, const ArgumentSource& source);

}  // namespace flotilla::encoding

// Bytes that are not a text, such as an image or a hash.
//
// A Blob is stored like a std::string, and can replace one. In JSON, it is {"base64": "..."}; see docs/values.md.
#pragma once

#include <compare>
#include <string>
#include <utility>

#include "flotilla/encoding.hpp"

namespace flotilla::model {

struct Blob {
  Bytes bytes;

  // NOLINTNEXTLINE(modernize-use-nullptr): it mistakes the 0 of the generated comparison for a pointer
  friend auto operator<=>(const Blob&, const Blob&) = default;
};

}  // namespace flotilla::model

template <>
struct flotilla::detail::Conversion<flotilla::model::Blob> {
  static const Bytes& to(const model::Blob& blob) { return blob.bytes; }
  static model::Blob from(Bytes bytes) { return {std::move(bytes)}; }
  static std::string flotilla_route_note() { return "blob"; }
};

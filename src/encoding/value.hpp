// JSON that clients send, and that typed commands return.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "flotilla/error.hpp"

namespace flotilla::encoding {

using Json = nlohmann::json;

/// Owns a JSON value and destroys it without allocating memory. The destructor of a plain Json allocates, and ends the
/// process if that fails. Refer to the lists and objects in a document instead of copying them.
class Document {
 public:
  /// Both fail if the input is malformed, or nested too deeply. The values of a text may take about 64 MiB. The error is
  /// invalid_argument, such as "line 3, column 7: ...", where the text begins with `first_line`.
  static Result<Document> from_json(std::string_view text, std::size_t depth_max = 16, std::uint64_t first_line = 1);
  static std::optional<Document> from_msgpack(std::string_view bytes);
  Document(Document&&) = default;
  ~Document();

  Json& root() { return root_; }
  /// Whether an object has the same field twice. The last one counts.
  bool repeats_field() const { return repeats_field_; }

 private:
  Document() = default;

  Json root_;
  bool repeats_field_ = false;
};

/// Replaces {"base64": "..."} by the bytes, also within lists and objects. Returns false if one is no valid base64.
bool decode_bytes(Json& value);
/// Writes bytes that are no text as decode_bytes() reads them.
std::string write_json(const Json& value);

}  // namespace flotilla::encoding

#include "flotilla/call_json.hpp"

#include "http/text.hpp"
#include "http/value.hpp"

namespace flotilla {
namespace {

Bytes pack(const http::Json& value) {
  const std::vector<std::uint8_t> packed = http::Json::to_msgpack(value);
  return {packed.begin(), packed.end()};
}

}  // namespace

Result<std::vector<Bytes>> json_arguments(std::string_view array, bool typed) {
  auto parsed = http::Document::from_json(array);
  if (!parsed || !parsed->root().is_array()) {
    return tl::unexpected(Error(Errc::invalid_argument,
                                "the arguments are a JSON array such as [\"alice\", \"90\"], with at most 16 levels "
                                "and 64 MiB of parsed values"));
  }
  std::vector<Bytes> arguments;
  for (http::Json& value : parsed->root()) {
    if (!http::decode_bytes(value))
      return tl::unexpected(Error(Errc::invalid_argument, "an argument is no valid base64"));
    arguments.push_back(typed ? pack(value) : value.is_string() ? value.get<std::string>() : http::write_json(value));
  }
  return arguments;
}

Bytes typed_argument(std::string_view word) {
  auto value = http::Document::from_json(word);
  if (!value) return pack(word);
  return http::decode_bytes(value->root()) ? pack(value->root()) : pack(word);
}

std::string json_result(const Bytes& result, bool typed) {
  if (!typed) return http::json(result);
  if (result.empty()) return "null";
  auto value = http::Document::from_msgpack(result);
  return value ? http::write_json(value->root()) : http::json(result);
}

}  // namespace flotilla

#include "flotilla/call_json.hpp"

#include "flotilla/encoding.hpp"
#include "http/text.hpp"
#include "http/value.hpp"

namespace flotilla {
namespace {

Bytes pack(const http::Json& value) {
  const std::vector<std::uint8_t> packed = http::Json::to_msgpack(value);
  return {packed.begin(), packed.end()};
}

/// Copies the next value. JSON has only text as keys, so each other key becomes its JSON text: 1 becomes "1".
bool copy_with_text_keys(ValueReader& in, ValueWriter& out, bool is_key = false) {
  if (std::string_view value; in.text(value)) return out.text(value), true;
  if (is_key) {
    ValueWriter key;
    if (!copy_with_text_keys(in, key)) return false;
    return out.text(json_result(key.take(), true)), true;
  }
  if (in.nothing()) return out.nothing(), true;
  if (bool value = false; in.boolean(value)) return out.boolean(value), true;
  if (std::int64_t value = 0; in.integer(value)) return out.integer(value), true;
  if (std::uint64_t value = 0; in.natural(value)) return out.natural(value), true;
  if (double value = 0; in.number(value)) return out.number(value), true;
  std::size_t size = 0;
  const bool is_list = in.list(size);
  if (!is_list && !in.map(size)) return false;
  is_list ? out.list(size) : out.map(size);
  for (; size > 0; --size) {
    if ((!is_list && !copy_with_text_keys(in, out, true)) || !copy_with_text_keys(in, out)) return false;
  }
  in.leave();
  return true;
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
  if (auto value = http::Document::from_msgpack(result)) return http::write_json(value->root());
  ValueReader in(result);
  ValueWriter out;
  auto value = copy_with_text_keys(in, out) && in.at_end() ? http::Document::from_msgpack(out.take()) : std::nullopt;
  return value ? http::write_json(value->root()) : http::json(result);
}

}  // namespace flotilla

#include "cli/common/key_type.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/report.hpp"
#include "encoding/typed_json.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::cli {
namespace {

Bytes value_of_part(const detail::TypeTree& type, std::string_view text) {
  if (std::int64_t number = 0; type.kind == "i" && detail::integer_of(text, number)) return encode_value(number);
  if (std::uint64_t number = 0; type.kind == "u" && detail::integer_of(text, number)) return encode_value(number);
  return encode_value(text);
}

}  // namespace

Result<KeyType> KeyType::parse(std::string_view names) {
  constexpr std::array known{"string", "i8", "i16", "i32", "i64", "u8", "u16", "u32", "u64"};
  KeyType type;
  for (std::size_t begin = 0; begin <= names.size();) {
    const std::string_view name = names.substr(begin, names.find(',', begin) - begin);
    if (std::find(known.begin(), known.end(), name) == known.end()) {
      return fail(Errc::invalid_argument,
                  fmt::format("{} is not a key type. Use string, i8 to i64, or u8 to u64", in_quotes(name)));
    }
    type.tuple_.parts.push_back(detail::TypeTree::parse(name == "string" ? "text" : name).value());
    begin += name.size() + 1;
  }
  return type;
}

Result<Bytes> KeyType::encode(std::string_view text, bool is_prefix) const {
  if (is_prefix && text.empty()) return Bytes();
  const auto values = tuple_.parts.size() > 1 ? json_arguments(text, false) : std::vector{Bytes(text)};
  if (!values || values->size() > tuple_.parts.size() || (!is_prefix && values->size() < tuple_.parts.size())) {
    return fail(Errc::invalid_argument,
                fmt::format("the {} {} values",
                            is_prefix ? "prefix must be a JSON array of at most" : "key must be a JSON array of",
                            tuple_.parts.size()));
  }
  Bytes key;
  for (std::size_t i = 0; i < values->size(); ++i) {
    const detail::TypeTree& type = tuple_.parts[i];
    const auto part = encoding::key_of_value(type, value_of_part(type, (*values)[i]), i + 1 == tuple_.parts.size());
    if (!part) {
      return fail(Errc::invalid_argument,
                  fmt::format("{} is not a number of the type {}{}", in_quotes((*values)[i]), type.kind, type.number));
    }
    key += part->bytes;
  }
  return key;
}

Result<std::string> KeyType::decode(std::string_view key) const {
  if (tuple_.is_one_text())
    return json_bytes(key);  // only in a recorded table does a zero byte stand for the empty text
  const detail::TypeTree& type = tuple_.parts.size() == 1 ? tuple_.parts[0] : tuple_;
  const auto value = type.value_of_key(key);
  const auto text = value ? detail::json_of_value(type, *value) : std::nullopt;
  if (!text) return fail(Errc::invalid_argument, fmt::format("the key {} does not match --key-type", in_quotes(key)));
  return without_controls(*text);
}

}  // namespace flotilla::cli

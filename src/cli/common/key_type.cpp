#include "cli/common/key_type.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/keys.hpp"

namespace flotilla::cli {

struct KeyType::Part {
  std::string_view name;
  bool (*write)(KeyWriter& out, std::string_view text, bool last);
  bool (*read)(KeyReader& in, std::string& json, bool last);
};

namespace {

template <class T>
bool write_part(KeyWriter& out, std::string_view text, bool last) {
  T value{};
  if constexpr (std::is_integral_v<T>) {
    const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (code != std::errc() || end != text.data() + text.size()) return false;
  } else {
    value = text;
  }
  detail::write_key(out, value, last);
  return true;
}

template <class T>
bool read_part(KeyReader& in, std::string& json, bool last) {
  T value{};
  if (!detail::read_key(in, value, last)) return false;
  if constexpr (std::is_integral_v<T>) {
    json = std::to_string(value);
  } else {
    json = json_bytes(value);
  }
  return true;
}

template <class T>
constexpr KeyType::Part key_part(std::string_view name) {
  return {name, write_part<T>, read_part<T>};
}

constexpr std::array key_parts = {
    key_part<std::string>("string"), key_part<std::int8_t>("i8"),    key_part<std::int16_t>("i16"),
    key_part<std::int32_t>("i32"),   key_part<std::int64_t>("i64"),  key_part<std::uint8_t>("u8"),
    key_part<std::uint16_t>("u16"),  key_part<std::uint32_t>("u32"), key_part<std::uint64_t>("u64")};

}  // namespace

Result<KeyType> KeyType::parse(std::string_view names) {
  KeyType type;
  for (std::size_t begin = 0; begin <= names.size();) {
    const std::string_view name = names.substr(begin, names.find(',', begin) - begin);
    const auto part = std::ranges::find(key_parts, name, &Part::name);
    if (part == key_parts.end()) {
      return fail(Errc::invalid_argument,
                  fmt::format("{} is not a key type. Use string, i8 to i64, or u8 to u64", in_quotes(name)));
    }
    type.parts_.push_back(&*part);
    begin += name.size() + 1;
  }
  return type;
}

Result<Bytes> KeyType::encode(std::string_view text, bool is_prefix) const {
  if (is_prefix && text.empty()) return Bytes();
  const auto values = parts_.size() > 1 ? json_arguments(text, false) : std::vector{Bytes(text)};
  if (!values || values->size() > parts_.size() || (!is_prefix && values->size() < parts_.size())) {
    return fail(Errc::invalid_argument,
                fmt::format("the {} {} values",
                            is_prefix ? "prefix must be a JSON array of at most" : "key must be a JSON array of",
                            parts_.size()));
  }
  KeyWriter out;
  for (std::size_t i = 0; i < values->size(); ++i) {
    if (parts_[i]->write(out, (*values)[i], i + 1 == parts_.size())) continue;
    return fail(Errc::invalid_argument,
                fmt::format("{} is not a number of the type {}", in_quotes((*values)[i]), parts_[i]->name));
  }
  return out.take();
}

Result<std::string> KeyType::decode(std::string_view key) const {
  KeyReader in(key);
  std::vector<std::string> values(parts_.size());
  bool fits = true;
  for (std::size_t i = 0; fits && i < values.size(); ++i) fits = parts_[i]->read(in, values[i], i + 1 == values.size());
  if (!fits || !in.at_end())
    return fail(Errc::invalid_argument, fmt::format("the key {} does not match --key-type", in_quotes(key)));
  return values.size() == 1 ? values.front() : fmt::format("[{}]", fmt::join(values, ","));
}

}  // namespace flotilla::cli

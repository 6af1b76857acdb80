#include "encoding/value.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "encoding/text.hpp"

namespace flotilla::encoding {
namespace {

// These estimate the memory for the structure of a document, which can be thirty times as large as its text.
constexpr std::size_t slot_bytes = 2 * sizeof(Json);  ///< for each value, in a list that grows by doubling
constexpr std::size_t node_bytes = 64;                ///< in addition, for each key, string, list and object

/// Empties a value from the inside, because an empty one is destroyed without an allocation.
void dismantle(Json& value) noexcept {
  if (!value.is_structured()) return;
  for (Json& inner : value) dismantle(inner);
  value.clear();
}

/// The parser's own builder has no limit for the depth, and destroys large values after an error or a repeated key.
class Builder final : public Json::json_sax_t {
 public:
  Builder(Json& root, std::size_t depth_max, std::size_t bytes_max)
      : next_(&root), depth_max_(depth_max), bytes_max_(bytes_max) {}

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(std::int64_t value) override { return add(value); }
  bool number_unsigned(std::uint64_t value) override { return add(value); }
  bool number_float(double value, const std::string&) override { return add(value); }
  bool string(std::string& value) override { return add(value); }
  bool binary(Json::binary_t& value) override { return add(std::string(value.begin(), value.end())); }
  bool start_object(std::size_t) override { return enter(Json::value_t::object); }
  bool start_array(std::size_t) override { return enter(Json::value_t::array); }
  bool end_object() override { return leave(); }
  bool end_array() override { return leave(); }
  bool parse_error(std::size_t read, const std::string&, const Json::exception& error) override {
    // The parser's text begins with its own numbers, and may end with any amount of the input.
    std::string_view why = error.what();
    why = why.substr(0, why.find("; last read"));
    const std::size_t dash = why.find(" - ");
    problem = dash == why.npos ? "the number is too large" : why.substr(dash + 3);
    offset = std::max<std::size_t>(read, 1) - 1;
    return false;
  }
  bool key(std::string& name) override {
    const auto [field, is_new] = open_.back()->emplace(name, nullptr);
    if (!is_new) repeats_field = true;
    next_ = &*field;
    dismantle(*next_);
    bytes_ += node_bytes;
    return true;
  }

  bool repeats_field = false;
  std::string problem;
  std::optional<std::size_t> offset;  ///< of the problem

 private:
  bool add(Json value) {
    bytes_ += slot_bytes + (value.is_structured() || value.is_string() ? node_bytes : 0);
    if (bytes_ > bytes_max_)
      return problem = fmt::format("its parsed values take more than {} MiB", bytes_max_ >> 20), false;
    if (!open_.empty() && open_.back()->is_array()) next_ = &open_.back()->emplace_back();
    *next_ = std::move(value);
    return true;
  }
  bool enter(Json::value_t type) {
    if (!add(type)) return false;
    open_.push_back(next_);
    if (open_.size() > depth_max_) problem = fmt::format("it is nested more than {} levels deep", depth_max_);
    return open_.size() <= depth_max_;
  }
  bool leave() {
    open_.pop_back();
    return true;
  }

  Json* next_;
  std::vector<Json*> open_;
  std::size_t bytes_ = 0;
  const std::size_t depth_max_;
  const std::size_t bytes_max_;
};

tl::unexpected<Error> wrong_json(std::string_view text, std::uint64_t line, std::optional<std::size_t> offset,
                                 std::string problem) {
  if (!offset)
    return fail(Errc::invalid_argument, fmt::format("line {}: the JSON is not read, because {}", line, problem));
  const std::string_view before = text.substr(0, *offset);
  const auto column =
      std::ranges::count_if(before.substr(before.rfind('\n') + 1), [](char byte) { return (byte & 0xc0) != 0x80; });
  if (before.ends_with('\\')) problem += R"(; escape a backslash as \\)";
  const bool follows_comma = before.substr(0, before.find_last_not_of(" \t\r\n") + 1).ends_with(',');
  if (follows_comma && text.find_first_of("]}", *offset) == *offset) problem = "a comma must not follow the last item";
  return fail(Errc::invalid_argument,
              fmt::format("line {}, column {}: this is not JSON: {}",
                          line + static_cast<std::uint64_t>(std::ranges::count(before, '\n')), column + 1, problem));
}

}  // namespace

Result<Document> Document::from_json(std::string_view text, std::size_t depth_max, std::uint64_t first_line) {
  constexpr std::size_t bytes_max = 64u << 20;
  if (const std::size_t zero = text.find('\0'); zero != text.npos)  // the parser would ignore the rest
    return wrong_json(text, first_line, zero, "it has a zero byte, as UTF-16 does. Use UTF-8");
  Document document;
  Builder builder(document.root_, depth_max, bytes_max);
  if (!Json::sax_parse(text, &builder)) return wrong_json(text, first_line, builder.offset, builder.problem);
  document.repeats_field_ = builder.repeats_field;
  return document;
}

std::optional<Document> Document::from_msgpack(std::string_view bytes) {
  constexpr std::size_t depth_max = 256;  // a much deeper result would overflow the stack
  Document document;
  Builder builder(document.root_, depth_max, SIZE_MAX);
  if (!Json::sax_parse(bytes, &builder, Json::input_format_t::msgpack)) return std::nullopt;
  document.repeats_field_ = builder.repeats_field;
  return document;
}

Document::~Document() {
  dismantle(root_);
}

bool decode_bytes(Json& value) {
  if (value.is_object() && value.size() == 1 && value.contains("base64") && value["base64"].is_string()) {
    auto bytes = base64_decode(value["base64"].get<std::string>());
    if (!bytes) return false;
    dismantle(value);
    value = std::move(*bytes);
    return true;
  }
  return !value.is_structured() ||
         std::all_of(value.begin(), value.end(), [](Json& inner) { return decode_bytes(inner); });
}

std::string write_json(const Json& value) {
  if (value.is_string()) return json(value.get_ref<const std::string&>());
  if (!value.is_structured()) return value.dump();
  std::string text;
  for (const auto& [key, inner] : value.items()) {
    if (!text.empty()) text += ',';
    if (value.is_object()) text += Json(key).dump(-1, ' ', false, Json::error_handler_t::replace) + ':';
    text += write_json(inner);
  }
  return value.is_object() ? '{' + text + '}' : '[' + text + ']';
}

}  // namespace flotilla::encoding

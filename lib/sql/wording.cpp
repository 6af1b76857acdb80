#include "sql/wording.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "sql/relation.hpp"

namespace flotilla::sql {
namespace {

bool is_in_word(unsigned char byte) {
  return byte >= 0x80 || byte == '_' || (byte >= '0' && byte <= '9') || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

std::size_t token_size(std::string_view rest) {
  const auto through = [rest](std::string_view end) {
    return std::min(rest.find(end, end.size()), rest.size() - end.size()) + end.size();
  };
  if (rest.starts_with("--") || rest.starts_with("/*")) return through(rest[0] == '-' ? "\n" : "*/");
  if (rest[0] == '\'' || rest[0] == '"' || rest[0] == '`' || rest[0] == '[')
    return through(rest[0] == '[' ? "]" : rest.substr(0, 1));
  for (const std::string_view sign : {"->>", "<=", ">=", "<>", "!=", "==", "<<", ">>"}) {
    if (rest.starts_with(sign)) return sign.size();
  }
  return rest[0] == '?' || is_in_word(rest[0])
             ? std::find_if_not(rest.begin() + 1, rest.end(), is_in_word) - rest.begin()
             : 1;
}

/// Words are in lowercase, and each question mark has its number. Qualifiers such as `t.` are left out.
std::vector<std::string> tokens_of(std::string_view rest) {
  std::vector<std::string> tokens;
  for (std::size_t parameters = 0; !rest.empty();) {
    std::string token(rest.substr(0, token_size(rest)));
    rest.remove_prefix(token.size());
    if (static_cast<unsigned char>(token[0]) <= ' ' || token.starts_with("--") || token.starts_with("/*")) continue;
    if (token == "?") token += std::to_string(parameters + 1);
    if (std::size_t number = 0; token[0] == '?' && detail::integer_of(token.substr(1), number))
      parameters = std::max(parameters, number);
    if (token[0] != '\'') token = folded_name(token);
    if (token == "value" && tokens.size() > 1 && tokens.back() == ".") tokens.resize(tokens.size() - 2);
    tokens.push_back(std::move(token));
  }
  return tokens;
}

bool is_among(const std::string& token, std::string_view list) {
  return list.find(" " + token + " ") != std::string_view::npos;
}

}  // namespace

Wording::Wording(std::string_view text) {
  const std::vector<std::string> tokens = tokens_of(text);
  may_lose_collation_ = std::ranges::count(tokens, "collate") > 0 && std::ranges::count(tokens, "or") > 0;
  // After anything else, the field may be the argument of a function, or a part of a larger operand.
  constexpr std::string_view starts = " select where on having when and or not ( , ";
  const auto token = [&](std::size_t at) { return at < tokens.size() ? tokens[at] : ";"; };
  for (std::size_t at = 2; at < tokens.size(); ++at) {
    const bool is_call = tokens[at - 2] == "json_extract";
    if (tokens[at] != "value" || token(at + 1) != (is_call ? "," : "->>") || token(at + 2)[0] != '\'') continue;
    std::size_t before = at - (is_call ? 3 : 1);
    std::size_t after = at + (is_call ? 4 : 3);
    for (; token(before) == "(" && token(after) == ")"; ++after) --before;
    if (token(after) == "not") ++after;
    if (!is_among(token(before), starts) || !is_among(token(after), " = == <> != < <= > >= between in ")) continue;
    while (is_among(token(++after), " ( - . ")) continue;
    const std::string& path = tokens[at + 2];
    const std::size_t begin = path.starts_with("'$.") ? 3 : 1;
    Comparison found{path.substr(begin, path.size() - begin - 1)};
    const std::string operand = token(after);
    const bool is_number = operand[0] >= '0' && operand[0] <= '9';
    if (token(after + 1) != "|" &&
        (is_number || (operand[0] == '?' && detail::integer_of(operand.substr(1), found.parameter))))
      comparisons_.push_back(std::move(found));
  }
}

void Wording::check_fields(std::string_view value, std::span<const Value> parameters) const {
  const auto json = encoding::JsonView::parse(value);
  if (!json || !json->is_object()) return;
  encoding::JsonView name, content;
  for (encoding::JsonView::Items fields(*json); fields.next(name) && fields.next(content);) {
    for (const auto& [field, parameter] : comparisons_) {
      if (!content.is_string() || parameter > parameters.size() || field != name.string()) continue;
      if (parameter == 0 || std::holds_alternative<std::int64_t>(parameters[parameter - 1]) ||
          std::holds_alternative<double>(parameters[parameter - 1]))
        refuse(fmt::format("cannot compare the JSON string {0} with a number. Write CAST(value->>'{0}' AS NUMERIC)",
                           field));
    }
  }
}

}  // namespace flotilla::sql

#include "sql/typing/tokens.hpp"

#include <algorithm>
#include <map>

#include "flotilla/detail/unicode.hpp"
#include "flotilla/detail/value_text.hpp"
#include "sql/scans/relation.hpp"

namespace flotilla::sql {
namespace {

bool has_digit_at(std::string_view text, std::size_t at) {
  return at < text.size() && text[at] >= '0' && text[at] <= '9';
}

bool is_in_word(unsigned char byte) {
  return byte >= 0x80 || byte == '_' || byte == '$' || (byte >= '0' && byte <= '9') ||
         ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

std::size_t end_of_word(std::string_view text, std::size_t from) {
  return std::find_if_not(text.begin() + from, text.end(), is_in_word) - text.begin();
}

std::size_t size_through(std::string_view text, std::size_t from, std::string_view end) {
  return std::min(text.find(end, from), text.size() - end.size()) + end.size();
}

std::pair<Token::Kind, std::size_t> first_token(std::string_view rest) {
  using enum Token::Kind;
  if (rest[0] == '[') return {quoted_name, size_through(rest, 1, "]")};
  if (rest.starts_with("x'") || rest.starts_with("X'")) return {blob, size_through(rest, 2, "'")};
  std::size_t size = 0;
  if (is_among(rest.substr(0, 1), "' \" `")) {
    while (rest.substr(size).starts_with(rest[0])) size = size_through(rest, size + 1, rest.substr(0, 1));
    return {rest[0] == '\'' ? text : quoted_name, size};
  }
  if (has_digit_at(rest, rest[0] == '.' ? 1 : 0)) {
    do size = end_of_word(rest, size + 1);
    while (rest.substr(size).starts_with('.') ||
           (is_among(rest.substr(size - 1, 2), "e+ e- E+ E-") && !is_among(rest.substr(0, 2), "0x 0X")));
    return {number, size};
  }
  if (is_among(rest.substr(0, 1), "? : @ $")) return {parameter, end_of_word(rest, 1)};
  if (is_in_word(rest[0])) return {word, end_of_word(rest, 1)};
  return {sign, rest.starts_with("->>") ? 3 : is_among(rest.substr(0, 2), "-> <= >= <> != == << >> ||") ? 2 : 1};
}

bool lacks_closing_quote(std::string_view token) {
  if (token[0] == '[') return !token.ends_with(']');
  return std::ranges::count(token, token[0] == '"' || token[0] == '`' ? token[0] : '\'') % 2 != 0;
}

std::string unquoted(std::string_view quoted) {
  std::string text;
  for (std::size_t at = 1; at + 1 < quoted.size(); at += quoted[at] == quoted[0] && quoted[0] != '[' ? 2 : 1)
    text += quoted[at];
  return text;
}

}  // namespace

bool is_among(std::string_view word, std::string_view list) {
  for (std::size_t at = 0, end = 0; at < list.size(); at = end + 1) {
    end = std::min(list.find(' ', at), list.size());
    if (list.substr(at, end - at) == word) return true;
  }
  return false;
}

bool Token::is(std::string_view list) const {
  return (kind == Kind::word || kind == Kind::sign) && is_among(text, list);
}

std::vector<Token> tokens_of(std::string_view wording) {
  std::vector<Token> tokens;
  std::map<std::string, std::size_t> named;
  std::size_t parameters = 0;
  for (std::size_t at = 0; (at = wording.find_first_not_of(" \t\r\n\f\v", at)) != std::string_view::npos;) {
    const std::string_view rest = wording.substr(at);
    if (rest.starts_with("--") || rest.starts_with("/*")) {
      at += size_through(rest, 2, rest[0] == '-' ? "\n" : "*/");
      continue;
    }
    if (rest.starts_with(detail::byte_order_mark)) {  // SQLite takes it for white space
      at += detail::byte_order_mark.size();
      continue;
    }
    const auto [kind, size] = first_token(rest);
    const bool has_quotes = kind == Token::Kind::text || kind == Token::Kind::quoted_name;
    Token& token = tokens.emplace_back(
        Token{kind, has_quotes ? unquoted(rest.substr(0, size)) : std::string(rest.substr(0, size)), at, at + size});
    if (has_quotes || kind == Token::Kind::blob) token.is_unfinished = lacks_closing_quote(rest.substr(0, size));
    if (kind == Token::Kind::word || kind == Token::Kind::quoted_name) token.text = detail::in_lowercase(token.text);
    if (kind == Token::Kind::parameter &&
        (rest[0] != '?' || !detail::integer_of(token.text.substr(1), token.parameter)))
      token.parameter = rest[0] == '?' ? parameters + 1 : named.emplace(token.text, parameters + 1).first->second;
    parameters = std::max(parameters, token.parameter);
    at += size;
  }
  tokens.emplace_back();
  return tokens;
}

}  // namespace flotilla::sql

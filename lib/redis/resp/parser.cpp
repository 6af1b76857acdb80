#include "redis/resp/parser.hpp"

#include <cctype>
#include <optional>

#include <fmt/format.h>

#include "flotilla/detail/hex.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

constexpr std::size_t line_bytes_max = 64 * 1024;

[[noreturn]] void fail(std::string_view why) {
  refuse(fmt::format("ERR Protocol error: {}", why));
}

/// Returns the line at `at` without its end, and moves `at` behind it. nullopt: it has not arrived.
std::optional<std::string_view> take_line(std::string_view in, std::size_t& at, std::string_view too_long) {
  const std::size_t end = in.find('\n', at);
  if (end == std::string_view::npos) {
    if (in.size() - at > line_bytes_max) fail(too_long);
    return std::nullopt;
  }
  std::string_view line = in.substr(at, end - at);
  if (line.ends_with('\r')) line.remove_suffix(1);
  at = end + 1;
  return line;
}

bool is_space(char c) {
  return std::isspace(static_cast<unsigned char>(c)) != 0;
}

/// Reads a word in quotes, of which `line` begins with the first. Removes it from `line`.
std::string take_quoted(std::string_view& line) {
  constexpr std::string_view unbalanced = "unbalanced quotes in request";
  const char quote = line[0];
  line.remove_prefix(1);
  std::string word;
  while (!line.empty() && line[0] != quote) {
    char c = line[0];
    std::size_t used = 1;
    if (c == '\\' && line.size() > 1 && quote == '\'' && line[1] == '\'') {
      c = '\'';
      used = 2;
    } else if (c == '\\' && line.size() > 1 && quote == '"') {
      const auto is_hex = [&](std::size_t i) { return std::isxdigit(static_cast<unsigned char>(line[i])) != 0; };
      if (line[1] == 'x' && line.size() > 3 && is_hex(2) && is_hex(3)) {
        c = detail::bytes_of_hex(line.substr(2, 2))->front();
        used = 4;
      } else {
        constexpr std::string_view names = "nrtba";
        constexpr std::string_view meanings = "\n\r\t\b\a";
        const std::size_t known = names.find(line[1]);
        c = known == std::string_view::npos ? line[1] : meanings[known];
        used = 2;
      }
    }
    word += c;
    line.remove_prefix(used);
  }
  if (line.empty()) fail(unbalanced);
  line.remove_prefix(1);
  if (!line.empty() && !is_space(line[0])) fail(unbalanced);
  return word;
}

}  // namespace

void Parser::forget() {
  constexpr std::size_t places_kept = 128;
  quoted_.clear();
  quoted_bytes_ = 0;
  if (places_.empty() && places_.capacity() > places_kept) places_.shrink_to_fit();
}

bool Parser::read_line(std::string_view in, std::size_t& at, const ParserLimits& limits, Words& words) {
  auto line = take_line(in, at, "too big inline request");
  if (!line) return false;
  // A web page can make a browser send these lines here. The rest would be its commands.
  if (is(line->substr(0, 5), "POST ") || is(line->substr(0, 5), "HOST:")) fail("this port is not for browsers");
  while (!line->empty()) {
    if (is_space((*line)[0])) {
      line->remove_prefix(1);
    } else if (words.size() == limits.words_max) {
      fail("too many words in an inline request");
    } else if ((*line)[0] == '"' || (*line)[0] == '\'') {
      words.push_back(quoted_.emplace_back(take_quoted(*line)));
      quoted_bytes_ += sizeof(std::string) + words.back().size();
    } else {
      std::size_t size = 0;
      while (size < line->size() && !is_space((*line)[size])) ++size;
      words.push_back(line->substr(0, size));
      line->remove_prefix(size);
    }
  }
  return true;
}

bool Parser::read(std::string_view in, std::size_t& at, const ParserLimits& limits, Words& words) {
  words.clear();
  if (at >= in.size()) return false;
  if (next_ == 0 && in[at] != '*') return read_line(in, at, limits, words);
  const bool stranger = limits.words_max != ParserLimits().words_max;
  std::size_t next = at + next_;
  if (next_ == 0) {
    const auto head = take_line(in, next, "too big mbulk count string");
    if (!head) return false;
    const auto count = integer_of(head->substr(1));
    if (!count || *count > static_cast<std::int64_t>(limits.words_max))
      fail(stranger ? "unauthenticated multibulk length" : "invalid multibulk length");
    left_ = *count;
    next_ = next - at;
  }
  for (; left_ > 0; --left_) {
    if (next < in.size() && in[next] != '$') fail(fmt::format("expected '$', got '{}'", in[next]));
    const auto line = take_line(in, next, "too big bulk count string");
    if (!line) return false;
    const auto size = line->empty() ? std::nullopt : integer_of(line->substr(1));
    if (!size || *size < 0 || *size > static_cast<std::int64_t>(limits.word_bytes_max))
      fail(stranger ? "unauthenticated bulk length" : "invalid bulk length");
    const auto bytes = static_cast<std::size_t>(*size);
    if (next - at + bytes > limits.bytes_max) fail("too big command");
    if (in.size() < next + bytes + 2) return false;
    places_.emplace_back(next - at, bytes);
    next += bytes + 2;
    next_ = next - at;
  }
  for (const auto& [begin, size] : places_) words.push_back(in.substr(at + begin, size));
  places_.clear();
  next_ = 0;
  at = next;
  return true;
}

}  // namespace flotilla::redis

#include "redis/resp/writer.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <stdexcept>

#include <fmt/format.h>

#include "redis/resp/limit.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

constexpr std::string_view line_end = "\r\n";

void append_count(std::string& out, char type, std::int64_t value) {
  char digits[24];
  digits[0] = type;
  char* const end = std::to_chars(digits + 1, digits + sizeof(digits), value).ptr;
  out.append(digits, end).append(line_end);
}

std::int64_t count_of(std::string_view digits) {
  std::int64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return value;
}

}  // namespace

void Writer::expect(std::size_t bytes) const {
  if (text_.size() + bytes > limit_)
    throw LimitReached(fmt::format("the reply would have more than {} MiB", limit_ >> 20));
}

void Writer::line(char type, std::string_view text) {
  expect(text.size());
  text_.push_back(type);
  text_.append(text).append(line_end);
}

void Writer::count(char type, std::int64_t value) {
  append_count(text_, type, value);
}

void Writer::text_line(char type, std::string_view text) {
  const std::size_t begin = text_.size();
  line(type, text);
  // A line break within the text would begin another reply.
  std::replace_if(
      text_.begin() + static_cast<std::ptrdiff_t>(begin), text_.end() - 2,
      [](char c) { return c == '\r' || c == '\n'; }, ' ');
}

void Writer::bulk(std::string_view bytes) {
  expect(bytes.size());
  count('$', static_cast<std::int64_t>(bytes.size()));
  text_.append(bytes).append(line_end);
}

void Writer::number(double value) {
  differs_in_2();
  line(',', text_of(value));
}

void Writer::verbatim(std::string_view text) {
  differs_in_2();
  count('=', static_cast<std::int64_t>(text.size() + 4));
  text_.append("txt:").append(text).append(line_end);
}

void Writer::null() {
  expect(0);
  differs_in_3();
  text_ += "$-1\r\n";
}

void Writer::null_array() {
  differs_in_3();
  text_ += "*-1\r\n";
}

void Writer::pairs(std::size_t size) {
  differs_in_2();
  differs_in_3();
  count('@', static_cast<std::int64_t>(size));
}

void Writer::insert(char type, std::size_t begin, std::size_t size) {
  std::string head;
  append_count(head, type, static_cast<std::int64_t>(size));
  text_.insert(begin, head);
}

void Writer::append(std::string_view replies) {
  expect(replies.size());
  text_[0] = static_cast<char>(text_[0] | replies[0]);
  text_.append(replies.substr(1));
}

std::string Writer::take() {
  std::string taken = "0";
  taken.swap(text_);
  return taken;
}

std::string_view take_replies(std::string_view& replies, std::size_t count) {
  std::size_t at = 0;
  for (auto left = static_cast<std::int64_t>(count); left > 0;) {
    const char type = replies.at(at);
    if (type == '^' || type == ';') {
      ++at;
      continue;
    }
    const std::size_t end = replies.find(line_end, at);
    const std::string_view text = replies.substr(at + 1, end - at - 1);
    const bool goes_back = (type == '$' || type == '=') && count_of(text) < -1;
    if (end == std::string_view::npos || goes_back) throw std::runtime_error("a stored reply is malformed");
    at = end + line_end.size();
    --left;
    if (type == '$' || type == '=') {
      if (text != "-1") at += static_cast<std::size_t>(count_of(text)) + line_end.size();
    } else if (type == '*' || type == '~') {
      left += std::max<std::int64_t>(count_of(text), 0);
    } else if (type == '%' || type == '@' || type == '&') {
      left += 2 * count_of(text);
    }
  }
  const std::string_view taken = replies.substr(0, at);
  replies.remove_prefix(at);
  return taken;
}

void convert(std::string_view replies, int protocol, std::string& out) {
  if (!replies.empty()) convert(replies[0], replies.substr(1), protocol, out);
}

void convert(char form, std::string_view replies, int protocol, std::string& out) {
  const int differs = form - '0';
  if ((differs & (protocol == 2 ? 1 : 2)) == 0) {
    out += replies;
    return;
  }
  while (!replies.empty()) {
    if (replies[0] == '^' || replies[0] == ';') {
      if (protocol == (replies[0] == '^' ? 3 : 2)) out += "*2\r\n";
      replies.remove_prefix(1);
      continue;
    }
    const std::size_t end = replies.find(line_end);
    const char type = replies[0];
    const std::string_view text = replies.substr(1, end - 1);
    const std::string_view line = replies.substr(0, end + 2);
    replies.remove_prefix(end + 2);
    if (type == '$' || type == '=') {
      if (text == "-1") {
        out += protocol == 3 ? "_\r\n" : "$-1\r\n";
        continue;
      }
      const auto size = static_cast<std::size_t>(count_of(text));
      const std::string_view bytes = replies.substr(0, size + 2);
      replies.remove_prefix(size + 2);
      if (type == '=' && protocol == 2) {
        append_count(out, '$', static_cast<std::int64_t>(size) - 4);
        out += bytes.substr(4);
      } else {
        out.append(line).append(bytes);
      }
    } else if (type == '&') {
      append_count(out, protocol == 2 ? '*' : '%', count_of(text));
    } else if (type == '@') {
      append_count(out, '*', count_of(text) * (protocol == 2 ? 2 : 1));
    } else if (protocol == 3) {
      out += line == "*-1\r\n" ? "_\r\n" : line;
    } else if (type == '#') {
      append_count(out, ':', text == "t" ? 1 : 0);
    } else if (type == ',' || type == '(') {
      append_count(out, '$', static_cast<std::int64_t>(text.size()));
      out.append(text).append(line_end);
    } else if (type == '%' || type == '~') {
      append_count(out, '*', count_of(text) * (type == '%' ? 2 : 1));
    } else {
      out += line;
    }
  }
}

}  // namespace flotilla::redis

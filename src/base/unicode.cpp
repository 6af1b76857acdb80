#include "flotilla/detail/unicode.hpp"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>

#include <fmt/format.h>
#include <boost/locale/utf.hpp>

namespace flotilla::detail {
namespace {

/// Returns the size of the longest beginning that is valid UTF-8.
std::size_t valid_bytes(std::string_view bytes) {
  std::string_view rest = bytes;
  while (!rest.empty()) {
    const std::size_t size = static_cast<unsigned char>(rest[0]) < 0x80 ? 1 : character_bytes(rest);
    if (size == 0) break;
    rest.remove_prefix(size);
  }
  return bytes.size() - rest.size();
}

}  // namespace

std::size_t character_bytes(std::string_view text) {
  namespace utf = boost::locale::utf;
  const char* next = text.data();
  const utf::code_point code = utf::utf_traits<char>::decode(next, text.data() + text.size());
  return code == utf::illegal || code == utf::incomplete ? 0 : static_cast<std::size_t>(next - text.data());
}

bool is_utf8(std::string_view bytes) {
  return valid_bytes(bytes) == bytes.size();
}

Result<std::string> utf8_text(std::string_view bytes, std::uint64_t first_line) {
  std::string text(bytes.substr(bytes.starts_with(byte_order_mark) ? byte_order_mark.size() : 0));
  if (text.find('\n') == std::string::npos) std::ranges::replace(text, '\r', '\n');
  // UTF-16 without a byte order mark is often valid UTF-8, so only its zero bytes give it away.
  const std::size_t zero = text.find('\0');
  const std::size_t wrong = std::min(zero, valid_bytes(text));
  if (wrong == text.size()) return text;
  return fail(Errc::invalid_argument,
              fmt::format("line {}: this is not UTF-8{}. Save the file as UTF-8",
                          first_line + std::ranges::count(std::string_view(text).substr(0, wrong), '\n'),
                          zero == std::string::npos ? "" : ", and has zero bytes as UTF-16 does"));
}

Result<Recoder> Recoder::from(const std::string& encoding) {
  iconv_t converter = ::iconv_open("UTF-8", encoding.c_str());
  if (reinterpret_cast<std::intptr_t>(converter) == -1)
    return fail(Errc::invalid_argument,
                fmt::format("this system knows no encoding {}. `iconv -l` lists them", encoding));
  Recoder recoder;
  recoder.converter_.reset(converter, [](void* own) { ::iconv_close(static_cast<iconv_t>(own)); });
  return recoder;
}

bool Recoder::append(std::string_view bytes, std::string& text) {
  rest_ += bytes;
  char* from = rest_.data();
  std::size_t left = rest_.size();
  int code = E2BIG;
  while (code == E2BIG) {
    std::array<char, 16384> chunk{};
    char* to = chunk.data();
    std::size_t room = chunk.size();
    // At the end of the input, iconv must be flushed. Some encodings hold a character back in case a combining accent follows.
    char** const input = bytes.empty() ? nullptr : &from;
    code = ::iconv(static_cast<iconv_t>(converter_.get()), input, &left, &to, &room) == SIZE_MAX ? errno : 0;
    text.append(chunk.data(), to);
  }
  rest_.erase(0, rest_.size() - left);
  return code != EILSEQ;
}

}  // namespace flotilla::detail

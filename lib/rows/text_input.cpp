#include "rows/text_input.hpp"

#include <algorithm>
#include <array>

#include "flotilla/detail/value_text.hpp"
#include "rows/errors.hpp"

namespace flotilla::detail::rows {
namespace {

constexpr std::size_t piece_bytes = std::size_t{64} << 10;

void refuse_other_files(std::string_view beginning) {
  using namespace std::string_view_literals;
  const auto is = [&](auto... signatures) { return (beginning.starts_with(signatures) || ...); };
  if (is("PK\x03\x04", "\xD0\xCF\x11\xE0"))
    throw InputError("this is a workbook or a ZIP archive. Save the sheet as CSV");
  if (is("\x1F\x8B", "\x28\xB5\x2F\xFD", "\3757zXZ", "BZh91AY"))
    throw InputError("the file is compressed. Unpack it into a pipe, and import -");
  if (is("SQLite format 3\0"sv))
    throw InputError("this is a database of SQLite. `sqlite3 -json` writes what can be imported");
}

bool has_mark_of_utf16_or_utf32(std::string_view bytes) {
  using namespace std::string_view_literals;
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF") || bytes.starts_with("\0\0\xFE\xFF"sv);
}

void refuse_zero_bytes(std::string_view text) {
  if (text.find('\0') == std::string_view::npos) return;
  throw InputError("this has a zero byte, so it is no text, or else it needs --encoding utf-16le or utf-16be");
}

bool looks_like_json(std::string_view text) {
  text = trimmed(text);
  if (text.starts_with('[')) return trimmed(text.substr(1)).find_first_of("{[]") == 0;
  return text.empty() || text.starts_with('{');
}

}  // namespace

void TextInput::begin(const std::string& encoding) {
  more();
  refuse_other_files(text_);
  // iconv removes some marks, so they must be noticed before it runs.
  const bool has_wide_mark = has_mark_of_utf16_or_utf32(text_);
  if (encoding.empty() && has_wide_mark)
    throw InputError(
        "this is not UTF-8, but begins as UTF-16 and UTF-32 do. Add --encoding utf-16 or --encoding utf-32");
  if (!encoding.empty()) {
    encoding_ = encoding;
    recoder_ = value_or_throw(Recoder::from(encoding));
    const std::string bytes = std::exchange(text_, {});
    has_invalid_bytes_ = !recoder_->append(bytes, text_);
    if (has_ended_ && !has_invalid_bytes_)
      has_invalid_bytes_ = !recoder_->append({}, text_) || recoder_->is_within_character();
    // Most encodings accept any bytes, and would turn the file into wrong letters without an error.
    if (bytes.starts_with(byte_order_mark) && !text_.starts_with(byte_order_mark))
      throw InputError("this begins with the byte order mark of UTF-8, so it is not {}. Leave out --encoding",
                       encoding);
    if (constexpr std::string_view swapped_mark = "\xEF\xBF\xBE"; text_.starts_with(swapped_mark))
      throw InputError("the byte order mark says that this is not {}. Use --encoding utf-16", encoding);
  }
  if (text_.starts_with(byte_order_mark)) at_ = byte_order_mark.size();
  had_mark_ = has_wide_mark || at_ > 0;
  // The search for a header would report a wrong encoding as some other mistake.
  refuse_zero_bytes(rest().substr(0, rest().find_first_of("\r\n")));
}

bool TextInput::read_piece() {
  if (has_ended_ || has_invalid_bytes_) return false;
  std::array<char, piece_bytes> piece{};
  const std::string_view bytes(piece.data(), value_or_throw(source_(piece)));
  has_ended_ = bytes.empty();
  if (!recoder_) return text_ += bytes, true;
  has_invalid_bytes_ = !recoder_->append(bytes, text_) || (has_ended_ && recoder_->is_within_character());
  return true;
}

bool TextInput::more() {
  text_.erase(0, std::exchange(at_, 0));
  const std::size_t before = text_.size();
  if (before > record_bytes_max)
    throw InputError(
        "this row does not end within {} MiB, which is the limit. A closing quote or bracket may be missing",
        record_bytes_max >> 20);
  // The last growth goes straight to the limit. Otherwise the string would double once more for only a few bytes.
  const std::size_t wanted = before > record_bytes_max / 4 ? record_bytes_max + 1 : std::max(2 * before, piece_bytes);
  text_.reserve(wanted + 4 * piece_bytes);
  while (text_.size() < wanted && read_piece()) {
  }
  if (text_.size() == before && has_invalid_bytes_)
    throw InputError("these bytes are no text in {}. Name the right one with --encoding", encoding_);
  return text_.size() > before;
}

void TextInput::consume(std::size_t bytes) {
  const std::string_view taken = rest().substr(0, bytes);
  if (taken.empty()) return;
  for (std::size_t at = 0; (at = taken.find('\r', at)) != taken.npos; ++at) ++line_;
  for (std::size_t at = 0; (at = taken.find('\n', at)) != taken.npos; ++at)
    line_ += (at == 0 ? follows_return_ : taken[at - 1] == '\r') ? 0 : 1;
  follows_return_ = taken.back() == '\r';
  at_ += taken.size();
}

void TextInput::skip_line() {
  // The byte after the line ending is read too, so that a \r\n is not split.
  while (rest().substr(0, rest().size() - 1).find_first_of("\r\n") == std::string_view::npos && more()) {
  }
  const std::size_t end = std::min(rest().find_first_of("\r\n"), rest().size());
  consume(std::min(end + (rest().substr(end).starts_with("\r\n") ? 2 : 1), rest().size()));
}

void TextInput::check_text(std::size_t bytes) const {
  if (std::all_of(rest().begin(), rest().begin() + bytes, [](signed char byte) { return byte > 0; })) return;
  refuse_zero_bytes(rest().substr(0, bytes));
  if (is_utf8(rest().substr(0, bytes))) return;
  throw InputError(
      "this is not UTF-8. Name its encoding: if Windows has saved it in western Europe or America, "
      "add --encoding windows-1252");
}

Result<void> read(const Source& source, const Reading& how, const Take& take) {
  TextInput in(source);
  try {
    in.begin(how.encoding);
    while (in.line() <= how.skipped_lines && (!in.rest().empty() || in.more())) in.skip_line();
    const bool has_csv_options = !how.columns.empty() || !how.delimiter.empty() || how.has_quotes.has_value() ||
                                 !how.comment.empty() || how.has_short_rows || how.has_escapes.has_value();
    const bool is_json = how.format ? how.format == Format::json_lines : !has_csv_options && looks_like_json(in.rest());
    if (is_json && has_csv_options)
      return fail(Errc::invalid_argument,
                  "--columns, --delimiter, --quotes, --escapes, --comment and --short-rows are only for CSV");
    is_json ? read_json_lines(in, how, take) : read_csv(in, how, take);
    return {};
  } catch (const InputError& invalid) {
    return fail(Errc::invalid_argument, fmt::format("line {}: {}", in.line(), invalid.what()));
  } catch (const ForwardedError& forwarded) {
    return fail(forwarded.code, forwarded.what(), forwarded.causes);
  }
}

}  // namespace flotilla::detail::rows

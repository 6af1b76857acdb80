#include "cli/rows/results.hpp"

#include <array>
#include <charconv>
#include <cmath>

#include "cli/common/bytes.hpp"
#include "cli/rows/transfer.hpp"
#include "client/internal_calls.hpp"
#include "encoding/json_view.hpp"
#include "encoding/scalar.hpp"
#include "encoding/text.hpp"

namespace flotilla::cli {
namespace {

using detail::rows::ResultCell;

/// Spells a decimal without an exponent, and with all the places that its type names.
std::string decimal_digits(double number, std::string_view type) {
  std::array<char, 400> buffer{};
  std::string digits(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(),
                                                  number == 0 ? 0 : number, std::chars_format::fixed)
                                        .ptr);
  std::size_t places = 0;
  if (!encoding::take_prefix(type, "decimal(") || !detail::integer_of(encoding::take_digits(type), places) ||
      places == 0)
    return digits;
  if (digits.find('.') == std::string::npos) digits += '.';
  digits.resize(std::max(digits.size(), digits.find('.') + 1 + places), '0');
  return digits;
}

ResultCell cell_of(const sql::Value& value, std::string_view type) {
  using enum ResultCell::Kind;
  const bool is_decimal = type.starts_with("decimal");
  if (const auto* const integer = std::get_if<std::int64_t>(&value)) {
    if (is_decimal && static_cast<double>(*integer) < 0x1p53 && static_cast<double>(*integer) > -0x1p53)
      return {bare, decimal_digits(static_cast<double>(*integer), type)};
    return {is_decimal ? bare : number, std::to_string(*integer)};
  }
  if (const auto* const real = std::get_if<double>(&value)) {
    if (is_decimal && std::isfinite(*real)) return {bare, decimal_digits(*real, type)};
    ResultCell cell{std::isfinite(*real) ? number : bare};
    return encoding::append_floating(*real, 64, cell.text), cell;
  }
  if (const auto* const blob = std::get_if<sql::Blob>(&value))
    return {json, fmt::format(R"({{"base64":"{}"}})", encoding::base64(blob->bytes))};
  const auto* const string = std::get_if<std::string>(&value);
  if (string == nullptr) return {};
  // The type does not vouch for the bytes, because coalesce() may have mixed in any text.
  if (std::uint64_t large = 0; type == "unsigned" && detail::integer_of(*string, large))
    return {number, std::to_string(large)};
  const bool is_bare = (is_decimal || type == "date" || type == "time") && !string->empty() &&
                       string->find_first_not_of("0123456789-:.TZ ") == std::string::npos;
  if (type == "json" && string->find_first_of("[{") == 0 && string->find('\n') == std::string::npos &&
      encoding::JsonView::parse(*string))
    return {json, *string};
  return {is_bare && (string->front() != '-' || string->find('-', 1) == std::string::npos) ? bare : text, *string};
}

}  // namespace

Result<Index> read_result(Client& client, const WantedResult& wanted,
                          const std::function<Result<void>(const sql::DescribedRows&)>& take) {
  const auto decode_part = [&](std::string_view bytes) -> Result<void> {
    sql::DescribedRows part;
    const auto is_whole = [&](const auto& row) { return row.size() == part.columns.size(); };
    if (!decode_value(bytes, part) || !part.types || !is_whole(*part.types) ||
        !std::ranges::all_of(part.rows, is_whole))
      return fail(Errc::damaged, "the member has sent a malformed part of the result");
    return take(part);
  };
  const auto call = sql::described_statement(wanted.statement, wanted.parameters, true);
  const auto answer = client::query_in_parts(client, call.name, call.args, wanted.options, decode_part);
  if (answer) return answer->index;
  return fail(answer.error().errc(), printable(answer.error().message()), answer.error());
}

Result<std::string> write_result(Client& client, const WantedResult& wanted, const detail::rows::Writing& how,
                                 const OpenFile& file) {
  detail::rows::ResultWriter writer;
  std::vector<ResultCell> cells;
  std::uint64_t rows = 0;
  RowProgress progress;
  const auto index = read_result(client, wanted, [&](const sql::DescribedRows& part) {
    std::string text;
    if (!writer) writer = begin_writing_results(how, part.columns, text);
    for (const std::vector<sql::Value>& row : part.rows) {
      cells.clear();
      for (const sql::Value& value : row) cells.push_back(cell_of(value, part.types.value()[cells.size()]));
      writer(cells, text);
    }
    rows += part.rows.size();
    if (!file.is_terminal()) progress.show(rows);
    return file.write(file.is_terminal() ? without_controls(text) : text);
  });
  if (!index && writer) return fail(index.error().errc(), index.error().message() + "\nThe result is not complete.");
  return index.map(
      [&](Index at) { return fmt::format("Exported {}, as of entry {}.\n", count_of_rows(rows), at.value); });
}

}  // namespace flotilla::cli

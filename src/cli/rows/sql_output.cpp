#include "cli/rows/sql_output.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "flotilla/detail/hex.hpp"

namespace flotilla::cli {
namespace {

/// A column is never wider than this. A longer cell is printed whole, and shifts only the rest of its own line.
constexpr std::size_t aligned_width_max = 80;

std::string exact_cell_text(const sql::Value& value) {
  if (const auto* const number = std::get_if<std::int64_t>(&value)) return fmt::to_string(*number);
  if (const auto* const number = std::get_if<double>(&value)) return fmt::to_string(*number);
  if (const auto* const text = std::get_if<std::string>(&value)) return *text;
  const auto* const blob = std::get_if<sql::Blob>(&value);
  if (blob == nullptr) return "NULL";
  return "x'" + detail::hex_of(blob->bytes) + "'";
}

std::string safe_cell_text(std::string_view text) {
  return detail::is_utf8(text) ? printable(text) : text_or_escaped(text);
}

/// Returns the width of the text on a terminal, up to aligned_width_max. fmt has no function for that, so this measures
/// the padding that it would add.
std::size_t aligned_width_of(const std::string& text) {
  return aligned_width_max + text.size() - fmt::formatted_size("{:<{}}", text, aligned_width_max);
}

}  // namespace

std::string aligned_text(const sql::Rows& found) {
  const std::size_t count = found.columns.size();
  std::vector<std::string> cells;
  std::vector<bool> is_number(count, !found.rows.empty());
  for (const std::string& name : found.columns) cells.push_back(safe_cell_text(name));
  for (const auto& row : found.rows) {
    for (const sql::Value& value : row) {
      if (std::holds_alternative<std::string>(value) || std::holds_alternative<sql::Blob>(value))
        is_number[cells.size() % count] = false;
      const auto* const real = std::get_if<double>(&value);
      cells.push_back(real != nullptr ? fmt::format("{:.15g}", *real) : safe_cell_text(exact_cell_text(value)));
    }
  }
  std::vector<std::size_t> widths(count);
  for (std::size_t at = 0; at < cells.size(); ++at)
    widths[at % count] = std::max(widths[at % count], aligned_width_of(cells[at]));
  std::string text;
  for (std::size_t at = 0; at < cells.size(); ++at) {
    const std::size_t gap = widths[at % count] - aligned_width_of(cells[at]);
    const std::size_t before = is_number[at % count] ? gap : 0;
    text.append(before, ' ').append(cells[at]);
    (at + 1) % count == 0 ? text.append("\n") : text.append(gap - before + 2, ' ');
  }
  return text;
}

bool is_plan(const sql::Rows& found) {
  return found.columns == std::vector<std::string>{"id", "parent", "notused", "detail"};
}

std::string plan_text(const sql::Rows& found) {
  std::map<std::string, std::size_t> indents;  // for the id of each step, the indent of its children
  std::string text;
  for (const auto& row : found.rows) {
    const std::size_t indent = indents[exact_cell_text(row.at(1))];
    indents[exact_cell_text(row.at(0))] = indent + 2;
    std::string step = exact_cell_text(row.at(3));
    // SQLite describes every use of a virtual table as a SCAN, even a lookup by key. So only the table and our own
    // description of the access are kept.
    if (const std::size_t at = step.find(" VIRTUAL TABLE INDEX "); at != std::string::npos)
      step = step.replace(at, step.find(':', at) + 1 - at, ": ").substr(step.find(' ') + 1);
    text.append(indent, ' ').append(safe_cell_text(step)).append("\n");
  }
  return text;
}

}  // namespace flotilla::cli

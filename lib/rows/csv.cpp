// Reads CSV (RFC 4180) as spreadsheets save it. The names of the table's columns show which line is the header, and so the delimiter.
#include <algorithm>

#include "encoding/text.hpp"
#include "flotilla/value_text.hpp"
#include "rows/columns.hpp"
#include "rows/text_input.hpp"

namespace flotilla::detail::rows {
namespace {

using Cells = std::vector<std::string>;

struct Dialect {
  char delimiter = ',';
  bool is_padded = false;  ///< spaces around a cell are no part of it
  bool has_quotes = true;
};

/// Splits the first record of a text.
class CsvRecord {
 public:
  CsvRecord(std::string_view text, Dialect dialect) : text_(text), dialect_(dialect) {}

  /// Returns its size with the end of its line. If that is the size of the text, more of it may follow.
  std::size_t split(Cells& cells) {
    constexpr std::size_t cells_max = 16'384;
    cells.clear();
    if (text_.starts_with(byte_order_mark)) at_ = byte_order_mark.size();  // files were joined
    do {
      if (cells.size() == cells_max) throw Misfit("this row has more than {} cells, which is the limit", cells_max);
      skip_padding();
      dialect_.has_quotes&& take('"') ? read_quoted(cells.emplace_back()) : read_bare(cells.emplace_back());
    } while (take(dialect_.delimiter));
    if (!ends_cell())
      throw Misfit("text follows the closing quote of cell {}. Write a quote within quotes twice, or add --quotes no",
                   cells.size());
    take('\r');
    take('\n');
    return at_;
  }
  bool is_within_quotes() const { return is_within_quotes_; }
  bool has_quoted_cell() const { return has_quoted_cell_; }

 private:
  bool take(char wanted) { return at_ < text_.size() && text_[at_] == wanted && (++at_, true); }
  bool ends_cell() const {
    return at_ == text_.size() || text_[at_] == dialect_.delimiter || text_[at_] == '\n' || text_[at_] == '\r';
  }
  void skip_padding() {
    while (dialect_.is_padded && take(' ')) {
    }
  }
  void read_bare(std::string& cell) {
    const std::size_t begin = at_;
    while (!ends_cell()) ++at_;
    if (at_ > record_bytes_max) return;  // the input refuses it
    cell = dialect_.is_padded ? trimmed(text_.substr(begin, at_ - begin)) : text_.substr(begin, at_ - begin);
  }
  void read_quoted(std::string& cell) {
    has_quoted_cell_ = true;
    for (std::size_t end = 0; (end = text_.find('"', at_)) != std::string_view::npos; cell += '"') {
      cell += text_.substr(at_, end - at_);
      at_ = end + 1;
      if (take('"')) continue;
      while (!ends_cell() && take(' ')) {
      }
      return;
    }
    at_ = text_.size();
    is_within_quotes_ = true;
  }

  const std::string_view text_;
  const Dialect dialect_;
  std::size_t at_ = 0;
  bool is_within_quotes_ = false;
  bool has_quoted_cell_ = false;
};

std::size_t filled(const Cells& cells) {
  return static_cast<std::size_t>(
      std::ranges::count_if(cells, [](const std::string& cell) { return !trimmed(cell).empty() && cell != "\x1a"; }));
}

struct Header {
  char delimiter = ',';
  std::size_t offset = 0;
  std::size_t matches = 0;
  std::size_t width = 0;
  bool follows_row = false;  ///< a line above it is as wide, and may be data
};

class CsvReader {
 public:
  CsvReader(TextInput& in, const Reading& how) : in_(in), how_(how), table_(find_recorded(how, how.table)) {}

  void read(const Take& take) {
    const Binding binding(how_, table_, read_header());
    binding.check(true);
    for (const std::string& name : how_.ignored_columns) check_ignored(binding, name);
    if (table_ == nullptr && !binding.value_position())
      how_.remark("The table has no schema, so each value is a JSON object with the texts of the row's cells.");
    if (how_.columns.empty()) in_.consume(size_);
    CellReader reader(how_, dialect_.delimiter == ',');
    for (; skip_comments(), next(); in_.consume(size_)) {
      if (filled(cells_) == 0 || repeats_header()) continue;
      check_width(binding);
      if (how_.is_pipe && in_.rest().find_first_of("\r\n", size_ - 1) == std::string_view::npos)
        how_.remark(fmt::format(
            "Line {} has no end. If the input was cut off there, import all of it again with --replace.", in_.line()));
      remove_apostrophes();
      Row row{.line = in_.line(), .table = how_.table};
      table_ == nullptr ? fill_plain(binding, row) : binding.encode({cells_.begin(), cells_.end()}, true, reader, row);
      or_stop(take(std::move(row)));
    }
  }

 private:
  bool next() {
    while (true) {
      CsvRecord record(in_.rest(), dialect_);
      size_ = record.split(cells_);
      if (size_ == in_.rest().size() && in_.more()) continue;
      if (record.is_within_quotes())
        throw Misfit("the quote of cell {} is never closed. If it is a part of the text, add --quotes no",
                     cells_.size());
      in_.check_text(size_);
      if (record.has_quoted_cell() && dialect_.delimiter == '\t' && !how_.has_quotes) check_quotes();
      return size_ > 0;
    }
  }

  /// Spreadsheets put quotes around the cells between tabs, but databases do not.
  void check_quotes() {
    const auto hides_rows = [](std::string_view cell) {
      return cell.find('\t') != cell.npos && cell.find_first_of("\r\n") != cell.npos;
    };
    if (std::ranges::any_of(cells_, hides_rows))
      throw Misfit("these quotes may enclose one cell, or be text in several rows. Add --quotes yes or --quotes no");
    if (!std::exchange(has_met_quotes_, true))
      how_.remark(fmt::format("Quotes around cells, as in line {}, are removed. --quotes no keeps them.", in_.line()));
  }

  void skip_comments() {
    while (!how_.comment.empty() && (in_.rest().size() >= how_.comment.size() || in_.more()) &&
           in_.rest().starts_with(how_.comment))
      in_.skip_line();
  }

  /// Without a header in the file, this finds the first row.
  Header find_header(char delimiter) {
    constexpr int lines_max = 50;
    Header best{delimiter};
    std::size_t width_above = 0;
    std::string_view text = in_.rest();
    for (int line = 0; line < lines_max && !text.empty(); ++line) {
      std::size_t size = std::min(text.find_first_of("\r\n"), text.size() - 1) + 1;
      try {
        size = CsvRecord(text, {delimiter, delimiter != ' ', dialect_.has_quotes}).split(cells_);
      } catch (const Misfit&) {  // a title, or the wrong delimiter
        cells_.assign(1, "?");
      }
      const std::size_t width = filled(cells_);
      const std::size_t matches = how_.columns.empty()                   ? Binding(how_, table_, cells_).matches()
                                  : cells_.size() == how_.columns.size() ? 1
                                                                         : 0;
      if (width > 0 && (best.width == 0 || matches > best.matches))
        best = {delimiter, in_.rest().size() - text.size(), matches, width, width_above >= width};
      if (width > 0 && !how_.columns.empty()) break;
      width_above = width == 0 ? 0 : std::max(width_above, width);
      text.remove_prefix(size);
    }
    return best;
  }

  Cells read_header() {
    if (!how_.columns.empty()) skip_comments();
    std::vector<Header> found;
    for (const char delimiter : how_.delimiter.empty() ? std::string(",;\t|") : how_.delimiter)
      found.push_back(find_header(delimiter));
    const auto rank = [](const Header& one) { return std::tuple(one.matches, SIZE_MAX - one.offset, one.width); };
    const Header header = std::ranges::max(found, {}, rank);
    const std::string title(trimmed(in_.rest().substr(0, header.offset)));
    in_.consume(header.offset);
    if (header.width > 1 && header.matches > 0 && std::ranges::count(found, rank(header), rank) > 1)
      throw Misfit("several delimiters fit this line. Choose one with --delimiter");
    if (header.follows_row)
      throw Misfit(
          "this may be the header, but a line above is as wide. Add --skip-lines {}; or --key-column if the header is "
          "above; or --columns if there is none",
          in_.line() - 1);
    if (!title.empty()) how_.remark(fmt::format("What stands above line {} is left out: {}", in_.line(), shown(title)));
    dialect_.delimiter = header.delimiter;
    if (!how_.columns.empty()) return how_.columns;
    next();
    dialect_.is_padded =
        cells_.size() > 1 &&
        std::all_of(cells_.begin() + 1, cells_.end(), [](const std::string& cell) { return cell.starts_with(' '); });
    next();
    header_text_ = record_text();
    for (std::string& name : cells_) name = std::string(trimmed(name));
    return cells_;
  }

  /// A misspelled name would store the column that was to stay out.
  void check_ignored(const Binding& binding, const std::string& name) const {
    const Reading only{.ignored_columns = {name}};
    const Binding trial(only, nullptr, binding.names());
    for (std::size_t at = 0; at < trial.names().size(); ++at) {
      if (trial.is_ignored(at)) return;
    }
    throw Misfit("--ignore-column names {}, but the file has no such column", shown(name));
  }

  std::string_view record_text() const {
    const std::string_view text = trimmed(in_.rest().substr(0, size_));
    return text.substr(text.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
  }

  /// An export quotes its texts but not its header, so none of its rows is left out.
  bool repeats_header() const {
    if (record_text() != header_text_) return false;
    how_.remark(fmt::format("Line {} repeats the header, and is left out.", in_.line()));
    return true;
  }

  void check_width(const Binding& binding) {
    const Cells& names = binding.names();
    for (std::size_t at = 0; at < std::max(names.size(), cells_.size()); ++at) {
      const bool has_name = at < names.size() && !names[at].empty();
      if (has_name ? at < cells_.size() || how_.has_short_rows
                   : at >= cells_.size() || trimmed(cells_[at]).empty() || binding.is_ignored(at))
        continue;
      if (!has_name && at < names.size())
        throw Misfit("column {0} has no name, but holds {1}. To leave it out, add --ignore-column {0}", at + 1,
                     shown(cells_[at]));
      throw Misfit("this row has {} cells, and the header has {}. {}", cells_.size(), names.size(),
                   has_name ? "If the others are empty, add --short-rows. --comment leaves out notes"
                            : "A cell that holds the delimiter needs quotes");
    }
    cells_.resize(names.size());
  }

  void remove_apostrophes() {
    const bool removes = how_.format ? how_.format == Format::csv : in_.had_byte_order_mark();
    for (std::string& cell : cells_) {
      if (!cell.starts_with('\'') || !needs_apostrophe(cell)) continue;
      if (!how_.format && !std::exchange(has_met_apostrophe_, true)) {
        how_.remark(
            fmt::format("Apostrophes before formulas, as in line {}, are {}.", in_.line(),
                        removes ? "removed. --format exact-csv keeps them" : "kept. --format csv removes them"));
      }
      if (removes) cell.erase(0, 1);
    }
  }

  void fill_plain(const Binding& binding, Row& row) {
    const std::string& key = cells_[binding.key_position()];
    row.key = bytes_in_cell(key).value_or(key);
    if (const auto position = binding.value_position())
      return void(row.value = bytes_in_cell(cells_[*position]).value_or(std::move(cells_[*position])));
    for (std::size_t at = 0; at < cells_.size(); ++at) {
      if (binding.is_ignored(at) || binding.names()[at].empty()) continue;
      row.value.append(row.value.empty() ? "{" : ",")
          .append(encoding::json(binding.names()[at]))
          .append(":")
          .append(encoding::json(cells_[at]));
    }
    row.value += '}';
  }

  TextInput& in_;
  const Reading& how_;
  const model::RecordedTable* const table_;
  Dialect dialect_{.has_quotes = how_.has_quotes.value_or(true)};
  bool has_met_quotes_ = false;
  std::string header_text_;
  bool has_met_apostrophe_ = false;
  // Of the record with which the rest of the input begins:
  Cells cells_;
  std::size_t size_ = 0;
};

}  // namespace

void read_csv(TextInput& in, const Reading& how, const Take& take) {
  if (how.table.empty()) throw Misfit("a CSV does not name its table. Write: import TABLE FILE");
  CsvReader(in, how).read(take);
}

}  // namespace flotilla::detail::rows

// Reads CSV (RFC 4180) as spreadsheets and databases save it. The header line and the delimiter are detected by looking
// for the names of the table's columns.
#include <algorithm>
#include <deque>

#include "encoding/text.hpp"
#include "flotilla/detail/value_text.hpp"
#include "rows/columns.hpp"
#include "rows/literals.hpp"
#include "rows/text_input.hpp"

namespace flotilla::detail::rows {
namespace {

using Cells = std::vector<Cell>;
/// Owns the texts of the cells that had to be unquoted or unescaped. The other cells point into the input.
using CellTexts = std::deque<std::string>;

struct Dialect {
  char delimiter = ',';
  bool is_padded = false;  ///< spaces around a cell are no part of it
  bool has_quotes = true;
  bool has_escapes = false;
};

/// Splits the first record of a text.
class CsvRecord {
 public:
  CsvRecord(std::string_view text, Dialect dialect, CellTexts& texts) : text_(text), dialect_(dialect), texts_(texts) {}

  /// Returns the size of the record, including its line ending. If that is the size of the whole text, the record may
  /// be incomplete.
  std::size_t split(Cells& cells) {
    constexpr std::size_t cells_max = 16'384;
    cells.clear();
    if (!texts_.empty()) texts_.clear();
    if (encoding::has_prefix(text_, byte_order_mark)) at_ = byte_order_mark.size();  // from concatenated files
    do {
      if (cells.size() == cells_max) throw InputError("this row has more than {} cells, which is the limit", cells_max);
      skip_padding();
      Cell& cell = cells.emplace_back();
      if (dialect_.has_quotes && take('"')) cell.form = Cell::Form::quoted;
      cell.text = cell.form == Cell::Form::quoted ? read_quoted() : read_bare();
    } while (take(dialect_.delimiter));
    if (!ends_cell())
      throw InputError(
          "text follows the closing quote of cell {}. Write a quote within quotes twice, or add --quotes no{}",
          cells.size(), dialect_.delimiter == '\t' ? tools_with_escapes : "");
    take('\r');
    take('\n');
    return at_;
  }
  bool is_within_quotes() const { return is_within_quotes_; }

 private:
  bool take(char wanted) { return at_ < text_.size() && text_[at_] == wanted && (++at_, true); }
  bool ends_cell() const {
    return at_ == text_.size() || text_[at_] == dialect_.delimiter || text_[at_] == '\n' || text_[at_] == '\r';
  }
  void skip_padding() {
    while (dialect_.is_padded && take(' ')) {
    }
  }
  std::string_view read_bare() {
    const std::size_t begin = at_;
    const char escape = dialect_.has_escapes ? '\\' : '\n';
    const auto is_special = [escape, delimiter = dialect_.delimiter](char letter) {
      return letter == delimiter || letter == '\n' || letter == '\r' || letter == escape;
    };
    for (;; at_ = std::min(at_ + 2, text_.size())) {
      at_ = static_cast<std::size_t>(std::find_if(text_.begin() + at_, text_.end(), is_special) - text_.begin());
      if (ends_cell()) break;
    }
    return dialect_.is_padded ? trimmed(text_.substr(begin, at_ - begin)) : text_.substr(begin, at_ - begin);
  }
  std::string_view read_quoted() {
    std::string* joined = nullptr;
    for (std::size_t end = 0; (end = text_.find('"', at_)) != std::string_view::npos;) {
      const std::string_view piece = text_.substr(at_, end - at_);
      at_ = end + 1;
      if (take('"')) {
        if (joined == nullptr) joined = &texts_.emplace_back();
        joined->append(piece) += '"';
        continue;
      }
      while (!ends_cell() && take(' ')) {
      }
      return joined == nullptr ? piece : std::string_view(joined->append(piece));
    }
    at_ = text_.size();
    is_within_quotes_ = true;
    return {};
  }

  const std::string_view text_;
  const Dialect dialect_;
  CellTexts& texts_;
  std::size_t at_ = 0;
  bool is_within_quotes_ = false;
};

bool is_filled(const Cell& cell) {
  return !cell.text.empty() && (cell.text[0] > ' ' || (!trimmed(cell.text).empty() && cell.text != "\x1a"));
}

std::vector<std::string> names_in(const Cells& cells) {
  std::vector<std::string> names;
  for (const Cell& cell : cells) names.emplace_back(trimmed(cell.text));
  return names;
}

/// Whether the text begins with the header of an export in the format plain-csv.
bool is_plain_export(std::string_view text, const Reading& how) {
  const model::RecordedTable* const table = find_recorded(how, how.table);
  const std::string first = fmt::format(R"("{}")", columns_of(table).front().name);
  return encoding::take_prefix(text, first) && (text.starts_with(',') || exported_columns(table).size() == 1) &&
         text.find('\n') < text.find_first_of("\"\r");
}

/// Adds the options that a format stands for.
Reading with_format(Reading how, std::string_view beginning) {
  if (!how.format && how.columns.empty() && is_plain_export(beginning, how)) how.format = Format::plain_csv;
  if (how.format == Format::postgres) {
    if (how.delimiter.empty()) how.delimiter = "\t";
    how.has_escapes = how.has_escapes.value_or(true);
  }
  if (how.format == Format::postgres || how.format == Format::plain_csv) {
    how.nulls.emplace_back(how.format == Format::postgres ? "\\N" : "");
  }
  if (how.has_escapes == true) how.has_quotes = how.has_quotes.value_or(false);
  return how;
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
    ColumnMapping mapping(how_, table_, read_header());
    check_header(mapping);
    if (how_.columns.empty()) in_.consume(size_);
    // By default, tools such as a database's client write neither a header nor a byte order mark.
    const bool is_from_tool = !how_.columns.empty() && !how_.format && !in_.had_byte_order_mark();
    may_have_escapes_ = dialect_.delimiter == '\t' && has_only_escapes(in_.rest());
    CellReader reader(how_, dialect_.delimiter == ',' || dialect_.has_escapes || how_.format == Format::plain_csv);
    reader.may_be_postgres = may_have_escapes_ && is_from_tool && how_.has_escapes != false;
    for (std::uint64_t count = 0; skip_comments(), next(); in_.consume(size_)) {
      if (is_skipped_record()) continue;
      check_width(mapping);
      if (how_.is_pipe && in_.rest().find_first_of("\r\n", size_ - 1) == std::string_view::npos)
        how_.remark(fmt::format(
            "Line {} has no end. If the input was cut off there, import all of it again with --replace.", in_.line()));
      reader.has_bare_cells = std::ranges::count(cells_, Cell::Form::bare, &Cell::form) > 0;
      for (Cell& cell : cells_) interpret(cell);
      Row row{.line = in_.line(), .table = how_.table};
      table_ == nullptr ? fill_plain(count++, mapping, reader, row) : mapping.encode(count++, cells_, reader, row);
      value_or_throw(take(std::move(row)));
    }
  }

 private:
  const char* advice_for_tabs() const { return dialect_.delimiter == '\t' ? tools_with_escapes : ""; }

  bool next() {
    for (bool may_go_on = true;; may_go_on = in_.more()) {
      CsvRecord record(in_.rest(), dialect_, texts_);
      size_ = record.split(cells_);
      if (size_ == in_.rest().size() && may_go_on) continue;
      if (record.is_within_quotes())
        throw InputError("the quote of cell {} is never closed. If it is a part of the text, add --quotes no{}",
                         cells_.size(), advice_for_tabs());
      in_.check_text(size_);
      if ((dialect_.delimiter == '\t' || dialect_.delimiter == '|') && !how_.has_quotes &&
          how_.format != Format::plain_csv)
        check_quotes();
      return size_ > 0;
    }
  }

  /// With tabs or bars as delimiters, spreadsheets use quotes to enclose a cell, whereas in a database's output they are part of the
  /// text.
  void check_quotes() const {
    if (std::ranges::count(cells_, Cell::Form::quoted, &Cell::form) == 0) return;
    throw InputError("these quotes may enclose a cell, or be a part of its text. Add --quotes yes or --quotes no{}",
                     advice_for_tabs());
  }

  void interpret(Cell& cell) {
    const bool is_bare = cell.form == Cell::Form::bare;
    if (is_bare && (std::ranges::count(how_.nulls, cell.text) > 0 || (dialect_.has_escapes && cell.text == "\\N"))) {
      cell.form = Cell::Form::null;
    } else if (dialect_.has_escapes) {
      if (cell.text.find('\\') != std::string_view::npos) cell.text = texts_.emplace_back(without_escapes(cell.text));
    } else if (dialect_.delimiter == '\t' && is_bare && !how_.has_escapes && looks_escaped(cell.text)) {
      throw InputError(
          "the backslashes in {} may begin escapes. Add --format postgres for PostgreSQL's COPY, --escapes yes for "
          "jq's "
          "@tsv, or --escapes no if they are text",
          shown(cell.text));
    }
    if (cell.text.starts_with('\'') && needs_apostrophe(cell.text)) remove_apostrophe(cell);
  }

  void skip_comments() {
    while (!how_.comment.empty() && (in_.rest().size() >= how_.comment.size() || in_.more()) &&
           in_.rest().starts_with(how_.comment))
      in_.skip_line();
  }

  /// Returns the line, among the first ones, that looks most like the header with this delimiter. If --columns says
  /// that the file has no header, this finds the first row instead.
  Header find_header(char delimiter) {
    constexpr int lines_max = 50;
    Header best{delimiter};
    std::size_t width_above = 0;
    std::string_view text = in_.rest();
    for (int line = 0; line < lines_max && !text.empty(); ++line) {
      std::size_t size = std::min(text.find_first_of("\r\n"), text.size() - 1) + 1;
      const std::string_view first_line = text.substr(0, size);
      try {
        size = CsvRecord(text, {delimiter, delimiter != ' ', dialect_.has_quotes, dialect_.has_escapes}, texts_)
                   .split(cells_);
      } catch (const InputError&) {  // a title, or the wrong delimiter
        cells_.assign(1, {"?"});
      }
      if (!how_.columns.empty() && cells_.size() != how_.columns.size() &&
          std::ranges::count(first_line, delimiter) + 1 == std::ssize(how_.columns) &&
          (delimiter == '\t' || delimiter == '|'))
        cells_.assign(how_.columns.size(), {"?"});  // its quotes may be text
      const auto width = static_cast<std::size_t>(std::ranges::count_if(cells_, is_filled));
      const std::size_t matches = how_.columns.empty() ? ColumnMapping(how_, table_, names_in(cells_)).matches()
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

  std::vector<std::string> read_header() {
    if (!how_.columns.empty()) skip_comments();
    std::vector<Header> found;
    for (const char delimiter : how_.delimiter.empty() ? std::string(",;\t|") : how_.delimiter)
      found.push_back(find_header(delimiter));
    const auto rank = [](const Header& one) { return std::tuple(one.matches, SIZE_MAX - one.offset, one.width); };
    const Header header = std::ranges::max(found, {}, rank);
    const std::string title(trimmed(in_.rest().substr(0, header.offset)));
    if (how_.columns.empty()) in_.consume(header.offset);
    if (header.width > 1 && header.matches > 0 && std::ranges::count(found, rank(header), rank) > 1)
      throw InputError("several delimiters fit this line. Choose one with --delimiter");
    if (header.follows_row)
      throw InputError(
          "this may be the header, but a line above is as wide. Add --skip-lines {}; or --key-column if the header is "
          "above; or --columns if there is none",
          in_.line() - 1);
    if (!title.empty() && how_.columns.empty())
      how_.remark(fmt::format("What stands above line {} is left out: {}", in_.line(), shown(title)));
    dialect_.delimiter = header.delimiter;
    if (!how_.columns.empty()) return how_.columns;
    next();
    dialect_.is_padded = cells_.size() > 1 && std::all_of(cells_.begin() + 1, cells_.end(),
                                                          [](const Cell& cell) { return cell.text.starts_with(' '); });
    next();
    header_text_ = record_text();
    return names_in(cells_);
  }

  void check_header(const ColumnMapping& mapping) {
    mapping.check(true);
    width_ = mapping.names().size();
    check_column_options(how_, mapping.names());
    for (const std::string& name : how_.ignored_columns) {
      if (!mapping.has_column(name))
        throw InputError("--ignore-column names {}, but the file has no such column", shown(name));
    }
    if (table_ != nullptr) return;
    plain_types_.assign(mapping.names().size(), {.kind = "bytes"});
    if (!mapping.value_position())
      how_.remark("The table has no schema, so each value is a JSON object with the texts of the row's cells.");
  }

  std::string_view record_text() const {
    const std::string_view text = trimmed(in_.rest().substr(0, size_));
    return text.substr(encoding::has_prefix(text, byte_order_mark) ? byte_order_mark.size() : 0);
  }

  /// Whether the record is blank, repeats the header, or is PostgreSQL's end marker. An export quotes its texts but not
  /// its whole header, so no row of several cells is mistaken for the header.
  bool is_skipped_record() const {
    const bool is_exact = how_.format == Format::postgres || how_.format == Format::plain_csv;
    if (how_.format == Format::postgres && cells_.size() == 1 && cells_[0].text == "\\.") return true;
    if ((!is_exact || (cells_.size() == 1 && width_ > 1)) && std::ranges::none_of(cells_, is_filled)) return true;
    if (header_text_.empty() || record_text() != header_text_) return false;
    // In a list of words, the heading is as likely a word as any other.
    const auto is_text = [](const Column& column) { return Scalar(*column.type).kind() == Scalar::Kind::text; };
    const bool is_word = width_ == 1 && std::ranges::any_of(columns_of(table_), is_text);
    how_.remark(
        fmt::format("Line {} repeats the header, and is {}.", in_.line(), is_word ? "taken as a row" : "left out"));
    return !is_word;
  }

  void check_width(const ColumnMapping& mapping) {
    const std::vector<std::string>& names = mapping.names();
    for (std::size_t at = 0; at < std::max(names.size(), cells_.size()); ++at) {
      const bool has_name = at < names.size() && !names[at].empty();
      if (has_name ? at < cells_.size() || how_.has_short_rows
                   : at >= cells_.size() || trimmed(cells_[at].text).empty() || mapping.is_ignored(at))
        continue;
      if (!has_name && at < names.size())
        throw InputError("column {0} has no name, but holds {1}. To leave it out, add --ignore-column {0}", at + 1,
                         shown(cells_[at].text));
      throw InputError("this row has {} cells, and the header has {}. {}", cells_.size(), names.size(),
                       dialect_.delimiter == '|'
                           ? "sqlite3 needs -csv for texts with bars or line breaks. --short-rows allows fewer cells"
                       : has_name ? "If the others are empty, add --short-rows. --comment leaves out notes"
                                  : "A cell that holds the delimiter needs quotes");
    }
    cells_.resize(names.size());
  }

  void remove_apostrophe(Cell& cell) {
    const bool removes = how_.format ? how_.format == Format::csv : in_.had_byte_order_mark();
    if (!how_.format && !std::exchange(has_met_apostrophe_, true)) {
      how_.remark(fmt::format("Apostrophes before formulas, as in line {}, are {}.", in_.line(),
                              removes ? "removed. --format exact-csv keeps them" : "kept. --format csv removes them"));
    }
    if (removes) cell.text.remove_prefix(1);
  }

  void fill_plain(std::uint64_t count, const ColumnMapping& mapping, CellReader& reader, Row& row) {
    const auto bytes_at = [&](std::size_t at) {
      return Bytes(reader.text_of(reader.field_of(plain_types_[at], mapping.names()[at]), cells_[at]));
    };
    row.key = mapping.plain_key(count, std::ref(bytes_at));
    if (const auto position = mapping.value_position()) return void(row.value = bytes_at(*position));
    row.value = "{";
    for (std::size_t at = 0; at < cells_.size(); ++at) {
      if (mapping.is_ignored(at) || mapping.names()[at].empty()) continue;
      const Cell& cell = cells_[at];
      row.value.append(row.value.size() == 1 ? "" : ",")
          .append(encoding::json(mapping.names()[at]))
          .append(":")
          .append(cell.form == Cell::Form::null ? "null"
                  : cell.text.starts_with('{')  ? encoding::json(cell.text)
                                                : encoding::json(bytes_at(at)));
    }
    row.value += '}';
  }

  TextInput& in_;
  const Reading& how_;
  const model::RecordedTable* const table_;
  Dialect dialect_{.has_quotes = how_.has_quotes.value_or(true), .has_escapes = how_.has_escapes.value_or(false)};
  std::vector<TypeTree> plain_types_;  ///< for each column of a plain table
  std::size_t width_ = 0;
  bool may_have_escapes_ = false;
  std::string header_text_;
  bool has_met_apostrophe_ = false;
  // These describe the current record, with which the unread input begins:
  Cells cells_;
  CellTexts texts_;
  std::size_t size_ = 0;
};

}  // namespace

void read_csv(TextInput& in, const Reading& how, const Take& take) {
  if (how.table.empty()) throw InputError("a CSV does not name its table. Write: import TABLE FILE");
  CsvReader(in, with_format(how, in.rest())).read(take);
}

}  // namespace flotilla::detail::rows

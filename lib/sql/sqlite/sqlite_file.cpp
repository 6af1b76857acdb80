// Writes tables and results into a file of SQLite. Their values are those that a statement would show, except for times.
#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include "encoding/text.hpp"
#include "flotilla/detail/sql_file.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/selection.hpp"
#include "sql/scans/budget.hpp"
#include "sql/typing/rewrite.hpp"
#include "sql/typing/type.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

using OwnedStatement = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

struct FileColumn {
  std::string name;
  std::string type;  ///< see Type::name()
  bool is_required = false;
  bool is_of_key = false;
  bool holds_digits = false;  ///< a value has too many digits for a number of SQLite, so all are texts

  bool is_exact_number() const { return type == "unsigned" || type.starts_with("decimal"); }
  int places() const { return type.starts_with("decimal(") ? std::stoi(type.substr(type.find('(') + 1)) : 0; }
};

/// Other programs choose their own types by these names.
std::string declared_type(const FileColumn& column) {
  static const std::map<std::string, std::string, std::less<>> names{
      {"integer", "INTEGER"}, {"unsigned", "INTEGER"}, {"boolean", "BOOLEAN"}, {"real", "REAL"}, {"number", "NUMERIC"},
      {"decimal", "DECIMAL"}, {"date", "DATE"},        {"time", "TIMESTAMP"},  {"blob", "BLOB"}, {"any", ""}};
  if (column.holds_digits) return "TEXT";
  if (column.type.starts_with("decimal("))
    return fmt::format("DECIMAL({},{})", std::max(18, column.places()), column.places());
  const auto name = names.find(column.type);
  return name == names.end() ? "TEXT" : name->second;
}

/// A numeric column turns a larger double into an integer, which may have other digits than its decimal.
bool fits_numeric_column(const Number& number) {
  return number.is_short() && std::abs(number.to_double()) < exact_units_end;
}

/// Takes a value and its places. printf() would show the digits of the double rather than those of the decimal.
void give_decimal_text(sqlite3_context* to, int, sqlite3_value** values) {
  const int type = sqlite3_value_type(values[0]);
  if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) return sqlite3_result_value(to, values[0]);
  try {
    const Number number = type == SQLITE_INTEGER ? Number::of_integer(sqlite3_value_int64(values[0]))
                                                 : Number::of_double(sqlite3_value_double(values[0]));
    const std::string text = number.text(sqlite3_value_int(values[1])).value_or(fmt::to_string(number.real));
    sqlite3_result_text64(to, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  } catch (const std::bad_alloc&) {
    sqlite3_result_error_nomem(to);
  }
}

/// Returns an expression that spells a number of the column with all its digits.
std::string digits_of(const FileColumn& column, std::string_view value) {
  if (column.type != "unsigned") return fmt::format("decimal_text({}, {})", value, column.places());
  return fmt::format("iif(typeof({0}) = 'integer', printf('%020d', {0}), {0})", value);
}

struct FileTable {
  std::string name;  ///< in the file
  std::vector<FileColumn> columns = {};
  OwnedStatement insert{nullptr, sqlite3_finalize};
  // For a declared table:
  std::optional<Relation> relation = {};
  Bytes tag = {};

  std::string definition() const {
    std::vector<std::string> parts;
    std::vector<std::string> key;
    for (const FileColumn& column : columns) {
      parts.push_back(fmt::format("{} {}{}", in_sql_quotes(column.name, '"'), declared_type(column),
                                  column.is_required ? " NOT NULL" : ""));
      if (column.is_of_key) key.push_back(in_sql_quotes(column.name, '"'));
    }
    if (!key.empty()) parts.push_back(fmt::format("PRIMARY KEY ({})", fmt::join(key, ", ")));
    return fmt::format("CREATE TABLE {} ({})", in_sql_quotes(name, '"'), fmt::join(parts, ", "));
  }
};

Datum datum_of_value(const Value& value) {
  if (const auto* const number = std::get_if<std::int64_t>(&value)) return Datum::of_integer(*number);
  if (const auto* const number = std::get_if<double>(&value)) return Datum::of_real(*number);
  if (const auto* const text = std::get_if<std::string>(&value)) return Datum::of_text(*text);
  const auto* const blob = std::get_if<Blob>(&value);
  return blob == nullptr ? Datum() : Datum{.type = Datum::Type::blob, .bytes = blob->bytes};
}

/// Other programs compare times as texts, so the file spells them as SQLite's datetime() does, without T and Z.
void respell_time(Datum& value, std::string& storage) {
  const std::size_t separator = std::string_view("2026-12-18").size();
  if (value.bytes.find('T') != separator || !value.bytes.ends_with('Z')) return;
  storage = value.bytes.substr(0, value.bytes.size() - 1);
  storage[separator] = ' ';
  value.bytes = storage;
}

int bind_datum(sqlite3_stmt* to, int at, const Datum& value) {
  const char* const bytes = value.bytes.empty() ? "" : value.bytes.data();
  switch (value.type) {
    case Datum::Type::integer: return sqlite3_bind_int64(to, at, value.integer);
    case Datum::Type::real: return sqlite3_bind_double(to, at, value.real);
    case Datum::Type::text:
      // Python fails on a whole result if one of its texts is no UTF-8.
      if (detail::is_utf8(value.bytes))
        return sqlite3_bind_text64(to, at, bytes, value.bytes.size(), SQLITE_STATIC, SQLITE_UTF8);
      [[fallthrough]];
    case Datum::Type::blob: return sqlite3_bind_blob64(to, at, bytes, value.bytes.size(), SQLITE_STATIC);
    case Datum::Type::null: break;
  }
  return sqlite3_bind_null(to, at);
}

class FileOfSqlite final : public detail::SqliteFile {
 public:
  explicit FileOfSqlite(Remark remark) : remark_(std::move(remark)) {}

  Result<void> begin(const std::string& path) {
    return attempt([&] {
      Budget::install();
      sqlite3* own = nullptr;
      // A relative path that begins with "file:" would be taken for a URI.
      const int code =
          sqlite3_open_v2((path.starts_with('/') ? path : "./" + path).c_str(), &own, SQLITE_OPEN_READWRITE, nullptr);
      connection_.reset(own);
      check(code);
      check(sqlite3_create_function(own, "decimal_text", 2, SQLITE_UTF8, nullptr, give_decimal_text, nullptr, nullptr));
      // The file gets its name only when it is complete, so it needs no journal.
      execute_text("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN");
    });
  }

  Result<void> create(const model::RecordedTable& recorded) override {
    return attempt([&] {
      FileTable& table = tables_.emplace(recorded.name(), FileTable{recorded.name()}).first->second;
      const Relation& relation = table.relation.emplace(Relation::of_types(
          recorded.key_type(), recorded.has_text_rows() ? TypeTree{.kind = "bytes"} : recorded.row_type()));
      table.tag = recorded.has_text_rows() ? Bytes() : recorded.tagged({});
      const bool has_only_keys = recorded.row_type().has_fields() && recorded.row_type().parts.empty();
      for (const Column& column :
           std::span(relation.columns).first(has_only_keys ? relation.key.size() : relation.cells))
        table.columns.push_back(
            {column.name, Type::of_column(column).name(), !column.may_be_null(), column.cell < relation.key.size()});
      // SQLite would replace NULL in an INTEGER PRIMARY KEY by a new number.
      if (relation.key.size() == 1 && !table.columns[0].is_required) table.columns[0].is_of_key = false;
      waiting_.push_back(&table);
    });
  }

  Result<void> add(std::string_view name, std::string_view key, std::string_view row) override {
    return attempt([&] {
      create_waiting();
      FileTable& table = tables_.find(name)->second;
      const Relation& relation = table.relation.value();
      if (!encoding::take_prefix(row, table.tag))
        refuse(fmt::format(
            "a row of {} does not have the type in the stored schema. Let `flotilla migrate` finish first", name));
      cells_.assign(relation.cells, {});
      texts_.resize(relation.cells);
      wanted_.assign(relation.cells - relation.key.size(), 1);
      read_key(relation.key, key, cells_.data());
      relation.row.value().read(row, wanted_, &cells_[relation.key.size()]);
      values_.clear();
      for (std::size_t at = 0; at < table.columns.size(); ++at) {
        const Column& column = relation.columns[at];
        const std::int64_t units = column.integer_of(cells_[at].rank);
        const bool is_long =
            column.kind == Column::Kind::decimal && !cells_[at].is_null &&
            !fits_numeric_column({units, detail::power_of_ten(column.scale), 0, Number::Form::fraction});
        values_.push_back(is_long ? Datum::of_text(texts_[at] = detail::decimal_text(units, column.scale))
                                  : column.show(cells_[at], texts_[at]));
      }
      insert(table);
    });
  }

  Result<void> add(const DescribedRows& part) override {
    return attempt([&] {
      const auto [known, is_new] = tables_.try_emplace("result", FileTable{"result"});
      FileTable& table = known->second;
      std::set<std::string> taken;
      for (std::size_t at = 0; is_new && at < part.columns.size(); ++at) {
        const std::string& type = part.types.value().at(at);
        FileColumn& column = table.columns.emplace_back(FileColumn{part.columns[at], type.substr(0, type.find(' '))});
        while (!taken.insert(detail::in_lowercase(column.name)).second) column.name += '_';
      }
      if (is_new) execute_text(table.definition());
      for (const std::vector<Value>& row : part.rows) {
        values_.clear();
        for (const Value& value : row) values_.push_back(datum_of_value(value));
        insert(table);
      }
    });
  }

  Result<void> finish() override {
    return attempt([&] { create_waiting(), execute_text("COMMIT"); });
  }

 private:
  static Result<void> attempt(const std::function<void()>& work) {
    try {
      return work(), Result<void>();
    } catch (const model::Rejected& rejected) {
      return fail(rejected.error());
    } catch (const std::exception& thrown) {
      return fail(Errc::io_error, fmt::format("the SQLite file cannot be written: {}", thrown.what()));
    }
  }
  void check(int code) const {
    if (code != SQLITE_OK) throw std::runtime_error(sqlite3_errmsg(connection_.get()));
  }
  void execute_text(const std::string& text) const {
    check(sqlite3_exec(connection_.get(), text.c_str(), nullptr, nullptr, nullptr));
  }

  /// SQLite ignores the case of names, and keeps those that begin with sqlite_ for itself. So the tables get their names
  /// only when all are known. Those that would be confused are numbered, as in a statement.
  void create_waiting() {
    if (waiting_.empty()) return;
    std::map<std::string, int> uses;
    for (const auto& [name, table] : tables_) ++uses[detail::in_lowercase(table.name)];
    std::ranges::sort(waiting_, {}, &FileTable::name);
    for (FileTable* const table : std::exchange(waiting_, {})) {
      const std::string own = table->name;
      const bool is_reserved = detail::in_lowercase(own).starts_with("sqlite_");
      if (is_reserved || uses[detail::in_lowercase(own)] > 1) {
        const std::string stem = is_reserved ? '_' + own : own;
        table->name = stem;
        for (int number = 1; !uses.try_emplace(detail::in_lowercase(table->name), 1).second; ++number)
          table->name = fmt::format("{}#{}", stem, number);
        remark_(fmt::format("The table {} is named {} in the file, because SQLite {}.", own, table->name,
                            is_reserved ? "reserves its name" : "ignores the case of names"));
      }
      execute_text(table->definition());
    }
  }

  /// Adds values_ as a row.
  void insert(FileTable& table) {
    times_.resize(table.columns.size());
    for (std::size_t at = 0; at < table.columns.size(); ++at) {
      FileColumn& column = table.columns[at];
      Datum& value = values_.at(at);
      if (column.type == "time") respell_time(value, times_[at]);
      if (value.type != Datum::Type::text || column.holds_digits || !column.is_exact_number()) continue;
      const auto number = Number::of_text(value.bytes);
      if (column.type == "unsigned" || (number && !fits_numeric_column(*number))) hold_digits(table, column);
    }
    if (!table.insert) {
      std::vector<std::string> values;
      for (const FileColumn& column : table.columns) {
        const std::string parameter = fmt::format("?{}", values.size() + 1);
        values.push_back(column.holds_digits ? digits_of(column, parameter) : parameter);
      }
      const std::string text =
          fmt::format("INSERT INTO {} VALUES ({})", in_sql_quotes(table.name, '"'), fmt::join(values, ", "));
      sqlite3_stmt* made = nullptr;
      check(sqlite3_prepare_v2(connection_.get(), text.c_str(), -1, &made, nullptr));
      table.insert.reset(made);
    }
    for (int at = 0; at < std::ssize(table.columns); ++at) check(bind_datum(table.insert.get(), at + 1, values_[at]));
    sqlite3_step(table.insert.get());
    check(sqlite3_reset(table.insert.get()));
  }

  /// A numeric column would round a long number, so the table is copied into one that has a text column instead.
  void hold_digits(FileTable& table, FileColumn& column) {
    remark_(fmt::format("The column {} of {} holds texts, because SQLite would round one of its numbers.", column.name,
                        table.name));
    column.holds_digits = true;
    table.insert.reset();
    std::vector<std::string> values;
    for (const FileColumn& one : table.columns) {
      const std::string name = in_sql_quotes(one.name, '"');
      values.push_back(&one == &column ? digits_of(one, name) : name);
    }
    execute_text(fmt::format(
        R"(ALTER TABLE {0} RENAME TO "flotilla:old"; {1}; INSERT INTO {0} SELECT {2} FROM "flotilla:old"; DROP TABLE "flotilla:old")",
        in_sql_quotes(table.name, '"'), table.definition(), fmt::join(values, ", ")));
  }

  Remark remark_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, sqlite3_close};
  std::map<std::string, FileTable, std::less<>> tables_;
  std::vector<FileTable*> waiting_;  ///< the declared tables that the file does not have yet
  // For the present row:
  std::vector<Cell> cells_;
  std::vector<std::uint8_t> wanted_;
  std::vector<std::string> texts_;
  std::vector<std::string> times_;
  std::vector<Datum> values_;
};

}  // namespace
}  // namespace flotilla::sql

flotilla::Result<std::unique_ptr<flotilla::detail::SqliteFile>> flotilla::detail::SqliteFile::open(
    const std::string& path, Remark remark) {
  auto file = std::make_unique<sql::FileOfSqlite>(std::move(remark));
  return file->begin(path).map([&] { return std::unique_ptr<SqliteFile>(std::move(file)); });
}

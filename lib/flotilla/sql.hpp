// Read-only SQL over the tables of a read transaction, in the dialect of SQLite. docs/sql.md teaches it.
//
//   commands.add(model::sql);  // accepts statements from `flotilla sql`, POST /sql and Client
//
//   commands.add(largest_cities, [](const ReadTxn& txn, int count) {
//     return sql::select<City>(txn, "SELECT city, count(*) AS users FROM users GROUP BY 1 ORDER BY 2 DESC LIMIT ?", count);
//   });
//
// In a library that was built without SQLite, every statement fails with invalid_argument.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "flotilla/detail/type_info.hpp"
#include "flotilla/model/query.hpp"

namespace flotilla::sql {

struct Blob {
  Bytes bytes;

  friend auto operator<=>(const Blob&, const Blob&) = default;  // NOLINT(modernize-use-nullptr)
};
/// The first alternative is NULL.
using Value = std::variant<std::monostate, std::int64_t, double, std::string, Blob>;

struct Rows {
  std::vector<std::string> columns;
  std::vector<std::vector<Value>> rows;

  friend bool operator==(const Rows&, const Rows&) = default;
};

/// Rows with the type of each column, such as "integer", "decimal(2)" or "date". docs/sql.md lists the types.
struct DescribedRows {
  std::vector<std::string> columns;
  std::vector<std::vector<Value>> rows;
  std::optional<std::vector<std::string>> types;  ///< set if the call has asked for them

  friend bool operator==(const DescribedRows&, const DescribedRows&) = default;
};

inline constexpr std::size_t statement_bytes_max = 64 << 10;

/// The limits of each statement. The timeout of its query applies too.
struct Limits {
  std::chrono::milliseconds time = std::chrono::minutes(1);
  std::size_t memory_bytes = std::size_t{256} << 20;
};

/// The query that model::sql registers. It takes a statement and its parameters, and can be live:
///
///   Result<sql::Rows> found = client.query(sql::statement, "SELECT * FROM users WHERE age > ?", {17});
inline constexpr model::Query<Rows(std::string, std::vector<Value>)> statement{"__sql"};
/// The same query. Pass `true` after the parameters to get the types of the columns.
inline constexpr model::Query<DescribedRows(std::string, std::vector<Value>, bool)> described_statement{"__sql"};

/// Runs a statement whose columns are not known in advance. Like select(), it may read all tables, whoever the caller is.
/// Errors: invalid_argument, if the statement is wrong; command_failed, if it exceeds a limit or cannot read a row; model::NotReady.
[[nodiscard]] Result<Rows> run(const ReadTxn& txn, std::string_view text, const std::vector<Value>& parameters = {},
                               const Limits& limits = {});

/// Returns {"columns": [...], "rows": [[...], ...]}.
std::string to_json(const Rows& rows);
/// Also has "types", after the columns.
std::string described_json(const DescribedRows& rows);

class Record;  // lib/sql/values/record.hpp

}  // namespace flotilla::sql

namespace flotilla::detail {

struct SqlDeclaration {
  std::optional<sql::Limits> limits = {};

  constexpr SqlDeclaration with(const sql::Limits& own) const { return {own}; }
  const SqlDeclaration& flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
};

/// Gives the values of a row in the order of the fields. Each function throws if the value does not fit its field.
class SqlFields {
 public:
  virtual std::int64_t integer() = 0;
  virtual std::string_view text() = 0;
  virtual Bytes encoded() = 0;

  template <class T>
  bool read(T& value) {
    [[maybe_unused]] const auto read_all = [&](auto&... parts) {
      return sizeof...(parts) == 0 ? !encoded().empty() : (read(parts) && ...);
    };
    if constexpr (IsConverted<T>) {
      auto stored = StoredAs<T>();
      return read(stored) && (value = Conversion<T>::from(std::move(stored)), true);
    } else if constexpr (std::is_integral_v<T>) {
      return value = static_cast<T>(integer()), true;
    } else if constexpr (IsText<T>) {
      return value = text(), true;
    } else if constexpr (IsTuple<T>) {
      return std::apply(read_all, value);
    } else if constexpr (IsStructure<T> || HasFieldNames<T>) {
      return with_fields(value, read_all);
    } else {
      return decode_value(encoded(), value);
    }
  }

 protected:
  ~SqlFields() = default;
};

/// Converts between SQL values and the encoded values of a C++ type.
class SqlType {
 public:
  explicit SqlType(std::string_view meaning);

  /// Returns the object for T. It is never destroyed, because a query may still run while the process exits.
  template <class T>
  static const SqlType& of() {
    static const SqlType* const type = new SqlType(meaning_text<T>());
    return *type;
  }

  sql::Value parameter(std::string_view encoded) const;
  /// Runs a statement, and calls `add` with each row. `add` returns false if it cannot decode the row. Each row counts as `row_bytes`
  /// of memory, besides its texts.
  [[nodiscard]] Result<void> select(const ReadTxn& txn, std::string_view text, std::span<const sql::Value> parameters,
                                    std::size_t row_bytes, const std::function<bool(SqlFields&)>& add) const;

 private:
  std::shared_ptr<const sql::Record> fields_;
  std::shared_ptr<const sql::Record> whole_;
};

template <class T>
sql::Value sql_parameter(const T& value) {
  if constexpr (std::is_same_v<T, std::nullopt_t> || std::is_same_v<T, std::nullptr_t>) {
    return {};
  } else if constexpr (std::is_same_v<T, sql::Value> || std::is_same_v<T, sql::Blob>) {
    return value;
  } else if constexpr (std::is_integral_v<T> && sizeof(T) < (std::is_signed_v<T> ? 9 : 8)) {
    return std::int64_t{static_cast<Portable<T>>(value)};
  } else if constexpr (!IsConverted<T> && std::is_convertible_v<const T&, std::string_view>) {
    return std::string(std::string_view(value));
  } else {
    return SqlType::of<T>().parameter(encode_value(value));
  }
}

/// Reads the body of POST /sql. Error: invalid_argument.
[[nodiscard]] Result<model::QueryCall<sql::DescribedRows>> sql_call_of_json(std::string_view body);
/// Returns the value that an argument of a command line stands for: a number, null, or a text with or without the quotes of JSON.
sql::Value sql_value_of_word(std::string_view word);

}  // namespace flotilla::detail

namespace flotilla::model {

/// Pass this, or `model::sql.with(limits)`, to Commands::add(). `flotilla serve` adds it. A named token needs Rights::sql.
inline constexpr auto sql = detail::SqlDeclaration();

}  // namespace flotilla::model

namespace flotilla::sql {

/// Runs a statement with the default Limits, and binds `parameters` to its question marks. Each field of a structure gets the
/// column of its name. A tuple gets the columns in their order, and any other Row the only one.
/// Errors: those of run(); invalid_argument, if a value does not fit its field, such as NULL for one that is not optional.
template <class Row, class... Parameters>
[[nodiscard]] Result<std::vector<Row>> select(const ReadTxn& txn, std::string_view text,
                                              const Parameters&... parameters) {
  static_assert(!detail::has_view<Row>(), "select() returns copies: use std::string instead of std::string_view");
  const std::array<Value, sizeof...(Parameters)> values{detail::sql_parameter(parameters)...};
  std::vector<Row> rows;
  const auto add = [&rows](detail::SqlFields& fields) {
    auto row = Row();
    return fields.read(row) && (rows.push_back(std::move(row)), true);
  };
  if (auto done = detail::SqlType::of<Row>().select(txn, text, values, sizeof(Row), add); !done)
    return fail(done.error());
  return rows;
}

/// Commands must not use SQL, because members may have different versions of SQLite, which can give different orders and sums. The
/// comment after the declaration is there because compilers quote that line in their error.
template <class Row, class... Parameters>
void select(model::Reader, std::string_view, const Parameters&...) = delete;  // no SQL in commands: take a ReadTxn

}  // namespace flotilla::sql

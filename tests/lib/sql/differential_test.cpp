// Random statements on awkward values must give the same rows, in the same order, as in SQLite tables without any index.
// SQL_STATEMENTS and SQL_SEED choose a longer or another run.
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <map>
#include <numeric>

#include <fmt/format.h>
#include <sqlite3.h>

#include "base/random.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/uuid.hpp"
#include "flotilla/sql.hpp"
#include "model/remote.hpp"
#include "support/rounds.hpp"

namespace flotilla::sql_test::differential {

using namespace std::literals;
using Texts = std::vector<std::string>;
using Values = std::vector<sql::Value>;

enum class Grade : std::int8_t { bad = -1, fair = 3, good = 7 };  // in the order of the judge's texts
struct Pair {
  std::int16_t a;
  std::string b;
};
struct Inner {
  bool flag;
  float f;
  static constexpr std::array field_names{"flag", "f"};
};
struct Row {
  std::string t;
  std::uint64_t u;
  Inner in;
  double r;
  std::array<std::uint8_t, 2> bin;
  Texts tags;
  std::int64_t serial;
  Grade grade;
  std::chrono::year_month_day day;
  std::chrono::sys_seconds at;
  model::Uuid id;
  model::Decimal<2> price;
  std::optional<std::string> o;
  std::optional<std::int64_t> n;
};
constexpr auto row_columns =
    "t TEXT, u BLOB, in_flag INTEGER, in_f REAL, r REAL, bin BLOB, tags TEXT, serial INTEGER, grade TEXT, day TEXT, at "
    "TEXT, "
    "id TEXT, price REAL, o TEXT, n INTEGER";

using model::index;
constexpr auto pairs = model::table<Pair, Row>(
    "pairs", index("t_n", &Row::t, &Row::n), index("n", &Row::n), index("u_t", &Row::u, &Row::t), index("in", &Row::in),
    index("tag", &Row::tags), model::unique("serial", &Row::serial), index("a_r", &Pair::a, &Row::r),
    index("bin_size", &Row::bin, [](const Row& row) { return row.t.size(); }),
    index("grade_day", &Row::grade, &Row::day), index("id", &Row::id), index("price", &Row::price).log_structured(),
    model::total("sums", &Row::t).sum(&Row::serial));
constexpr auto texts = model::table<std::string, Row>("texts", index("r", &Row::r), index("t_r", &Row::t, &Row::r),
                                                      index("o_n", &Row::o, &Row::n).sparse(),
                                                      index("at_o", &Row::at, &Row::o), index("grade", &Row::grade));
constexpr auto numbers = model::table<std::uint64_t, Row>("numbers");

class Dice {
 public:
  explicit Dice(std::uint64_t seed) : random_(seed) {}
  std::size_t below(std::size_t bound) { return random_.below(bound); }
  bool once_in(std::size_t count) { return below(count) == 0; }
  template <class T = std::string>
  T of(const std::vector<T>& all) {
    return all[below(all.size())];
  }

  std::string text() {
    return of({"", "a", "A", "a ", "ab", "a\0"s, "a\0b"s, "7", "007", "7.0", " +7e0", "-1", "é", "\xff", "\xff\xff",
               "\0\0"s});
  }
  std::uint64_t u64() {
    return of<std::uint64_t>(
        {0, 1, 2, 7, 255, 65543, INT64_MAX, 1ULL << 63, (1ULL << 63) + 1, UINT64_MAX - 1, UINT64_MAX});
  }
  Row row(std::int64_t serial) {
    return {text(),
            u64(),
            {once_in(2), of<float>({0.1F, 7, -1, 0.5F, NAN})},
            of<double>({0, -0.0, 0.1, 7, -1, 6.5, 0x1p53, HUGE_VAL, -HUGE_VAL, std::nan("")}),
            {of<std::uint8_t>({0, 255}), of<std::uint8_t>({0, 255})},
            {of({"a", "b"}), of({"c", "d"})},
            serial,
            of<Grade>({Grade::bad, Grade::fair, Grade::good}),
            2026y / 12 / of<int>({10, 11, 31}),
            std::chrono::sys_seconds(of<int>({-1, 0, 1, 7}) * 1s),
            model::Uuid({of<std::uint8_t>({0, 0xab, 0xff})}),
            model::Decimal<2>::from_units(of<int>({-100, 0, 10, 650, 700, 1999})),
            once_in(3) ? std::nullopt : std::optional(text()),
            of<std::optional<std::int64_t>>({{}, {}, 0, 1, 7, -1, INT64_MIN, INT64_MAX, (1LL << 53) + 1})};
  }

 private:
  Random random_;
};

constexpr Command<void(std::uint64_t, int)> fill{"fill"};
void fill_tables(WriteTxn& txn, std::uint64_t seed, int first) {
  Dice dice(seed + first);
  const auto any_pair = [&] { return Pair{dice.of<std::int16_t>({-32768, -1, 0, 7, 255, 32767}), dice.text()}; };
  for (int serial = first; serial < first + (first == 0 ? 60 : 8); ++serial) {
    const Row row = dice.row(serial);
    if (dice.once_in(3)) pairs(txn).remove(any_pair());
    pairs(txn).put(any_pair(), row);
    texts(txn).put(dice.text(), row);
    numbers(txn).put(dice.u64(), row);
    if (!row.t.empty()) txn.duplicates_table("many").put(row.t, dice.of({"a", "7", "ab"}));
  }
}

/// It gets the rows through their C++ types, and shares no code with lib/sql.
class Judge {
 public:
  explicit Judge(const ReadTxn& txn) {
    REQUIRE(sqlite3_open(":memory:", &connection_) == SQLITE_OK);
    run("PRAGMA automatic_index = OFF");
    for (const char* start : {"pairs(a INTEGER, b TEXT", "texts(key TEXT", "numbers(key BLOB"})
      run(fmt::format("CREATE TABLE {}, {})", start, row_columns));
    run(fmt::format("CREATE TABLE [pairs.tag](a INTEGER, b TEXT, {}, tag TEXT)", row_columns));
    run("CREATE TABLE [pairs.sums](t TEXT, count INTEGER, sum_serial INTEGER)");
    run("CREATE TABLE many(key TEXT, value TEXT)");
    for (const auto& [key, row] : pairs(txn).all())
      insert("pairs", fmt::format("{}, {}, {}", key.a, literal(key.b), literals(row)));
    for (const auto& [key, row] : texts(txn).all()) insert("texts", literal(key) + ", " + literals(row));
    for (const auto& [key, row] : numbers(txn).all()) insert("numbers", literal(key) + ", " + literals(row));
    for (const auto& [key, value] : txn.table("many").all()) insert("many", literal(key) + ", " + literal(value));
    run("INSERT INTO [pairs.tag] SELECT pairs.*, value FROM pairs, json_each(tags)");
    run("INSERT INTO [pairs.sums] SELECT t, count(*), sum(serial) FROM pairs GROUP BY t");
  }
  Judge(const Judge&) = delete;
  Judge& operator=(const Judge&) = delete;
  ~Judge() { sqlite3_close(connection_); }

  std::vector<Values> run(const std::string& text) {
    sqlite3_stmt* made = nullptr;
    sqlite3_prepare_v2(connection_, text.c_str(), -1, &made, nullptr);
    std::vector<Values> rows;
    while (made != nullptr && sqlite3_step(made) == SQLITE_ROW) {
      Values& row = rows.emplace_back(sqlite3_column_count(made));
      for (int at = 0; at < std::ssize(row); ++at) {
        const int type = sqlite3_column_type(made, at);
        if (type == SQLITE_INTEGER) row[at] = std::int64_t{sqlite3_column_int64(made, at)};
        if (type == SQLITE_FLOAT) row[at] = sqlite3_column_double(made, at);
        if (type != SQLITE_TEXT && type != SQLITE_BLOB) continue;
        const auto* const begin = sqlite3_column_text(made, at);
        const std::string bytes(begin, begin + sqlite3_column_bytes(made, at));
        row[at] = type == SQLITE_TEXT ? sql::Value(bytes) : sql::Blob{bytes};
      }
    }
    if (made == nullptr || sqlite3_finalize(made) != SQLITE_OK)
      FAIL(text, ": ", std::string(sqlite3_errmsg(connection_)));
    return rows;
  }

 private:
  void insert(std::string_view table, std::string_view values) {
    run(fmt::format("INSERT INTO {} VALUES ({})", table, values));
  }
  static std::string literal(std::string_view text) {
    std::string digits;
    for (const char byte : text) digits += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return "CAST(x'" + digits + "' AS TEXT)";
  }
  static std::string literal(std::uint64_t number) {
    return number > INT64_MAX ? fmt::format("'{:020}'", number) : fmt::to_string(number);
  }
  static std::string fraction(auto number) {
    return std::isnan(number) ? "NULL" : !std::isinf(number) ? fmt::to_string(number) : number < 0 ? "-9e999" : "9e999";
  }
  static std::string literals(const Row& row) {
    return fmt::format(
        "{}, {}, {}, {}, {}, x'{:02x}{:02x}', json_array('{}', '{}'), {}, '{}', '2026-12-{}', "
        "strftime('%Y-%m-%dT%H:%M:%SZ', {}, 'unixepoch'), '{}', {}, {}, {}",
        literal(row.t), literal(row.u), row.in.flag, fraction(row.in.f), fraction(row.r), row.bin[0], row.bin[1],
        row.tags[0], row.tags[1], row.serial,
        row.grade == Grade::bad    ? "bad"
        : row.grade == Grade::fair ? "fair"
                                   : "good",
        unsigned{row.day.day()}, row.at.time_since_epoch().count(), row.id.text(), row.price.text(),
        row.o ? literal(*row.o) : "NULL", row.n ? fmt::to_string(*row.n) : "NULL");
  }

  sqlite3* connection_ = nullptr;
};

/// The columns of one family can be compared. `{ours#theirs}` is spelled differently for the judge.
enum class Family : std::uint8_t { number, text, u64, blob, json, grade, day, at, id };
const std::map<Family, Texts> literals_of{
    {Family::number,
     {"0",
      "1",
      "7",
      "7",
      "-1",
      "255",
      "32767",
      "-32768",
      "65543",
      "6.5",
      "7.0",
      "0.1",
      "19.99",
      "19.991",
      "-0.0",
      "9e999",
      "-9e999",
      "9007199254740993",
      "9223372036854775807",
      "9223372036854775808",
      "'7'",
      "' 6.5'",
      "CAST(7 AS TEXT)",
      "{?1#7}"}},
    {Family::text,
     {"''", "'a'", "'a'", "'A'", "'7'", "'007'", "char(0)", "'a' || char(0)", "CAST(x'ff' AS TEXT)",
      "CAST(7 AS INTEGER)", "printf('%.600c', 'a')", "{?2#'a'}"}},
    {Family::u64, {"0", "7", "-1", "6.5", "9223372036854775807", "'18446744073709551615'", "'09223372036854775808'"}},
    {Family::blob, {"x'ffff'", "x'00ff'", "x'00'", "x''", "x'00ff00'"}},
    {Family::json, {R"('["a","c"]')", "json_array('b', 'd')"}},
    {Family::grade, {"'bad'", "'fair'", "{'3'#'fair'}", "{?1#'good'}", "{4#'fairer'}", "{-300#'awful'}"}},
    {Family::day,
     {"'2026-12-10'", "'2026-12-12'", "{'2026-12-11 00:00'#'2026-12-11'}", "'2026-12-11T09:00'",
      "date('2027-01-01', '-1 day')"}},
    {Family::at,
     {"'1970-01-01T00:00:07Z'", "{'1970-01-01'#'1970-01-01T00:00:00Z'}",
      "{'1970-01-01 01:00:01+01:00'#'1970-01-01T00:00:01Z'}", "{'1969-12-31 23:59:59.5'#'1969-12-31T23:59:59Z5'}"}},
    {Family::id,
     {"'ff000000-0000-0000-0000-000000000000'", "'10000000-0000-0000-0000-000000000000'",
      "{'AB000000000000000000000000000000'#'ab000000-0000-0000-0000-000000000000'}"}}};

/// A short run would miss these.
const Texts rare_statements{"SELECT {#+}n FROM pairs WHERE t = CAST(7 AS INTEGER) ORDER BY 1",
                            "SELECT {#+}r FROM texts WHERE t = CAST(7 AS INTEGER) ORDER BY 1 DESC",
                            "SELECT key FROM texts WHERE key < char(0)"};

class Statements {
  using enum Family;
  struct Column {
    std::string name;
    Family family;
  };
  struct From {
    std::string text;
    std::vector<Column> columns;
    std::string serial;
  };

 public:
  explicit Statements(std::uint64_t seed) : dice_(seed) {}

  std::string next() {
    may_be_refused = false;
    if (made_ < rare_statements.size()) return rare_statements[made_++];
    const From x = from("x");
    const From y = from("y");
    const Column one = dice_.of(x.columns);
    const std::string two = dice_.of(x.columns).name;
    const std::string where = dice_.once_in(5) ? "" : " WHERE " + condition(x, 2);
    const std::string rest = " FROM " + x.text + where;
    // SQLite does not sort by a column that has an `=`, although '7' and '007' both equal 7. A `+` makes it sort.
    switch (dice_.below(10)) {
      case 0: return "SELECT *" + rest;
      case 1:
        return "SELECT {#+}" + one.name + rest + " ORDER BY 1" +
               dice_.of({"", " DESC", " NULLS LAST", " DESC NULLS FIRST", " LIMIT 3 OFFSET 1"});
      case 2:
        return "SELECT {#+}" + one.name + ", {#+}" + two + rest + " ORDER BY " +
               dice_.of({"1, 2", "1 DESC, 2 DESC", "1, 2 DESC", "1 NULLS LAST, 2", "1, 2 NULLS LAST"});
      case 3: return "SELECT {#+}" + one.name + ", count(*)" + rest + " GROUP BY 1";
      case 4: return "SELECT " + dice_.of({"min({#+}", "max({#+}", "DISTINCT ({#+}"}) + one.name + ")" + rest;
      case 5:
        return fmt::format("SELECT {}, (SELECT sum({}) FROM {} WHERE {}){}", x.serial, y.serial, y.text, link(one, y),
                           rest);
      case 6: {
        const std::string last = dice_.of(y.columns).name;
        return fmt::format("SELECT {}, (SELECT max({{#+}}{}) FROM {} WHERE {}){}", x.serial, last, y.text, link(one, y),
                           rest);
      }
      default:
        const std::string kind = dice_.of({"", "", "LEFT", "RIGHT", "FULL"});
        return fmt::format("SELECT count(*), sum({0}), sum({1}), sum({0} * {1}) FROM {2} {3} JOIN {4} ON {5}{6}",
                           x.serial, y.serial, x.text, kind, y.text, link(one, y), where);
    }
  }

  bool may_be_refused = false;  ///< the last statement may be taken for a mistake

 private:
  From from(const std::string& alias) {
    From table = dice_.of<From>({{"pairs", {{"a", number}, {"b", text}}},
                                 {"pairs", {{"a", number}, {"t", text}}},
                                 {"texts", {{"key", text}, {"r", number}}},
                                 {"texts", {{"o", text}, {"n", number}}},
                                 {"numbers", {{"key", u64}}},
                                 {"[pairs.tag]", {{"tag", text}, {"a", number}}},
                                 {"[pairs.sums]", {{"t", text}, {"count", number}}, alias + ".sum_serial"},
                                 {"many", {{"key", text}, {"value", text}}, "unicode(" + alias + ".value)"}});
    if (table.serial.empty()) {
      table.serial = alias + ".serial";
      // A few neighbors at a time, so that the parts of an index meet often.
      const auto more = dice_.of<std::vector<Column>>({{{"t", text}, {"n", number}},
                                                       {{"u", u64}, {"t", text}},
                                                       {{"in_flag", number}, {"in_f", number}},
                                                       {{"t", text}, {"r", number}},
                                                       {{"bin", blob}, {"tags", json}, {"serial", number}},
                                                       {{"grade", grade}, {"day", day}},
                                                       {{"at", at}, {"o", text}},
                                                       {{"id", id}, {"price", number}}});
      table.columns.insert(table.columns.end(), more.begin(), more.end());
    }
    for (Column& column : table.columns) column.name.insert(0, alias + ".");
    table.text += " " + alias;
    return table;
  }

  std::string comparison() {
    return dice_.of({" = ", " = ", " = ", " = ", " = ", " < ", " <= ", " > ", " >= ", " <> ", " IS "});
  }

  std::string literal(Family family) {
    // Unlike SQLite, we compare a u64 with a text by their values.
    if (family <= json && family != u64 && dice_.once_in(25)) {
      may_be_refused = true;
      family = dice_.of<Family>({number, text, u64, blob});
    }
    return dice_.once_in(30) ? "NULL" : dice_.of(literals_of.at(family));
  }

  /// Unlike the operands of `+`, the elements of a list are evaluated in order.
  static std::string joined(const Texts& parts) { return std::accumulate(parts.begin(), parts.end(), ""s); }

  std::string condition(const From& table, int depth) {
    if (depth > 0 && dice_.once_in(2))
      return joined(
          {"(", condition(table, depth - 1), dice_.of({" AND ", " AND ", " OR "}), condition(table, depth - 1), ")"});
    const auto [name, family] = dice_.of(table.columns);
    if (family == text && dice_.once_in(8)) return name + dice_.of({" = 7", " = 7.0", " = {?1#7}", " IN (7, '7', -1)"});
    if (family >= grade && dice_.once_in(3)) {
      const std::string computed =
          dice_.of({"coalesce(NULL, " + name + ")", "(SELECT " + name + ")", "CASE WHEN 1 THEN " + name + " END"});
      if (dice_.once_in(2))
        return joined(
            {dice_.of({"", "NOT ", "0 OR "}), computed, comparison(), literal(family), dice_.of({"", " = 0"})});
      return joined({computed, dice_.of({"", " NOT"}), " BETWEEN ", literal(family), " AND ", literal(family)});
    }
    if (dice_.once_in(8))
      return joined({name, " IN (", literal(family), ", ", literal(family), ", ", literal(family), ")"});
    if (dice_.once_in(12)) return name + dice_.of({" IS NULL", " IS NULL", " IS NOT NULL"});
    if (dice_.once_in(30)) return name + (family == text ? dice_.of({" LIKE 'a%'", " GLOB 'a*'"}) : " IS NOT NULL");
    if (const Column second = dice_.of(table.columns); dice_.once_in(16)) {
      // SQLite does not tell that a number in a row value is a literal.
      may_be_refused = may_be_refused || family == grade;
      return joined({"(", name, ", ", second.name, ")", dice_.of({">", "<", "="}), "(", literal(family), ", ",
                     literal(second.family), ")"});
    }
    return joined({name, comparison(), literal(family), family <= text && dice_.once_in(10) ? " COLLATE NOCASE" : ""});
  }

  std::string link(const Column& one, const From& other) {
    Column second = dice_.of(other.columns);
    for (int tries = 0; tries < 4 && second.family != one.family; ++tries) second = dice_.of(other.columns);
    if (second.family != one.family && std::max(one.family, second.family) >= blob) {
      if (one.family < blob || !other.serial.ends_with(".serial")) return condition(other, 1);
      second = {"y" + one.name.substr(1), one.family};
    }
    if (std::min(one.family, second.family) == text && std::max(one.family, second.family) == u64)
      return condition(other, 1);
    may_be_refused = may_be_refused || second.family != one.family;
    // A double of 2^53 is a rounded number of cents.
    may_be_refused = may_be_refused || one.name.ends_with("price") != second.name.ends_with("price");
    return joined({one.name, comparison(), second.name, dice_.once_in(2) ? "" : " AND " + condition(other, 0)});
  }

  Dice dice_;
  std::size_t made_ = 0;
};

std::string spelled(std::string text, bool is_ours) {
  for (std::size_t open = 0; (open = text.find('{')) != std::string::npos;) {
    const std::size_t middle = text.find('#', open);
    const std::size_t close = text.find('}', middle);
    text.replace(open, close + 1 - open,
                 is_ours ? text.substr(open + 1, middle - open - 1) : text.substr(middle + 1, close - middle - 1));
  }
  return text;
}

/// Returns how many statements were refused.
int compare(const ReadTxn& txn, std::uint64_t seed, std::uint64_t count) {
  REQUIRE_OK(sql::run(txn, "SELECT 1"));  // before the judge, so that later tests count memory as usual
  Judge judge(txn);
  Statements statements(seed);
  int refused = 0;
  for (; count > 0; --count) {
    const std::string both = statements.next();
    const std::string text = spelled(both, true);
    Values parameters{7, "a"};
    parameters.resize(text.find("?2") != std::string::npos ? 2 : text.find("?1") != std::string::npos ? 1 : 0);
    Result<sql::Rows> ours = sql::run(txn, text, parameters);
    if (!ours && statements.may_be_refused && model_test::says(ours.error(), "cannot compare")) {
      ++refused;
      continue;
    }
    sql::Rows right{{}, judge.run(spelled(both, false))};
    if (ours && text.find("ORDER BY") == std::string::npos)
      std::ranges::sort(ours->rows), std::ranges::sort(right.rows);
    if (ours && ours->rows == right.rows) continue;
    FAIL_CHECK(fmt::format("SQL_SEED={}: {}\n ours: {:.300}\nright: {:.300}", seed, text,
                           ours ? sql::to_json({{}, ours->rows}) : ours.error().message(), sql::to_json(right)));
  }
  return refused;
}

void compare_all(std::size_t buffer_bytes) {
  const auto setting = [](const char* name, std::uint64_t usual) {
    return std::getenv(name) != nullptr ? std::stoull(std::getenv(name)) : usual;
  };
  constexpr std::uint64_t per_seed = 2000;
  const std::uint64_t count = setting("SQL_STATEMENTS", test::rounds(per_seed));
  const auto adjust = [buffer_bytes](Options& options) {
    model_test::remote::patient(options);
    options.write_buffer_bytes = buffer_bytes;
    options.map_size = 1 << 30;
    options.checkpoint_interval = 1h;
  };
  std::uint64_t refused = 0;
  for (std::uint64_t done = 0, seed = setting("SQL_SEED", buffer_bytes == 0 ? 1 : 1001); done < count;
       done += per_seed, ++seed) {
    test::Cluster cluster(1, adjust, Commands().add(pairs, texts, numbers).add(fill, fill_tables));
    REQUIRE_OK(cluster[0].migrate());
    REQUIRE_OK(cluster[0].call(fill, seed, 0));
    REQUIRE_OK(cluster[0].checkpoint().get());
    REQUIRE_OK(cluster[0].call(fill, seed, 100));
    // After new tables, the buffer pauses for some batches. Repeating a call leaves the same rows.
    test::eventually([&] {
      return buffer_bytes == 0 || (cluster[0].call(fill, seed, 100) && cluster[0].status().buffered_bytes > 0);
    });
    REQUIRE_OK(cluster[0].call(fill, seed, 200));
    refused += compare(cluster[0].read().value(), seed, std::min(per_seed, count - done));
  }
  MESSAGE(fmt::format("SQLite {}: {} statements, {} refused as mistakes", sqlite3_libversion(), count, refused));
  CHECK(refused < count / 10);
}

TEST_CASE("sql: random statements agree with SQLite's own tables") {
  compare_all(0);
}

TEST_CASE("sql: random statements agree with SQLite's own tables, with a write buffer") {
  compare_all(8 << 20);
}

}  // namespace flotilla::sql_test::differential

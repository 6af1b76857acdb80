// The subcommand `sql`.
#include <algorithm>
#include <cstdint>
#include <iostream>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <unistd.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/values.hpp"
#include "cli/rows/results.hpp"
#include "cli/rows/sql_output.hpp"
#include "cli/rows/transfer.hpp"
#include "flotilla/detail/unicode.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::cli {
namespace {

constexpr std::string_view sql_shortcuts = R"(  .tables           list the tables, indexes and totals, with their sizes
  .columns [TABLE]  list the columns, with their types
  .plan STATEMENT   show how a statement would find its rows
)";

constexpr std::string_view sql_examples = R"(The dialect is that of SQLite, and statements can only read:

  flotilla sql 'SELECT city, count(*) FROM users GROUP BY 1'
  flotilla sql --format csv 'SELECT * FROM orders WHERE day >= ? AND total > ?' 2026-12-01 100

A plain table has the columns key and value. The cells of an imported CSV file are strings in JSON, so convert numbers before
you compare or sort them:

  flotilla sql "SELECT value->>'name' FROM people WHERE CAST(value->>'age' AS NUMERIC) > 30"

Without STATEMENT, it reads statements that end in a semicolon from standard input, with a prompt on a terminal. These
shortcuts can take the place of a statement:

)";

struct SqlArguments {
  ConnectionWords connection;
  std::string statement;
  std::vector<std::string> parameters;
  const CLI::Option* statement_option = nullptr;  ///< tells an empty STATEMENT from a missing one
  Seconds timeout = sql::Limits().time;
  bool local = false;
  bool watch = false;
  bool json = false;
  std::optional<RowFormat> format;
};

/// Returns the size of the first statement or shortcut, with its end; 0 if it is not complete.
std::size_t first_statement_size(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::string_view rest = text.substr(at);
    if (rest[0] == ';') return at + 1;
    if (rest[0] == '\n' && text.starts_with('.') && !text.starts_with(".plan")) return at + 1;
    const bool is_comment = rest.starts_with("--") || rest.starts_with("/*");
    if (!is_comment && std::string_view("'\"`[").find(rest[0]) == std::string_view::npos) continue;
    const std::string_view end = rest[0] == '-'   ? "\n"
                                 : rest[0] == '/' ? "*/"
                                 : rest[0] == '[' ? "]"
                                                  : rest.substr(0, 1);
    at = text.find(end, at + (is_comment ? 2 : 1));
    if (at == std::string_view::npos) break;
    at += end.size() - 1;
  }
  return 0;
}

/// Removes the white space, semicolons and complete comments before a statement.
void skip_to_statement(std::string& text) {
  while (true) {
    text.erase(0, text.find_first_not_of(" \t\r\n;"));
    const std::size_t end = text.starts_with("--")   ? text.find('\n')
                            : text.starts_with("/*") ? text.find("*/", 2)
                                                     : std::string::npos;
    if (end == std::string::npos) return;
    text.erase(0, end + (text[end] == '*' ? 2 : 1));
  }
}

class SqlShell {
 public:
  SqlShell(const SqlArguments& args, Client& client)
      : args_(args),
        client_(client),
        options_{.consistency = args.local ? Consistency::local : Consistency::linearizable,
                 .timeout = std::chrono::ceil<std::chrono::milliseconds>(args.timeout)} {}

  int run(const std::string& text) {
    std::vector<sql::Value> parameters;
    for (const std::string& value : args_.parameters) parameters.push_back(detail::sql_value_of_word(value));
    if (!text.starts_with('.')) return ask(text, parameters);
    const std::string name = text.substr(0, text.find_first_of(" \t\r\n;"));
    const std::string rest(
        detail::trimmed(text.substr(name.size(), text.size() - name.size() - (text.ends_with(';') ? 1 : 0))));
    if (name == ".plan") return ask("EXPLAIN QUERY PLAN " + rest, parameters);
    if (name == ".tables" && rest.empty()) return ask("SELECT * FROM flotilla_tables", parameters);
    if (name == ".columns" || name == ".schema")
      return list_columns(rest.empty() && !parameters.empty() ? args_.parameters[0] : rest);
    if (name != ".help") print(stderr, fmt::format("There is no shortcut {}.\n", in_quotes(detail::trimmed(text))));
    print(name == ".help" ? stdout : stderr,
          fmt::format("End each statement with a semicolon. The shortcuts are:\n{}  .quit\n", sql_shortcuts));
    return name == ".help" ? Exit::done : Exit::refused;
  }

  /// Runs the statements from standard input. Unless that is a terminal, it stops at the first error.
  int run_input() {
    const bool prompts = ::isatty(STDIN_FILENO) != 0;
    if (prompts) print(stderr, "End each statement with a semicolon. .help lists the shortcuts, and Ctrl-D quits.\n");
    std::string text;
    std::uint64_t line_number = 0;
    for (std::string line; print(stderr, !prompts       ? ""
                                         : text.empty() ? "sql> "
                                                        : "...> "),
                           std::getline(std::cin, line);) {
      line += '\n';
      const auto checked = detail::utf8_text(line, ++line_number);
      if (!checked && !prompts) return refuse(checked.error());
      if (!checked) {
        print(stderr, "This line is not UTF-8, so the statement was not run. Set the terminal to UTF-8.\n");
        text.clear();
        continue;
      }
      text += text.empty() ? *checked : line;  // within a statement, a byte order mark may be a part of a string
      for (std::size_t size = 0; skip_to_statement(text), (size = first_statement_size(text)) > 0;
           text.erase(0, size)) {
        if (text.starts_with(".quit") || text.starts_with(".exit")) return Exit::done;
        if (run(text.substr(0, size)) == Exit::done || prompts) continue;
        print(stderr, fmt::format("The script ends at the statement {}\n", in_quotes(text.substr(0, size))));
        return Exit::refused;
      }
      if (text.size() > sql::statement_bytes_max) return run(text);  // the member refuses it as too long
    }
    if (prompts) print(stderr, "\n");
    return text.empty() ? Exit::done : run(text);
  }

 private:
  int list_columns(std::string table) {
    if (table.empty()) return ask("SELECT * FROM flotilla_columns", {});
    std::erase(table, '"');
    // The subquery selects no row. It makes the statement fail if the table does not exist or may not be read.
    return ask(fmt::format("SELECT name, type, in_key, optional, hidden FROM flotilla_columns "
                           "WHERE NOT EXISTS (SELECT 1 FROM \"{}\" WHERE 0) AND table_name = ? COLLATE NOCASE",
                           table),
               {table});
  }

  int ask(const std::string& text, const std::vector<sql::Value>& parameters) {
    if (args_.format) {
      const auto written = OpenFile::open("-", "we").and_then([&](const OpenFile& output) {
        return write_result(client_, {text, parameters, options_}, {.format = *args_.format, .remark = remark_on_rows},
                            output);
      });
      return written ? Exit::done : refuse(written.error());
    }
    const auto call = sql::statement(text, parameters);
    const Result<sql::Rows> found = client_.query(call, options_);
    if (!found) return refuse(explained(found.error()));
    show(*found);
    return args_.watch ? follow(call, *found) : Exit::done;
  }

  int follow(const model::QueryCall<sql::Rows>& call, std::optional<sql::Rows> shown) {
    std::mutex mutex;
    std::optional<Error> refusal;
    const auto on_answer = [&](const Result<model::Answer<sql::Rows>>& answer) {
      const std::lock_guard lock(mutex);
      if (!answer && model::is_denied(answer.error())) {
        refusal = answer.error();
      } else if (!answer) {
        shown.reset();
        refuse(explained(answer.error()));
      } else if (std::exchange(shown, answer->value) != answer->value) {
        print(stdout, args_.json ? "" : "\n");
        show(answer->value);
      }
    };
    const auto live = client_.live_query(call, on_answer, options_);
    if (!live) return refuse(live.error());
    return keep_following([&] {
      const Result<void> connected = live->connected();
      const std::lock_guard lock(mutex);
      return refusal ? fail(*refusal) : connected;
    });
  }

  void show(const sql::Rows& found) const {
    print(stdout, args_.json       ? without_controls(sql::to_json(found)) + "\n"
                  : is_plan(found) ? plan_text(found)
                                   : aligned_text(found));
  }

  static Error explained(const Error& error) {
    if (error != Errc::unknown_command) return {error.code(), printable(error.message()), error};
    return {error.code(), "SQL needs a member whose program adds model::sql", error};
  }

  const SqlArguments& args_;
  Client& client_;
  const model::QueryOptions options_;
};

std::vector<std::string> sql_parameters_in(const CLI::App& subcommand) {
  std::vector<std::string> args = subcommand.remaining();
  const auto separator = std::find(args.begin(), args.end(), "--");
  for (const std::string& text : std::span(args.begin(), separator)) {
    if (text.size() > 1 && text[0] == '-' && (text[1] < '0' || text[1] > '9'))
      throw CLI::ValidationError(text,
                                 "there is no such option. If it is a statement or a value, put -- before STATEMENT");
  }
  if (separator != args.end()) args.erase(separator);
  return args;
}

int run_sql(const SqlArguments& args) {
  auto client = connect(args.connection, args.local);
  if (!client) return refuse(client.error());
  SqlShell shell(args, *client);
  return args.statement_option->count() > 0 ? shell.run(args.statement) : shell.run_input();
}

}  // namespace

void add_sql(Program& program) {
  auto [subcommand, args] = program.add<SqlArguments>(
      "sql", "run or follow a SQL statement that reads",
      fmt::format("{}{}\nExit status: 0 done; 1 failed or refused; 64 wrong usage.", sql_examples, sql_shortcuts),
      run_sql);
  add_connection(subcommand, args.connection);
  args.statement_option =
      subcommand.add_option("STATEMENT", args.statement,
                            "a SELECT or a shortcut, followed by a value for each question mark: a number, null, "
                            "or a string. Write the string 7 as '\"7\"'");
  // The parameters are taken from the extra arguments, because CLI11 would split a JSON array at its commas if it were
  // the value of an option.
  subcommand.allow_extras()->parse_complete_callback(
      [&subcommand = subcommand, &args = args] { args.parameters = sql_parameters_in(subcommand); });
  subcommand.add_flag("--json", args.json, "print one line of JSON with the columns and the rows");
  subcommand.add_flag("--watch", args.watch, "print the result again whenever it changes")->needs("STATEMENT");
  add_row_format(subcommand, args.format, false,
                 "print a result of any size as `flotilla export` does: jsonl, csv (for spreadsheets), plain-csv (for "
                 "databases) or exact-csv")
      ->excludes("--json", "--watch");
  subcommand
      .add_flag_callback(
          "--csv", [&args = args] { args.format = detail::rows::Format::csv; }, "the same as --format csv")
      ->excludes("--format", "--json", "--watch");
  subcommand.add_flag("--local", args.local,
                      "read what the member knows, which may be old. This works without a majority");
  add_duration(subcommand, "--timeout", args.timeout, "end a statement after this time. Default: 1m",
               std::chrono::milliseconds(1));
}

}  // namespace flotilla::cli

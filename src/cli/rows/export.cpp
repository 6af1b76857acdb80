// The subcommand `export`. It reads the rows as the initial content of a subscription, because that is a consistent
// snapshot of the database, however long its transfer takes.
#include <algorithm>
#include <filesystem>
#include <future>
#include <mutex>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/pipes.hpp"
#include "cli/common/reference_order.hpp"
#include "cli/rows/results.hpp"
#include "cli/rows/targets.hpp"
#include "cli/rows/transfer.hpp"
#include "flotilla/detail/sql_file.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/tokens.hpp"
#include "state/access/consumer_rows.hpp"
#include "state/access/permissions.hpp"

namespace flotilla::cli {
namespace {

constexpr auto export_details = R"(  flotilla export users users.csv
  flotilla export users | gzip >users.jsonl.gz
  flotilla export --all all.jsonl
  flotilla export --all shop.sqlite
  flotilla export --sql 'SELECT * FROM orders WHERE total > ?' --parameter 100 large.csv

The rows are those of one moment, and `flotilla import` stores the same bytes again. In the format csv, a string that a spreadsheet
would run as a formula gets an apostrophe. Databases and pandas read plain-csv. docs/import.md describes the formats.

A SQLite file has the declared tables with typed columns, or the result of --sql as the table `result`. It cannot be imported.

--all leaves out indexes, tokens, timers and the data of the Redis server, so it is no backup.

Exit status: 0 done; 1 failed: the file does not exist, or the pipe got only a part; 64 wrong usage.)";

struct ExportArguments {
  ConnectionWords connection;
  std::string table;
  std::string file;
  std::optional<RowFormat> format;
  std::string null;
  bool all = false;
  bool is_sqlite = false;
  std::optional<std::string> statement = {};
  std::vector<std::string> parameters = {};
};

class RowExport {
 public:
  RowExport(const ExportArguments& args, const TableKinds& kinds, const OpenFile& file, ReferenceOrder& order,
            detail::SqliteFile* database = nullptr)
      : args_(args), kinds_(kinds), file_(file), order_(order), database_(database) {}

  /// Returns the summary.
  Result<std::string> run(Client& client) {
    if (!args_.all && database_ == nullptr) begin_table(args_.table);
    auto result = ended_.get_future();
    const auto subscription =
        client.subscribe({.table = args_.table}, [this](const ClientNews& news) { on_news(news); });
    if (!subscription) return fail(subscription.error());
    while (result.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
      const std::unique_lock lock(mutex_, std::try_to_lock);
      const auto connected = subscription->connected();
      if (!lock || has_ended_) continue;
      const auto silence = std::chrono::steady_clock::now() - last_news_at_;
      if (!connected && (model::is_denied(connected.error()) || silence > ClientOptions().timeout))
        return fail(connected.error());
      if (silence > std::chrono::minutes(1)) return fail(Errc::timeout, "the member has sent nothing for a minute");
    }
    return result.get();
  }

 private:
  bool is_left_out(std::string_view table) {
    const auto has_index = [&](const model::RecordedTable& owner) { return owner.has_index_table(table); };
    has_redis_keys_ = has_redis_keys_ || table.starts_with("redis:k");
    return table.starts_with("redis:") || table == state::tokens_table || table == state::consumers_table ||
           table == state::jobs_table || table == state::leases_table || table == detail::imports_table ||
           std::ranges::any_of(kinds_.recorded, has_index);
  }

  void begin_table(std::string_view table) {
    table_ = table;
    const model::RecordedTable* const recorded = kinds_.find(table);
    const detail::rows::Writing how{args_.format.value_or(RowFormat::json_lines),
                                    recorded == nullptr ? std::nullopt : std::optional(*recorded),
                                    args_.all ? table_ : "",
                                    kinds_.has_duplicates(table),
                                    args_.null,
                                    remark_on_rows};
    writer_ = args_.all && is_left_out(table) ? nullptr : begin_writing(how, text_);
  }

  Result<void> write(const ClientNews& news) {
    if (std::exchange(has_begun_, true) && news.reset)
      return fail(Errc::closed, "the view has ended, because its member was lost or the output took nothing for 30 s");
    if (database_ != nullptr) return write_to_database(news);
    for (const Event& event : news.events) {
      if (event.table != table_) begin_table(event.table);
      const std::size_t line_start = text_.size();
      Result<void> written = writer_ ? writer_(event.key, event.value, text_) : Result<void>();
      if (written) written = order_.add(table_, {event.key, event.value}, text_, line_start);
      if (!written) return written;
      if (writer_) ++rows_;
    }
    if (auto flushed = flush(); !flushed || !news.position.index) return flushed;
    return order_.finish(text_, [this] { return flush(); });
  }

  Result<void> write_to_database(const ClientNews& news) {
    for (const Event& event : news.events) {
      if (kinds_.find(event.table) == nullptr) {
        if (!is_left_out(event.table) && std::exchange(table_, event.table) != event.table)
          remark_on_rows(fmt::format("The table {} is left out, because it is not declared.", in_quotes(table_)));
        continue;
      }
      if (auto added = database_->add(event.table, event.key, event.value); !added) return added;
      ++rows_;
    }
    progress_.show(rows_);
    return {};
  }

  Result<void> flush() {
    file_.is_terminal() ? void(text_ = without_controls(text_)) : progress_.show(rows_);
    return file_.write(text_).map([this] { text_.clear(); });
  }

  void on_news(const ClientNews& news) {
    const std::lock_guard lock(mutex_);
    if (has_ended_) return;
    const auto written = write(news);
    last_news_at_ = std::chrono::steady_clock::now();
    has_ended_ = !written || news.position.index;
    if (!has_ended_) return;
    ended_.set_value(written.map([&] {
      return fmt::format("Exported {}, as of entry {}.{}\n", count_of_rows(rows_), news.position.index.value,
                         has_redis_keys_ ? " The keys of the Redis server are left out." : "") +
             order_.warning();
    }));
  }

  const ExportArguments& args_;
  const TableKinds& kinds_;
  const OpenFile& file_;
  ReferenceOrder& order_;
  detail::SqliteFile* const database_;  ///< if it is set, it gets the rows instead of file_
  std::promise<Result<std::string>> ended_;
  std::mutex mutex_;
  // Guarded by mutex_:
  std::string table_;
  detail::rows::Writer writer_;
  std::string text_;
  std::uint64_t rows_ = 0;
  RowProgress progress_;
  std::chrono::steady_clock::time_point last_news_at_ = std::chrono::steady_clock::now();
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool has_redis_keys_ = false;
};

Result<std::string> export_result(const ExportArguments& args, Client& client, const OpenFile& file,
                                  detail::SqliteFile* database) {
  WantedResult wanted{args.statement.value_or("")};
  for (const std::string& word : args.parameters) wanted.parameters.push_back(detail::sql_value_of_word(word));
  if (database == nullptr)
    return write_result(
        client, wanted,
        {.format = args.format.value_or(RowFormat::json_lines), .null = args.null, .remark = remark_on_rows}, file);
  std::uint64_t rows = 0;
  const auto add = [&](const sql::DescribedRows& part) { return rows += part.rows.size(), database->add(part); };
  return read_result(client, wanted, add).map([&](Index index) {
    return fmt::format("Exported {}, as of entry {}.\n", count_of_rows(rows), index.value);
  });
}

/// Creates the declared tables that the export will have, including the empty ones.
Result<void> create_tables(const ExportArguments& args, const TableKinds& kinds, detail::SqliteFile& database) {
  if (args.all ? kinds.recorded.empty() : kinds.find(args.table) == nullptr)
    return fail(Errc::invalid_argument,
                "a SQLite file takes only declared tables. For a plain one, use --sql 'SELECT * FROM TABLE'");
  for (const model::RecordedTable& table : kinds.recorded) {
    if (!args.all && table.name() != args.table) continue;
    if (auto created = database.create(table); !created) return created;
  }
  return {};
}

Result<std::string> export_to(const ExportArguments& args, const OpenFile& file,
                              detail::SqliteFile* database = nullptr) {
  auto client = connect(args.connection);
  if (client && args.statement) return export_result(args, *client, file, database);
  const auto kinds = client.and_then(TableKinds::of);
  const auto names = kinds.and_then([&](const TableKinds&) { return client->tables(); });
  if (!names) return fail(names.error());
  if (!args.all && kinds->find(args.table) == nullptr && std::ranges::count(*names, args.table) == 0)
    return fail(Errc::not_found,
                fmt::format("there is no table {} that you may read. `flotilla ls` lists them", in_quotes(args.table)));
  for (const model::RecordedTable& table : kinds->recorded) {
    const auto whole = table.select(std::nullopt);
    if (!whole && (args.all || table.name() == args.table)) return fail(whole.error());
  }
  if (auto created = database != nullptr ? create_tables(args, *kinds, *database) : Result<void>(); !created)
    return fail(created.error());
  const std::vector<model::RecordedTable> no_tables;  // the rows of a SQLite file may have any order
  ReferenceOrder order(database != nullptr ? no_tables : kinds->recorded, args.table);
  for (const std::string& index : args.all ? std::vector<std::string>() : order.indexes()) {
    // This pass only feeds an index to `order`. It writes nothing, because `all` leaves out indexes. It reads an
    // earlier snapshot than the export itself, which can only affect the order of the rows.
    const ExportArguments pairs{.table = index, .all = true};
    if (auto read = RowExport(pairs, *kinds, file, order).run(*client); !read) return read;
  }
  auto summary = RowExport(args, *kinds, file, order, database).run(*client);
  if (!summary) return fail(summary.error().errc(), summary.error().message() + "\nThe export is not complete.");
  // The schema was not read in the same snapshot as the rows, so it is read again to detect a change.
  const auto descriptions = [&](const TableKinds& of) {
    std::vector<std::string> all = args.all ? of.with_duplicates : std::vector<std::string>();
    for (const model::RecordedTable& table : of.recorded) {
      if (args.all || table.name() == args.table) all.push_back(table.description());
    }
    return all;
  };
  const auto after = TableKinds::of(*client).map(descriptions);
  if (!after) return fail(after.error());
  if (*after != descriptions(*kinds))
    return fail(Errc::overloaded, "the schema has changed during the export, so do not use it. Export again");
  if (kinds->has_duplicates(args.table) && args.format != RowFormat::json_lines)
    *summary += "To create such a table again, import with --duplicates.\n";
  if (!args.null.empty()) *summary += "An import needs the same --null.\n";
  if (args.format == RowFormat::json_lines && args.file != "-" && !args.file.ends_with(".jsonl"))
    *summary += "It has one JSON object per line.\n";
  return summary;
}

Result<std::string> export_to_database(const ExportArguments& args, const OpenFile& file, const std::string& path) {
  const auto database = detail::SqliteFile::open(path, remark_on_rows);
  if (!database) return fail(database.error());
  return export_to(args, file, database->get()).and_then([&](const std::string& summary) {
    return (*database)->finish().map([&] { return summary; });
  });
}

/// Writes to a temporary file, and renames it when the export is complete.
Result<std::string> export_to_file(const ExportArguments& args) {
  files::FileSystem& files = files::posix_file_system();
  const auto check_unused = [&]() -> Result<void> {
    return files.exists(args.file).value_or(false)
               ? fail(Errc::invalid_argument,
                      args.file + " exists, and was not changed. Remove it, or choose another name")
               : Result<void>();
  };
  const std::string unfinished = fmt::format("{}.{}.tmp", args.file, ::getpid());
  remove_if_interrupted(unfinished);
  const auto file = check_unused().and_then([&] { return OpenFile::open(unfinished, "wxe"); });
  if (!file) return fail(file.error());
  auto summary = args.is_sqlite ? export_to_database(args, *file, unfinished) : export_to(args, *file);
  const auto named =
      summary.and_then([&](const std::string&) { return file->sync(); }).and_then(check_unused).and_then([&] {
        return files.rename(unfinished, args.file);
      });
  if (named) return summary;
  static_cast<void>(files.remove(unfinished));
  return fail(named.error());
}

int run_export(ExportArguments& args) {
  if ((args.all || args.statement) && args.file.empty()) args.file = std::exchange(args.table, "");
  if (args.file.empty()) args.file = "-";
  const std::string ending = detail::in_lowercase(std::filesystem::path(args.file).extension().string());
  if (!args.format && (ending == ".tsv" || ending == ".tab" || ending == ".ods" || ending.starts_with(".xls") ||
                       ending == ".gz" || ending == ".zst"))
    return refuse(
        Error(Errc::invalid_argument, fmt::format("export writes no {} file. Use .csv or .jsonl, or a pipe", ending)));
  args.is_sqlite = args.is_sqlite || (!args.format && (ending == ".sqlite" || ending == ".sqlite3"));
  if (args.is_sqlite && is_pipe(args.file))
    return refuse(Error(Errc::invalid_argument, "SQLite cannot write to a pipe. Name a new file"));
  if (!args.format && !args.is_sqlite) args.format = ending == ".csv" ? RowFormat::csv : RowFormat::json_lines;
  if ((args.all || args.statement) != args.table.empty() ||
      (args.all && !args.is_sqlite && args.format != RowFormat::json_lines)) {
    print(stderr,
          "Name one table, or use --sql, or --all with JSON lines or SQLite.\n`flotilla export --help` explains the "
          "usage.\n");
    return Exit::wrong_usage;
  }
  if (!args.null.empty() &&
      (args.format != RowFormat::plain_csv || args.null.find_first_of("\",\r\n") != std::string::npos))
    return refuse(Error(Errc::invalid_argument,
                        "--null needs --format plain-csv, and a text without quotes, commas or line breaks"));
  const bool to_pipe = is_pipe(args.file);
  const auto summary =
      to_pipe ? OpenFile::open(args.file, "we").and_then([&](const OpenFile& pipe) { return export_to(args, pipe); })
              : export_to_file(args);
  if (!summary) return refuse(summary.error());
  print(to_pipe ? stderr : stdout, *summary);
  return Exit::done;
}

}  // namespace

void add_export(Program& program) {
  auto [subcommand, args] = program.add<ExportArguments>(
      "export", "write the rows of one moment as JSON lines, CSV or a SQLite file", export_details, run_export);
  subcommand.add_option("TABLE", args.table, "the table, unless you use --all or --sql");
  add_path(subcommand, "FILE", args.file, "a new file. Default: standard output")->required(false);
  subcommand.add_flag("--all", args.all, "all tables, as JSON lines that name their table, or as a SQLite file");
  subcommand
      .add_option_function<std::string>(
          "--sql", [&args = args](const std::string& text) { args.statement = text; },
          "the result of this SELECT, in any size")
      ->option_text("STATEMENT")
      ->excludes("--all");
  subcommand
      .add_option_function<std::string>(
          "--parameter", [&args = args](const std::string& word) { args.parameters.push_back(word); },
          "the value for the next question mark, as in `flotilla sql`")
      ->option_text("VALUE")
      ->trigger_on_parse()
      ->needs("--sql");
  add_row_format(
      subcommand, args.format, false,
      "jsonl, csv (for spreadsheets), plain-csv (for databases), exact-csv or sqlite. Default: csv if FILE ends in "
      ".csv, sqlite if it ends in .sqlite, and else jsonl",
      &args.is_sqlite);
  subcommand.add_option("--null", args.null, "what plain-csv has for no value. Default: an empty cell")
      ->option_text("TEXT");
  add_connection(subcommand, args.connection);
}

}  // namespace flotilla::cli

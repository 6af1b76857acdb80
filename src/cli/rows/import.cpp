// The subcommand `import`.
#include <filesystem>
#include <utility>

#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/pipes.hpp"
#include "cli/common/values.hpp"
#include "cli/rows/loader.hpp"
#include "cli/rows/transfer.hpp"
#include "flotilla/detail/value_text.hpp"
#include "state/copies/foreign.hpp"

namespace flotilla::cli {
namespace {

constexpr auto row_import_details = R"(  flotilla import users users.csv
  zcat users.jsonl.gz | flotilla import users -
  flotilla import all.jsonl
  flotilla import LMDB_DIRECTORY

Without TABLE, the input names the tables: it is an export of all, or an LMDB environment.

The import stops at the first bad row, names its line, and says what is stored. After that, or if it was killed, run it again: it
continues, and applies no row twice. docs/import.md describes the formats.

Exit status: 0 all rows are stored; 1 not all, and the output says which; 64 wrong usage.)";

struct RowImportArguments {
  ConnectionWords connection;
  std::string file;
  detail::rows::Reading reading;
  RowLoader::Mode mode;
  bool has_duplicates = false;
  std::string option_for_text;  ///< the name of a given option that applies only to text files
};

Result<void> import_text_file(const RowImportArguments& args, const TableKinds& kinds, RowLoader& loader) {
  const auto file = OpenFile::open(args.file, "re");
  if (!file) return fail(file.error());
  std::error_code unknown;
  const std::uint64_t size = args.file == "-" ? 0 : std::filesystem::file_size(args.file, unknown);
  detail::rows::Reading how = args.reading;
  how.recorded = kinds.recorded;
  how.remark = remark_on_rows;
  how.is_pipe = is_pipe(args.file);
  RowProgress progress;
  std::uint64_t bytes = 0;
  const auto source = [&](std::span<char> buffer) {
    progress.show(loader.read().rows, std::exchange(bytes, std::min(size, bytes + buffer.size())), unknown ? 0 : size);
    return file->read(buffer);
  };
  return detail::rows::read(source, how, [&](detail::rows::Row&& row) {
    row.has_duplicates = row.has_duplicates || args.has_duplicates;
    return loader.add(std::move(row));
  });
}

Result<void> import_lmdb_environment(const RowImportArguments& args, const TableKinds& kinds, RowLoader& loader) {
  if (!args.option_for_text.empty())
    return fail(Errc::invalid_argument, args.option_for_text + " is not for an LMDB environment");
  RowProgress progress;
  bool has_used_table = args.reading.table.empty();
  auto loaded =
      state::each_foreign_pair(args.file, [&](const state::ForeignTable& table, const KeyValue& pair) -> Result<void> {
        const std::string& name = table.name.empty() ? args.reading.table : table.name;
        has_used_table = has_used_table || table.name.empty();
        if (name.empty())
          return fail(Errc::invalid_argument,
                      "its unnamed database has pairs, which need a table. Write: import TABLE FILE");
        if (kinds.find(name) != nullptr)
          return fail(Errc::invalid_argument,
                      fmt::format("{} is a declared table here, which takes no raw pairs", in_quotes(name)));
        if (table.has_other_order && !loader.targets().contains(name))
          remark_on_rows(
              fmt::format("{} was sorted by integers or in reverse. Here it keeps its bytes, and is sorted by them.",
                          in_quotes(name)));
        progress.show(loader.read().rows);
        return loader.add({loader.read().rows + 1, name, table.has_duplicates, Bytes(pair.first), Bytes(pair.second)});
      });
  if (loaded && !has_used_table)
    remark_on_rows("Each database keeps its name. TABLE is for the unnamed one, which has no pairs.");
  return loaded;
}

std::string stored_rows_text(const RowLoader& loader, std::string_view unit) {
  const RowLoader::Position& stored = loader.stored();
  if (stored.rows == 0 && !loader.is_uncertain())
    return loader.stored_before() == 0 ? "Nothing was stored.\n" : "This run has stored nothing.\n";
  return fmt::format(
      "Stored: {}, up to and including {} {}{}. Remove the cause and import again, which continues after them.\n",
      count_of_rows(stored.rows), unit, stored.line, loader.is_uncertain() ? ", and perhaps some more" : "");
}

std::string summary_of_import(const RowLoader& loader, bool only_checks) {
  if (loader.read().rows == 0) return "The input has no rows.\n";
  std::vector<std::string> tables;
  for (const auto& [name, target] : loader.targets()) tables.push_back(printable(name));
  if (only_checks)
    return fmt::format("Read {} for {}, and stored nothing.\n", count_of_rows(loader.read().rows),
                       fmt::join(tables, ", "));
  return fmt::format(
      "Stored {} in {}{}.\n", count_of_rows(loader.stored().rows), fmt::join(tables, ", "),
      loader.stored_before() == 0 ? "" : fmt::format(", {} of them in an earlier run", loader.stored_before()));
}

int run_row_import(RowImportArguments& args) {
  if (args.file.empty()) args.file = std::exchange(args.reading.table, "");
  auto client = connect(args.connection);
  const auto kinds = client.and_then(TableKinds::of);
  if (!kinds) return refuse(kinds.error());
  // The table is checked before the file is read, because errors in the file would distract from a wrong table.
  const std::string& table = args.reading.table;
  if (const auto target =
          table.empty() ? ImportTarget() : ImportTarget::of(*client, *kinds, table, args.has_duplicates);
      !target && (target.error() != Errc::unknown_command || kinds->find(table) != nullptr))
    return refuse(target.error());
  if (!table.empty() && !kinds->recorded.empty() && kinds->find(table) == nullptr) {
    if (const auto names = client->tables(); names && std::ranges::count(*names, table) == 0)
      remark_on_rows(fmt::format("There is no table {} yet, so it gets no schema. `flotilla ls` lists the tables.",
                                 in_quotes(table)));
  }
  const bool is_lmdb = args.file != "-" && state::is_lmdb(args.file);
  if (is_lmdb) args.mode.unit = "pair";
  args.mode.numbers_rows = args.reading.first_number.has_value();
  RowLoader loader(*client, *kinds, args.mode);
  const auto loaded = (is_lmdb ? import_lmdb_environment : import_text_file)(args, *kinds, loader).and_then([&] {
    return loader.finish();
  });
  if (!loaded) {
    const Error why = loader.wait_for_batches().and_then([&] { return loaded; }).error();
    loader.discard_staged_rows();
    refuse(why != Errc::invalid_argument || args.file == "-"
               ? why
               : Error(why.code(), fmt::format("{}: {}", args.file, why.message())));
    if (table.empty() && !is_lmdb && why == Errc::unknown_command) print(stderr, "--skip-table leaves out a table.\n");
    print(stderr, stored_rows_text(loader, args.mode.unit));
    return Exit::refused;
  }
  // The position is removed only after the summary is printed. A user who has not seen the summary may run the import
  // again, which must not store the rows twice.
  print(stdout, summary_of_import(loader, args.mode.only_checks));
  loader.discard_staged_rows();
  loader.remove_position();
  return Exit::done;
}

/// Adds the options that say how to read a text file, and returns them.
std::vector<CLI::Option*> add_reading_options(CLI::App& subcommand, detail::rows::Reading& how) {
  const auto names = [&subcommand](const char* option, std::vector<std::string>& items, const char* description) {
    return subcommand.add_option(option, items, description)
        ->option_text("A,B,...")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->transform([](const std::string& name) { return std::string(detail::trimmed(name)); });
  };
  const auto one_letter = [](const std::string& text) -> std::string {
    if (text == "tab" || text == "\\t") return "\t";
    return text.size() == 1 && text.find_first_of("\"\r\n") != 0
               ? text
               : throw CLI::ValidationError("it must be one character, or tab");
  };
  const auto yes_or_no = [&subcommand](const char* option, std::optional<bool>& choice, const char* description) {
    const auto set = [&choice](const std::string& answer) { choice = answer == "yes"; };
    return subcommand.add_option_function<std::string>(option, set, description)
        ->option_text("yes|no")
        ->check(CLI::IsMember({"yes", "no"}));
  };
  const auto per_column = [&subcommand](const char* option, std::vector<std::string>& items,
                                        const std::vector<std::string>& choices, const char* description) {
    const std::string form = fmt::format("[COLUMN=]{}", fmt::join(choices, "|"));
    return subcommand.add_option(option, items, description)
        ->option_text(form)
        ->allow_extra_args(false)
        ->check([=](const std::string& item) {
          return std::ranges::count(choices, item.substr(item.rfind('=') + 1)) > 0 ? "" : "it must be " + form;
        });
  };
  return {
      add_row_format(subcommand, how.format, true,
                     "jsonl, csv (of spreadsheets), plain-csv (of databases), exact-csv, or postgres (the text of "
                     "COPY). Default: what the input looks like"),
      names("--key-column", how.key_columns,
            "the column with the key, or one for each of its parts. Default: key or id"),
      subcommand
          .add_option("--key-separator", how.key_separator,
                      "what joins the parts of a key in a plain table. Default: /")
          ->option_text("TEXT"),
      subcommand
          .add_option_function<std::uint64_t>(
              "--number-from", [&how](std::uint64_t first) { how.first_number = first; },
              "number the rows, for a file without a key")
          ->option_text("N")
          ->transform(whole_number(0, INT64_MAX))
          ->excludes("--key-column"),
      subcommand.add_option("--value-column", how.value_column, "store only this column as the value")
          ->option_text("NAME"),
      subcommand.add_flag("--whole-rows", how.has_whole_rows, "store each row of a plain table as a JSON object")
          ->excludes("--value-column"),
      names("--skip-table", how.skipped_tables, "leave out these tables of an export of all"),
      names("--ignore-column", how.ignored_columns, "leave out these columns, given by name or number"),
      names("--columns", how.columns, "the names of the columns, for a CSV without a header"),
      subcommand.add_option("--skip-lines", how.skipped_lines, "leave out the first lines")
          ->option_text("N")
          ->transform(whole_number()),
      subcommand.add_option("--delimiter", how.delimiter, "a character, or tab. Default: as in the header")
          ->option_text("C")
          ->transform(one_letter),
      yes_or_no("--quotes", how.has_quotes, "whether quotes enclose cells, or are text"),
      yes_or_no("--escapes", how.has_escapes, "whether backslashes begin escapes, as in jq's @tsv, or are text"),
      subcommand
          .add_option("--null", how.nulls,
                      "a cell without quotes that stands for no value, such as NA. Repeat it for more")
          ->option_text("TEXT")
          ->allow_extra_args(false),
      subcommand.add_option("--comment", how.comment, "leave out the lines that begin with this")->option_text("TEXT"),
      subcommand.add_flag("--short-rows", how.has_short_rows, "rows may lack their last cells, which are then empty"),
      subcommand.add_option("--encoding", how.encoding, "if the file is not UTF-8, such as windows-1252 or utf-16")
          ->option_text("NAME"),
      per_column("--decimal", how.decimals, {".", ","}, "the decimal mark, if numbers such as 1,234 leave it open"),
      per_column("--time-unit", how.time_units, {"s", "ms", "us", "ns", "stored"},
                 "what the numbers for dates, times and durations count"),
      names("--hex", how.hex_columns,
            "these columns have bytes as hexadecimal digits, such as \\xff00, 0xff00 or ff00"),
      subcommand.add_flag("--stored-numbers", how.has_stored_numbers,
                          "numbers for enumerators, dates, times and durations are the stored ones, as in exports "
                          "before 2.0"),
      names("--literal", how.literal_columns, "cells such as NULL, \\x00 or 12.00 in these columns mean what they say"),
      names("--minor-units", how.minor_unit_columns,
            "these columns count the smallest unit of a decimal, such as cents"),
      subcommand.add_option("--dates", how.dates, "the order in dates such as 01/02/2026")
          ->option_text("dmy|mdy")
          ->check(CLI::IsMember({"dmy", "mdy"}))};
}

}  // namespace

void add_import_rows(Program& program) {
  auto [subcommand, args] =
      program.add<RowImportArguments>("import", "store the rows of a CSV, of JSON lines, or of an LMDB environment",
                                      row_import_details, run_row_import);
  add_path(subcommand, "TABLE", args.reading.table, "the table. If only one argument is given, it is FILE");
  add_path(subcommand, "FILE", args.file, "the file, or - for standard input")->required(false);
  subcommand.add_flag("--replace", args.mode.replaces,
                      "replace rows whose keys exist. Default: such a row is an error");
  subcommand.add_flag("--dry-run", args.mode.only_checks,
                      "only check the input, but not against stored rows, indexes or rules");
  subcommand.add_flag("--restart", args.mode.restarts, "forget how far an unfinished import has come");
  std::vector<CLI::Option*> for_text = add_reading_options(subcommand, args.reading);
  for_text.push_back(subcommand.add_flag("--duplicates", args.has_duplicates, "create a table with sorted duplicates"));
  subcommand.parse_complete_callback([for_text, &given = args.option_for_text] {
    for (const CLI::Option* option : for_text) {
      if (option->count() > 0) given = option->get_name();
    }
  });
  add_connection(subcommand, args.connection);
}

}  // namespace flotilla::cli

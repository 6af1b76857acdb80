// The verbs that read and change data: call, get, put, del, ls.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/key_type.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "cli/online/calls.hpp"
#include "cli/online/row_change.hpp"
#include "cli/online/typed_rows.hpp"
#include "client/internal_calls.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/function_json.hpp"

namespace flotilla::cli {
namespace {

constexpr auto data_details =
    R"(Bytes that are no printable text are shown as \xHH. `get --raw` and `call --raw` print them as they are.
In JSON, bytes that are not UTF-8 appear as {"base64": "..."}.

`flotilla call` passes its arguments as they are. Those of typed commands (flotilla/typed.hpp) are JSON, such as 5, true or
'[1,2]'. A structure is an array of its fields, or an object with their names. A string needs no quotes, even if it looks like
a number. If it is a string in JSON, such as '"5"', it loses them.

`get` and `ls` print the rows of a declared table as JSON, once `flotilla migrate` has recorded its types. A key of several
parts is a JSON array. `ls` also takes its first parts. A string that stands alone has no quotes:

  flotilla get district '[1,7]'
  flotilla ls district 1
  flotilla ls --index by_city users Oslo

`put` and `del` take the key and the whole row of a declared table in the same form, and maintain its indexes. The members'
program must add model::correctable() for the table, and a token needs the permission `administer`. For other tables, they run the
standard commands `put` and `remove`. For a declared table, `del` prints how many rows it has removed, including cascades.

  flotilla put users 7 '{"email": "alice@example.com", "city": "Oslo"}'

A table without a stored schema does not know the type of keys from encode_key(). Name it with --key-type for `get` and `ls`.
Use u8 for a bool, and the underlying integer for an enumeration, a time or a duration. A key of several parts is a JSON array:

  flotilla get --key-type u64 orders 7
  flotilla ls --key-type string,i64 visits '["alice"]'

Exit status: 0 done; 1 failed, or the key does not exist; 64 wrong usage.)";

struct DataWords {
  ConnectionWords connection;
  std::string table;
  std::string key;  ///< `ls`: the prefix
  bool has_prefix = false;
  std::string index;
  std::string value;
  std::vector<std::string> arguments;
  std::string request_id;
  Seconds timeout = ClientOptions().timeout;
  std::size_t count_max = 0;
  bool dry_run = false;
  bool local = false;
  bool json = false;
  bool raw = false;
  bool typed = false;
  std::optional<KeyType> key_type;

  Consistency consistency() const { return local ? Consistency::local : Consistency::linearizable; }
  Result<Bytes> stored_key(bool is_prefix) const { return key_type ? key_type->encode(key, is_prefix) : key; }
};

/// Runs a command, and words its error for the command line.
Result<Bytes> run_command(Client& client, const DataWords& words, std::string_view name,
                          const std::vector<std::string>& arguments, SharedSignature signature = {}) {
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(words.timeout);
  auto result = client
                    .command(name, arguments,
                             {.timeout = timeout, .request_id = words.request_id, .signature = std::move(signature)})
                    .get();
  if (result || result.error() != Errc::outcome_unknown) return result;
  const std::string advice =
      fmt::format("{} A long command needs a larger --timeout.",
                  words.request_id.empty() ? "Check the data before you repeat it. Next time, use --request-id from "
                                             "the first attempt on, which makes a repetition safe."
                                           : "Repeat it with the same --request-id to learn its outcome.");
  const auto cause = detail::cause_of(result.error());
  return fail(Errc::outcome_unknown, cause.has(detail::Cause::needs_request_id)
                                         ? cause.reworded(detail::Cause::needs_request_id, advice)
                                         : fmt::format("{}. {}", result.error().message(), advice));
}

std::string json_of(const DataWords& words, std::string_view value) {
  if (!words.typed) return json_bytes(value);
  detail::take_tag(value);
  return without_controls(json_result(Bytes(value), true));
}

void print_value(const DataWords& words, std::string_view value) {
  if (words.raw) return print(stdout, value);
  print(stdout, (words.json || words.typed ? json_of(words, value) : text_or_escaped(value)) + "\n");
}

Result<Client> client_for(const DataWords& words) {
  return connect(words.connection, words.local);
}

int run_call(const DataWords& words) {
  auto client = client_for(words);
  if (!client) return refuse(client.error());
  const auto functions = model::functions_of(*client);
  if (!functions) return refuse(functions.error());
  // If it is not listed, the member says why.
  const auto listed = std::ranges::find(functions->commands, words.key, &model::Function::name);
  const model::Function command = listed != functions->commands.end() ? *listed : model::Function{words.key};
  const auto arguments = client::encode_words(*client, command, false, words.arguments);
  if (!arguments) return refuse(arguments.error());
  const auto result = run_command(*client, words, words.key, arguments->args, arguments->shared_signature());
  if (!result) return refuse(with_known_names(result.error(), *functions, words.key, false));
  const bool has_json = command.is_typed || command.answers_yes_or_no();
  if (!words.json && result->empty()) return Exit::done;
  if (words.raw || !has_json) return print_value(words, *result), Exit::done;
  const auto shown = model::result_as_json(command, *result);
  if (!shown)
    return refuse(Error(Errc::already_applied, "the command has taken effect, but " + shown.error().message()));
  print(stdout, without_controls(*shown) + "\n");
  return Exit::done;
}

/// Returns nullopt for a table without a stored schema, and if the options say how to read it.
Result<std::optional<model::RecordedTable>> types_of(const DataWords& words, Client& client) {
  if (words.key_type || words.typed || words.table.empty()) return std::nullopt;
  const auto tables = model::recorded_tables(client, words.table, words.consistency());
  if (!tables) return fail(tables.error());
  return tables->empty() ? std::nullopt : std::optional(tables->front());
}

int missing(const DataWords& words, bool is_recorded = false) {
  const bool is_number = words.key.find_first_not_of("-0123456789") == std::string::npos;
  return refuse(
      Error(Errc::not_found,
            fmt::format("the table {} has no key {}{}", words.table, in_quotes(words.key),
                        words.key_type             ? " of this type"
                        : is_recorded              ? ""
                        : is_number || words.typed ? ". If it is a typed table, see --key-type in `flotilla get --help`"
                                                   : "")));
}

/// A plain table that does not exist reads as an empty one, which would hide a misspelled name.
void remark_if_no_table(const DataWords& words, Client& client) {
  const auto any = client.read(words.table, {.count_max = 0, .consistency = words.consistency()});
  if (!any || any->more) return;
  if (const auto names = client.tables(words.consistency()); names && std::ranges::count(*names, words.table) == 0)
    print(stderr, fmt::format("There is no table {}. `flotilla ls` lists the tables.\n", in_quotes(words.table)));
}

int get_recorded(const DataWords& words, Client& client, const model::RecordedTable& table) {
  const auto range = table.select(words.key);
  if (!range) return refuse(range.error());
  if (!range->is_one_row)
    return refuse(
        Error(Errc::invalid_argument, "the key lacks parts. `flotilla ls` lists the rows that begin with these"));
  const auto row = client.get(words.table, range->low, words.consistency());
  if (!row) return refuse(row.error());
  if (!*row) return missing(words, true);
  if (words.raw || table.has_text_rows()) return print_value(words, **row), Exit::done;
  const model::JsonRow shown = table.json(range->low, **row);
  if (!shown.error.empty())
    return refuse(Error(Errc::invalid_argument, "the row is not of the stored type. --raw prints its bytes"));
  print(stdout, without_controls(shown.value) + "\n");
  if (shown.has_previous_layout) print(stderr, "This row still has the previous layout.\n");
  return Exit::done;
}

int run_get(const DataWords& words) {
  auto client = client_for(words);
  if (!client) return refuse(client.error());
  const auto types = types_of(words, *client);
  if (!types) return refuse(types.error());
  if (*types) return get_recorded(words, *client, **types);
  const auto key = words.stored_key(false);
  if (!key) return refuse(key.error());
  const auto value = client->get(words.table, *key, words.consistency());
  if (!value) return refuse(value.error());
  if (!*value) {
    const int exit = missing(words);
    remark_if_no_table(words, *client);
    return exit;
  }
  print_value(words, **value);
  return Exit::done;
}

int run_put(const DataWords& words) {
  auto client = client_for(words);
  if (!client) return refuse(client.error());
  const auto change = RowChange::of(*client, words.table, words.key, words.value);
  if (!change) return refuse(change.error());
  const auto result = run_command(*client, words, change->command, change->arguments);
  return result ? int{Exit::done} : refuse(change->explained(*client, result.error()));
}

int print_removed(const DataWords& words, const detail::RemovedRows& removed) {
  std::uint64_t rows = 0;
  std::vector<std::string> parts;
  for (const auto& [table, count] : removed.tables) {
    rows += count;
    parts.push_back(fmt::format("{} of {}", count, text_or_escaped(table)));
  }
  print(stdout,
        fmt::format("{} {} row{}{}{}.\n", words.dry_run ? "Would remove" : "Removed", rows, rows == 1 ? "" : "s",
                    parts.size() > 1 ? ": " : "", parts.size() > 1 ? fmt::to_string(fmt::join(parts, ", ")) : ""));
  return Exit::done;
}

/// Removing a key of a plain table has no further effects, so it is enough to look for it.
int try_plain_removal(const DataWords& words, Client& client, const RowChange& change) {
  const auto recorded = model::recorded_tables(client, words.table);
  if (recorded && !recorded->empty())
    return refuse(change.explained(client, Error(Errc::invalid_argument, "nothing would be removed")));
  const auto value = client.get(words.table, words.key);
  if (!value) return refuse(value.error());
  return *value ? print_removed(words, {{{words.table, 1}}}) : missing(words);
}

int run_del(const DataWords& words) {
  auto client = client_for(words);
  if (!client) return refuse(client.error());
  auto change = RowChange::of(*client, words.table, words.key, std::nullopt);
  if (!change) return refuse(change.error());
  if (words.dry_run && !change->is_correction) return try_plain_removal(words, *client, *change);
  if (words.dry_run) change->arguments.emplace_back(detail::dry_run_argument);
  const auto result = run_command(*client, words, change->command, change->arguments);
  if (!result) {
    const auto undone = model::error_as<detail::RemovedRows>(result.error());
    return undone ? print_removed(words, *undone) : refuse(change->explained(*client, result.error()));
  }
  if (*result == std::string_view("\0", 1)) return missing(words, change->is_correction);
  detail::RemovedRows removed;
  const bool has_counts = change->is_correction && decode_value(std::string_view(*result).substr(1), removed);
  return has_counts ? print_removed(words, removed) : int{Exit::done};
}

int list_tables(const DataWords& words, Client& client) {
  const auto tables = client.tables(words.consistency());
  if (!tables) return refuse(tables.error());
  if (words.json) print(stdout, list(*tables, [](const std::string& name) { return json_bytes(name); }) + "\n");
  for (const std::string& name : *tables) {
    if (!words.json) print(stdout, text_or_escaped(name) + "\n");
  }
  return Exit::done;
}

Result<model::StoredRange> range_of(const DataWords& words, const std::optional<model::RecordedTable>& types) {
  if (types) return select_by_prefix(*types, words.has_prefix ? std::optional(words.key) : std::nullopt, words.index);
  if (!words.index.empty())
    return fail(Errc::invalid_argument, fmt::format("the table {} has no stored schema, and so no index", words.table));
  return words.stored_key(true).map([&](const Bytes& prefix) {
    return model::StoredRange{.table = words.table, .low = prefix, .high = end_of_prefix(prefix)};
  });
}

Result<std::string> plain_line(const DataWords& words, std::string_view key, std::string_view value) {
  const auto shown = words.key_type ? words.key_type->decode(key) : words.json ? json_bytes(key) : in_quotes(key);
  if (!shown) return shown;
  if (words.json) return object({{"key", *shown}, {"value", json_of(words, value)}}) + "\n";
  return fmt::format("{}  {}\n", *shown, words.typed ? json_of(words, value) : in_quotes(value));
}

int run_ls(const DataWords& words) {
  auto client = client_for(words);
  if (!client) return refuse(client.error());
  if (words.table.empty()) return list_tables(words, *client);
  const auto types = types_of(words, *client);
  if (!types) return refuse(types.error());
  const auto range = range_of(words, *types);
  if (!range) return refuse(range.error());
  Rows rows{.low = range->low, .high = range->high, .consistency = words.consistency()};
  for (std::size_t left = words.count_max;;) {
    rows.count_max = std::min<std::size_t>(left, 1000);
    const auto page = client->read(range->table, rows);
    if (!page) return refuse(page.error());
    for (const auto& [key, value] : page->rows) {
      const auto line = *types ? typed_line(*client, **types, *range, {key, value}, words.consistency(), words.json)
                               : plain_line(words, key, value);
      if (!line) return refuse(line.error());
      print(stdout, *line);
    }
    if (page->rows.empty() && !*types) remark_if_no_table(words, *client);
    left -= std::min(left, page->rows.size());
    if (!page->more || page->rows.empty()) return Exit::done;
    if (left == 0) break;
    rows = page->next;
  }
  print(stderr, fmt::format("There are more. Add a prefix, or --count N (now {}).\n", words.count_max));
  return Exit::done;
}

}  // namespace

void add_data(Program& program) {
  struct Part {
    CLI::App& verb;
    DataWords& words;
  };
  const auto add = [&program](const char* name, const char* summary, int (*run)(const DataWords&)) {
    auto [verb, words] = program.add<DataWords>(name, summary, data_details, run);
    add_connection(verb, words.connection);
    return Part{verb, words};
  };
  const auto add_output = [](const Part& part) {
    part.verb.add_flag("--json", part.words.json, "print JSON");
    part.verb.add_flag("--raw", part.words.raw, "print the bytes as they are");
  };
  const auto add_local = [](const Part& part) {
    part.verb.add_flag("--local", part.words.local,
                       "read what the member knows, which may be old. This works without a majority");
  };
  const auto add_typed = [](const Part& part) {
    const auto set_type = [part](const std::string& names) {
      const auto type = KeyType::parse(names);
      if (!type) throw CLI::ValidationError("--key-type", type.error().message());
      part.words.key_type = *type;
    };
    part.verb
        .add_option_function<std::string>("--key-type", set_type,
                                          "the parts of a key from encode_key(): string, i8 to i64, or u8 to u64")
        ->option_text("TYPE,...");
    return part.verb.add_flag("--typed", part.words.typed, "print values from encode_value() as JSON");
  };
  const auto add_key = [](const Part& part) {
    part.verb.add_option("TABLE", part.words.table, "the table")->required();
    part.verb.add_option("KEY", part.words.key, "the key")->required();
  };

  const auto add_writer = [&add](const char* name, const char* summary, int (*run)(const DataWords&)) {
    const Part part = add(name, summary, run);
    part.verb
        .add_option("--request-id", part.words.request_id,
                    "a name for this call. Calls with the same name take effect once")
        ->option_text("ID");
    add_duration(part.verb, "--timeout", part.words.timeout,
                 fmt::format("how long to wait for the result. Default: {}s", part.words.timeout.count()),
                 Seconds(0.001));
    return part;
  };

  const Part call = add_writer("call", "run a command, and print its result", run_call);
  add_name_and_arguments(call.verb, "command", true, call.words.key, call.words.arguments);
  add_output(call);

  const Part get = add("get", "print the value of a key", run_get);
  add_key(get);
  add_local(get);
  add_output(get);
  add_typed(get)->excludes("--raw");

  const Part put = add_writer("put", "store a value, or correct a row of a declared table", run_put);
  add_key(put);
  put.verb.add_option("VALUE", put.words.value, "the value")->required();

  const Part del = add_writer("del", "remove a key, or a row of a declared table", run_del);
  add_key(del);
  del.verb.add_flag("--dry-run", del.words.dry_run, "only print how many rows would be removed")
      ->excludes("--request-id");

  const Part ls = add("ls", "list the tables, or the keys and values of a table", run_ls);
  ls.verb.add_option("TABLE", ls.words.table, "the table. Default: list all tables");
  ls.verb.add_option("PREFIX", ls.words.key, "only keys that begin with this")->each([ls](const std::string&) {
    ls.words.has_prefix = true;
  });
  ls.words.count_max = 1000;
  ls.verb.add_option("--count", ls.words.count_max, "largest number of keys. Default: 1000")
      ->option_text("N")
      ->transform(whole_number(1));
  add_local(ls);
  add_typed(ls);
  ls.verb
      .add_option("--index", ls.words.index,
                  "read a declared table through this index. PREFIX is then a key of the index")
      ->option_text("NAME")
      ->needs("TABLE")
      ->excludes("--key-type", "--typed");
  ls.verb.add_flag("--json", ls.words.json, "print one JSON object per line");
}

}  // namespace flotilla::cli

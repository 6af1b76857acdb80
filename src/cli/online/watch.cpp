#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/online/typed_rows.hpp"

namespace flotilla::cli {
namespace {

constexpr auto watch_details =
    R"(It first prints what is there, and then each change, until you end it with Ctrl-C. If a member is lost, it resumes on
another one. If that member no longer knows all changes since then, it prints everything again: discard what you have. With
--json, the line {"operation": "reset"} comes before the whole content. While no member answers, it says so on standard error. After a
recovery or a restore, start it again.

The keys and rows of tables that have a stored schema at its start are printed as JSON. PREFIX is then a key or its first
parts, as for `flotilla ls`.

Exit status: 1 refused, or the token was revoked; 64 wrong usage.)";

struct WatchWords {
  ConnectionWords connection;
  std::string table;
  std::string prefix;
  bool json = false;
};

std::string_view name_of(Write::Operation operation) {
  switch (operation) {
    case Write::Operation::put: return "put";
    case Write::Operation::remove: return "remove";
    case Write::Operation::remove_pair: return "remove_pair";
    case Write::Operation::clear: return "clear";
    case Write::Operation::notify: return "notify";
    case Write::Operation::schedule: return "schedule";
    case Write::Operation::cancel: return "cancel";
  }
  return "";
}

void print_event(const Event& event, bool as_json) {
  if (as_json) {
    return print(stdout, object({{"index", json(event.index.value)},
                                 {"operation", json_text(name_of(event.operation))},
                                 {"table", json_bytes(event.table)},
                                 {"key", json_bytes(event.key)},
                                 {"value", json_bytes(event.value)}}) +
                             "\n");
  }
  print(stdout, write_text(event.operation, event.table, event.key, event.value, shown_bytes_max) + "\n");
}

/// Prints the changes of the tables that have a stored schema.
class TypedChanges {
 public:
  TypedChanges(const WatchWords& words, std::vector<model::RecordedTable> tables)
      : words_(words), tables_(std::move(tables)) {}

  /// Returns false if the event has no row of such a table.
  bool print_if_typed(const Event& event) {
    const bool is_put = event.operation == Write::Operation::put;
    const auto table = std::ranges::find(tables_, event.table, &model::RecordedTable::name);
    if (table == tables_.end() || (!is_put && event.operation != Write::Operation::remove)) return false;
    const model::JsonRow row = json_of(*table, event.key, is_put ? std::optional(event.value) : std::nullopt);
    const std::string line =
        words_.json ? fmt::format(R"({{"index":{},"operation":"{}","table":{},{})", event.index.value,
                                  name_of(event.operation), json_bytes(event.table), row.object().substr(1))
        : is_put    ? fmt::format("{}: put {} = {}", in_quotes(event.table), row.key, value_with_remarks(row))
                    : fmt::format("{}: remove {}", in_quotes(event.table), row.key);
    print(stdout, without_controls(line) + "\n");
    return true;
  }

 private:
  /// If a row does not fit, a step may have changed the layout, so this reads the stored schema again. That needs another
  /// client, because a handler cannot wait for its own.
  model::JsonRow json_of(model::RecordedTable& table, std::string_view key, std::optional<std::string_view> row) const {
    model::JsonRow shown = table.json(key, row);
    if (shown.error.empty()) return shown;
    auto client = connect(words_.connection);
    const auto newer = client ? model::recorded_tables(*client, table.name()) : fail(client.error());
    if (newer && !newer->empty() && newer->front().json(key, row).error.empty()) table = newer->front();
    return table.json(key, row);
  }

  const WatchWords& words_;
  std::vector<model::RecordedTable> tables_;
};

int run_watch(const WatchWords& words) {
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  // A subscription waits for a member for ever, so this request also reports a wrong address.
  const auto tables = model::recorded_tables(*client, words.table, Consistency::local);
  if (!tables) return refuse(tables.error());
  const auto range = tables->empty() || words.prefix.empty() || words.table.empty()
                         ? model::StoredRange{.table = words.table, .low = words.prefix}
                         : select_by_prefix(tables->front(), words.prefix);
  if (!range) return refuse(range.error());
  TypedChanges typed(words, *tables);
  const auto tell = [&](const ClientNews& news) {
    if (news.reset && words.json) print(stdout, object({{"operation", json_text("reset")}}) + "\n");
    if (news.reset && !words.json) print(stderr, "What is there now:\n");
    for (const Event& event : news.events) {
      // The subscription also has the longer texts that begin with a key.
      if (range->is_one_row && !event.key.empty() && !range->contains(event.key)) continue;
      if (!typed.print_if_typed(event)) print_event(event, words.json);
    }
  };
  const auto subscription = client->subscribe({.table = words.table, .prefix = range->low}, tell);
  if (!subscription) return refuse(subscription.error());
  return keep_following([&] { return subscription->connected(); });
}

}  // namespace

void add_watch(Program& program) {
  auto [verb, words] = program.add<WatchWords>("watch", "print each change of the data", watch_details, run_watch);
  verb.add_option("TABLE", words.table, "only this table");
  verb.add_option("PREFIX", words.prefix, "only keys that begin with this");
  add_connection(verb, words.connection);
  verb.add_flag("--json", words.json, "print one JSON object per line: index, operation, table, key, value");
}

}  // namespace flotilla::cli

#include "cli/rows/targets.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "client/internal_calls.hpp"
#include "encoding/typed_json.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/import.hpp"
#include "schema/tables/sequence.hpp"

namespace flotilla::cli {

Result<TableKinds> TableKinds::of(Client& client) {
  const auto recorded = model::recorded_tables(client);
  if (!recorded) return fail(recorded.error());
  return client::tables_with_duplicates(client).map([&](const std::vector<std::string>& names) {
    return TableKinds{*recorded, names};
  });
}

const model::RecordedTable* TableKinds::find(std::string_view table) const {
  const auto found = std::ranges::find(recorded, table, &model::RecordedTable::name);
  return found == recorded.end() ? nullptr : &*found;
}

bool TableKinds::has_duplicates(std::string_view table) const {
  return std::ranges::count(with_duplicates, table) > 0;
}

Result<ImportTarget> ImportTarget::of(Client& client, const TableKinds& kinds, const std::string& table,
                                      bool has_duplicates) {
  const auto functions = model::functions_of(client);
  if (!functions) return fail(functions.error());
  const auto offers = [&](std::string_view name) {
    return std::ranges::count(functions->commands, name, &model::Function::name) > 0;
  };
  const auto through = [&](std::string_view name, std::string_view provider) -> Result<ImportTarget> {
    if (offers(name)) return ImportTarget{table, std::string(name), kinds.find(table), functions->entry_bytes_max};
    return fail(Errc::unknown_command,
                fmt::format("the table {} takes rows through the command {}, which this cluster does not offer you. "
                            "Its program must add {}, and a token needs permission to use that",
                            in_quotes(table), name, provider));
  };
  // Members never list this command, so RowLoader::find_target() tests whether it may be used.
  if (table == state::sequences_table) return ImportTarget{table, std::string(detail::sequences_import)};
  if (table.size() > table_name_bytes_max)
    return fail(Errc::invalid_argument, fmt::format("the name of the table has {} bytes, and the limit is {}",
                                                    table.size(), table_name_bytes_max));
  const std::string typed = detail::import_command(table);
  const bool is_recorded = kinds.find(table) != nullptr;
  const auto status = client.status();  // this fails if the token lacks the permission
  // An import reads the stored types. Indexes and rules do not change those, and an import may be what lets their steps succeed.
  const auto changes_types = [&](const Status::Step& step) {
    using enum Status::Step::Kind;
    return step.table == table &&
           (step.kind == record || step.kind == layout || step.kind == move || step.kind == drop_table);
  };
  const std::vector<Status::Step> steps = status ? status->steps : std::vector<Status::Step>();
  const auto change = std::ranges::find_if(steps, changes_types);
  if (change != steps.end() && change->state == Status::Step::State::failed) {
    return fail(
        Errc::invalid_argument,
        fmt::format("the step to {} has failed: {}. Correct that with `flotilla put` or `flotilla del`, and run "
                    "`flotilla migrate` before you import",
                    change->description(), change->failure));
  }
  if (change != steps.end() || (offers(typed) && !is_recorded))
    return fail(
        Errc::invalid_argument,
        fmt::format("the stored schema of {} is not what the program declares. Let `flotilla migrate` finish first",
                    in_quotes(table)));
  if (!is_recorded && offers(detail::put_row_command(table))) {
    return fail(Errc::invalid_argument,
                fmt::format("the program keeps the rows of {} under another name. `flotilla ls` lists the tables",
                            in_quotes(table)));
  }
  if (is_recorded && has_duplicates) return fail(Errc::invalid_argument, "a declared table has no duplicates");
  if (is_recorded) return through(typed, "model::import_into() for the table");
  if (has_duplicates || kinds.has_duplicates(table))
    return through(detail::duplicates_import, "model::import_duplicates()");
  return through("batch", "standard_commands()");
}

bool ImportTarget::has_sequences() const {
  return table == state::sequences_table;
}

Result<void> ImportTarget::check(const detail::rows::Row& row) const {
  const auto within = [](std::string_view what, const Bytes& bytes, std::size_t most) -> Result<void> {
    if (!bytes.empty() && bytes.size() <= most) return {};
    return fail(Errc::invalid_argument,
                bytes.empty() ? fmt::format("{} is empty", what)
                              : fmt::format("{} has {} bytes, and the limit is {}", what, bytes.size(), most));
  };
  if (is_plain() && table.starts_with("redis:"))
    return fail(Errc::invalid_argument, "tables that begin with \"redis:\" belong to the Redis server");
  if (std::int64_t last = 0; has_sequences() && !decode_value(row.value, last))
    return fail(Errc::invalid_argument, "the value of this sequence is no number");
  // A stored key is at most this many times as long as its encoding as a value, so shorter keys need no conversion to
  // be checked.
  constexpr std::size_t growth_max = 10;
  if (recorded != nullptr && row.key.size() * growth_max > key_bytes_max) {
    const auto key = encoding::key_of_value(recorded->key_type(), row.key, true);
    if (key && !key->bytes.empty()) return within("the key", key->bytes, key_bytes_max);
  }
  if (command != detail::duplicates_import)
    return is_plain() ? within("the key", row.key, key_bytes_max) : Result<void>();
  return within("the key", row.key, key_bytes_max).and_then([&] {
    return within("a value among duplicates", row.value, duplicate_bytes_max);
  });
}

}  // namespace flotilla::cli

#include "cli/online/typed_rows.hpp"

#include <fmt/format.h>

#include "cli/common/bytes.hpp"

namespace flotilla::cli {

Result<model::StoredRange> select_by_prefix(const model::RecordedTable& table, const std::optional<std::string>& prefix,
                                            std::string_view index) {
  if (!prefix || !table.has_text_keys() || !index.empty()) return table.select(prefix, index);
  return model::StoredRange{.table = table.name(), .low = *prefix, .high = end_of_prefix(*prefix)};
}

Result<std::string> typed_line(Client& client, const model::RecordedTable& table, const model::StoredRange& range,
                               const KeyValue& pair, Consistency consistency, bool as_json) {
  const std::string_view key = range.row_key(pair.first, pair.second);
  const Result<std::optional<Bytes>> row =
      range.is_index ? client.get(table.name(), key, consistency) : std::optional(Bytes(pair.second));
  if (!row) return fail(row.error());
  if (!*row) return std::string();
  const model::JsonRow shown = table.json(key, **row);
  return without_controls(as_json ? shown.object() : fmt::format("{}  {}", shown.key, value_with_remarks(shown))) +
         "\n";
}

std::string value_with_remarks(const model::JsonRow& row) {
  if (!row.error.empty()) return fmt::format("{}  error: {}", row.value, row.error);
  return row.has_previous_layout ? row.value + "  (previous layout)" : row.value;
}

}  // namespace flotilla::cli

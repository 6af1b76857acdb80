// What `get`, `ls` and `watch` do with a table of the stored schema.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/model/recorded.hpp"

namespace flotilla::cli {

inline constexpr auto readable_help = "print the names of enumerators, and dates and times in ISO 8601";

/// Like model::recorded_tables(), but a member of version 1.0 has none.
Result<std::vector<model::RecordedTable>> tables_with_types(Client& client, std::string_view only,
                                                            Consistency consistency);

/// Returns the rows that the word PREFIX selects. For keys that are texts, it is the beginning of the text.
Result<model::StoredRange> select_by_prefix(const model::RecordedTable& table, const std::optional<std::string>& prefix,
                                            std::string_view index = {});

/// Returns the line of `ls` for a pair of `range`. It is empty if an index has led to a row that was removed since.
Result<std::string> typed_line(Client& client, const model::RecordedTable& table, const model::StoredRange& range,
                               const KeyValue& pair, Consistency consistency, bool as_json);

/// Returns the value, followed by what is special about it.
std::string value_with_remarks(const model::JsonRow& row);

}  // namespace flotilla::cli

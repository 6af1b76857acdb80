// Selects and formats the rows of declared tables, for `get`, `ls` and `watch`.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/model/recorded.hpp"

namespace flotilla::cli {

/// Returns the range of rows that the argument PREFIX selects. If the keys are texts, PREFIX is the beginning of such a
/// text.
Result<model::StoredRange> select_by_prefix(const model::RecordedTable& table, const std::optional<std::string>& prefix,
                                            std::string_view index = {});

/// Returns the line of `ls` for a pair of `range`. It is empty if an index has led to a row that was removed since.
Result<std::string> typed_line(Client& client, const model::RecordedTable& table, const model::StoredRange& range,
                               const KeyValue& pair, Consistency consistency, bool as_json);

/// Returns the row as JSON, followed by its error or by a remark that it has the previous layout.
std::string value_with_remarks(const model::JsonRow& row);

}  // namespace flotilla::cli

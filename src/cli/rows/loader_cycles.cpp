// The part of RowLoader for rows that refer to each other in a cycle. schema/tables/staged_import.hpp has the protocol.
//
// Only the members can tell what a row refers to. So the loader tries a window of rows. If that ends inside of a
// cycle, it stores the rows before the cycle. If there are none, it doubles the window.
#include <algorithm>
#include <set>
#include <utility>

#include "cli/rows/loader.hpp"
#include "flotilla/model/import.hpp"
#include "schema/tables/staged_import.hpp"

namespace flotilla::cli {

bool RowLoader::may_be_in_cycle(const model::Dangling& dangling) const {
  const model::RecordedTable* const table = kinds_.find(dangling.table);
  if (table == nullptr) return false;
  std::vector<std::string> targets;
  for (const auto& reference : table->references()) {
    if (reference.name == dangling.rule) targets.push_back(reference.target);
  }
  std::set<std::string> reached;
  while (!targets.empty()) {
    const model::RecordedTable* const target = kinds_.find(targets.back());
    targets.pop_back();
    if (target == nullptr || !reached.insert(target->name()).second) continue;
    for (const auto& reference : target->references()) targets.push_back(reference.target);
  }
  return reached.contains(dangling.table);
}

Result<BatchResult> RowLoader::call_staged(const ImportTarget& target, std::string_view action, std::string_view what,
                                           std::string_view to) {
  const std::string from = stored_.text();
  return decode_batch(client_.command(target.command, {position_key_, from, to, target.table, action, what}).get());
}

/// Stages those of the first `count` rows that are not staged yet, with one call for as many rows of a table as fit.
Result<void> RowLoader::stage(std::size_t count) {
  while (staged_ < count) {
    std::map<const ImportTarget*, std::vector<state::StagedRow>> by_table;
    std::size_t end = staged_;
    for (std::size_t bytes = 0; end < count && (bytes == 0 || bytes + rows_[end].bytes() <= batch_bytes_); ++end) {
      const Pending& row = rows_[end];
      bytes += row.bytes();
      if (row.overwrites == Overwrites::expected)
        return at_line(row.after.line,
                       "this row has a condition, and follows one whose target is missing. Import the rows that were "
                       "removed first");
      by_table[row.target].push_back({row.after.rows, row.overwrites == Overwrites::anything, row.key, row.value});
    }
    cycles_target_ = rows_[staged_].target;
    Result<BatchResult> result = BatchResult();
    for (auto at = by_table.begin(); result && at != by_table.end(); ++at)
      result = call_staged(*at->first, state::stage_action, encode_value(at->second), "");
    if (result) {
      staged_ = end;
    } else if (result.error() == Errc::entry_too_large && end - staged_ > 1) {
      batch_bytes_ /= 2;
    } else {
      return fail(result.error());
    }
  }
  return {};
}

Result<BatchResult> RowLoader::commit(std::size_t count, bool is_last) {
  if (auto staged = stage(count); !staged) return fail(staged.error());
  return call_staged(*rows_.front().target, state::commit_action,
                     encode_value(state::StagedRange{rows_.front().after.rows, count, is_last}),
                     rows_[count - 1].after.text());
}

Result<void> RowLoader::store_window(bool has_all_rows) {
  std::size_t count = 0;
  for (std::size_t bytes = 0;
       count < rows_.size() && rows_[count].target->recorded != nullptr && bytes <= window_bytes_;)
    bytes += rows_[count++].bytes();
  const bool is_last = count == rows_.size() ? has_all_rows : rows_[count].target->recorded == nullptr;
  Result<BatchResult> result = commit(count, is_last);
  if (const auto unfinished = result ? std::nullopt : model::error_as<state::UnfinishedCycle>(result.error())) {
    count = std::clamp<std::size_t>(unfinished->complete_rows, 1, count);
    result = commit(count, true);
  } else if (!result && !is_last && model::error_as<model::Dangling>(result.error())) {
    missing_target_ = explain_refusal(result, count).error();
    window_bytes_ *= 2;
    return {};
  }
  if (result && result->done) {
    for (std::size_t at = 0; at < count; ++at) unsent_bytes_ -= rows_[at].bytes();
    confirm(count);
    missing_target_.reset();
    window_bytes_ = batch_bytes_;
    return {};
  }
  staged_ = 0;
  auto explained = explain_refusal(result, count);
  const bool is_about_row = !result && detail::parts_of_error(result.error()).has_value();
  if (explained || is_about_row || !missing_target_) return explained;
  return fail(Errc::invalid_argument, missing_target_->message() +
                                          ". It cannot be stored together with the rows that follow: " +
                                          (result ? explained.error() : result.error()).message());
}

void RowLoader::discard_staged_rows() {
  while (cycles_target_ != nullptr) {
    const auto result = call_staged(*cycles_target_, state::discard_action, "", "");
    if (!result || result->done) cycles_target_ = nullptr;
  }
}

}  // namespace flotilla::cli

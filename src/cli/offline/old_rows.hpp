// Finds the rows that changes have overwritten or removed, for `flotilla log --old-rows`. The journal has only the new
// values, so the old ones come from a temporary restore.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/reference_order.hpp"
#include "files/scratch_directory.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/recorded.hpp"
#include "repair/archive_restore.hpp"
#include "state/store.hpp"

namespace flotilla::cli {

/// One table of a temporary restore, with the later changes in memory.
class OldRows {
 public:
  static Result<std::unique_ptr<OldRows>> open(const repair::ArchiveRestore& moment, const std::string& table);

  /// Like apply(), but first keeps the rows among `keys` that the event changes, unless an earlier version of them was
  /// kept. Fails if a migration has changed their types since the previous kept row.
  [[nodiscard]] Result<void> undo(const model::DurableEvent& event, const model::StoredRange& keys,
                                  const std::optional<model::RecordedTable>& types);
  Index last_undone() const { return last_undone_; }
  void apply(const Event& event);
  /// Whether the kept rows mean the same in a table with these later types.
  bool fit(const std::optional<model::RecordedTable>& types) const;
  /// Prints the kept rows as `flotilla export` does. Importing a row that has changed since its last undone event would
  /// overwrite that change. Such a row is only listed, unless `include_changed` is set.
  [[nodiscard]] Result<void> print_kept(bool include_changed);

 private:
  OldRows(files::ScratchDirectory directory, std::unique_ptr<state::Store> store, ReadTxn txn, const std::string& table,
          std::vector<model::RecordedTable> recorded);
  std::set<Bytes>& values_of(std::string_view key);
  std::string change_text(const Bytes& key);
  std::set<Bytes> keys_changed_by(const Event& event, const model::StoredRange& keys) const;

  const files::ScratchDirectory directory_;
  const std::unique_ptr<state::Store> store_;
  const ReadTxn txn_;
  const std::string name_;
  const flotilla::Table table_;
  const bool has_duplicates_;
  const std::vector<model::RecordedTable> recorded_;
  ReferenceOrder order_;
  std::optional<model::RecordedTable> types_;  ///< of the last kept row
  bool is_cleared_ = false;
  std::map<Bytes, std::set<Bytes>, std::less<>> changed_;
  std::set<std::pair<Bytes, Bytes>> kept_;     ///< keys and values; the value is empty without duplicates
  std::vector<std::pair<Bytes, Bytes>> rows_;  ///< the kept rows, in the order of their changes
  /// The values that the last undone event of each key has left. An import adds to a table with duplicates, and
  /// overwrites nothing, so this stays empty for such a table.
  std::map<Bytes, std::set<Bytes>> left_by_undone_;
  Index last_undone_;
};

}  // namespace flotilla::cli

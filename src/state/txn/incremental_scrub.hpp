// Scrubs a database that is in use: it verifies all pages and table checksums, in short steps.
//
// One read transaction for all of it would keep LMDB from reusing pages for hours. So each step sums the checksums of
// one key range of a table, in a transaction of its own. From that transaction on, the apply thread sums the changes
// that commands make to the keys scrubbed so far (PassedKeys). At the end of the table, both sums together must equal
// its stored checksum.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "flotilla/error.hpp"
#include "state/copies/content.hpp"

namespace flotilla::state {

class Database;

/// A step consists of the next three functions, in this order. Thread: one at a time.
class IncrementalScrub {
 public:
  IncrementalScrub();
  IncrementalScrub(const IncrementalScrub&) = delete;
  IncrementalScrub& operator=(const IncrementalScrub&) = delete;
  ~IncrementalScrub();

  /// Verifies about `bytes` bytes of pages. It reads the file itself, because LMDB might crash on a damaged page.
  void read_pages(std::shared_ptr<Database> database, std::uint64_t bytes);
  /// Opens the step's transaction, and makes the apply thread sum later changes to its keys. Thread: apply, so that no
  /// write falls between the two.
  void track_changes();
  /// Sums the pairs of the step, and returns the number of bytes that it has read. If it fails with `damaged`,
  /// Disk::damage() reports the error too. After any other error, the next step tries again.
  [[nodiscard]] Result<std::uint64_t> sum_pairs();
  /// Whether the last step has completed a pass over the database. The next step then begins a new pass.
  bool is_complete() const { return tables_.empty(); }

 private:
  struct Step;
  Result<void> sum(Step& step);

  std::weak_ptr<Database> database_;
  std::vector<std::string> tables_;  ///< the tables left in this pass; the last one is being scrubbed
  Bytes from_;                       ///< the key at which the next step begins
  std::uint64_t sum_ = 0;            ///< of the pairs before `from_`, each as of its step
  std::uint64_t drops_ = 0;          ///< Database::drops() when the table was begun
  std::unique_ptr<Step> step_;
};

}  // namespace flotilla::state

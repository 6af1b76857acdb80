// Compares the stored indexes and rules with what the program computes from the rows, one lookup at a time: completely
// for model::verify(), and gradually for the scrubber. It also checks an index that is being built, except in the
// scrubber. table_pass.hpp is much faster, but cannot name a row.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {

/// See model::verify().
[[nodiscard]] Result<void> verify_indexes(const ReadTxn& txn, const detail::Declarations& program);

/// Describes the first difference between an index and the rows that can be read.
std::optional<std::string> first_difference(const ReadTxn& txn, const std::string& name, const StoredTable& table,
                                            const StoredIndex& index, const detail::IndexDeclaration& declared);
/// Reads the schema from its rows. Readers get no new catalog when only a step advances, so the catalog's schema may
/// have an old position.
Result<std::shared_ptr<const StoredSchema>> exact_schema(const ReadTxn& txn);

/// Compares all ready indexes with their rows, a little at a time, and puts those in doubt that differ. Each row and
/// each pair is compared within one transaction, so commands may run between the calls. Thread: one at a time.
class IndexScrubber {
 public:
  struct Step {
    std::uint64_t bytes = 0;
    std::optional<std::string> difference = {};
    bool is_last = false;  ///< the next call begins a new round
  };
  /// Continues the round, and reads about this many bytes.
  Step step(const ReadTxn& txn, const detail::Declarations& program, std::uint64_t bytes);

 private:
  TableParts left_;           ///< the indexes that remain in this round; the first one is being checked
  bool is_at_pairs_ = false;  ///< the rows are done, and the pairs of the index are being read
  Bytes from_;
};

}  // namespace flotilla::state

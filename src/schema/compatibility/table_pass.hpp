// Compares all indexes and rules of a table with its rows, in one sequential pass and in constant memory.
//
// The checksum of an index is the sum of the hashes of its pairs. So the pass adds up the hashes of the pairs that the
// program computes, and never reads the index. Totals have such a sum too (rule_check.hpp). Only a reference without an
// index needs a lookup for each row.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "schema/compatibility/rule_check.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

class TablePass {
 public:
  /// Requires: the declaration is compatible with `stored`, which has the exact position of its step.
  TablePass(const ReadTxn& txn, const detail::TableDeclaration& declared, const StoredTable& stored);

  void add_row(std::string_view key, std::string_view row);

  // After all rows, these two return false if the part is proven to agree with them. If a row could not be read, none is.
  bool may_differ(const StoredIndex& index) const;
  bool may_differ(const StoredRule& rule);

 private:
  struct IndexSum {
    const StoredIndex* index;
    std::size_t position;  ///< among the declared indexes
    std::uint64_t sum = 0;
  };
  struct RuleSum {
    const StoredRule* rule;
    std::size_t position;  ///< among the declared rules
    RuleCheck check;
  };
  /// Fills `keys_`. Returns false if the row cannot be read.
  bool compute_keys(std::string_view key, std::string_view row);
  std::uint64_t stored_sum(const StoredIndex& index) const;

  const ReadTxn& txn_;
  const detail::TableDeclaration& declared_;
  const StoredTable& stored_;
  detail::RowKeys keys_;  ///< of the present row
  std::vector<IndexSum> indexes_;
  std::deque<RuleSum> rules_;
  Bytes entry_;  ///< only kept for its memory
  bool has_unreadable_row_ = false;
};

}  // namespace flotilla::state

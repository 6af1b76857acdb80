// Collects what callers were told, and compares it with a database.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "program.hpp"

namespace flotilla::sim::answers {

/// Each function returns a description of what is wrong, or an empty text.
class Checker {
 public:
  /// `where` says which member has answered, and when. `is_stable`: all results of this call must be equal, not only their links.
  std::string answered(std::uint64_t call, const Result<Bytes>& result, bool is_stable, const std::string& where);
  /// `at_least`: what longest() was when the read began.
  std::string read(const Link& seen, std::uint64_t at_least, const std::string& where);
  /// The length of the longest history that a caller has seen.
  std::uint64_t longest() const { return longest_; }
  /// Finds an answer that does not belong to the history of this database.
  std::string contradiction(const ReadTxn& txn) const;

 private:
  struct Claim {
    std::uint64_t call = 0;
    bool took_effect = false;
    std::optional<Link> link;
    std::string where;
  };
  std::vector<Claim> claims_;
  std::map<std::uint64_t, Bytes> results_;
  std::uint64_t longest_ = 0;
};

}  // namespace flotilla::sim::answers

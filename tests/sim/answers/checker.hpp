// Collects what callers were told, and compares it with a database.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/digest_at.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "program.hpp"

namespace flotilla::sim::answers {

/// Each function returns a description of what is wrong, or an empty text.
class Checker {
 public:
  /// `where` says which member has answered, and when.
  std::string answered(std::uint64_t call, const Result<Bytes>& result, const std::string& where);
  /// A read or an event has shown this link. The history must have `at_least` links.
  std::string read(const Link& seen, std::uint64_t at_least, const std::string& where);
  /// A member shows the database with this digest.
  std::string published(const DigestAt& state, const std::string& where);
  Index last_published() const { return digests_.empty() ? Index() : digests_.rbegin()->first; }
  /// Forgets what only a lost member has known: the entries from `first` on, which follow so many links and have these calls.
  void take_back(Index first, std::uint64_t length, const std::set<std::uint64_t>& calls);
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
  std::map<Index, std::uint64_t> digests_;
  std::uint64_t longest_ = 0;
};

}  // namespace flotilla::sim::answers

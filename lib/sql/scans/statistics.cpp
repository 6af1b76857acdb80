#include "sql/scans/statistics.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include "flotilla/detail/running_query.hpp"

namespace flotilla::sql {
namespace {

/// How many pairs are sampled at each end of a path. A smaller table is planned as if it had this many rows, because it
/// may grow.
constexpr unsigned sampled_pairs = 128;

void count_changes(const AccessPath& path, Range pairs, std::vector<unsigned>& changes) try {
  std::string_view previous;
  unsigned seen = 0;
  Cell ignored;
  for (const auto [key, value] : pairs) {
    std::string_view rest = key;
    for (std::size_t at = 0; at < path.parts.size() && seen > 0; ++at) {
      path.parts[at].take(rest, ignored);
      changes[at] += previous.starts_with(key.substr(0, key.size() - rest.size())) ? 0 : 1;
    }
    previous = key;
    if (seen++ == sampled_pairs) break;
  }
} catch (const std::runtime_error&) {
  return;  // the key is damaged; a scan that reaches it reports that
}

}  // namespace

bool differs_much(std::uint64_t size, std::uint64_t other) {
  return std::max(size, other) > 2 * std::min(size, other) + sampled_pairs;
}

std::uint64_t Statistics::refresh(const ReadTxn& txn) {
  const std::uint64_t size = relation_.size(txn);
  if (differs_much(size, size_)) changes_.clear();
  if (changes_.empty()) size_ = size;
  return size;
}

double Statistics::rows_with(const ReadTxn& txn, const AccessPath& path, std::size_t fixed) {
  if (fixed == path.parts.size() && path.is_complete) return 1;
  // The guess is that each column of the path divides the rows by the same factor.
  std::set<std::size_t> all, known;
  for (std::size_t at = 0; at < path.parts.size(); ++at) {
    all.insert(path.parts[at].column.cell);
    if (at < fixed) known = all;
  }
  const double share = static_cast<double>(known.size()) / static_cast<double>(all.size() + (path.is_complete ? 0 : 1));
  const double guess = std::pow(static_cast<double>(std::max<std::uint64_t>(size_, sampled_pairs)), 1 - share);
  if (fixed == 0 || size_ < std::uint64_t{8} * sampled_pairs) return guess;

  const auto [changes, is_new] = changes_.try_emplace(&path, path.parts.size());
  if (is_new) {
    const detail::UnnoticedReads unnoticed(txn);
    const Table pairs =
        path.index != nullptr ? relation_.open(txn).index(path.index->name) : txn.table(relation_.pairs);
    count_changes(path, pairs.all(), changes->second);
    count_changes(path, pairs.all_backward(), changes->second);
  }
  const unsigned count = changes->second[fixed - 1];
  return count < 4 ? std::max<double>(guess, sampled_pairs) : 2.0 * sampled_pairs / count;
}

}  // namespace flotilla::sql

// Carries out a plan in one transaction.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "sql/scans/hashed_pairs.hpp"
#include "sql/scans/plan.hpp"

namespace flotilla::sql {

/// What the scans of one statement share.
struct Run {
  /// The state of a plan that is scanned repeatedly, as in the inner loop of a join.
  struct Repeated {
    std::uint64_t size = 0;
    /// How many pairs the plan's scans have visited. Once that exceeds `size`, a hash table is cheaper.
    std::uint64_t passed = 0;
    std::optional<HashedPairs> hashed;
  };

  const ReadTxn& txn;
  Budget budget;
  std::map<const Plan*, Repeated> repeated = {};
  std::map<const Relation*, std::vector<Bytes>> listings = {};
};

/// The cursor of a virtual table. It is reused between statements, to keep its buffers.
class Scan {
 public:
  explicit Scan(const Relation& relation) : relation_(relation), cells_(relation.cells), filters_(relation.cells) {}

  void begin(Run& run, const Plan& plan, std::span<sqlite3_value*> arguments);
  void next();
  bool at_end() const { return at_end_; }
  /// Call this before the run ends.
  void close();

  Cell& cell(std::size_t at) {
    if (const Plan::Source source = plan_->sources[at]; (decoded_ & source) == 0) decode(source);
    return cells_[at];
  }
  /// Returns bytes that distinguish the current row from all others.
  Bytes identity() const;

 private:
  enum class Mode : std::uint8_t { range, list, hash };
  struct Span {
    Bytes low;
    std::optional<Bytes> high;
  };

  void open(Run& run, const Plan& plan);
  // Each of these moves to a pair, and returns false if there is none.
  bool seek(std::size_t fixed);
  bool enter(std::string_view low, const std::optional<Bytes>& high);
  bool seek_spellings(const std::vector<std::string>& beginnings);
  bool enter_bounded();
  bool enter_around_nulls();
  bool sort_by_later_parts(bool found);
  bool look_up(std::uint64_t hash);
  bool advance();
  bool advance_otherwise();

  /// Returns the hash to look up, or nullopt if a hash table cannot be used or would not pay off yet.
  std::optional<std::uint64_t> wanted_hash(bool has_all_fixed);
  void list_spellings(const std::string& beginning);
  bool is_admitted();
  void skip_to_match(bool found);
  /// Ends what begin() has begun.
  void finish();
  std::string_view row_key() const;
  void decode(Plan::Source source);
  void decode_total();

  const Relation& relation_;
  Run* run_ = nullptr;
  const Plan* plan_ = nullptr;
  std::optional<detail::OpenTable> open_;  ///< only for an index or a total
  std::optional<Table> pairs_;

  Mode mode_ = Mode::list;
  std::optional<Range> range_;
  std::optional<Range::Iterator> at_;
  std::optional<Span> next_range_;
  std::vector<KeyValue> list_;
  std::size_t listed_ = 0;
  Run::Repeated* repeated_ = nullptr;
  std::uint64_t hash_ = 0;
  HashedPairs::Position hashed_at_ = 0;
  std::uint64_t passed_ = 0;  ///< the pairs visited since begin()

  bool at_end_ = true;
  KeyValue pair_;
  unsigned decoded_ = 0;  ///< the bits of Plan::Source
  std::vector<Cell> cells_;
  std::vector<ValueFilter> filters_;  ///< for each cell
  std::span<const std::size_t> filtered_;
  Bytes start_;  ///< the encoded fixed parts of the key
  Bytes new_key_;
  Bytes new_row_;
};

}  // namespace flotilla::sql

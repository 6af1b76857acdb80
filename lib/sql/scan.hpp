// Carries out a plan in one transaction.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "sql/hashed_pairs.hpp"
#include "sql/plan.hpp"

namespace flotilla::sql {

/// What the scans of one statement share.
struct Run {
  struct Repeated {
    std::uint64_t size = 0;
    std::uint64_t passed = 0;  ///< once a plan has passed more pairs than there are, it hashes them
    std::optional<HashedPairs> hashed;
  };

  const ReadTxn& txn;
  Budget budget;
  std::map<const Plan*, Repeated> repeated = {};
  std::map<const Relation*, std::vector<Bytes>> listings = {};
};

/// Is kept between statements, with its buffers.
class Scan {
 public:
  explicit Scan(const Relation& relation) : relation_(relation), cells_(relation.cells), wanted_(relation.cells) {}

  void begin(Run& run, const Plan& plan, std::span<sqlite3_value*> arguments);
  void next();
  bool at_end() const { return at_end_; }
  /// To be called before the run ends.
  void close();

  Cell& cell(std::size_t at) {
    if (const Plan::Source source = plan_->sources[at]; (decoded_ & source) == 0) decode(source);
    return cells_[at];
  }
  /// Tells the present row from all others.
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
  bool enter_bounded();
  bool enter_around_nan();
  bool sort_by_later_parts(bool found);
  bool look_up(std::uint64_t hash);
  bool advance();
  bool advance_otherwise();

  /// Returns nullopt unless hashing pays.
  std::optional<std::uint64_t> wanted_hash(bool has_all_fixed);
  bool is_admitted();
  void settle(bool found);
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
  std::uint64_t passed_ = 0;  ///< since begin()

  bool at_end_ = true;
  KeyValue pair_;
  unsigned decoded_ = 0;  ///< the bits of Plan::Source
  std::vector<Cell> cells_;
  std::vector<Wanted> wanted_;  ///< for each cell
  std::span<const std::size_t> filtered_;
  Bytes start_;  ///< the fixed parts
  Bytes new_key_;
  Bytes new_row_;
};

}  // namespace flotilla::sql

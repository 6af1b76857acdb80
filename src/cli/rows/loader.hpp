// Stores the rows of an import in batches, each exactly once.
//
// The *position* of an import is a row in the database that has the count and a hash of all rows stored so far. Each
// batch advances it with a compare-and-set, so it takes effect only if the position is where the previous batch left
// it. Therefore several batches can be in flight, any of them can be sent again, and a later run knows which rows to
// skip.
//
// For example, the batches 0 -> 100 and 100 -> 200 are sent together. If the first is lost, the second finds the
// position 0 and does nothing. The loader then reads the position, and sends both again.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <map>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "cli/rows/targets.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/standard.hpp"

namespace flotilla::cli {

class RowLoader {
 public:
  struct Mode {
    bool replaces = false;      ///< --replace
    bool restarts = false;      ///< --restart
    bool only_checks = false;   ///< --dry-run
    bool numbers_rows = false;  ///< --number-from: the keys are generated
    std::string unit = "line";  ///< what Row::line counts
  };
  struct Position {
    std::uint64_t rows = 0;
    std::uint64_t hash = 0;
    std::uint64_t line = 0;  ///< of the last row; not stored
    std::string text() const;
  };

  RowLoader(Client& client, const TableKinds& kinds, Mode mode)
      : client_(client), kinds_(kinds), mode_(std::move(mode)) {}

  Result<void> add(detail::rows::Row&& row);
  /// Stores the remaining rows, and waits until all batches are confirmed.
  Result<void> finish();
  /// Waits for the batches in flight after an error. One of them may fail at an earlier row, and its error is then
  /// returned.
  Result<void> wait_for_batches();
  /// Removes the rows that still wait in the database for the rest of their cycle.
  void discard_staged_rows();
  /// Removes the position, after which the same rows count as a new import. Requires: finish() has succeeded.
  void remove_position();

  const Position& read() const { return read_; }
  const Position& stored() const { return stored_; }
  /// The number of rows that an earlier run of this import has stored.
  std::uint64_t stored_before() const { return stored_before_; }
  /// Whether batches after stored() may have taken effect.
  bool is_uncertain() const { return is_uncertain_; }
  const std::map<std::string, ImportTarget>& targets() const { return targets_; }

 private:
  /// What a row may overwrite.
  enum class Overwrites : std::uint8_t { nothing, anything, expected };
  struct Pending {
    const ImportTarget* target;
    Bytes key;
    Bytes value;
    Position after;  ///< the position once this row is stored
    Overwrites overwrites = Overwrites::nothing;
    bool has_condition = false;  ///< from its line
    Bytes expected = {};

    std::size_t bytes() const { return target->table.size() + key.size() + value.size() + expected.size() + 32; }
  };
  struct SentBatch {
    std::size_t rows;
    std::future<Result<Bytes>> result;
  };

  Result<ImportTarget> find_target(const detail::rows::Row& row);
  Result<void> check_size(const Pending& row) const;
  Result<void> check_unseen(const Pending& row);
  Result<void> raise_sequence_with_batch();
  Result<void> find_position(const ImportTarget& first);
  Result<void> send_batches(bool is_last);
  Result<void> send_batch();
  Result<void> check_distinct(std::size_t first, std::size_t count) const;
  std::vector<std::string_view> arguments(const ImportTarget& target, const std::deque<Pending>& rows,
                                          std::size_t first, std::size_t count, std::string_view from,
                                          std::string_view to) const;
  std::future<Result<Bytes>> call(const ImportTarget& target, std::size_t first, std::size_t count,
                                  std::string_view from, std::string_view to);
  Result<void> await_oldest_batch();
  Result<void> explain_refusal(const Result<BatchResult>& result, std::size_t count);
  // These are in loader_cycles.cpp.
  bool may_be_in_cycle(const model::Dangling& dangling) const;
  Result<BatchResult> call_staged(const ImportTarget& target, std::string_view action, std::string_view what,
                                  std::string_view to);
  Result<void> stage(std::size_t count);
  Result<BatchResult> commit(std::size_t count, bool is_last);
  Result<void> store_window(bool has_all_rows);

  Result<void> reread_position(const Error& why);
  void mark_all_unsent();
  void confirm(std::size_t rows);
  tl::unexpected<Error> at_line(std::uint64_t line, std::string_view why) const;
  tl::unexpected<Error> duplicate_key_error(const Pending& row) const;

  Client& client_;
  const TableKinds& kinds_;
  const Mode mode_;
  std::map<std::string, ImportTarget> targets_;
  std::string position_key_;      ///< the key of the position in detail::imports_table
  std::string initial_position_;  ///< the text of the position when this run began
  std::uint64_t stored_before_ = 0;
  Position read_;
  Position stored_;
  std::deque<Pending> rows_;  ///< the rows after stored_, which are not confirmed yet
  std::deque<SentBatch> in_flight_;
  std::size_t sent_ = 0;  ///< how many of rows_ are in flight
  std::size_t unsent_bytes_ = 0;
  std::size_t batch_bytes_ = std::size_t{256} << 10;
  std::unordered_set<std::string> seen_;  ///< a hash of each key; only used by a dry run
  bool is_uncertain_ = false;
  std::size_t window_bytes_ = 0;  ///< how much store_window() tries next; 0 until a row may be in a cycle
  std::size_t staged_ = 0;        ///< how many of rows_ are staged
  const ImportTarget* cycles_target_ = nullptr;  ///< set once rows may be staged
  std::optional<Error> missing_target_;          ///< why the window has grown
  std::optional<std::chrono::steady_clock::time_point> retry_deadline_;
};

}  // namespace flotilla::cli

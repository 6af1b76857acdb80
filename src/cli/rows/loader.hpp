// Stores the rows of an import in batches, each exactly once.
//
// Each batch also moves the *position* of the import, a row with the number and the hash of all rows so far, and takes effect only
// if it finds the position of the batch before. So several can be on their way, any may be sent again, and a later run knows what
// to leave out.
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

namespace flotilla::cli {

class RowLoader {
 public:
  struct Manner {
    bool replaces = false;
    bool restarts = false;
    bool only_checks = false;
    bool numbers_rows = false;  ///< so an equal key does not mean the same row
    std::string unit = "line";  ///< what Row::line counts
  };
  struct Position {
    std::uint64_t rows = 0;
    std::uint64_t hash = 0;
    std::uint64_t line = 0;  ///< of the last row; not stored
    std::string text() const;
  };

  RowLoader(Client& client, const TableKinds& kinds, Manner manner)
      : client_(client), kinds_(kinds), manner_(std::move(manner)) {}

  Result<void> add(detail::rows::Row&& row);
  /// Stores the rest.
  Result<void> finish();
  /// After an error, this waits for the batches that are on their way. One of them may have an earlier error.
  Result<void> abandon();
  /// Removes the position, after which the same rows count as a new import. Requires: finish() has succeeded.
  void forget();

  const Position& read() const { return read_; }
  const Position& stored() const { return stored_; }
  /// By an earlier run.
  std::uint64_t stored_before() const { return before_; }
  /// Whether batches after stored() may have taken effect.
  bool is_uncertain() const { return is_uncertain_; }
  const std::map<std::string, ImportTarget>& targets() const { return targets_; }

 private:
  struct Pending {
    const ImportTarget* target;
    Bytes key;
    Bytes value;
    Position after;

    std::size_t bytes() const { return target->table.size() + key.size() + value.size() + 32; }
  };
  struct Flight {
    std::size_t rows;
    std::future<Result<Bytes>> result;
  };

  Result<ImportTarget> find_target(const detail::rows::Row& row);
  Result<void> check_size(const Pending& row) const;
  Result<void> check_unseen(const Pending& row);
  Result<void> raise_by_batch();
  Result<void> find_position(const ImportTarget& first);
  Result<void> send_batches(bool is_last);
  Result<void> send_batch();
  Result<void> check_distinct(std::size_t first, std::size_t count) const;
  std::vector<std::string_view> arguments(const ImportTarget& target, const std::deque<Pending>& rows,
                                          std::size_t first, std::size_t count, std::string_view from,
                                          std::string_view to) const;
  std::future<Result<Bytes>> call(const ImportTarget& target, std::size_t first, std::size_t count,
                                  std::string_view from, std::string_view to);
  Result<void> land();
  Result<void> recover(const Error& why);
  void recall();
  void confirm(std::size_t rows);
  tl::unexpected<Error> at_line(std::uint64_t line, std::string_view why) const;
  tl::unexpected<Error> taken(const Pending& row) const;

  Client& client_;
  const TableKinds& kinds_;
  const Manner manner_;
  std::map<std::string, ImportTarget> targets_;
  std::string name_;   ///< of the position
  std::string found_;  ///< its text when this run began
  std::uint64_t before_ = 0;
  Position read_;
  Position stored_;
  std::deque<Pending> rows_;  ///< after stored_
  std::deque<Flight> flights_;
  std::size_t sent_ = 0;  ///< of rows_
  std::size_t unsent_bytes_ = 0;
  std::size_t batch_bytes_ = std::size_t{256} << 10;
  std::unordered_set<std::string> seen_;  ///< a hash of each key, if it only checks
  bool is_uncertain_ = false;
  std::optional<std::chrono::steady_clock::time_point> gives_up_;
};

}  // namespace flotilla::cli

// A loaded database on which the workload of examples/tpcc runs. All functions throw their errors.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>

#include "tpcc/workload.hpp"

namespace tpcc {

class Contender {
 public:
  virtual ~Contender() = default;

  virtual Tally run(Random& random, int in_flight, const GoesOn& goes_on) = 0;
  /// Writes what is only in the log into the database file.
  virtual void checkpoint() = 0;
  virtual bool is_consistent() = 0;
};

std::unique_ptr<Contender> on_sqlite(const std::filesystem::path& file, const Scale& scale,
                                     bool has_foreign_keys = false);
std::unique_ptr<Contender> on_hand_made_indexes(const std::filesystem::path& directory, const Scale& scale);
/// Without `write_buffer_bytes`, the member has its default.
std::unique_ptr<Contender> on_declared_indexes(const std::filesystem::path& directory, const Scale& scale,
                                               std::optional<std::size_t> write_buffer_bytes = {});
std::unique_ptr<Contender> on_declared_references(const std::filesystem::path& directory, const Scale& scale);

}  // namespace tpcc

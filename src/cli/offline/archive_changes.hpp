// Runs `log` and `explain` for an archive instead of a data directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "flotilla/txn.hpp"

namespace flotilla::cli {

/// The options of `log` that need an archive.
struct ChangeArguments {
  ClusterId cluster;
  std::string branch;
  std::string table;
  std::optional<std::string> key;
  std::optional<std::uint64_t> to;
  std::optional<LogTime> since;
  std::optional<LogTime> until;
  bool removals = false;
  bool json = false;
  bool old_rows = false;
  bool include_changed = false;

  friend bool operator==(const ChangeArguments&, const ChangeArguments&) = default;
};

/// Both return the exit status.
int log_archive(const std::string& archive, const ChangeArguments& args, std::optional<std::uint64_t> from,
                std::optional<std::uint64_t> last);
int explain_archived(const std::string& archive, const ClusterId& cluster, Index entry, std::size_t bytes_max);

}  // namespace flotilla::cli

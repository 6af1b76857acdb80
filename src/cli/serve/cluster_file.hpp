// The file of `flotilla serve --cluster-file`, which tells a first start from one whose disk is not mounted.
#pragma once

#include <string>
#include <utility>

#include "flotilla/options.hpp"
#include "flotilla/status.hpp"

namespace flotilla::cli {

/// If the file exists, but the data directory belongs to no cluster, this changes the options so that the member can only
/// join one. Fails if they name no other member. An empty `path` does nothing.
[[nodiscard]] Result<void> keep_from_forming(const std::string& path, Options& options);

class ClusterFile {
 public:
  explicit ClusterFile(std::string path) : path_(std::move(path)) {}
  /// Writes the id of the cluster once the member has one. An error is logged, and the next call tries again.
  void update(const Status& status);

 private:
  const std::string path_;
  ClusterId written_;
  bool has_failed_ = false;
};

}  // namespace flotilla::cli

// What `flotilla status` prints about a cluster.
#pragma once

#include <optional>
#include <string>

#include "cli/common/connection.hpp"

namespace flotilla::cli {

/// Decides when `flotilla status --wait` ends. A member that is only a little behind may still be stuck, so each must
/// reach the newest entry that was committed when all of them were first seen working.
class CatchingUp {
 public:
  bool is_complete(const Health& health);

 private:
  std::optional<Index> goal_;
};

std::string status_text(const Survey::Result& survey);
/// Prints a screen. If it is shown again and again, it replaces the previous one on a terminal.
void show(std::string text, bool again);

}  // namespace flotilla::cli

// The indexes, rules and layouts for which a command or a query waits.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"

namespace flotilla::model {

/// What model::needs() returns. The fields are in the log, in this order.
struct Needs {
  std::string table;
  std::vector<std::string> steps;       ///< the names of the needed indexes, rules and layouts, and that of the origin
  std::string was = {};                 ///< the table's name in model::was()
  std::vector<std::string> rules = {};  ///< the elements of `steps` that name rules

  friend bool operator==(const Needs&, const Needs&) = default;

  // For the library:
  void add_to(Commands& commands, std::string_view command, unsigned version) const;
  /// Wraps a query, so that it fails with model::NotReady until the steps are far enough.
  void guard(QueryFn& query) const;
};

}  // namespace flotilla::model

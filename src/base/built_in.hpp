// The library's own commands: since when they exist, who needs them, and which names they reserve.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "base/command_label.hpp"

namespace flotilla {

struct BuiltIn {
  std::string_view label;       ///< its name and version, such as "redis@2"
  std::string_view release;     ///< the release that added it
  std::string_view table = {};  ///< where it keeps its data. Once that table exists, a new voter needs the command
  bool is_required = false;     ///< no program of an earlier release can do the work of one that has it
  /// Commands and tables that a named token gets only through a pattern that begins with `label`. A `*` at the end stands for
  /// any rest. Log entries depend on this, so it must never come to include a name that an application could use before.
  std::array<std::string_view, 3> reserved = {};

  /// A program may gain an optional command merely by an upgrade of the library, and must still work with its earlier builds. So
  /// members that lack the command can form a cluster and become voters, and a refused call does not indicate a wrong program. If
  /// such a member finds the command in the log, it gets a copy of the database.
  constexpr bool is_optional() const { return release != "1.0" && !is_required; }
};

/// Commands of release 1.0 need a row only if they reserve names.
inline constexpr std::array built_ins{
    BuiltIn{.label = "redis", .release = "1.0", .reserved = {"redis", "redis_*", "redis:*"}},  // these hold its users
    BuiltIn{.label = "redis@2", .release = "1.1"},
    BuiltIn{.label = "redis_scripts@2", .release = "1.1"},
    BuiltIn{.label = "import_duplicates", .release = "1.1"},
    BuiltIn{.label = tokens_command, .release = "1.1", .table = "flotilla:tokens"},
    BuiltIn{.label = consumers_command, .release = "1.1", .table = "flotilla:consumers"},
    BuiltIn{.label = schema_command, .release = "1.1", .is_required = true},
    BuiltIn{.label = schema_removal_command, .release = "1.1", .is_required = true},
    BuiltIn{.label = schema_command_1_2, .release = "1.2"},
    BuiltIn{.label = tokens_command_1_2, .release = "1.2"},
    BuiltIn{.label = consumers_command_1_2, .release = "1.2"},
    BuiltIn{.label = "flotilla:import_sequences", .release = "1.2"},
    BuiltIn{.label = "__cancel_timers", .release = "1.2"},
    BuiltIn{.label = "__tokens_1.2@2", .release = "1.3"},
    BuiltIn{.label = "__failed_timers", .release = "1.3"},
    BuiltIn{.label = "__upgrade_format", .release = "1.3"},
    BuiltIn{.label = transaction_command, .release = "1.3"},
    BuiltIn{.label = transaction_removal_command, .release = "1.3"},
};

/// Requires: the label has a row.
constexpr const BuiltIn& built_in(std::string_view label) {
  return *std::ranges::find(built_ins, label, &BuiltIn::label);
}

/// Whether the library itself depends on this command, so that only an operator may make one of its entries fail.
inline bool is_library_command(std::string_view name) {
  if (is_transaction_command(name)) return false;  // its rows come from clients, and the program's functions index them
  return name.starts_with("__") || name.starts_with("flotilla:") || name == "redis_sweep" || name == "redis_forget";
}

inline bool is_optional_command(std::string_view label) {
  return std::ranges::any_of(built_ins,
                             [label](const BuiltIn& one) { return one.label == label && one.is_optional(); });
}

}  // namespace flotilla

// Members, files and messages name a version of a command by a label: "transfer" is version 1, "transfer@2" is version 2.
#pragma once

#include <string>
#include <string_view>

#include "flotilla/command.hpp"

namespace flotilla {

/// The commands that change the stored schema. A program has them if it declares a table. The second one only removes data.
inline constexpr std::string_view schema_command = "__schema";
inline constexpr std::string_view schema_removal_command = "__schema_remove";
inline bool is_schema_command(std::string_view name) {
  return name == schema_command || name == schema_removal_command;
}

/// Changes named tokens and sign-ins. A program has it if it adds model::tokens. Stored timers have this name.
inline constexpr std::string_view tokens_command = "__tokens_1.2";
inline constexpr unsigned tokens_command_version = 2;
/// Lists the tokens.
inline constexpr std::string_view tokens_query = "__tokens";
/// Old entries call a command that has the name of the query.
inline bool is_tokens_command(std::string_view name) {
  return name == tokens_command || name == tokens_query;
}
/// Changes the rows of durable consumers. A program has it if it adds model::consumers.
inline constexpr std::string_view consumers_command = "__consumers";

/// A program has these three if it adds model::leases. Holders call the first two. The third is a timer that ends the expired ones.
inline constexpr std::string_view renew_leases_command = "flotilla:renew_leases";
inline constexpr std::string_view end_lease_command = "flotilla:end_lease";
inline constexpr std::string_view lease_clock_command = "__lease_clock";
inline bool is_holders_command(std::string_view name) {
  return name == renew_leases_command || name == end_lease_command;
}

/// A typed topic is registered as a query that nobody runs, whose name has this prefix, and whose result is a message. So clients with
/// other types get its messages as they get results.
inline constexpr std::string_view topic_prefix = "__topic ";
inline std::string query_of_topic(std::string_view topic) {
  return std::string(topic_prefix).append(topic);
}
/// Whether the application has chosen the name and the types of this query.
inline bool is_applications_query(std::string_view name) {
  return !name.starts_with("__") || name.starts_with(topic_prefix);
}

/// Commit transactions. A program has them if it has a writable table. The second one adds no data.
inline constexpr std::string_view transaction_command = "__transaction";
inline constexpr std::string_view transaction_removal_command = "__transaction_remove";
inline bool is_transaction_command(std::string_view name) {
  return name == transaction_command || name == transaction_removal_command;
}

/// A feature is registered as a command that nobody calls, whose name has this prefix. Its version 1 stands for the old branches, and
/// version 2 for the new ones. So members record and compare features as they do versions, and keep which one is in use in the same row.
inline constexpr std::string_view feature_prefix = "__feature ";
inline constexpr unsigned feature_off = 1;
inline constexpr unsigned feature_on = 2;
inline std::string command_of_feature(std::string_view feature) {
  return std::string(feature_prefix).append(feature);
}
inline bool is_feature_command(std::string_view name) {
  return name.starts_with(feature_prefix);
}
/// Returns "the command 'transfer'" or "the feature 'fees'", for messages.
std::string command_in_words(std::string_view name);

/// Whether the library itself depends on this command, so that only an operator may make one of its entries fail.
inline bool is_library_command(std::string_view name) {
  if (is_transaction_command(name)) return false;  // its rows come from clients, and the program's functions index them
  return name.starts_with("__") || name.starts_with("flotilla:") || name == "redis_sweep" || name == "redis_forget";
}

using detail::sql_query;  // NOLINT(misc-unused-using-decls)

struct CommandLabel {
  std::string_view name;
  unsigned version = 1;
};

std::string command_label(std::string_view name, unsigned version);
/// The name is a part of `label`.
CommandLabel parse_label(std::string_view label);

}  // namespace flotilla

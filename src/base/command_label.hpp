// Members, files and messages name a version of a command by a label: "transfer" is version 1, "transfer@2" is version 2.
#pragma once

#include <string>
#include <string_view>

#include "flotilla/command.hpp"

namespace flotilla {

/// The commands that change the stored schema. A program has them if it declares a table. The second one only removes data.
inline constexpr std::string_view schema_command = "__schema";
inline constexpr std::string_view schema_removal_command = "__schema_remove";
/// Begins the steps that release 1.1 would run differently.
inline constexpr std::string_view schema_command_1_2 = "__schema_1.2";
inline bool is_schema_command(std::string_view name) {
  return name == schema_command || name == schema_removal_command || name == schema_command_1_2;
}

/// Creates and revokes named tokens. A program has it if it adds model::tokens. The query of the same name lists them.
inline constexpr std::string_view tokens_command = "__tokens";
/// Changes the tokens that release 1.1 cannot read.
inline constexpr std::string_view tokens_command_1_2 = "__tokens_1.2";
inline bool is_tokens_command(std::string_view name) {
  return name == tokens_command || name == tokens_command_1_2;
}
/// Changes the rows of durable consumers. A program has it if it adds model::consumers.
inline constexpr std::string_view consumers_command = "__consumers";
/// Also records where a consumer began.
inline constexpr std::string_view consumers_command_1_2 = "__consumers_1.2";

/// Commit transactions. A program has them if it has a writable table. The second one adds no data.
inline constexpr std::string_view transaction_command = "__transaction";
inline constexpr std::string_view transaction_removal_command = "__transaction_remove";
inline bool is_transaction_command(std::string_view name) {
  return name == transaction_command || name == transaction_removal_command;
}

using detail::sql_query;  // NOLINT(misc-unused-using-decls)

struct CommandLabel {
  std::string_view name;
  unsigned version = 1;
};

std::string command_label(std::string_view name, unsigned version);
/// The name is a part of `label`.
CommandLabel parse_label(std::string_view label);
/// Version 0.1.0 allowed names such as "transfer@2". They get another "@" at their end, and all others stay as they are.
std::string name_from_0_1(std::string_view name);

}  // namespace flotilla

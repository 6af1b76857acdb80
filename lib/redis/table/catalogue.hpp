// What the commands of Redis are, apart from what they do: their categories, their subcommands, and where their keys are.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/resp/writer.hpp"
#include "redis/table/traits.hpp"

namespace flotilla::redis {

class CommandTable;

/// A key among the words of a command. The name of the command has position 0.
struct KeyUse {
  std::size_t position = 0;
  std::string_view flags;  ///< as COMMAND GETKEYSANDFLAGS names them, such as "RW access delete"

  /// Whether the client learns something about the value.
  bool reads() const { return flags.find("access") != std::string_view::npos; }
  bool writes() const { return !flags.starts_with("RO"); }
};

struct Description {
  std::string name;                          ///< such as "get" or "client|list"
  std::vector<std::string_view> categories;  ///< of ACL, such as "read", "string" and "fast"
  std::vector<KeyRule> keys;
  int arity = 0;  ///< only of a subcommand; see fits()

  bool is_in(std::string_view category) const;
};

using Catalogue = std::map<std::string, Description, std::less<>>;
/// Describes the rows of this table, and those of session_commands.hpp.
Catalogue catalogue_of(const CommandTable& table);
/// All commands and subcommands, by their names. The application's own commands are not among them. commands.cpp defines
/// this function, because only that file knows all types.
const Catalogue& catalogue();
/// Returns the subcommand that `words` call, or else their command. nullptr: it is not in the catalogue.
const Description* describe(std::span<const std::string_view> words);
/// Returns the keys that `words` name. The words may be wrong in any way. SORT reads more keys by its patterns.
std::vector<KeyUse> keys_of(std::span<const std::string_view> words);

/// Answers COMMAND. `arities` has all commands of this server.
void answer_command(Writer& out, std::span<const std::string_view> words,
                    const std::map<std::string_view, int>& arities);

}  // namespace flotilla::redis

// What the commands of Redis are, apart from what they do: their categories, their subcommands, and where their keys are.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/resp/writer.hpp"

namespace flotilla::redis {

/// A key among the words of a command. The name of the command has position 0.
struct KeyUse {
  std::size_t position = 0;
  std::string_view flags;  ///< as COMMAND GETKEYSANDFLAGS names them, such as "RW access delete"

  /// Whether the client learns something about the value.
  bool reads() const { return flags.find("access") != std::string_view::npos; }
  bool writes() const { return !flags.starts_with("RO"); }
};

/// Says where some keys of a command are.
struct KeyRule {
  enum Kind {
    range,    ///< from `first` to `last`, which counts from the end if it is negative
    counted,  ///< their number is at `first`, and they follow it
    stored,   ///< after the option STORE or STOREDIST; options begin at `first`
    streams,  ///< the first half of the words after the option STREAMS
  };
  std::string_view flags;
  int first = 1;
  int last = first;
  int step = 1;
  Kind kind = range;
};

struct Description {
  std::string name;                          ///< such as "get" or "client|list"
  std::vector<std::string_view> categories;  ///< of ACL, such as "read", "string" and "fast"
  std::vector<KeyRule> keys;
  int arity = 0;  ///< only of a subcommand; see fits()

  bool is_in(std::string_view category) const;
};

/// All commands and subcommands, by their names. The application's own commands are not among them.
const std::map<std::string, Description, std::less<>>& catalogue();
/// Returns the subcommand that `words` call, or else their command. nullptr: it is not in the catalogue.
const Description* describe(std::span<const std::string_view> words);
/// Returns the keys that `words` name. The words may be wrong in any way. SORT reads more keys by its patterns.
std::vector<KeyUse> keys_of(std::span<const std::string_view> words);

/// Answers COMMAND. `arities` has all commands of this server.
void answer_command(Writer& out, std::span<const std::string_view> words,
                    const std::map<std::string_view, int>& arities);

}  // namespace flotilla::redis

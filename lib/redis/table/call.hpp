// One call of a Redis command, and the table of all commands.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "flotilla/command.hpp"
#include "redis/keyspace/elements.hpp"
#include "redis/keyspace/space.hpp"
#include "redis/resp/refusal.hpp"
#include "redis/resp/sum.hpp"
#include "redis/resp/writer.hpp"
#include "redis/table/traits.hpp"

namespace flotilla::redis {

inline constexpr std::string_view syntax_error = "ERR syntax error";
inline constexpr std::string_view not_an_integer = "ERR value is not an integer or out of range";
inline constexpr std::string_view not_a_number = "ERR value is not a valid float";
inline constexpr std::string_view string_too_long = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

class CommandTable;
class User;

/// What the commands of one log entry, or of one read, share.
struct Context {
  const CommandTable& table;
  const User* user = nullptr;                       ///< whose rights their scripts have; nullptr: all rights
  bool monitored = false;                           ///< see Caller
  Precision precision = Precision::portable;        ///< of their sums
  std::uint64_t steps = 0;                          ///< that their scripts have used
  std::set<std::string, std::less<>> scripts = {};  ///< whose compilation is included in `steps`
  std::string scanned = {};                         ///< the name of the row at which their last SCAN has ended
};

/// `args` do not include the name of the command.
struct Call {
  Space& space;
  const Args& args;
  Writer& out;
  WriteTxn* txn = nullptr;        ///< within a log entry
  const ReadTxn* read = nullptr;  ///< otherwise
  Context* context = nullptr;     ///< scripts need it
  bool in_script = false;

  std::string_view key() const { return args[0]; }
  /// What the key has; nullopt if there is no such key. Refuses another type.
  std::optional<Row> find(std::string_view key, Type type) const;
  Elements open(std::string_view key, Type type) const { return {space, key, type, find(key, type)}; }
  std::int64_t integer(std::size_t position, std::string_view otherwise = not_an_integer) const;
  /// Whether there are more arguments, and this one is `word`, which is in capitals.
  bool at(std::size_t position, std::string_view word) const;
  /// Whether this argument is `word`, and so many values follow it.
  bool option(std::size_t position, std::string_view word, std::size_t values = 1) const {
    return position + values < args.size() && at(position, word);
  }
  /// The arguments from `position` on. Requires: position <= args.size().
  std::span<const std::string_view> from(std::size_t position) const { return {args.begin() + position, args.end()}; }
  /// Returns the text of a sum, and charges the time for it, which grows with the square of its length. Refuses a sum
  /// that is not finite.
  std::string format(const Sum& sum) const;
  /// Stores a string, and publishes the keyspace notification `event`.
  void put_string(std::string_view key, std::string_view bytes, std::int64_t expires, std::string_view event) const;
};

/// Whether a command of this arity may have so many words. -N: N or more.
inline bool fits(std::size_t words, int arity) {
  return arity < 0 ? words >= static_cast<std::size_t>(-arity) : words == static_cast<std::size_t>(arity);
}

/// The database's command that runs the commands of Redis.
inline constexpr std::string_view common_entry = "redis";
/// For a read command of the application. It may differ between members, so it never runs in a log entry.
inline constexpr std::string_view no_entry;
/// Runs those that adds_nothing() names, and is accepted even if the database is full.
inline constexpr std::string_view removing_entry = "redis_remove";

/// The row of a command. It stands at the end of the file of its type.
struct Command {
  enum Kind {
    answers,  ///< needs no data
    peeks,    ///< reads so little that it may be in a log entry, between writes
    reads,
    writes,
    blocks,  ///< writes, but waits while there is nothing to take
  };
  /// A full database still accepts a write that only removes.
  enum Growth { may_add, only_removes };

  std::string name;  ///< in small letters
  int arity = 0;     ///< counts the name, too; see fits()
  Kind kind = reads;
  Traits traits = {};
  std::function<void(Call&)> run;
  Growth growth = may_add;
  std::vector<Subcommands> subcommands = {};
  /// The command of the database in whose entries it runs. One of the application has its own, because the cluster checks
  /// for each command of the database whether all members have it, and in which version.
  std::string entry = std::string(common_entry);
  /// Outside of a transaction, each call gets a log entry of its own, because the command may use WriteTxn::index() as an id.
  bool runs_alone = false;
  bool is_of_application = false;

  bool accepts(std::size_t words) const { return fits(words, arity); }
};

class CommandTable {
 public:
  void add(Command command);
  void add(std::initializer_list<Command> commands) {
    for (const Command& command : commands) add(command);
  }
  void remove_if(bool (*unwanted)(const Command&)) {
    std::erase_if(commands_, [unwanted](const auto& named) { return unwanted(named.second); });
  }
  /// `name` in any case.
  const Command* find(std::string_view name) const;
  /// Their order may differ between members.
  const std::unordered_map<std::string, Command>& all() const { return commands_; }

 private:
  std::unordered_map<std::string, Command> commands_;
};

/// Whether this is a command of Redis that only reads or removes data.
bool adds_nothing(const Command& command, std::span<const std::string_view> words);
/// Whether the client wants to wait while there is nothing for it. `words`: with the name.
bool waits(const Command& command, std::span<const std::string_view> words);
/// Returns the timeout of a command of the kind `blocks`, in ms. Refuses a wrong one.
std::int64_t timeout_of(const Command& command, const Args& args);

/// Runs one command, and turns a Refusal into an error reply.
void run(const Command& command, Call& call);

void add_keyless(CommandTable& table);
void add_strings(CommandTable& table);
void add_string_edits(CommandTable& table);
void add_bits(CommandTable& table);
void add_hyperloglogs(CommandTable& table);
void add_geo(CommandTable& table);
void add_sort(CommandTable& table);
void add_dumps(CommandTable& table);
void add_keys(CommandTable& table);
void add_scans(CommandTable& table);
void add_hashes(CommandTable& table);
void add_sets(CommandTable& table);
void add_lists(CommandTable& table);
void add_sorted_sets(CommandTable& table);
void add_sorted_set_ranges(CommandTable& table);
void add_sorted_set_unions(CommandTable& table);
void add_streams(CommandTable& table);
void add_stream_reads(CommandTable& table);
void add_stream_groups(CommandTable& table);
void add_stream_info(CommandTable& table);

// Shared by several types:

/// Returns the first argument in small letters. Refuses it unless it is a subcommand with that many arguments.
std::string subcommand_of(std::string_view command, const Args& args);
/// Answers the subcommand HELP.
void write_help(Writer& out, std::string_view command);
/// Reads `[MATCH pattern] [COUNT n]`, and for keys `[TYPE type]`.
struct ScanOptions {
  std::uint64_t cursor = 0;
  std::optional<std::string> pattern;
  std::string type;
  std::uint64_t count = 10;
};
ScanOptions scan_options(const Call& call, std::size_t first, bool has_type);
/// Answers HSCAN, SSCAN and ZSCAN for names that are hashed, and begin with `prefix`.
void scan_elements(Call& call, const Elements& elements, std::string_view prefix, bool with_values);
/// Answers HDEL and SREM.
void remove_elements(Call& call, Type type, std::string_view event);
/// Reads `numkeys key...`. Returns the number, and the position after the keys.
std::pair<std::size_t, std::size_t> counted_keys(const Call& call, std::size_t position,
                                                 std::string_view too_many = syntax_error);
/// Reads `[COUNT n]` at the end of a command; 1 without it.
std::uint64_t count_option(const Call& call, std::size_t position);
/// Reads `[LIMIT n]` at the end of a command; 0, which means no limit, without it.
std::int64_t limit_option(const Call& call, std::size_t position);
/// Reads the number of random elements that a client wants. `pairs`: each with its value.
std::int64_t random_count(const Call& call, std::size_t position, bool pairs);
/// A random element whose name begins with `prefix`, among `size`. Requires: there is one.
Elements::Walk random_element(Space& space, const Elements& elements, std::string_view prefix, std::uint64_t size);
/// Answers SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. `write` writes one element.
void random_elements(Call& call, const Elements& elements, std::string_view prefix, std::uint64_t size,
                     std::int64_t count, bool pairs, const std::function<void(const Elements::Walk&)>& write);
/// Splits a list or a sorted set at two positions that may count from the end. Returns {first, number}.
std::pair<std::uint64_t, std::uint64_t> slice(std::int64_t first, std::int64_t last, std::uint64_t size);

}  // namespace flotilla::redis

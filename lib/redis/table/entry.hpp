// Redis commands in a log entry.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/db.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"
#include "redis/table/user.hpp"

namespace flotilla::redis {

/// The version of Redis whose commands this server has. Some clients ask for it.
inline constexpr std::string_view redis_version = "7.0.15";

/// A key that must not have changed.
struct Watched {
  unsigned database = 0;
  std::string key;
  std::uint64_t modified = 0;  ///< see Space::last_change()
};

inline constexpr std::string_view marks_topic = "redis:marks";

/// What an entry must know about the client that sent its commands.
struct Caller {
  UserId user;
  std::string_view mark;   ///< the entry first sends it on marks_topic, so that tracking with NOLOOP knows who wrote
  bool monitored = false;  ///< scripts show their commands to MONITOR
  /// Asks for Precision::portable. Only for entries of the application's commands, whose versions are not ours to raise.
  bool portable = false;

  /// Returns nothing for an ordinary client.
  std::string encode() const;
  static Caller decode(std::string_view bytes);
};

/// What a caller may do when its entry is applied. Its member may have been behind when it checked the commands.
class CurrentRights {
 public:
  CurrentRights(WriteTxn& txn, const Caller& caller);
  /// Returns nullptr for the default user.
  const User* user() const { return user_ ? &*user_ : nullptr; }
  /// Returns false if the user has lost the right to run this command.
  bool allow(std::span<const std::string_view> words, const CommandTable& table) const {
    return !user_ || !user_->objection(words, table);
  }

 private:
  std::optional<User> user_;
};

/// Collects the arguments of the entry: a head, and all commands as one string.
class Entry {
 public:
  explicit Entry(unsigned database) : head_(std::to_string(database)) {}
  /// Commands of one transaction: they have a common reply, which is empty if a watched key has changed.
  Entry(unsigned database, std::span<const Watched> watched);
  void add(std::span<const std::string_view> words);
  std::size_t size() const { return count_; }
  std::size_t bytes() const { return commands_.size(); }
  /// `caller`: what Caller::encode() has returned.
  Words arguments(std::string_view caller) const {
    return caller.empty() ? Words{head_, commands_} : Words{head_, commands_, caller};
  }

 private:
  std::string head_;
  std::string commands_;
  std::size_t count_ = 0;
};

/// Runs an entry, and returns the replies as Writer::take() does. Large ones go to a table: see whole_replies().
Result<Bytes> run_entry(const CommandTable& table, Precision precision, WriteTxn& txn, const Args& args);

/// Returns the replies of an entry, and reads them from the table if they were too large for a result.
Result<Bytes> whole_replies(DB& db, Bytes result);

/// Removes large replies that nobody has read. A timer calls it.
Result<Bytes> forget_replies(WriteTxn& txn, const Args& args);

}  // namespace flotilla::redis

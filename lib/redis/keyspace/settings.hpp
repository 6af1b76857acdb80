// The settings of CONFIG SET that change what commands do. All members must agree on them, so they are in the database.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::redis {

/// The classes of keyspace notifications, each with its letter in the setting notify-keyspace-events.
enum class Events : char {
  generic = 'g',
  string = '$',
  list = 'l',
  set = 's',
  hash = 'h',
  sorted_set = 'z',
  expired = 'x',
  stream = 't',
  created = 'n',
};

class Settings {
 public:
  /// The command of the database that runs change().
  static constexpr std::string_view command = "redis_configure";

  Settings() = default;
  explicit Settings(const Table& meta);
  /// Whether this is the name of one of these settings, in any case.
  static bool has(std::string_view name);
  /// `args`: names, each followed by its value. Error: invalid_argument, and then no setting has changed.
  static Result<Bytes> change(WriteTxn& txn, const Args& args);
  /// Returns the names and values, as CONFIG GET shows them.
  std::map<std::string, std::string> all() const;

  bool announces(Events events) const { return has_letter(static_cast<char>(events)); }
  bool announces_by_key() const { return has_letter('K'); }
  bool announces_by_event() const { return has_letter('E'); }
  /// How many entries of a stream the option `~` removes at a time, from 1 to 10,000.
  std::uint64_t stream_batch() const;

 private:
  bool has_letter(char letter) const { return letters_.find(letter) != std::string::npos; }

  std::uint64_t node_entries_ = 100;
  std::string letters_;  ///< with "A" spelled out
};

}  // namespace flotilla::redis

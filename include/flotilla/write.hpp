// What a command changed, for tests and for explanations of the log.
//
//   #include <iostream>
//   #include <flotilla/standard.hpp>
//   #include <flotilla/testing.hpp>
//
//   flotilla::testing::Scratch scratch(flotilla::standard_commands());
//   scratch.command("put", {"accounts", "alice", "90"}).value();
//   for (const flotilla::Write& write : scratch.writes()) std::cout << write.table << "/" << write.key << "\n";
#pragma once

#include <cstdint>
#include <string>

#include "flotilla/types.hpp"

namespace flotilla {

/// One change that a command made. Removing something that does not exist is not a change. Every put is
/// one, even if the value stays the same.
struct Write {
  enum class Operation : std::uint8_t {
    put = 1,      ///< sets the value of the key; with sorted duplicates, adds the value
    remove,       ///< removes the key with all its values
    remove_pair,  ///< removes one value of the key
    clear,        ///< removes everything from the table
    notify,       ///< changes nothing, but sends `value` to subscribers of the topic `table` (WriteTxn::notify())
    schedule,     ///< starts the timer `key`, which runs the command `table` later (WriteTxn::schedule())
    cancel,       ///< cancels the timer `key` (WriteTxn::cancel())
  };

  Operation operation = Operation::put;
  std::string table;  ///< empty for `cancel`
  Bytes key;          ///< empty for `clear` and `notify`
  Bytes value;        ///< only for `put`, `remove_pair` and `notify`

  friend bool operator==(const Write&, const Write&) = default;
};

}  // namespace flotilla

// The commands in the directories of sets/0.1.0.tar.xz. This file compiles with 0.1.0 and with every later version. Each
// command shows one way in which the rules of 0.1.0 differ from today's.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

namespace flotilla::golden {

/// Adds 1 to a number, so a command that runs once too often or too rarely leaves other data.
inline std::string count(WriteTxn& txn, std::string_view key) {
  WriteTable counts = txn.table("counts");
  std::string next = std::to_string(std::stol(std::string(counts.get(key).value_or("0"))) + 1);
  static_cast<void>(counts.put(key, next));
  return next;
}

inline Result<Bytes> draw(WriteTxn& txn, const Args& args) {
  const std::string first = std::to_string(txn.random());
  const std::string second = std::to_string(txn.random());
  const std::string time = std::to_string(txn.time().time_since_epoch().count());
  static_cast<void>(txn.table("draws").put(count(txn, "draw"), first + " " + time));
  static_cast<void>(txn.duplicates_table("draws by caller").put(args[0], second));
  return first;
}

/// Its results fill the caller's session, and then further calls take no effect.
inline Result<Bytes> large(WriteTxn& txn, const Args&) {
  return count(txn, "large") + std::string(1u << 20, 'x');
}

/// Its writes count as more than 1 GiB, although they change nothing.
inline Result<Bytes> busy(WriteTxn& txn, const Args&) {
  const std::string value(1u << 20, 'x');
  for (int write = 0; write < 1100; ++write) static_cast<void>(txn.table("counts").remove("busy", value));
  return count(txn, "busy");
}

inline Result<Bytes> refuse(WriteTxn& txn, const Args& args) {
  count(txn, "refuse");
  if (args[0] == "throw") throw std::runtime_error("thrown");
  if (args[0] == "misuse") static_cast<void>(txn.table("counts").put("", "no key"));
  return fail(Errc::overloaded, "refused");
}

/// `versioned`: the name of the command that 0.1.0 knew as "draw@2".
inline Commands commands(const std::string& versioned) {
  return standard_commands()
      .add("draw", draw)
      .add(versioned, draw)
      .add("large", large)
      .add("busy", busy)
      .add("refuse", refuse);
}

/// All tables, with one line for each pair.
inline std::string contents(const ReadTxn& txn) {
  std::string text;
  for (const std::string& name : txn.tables()) {
    const Table table = txn.table(name);
    text += (table.kind() == TableKind::plain ? "table " : "table with duplicates ") + name + "\n";
    for (auto [key, value] : table.all()) text.append("  ").append(key).append(" = ").append(value).append("\n");
  }
  return text;
}

}  // namespace flotilla::golden

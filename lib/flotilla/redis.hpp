// A replicated server for Redis clients, on the port of a member. Clients can call your own commands, and also those of
// Redis.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/redis.hpp>
//
//   namespace redis = flotilla::redis;
//   redis::Commands commands = redis::data_types();  // SET, HSET, ZADD, BLPOP, MULTI, ...
//   commands.write("visit", 1, [](flotilla::WriteTxn& txn, const flotilla::Args& args) {
//     flotilla::WriteTable visits = txn.table("visits");
//     const long count = std::stol(std::string(visits.get(args[0]).value_or("0"))) + 1;
//     visits.put(args[0], std::to_string(count));
//     return redis::Reply::integer(count);
//   });
//   commands.read("visits", 1, [](const redis::View& view, const flotilla::Args& args) {
//     return redis::Reply::bytes(view.table("visits").get(args[0]).value_or("0"));
//   });
//   options.listen = "127.0.0.1:0";
//   options.bootstrap = true;
//   auto db = flotilla::DB::open(options, commands.for_database()).value();
//   if (auto served = redis::serve(db, commands); served) std::cout << "redis: open\n";
//
// Then, at the address in db.status().listen:
//
//   redis-cli -p PORT visit alice
//   redis-cli -p PORT set greeting hello
//
// docs/redis.md lists all commands, and what differs from Redis.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/db.hpp"

namespace flotilla::redis {

class CommandTable;  // lib/redis/table/call.hpp
class Writer;        // lib/redis/resp/writer.hpp

/// What a client gets as the result of a command.
class Reply {
 public:
  /// A short text, such as "OK". Line breaks become spaces.
  static Reply status(std::string_view text);
  /// `text` should begin with a code in capitals, such as "ERR" or "NOFUNDS". What the command wrote remains: see
  /// Commands::write().
  static Reply error(std::string_view text);
  static Reply integer(std::int64_t value);
  static Reply number(double value);
  static Reply bytes(std::string_view bytes);
  static Reply nothing();
  static Reply list(const std::vector<Reply>& elements);
  static Reply map(const std::vector<std::pair<Reply, Reply>>& pairs);

  const std::string& encoded() const { return encoded_; }

 private:
  explicit Reply(Writer written);
  std::string encoded_;
};

/// The database, as a command that only reads sees it.
class View {
 public:
  explicit View(const ReadTxn& txn) : read_(&txn) {}
  explicit View(WriteTxn& txn) : write_(&txn) {}
  Table table(std::string_view name) const { return read_ != nullptr ? read_->table(name) : write_->table(name); }
  /// For a table with sorted duplicates.
  Table duplicates_table(std::string_view name) const {
    return read_ != nullptr ? read_->table(name) : write_->duplicates_table(name);
  }

 private:
  const ReadTxn* read_ = nullptr;
  WriteTxn* write_ = nullptr;
};

/// How many arguments a command takes, without its name.
struct Arguments {
  Arguments(int exactly) : words(exactly + 1) {}  // NOLINT: meant to be implicit
  static Arguments at_least(int count) {
    Arguments arguments(count);
    arguments.words = -arguments.words;
    return arguments;
  }
  int words;  ///< as Redis counts: with the name, and negative if there may be more
};

/// The commands that clients can call. Their names are compared without regard to case. Your command replaces a command
/// for data of the same name, such as GET. serve() refuses the name of one for the connection or the member, such as INFO.
/// Scripts never call your commands. In EVAL and FCALL, a replaced name still means the command of Redis. EVAL_RO and
/// FCALL_RO may refuse it.
///
/// The commands that you add with write() are also commands of the database, with exactly the names that you pass. So
/// DB::command(), timers (WriteTxn::schedule()), `flotilla call` and the library for tests can run them. There, an error
/// undoes what the command wrote. As with all commands, a changed function must be a new version: see flotilla::Commands.
/// Add that version with write() too, and with the same Arguments. Redis clients never run one that you add in another way.
/// Other callers get a single value as text, and a list in the encoding of RESP2. Only Redis clients can call the commands
/// that you add with read().
///
/// Pass these commands to serve(). With `--redis` of run_command_line(), nothing is replaced and a read() is unknown.
/// Clients can still call a write(), but as an ordinary command of the database: it answers with a string, and fails in MULTI.
///
/// They use the tables of the application. Those of Redis keys are in another format, which Redis' own commands read and
/// write. A transaction (MULTI) can have any commands of Redis, but only one kind of those that you add with write(),
/// and then no scripts.
class Commands {
 public:
  using WriteFn = std::function<Reply(WriteTxn&, const Args&)>;
  using ReadFn = std::function<Reply(const View&, const Args&)>;

  Commands();
  /// Adds a command that may write. It runs on every member: see CommandFn. Each call is a log entry of its own, so a
  /// pipeline waits for one call after the other. The calls within one MULTI share an entry, and therefore also
  /// WriteTxn::index(). As in Redis, an error that the command returns does not undo what it wrote, so check everything
  /// before you write. If it throws, the writes of the whole entry are undone.
  Commands& write(std::string_view name, Arguments arguments, WriteFn run) {
    return write(name, 1, arguments, std::move(run));
  }
  Commands& write(std::string_view name, unsigned version, Arguments arguments, WriteFn run);
  /// Adds a command that only reads. It runs on the member to which the client is connected, so it need not be
  /// deterministic. A transaction (MULTI) runs on all members, and refuses it. If you need it there, add it with write().
  Commands& read(std::string_view name, Arguments arguments, ReadFn run);

  /// Returns the commands that DB::open() needs. Add the application's other commands to them.
  flotilla::Commands for_database() const;
  const std::shared_ptr<CommandTable>& table() const { return table_; }

 private:
  struct Own;
  std::shared_ptr<CommandTable> table_;
  std::vector<std::shared_ptr<const Own>> own_;
};

/// The commands of Redis for strings, lists, hashes, sets and sorted sets.
Commands data_types();

struct Options {
  /// Clients must send it by AUTH or HELLO. Empty: they must sign in as an ACL user. If the member has no other
  /// credential either, the programs of its own user and of root need not.
  std::string password = {};
  /// `linearizable`: a read sees everything that was written before, on any member. `local`: it may miss the newest
  /// writes of other clients, but needs no network.
  Consistency reads = Consistency::linearizable;
  /// A command of the database may have the name of a command of Redis, such as "append". Redis clients then get the
  /// command of Redis. serve() calls this function with each such name. If the function is empty, serve() fails instead.
  std::function<void(std::string_view name)> on_hidden = {};
};

/// Adds the server to the port of `db`. It ends with the database. Clients can also call the
/// other commands of `db`, and get strings or typed results. Error: invalid_argument, if the database has no port, if it was
/// opened without commands.for_database(), if a command of Redis would hide one of the application (Options::on_hidden), or
/// if another service has the port's other connections.
[[nodiscard]] Result<void> serve(DB& db, const Commands& commands, Options options = Options());

}  // namespace flotilla::redis

// Commands: the application's own functions. Every member runs them, in the order of the Raft log.
//
//   #include <flotilla/flotilla.hpp>
//
//   flotilla::Commands commands;
//   const auto greet = [](flotilla::WriteTxn& txn, const flotilla::Args& args) -> flotilla::Result<flotilla::Bytes> {
//     if (auto ok = args.expect(1); !ok) return flotilla::fail(ok.error());
//     txn.table("greetings").put(args[0], "hello");
//     return "greeted";
//   };
//   commands.add("greet", greet);
//   auto db = flotilla::DB::open(options, commands).value();
//   db.command("greet", {"alice"}).get().value();
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/detail/closure.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

class DB;
class ReadTxn;
class WriteTxn;
// typed.hpp defines these.
template <class Signature>
class Command;
template <class R>
struct CallOf;
template <class R>
class FutureOf;

namespace model {
class Feature;  // model/feature.hpp
struct Needs;   // model/needs.hpp
template <class Signature>
class Query;  // model/query.hpp
template <class... P>
class Job;  // model/jobs.hpp
}  // namespace model

namespace detail {
struct Declarations;      // detail/declaration.hpp
struct CommandSignature;  // typed.hpp

template <class T>
concept IsDeclaration = requires(const T& table) {
  table.flotilla_declaration();
};
}  // namespace detail

/// The arguments of a command: byte strings, valid until the command returns.
class Args {
 public:
  explicit Args(std::span<const std::string_view> values) : values_(values) {}

  std::size_t size() const noexcept { return values_.size(); }
  bool empty() const noexcept { return values_.empty(); }
  /// Returns one argument; the first has position 0. If it does not exist, this throws std::out_of_range, and the
  /// command fails with command_failed on every member.
  std::string_view operator[](std::size_t position) const;
  auto begin() const noexcept { return values_.begin(); }
  auto end() const noexcept { return values_.end(); }

  /// Checks the number of arguments: exactly `count`, or from `least` to `most`. Error: invalid_argument, with a
  /// message that says how many were given and how many are needed.
  [[nodiscard]] Result<void> expect(std::size_t count) const;
  [[nodiscard]] Result<void> expect(std::size_t least, std::size_t most) const;

 private:
  std::span<const std::string_view> values_;
};

/// The function behind a command. It runs in one transaction: its writes take effect together or not at all.
///
/// Every member runs it, on a thread of the database, and must come to the same result. A member may also run it more
/// than once for one call. Before it runs again, the writes of the earlier run are rolled back. Therefore, its result
/// may depend only on the transaction and the arguments. It must not use a clock, random numbers, files, the network,
/// global variables, or the order of an unordered container. Take the time and random numbers from WriteTxn::time() and
/// WriteTxn::random().
///
/// Members run a call as soon as it is in their log. So a command may run for a call that never takes effect, for example if
/// the leader fails, and it may see the writes of such calls. Those runs are rolled back together, and no caller or reader sees
/// them. A command must therefore have no effect outside its transaction.
///
/// If it returns a value, its writes are committed. If it returns an error or throws, its writes are rolled back, and
/// the caller gets the message of the error, cut off after 4 KiB. The caller also gets the code, if it is
/// invalid_argument, not_found or too_many_tables. All other codes become command_failed, because the caller would
/// mistake them for errors from the library.
///
/// Limits:
/// - The result may be at most 4 MiB. If it is larger, the command fails with command_failed. To return more, write it
///   to a table and let the caller read it.
/// - The command must not need more than 256 MiB of memory. If it throws std::bad_alloc, it runs again. After three
///   such runs it fails, provided that the member has 256 MiB of free memory besides the copies described below. A
///   member with less waits until it has more, and applies no commands while it waits.
/// - Views into a table that the command has changed can be copies, which last until it returns. A read can therefore
///   throw std::bad_alloc, which the command must let pass. A member that lacks the memory for these copies waits until it
///   has more. To scan gigabytes of small rows and change them, use several commands.
/// - If it reads more than its ReadBudget allows, its reads throw, and it fails with command_failed.
/// - It must not read or write through the DB. Such calls fail with `would_deadlock`.
/// - It must not keep the transaction, a table, a cursor or a view after it has returned.
/// - It should be fast, because all later commands wait until it returns.
using CommandFn = std::function<Result<Bytes>(WriteTxn&, const Args&)>;

namespace model {
/// The function of a query that takes and returns bytes.
using QueryFn = std::function<Result<Bytes>(const ReadTxn&, const Args&)>;
}  // namespace model

namespace detail {
/// The query that model::sql registers.
inline constexpr std::string_view sql_query = "__sql";

/// These return a function that passes the object of `closure` to `call`.
CommandFn function_of(Result<Bytes> (*call)(void*, WriteTxn&, const Args&), Closure closure);
model::QueryFn function_of(Result<Bytes> (*call)(void*, const ReadTxn&, const Args&), Closure closure);
}  // namespace detail

/// A command throws this if it cannot run in this process, but may run in others, for example because a plugin is not
/// loaded. Any other exception would become its result, and the members would differ. The member stops instead, and runs
/// the command after its next start. The call on this member ends with `outcome_unknown`. If a start replays the command and
/// it throws this again, DB::open() fails with `stopped`. Never throw this because of the arguments or the data: all
/// members would stop.
class StopMember : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// How much one call of a command may read. All members count alike, so a walk that would never end fails on all of them, and
/// the database goes on. See Commands::read_budget().
struct ReadBudget {
  /// A search for a key costs as many rows as this, whether it finds one or not. Each further row of a range costs one.
  static constexpr std::uint64_t rows_per_search = 5;

  std::uint64_t rows = 100'000'000;
  std::uint64_t bytes = std::uint64_t{16} << 30;  ///< of the keys and values
};

/// What a typed command takes and returns, each as a JSON Schema (schema.hpp).
struct CommandTypes {
  std::vector<std::string> parameters;
  std::string result;
  std::string shape = {};  ///< the parameters again, in the form that members compare (shape.hpp)
  /// Both again, with the names of all fields; see model::Function.
  std::vector<std::string> parameter_types = {};
  std::string result_type = {};
  std::vector<std::string> parameter_meanings = {};  ///< also with the names of enumerators and alternatives
  std::string result_meaning = {};
  std::vector<std::string> parameter_names = {};  ///< empty unless the Command has them
  std::string signature = {};  ///< see TypeSignature. Unlike the meanings, it has the defaults of the fields
};

/// Describes a command to callers that discover the commands at run time.
struct CommandInfo {
  std::string name;
  std::optional<CommandTypes> types;  ///< nullopt: it takes any bytes, and returns bytes
  bool answers_yes_or_no = false;     ///< it is a standard command whose result begins with the byte 1 for yes
};

/// The commands of an application, by name. DB::open() copies them. Only one thread at a time may use a Commands
/// object.
///
/// All members must register the same commands. Calls of a command that a voter lacks fail with `unknown_command`.
///
/// To change what a command does, register the new function as a new version, and keep the old one:
///
///   commands.add("transfer", transfer);
///   commands.add("transfer", 2, transfer_with_fee);
///
/// Then restart one member at a time with the new program. Callers still call "transfer". The cluster uses the newest
/// version that all voters have, so it changes to version 2 when the last voter has restarted. Rolling back to the old
/// program works in the same way: the cluster uses version 1 again as soon as the first voter runs it.
///
/// A follower may run a command long after its call, and a member runs its newest ones again after a power loss. An old
/// version must therefore stay registered, and must give the same results, as long as the log of a member may contain
/// it. Status::old_versions says how long that is. To change code that several commands share, declare a model::Feature.
class Commands {
 public:
  static constexpr std::size_t name_bytes_max = 128;
  /// Limit for all versions of all commands together.
  static constexpr std::size_t commands_max = 4096;
  static constexpr unsigned version_max = 65'535;

  /// Whether add() can register each T on its own, as it does a model::table(), a model::Sequence or model::tokens.
  template <class... T>
  static constexpr bool is_declaration = (detail::IsDeclaration<T> && ...);

  Commands();
  Commands(const Commands& other);
  Commands(Commands&& other) noexcept;
  Commands& operator=(const Commands& other);
  Commands& operator=(Commands&& other) noexcept;
  ~Commands();

  /// Registers `run` as version 1 of the command `name`, which must be 1 to 128 bytes long and must not end in a suffix
  /// such as "@2". To change a standard command, add yours as version 2, because the log may have calls of version 1.
  /// DB::open() fails if the name or the version is invalid or already registered, or if `run` is empty.
  Commands& add(std::string name, CommandFn run);
  /// Registers one version of a command. Versions are numbered from 1 to version_max, and all take the same arguments.
  Commands& add(std::string name, unsigned version, CommandFn run);
  /// Registers a typed command (typed.hpp). `run` takes a WriteTxn& and the declared parameters, and returns the
  /// declared result or a Result of it.
  template <class Signature, class F>
  Commands& add(const Command<Signature>& command, F run) {
    return add_typed(command.signature(), 1, false, command.function(static_cast<F&&>(run)));
  }
  template <class Signature, class F>
  Commands& add(const Command<Signature>& command, unsigned version, F run) {
    return add_typed(command.signature(), version, false, command.function(static_cast<F&&>(run)));
  }
  /// Registers a command that only removes data, or writes nothing. Such commands are accepted even if the database has
  /// no room for other commands (Errc::map_full, Options::state_bytes_max), so that an application can always make
  /// room.
  Commands& add_removing(std::string name, CommandFn run);
  Commands& add_removing(std::string name, unsigned version, CommandFn run);
  template <class Signature, class F>
  Commands& add_removing(const Command<Signature>& command, F run) {
    return add_typed(command.signature(), 1, true, command.function(static_cast<F&&>(run)));
  }
  template <class Signature, class F>
  Commands& add_removing(const Command<Signature>& command, unsigned version, F run) {
    return add_typed(command.signature(), version, true, command.function(static_cast<F&&>(run)));
  }
  /// Register a job (model/jobs.hpp) with the function that does one of its steps.
  template <class... P, class F>
  Commands& add(const model::Job<P...>& job, F step) {
    return add_typed(job.signature(), 1, false, job.function(std::move(step)));
  }
  template <class... P, class F>
  Commands& add_removing(const model::Job<P...>& job, F step) {
    return add_typed(job.signature(), 1, true, job.function(std::move(step)));
  }
  /// Registers tables, sequences, topics and features of model.hpp, model::leases or model::tokens.
  template <class First, class... More>
  requires is_declaration<First, More...> Commands& add(const First& table, const More&... more) {
    table.flotilla_declaration().add_to(*this);
    (more.flotilla_declaration().add_to(*this), ...);
    return *this;
  }
  /// Registers a version that the cluster uses only while indexes are ready and layouts have begun; see model::needs().
  template <class Signature, class F, std::same_as<model::Needs> First, std::same_as<model::Needs>... More>
  Commands& add(const Command<Signature>& command, unsigned version, F run, const First& needs, const More&... more) {
    add(command, version, std::move(run));
    needs.add_to(*this, command.name(), version);
    (more.add_to(*this, command.name(), version), ...);
    return *this;
  }
  template <class Signature, class F, std::same_as<model::Needs> First, std::same_as<model::Needs>... More>
  Commands& add_removing(const Command<Signature>& command, unsigned version, F run, const First& needs,
                         const More&... more) {
    add_removing(command, version, std::move(run));
    needs.add_to(*this, command.name(), version);
    (more.add_to(*this, command.name(), version), ...);
    return *this;
  }
  /// Do the same for version 1.
  template <class Signature, class F, std::same_as<model::Needs> First, std::same_as<model::Needs>... More>
  Commands& add(const Command<Signature>& command, F run, const First& needs, const More&... more) {
    return add(command, 1, std::move(run), needs, more...);
  }
  template <class Signature, class F, std::same_as<model::Needs> First, std::same_as<model::Needs>... More>
  Commands& add_removing(const Command<Signature>& command, F run, const First& needs, const More&... more) {
    return add_removing(command, 1, std::move(run), needs, more...);
  }
  /// Registers a feature (model/feature.hpp) that stays off until indexes are ready and layouts have begun.
  template <std::same_as<model::Feature> Feature, std::same_as<model::Needs> First, std::same_as<model::Needs>... More>
  Commands& add(const Feature& feature, const First& needs, const More&... more) {
    feature.add_to(*this);
    feature.add_needs(*this, needs);
    (feature.add_needs(*this, more), ...);
    return *this;
  }
  /// Registers a query (model/query.hpp). `run` takes a model::Reader and the declared parameters, and returns the declared result
  /// or a Result of it. Until it has what it `needs`, it fails with model::NotReady.
  template <class Signature, class F, std::same_as<model::Needs>... All>
  Commands& add(const model::Query<Signature>& query, F run, const All&... needs) {
    model::QueryFn function = query.function(std::move(run));
    (needs.guard(function), ...);
    return add_query(std::string(query.name()), std::move(function), query.types());
  }
  /// Registers a query that takes and returns bytes. Its name has 1 to 128 bytes, does not begin with "__", and may be
  /// that of a command too. DB::open() fails if two queries have the same name.
  Commands& add_query(std::string name, model::QueryFn run, std::optional<CommandTypes> types = {});
  /// Registers all commands, queries and tables of `other`.
  Commands& add(const Commands& other);
  /// Does the same, but the commands of `other` take the place of those with the same name and version. Use it for a
  /// test double, or for a function with exactly the same effects.
  Commands& replace(const Commands& other);

  /// Collects the keys that a call will probably read or write; see prefetch().
  class Keys {
   public:
    /// Ignores a table that does not exist. Throws to end the hint once it has named enough keys; let that exception pass.
    void add(std::string_view table, std::string_view key) { add_key(table, key); }
    template <class Declared>
    requires is_declaration<Declared>
    void add(const Declared& table, const typename Declared::Key& key) { add_key(table.name(), table.key(key)); }

   protected:
    ~Keys() = default;

   private:
    virtual void add_key(std::string_view table, std::string_view key) = 0;
  };
  using Hint = std::function<void(Keys&, const Args&)>;
  /// Says which keys all versions of a command use. While its commands wait for the disk, a member calls `hint` for the next
  /// ones, and reads their pages together instead of one by one.
  ///
  /// A hint only affects speed. It may name wrong keys, throw, or differ between members. It runs on the thread of the commands,
  /// before the command has checked its arguments or its caller, and must not use the DB. The last hint for a name is used.
  /// DB::open() fails if no command has that name.
  Commands& prefetch(std::string name, Hint hint);
  /// Does the same for a typed command. `hint` takes a Keys& and the declared parameters.
  template <class Signature, class F>
  Commands& prefetch(const Command<Signature>& command, F hint) {
    return prefetch(std::string(command.name()), command.hint(std::move(hint)));
  }
  /// Returns what prefetch() has registered, by name.
  const std::map<std::string, Hint, std::less<>>& hints() const noexcept;

  /// Gives all versions of a command another budget than the default. All members must give it the same one, and only raise it
  /// later. DB::open() fails if no command has that name.
  ///
  ///   commands.read_budget("yearly_report", {.rows = 1'000'000'000});
  Commands& read_budget(std::string name, ReadBudget budget);
  template <class Signature>
  Commands& read_budget(const Command<Signature>& command, ReadBudget budget) {
    return read_budget(std::string(command.name()), budget);
  }
  ReadBudget read_budget_of(std::string_view name) const;

  /// Returns the function of one version, or nullptr. The pointer is valid until the registry changes.
  const CommandFn* find(std::string_view name, unsigned version = 1) const;
  /// Returns whether a version was registered by add_removing().
  bool removes(std::string_view name, unsigned version = 1) const;
  /// Describes all commands, sorted by name. All versions of a command take the same arguments.
  std::vector<CommandInfo> describe() const;
  /// Returns the number of commands. Several versions of a command count as one.
  std::size_t size() const noexcept;

  struct Version {
    CommandFn run;
    bool removes = false;               ///< registered by add_removing()
    std::optional<CommandTypes> types;  ///< set if it is typed
  };
  using Versions = std::map<unsigned, Version>;
  /// Registers a version in the form in which all() returns it.
  Commands& insert(std::string name, unsigned version, Version added);
  /// Returns the versions of all commands, sorted by name.
  const std::map<std::string, Versions, std::less<>>& all() const noexcept { return commands_; }
  /// Checks what was registered, as DB::open() does. Error: invalid_argument, if a name, a version or a function is
  /// invalid, if a version is registered twice, if there are more than commands_max versions, or if the declarations of
  /// tables contradict each other or need more names than a database has.
  [[nodiscard]] Result<void> check() const;

 private:
  friend struct detail::Declarations;
  Commands& add_typed(const detail::CommandSignature& signature, unsigned version, bool removes, CommandFn&& run);
  const Version* version_of(std::string_view name, unsigned version) const;

  std::map<std::string, Versions, std::less<>> commands_;
  /// All other fields, which can thus change without changing the size of this class.
  struct Rest;
  std::unique_ptr<Rest> rest_;  ///< nullptr until a command is added
};

}  // namespace flotilla

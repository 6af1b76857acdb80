// Flotilla for C99, and for every language that can call C. Link with `pkg-config --libs flotilla-c`. docs/c.md has a
// complete program. The C++ headers describe each guarantee in full.
//
// The binary interface is stable: later versions add functions and numbers, but change none, and no structure.
//
// These rules hold for all functions:
// - An `int` that is returned is FLOTILLA_OK or the code of an error, which flotilla_message() explains.
// - After an error, the function has not changed its output parameters.
// - A null pointer gives FLOTILLA_INVALID_ARGUMENT, unless it is allowed. Functions that return nothing ignore it.
// - Arguments are copied if the library needs them after the call.
// - Callbacks run on threads of the library. They must return normally, without longjmp() or an exception.
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "flotilla/version.h"

#ifdef __cplusplus
extern "C" {
#endif

/// Returns the version of the library that runs, in the form of FLOTILLA_VERSION_STRING.
const char* flotilla_version(void);

/// A view of bytes, which may contain zero bytes. `data` may be null if `size` is 0.
typedef struct flotilla_bytes {
  const char* data;
  size_t size;
} flotilla_bytes;

/// Returns a view of a string, without its final zero byte.
flotilla_bytes flotilla_text(const char* text);

/// Bytes that belong to the caller, who frees them with flotilla_buffer_free(). A zero byte follows them.
typedef struct flotilla_buffer {
  char* data;
  size_t size;
} flotilla_buffer;

/// Frees the bytes, and makes the buffer empty.
void flotilla_buffer_free(flotilla_buffer* buffer);

// --- Errors

/// The codes below 100 are those of flotilla::Errc, and error.hpp explains them. After FLOTILLA_OUTCOME_UNKNOWN, a command
/// may still take effect. After FLOTILLA_ALREADY_APPLIED, it took effect. After the others below 100, it never will.
enum {
  FLOTILLA_OK = 0,
  FLOTILLA_NOT_LEADER = 1,
  FLOTILLA_NO_LEADER = 2,
  FLOTILLA_OVERLOADED = 3,
  FLOTILLA_TIMEOUT = 4,
  FLOTILLA_PROPOSAL_DROPPED = 5,
  FLOTILLA_UNKNOWN_COMMAND = 6,
  FLOTILLA_ENTRY_TOO_LARGE = 7,
  FLOTILLA_SHUTTING_DOWN = 8,
  FLOTILLA_WOULD_DEADLOCK = 9,
  FLOTILLA_INVALID_ARGUMENT = 10,
  FLOTILLA_COMMAND_FAILED = 11,
  FLOTILLA_OUTCOME_UNKNOWN = 20,
  FLOTILLA_IN_USE = 30,
  FLOTILLA_IO_ERROR = 31,
  FLOTILLA_DISK_FULL = 32,
  FLOTILLA_DAMAGED = 33,
  FLOTILLA_ADDRESS_IN_USE = 34,
  FLOTILLA_NOT_BOOTSTRAPPED = 35,
  FLOTILLA_WRONG_CLUSTER = 36,
  FLOTILLA_VERSION_UNSUPPORTED = 37,
  FLOTILLA_MAP_FULL = 38,
  FLOTILLA_TOO_MANY_READERS = 39,
  FLOTILLA_STOPPED = 40,
  FLOTILLA_FORKED = 41,
  FLOTILLA_SESSION_FULL = 42,
  FLOTILLA_TOO_MANY_TABLES = 43,
  FLOTILLA_CLOSED = 44,
  FLOTILLA_NOT_FOUND = 45,
  FLOTILLA_REMOVED = 46,
  FLOTILLA_ALREADY_APPLIED = 47,
  FLOTILLA_ROLLED_BACK = 48,
  FLOTILLA_DIVERGED = 49,
  FLOTILLA_NO_MEMORY = 100,   ///< Memory ran out. If a command was called, its outcome is unknown.
  FLOTILLA_EXCEPTION = 101,   ///< Something was misused or exceeded a limit, where C++ throws an exception.
  FLOTILLA_STOP_MEMBER = 102  ///< Only commands return this. See flotilla_command_fn.
};

/// Returns the message of the last error on this thread. It is valid until this thread calls the library again.
const char* flotilla_message(void);
/// Returns the name of a code, such as "overloaded". The string is never freed.
const char* flotilla_code_name(int code);
/// Sets the message of this thread, and returns `code`. A command fails by `return flotilla_fail(code, "why");`.
int flotilla_fail(int code, const char* message);

// --- Transactions, tables and cursors
//
// Tables, cursors and the views that they return belong to their transaction, and end with it. Only one thread at a time
// may use a transaction and what belongs to it. txn.hpp lists the limits of keys and values.

/// A read transaction, or the transaction of a command.
typedef struct flotilla_txn flotilla_txn;
typedef struct flotilla_table flotilla_table;
typedef struct flotilla_cursor flotilla_cursor;

/// The kinds of tables: with one value per key, or with a sorted set of values per key.
enum { FLOTILLA_PLAIN = 0, FLOTILLA_SORTED_DUPLICATES = 1 };

/// Finds a table. One that does not exist reads as empty, and the first write creates it. A command must always name the
/// same kind for it. A read transaction finds a table of either kind.
int flotilla_txn_table(flotilla_txn* txn, const char* name, int kind, flotilla_table** table);
/// Gives the newest log entry that the transaction sees. For a command, that is its own entry.
int flotilla_txn_index(flotilla_txn* txn, uint64_t* index);
/// Gives the name of the token with which a command or a query was called. It is the same on all members. It is empty for a
/// timer, for a caller with all rights, such as the application itself, and in other read transactions.
int flotilla_txn_caller(flotilla_txn* txn, flotilla_bytes* name);
/// Ends a transaction of flotilla_read(). It has no effect on a transaction that a callback received.
void flotilla_txn_free(flotilla_txn* txn);

/// Gives the value of a key; with sorted duplicates, the first one. Returns FLOTILLA_NOT_FOUND if there is none.
int flotilla_table_get(flotilla_table* table, flotilla_bytes key, flotilla_bytes* value);
/// Gives the number of pairs.
int flotilla_table_size(flotilla_table* table, uint64_t* pairs);
/// Makes a cursor, which is not on a pair yet.
int flotilla_table_cursor(flotilla_table* table, flotilla_cursor** cursor);

/// The moves of a cursor. FLOTILLA_SEEK goes to the first pair whose key is equal to `*key` or greater.
enum { FLOTILLA_FIRST = 0, FLOTILLA_LAST = 1, FLOTILLA_NEXT = 2, FLOTILLA_PREVIOUS = 3, FLOTILLA_SEEK = 4 };

/// Moves the cursor, and gives the pair that it is on. Returns FLOTILLA_NOT_FOUND if there is none. The next move must
/// then be FLOTILLA_FIRST, FLOTILLA_LAST or FLOTILLA_SEEK.
int flotilla_cursor_move(flotilla_cursor* cursor, int move, flotilla_bytes* key, flotilla_bytes* value);
/// Makes up to `*count` moves FLOTILLA_NEXT or FLOTILLA_PREVIOUS, and copies their pairs. That is for languages in which each call
/// of C is expensive. It stops early after about 256 KiB, and sets `*count` to the number of pairs. The buffer has each key and
/// its value, and then the size of each of those as a uint32_t, without alignment.
///
/// `*is_last` becomes 1 if the table has ended, or if the next key is not below `*end`, or below it for FLOTILLA_PREVIOUS. `end`
/// may be NULL. Otherwise, the cursor is on the last pair that was copied.
int flotilla_cursor_copy(flotilla_cursor* cursor, int move, const flotilla_bytes* end, size_t* count, int* is_last,
                         flotilla_buffer* pairs);
/// Ends a cursor before its transaction does.
void flotilla_cursor_free(flotilla_cursor* cursor);

// --- What only commands can do
//
// With a read transaction, these functions return FLOTILLA_INVALID_ARGUMENT. If the library refuses a write, for example
// because the key is too long, the whole command fails, whatever it returns.

/// Sets the value of a key. With sorted duplicates, it adds the value to those of the key.
int flotilla_table_put(flotilla_table* table, flotilla_bytes key, flotilla_bytes value);
/// Removes one pair or, if `value` is null, the key with all its values. Returns FLOTILLA_NOT_FOUND if there was none.
int flotilla_table_remove(flotilla_table* table, flotilla_bytes key, const flotilla_bytes* value);
/// Removes all pairs.
int flotilla_table_clear(flotilla_table* table);
/// Sets the result that the caller gets if the command succeeds. The default is empty. A query may call this too.
int flotilla_txn_set_result(flotilla_txn* txn, flotilla_bytes result);
/// Gives the time at which the leader accepted the command, in microseconds since 1970. It is the same on all members.
int flotilla_txn_time(flotilla_txn* txn, int64_t* time_us);
/// Gives new pseudo-random bits, which are the same on all members.
int flotilla_txn_random(flotilla_txn* txn, uint64_t* bits);
/// Gives 1 if a feature is on at this command's log entry, and otherwise 0. The program must have registered it.
int flotilla_txn_has(flotilla_txn* txn, const char* feature, int* is_on);
/// Sends a message to the subscribers of a topic on all members, if the command succeeds.
int flotilla_txn_notify(flotilla_txn* txn, const char* topic, flotilla_bytes message);
/// Starts a timer, which runs a command once when the time has come. Gives its id, unless `timer` is null.
int flotilla_txn_schedule(flotilla_txn* txn, int64_t time_us, const char* command, const flotilla_bytes* args,
                          size_t count, flotilla_buffer* timer);
/// Ends a timer. Returns FLOTILLA_NOT_FOUND if its command has run, or if it was cancelled before.
int flotilla_txn_cancel(flotilla_txn* txn, flotilla_bytes timer);

// --- Options and commands

/// The options and the commands for flotilla_open(). Only one thread at a time may use them.
typedef struct flotilla_options flotilla_options;

/// Makes default options, without any command.
int flotilla_options_new(flotilla_options** options);
void flotilla_options_free(flotilla_options* options);
/// Sets a field of flotilla::Options (options.hpp). "data_dir" is required. Numbers are decimal, flags are "true" or
/// "false", and addresses are separated by commas. The name of a duration has its unit: "election_timeout_ms".
int flotilla_options_set(flotilla_options* options, const char* name, const char* value);

/// Receives a log line, with the level 0 (debug), 1 (info), 2 (warning) or 3 (error). Several threads may call it at the
/// same time. It must not block.
typedef void (*flotilla_log_fn)(void* context, int level, flotilla_bytes line);
/// Replaces the default, which prints warnings and errors. `context` must be valid until flotilla_free() has returned.
int flotilla_options_set_log(flotilla_options* options, flotilla_log_fn log, void* context);

/// A command. Every member runs it, perhaps more than once, so it may depend only on `txn` and `args`; see CommandFn in
/// command.hpp. Both end when it returns. Unless it returns FLOTILLA_OK, its writes are rolled back:
/// - FLOTILLA_INVALID_ARGUMENT and FLOTILLA_NOT_FOUND reach the caller. For other reasons, use FLOTILLA_COMMAND_FAILED.
///   The message is part of the result, and must be the same on all members.
/// - FLOTILLA_EXCEPTION reaches the caller as FLOTILLA_COMMAND_FAILED, and its message may differ between members.
/// - FLOTILLA_NO_MEMORY lets this member run the command again.
/// - FLOTILLA_STOP_MEMBER says that this process cannot run the command; see StopMember in command.hpp.
typedef int (*flotilla_command_fn)(void* context, flotilla_txn* txn, const flotilla_bytes* args, size_t count);

/// The flags of a command.
enum {
  /// It only removes data. Such a command is accepted even if the database is full.
  FLOTILLA_REMOVING = 1,
  /// It always returns what flotilla_txn_set_result() or flotilla_fail() has returned. Any other end counts as
  /// FLOTILLA_NO_MEMORY. This is for bindings whose callbacks return an arbitrary number if they lack the memory to start.
  FLOTILLA_EXPLICIT_OUTCOME = 2
};

/// Registers one version of a command; the first is 1. `context` must be valid until the database is closed.
int flotilla_options_add_command(flotilla_options* options, const char* name, uint32_t version, uint32_t flags,
                                 flotilla_command_fn run, void* context);
/// Lets each call of a command read so many rows and bytes, in place of the default. 0 keeps the default of that limit. See
/// ReadBudget in command.hpp.
int flotilla_options_set_read_budget(flotilla_options* options, const char* name, uint64_t rows, uint64_t bytes);
/// Registers "put", "remove", "compare_and_swap" and the other commands of standard.hpp.
int flotilla_options_add_standard_commands(flotilla_options* options);

/// A query: a function that only reads, and runs on one member, outside the log. It need not be deterministic. Several
/// threads may run it at the same time. It ends as a command does, but it neither runs again nor stops the member. After
/// its timeout, its reads fail.
typedef int (*flotilla_query_fn)(void* context, flotilla_txn* txn, const flotilla_bytes* args, size_t count);

/// Registers a query. `flags` is 0 or FLOTILLA_EXPLICIT_OUTCOME. `context` must be valid until the database is closed, and
/// all calls of flotilla_query() have returned. flotilla_open() fails if two queries have the same name.
int flotilla_options_add_query(flotilla_options* options, const char* name, uint32_t flags, flotilla_query_fn run,
                               void* context);
/// Lets clients sign in with named tokens (model/tokens.hpp), which `flotilla token` creates. All members must call it.
int flotilla_options_add_tokens(flotilla_options* options);
/// Allows durable consumers (model/consumers.hpp), which `flotilla consumer` creates. All members must call it.
int flotilla_options_add_consumers(flotilla_options* options);
/// Lets clients run read-only SQL (sql.hpp) on this member.
int flotilla_options_add_sql(flotilla_options* options);
/// Declares the tables of a table file with this text (docs/transactions.md). The message of FLOTILLA_INVALID_ARGUMENT names the line.
/// All members must call it.
int flotilla_options_add_tables(flotilla_options* options, flotilla_bytes text);
/// Says that a parameter of a typed command, or a field or an enumerator in one, has a new name but the same meaning. A
/// member needs this if timers wait with the old name.
int flotilla_options_add_renamed(flotilla_options* options, const char* from, const char* to);
/// Registers a feature, which is on while all voters have it (docs/changing.md). `is_finished` is not 0 once the program has lost
/// the branches without it.
int flotilla_options_add_feature(flotilla_options* options, const char* name, int is_finished);

// --- Typed commands and queries
//
// Clients call them with JSON, and the OpenAPI document describes them. A type is a text such as "i64" or "list(text)", and
// docs/c.md lists them. It may begin with a name for error messages, as in "count:i64". Within the program, each argument and
// the result is one MessagePack value. That also holds for flotilla_command(), flotilla_query() and flotilla_txn_schedule().

/// Registers a command with `count` parameters. `result` is null if it has none. With arguments of other types, a call fails
/// with FLOTILLA_INVALID_ARGUMENT, and `run` is not called. flotilla_open() fails unless all versions have the same types.
int flotilla_options_add_typed_command(flotilla_options* options, const char* name, uint32_t version, uint32_t flags,
                                       const char* const* parameters, size_t count, const char* result,
                                       flotilla_command_fn run, void* context);
/// Does the same for a query.
int flotilla_options_add_typed_query(flotilla_options* options, const char* name, uint32_t flags,
                                     const char* const* parameters, size_t count, const char* result,
                                     flotilla_query_fn run, void* context);
/// Convert between the JSON of docs/values.md and MessagePack. Commands may call them. They return FLOTILLA_INVALID_ARGUMENT
/// if the value is not of the type.
int flotilla_value_from_json(const char* type, flotilla_bytes json, flotilla_buffer* value);
int flotilla_value_to_json(const char* type, flotilla_bytes value, flotilla_buffer* json);

// --- The database

/// An open member. Several threads may use it at the same time.
typedef struct flotilla_db flotilla_db;

/// As `timeout_ms`, this stands for the option "command_timeout_ms". In flotilla_wait_ready(), it stands for 30 s.
enum { FLOTILLA_DEFAULT_TIMEOUT = -1 };

/// Opens a member, or creates it. Commands in its log may run before this returns.
int flotilla_open(const flotilla_options* options, flotilla_db** db);
/// Closes the member, and waits until its callbacks have ended. Other threads may still use `db`, and get errors. Read
/// transactions stay valid. On a thread of the library, it fails with FLOTILLA_WOULD_DEADLOCK.
int flotilla_close(flotilla_db* db);
/// Closes the member if it is open, and frees `db`. No other thread may use it, and no callback may call this.
void flotilla_free(flotilla_db* db);

/// Waits until commands can succeed, and the cluster has at least so many voters.
int flotilla_wait_ready(flotilla_db* db, uint32_t voters, int64_t timeout_ms);
/// Gives the status of the member as JSON, with the fields of status.hpp.
int flotilla_status(flotilla_db* db, flotilla_buffer* json);
/// Serves HTTP on the port of the member, until it is closed. `options` is null, or has names and values in turns, and then a
/// null pointer. The names are "token", "hosts", "origins", "body_bytes_max", "listings_max" and "heartbeat", which http.hpp
/// explains. Commas separate the items of a list. Without a token, programs on the same machine have all rights.
int flotilla_serve_http(flotilla_db* db, const char* const* options);

/// Runs a command on every member, and waits until it is durable on a majority and applied here. With a `request_id`, it
/// takes effect at most once, however often the call is repeated. `request_id` and `result` may be null.
int flotilla_command(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count,
                     const char* request_id, int64_t timeout_ms, flotilla_buffer* result);

/// Receives the result of a command or a query or, after an error, its message. The bytes end when it returns. It must not block.
typedef void (*flotilla_done_fn)(void* context, int code, flotilla_bytes result);
/// Runs a command without waiting. If this returns FLOTILLA_OK, `done` is called exactly once. That may happen in the
/// caller's thread, before this returns.
int flotilla_command_async(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count,
                           const char* request_id, int64_t timeout_ms, flotilla_done_fn done, void* context);

/// A local read sees what this member has applied. A linearizable one waits until it sees every command that has
/// succeeded on any member.
enum { FLOTILLA_LOCAL = 0, FLOTILLA_LINEARIZABLE = 1 };

/// Opens a read transaction. End it soon with flotilla_txn_free(), because the database file grows while it is open.
int flotilla_read(flotilla_db* db, int consistency, int64_t timeout_ms, flotilla_txn** txn);

/// Runs a query in the caller's thread, in a transaction like that of flotilla_read(). `result` may be null. Returns
/// FLOTILLA_UNKNOWN_COMMAND if the program has no such query.
int flotilla_query(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count, int consistency,
                   int64_t timeout_ms, flotilla_buffer* result);
/// Runs a query on one of the threads of the option "query_threads". `done` is called as by flotilla_command_async().
int flotilla_query_async(flotilla_db* db, const char* name, const flotilla_bytes* args, size_t count, int consistency,
                         int64_t timeout_ms, flotilla_done_fn done, void* context);

// --- The change feed

/// The operations of events; write.hpp explains them.
enum { FLOTILLA_PUT = 1, FLOTILLA_REMOVE = 2, FLOTILLA_REMOVE_PAIR = 3, FLOTILLA_CLEAR = 4, FLOTILLA_NOTIFY = 5 };

/// One change to a table, or one message.
typedef struct flotilla_event {
  uint64_t index;   ///< the log entry of the command
  int64_t time_us;  ///< see flotilla_txn_time()
  int operation;
  flotilla_bytes table;  ///< of a message: its topic
  flotilla_bytes key;
  flotilla_bytes value;
} flotilla_event;

/// Receives either a view or events, which end when it returns. `view` is set in the first call, and whenever changes were
/// missed: then replace what you know by what it shows. It may call commands and wait for them. If it returns an error,
/// the message is logged, and the subscription continues with a view.
typedef int (*flotilla_feed_fn)(void* context, flotilla_txn* view, const flotilla_event* events, size_t count);

typedef struct flotilla_subscription flotilla_subscription;

/// Subscribes to the keys of `table` that begin with `prefix`, and to the messages on `topic`. `table` and `topic` may be
/// null. If both are, the handler hears of everything.
int flotilla_subscribe(flotilla_db* db, const char* table, flotilla_bytes prefix, const char* topic,
                       flotilla_feed_fn handler, void* context, flotilla_subscription** subscription);
/// Ends a subscription, before or after the database is freed. Waits for the handler, unless that is the caller.
void flotilla_subscription_free(flotilla_subscription* subscription);

#ifdef __cplusplus
}
#endif

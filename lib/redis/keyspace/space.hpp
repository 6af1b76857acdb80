// The keys of one Redis database, as a command sees them. FORMAT.md describes how they are stored.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/txn.hpp"
#include "redis/keyspace/settings.hpp"

namespace flotilla::redis {

inline constexpr unsigned databases_max = 16;
/// This row changes when SWAPDB exchanges databases.
inline constexpr std::string_view meta_table = "redis:meta";
inline constexpr std::string_view databases_row = "databases";

/// Leaves room for a long key in the same row.
inline constexpr std::size_t string_bytes_max = value_bytes_max - 4096;
/// Stands in place of an event if a change has no keyspace notification.
inline constexpr std::string_view no_event;
/// FLUSHDB sends an empty message on this topic, also if there are no keys.
inline constexpr std::string_view flushes_topic = "redis:flushes";

enum class Type : std::uint8_t { string = 1, list, set, sorted_set, hash, stream };
std::string_view name_of(Type type);

/// What is stored under a key. `payload` is valid as long as the views of the transaction.
struct Row {
  Type type = Type::string;
  bool large = false;          ///< the elements have rows of their own, and `payload` says where
  std::uint64_t modified = 0;  ///< log entry of the last change
  std::int64_t expires = 0;    ///< in ms since 1970; 0: never
  std::string_view payload;
};

inline std::string_view payload_of(const std::optional<Row>& row) {
  return row ? row->payload : std::string_view();
}

/// Any command of the application may have written to our tables.
[[noreturn]] void throw_malformed();

/// Milliseconds since 1970, by the clock of this machine.
std::int64_t local_time();

/// Within a command, keys whose time has come are removed when they are met. A read transaction cannot do that, and must
/// not decide by a local clock: see met_due().
class Space {
 public:
  Space(const ReadTxn& txn, unsigned database);
  Space(WriteTxn& txn, unsigned database);

  void select(unsigned database);
  unsigned selected() const { return selected_; }
  std::int64_t now() const { return now_; }
  std::uint64_t random();
  /// Whether a read found a key that has expired by the local clock. It must then run again, as a command.
  bool met_due() const { return met_due_; }
  /// Lets a reader see each key until the log has removed it, whatever the local clock says.
  void ignore_expiry() { now_ = 0; }

  /// Charges one step that handles so many bytes. A log entry that has spent 1 GiB fails as a whole, with
  /// LimitReached. Without this limit, a short entry could take all memory or time of all members, and again after
  /// each restart. A read may spend 1 KiB more for each key and element, so that it can visit all of them.
  void spend(std::uint64_t bytes);
  std::uint64_t spent() const { return spent_; }
  /// What a read may spend in a few milliseconds.
  static constexpr std::uint64_t ration_bytes = std::uint64_t{4} << 20;
  /// For reads: asks `goes_on` after each ration, also within a script, and stops the command like a limit if it says no.
  void ration(std::function<bool()> goes_on) { goes_on_ = std::move(goes_on); }
  bool is_rationed() const { return goes_on_ != nullptr; }
  bool gets_another_ration() const { return goes_on_ && goes_on_(); }
  /// Charges a row of which only the key and the head are used.
  void pass(std::string_view row) { spend(write_ != nullptr ? row.size() : 0); }
  /// Does the same as Matcher::matches(), and charges its steps.
  bool matches(std::string_view pattern, std::string_view text);
  const Settings& settings();
  /// Publishes a keyspace notification, if the settings ask for it.
  void notify(Events events, std::string_view event, std::string_view key);

  std::optional<Row> find(std::string_view key);
  /// Stores a row. The elements of the row before are removed, unless the new row has them, too.
  void put(std::string_view key, Type type, std::string_view payload, std::int64_t expires, bool large = false);
  /// Returns whether the key existed. `event` is published then.
  bool remove(std::string_view key, std::string_view event);
  /// Gives `key` what `from` has. Requires: `from` exists.
  void rename(std::string_view from, std::string_view key);
  /// Does the same in database `to`, and leaves `from` as it is.
  void copy(std::string_view from, std::string_view key, unsigned to);
  void set_expiry(std::string_view key, const Row& row, std::int64_t expires, std::string_view event);
  void clear();
  void swap(unsigned one, unsigned other);
  /// For WATCH: the log entry that last changed the key or swapped its database; 0 if there is no such key.
  /// For a reader, a key exists until the log has removed it.
  std::uint64_t last_change(std::string_view key);

  /// The number of keys. It includes those that have expired since the last sweep.
  std::uint64_t size() const { return rows().size(); }
  /// How many of them expire.
  std::uint64_t expiring() const;
  const Table& rows() const { return write_rows_ ? *write_rows_ : *read_rows_; }
  /// The elements of all large collections.
  const Table& elements() const { return write_elements_ ? *write_elements_ : *read_elements_; }
  WriteTable& writable_elements() { return *write_elements_; }
  std::uint64_t new_id();
  /// The name of the table behind rows().
  std::string table_name() const;

  /// How a row is named in rows(), and back. Names are sorted like their keys.
  static std::string row_name(std::string_view key);
  static std::string_view key_of(std::string_view row_name, std::string_view row);
  static Row decode(std::string_view row);
  bool has_expired(const Row& row) const { return row.expires != 0 && row.expires <= now_; }

  /// Removes what has expired, and the elements of removed collections; at most 1,000 of each at a time. A timer calls it.
  static Result<Bytes> sweep(WriteTxn& txn);
  /// Ends a log entry. While a sweep is due, this removes twice as many rows as the entry has added for later sweeps.
  /// Otherwise, writers could outrun the timer until the database is full. It may select another database.
  void help_sweep(bool with_keys);
  void count_new_elements(std::uint64_t count) { new_elements_ += count; }

 private:
  std::optional<std::string_view> meta(std::string_view name) const;
  unsigned stored_as(unsigned database) const;
  void select_stored(unsigned stored);
  void open_tables();
  std::optional<std::string_view> replaced_row(std::string_view name);
  void reschedule(std::string_view name, std::int64_t before, std::int64_t expires);
  bool sweep_keys(int left);
  bool sweep_elements(int left);
  void remove_expired(int& left);
  void expect_sweep(std::int64_t time);
  void forget_elements(const Row& row);
  void put_row(const std::string& name, std::string_view key, Row row, std::int64_t expired_before);

  const ReadTxn* read_ = nullptr;
  WriteTxn* write_ = nullptr;
  unsigned selected_ = 0;
  unsigned stored_ = 0;  ///< the number in the names of the tables; SWAPDB exchanges them
  std::int64_t now_ = 0;
  bool met_due_ = false;
  std::uint64_t new_times_ = 0;
  std::uint64_t new_elements_ = 0;
  std::uint64_t ids_ = 0;
  std::uint64_t spent_ = 0;
  std::function<bool()> goes_on_;
  std::uint64_t ration_end_ = ration_bytes;
  std::uint64_t extra_ = 0;  ///< what a read may spend beyond 1 GiB; set when it gets there
  std::optional<Settings> settings_;
  std::optional<Table> read_rows_, read_elements_;
  std::optional<WriteTable> write_rows_, write_elements_;
};

}  // namespace flotilla::redis

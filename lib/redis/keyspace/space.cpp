#include "redis/keyspace/space.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <random>
#include <stdexcept>

#include <fmt/format.h>

#include "flotilla/detail/applied_time.hpp"
#include "flotilla/detail/sha.hpp"
#include "redis/keyspace/messages.hpp"
#include "redis/resp/limit.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

// The first byte of a row: its type, and these flags.
constexpr unsigned char large_flag = 0x20;
constexpr unsigned char expires_flag = 0x40;
constexpr unsigned char long_key_flag = 0x80;

constexpr std::size_t short_key_max = key_bytes_max - 1;
constexpr std::size_t digest_bytes = 32;
constexpr std::string_view gone_table = "redis:gone";  // collection id and database of elements that are to be removed
constexpr std::uint64_t step_bytes = 128;
constexpr std::uint64_t spent_bytes_max = std::uint64_t{1} << 30;
constexpr int sweep_rows_max = 1000;
// With these, the help of one entry uses at most about half of what a command may write.
constexpr std::uint64_t helped_keys_max = 10'000;
constexpr std::uint64_t helped_elements_max = 500'000;
constexpr std::int64_t sweep_interval = 100;
constexpr std::int64_t sweep_late_max = 60'000;
/// No timer is set for a later time, which is about the year 10,900.
constexpr std::int64_t timer_max = std::int64_t{1} << 48;

std::string time_key(std::int64_t time) {
  return sortable(static_cast<std::uint64_t>(time));
}

/// Sorted duplicates: the time at which rows expire, and their names. It has exactly one pair for each such row.
std::string due_of(unsigned stored) {
  return fmt::format("redis:d{}", stored);
}
std::string rows_of(unsigned stored) {
  return fmt::format("redis:k{}", stored);
}
std::string elements_of(unsigned stored) {
  return fmt::format("redis:e{}", stored);
}

/// The earliest time of each stored database in which keys expire.
std::multimap<std::int64_t, unsigned> first_times(WriteTxn& txn) {
  std::multimap<std::int64_t, unsigned> times;
  for (unsigned stored = 0; stored < databases_max; ++stored) {
    const WriteTable due = txn.duplicates_table(due_of(stored));
    if (Cursor at = due.cursor(); at.first()) times.emplace(static_cast<std::int64_t>(unsortable(at.key())), stored);
  }
  return times;
}

std::string swap_row(unsigned database) {
  return fmt::format("swapped{}", database);
}

}  // namespace

std::string_view name_of(Type type) {
  switch (type) {
    case Type::string: return "string";
    case Type::list: return "list";
    case Type::set: return "set";
    case Type::sorted_set: return "zset";
    case Type::hash: return "hash";
    case Type::stream: return "stream";
  }
  return "none";
}

std::int64_t local_time() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

Space::Space(const ReadTxn& txn, unsigned database)
    : read_(&txn),
      now_(std::max<std::int64_t>(
          local_time(), flotilla::detail::applied_time(txn).time_since_epoch() / std::chrono::milliseconds(1))) {
  select(database);
}

Space::Space(WriteTxn& txn, unsigned database)
    : write_(&txn), now_(std::chrono::duration_cast<std::chrono::milliseconds>(txn.time().time_since_epoch()).count()) {
  select(database);
}

void Space::select(unsigned database) {
  selected_ = database;
  stored_ = stored_as(database);
  open_tables();
}

std::optional<std::string_view> Space::meta(std::string_view name) const {
  return write_ != nullptr ? write_->table(meta_table).get(name) : read_->table(meta_table).get(name);
}

unsigned Space::stored_as(unsigned database) const {
  const auto swapped = meta(databases_row);
  return swapped ? static_cast<unsigned char>(swapped->at(database)) : database;
}

void Space::select_stored(unsigned stored) {
  for (unsigned database = 0; stored_ != stored && database < databases_max; ++database) {
    if (stored_as(database) == stored) select(database);
  }
}

void Space::spend(std::uint64_t bytes) {
  spent_ += step_bytes + bytes;
  if (spent_ > ration_end_ && is_rationed()) {
    if (!gets_another_ration()) throw LimitReached("the command was stopped");
    ration_end_ = spent_ + ration_bytes;
  }
  if (spent_ <= spent_bytes_max + extra_) return;
  if (write_ == nullptr) {
    extra_ = 1024 * (rows().size() + elements().size());
    if (spent_ <= spent_bytes_max + extra_) return;
    throw LimitReached("the command was stopped because it reads more than 1 GiB. Do it in smaller parts");
  }
  throw LimitReached(
      "a write, transaction or script may read at most 1 GiB. This one took no effect; do it in smaller parts");
}

bool Space::matches(std::string_view pattern, std::string_view text) {
  Matcher matcher;
  const bool found = matcher.matches(pattern, text);
  spend(4 * matcher.steps());
  return found;
}

const Settings& Space::settings() {
  if (!settings_)
    write_ != nullptr ? settings_.emplace(write_->table(meta_table)) : settings_.emplace(read_->table(meta_table));
  return *settings_;
}

void Space::notify(Events events, std::string_view event, std::string_view key) {
  if (event.empty() || !settings().announces(events)) return;
  if (settings_->announces_by_key()) publish(*write_, fmt::format("__keyspace@{}__:{}", selected_, key), event);
  if (settings_->announces_by_event()) publish(*write_, fmt::format("__keyevent@{}__:{}", selected_, event), key);
}

void Space::open_tables() {
  if (write_ != nullptr) {
    write_rows_.emplace(write_->table(rows_of(stored_)));
    write_elements_.emplace(write_->table(elements_of(stored_)));
  } else {
    read_rows_.emplace(read_->table(rows_of(stored_)));
    read_elements_.emplace(read_->table(elements_of(stored_)));
  }
}

std::uint64_t Space::expiring() const {
  return write_ != nullptr ? write_->duplicates_table(due_of(stored_)).size() : read_->table(due_of(stored_)).size();
}

std::uint64_t Space::random() {
  if (write_ != nullptr) return write_->random();
  thread_local std::mt19937_64 numbers{std::random_device()()};
  return numbers();
}

std::string Space::table_name() const {
  return rows_of(stored_);
}

std::uint64_t Space::new_id() {
  // Further ids belong to the next entry.
  if (ids_ == 1u << 20) throw LimitReached("a write or transaction may create at most 1,048,576 large collections");
  return (write_->index().value << 20) + ids_++;
}

std::string Space::row_name(std::string_view key) {
  if (key.size() <= short_key_max) return std::string(key) + '\0';
  return std::string(key.substr(0, short_key_max - digest_bytes)) + detail::sha256(key) + '\1';
}

void throw_malformed() {
  throw std::runtime_error("a row of the Redis tables is malformed; lib/redis/FORMAT.md describes them");
}

Row Space::decode(std::string_view row) {
  const auto skip = [&row](std::size_t bytes) {
    if (row.size() < bytes) throw_malformed();
    row.remove_prefix(bytes);
  };
  if (row.size() < 9) throw_malformed();
  const auto flags = static_cast<unsigned char>(row[0]);
  Row decoded{.type = Type(flags & 0x1f), .large = (flags & large_flag) != 0, .modified = unsortable(row.substr(1))};
  skip(9);
  if ((flags & expires_flag) != 0) {
    decoded.expires = static_cast<std::int64_t>(unsortable(row));
    skip(8);
  }
  if ((flags & long_key_flag) != 0) {
    const std::uint64_t size = unsortable(row);
    skip(8);
    skip(size);
  }
  decoded.payload = row;
  return decoded;
}

std::string_view Space::key_of(std::string_view row_name, std::string_view row) {
  if (row.empty() || row_name.empty()) throw_malformed();
  const auto flags = static_cast<unsigned char>(row[0]);
  if ((flags & long_key_flag) == 0) return row_name.substr(0, row_name.size() - 1);
  const std::size_t at = (flags & expires_flag) != 0 ? 17 : 9;
  return row.substr(at + 8, unsortable(row.substr(at)));
}

std::optional<Row> Space::find(std::string_view key) {
  const auto stored = rows().get(row_name(key));
  spend(key.size() + (stored ? stored->size() : 0));
  if (!stored) return std::nullopt;
  const Row row = decode(*stored);
  if (!has_expired(row)) return row;
  met_due_ = true;
  if (write_ != nullptr) remove(key, no_event);
  return std::nullopt;
}

/// Reads a row that is about to be replaced or removed. The transaction may copy a small row, but not an old large one.
std::optional<std::string_view> Space::replaced_row(std::string_view name) {
  constexpr std::size_t copied_bytes_max = 2048;
  const auto stored = rows().get(name);
  if (stored) spend(std::min(stored->size(), copied_bytes_max));
  return stored;
}

void Space::put(std::string_view key, Type type, std::string_view payload, std::int64_t expires, bool large) {
  const std::string name = row_name(key);
  std::int64_t expired_before = 0;
  bool is_new = true;
  if (const auto stored = replaced_row(name)) {
    const Row before = decode(*stored);
    if (before.large && !(large && before.payload.substr(0, 8) == payload.substr(0, 8))) forget_elements(before);
    expired_before = before.expires;
    is_new = has_expired(before);
    if (is_new) notify(Events::expired, "expired", key);
  }
  if (is_new) notify(Events::created, "new", key);
  put_row(name, key, Row{.type = type, .large = large, .expires = expires, .payload = payload}, expired_before);
}

void Space::put_row(const std::string& name, std::string_view key, Row row, std::int64_t expired_before) {
  const bool long_key = key.size() > short_key_max;
  std::string stored;
  stored.reserve(row.payload.size() + 17 + (long_key ? 8 + key.size() : 0));
  stored += static_cast<char>(static_cast<unsigned char>(row.type) | (row.large ? large_flag : 0) |
                              (row.expires != 0 ? expires_flag : 0) | (long_key ? long_key_flag : 0));
  stored += sortable(write_->index().value);
  if (row.expires != 0) stored += sortable(static_cast<std::uint64_t>(row.expires));
  if (long_key) stored.append(sortable(std::uint64_t{key.size()})).append(key);
  stored += row.payload;
  write_rows_->put(name, stored);
  reschedule(name, expired_before, row.expires);
}

/// Moves a row in the table of due times. 0 stands for no time.
void Space::reschedule(std::string_view name, std::int64_t before, std::int64_t expires) {
  if (before == expires) return;
  WriteTable due = write_->duplicates_table(due_of(stored_));
  if (before != 0) due.remove(time_key(before), name);
  if (expires == 0) return;
  due.put(time_key(expires), name);
  ++new_times_;
  expect_sweep(expires);
}

bool Space::remove(std::string_view key, std::string_view event) {
  const std::string name = row_name(key);
  const auto stored = replaced_row(name);
  if (!stored) return false;
  const Row row = decode(*stored);
  if (row.large) forget_elements(row);
  write_rows_->remove(name);
  reschedule(name, row.expires, 0);
  has_expired(row) ? notify(Events::expired, "expired", key) : notify(Events::generic, event, key);
  return !has_expired(row);
}

void Space::forget_elements(const Row& row) {
  write_->table(gone_table).put(std::string(row.payload.substr(0, 8)) + static_cast<char>(stored_), "");
  expect_sweep(now_);
}

void Space::rename(std::string_view from, std::string_view key) {
  const Row row = decode(*rows().get(row_name(from)));
  write_rows_->remove(row_name(from));
  reschedule(row_name(from), row.expires, 0);
  remove(key, no_event);
  put(key, row.type, row.payload, row.expires, row.large);
  notify(Events::generic, "rename_from", from);
  notify(Events::generic, "rename_to", key);
}

void Space::copy(std::string_view from, std::string_view key, unsigned to) {
  const Row row = decode(*rows().get(row_name(from)));
  std::string payload(row.payload);
  if (row.large) {
    payload.replace(0, 8, sortable(new_id()));
    WriteTable target = write_->table(elements_of(stored_as(to)));
    for (auto [name, value] : elements().prefix(row.payload.substr(0, 8))) {
      target.put(payload.substr(0, 8).append(name.substr(8)), value);
      ++new_elements_;
    }
  }
  const unsigned back = selected_;
  select(to);
  remove(key, no_event);
  put(key, row.type, payload, row.expires, row.large);
  select(back);
}

void Space::set_expiry(std::string_view key, const Row& row, std::int64_t expires, std::string_view event) {
  Row changed = row;
  changed.expires = expires;
  put_row(row_name(key), key, changed, row.expires);
  notify(Events::generic, event, key);
}

void Space::clear() {
  write_->notify(flushes_topic, "");
  if (!write_rows_->empty()) write_rows_->clear();  // a write would create the table
  if (!write_elements_->empty()) write_elements_->clear();
  if (WriteTable due = write_->duplicates_table(due_of(stored_)); !due.empty()) due.clear();
}

void Space::swap(unsigned one, unsigned other) {
  std::string stored;
  for (unsigned database = 0; database < databases_max; ++database) stored += static_cast<char>(stored_as(database));
  std::swap(stored[one], stored[other]);
  write_->table(meta_table).put(databases_row, stored);
  if (one != other) {
    for (const unsigned database : {one, other})
      write_->table(meta_table).put(swap_row(database), sortable(write_->index().value));
  }
  select(selected_);
}

std::uint64_t Space::last_change(std::string_view key) {
  auto row = find(key);
  if (const auto due = row || write_ != nullptr ? std::nullopt : rows().get(row_name(key))) row = decode(*due);
  if (!row) return 0;
  const auto swapped = meta(swap_row(selected_));
  return std::max(row->modified, swapped ? unsortable(*swapped) : 0);
}

/// There is one timer, for the earliest time.
void Space::expect_sweep(std::int64_t time) {
  if (time > timer_max) return;
  WriteTable meta = write_->table(meta_table);
  if (const auto expected = meta.get("sweep")) {
    const auto due = static_cast<std::int64_t>(unsortable(*expected));
    const bool has_failed = due < now_ - sweep_late_max;  // a sweep that fails leaves its row, but no timer
    if (due <= time && !has_failed) return;
    if (has_failed) time = now_;
    write_->cancel(expected->substr(8));
  }
  const std::string when = sortable(static_cast<std::uint64_t>(time));
  const LogTime at{std::chrono::milliseconds(time)};
  meta.put("sweep", when + write_->schedule(at, "redis_sweep", {}));
}

/// `left`: how many rows the sweep may still remove.
void Space::remove_expired(int& left) {
  const auto is_sound = [](std::string_view row) {  // one malformed row must not keep all others from expiring
    try {
      decode(row);
      return true;
    } catch (const std::runtime_error&) {
      return false;
    }
  };
  WriteTable due = write_->duplicates_table(due_of(stored_));
  for (auto [when, name] : due.all()) {
    if (left <= 0 || static_cast<std::int64_t>(unsortable(when)) > now_) break;
    --left;
    if (const auto stored = rows().get(name); stored && is_sound(*stored) && has_expired(decode(*stored))) {
      if (const Row row = decode(*stored); row.large) forget_elements(row);
      write_rows_->remove(name);
      const std::string_view key = key_of(name, *stored);
      notify(Events::expired, "expired", key);
      left -= static_cast<int>(key.size() >> 14);  // notifications of long keys count towards what a command may write
    }
    due.remove(when, name);
  }
}

/// Removes at most `left` expired keys. Returns whether there may be more.
bool Space::sweep_keys(int left) {
  // The database with the oldest time goes first, so a busy one cannot hold up the others.
  for (const auto& [time, stored] : first_times(*write_)) {
    if (time > now_) break;
    select_stored(stored);
    remove_expired(left);
  }
  return left <= 0;
}

/// Removes at most `left` elements of removed collections. Returns whether there may be more.
bool Space::sweep_elements(int left) {
  WriteTable gone = write_->table(gone_table);
  for (auto [id, nothing] : gone.all()) {
    WriteTable elements = write_->table(elements_of(static_cast<unsigned char>(id.at(8))));
    for (auto [name, value] : elements.prefix(id.substr(0, 8))) {
      if (left-- <= 0) return true;
      elements.remove(name);
    }
    gone.remove(id);
  }
  return false;
}

void Space::help_sweep(bool with_keys) {
  if (new_times_ == 0 && new_elements_ == 0) return;
  const auto expected = meta("sweep");
  if (!expected || static_cast<std::int64_t>(unsortable(*expected)) > now_) return;
  const auto share = [](std::uint64_t added, std::uint64_t most) {
    return static_cast<int>(std::min(2 * added, most));
  };
  if (with_keys && new_times_ > 0) sweep_keys(share(new_times_, helped_keys_max));
  if (new_elements_ > 0) sweep_elements(share(new_elements_, helped_elements_max));
}

Result<Bytes> Space::sweep(WriteTxn& txn) {
  WriteTable meta = txn.table(meta_table);
  // If a client has called this command, the timer still exists.
  if (const auto expected = meta.get("sweep"); expected && expected->size() > 8) txn.cancel(expected->substr(8));
  meta.remove("sweep");
  Space space(txn, 0);
  const bool more_expired = space.sweep_keys(sweep_rows_max);
  const bool more_gone = space.sweep_elements(sweep_rows_max);
  const auto next = first_times(txn);
  if (more_gone || (more_expired && !next.empty())) {
    space.expect_sweep(space.now_);
  } else if (!next.empty()) {
    space.expect_sweep(std::max(next.begin()->first, space.now_ + sweep_interval));
  }
  return Bytes();
}

}  // namespace flotilla::redis

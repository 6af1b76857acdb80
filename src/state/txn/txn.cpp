// The public transactions. Their work is done in txn_state.hpp and write_txn_state.hpp.
#include "flotilla/txn.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "encoding/text.hpp"
#include "flotilla/model/feature.hpp"
#include "flotilla/selection.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/database.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/table_access.hpp"
#include "state/txn/txn_state.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla {
namespace {

constexpr std::string_view table_ended =
    "a table was used after its command had ended, or in another thread; do not keep it for longer";
constexpr std::string_view read_table_ended =
    "a table was used after its read transaction had ended or was replaced; take it from the new one";

constexpr std::uint64_t search = ReadBudget::rows_per_search;

/// The transaction of the command that runs on this thread.
detail::WriteTxnState& running() {
  if (detail::running_command.state == nullptr) {
    detail::throw_ended(
        "a WriteTxn was used after its command had ended, or in another thread; do not keep it for longer");
  }
  return *detail::running_command.state;
}

/// The same, for reading something that is in no table.
detail::WriteTxnState& running_beyond_tables() {
  detail::WriteTxnState& state = running();
  if (state.query() != nullptr) state.query()->read_unreported();
  return state;
}

/// For functions whose result has no room for an error. The command fails with it even if it catches the exception.
template <class T>
T value_or_throw(Result<T> done) {
  if (!done) {
    running().throw_fault();
    throw std::runtime_error(done.error().message());
  }
  return std::move(*done);
}

std::uint64_t due_of(LogTime time) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.time_since_epoch().count(), 0));
}

std::vector<ReadTxn::Timer> list_timers(detail::TxnState& txn, std::size_t count_max, std::string_view after) {
  if (txn.query() != nullptr) txn.query()->read_unreported();
  std::vector<ReadTxn::Timer> timers;
  const int code = txn.fault() ? 0 : state::list_timers(txn.rows(), count_max, after, timers);
  if (code != 0) txn.fault(code, "list the timers");
  txn.throw_fault();
  return timers;
}

std::optional<std::string_view> find_value(detail::TxnState& txn, unsigned handle, std::string_view key) {
  const auto value = txn.get_in(handle, key);
  if (!value) txn.throw_fault();
  return value;
}

/// Finds a value for a command.
std::optional<std::string_view> get_counted(detail::TxnState& txn, unsigned handle, std::string_view key) {
  const auto value = find_value(txn, handle, key);
  txn.reads().add_or_throw(search, value ? key.size() + value->size() : 0);
  return value;
}

std::optional<std::string> to_owned(std::optional<std::string_view> view) {
  if (!view) return std::nullopt;
  return std::string(*view);
}

}  // namespace

ReadError::ReadError(Error error) : std::runtime_error(error.message()), error_(std::move(error)) {}

// --- Cursor

void detail::release(CursorState* state) noexcept {
  delete state;
}

Cursor::Cursor(detail::Owned<detail::CursorState> state) : state_(std::move(state)) {}
Cursor::Cursor(Cursor&&) noexcept = default;
Cursor& Cursor::operator=(Cursor&&) noexcept = default;
Cursor::~Cursor() = default;

detail::CursorState& Cursor::state() const {
  if (!state_) detail::throw_ended("a cursor was used after it was moved; use the one that it was moved to");
  return *state_;
}

bool Cursor::first() {
  return state().counted(state().first(), search);
}
bool Cursor::last() {
  return state().counted(state().last(), search);
}
bool Cursor::seek(std::string_view key) {
  return state().counted(state().seek(key), search);
}
bool Cursor::find(std::string_view key) {
  return state().counted(state().find(key), search);
}
bool Cursor::find(std::string_view key, std::string_view value) {
  return state().counted(state().find(key, value), search);
}
bool Cursor::next() {
  return state().counted(state().next(), 1);
}
bool Cursor::previous() {
  return state().counted(state().previous(), 1);
}
bool Cursor::next_key() {
  return state().counted(state().next_key(), 1);
}
bool Cursor::valid() const noexcept {
  return state_ && state_->valid();
}
std::string_view Cursor::key() const {
  return state().key();
}
std::string_view Cursor::value() const {
  return state().value();
}

// --- Range

Range::Range(Cursor cursor, std::string low, std::optional<std::string> high, bool backward, bool only_low_key)
    : cursor_(std::move(cursor)),
      ahead_(&cursor_.state().ahead()),
      low_(std::move(low)),
      high_(std::move(high)),
      backward_(backward),
      only_low_key_(only_low_key) {}

Range::Iterator Range::begin() & {
  return Iterator(start() ? this : nullptr);
}

Range::KeepingIterator Range::begin() && {
  return KeepingIterator(std::make_shared<Range>(std::move(*this)));
}

bool Range::start() {
  cursor_.state().limit(low_, high_, only_low_key_);
  if (ahead_->present != nullptr) cursor_.state().end_run(ahead_->present->first);
  if (only_low_key_) return cursor_.find(low_);
  if (!backward_) return cursor_.seek(low_) && inside();
  const bool found = high_ && cursor_.seek(*high_) ? cursor_.previous() : cursor_.last();
  return found && inside();
}

bool Range::read_on() {
  // A step can cross only the bound that lies ahead.
  const auto is_inside = [this](std::string_view key) {
    return backward_ ? key >= low_ : only_low_key_ ? key == low_ : !high_ || key < *high_;
  };
  detail::CursorState& cursor = cursor_.state();
  if (ahead_->present != nullptr) {
    const std::string_view last = cursor.key();
    cursor.end_run(last);
    cursor.counted(false, 0);  // throws if that run has used up the budget
    if (!is_inside(last)) return false;
  }
  if (!cursor.may_run())
    return (backward_ ? cursor.previous() : cursor.next()) && is_inside(cursor.key()) && cursor.counted(true, 1);
  const std::span<const KeyValue> run = cursor.run_on(backward_);
  if (run.empty()) return false;
  const auto end = is_inside(run.back().first) ? run.end() : std::ranges::find_if_not(run, is_inside, &KeyValue::first);
  if (end == run.begin()) {
    cursor.end_run(end->first);
    return false;
  }
  ahead_->present = run.data();
  ahead_->last = &end[-1];
  return true;
}

bool Range::inside() const {
  const std::string_view key = cursor_.key();
  return key >= low_ && (!high_ || key < *high_);
}

KeyValue Range::pair() const {
  return {cursor_.key(), cursor_.value()};
}

// --- Ranges

Range detail::Ranges::copy(const Range& range) {
  Range copy(Cursor(Owned(range.cursor_.state().another())), range.low_, range.high_, range.backward_, false);
  if (range.only_low_key_) copy.high_ = range.low_ + '\0';
  return copy;
}

void detail::Ranges::reverse(Range& range) noexcept {
  range.backward_ = !range.backward_;
}

bool detail::Ranges::is_backward(const Range& range) noexcept {
  return range.backward_;
}

void detail::Ranges::from(Range& range, const KeyStart& start) {
  range.low_ = std::max(range.low_, start.bytes);
}

void detail::Ranges::below(Range& range, const KeyStart& start) {
  range.high_ = range.high_ ? std::min(*range.high_, start.bytes) : start.bytes;
}

void detail::Ranges::above(Range& range, const KeyStart& start) {
  const auto end = start.is_whole ? start.bytes + '\0' : encoding::end_of_prefix(start.bytes);
  end ? from(range, {*end}) : below(range, {});
}

void detail::Ranges::through(Range& range, const KeyStart& start) {
  if (const auto end = start.is_whole ? start.bytes + '\0' : encoding::end_of_prefix(start.bytes)) below(range, {*end});
}

void detail::Ranges::continue_at(Range& range, std::string_view key) {
  (range.backward_ ? through : from)(range, {Bytes(key), true});
}

bool detail::Ranges::ends_before(const Range& range, std::string_view key) {
  return range.backward_ ? key < range.low_ : range.high_ && key >= *range.high_;
}

std::size_t detail::Ranges::count(Range range) {
  std::size_t count = 0;
  for (bool found = range.start(); found; found = range.step()) ++count;
  return count;
}

// --- Table

bool Table::ended() const noexcept {
  if (in_command_) return use_ != detail::running_command.number;
  return use_ != static_cast<const detail::ReadTxnState*>(txn_)->use();
}

detail::TxnState& Table::txn() const {
  if (ended()) detail::throw_ended(in_command_ ? table_ended : read_table_ended);
  txn_->check_process();
  return *txn_;
}

bool Table::exists() const {
  return txn().dbi(handle_) != 0;
}

TableKind Table::kind() const noexcept {
  return kind_;
}

std::optional<std::string_view> Table::get(std::string_view key) const {
  detail::TxnState& state = txn();
  if (state.query() != nullptr) state.query()->read_key(handle_, key);
  if (!in_command_) {
    auto& reader = static_cast<detail::ReadTxnState&>(state);
    const auto value = reader.get_in(handle_, key);
    if (!value) reader.throw_fault();
    return value;
  }
  const auto value = get_counted(state, handle_, key);
  if (!value) return std::nullopt;
  return state.keep(handle_, key, *value);
}

bool Table::contains(std::string_view key) const {
  if (!in_command_) return get(key).has_value();
  detail::TxnState& state = txn();
  if (state.query() != nullptr) state.query()->read_key(handle_, key);
  state.reads().add_or_throw(search, 0);
  return find_value(state, handle_, key).has_value();  // without the copy that get() may make
}

bool Table::contains(std::string_view key, std::string_view value) const {
  detail::TxnState& state = txn();
  if (state.query() != nullptr) state.query()->read_key(handle_, key);
  if (in_command_) state.reads().add_or_throw(search, key.size() + value.size());
  if (kind_ == TableKind::plain) return find_value(state, handle_, key) == value;
  const bool exists = state.contains_pair(state.dbi(handle_), key, value);
  state.throw_fault();
  return exists;
}

Cursor Table::cursor() const {
  detail::Owned state(new detail::CursorState(&txn(), handle_, kind_));
  auto* const reader = in_command_ ? nullptr : static_cast<detail::ReadTxnState*>(txn_);
  if (reader != nullptr && reader->is_shared()) state->keep_open(reader->share());
  return Cursor(std::move(state));
}

Range Table::range(std::string_view low, std::optional<std::string_view> high) const {
  return {cursor(), std::string(low), to_owned(high), false, false};
}

Range Table::range_backward(std::string_view low, std::optional<std::string_view> high) const {
  return {cursor(), std::string(low), to_owned(high), true, false};
}

Range Table::range(std::string_view low) const {
  return range(low, std::nullopt);
}
Range Table::range_backward(std::string_view low) const {
  return range_backward(low, std::nullopt);
}
Range Table::all() const {
  return range({});
}
Range Table::all_backward() const {
  return range_backward({});
}

Range Table::prefix(std::string_view prefix) const {
  return {cursor(), std::string(prefix), encoding::end_of_prefix(prefix), false, false};
}

Range Table::values(std::string_view key) const {
  return {cursor(), std::string(key), std::nullopt, false, true};
}

std::uint64_t Table::size() const {
  detail::TxnState& state = txn();
  if (state.query() != nullptr) state.query()->read_table(handle_);
  if (in_command_) state.reads().add_or_throw(search, 0);
  const std::uint64_t size = state.size_of(handle_);
  state.throw_fault();
  return size;
}

KeptValue::KeptValue(const View& found) : copy_(found ? std::make_shared<const Bytes>(*found) : nullptr) {
  if (copy_) emplace(*copy_);
}

TemporaryTable::TemporaryTable(const Table& table)
    : Table(table), kept_(static_cast<detail::ReadTxnState*>(txn_)->share()) {}

// --- WriteTable

namespace {

/// The transaction of the running command, for one write of a key and a value.
detail::WriteTxnState& counted(std::string_view key = {}, std::string_view value = {}) {
  detail::WriteTxnState& state = *detail::running_command.state;
  state.count_write(key.size() + value.size());
  return state;
}

}  // namespace

WriteResult WriteTable::put(std::string_view key, std::string_view value) {
  if (ended()) detail::throw_ended(table_ended);
  return counted(key, value).put(handle_, kind_, key, value);
}
bool WriteTable::insert(std::string_view key, std::string_view value) {
  if (ended()) detail::throw_ended(table_ended);
  return value_or_throw(counted(key, value).insert(handle_, kind_, key, value));
}
bool WriteTable::remove(std::string_view key) {
  if (ended()) detail::throw_ended(table_ended);
  return value_or_throw(counted(key).remove(handle_, kind_, key));
}
bool WriteTable::remove(std::string_view key, std::string_view value) {
  if (ended()) detail::throw_ended(table_ended);
  return value_or_throw(counted(key, value).remove(handle_, kind_, key, value));
}
WriteResult WriteTable::clear() {
  if (ended()) detail::throw_ended(table_ended);
  return counted().clear(handle_, kind_);
}

// --- ReadTxn

ReadTxn::ReadTxn(detail::ReadTxnStateOwner state) : state_(std::move(state)) {
  FLOTILLA_ASSERT(state_);
}
ReadTxn::ReadTxn(ReadTxn&&) noexcept = default;
ReadTxn& ReadTxn::operator=(ReadTxn&&) noexcept = default;
ReadTxn::~ReadTxn() = default;

detail::ReadTxnState& ReadTxn::state() const {
  if (!state_) detail::throw_ended("a ReadTxn was used after it was moved; use the one that it was moved to");
  state_->check_process();
  return *state_;
}

Table ReadTxn::table(std::string_view name) const& {
  return detail::TableAccess::open(state(), name);
}

Table detail::TableAccess::open(ReadTxnState& state, std::string_view name) {
  const auto& catalog = state.catalog();
  const auto at = catalog.find(name);
  const bool has_runs = catalog.schema && catalog.schema->has_runs(name);
  const unsigned handle = at == catalog.end() ? 0 : at->second.dbi | (has_runs ? TxnState::runs_bit : 0);
  if (state.query() != nullptr) state.query()->opened(handle, name);
  if (at == catalog.end()) return {&state, false, state.use(), 0, TableKind::plain};
  // The catalog is never newer than the transaction. With a newer handle, this could read another table.
  FLOTILLA_ASSERT(at->second.created_by <= state.txn_id());
  return {&state, false, state.use(), handle, at->second.kind};
}

TemporaryTable ReadTxn::table(std::string_view name) const&& {
  return TemporaryTable(table(name));
}

std::vector<std::string> ReadTxn::tables() const {
  if (state().query() != nullptr) state().query()->read_unreported();
  const auto& catalog = state().catalog();
  std::vector<std::string> names;
  names.reserve(catalog.size());
  for (const auto& [name, entry] : catalog) {
    const state::KnownTable* const known = catalog.schema ? catalog.schema->find(name) : nullptr;
    const bool is_dropped = known != nullptr && known->stored.phase == state::StoredTable::Phase::dropped;
    if (!is_dropped || state().size(entry.dbi) > 0) names.push_back(name);
  }
  return names;
}

std::vector<ReadTxn::Timer> ReadTxn::timers(std::size_t count_max, std::string_view after) const {
  return list_timers(state(), count_max, after);
}

Index ReadTxn::index() const {
  return state().applied().index;
}

std::uint64_t ReadTxn::digest() const {
  return state().applied().digest;
}

const std::optional<Error>& ReadTxn::error() const {
  return state().fault();
}

std::string_view ReadTxn::caller() const {
  return state().query() == nullptr ? std::string_view() : state().query()->caller();
}

ReadResult::ReadResult(Result<ReadTxn> result) : Result<ReadTxn>(std::move(result)) {}

const ReadTxn* ReadResult::operator->() const& {
  return Result<ReadTxn>::operator->();
}

// --- WriteTxn

WriteTable WriteTxn::table(std::string_view name) {
  detail::WriteTxnState& state = running();
  return {&state, true, detail::running_command.number, state.open_table(name, TableKind::plain), TableKind::plain};
}

WriteTable WriteTxn::duplicates_table(std::string_view name) {
  constexpr TableKind kind = TableKind::sorted_duplicates;
  detail::WriteTxnState& state = running();
  return {&state, true, detail::running_command.number, state.open_table(name, kind), kind};
}

void WriteTxn::notify(std::string_view topic, std::string_view message) {
  detail::WriteTxnState& state = running();
  if (state.rules().checks_topics && state.types_of_topic(topic) != nullptr) {
    throw model::Rejected::without_data(
        Errc::invalid_argument, fmt::format("the topic {} is typed, so pass its model::Topic to notify()", topic));
  }
  state.notify(topic, message);
}

Bytes WriteTxn::schedule(LogTime time, std::string_view command, std::initializer_list<std::string_view> args) {
  return schedule(time, command, std::span<const std::string_view>(args.begin(), args.size()));
}

Bytes WriteTxn::schedule(LogTime time, std::string_view command, std::span<const std::string_view> args) {
  return value_or_throw(running().schedule(due_of(time), command, args));
}

void WriteTxn::reschedule(std::string_view key, LogTime time, std::string_view command,
                          std::span<const std::string_view> args) {
  running().require_command(command, "the command");
  value_or_throw(running().schedule(due_of(time), command, args, state::tag_of_key(key)));
}

bool WriteTxn::unschedule(std::string_view key) {
  return value_or_throw(running_beyond_tables().cancel_tagged(state::tag_of_key(key)));
}

Result<void> WriteTxn::run_savepoint(Result<void> (*run)(void*), void* part) {
  return running().run_savepoint(*this, [run, part] { return run(part); });
}

bool WriteTxn::cancel(std::string_view timer) {
  if (state::number_of(state::TimerOwner::job, timer) || state::number_of(state::TimerOwner::lease, timer)) {
    throw model::Rejected::without_data(
        Errc::invalid_argument,
        "this timer belongs to a job or a lease: use model::cancel_job() or model::cancel_lease()");
  }
  return value_or_throw(running_beyond_tables().cancel(timer));
}

std::vector<ReadTxn::Timer> WriteTxn::timers(std::size_t count_max, std::string_view after) const {
  auto timers = list_timers(running(), count_max, after);
  running().reads().add_or_throw(search + timers.size(), 0);
  return timers;
}

LogTime WriteTxn::time() const {
  return LogTime(std::chrono::microseconds(static_cast<std::int64_t>(running_beyond_tables().time())));
}

std::uint64_t WriteTxn::random() {
  return running_beyond_tables().random();
}

std::string_view WriteTxn::caller() const {
  return running().caller();
}

bool WriteTxn::has(const model::Feature& feature) const {
  // A feature can be switched without a write, so a call that waits must run again from time to time.
  return value_or_throw(running_beyond_tables().has_feature(feature.name()));
}

Index WriteTxn::index() const {
  return running_beyond_tables().index();
}

}  // namespace flotilla

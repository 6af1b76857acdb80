#include "state/txn/txn_state.hpp"

#include <pthread.h>

#include <mutex>
#include <tuple>
#include <utility>

#include "base/assert.hpp"
#include "engine/runs/run_cursor.hpp"
#include "flotilla/detail/applied_time.hpp"
#include "state/copies/content.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"

namespace flotilla::detail {

// --- TxnState

TxnState::~TxnState() {
  detach_cursors();
}

void TxnState::detach_cursors() noexcept {
  while (cursors_ != nullptr) {
    CursorState* const cursor = cursors_;
    cursors_ = cursor->next_cursor_;
    cursor->count_run();
    cursor->cursor_.reset();
    cursor->valid_ = false;
    cursor->ahead_.present = nullptr;
    cursor->txn_ = nullptr;
  }
}

void TxnState::close_cursors() noexcept {
  for (CursorState* cursor = cursors_; cursor != nullptr; cursor = cursor->next_cursor_) cursor->close();
}

void TxnState::report_runs() const noexcept {
  for (const CursorState* cursor = cursors_; cursor != nullptr; cursor = cursor->next_cursor_) {
    if (cursor->ahead_.present != nullptr) cursor->report(cursor->ahead_.present->first);
  }
}

[[gnu::noinline]] void TxnState::fault(int code, std::string_view doing) {
  FLOTILLA_ASSERT(code != 0);
  if (fault_) return;
  fault_ = code == state::lmdb::wrong_pair ? state::damaged_pair(checked_.damaged_table(), checked_.damaged_key())
                                           : state::lmdb::error_of(code, doing);
  if (code == state::lmdb::wrong_pair || code == state::lmdb::wrong_row) environment_->note_damage(*fault_);
  fault_code_ = code;
  for (CursorState* cursor = cursors_; cursor != nullptr; cursor = cursor->next_cursor_)
    cursor->ahead_.last = cursor->ahead_.present;
}

state::Rows TxnState::rows() const noexcept {
  return {*stored_, environment_->reserved()};
}

template <class Pairs>
std::optional<std::string_view> TxnState::get(Pairs& pairs, MDB_dbi dbi, std::string_view key) {
  if (dbi == 0 || fault_ || !key_fits(key)) return std::nullopt;
  std::string_view value;
  const int code = pairs.get(dbi, key, value);
  if (code == 0) return value;
  if (code != MDB_NOTFOUND) fault(code, "get");
  return std::nullopt;
}

std::optional<std::string_view> TxnState::get(MDB_dbi dbi, std::string_view key) {
  return get(checked_, dbi, key);
}

std::optional<std::string_view> TxnState::get_entry(MDB_dbi dbi, std::string_view key) {
  state::runs::RunPairs entries(checked_, added_entries(dbi));
  return get(entries, dbi, key);
}

bool TxnState::contains_pair(MDB_dbi dbi, std::string_view key, std::string_view value) {
  if (dbi == 0 || fault_ || !key_fits(key) || !duplicate_fits(value)) return false;
  const int code = checked_.find_pair(dbi, {key, value});
  if (code != 0 && code != MDB_NOTFOUND) fault(code, "get a pair");
  return code == 0;
}

std::uint64_t TxnState::size(MDB_dbi dbi) {
  return size(checked_, dbi);
}

std::uint64_t TxnState::size_of(unsigned handle) {
  if ((handle & runs_bit) == 0) return size(dbi(handle));
  state::runs::RunPairs entries(checked_, added_entries(dbi(handle)));
  return size(entries, dbi(handle));
}

std::uint64_t TxnState::size(state::Pairs& pairs, MDB_dbi dbi) {
  if (dbi == 0 || fault_) return 0;
  std::uint64_t count = 0;
  if (const int code = pairs.count(dbi, count); code != 0) {
    fault(code, "stat a table");
    return 0;
  }
  return count;
}

Result<ReadTxn> for_application(Result<ReadTxn> txn) {
  if (txn) ReadTxnState::of(*txn).set_throwing(true);
  return txn;
}

// --- ReadTxnState

namespace {

struct Retired {
  std::mutex mutex;  // locked during a fork, so that the child can use this
  ReadTxnState* first = nullptr;
};
Retired& retired() {
  static auto* const instance = new Retired;  // never destroyed, because a Table may outlive static objects
  return *instance;
}

}  // namespace

ReadTxnState::Owner ReadTxnState::make() {
  static const int registered = ::pthread_atfork([] { retired().mutex.lock(); }, [] { retired().mutex.unlock(); },
                                                 [] { retired().mutex.unlock(); });
  static_cast<void>(registered);
  {
    const std::lock_guard lock(retired().mutex);
    if (ReadTxnState* const first = retired().first; first != nullptr) {
      retired().first = first->older_;
      return Owner(first);
    }
  }
  return Owner(new ReadTxnState);
}

void ReadTxnState::Retire::operator()(ReadTxnState* state) const noexcept {
  state->txn_ = nullptr;
  state->kept_open_ = false;
  state->catalog_ = nullptr;
  state->merged_.view() = {};
  const std::lock_guard lock(retired().mutex);
  state->older_ = std::exchange(retired().first, state);
}

void ReadTxnState::begin(std::shared_ptr<state::Database> database) noexcept {
  fault_.reset();
  fault_code_ = 0;
  applied_.reset();
  is_shared_ = false;
  fork_generation_ = fork_generation();
  set_throwing(false);
  read_from(merged_.fastest(), database->environment());
  database_ = std::move(database);
}

DigestAt ReadTxnState::applied() {
  if (!applied_) {
    state::AppliedRow row;
    std::string_view bytes;
    if (const int code = rows().get(state::applied_key, bytes); code != 0) fault(code, "read the applied row");
    if (state::decode_applied(bytes, row)) applied_ = DigestAt{row.index, row.digest};
    if (!applied_) throw_fault();
    applied_time_ = applied_ ? row.time : 0;
  }
  return applied_.value_or(DigestAt());
}

std::uint64_t ReadTxnState::applied_time() {
  applied();
  return applied_time_;
}

LogTime applied_time(const ReadTxn& txn) {
  return LogTime(std::chrono::microseconds(ReadTxnState::of(txn).applied_time()));
}

// --- CursorState

namespace {

/// If a key needs no copy, its page does not change. So keep() need not look at anything else on that page.
void keep_pairs(TxnState& txn, unsigned handle, std::span<KeyValue> pairs) {
  constexpr std::uintptr_t page_bytes_min = 4096;
  const auto page_of = [](std::string_view bytes) {
    return reinterpret_cast<std::uintptr_t>(bytes.data()) / page_bytes_min;
  };
  std::uintptr_t lasting_page = 0;
  for (auto& [key, value] : pairs) {
    if (const std::string_view found = key; page_of(found) != lasting_page) {
      key = txn.keep(handle, found, found);
      if (key.data() == found.data()) lasting_page = page_of(found);
    }
    if (page_of(value) != lasting_page) value = txn.keep(handle, key, value);
  }
}

}  // namespace

CursorState::CursorState(TxnState* txn, unsigned handle, TableKind kind) : txn_(txn), handle_(handle), kind_(kind) {
  FLOTILLA_ASSERT(txn_ != nullptr);
  if (txn_->writable()) command_ = running_command.number;
  ahead_ = {.forks = &forks, .forks_seen = txn_->fork_generation_};
  next_cursor_ = txn_->cursors_;
  if (next_cursor_ != nullptr) next_cursor_->previous_cursor_ = this;
  txn_->cursors_ = this;
}

CursorState::~CursorState() {
  if (txn_ == nullptr) return;
  count_run();
  if (ahead_.present != nullptr) report(ahead_.present->first);
  (previous_cursor_ != nullptr ? previous_cursor_->next_cursor_ : txn_->cursors_) = next_cursor_;
  if (next_cursor_ != nullptr) next_cursor_->previous_cursor_ = previous_cursor_;
}

void CursorState::count_run() noexcept {
  if (command_ == 0 || ahead_.present == nullptr) return;
  const auto bytes_of = [](auto pairs) {
    std::uint64_t bytes = 0;
#pragma GCC unroll 16
    for (const auto& [key, value] : pairs) bytes += key.size() + value.size();
    return bytes;
  };
  // Most runs are full, and their sum needs no loop.
  constexpr std::size_t full = state::PairCursor::read_many_max;
  const std::span reached(run_begin_, ahead_.present + 1);
  txn_->reads().add(reached.size(), reached.size() == full ? bytes_of(reached.first<full>()) : bytes_of(reached));
}

void CursorState::close() noexcept {
  count_run();
  if (ahead_.present != nullptr) report(ahead_.present->first);
  if (ahead_.present != nullptr) std::tie(key_, value_) = *std::exchange(ahead_.present, nullptr);
  quiet_steps_ = 0;
  cursor_.reset();
}

void CursorState::check_usable() const {
  if (txn_ == nullptr) throw_ended(cursor_ended);
  if (command_ != 0 && command_ != running_command.number) throw_ended("a command's cursor was used in another thread");
  txn_->check_process();
}

CursorState* CursorState::another() const {
  check_usable();
  auto* const cursor = new CursorState(txn_, handle_, kind_);
  cursor->kept_txn_ = kept_txn_;
  return cursor;
}

bool CursorState::open() {
  check_usable();
  if (txn_->fault()) return false;
  if (cursor_ != nullptr) return true;
  const MDB_dbi dbi = txn_->dbi(handle_);
  if (dbi == 0) return false;  // looked up again at the next move, because the command may create the table
  const int code = (handle_ & TxnState::runs_bit) == 0
                       ? txn_->pairs().open_cursor(dbi, cursor_)
                       : state::runs::RunPairs(txn_->pairs(), txn_->added_entries(dbi)).open_cursor(dbi, cursor_);
  if (code != 0) {
    txn_->fault(code, "open a cursor");
    return false;
  }
  return true;
}

bool CursorState::move(MDB_cursor_op op, std::string_view key, std::string_view value) {
  if (!open()) return false;
  KeyValue pair{key, value};
  const int code = cursor_->move(op, pair);
  if (code != 0) {
    if (code != MDB_NOTFOUND) txn_->fault(code, "move a cursor");
    return false;
  }
  std::tie(key_, value_) = pair;
  return true;
}

std::span<const KeyValue> CursorState::run_on(bool backward) {
  if (!on_pair()) return {};
  const bool copies = txn_->may_copy(handle_);
  if (copies) kept_run_.reserve(state::PairCursor::read_many_max);  // first, so that an exception skips no pair
  std::span<const KeyValue> run;
  const int code = open() ? cursor_->read_many(backward ? MDB_PREV : MDB_NEXT, run) : MDB_NOTFOUND;
  if (code != 0 && code != MDB_NOTFOUND) txn_->fault(code, "move a cursor");
  valid_ = code == 0;
  if (!valid_) {
    backward ? went_down(key_, false) : went_up(key_, false);
    txn_->throw_fault();
    return {};
  }
  if (txn_->query() != nullptr) txn_->query()->count_reads(run.size());
  if (copies) {
    kept_run_.assign(run.begin(), run.end());
    keep_pairs(*txn_, handle_, kept_run_);
    run = kept_run_;
  }
  std::tie(key_, value_) = run.back();
  run_begin_ = run.data();
  return run;
}

bool CursorState::arrive(bool found) {
  if (found && txn_->may_copy(handle_)) {
    key_ = txn_->keep(handle_, key_, key_);
    value_ = txn_->keep(handle_, key_, value_);
  }
  return valid_ = found;
}

bool CursorState::move_to_key(std::string_view key) {
  if (key.empty()) return move(MDB_FIRST);
  if (key.size() <= key_bytes_max) return move(MDB_SET_RANGE, key);
  // No key is that long. So the next one is the first key after the longest allowed prefix of `key`.
  const std::string_view longest = key.substr(0, key_bytes_max);
  if (!move(MDB_SET_RANGE, longest)) return false;
  return key_ == longest ? move(MDB_NEXT_NODUP) : true;
}

void CursorState::limit(std::string_view low, const std::optional<Bytes>& high, bool is_only_low) {
  if (txn_ != nullptr && txn_->query() != nullptr)
    txn_->query()->limit(trail_, handle_, low, is_only_low ? Bytes(low) + '\0' : high);
}

bool CursorState::seek(std::string_view key) {
  return went_up(key, arrive(move_to_key(key)));
}

bool CursorState::find(std::string_view key) {
  return went({key, key}, arrive(key_fits(key) && move(MDB_SET_KEY, key)));
}

bool CursorState::find(std::string_view key, std::string_view value) {
  return went({key, key}, find_pair(key, value));
}

bool CursorState::find_pair(std::string_view key, std::string_view value) {
  if (!key_fits(key)) return arrive(false);
  if (!duplicates()) return arrive(move(MDB_SET_KEY, key) && value_ >= value);
  if (value.empty()) return find(key);
  const std::string_view longest = value.substr(0, duplicate_bytes_max);
  if (!move(MDB_GET_BOTH_RANGE, key, longest)) return arrive(false);
  return arrive(value_ < value ? move(MDB_NEXT_DUP) : true);
}

bool CursorState::find_place(bool& same) {
  const std::string_view key = key_;
  const std::string_view value = value_;
  same = false;
  if (duplicates() && move(MDB_GET_BOTH_RANGE, key, value)) {
    same = value_ == value;
    return true;
  }
  if (!move(MDB_SET_RANGE, key)) return false;
  if (key_ != key) return true;
  if (duplicates()) return move(MDB_NEXT_NODUP);  // all values of this key come before the one of the old place
  return same = true;
}

// A scan calls this for each row, and the calls within it would take longer than LMDB does.
[[gnu::flatten]] bool CursorState::next() {
  if (!on_pair()) return false;
  const std::string_view from = key_;
  if (!displaced()) return went_up(from, arrive(move(MDB_NEXT)));
  bool same = false;
  const bool found = find_place(same);
  return went_up(from, arrive(same ? move(MDB_NEXT) : found));
}

bool CursorState::previous() {
  if (!on_pair()) return false;
  const std::string_view from = key_;
  if (!displaced()) return went_down(from, arrive(move(MDB_PREV)));
  bool same = false;
  return went_down(from, arrive(move(find_place(same) ? MDB_PREV : MDB_LAST)));
}

bool CursorState::next_key() {
  if (!on_pair()) return false;
  const std::string_view key = key_;
  if (!displaced()) return went_up(key, arrive(move(MDB_NEXT_NODUP)));
  if (!move(MDB_SET_RANGE, key)) return went_up(key, arrive(false));
  return went_up(key, arrive(key_ == key ? move(MDB_NEXT_NODUP) : true));
}

}  // namespace flotilla::detail

#include "state/txn/query_scope.hpp"

#include <algorithm>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "state/txn/txn_state.hpp"

namespace flotilla::detail {
namespace {

/// Beyond this many key ranges, each further read makes the query depend on its whole table. This bounds the memory of
/// a read set.
constexpr std::size_t visited_max = 4096;
constexpr std::size_t reads_between_checks = 64;

/// nullopt is above all keys.
bool is_below(const std::optional<Bytes>& high, const std::optional<Bytes>& other) {
  return high && (!other || *high < *other);
}

void widen(state::KeySpan& span, const QueryScope::Passed& passed) {
  if (passed.low < span.low) span.low = passed.low;
  if (!passed.last) {
    span.high.reset();
  } else if (span.high && *passed.last >= *span.high) {
    span.high->assign(*passed.last).push_back('\0');
  }
}

/// Sorts the spans, and joins those that overlap.
std::vector<state::KeySpan> merged(std::vector<state::KeySpan> spans) {
  std::sort(spans.begin(), spans.end(), [](const auto& one, const auto& other) {
    return std::tie(one.table, one.low) < std::tie(other.table, other.low);
  });
  std::vector<state::KeySpan> distinct;
  for (state::KeySpan& span : spans) {
    if (distinct.empty() || distinct.back().table != span.table || !distinct.back().contains(span.low)) {
      distinct.push_back(std::move(span));
    } else if (is_below(distinct.back().high, span.high)) {
      distinct.back().high = std::move(span.high);
    }
  }
  return distinct;
}

}  // namespace

QueryScope::QueryScope(const ReadTxn& txn, std::string_view caller, StopReason stop_reason, bool records)
    : txn_(ReadTxnState::of(txn)), caller_(caller), stop_reason_(std::move(stop_reason)), records_(records) {
  txn_.set_query(this);
}

QueryScope::QueryScope(TxnState& command)
    : txn_(command), stop_reason_([] { return std::optional<Error>(); }), records_(true) {
  txn_.set_query(this);
}

QueryScope::~QueryScope() {
  txn_.set_query(nullptr);
}

bool QueryScope::is_over() {
  reads_ = 0;
  if (!interruption_) interruption_ = stop_reason_();
  return interruption_.has_value();
}

void QueryScope::count_reads(std::size_t count) {
  reads_ += count;
  read_count_ += count;
  if (reads_ >= reads_between_checks) is_over();
  if (interruption_) throw std::runtime_error(interruption_->message());
}

void QueryScope::opened(unsigned handle, std::string_view table) {
  if (!records_) return;
  if (handle != 0) {
    names_.try_emplace(handle, table);
  } else if (whole_tables_.size() < visited_max) {
    whole_tables_.emplace(table);
  } else {
    read_unreported();
  }
}

void QueryScope::read_key(unsigned handle, std::string_view key) {
  CursorId cursor = 0;
  key = key.substr(0, key_bytes_max + 1);
  announce(handle, key);
  record(cursor, handle, {key, key});
}

void QueryScope::read_table(unsigned handle) {
  announce(handle, std::nullopt);
  count_reads(1);
  if (records_ && handle != 0) whole_tables_.insert(names_.at(handle));
}

QueryScope::Visited* QueryScope::visited(CursorId& cursor, unsigned handle) {
  if (!records_ || handle == 0) return nullptr;
  if (cursor == 0 && visited_.size() == visited_max) {
    if (overflowed_.empty()) overflowed_ = names_.at(handle);
    whole_tables_.insert(names_.at(handle));
    return nullptr;
  }
  if (cursor == 0) {
    visited_.push_back({handle});
    cursor = visited_.size();
  }
  return &visited_[cursor - 1];
}

void QueryScope::limit(CursorId& cursor, unsigned handle, std::string_view low, const std::optional<Bytes>& high) {
  if (Visited* const keys = visited(cursor, handle)) keys->limit = {{}, Bytes(low), high};
}

void QueryScope::announce(unsigned handle, std::optional<std::string_view> key) const {
  if (before_read) before_read(handle == 0 ? std::string_view() : names_.at(handle), key);
}

void QueryScope::moved(CursorId& cursor, unsigned handle, const Passed& passed) {
  if (cursor == 0 || !visited_[cursor - 1].passed) announce(handle, std::nullopt);
  record(cursor, handle, passed);
}

void QueryScope::record(CursorId& cursor, unsigned handle, const Passed& passed) {
  count_reads(1);
  Visited* const keys = visited(cursor, handle);
  if (keys == nullptr) return;
  if (!keys->passed) keys->passed = {{}, Bytes(passed.low), Bytes()};
  widen(*keys->passed, passed);
}

void QueryScope::reached(CursorId cursor, std::string_view key) noexcept {
  if (cursor == 0) return;
  std::optional<Passed>& keys = visited_[cursor - 1].reached;
  if (!keys) keys = {key, key};
  if (key > *keys->last) {
    keys->last = key;
  } else if (key < keys->low) {
    keys->low = key;
  }
}

state::ReadSet QueryScope::take_reads() {
  txn_.report_runs();
  std::vector<state::KeySpan> spans;
  spans.reserve(whole_tables_.size() + visited_.size());
  for (const std::string& table : whole_tables_) spans.push_back({table});
  for (Visited& keys : visited_) {
    if (!keys.passed) continue;
    if (keys.reached) widen(*keys.passed, *keys.reached);
    state::KeySpan span{names_.at(keys.handle), std::max(keys.passed->low, keys.limit.low),
                        is_below(keys.limit.high, keys.passed->high) ? keys.limit.high : keys.passed->high};
    // The span is empty if the cursor has visited only keys outside of its limits.
    if (span.contains(span.low)) spans.push_back(std::move(span));
  }
  return {merged(std::move(spans)), is_incomplete_, overflowed_};
}

}  // namespace flotilla::detail

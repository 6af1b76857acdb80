// The part of update_many() that needs no C++ types. It gives each distinct key a slot, and reads and stores the rows
// in key order.
#include <algorithm>
#include <bit>
#include <functional>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "engine/runs/radix_sort.hpp"
#include "flotilla/model/row_cache.hpp"
#include "schema/tables/references.hpp"
#include "schema/tables/unique_claims.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::detail {

namespace {

/// Most keys are one integer. Fibonacci hashing spreads neighbouring integers evenly, so they rarely collide.
std::uint64_t hash_of_slot_key(std::string_view key) {
  constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;
  if (key.size() > sizeof(std::uint64_t)) return std::hash<std::string_view>()(key);
  return (state::runs::Entry(key, 0).high() >> (64 - 8 * key.size()) % 64) * golden_ratio;
}

bool is_same_key(std::string_view one, std::string_view other) {
  if (one.size() != sizeof(std::uint64_t) || other.size() != one.size()) return one == other;
  return get_fixed<std::uint64_t>(one.data()) == get_fixed<std::uint64_t>(other.data());
}

}  // namespace

/// Returns the bucket that has this key, or else the empty one where it belongs. The buckets are a hash table with
/// linear probing, in which each holds a slot plus 1, or 0 if it is empty.
[[gnu::flatten]] std::size_t RowSlots::bucket_of(std::string_view key) const {
  const std::size_t mask = buckets_.size() - 1;
  std::size_t at = hash_of_slot_key(key) >> std::countl_zero(mask);
  while (buckets_[at] != 0 && !is_same_key(keys_[buckets_[at] - 1], key)) at = (at + 1) & mask;
  return at;
}

/// Fills the buckets, and drops the keys that repeat.
void RowSlots::index_keys() {
  FLOTILLA_ASSERT(keys_.size() < UINT32_MAX);
  buckets_.assign(std::bit_ceil(2 * keys_.size() + 2), 0);
  std::uint32_t distinct = 0;  // these keys are moved to the front
  for (Bytes& key : keys_) {
    std::uint32_t& bucket = buckets_[bucket_of(key)];
    if (bucket != 0) continue;
    if (&key != &keys_[distinct]) keys_[distinct] = std::move(key);
    bucket = ++distinct;
  }
  keys_.resize(distinct);
}

RowSlots::RowSlots(const OpenTable& table, std::string key_type, std::vector<Bytes> keys)
    : table_(table), key_type_(std::move(key_type)), keys_(std::move(keys)) {
  index_keys();
  // With the slots in key order, the rows are read and stored without cache misses.
  std::vector<state::runs::Entry> order;
  order.reserve(keys_.size());
  for (const Bytes& key : keys_) order.emplace_back(key, 0);
  state::runs::radix_sort(order);
  std::vector<Bytes> sorted;
  sorted.reserve(order.size());
  for (const state::runs::Entry& entry : order) sorted.emplace_back(entry.key());
  keys_ = std::move(sorted);
  index_keys();
  found_.reserve(keys_.size());
  for (std::size_t slot = 0; slot < keys_.size(); ++slot) {
    if (const auto row = table_.rows().get(keys_[slot])) found_.push_back({slot, keys_[slot], *row});
  }
}

std::size_t RowSlots::slot_of(std::string_view key) const {
  if (const std::size_t bucket = buckets_[bucket_of(key)]; bucket != 0) return bucket - 1;
  throw model::Rejected(Errc::invalid_argument,
                        fmt::format("the row {} of {} is not among the keys that update_many() was given",
                                    state::key_text(key_type_, key), table_.name()));
}

void RowSlots::require_unchanged(const Row& row) const {
  if (table_.rows().contains(row.key, row.bytes)) return;
  throw model::Rejected(Errc::invalid_argument,
                        fmt::format("the row {} of {} was written, or removed by a cascade, while "
                                    "update_many() had a copy of it. Change only that copy",
                                    state::key_text(key_type_, row.key), table_.name()));
}

void RowSlots::store_all(const std::function<void(const Row&)>& store) const {
  WriteTxnState& command = *TableAccess::command_of(table_.rows());
  try {
    state::UniqueClaims claims;
    for (const Row& row : found_) {
      require_unchanged(row);
      store(row);
    }
    claims.settle();
  } catch (const model::Rejected&) {
    // Only some rows are stored, so the command must fail even if it catches this. The exception keeps its typed error.
    state::DeferredReferences::of_command().interruption = std::current_exception();
    throw;
  } catch (...) {
    text_of_exception();  // throws again if the exception concerns only this member
    command.set_misuse(
        {Errc::command_failed,
         fmt::format("a function of {} has thrown an exception while update_many() stored its rows", table_.name())});
    throw;
  }
}

}  // namespace flotilla::detail

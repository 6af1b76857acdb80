#include "state/apply/hints.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "engine/lmdb/cold_pages.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {
namespace {

/// The limit for one batch. The pages of more keys might evict each other from the page cache.
constexpr std::uint64_t hinted_keys_max = 16'384;
constinit thread_local bool is_in_hint = false;

class HintedKeys final : public Commands::Keys {
 public:
  explicit HintedKeys(const Database& database) : catalog_(database.catalog()), txn_(database.read_applied(pairs_)) {}
  ~HintedKeys() = default;

  std::uint64_t count() const noexcept { return count_; }
  void request() noexcept {
    read_ahead_leaves(wanted_);
    if (has_large_values_) read_ahead_values(wanted_);
  }

 private:
  void add_key(std::string_view table, std::string_view key) override {
    // Only an exception can stop a hint that names keys without end.
    if (++count_ > hinted_keys_max) throw std::length_error("the hints have named enough keys");
    const auto found = catalog_->find(table);
    if (!txn_ || found == catalog_->end() || key.empty() || key.size() > key_bytes_max) return;
    const MDB_dbi dbi = found->second.dbi;
    if (pairs_.view().find({dbi, {key, {}}}) != nullptr) return;  // the write buffer has it
    wanted_.push_back({pairs_.stored().tree_of(dbi), copies_.emplace_back(key)});
    if (MDB_stat stat{}; mdb_stat(txn_->get(), dbi, &stat) == 0 && stat.ms_overflow_pages > 0) has_large_values_ = true;
  }

  const std::shared_ptr<const Catalog> catalog_;
  buffer::MergedPairs pairs_;
  const Result<lmdb::Txn> txn_;
  std::uint64_t count_ = 0;
  std::deque<std::string> copies_;
  std::vector<WantedKey> wanted_;
  bool has_large_values_ = false;
};

}  // namespace

bool Hints::is_running() noexcept {
  return is_in_hint;
}

void Hints::run_hint(const raft::Entry& entry, Commands::Keys& keys) const {
  if (entry.type != raft::EntryType::command || safeguards_.fails(id_of(entry))) return;
  const auto call = decode_command(entry.payload.view());
  if (!call) return;
  const auto hint = commands_.hints().find(call->name);
  if (hint == commands_.hints().end()) return;
  if (safeguards_.trace) safeguards_.trace->begin(entry, call->name);
  is_in_hint = true;
  try {
    hint->second(keys, Args(call->args));
  } catch (...) {  // the command will report what is wrong with its arguments
  }
  is_in_hint = false;
  if (safeguards_.trace) safeguards_.trace->end_hint();
}

void Hints::before_batch(const Database& database, std::span<const raft::Entry> entries) noexcept try {
  if (commands_.hints().empty()) return;
  pages_before_ = pages_read();
  if (credit_ == 0) return;
  HintedKeys keys(database);
  for (const raft::Entry& entry : entries) {
    if (keys.count() < hinted_keys_max) run_hint(entry, keys);
  }
  keys.request();
  credit_ -= std::min(credit_, std::max<std::uint64_t>(keys.count(), entries.size()));
} catch (const std::bad_alloc&) {
  credit_ = 0;
}

void Hints::after_batch() noexcept {
  constexpr std::uint64_t keys_per_page = 8;
  if (!commands_.hints().empty())
    credit_ = std::min(credit_ + keys_per_page * (pages_read() - pages_before_), hinted_keys_max);
}

}  // namespace flotilla::state

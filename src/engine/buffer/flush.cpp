#include "engine/buffer/flush.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <new>

#include "engine/lmdb/cold_pages.hpp"
#include "engine/pairs/committed_trees.hpp"
#include "engine/pairs/direct_txn.hpp"

namespace flotilla::state::buffer {
namespace {

/// A flush writes in key order and never returns to a leaf, so LMDB need not keep more changed pages in memory than
/// this. The limit applies separately to tree pages and to large values, whose pages LMDB does not count.
constexpr std::size_t changed_bytes_max = std::size_t{8} << 20;
constexpr std::uint64_t writes_between_checks = 64;

bool awaits_flush(const ViewCursor::Visible& visible) {
  return visible.version != nullptr && visible.version->commit > visible.layer->stored();
}

/// While the flush is reading from the disk, this asks the kernel to read the leaves that the next writes to one table
/// will need.
class FlushReadAhead {
 public:
  FlushReadAhead(MDB_env* env, MDB_dbi dbi) noexcept : env_(env), dbi_(dbi) {}

  void before_write(const ViewCursor& at) noexcept {
    if (++written_ % writes_between_checks != 0 || requested_ > written_ + keys_max / 2 || !disk_.has_read()) return;
    CommittedTrees trees(env_);
    std::array<WantedKey, keys_max> keys;
    std::size_t count = 0;
    std::uint64_t number = written_;
    for (ViewCursor next = at; next.node() != nullptr && count < keys_max; next.step()) {
      if (awaits_flush(next.visible()) && number++ >= requested_)
        keys[count++] = {trees.of(dbi_), next.node()->sort_key().first};
    }
    requested_ = number;
    read_ahead_leaves({keys.data(), count});
  }

 private:
  static constexpr std::size_t keys_max = 512;

  MDB_env* const env_;
  const MDB_dbi dbi_;
  std::uint64_t written_ = 0;
  std::uint64_t requested_ = 0;  ///< the number of the first write whose leaf was not requested yet
  DiskReadDetector disk_;
};

int write_view(DirectTxn& txn, const View& view, PageSearches& searches, std::atomic<double>& progress) {
  MDB_txn* raw = nullptr;
  if (const int code = txn.in_lmdb(raw); code != 0) return code;
  std::uint64_t sort_keys = 1;
  for (const View::Part& part : view.parts) sort_keys += part.layer ? part.layer->committed_keys() : 0;
  const std::size_t pages_max = changed_bytes_max / lmdb::page_bytes_of(raw);
  std::uint64_t written = 0;
  std::size_t value_bytes = 0;  // since all pages were last moved to the file
  const SortKey beginning;
  for (MDB_dbi dbi = 0; dbi < handles_max; ++dbi) {
    ViewCursor at(view, dbi);
    FlushReadAhead ahead(mdb_txn_env(raw), dbi);
    for (at.seek(&beginning, true); at.node() != nullptr; at.step()) {
      const ViewCursor::Visible visible = at.visible();
      if (!awaits_flush(visible)) continue;
      ahead.before_write(at);
      const Version* const version = visible.version;
      const Node& node = *at.node();
      const KeyValue pair = node.pair(*version);
      const auto write = [&] {
        return txn.write(dbi, node.kind(), PairWrite::of(node.kind(), version->is_removed, pair), nullptr);
      };
      const bool is_large = pair.second.size() >= PageSearches::large_value_bytes_min;
      int code = is_large ? searches.measure(pair.second.size(), write) : write();
      if (code == MDB_NOTFOUND && version->is_removed) code = 0;  // only the buffer ever had this pair
      value_bytes += pair.second.size();
      const bool moves_all = value_bytes >= changed_bytes_max;
      if (moves_all) value_bytes = 0;
      if (code == 0 && (++written % writes_between_checks == 0 || moves_all)) {
        code = limit_changed_pages(raw, moves_all ? 0 : pages_max);
        progress.store(std::min(1.0, static_cast<double>(written) / static_cast<double>(sort_keys)),
                       std::memory_order_relaxed);
      }
      if (code != 0) return code;
    }
  }
  return 0;
}

}  // namespace

int store_view(MDB_env* env, MDB_dbi reserved, const View& view, PageSearches& searches,
               std::atomic<double>& progress) {
  return DirectTxn(env, reserved).run_and_commit([&](DirectTxn& txn) {
    return write_view(txn, view, searches, progress);
  });
}

}  // namespace flotilla::state::buffer

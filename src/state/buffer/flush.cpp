#include "state/buffer/flush.hpp"

#include <algorithm>
#include <cstdint>
#include <new>

#include "state/pairs/direct_txn.hpp"

namespace flotilla::state::buffer {
namespace {

/// A flush never returns to a leaf, so LMDB need not keep more in memory than this: once in the pages of trees, and once in
/// large values, whose pages it does not count.
constexpr std::size_t changed_bytes_max = std::size_t{8} << 20;
constexpr std::uint64_t writes_between_looks = 64;

int write_view(DirectTxn& txn, const View& view, std::atomic<double>& progress) {
  MDB_txn* raw = nullptr;
  if (const int code = txn.in_lmdb(raw); code != 0) return code;
  std::uint64_t places = 1;
  for (const View::Part& part : view.parts) places += part.layer ? part.layer->committed_places() : 0;
  const std::size_t pages_max = changed_bytes_max / lmdb::page_bytes_of(raw);
  std::uint64_t written = 0;
  std::size_t value_bytes = 0;  // since all pages were last moved to the file
  const Place beginning;
  for (MDB_dbi dbi = 0; dbi < handles_max; ++dbi) {
    ViewCursor at(view, dbi);
    for (at.seek(&beginning, true); at.node() != nullptr; at.step()) {
      const auto [version, layer] = at.seen();
      if (version == nullptr || version->commit <= layer->stored()) continue;
      const Node& node = *at.node();
      const KeyValue pair = node.pair(*version);
      int code = txn.write(dbi, node.kind(), PairWrite::of(node.kind(), version->is_removed, pair), nullptr);
      if (code == MDB_NOTFOUND && version->is_removed) code = 0;  // only the buffer ever had this pair
      value_bytes += pair.second.size();
      const bool moves_all = value_bytes >= changed_bytes_max;
      if (moves_all) value_bytes = 0;
      if (code == 0 && (++written % writes_between_looks == 0 || moves_all)) {
        code = limit_changed_pages(raw, moves_all ? 0 : pages_max);
        progress.store(std::min(1.0, static_cast<double>(written) / static_cast<double>(places)),
                       std::memory_order_relaxed);
      }
      if (code != 0) return code;
    }
  }
  return 0;
}

}  // namespace

int store_view(MDB_env* env, MDB_dbi reserved, const View& view, std::atomic<double>& progress) {
  constexpr unsigned refusals_max = 8;
  int code = MDB_PAGE_FULL;
  DirectTxn txn(env, reserved);
  for (unsigned refusals = 0; (code == MDB_PAGE_FULL || code == MDB_TXN_FULL) && refusals < refusals_max; ++refusals) {
    code = txn.restart();
    if (code == 0) code = write_view(txn, view, progress);
    if (code == 0) code = txn.try_commit(refusals);
  }
  return code;
}

}  // namespace flotilla::state::buffer

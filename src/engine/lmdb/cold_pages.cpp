#include "engine/lmdb/cold_pages.hpp"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <utility>

#include "engine/lmdb/mapped_pages.hpp"
#include "engine/lmdb/read_ahead.hpp"

namespace flotilla::state {
namespace {

/// Collects parts of the map, and requests them from the kernel when it is full or destroyed. Parts that lie close
/// together share a request, because a request costs more than reading the few pages between them.
class ReadAheadRequest {
 public:
  ReadAheadRequest() = default;
  ReadAheadRequest(const ReadAheadRequest&) = delete;
  ReadAheadRequest& operator=(const ReadAheadRequest&) = delete;
  ~ReadAheadRequest() { send(); }

  void add(std::string_view bytes) noexcept {
    if (count_ == parts_.size()) send();
    if (!bytes.empty()) parts_[count_++] = {bytes.data(), bytes.data() + bytes.size()};
  }
  void add_page(const MappedTree& tree, std::uint64_t number) noexcept {
    add(from_page(tree, number).substr(0, tree.page_bytes));
  }

 private:
  struct Part {
    const char* begin;
    const char* end;
  };
  void send() noexcept {
    constexpr std::ptrdiff_t gap_bytes_max = 8U << 10;
    constexpr std::ptrdiff_t request_bytes_max = read_ahead_bytes;
    static const auto system_page_bytes = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
    const std::span<Part> parts(parts_.data(), std::exchange(count_, 0));
    std::ranges::sort(parts, {}, &Part::begin);
    for (auto next = parts.begin(); next != parts.end();) {
      auto [begin, end] = *next++;
      begin -= reinterpret_cast<std::uintptr_t>(begin) % system_page_bytes;
      for (; next != parts.end() && next->begin - end <= gap_bytes_max && next->end - begin <= request_bytes_max;
           ++next)
        end = std::max(end, next->end);
      ::madvise(const_cast<char*>(begin), end - begin, MADV_WILLNEED);
    }
  }

  std::array<Part, 512> parts_;
  std::size_t count_ = 0;
};

MappedTree subtree_at(const MappedTree& tree, const PageNode& node) noexcept {
  return {tree.pages, tree.page_bytes, node.child, tree.depth - 1};
}

/// Calls visit(number) for the leaves from that of the key on, without reading them. Returns false at a damaged page,
/// or once `visit` has returned false.
template <class Visit>
bool each_leaf_from(const MappedTree& tree, std::optional<std::string_view> key, bool forward, Visit& visit) noexcept {
  if (tree.depth <= 1) return tree.depth == 1 && visit(tree.root);
  const MappedPage page = check_page(tree, tree.root, false);
  unsigned position = forward ? 0 : page.count - 1;
  PageNode node;
  if (page.count == 0 || (key && !find_node(page, *key, position, node))) return false;
  for (; position < page.count; forward ? ++position : --position, key.reset()) {
    if (!read_node(page.bytes, position, node) || !each_leaf_from(subtree_at(tree, node), key, forward, visit))
      return false;
  }
  return true;
}

}  // namespace

std::uint64_t pages_read() noexcept {
  constexpr long blocks_per_page = 8;
  rusage used{};
  ::getrusage(RUSAGE_THREAD, &used);
  // Not all kernels and file systems count blocks.
  return used.ru_majflt + used.ru_inblock / blocks_per_page;
}

bool DiskReadDetector::has_read() noexcept {
  static thread_local std::uint64_t seen_by_any = 0;
  const std::uint64_t before = seen_ == 0 ? seen_by_any : seen_;
  seen_by_any = seen_ = pages_read();
  return seen_ != before;
}

void read_ahead_leaves(std::span<WantedKey> keys) noexcept {
  while (std::ranges::any_of(keys, [](const WantedKey& one) { return one.tree.depth > 1; })) {
    ReadAheadRequest level;
    for (auto& [tree, key] : keys) {
      if (tree.depth <= 1) continue;
      const MappedPage page = check_page(tree, tree.root, false);
      unsigned position = 0;
      PageNode node;
      tree = page.count > 0 && find_node(page, key, position, node) ? subtree_at(tree, node) : MappedTree();
      level.add_page(tree, tree.root);
    }
  }
}

void read_ahead_values(std::span<const WantedKey> keys) noexcept {
  std::size_t bytes_left = std::size_t{32} << 20;  // more might evict each other from the cache
  ReadAheadRequest values;
  for (const auto& [tree, key] : keys) {
    const std::string_view value = search(tree, key).value.value_or("");
    if (value.size() < tree.page_bytes / 4 || value.size() > bytes_left) continue;
    bytes_left -= value.size();
    value.size() < read_ahead_bytes / 2 ? values.add(value) : read_ahead(value);
  }
}

[[gnu::noinline]] bool ScanReadAhead::check_disk() noexcept {
  const bool is_cold = disk_.has_read();
  next_check_ = passed_ + (is_cold ? std::min(passed_, leaves_max) / 2 : 4 * leaves_min);
  return is_cold;
}

[[gnu::noinline]] void ScanReadAhead::request(const MappedTree& tree, std::string_view key, bool forward) noexcept {
  std::array<std::uint64_t, leaves_max> leaves;
  std::size_t count = 0;
  auto gather = [&, left = std::min(passed_, leaves_max)](std::uint64_t number) mutable {
    leaves[count++] = number;
    if (number == last_requested_) count = 0;  // the leaves up to here were already requested
    return --left > 0;
  };
  each_leaf_from(tree, key, forward, gather);
  ReadAheadRequest next;
  for (std::size_t at = 0; at < count; ++at) next.add_page(tree, last_requested_ = leaves[at]);
}

}  // namespace flotilla::state

#include "redis/lua/heap.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <cstring>
#include <new>

namespace flotilla::redis::lua {
namespace {

/// Asks for one aligned address after the other. To map 4 GiB more and cut them off could exceed a limit of the process.
char* map_aligned(std::size_t bytes) {
  constexpr std::uintptr_t alignment = std::uintptr_t{1} << 32;
  std::uintptr_t wanted = 0;
  do {
    void* const mapped = ::mmap(reinterpret_cast<void*>(wanted), bytes, PROT_READ | PROT_WRITE,  // NOLINT: only a hint
                                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (mapped == MAP_FAILED) break;
    const auto address = reinterpret_cast<std::uintptr_t>(mapped);
    if (address % alignment == 0) return static_cast<char*>(mapped);
    ::munmap(mapped, bytes);
    wanted = wanted == 0 ? address - address % alignment : wanted - alignment;
  } while (wanted != 0);
  throw std::bad_alloc();
}

}  // namespace

Heap::Heap() : base_(map_aligned(bytes_max)) {}

Heap::~Heap() {
  ::munmap(base_, bytes_max);
}

void* Heap::allocate(std::size_t bytes) {
  if (bytes > bytes_max) return nullptr;
  bytes = rounded(bytes);
  largest_ = std::max(largest_, bytes);
  if (bytes <= small_max && small_[bytes / unit] != 0) {
    char* const block = base_ + small_[bytes / unit];
    std::memcpy(&small_[bytes / unit], block, sizeof(Offset));
    return block;
  }
  const bool has_room = bytes <= bytes_max - end_;
  if (bytes > small_max || !has_room) {
    if (const auto gap = gaps_by_size_.lower_bound({bytes, 0}); gap != gaps_by_size_.end()) {
      const auto [size, offset] = *gap;
      remove_gap(offset, size);
      if (size > bytes) add_gap(offset + bytes, size - bytes);
      return base_ + offset;
    }
  }
  if (!has_room) return nullptr;
  end_ += bytes;
  touched_ = std::max(touched_, end_);
  return base_ + end_ - bytes;
}

void Heap::release(void* block, std::size_t bytes) {
  bytes = rounded(bytes);
  auto offset = static_cast<std::size_t>(static_cast<char*>(block) - base_);
  if (bytes <= small_max) {
    std::memcpy(block, &small_[bytes / unit], sizeof(Offset));
    small_[bytes / unit] = static_cast<Offset>(offset);
    return;
  }
  if (const auto after = gaps_.find(offset + bytes); after != gaps_.end()) {
    bytes += after->second;
    remove_gap(after->first, after->second);
  }
  if (const auto later = gaps_.lower_bound(offset); later != gaps_.begin()) {
    if (const auto [begin, size] = *std::prev(later); begin + size == offset) {
      remove_gap(begin, size);
      offset = begin;
      bytes += size;
    }
  }
  if (offset + bytes == end_) {
    end_ = offset;
  } else {
    add_gap(offset, bytes);
  }
}

void Heap::add_gap(std::size_t offset, std::size_t bytes) {
  gaps_.emplace(offset, bytes);
  gaps_by_size_.emplace(bytes, offset);
}

void Heap::remove_gap(std::size_t offset, std::size_t bytes) {
  gaps_.erase(offset);
  gaps_by_size_.erase({bytes, offset});
}

void Heap::restore(const Image& image) {
  end_ = image.bytes.copy(base_, image.bytes.size());
  touched_ = std::max(touched_, end_);
  small_ = image.small;
  largest_ = image.largest;
  gaps_.clear();  // an image has few gaps, and they stay unused
  gaps_by_size_.clear();
}

void Heap::shrink() {
  constexpr std::size_t kept = std::size_t{4} << 20;
  if (touched_ > kept) ::madvise(base_ + kept, touched_ - kept, MADV_DONTNEED);
  touched_ = 0;
}

}  // namespace flotilla::redis::lua

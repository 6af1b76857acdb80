// Passes the memory of a flushed layer on to the next one, because the kernel would have to fill new pages with zeros.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <memory>
#include <mutex>
#include <new>
#include <utility>

namespace flotilla::state::buffer {

struct Unmap {
  std::size_t bytes;
  void operator()(char* memory) const noexcept { ::munmap(memory, bytes); }
};
using Mapping = std::unique_ptr<char, Unmap>;

/// Keeps at most one mapping. Thread: any, because the last reader of a layer frees it.
class SpareMemory {
 public:
  /// `is_zeroed` says whether the memory is new. Throws std::bad_alloc.
  Mapping take(std::size_t bytes, bool& is_zeroed) {
    Mapping mapping;
    {
      const std::lock_guard lock(mutex_);
      mapping.swap(kept_);
    }
    const std::size_t kept_bytes = mapping ? mapping.get_deleter().bytes : 0;
    is_zeroed = kept_bytes < bytes || kept_bytes > bytes + (bytes / 4);
    if (!is_zeroed) return mapping;
    mapping.reset();
    const std::size_t with_room = bytes + (bytes / 16);  // layers grow with the data
    void* const memory = ::mmap(nullptr, with_room, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) throw std::bad_alloc();  // NOLINT(performance-no-int-to-ptr)
    ::madvise(memory, with_room, MADV_HUGEPAGE);       // only for speed
    return {static_cast<char*>(memory), Unmap{with_room}};
  }
  void give_back(Mapping mapping) noexcept {
    const std::lock_guard lock(mutex_);
    if (is_wanted_) kept_.swap(mapping);
  }
  /// Memory is kept only while the buffer has a layer, so an idle member holds none. Returns what is no longer kept.
  Mapping set_wanted(bool is_wanted) noexcept {
    const std::lock_guard lock(mutex_);
    is_wanted_ = is_wanted;
    return is_wanted ? Mapping() : std::move(kept_);
  }

 private:
  std::mutex mutex_;
  Mapping kept_;
  bool is_wanted_ = false;
};

}  // namespace flotilla::state::buffer

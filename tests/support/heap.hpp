// How much memory this process has allocated.
#pragma once

#include <cstddef>

#include <malloc.h>

namespace flotilla::test {

/// Always 0 under a sanitizer, which has an allocator of its own.
inline std::size_t heap_bytes() {
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

}  // namespace flotilla::test

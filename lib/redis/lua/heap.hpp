// The memory of a Lua interpreter, which is the same on every member.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace flotilla::redis::lua {

/// The same requests give blocks at the same offsets. The heap begins at a multiple of 4 GiB, and Lua hashes only the lower
/// 32 bits of an address. So even a table whose keys are tables has the same order on every member.
class Heap {
  using Offset = std::uint32_t;  ///< 0: no block
  static constexpr std::size_t unit = 8;
  static constexpr std::size_t small_max = 512;
  using SmallBlocks = std::array<Offset, small_max / unit + 1>;

 public:
  static constexpr std::size_t bytes_max = std::size_t{128} << 20;

  /// A copy of the whole heap. It fits only the heap that made it.
  struct Image {
    std::string bytes;
    SmallBlocks small = {};
    std::size_t largest = 0;
  };

  /// Throws std::bad_alloc if the system has no room.
  Heap();
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;
  ~Heap();

  /// Returns nullptr if the heap is full.
  void* allocate(std::size_t bytes);
  void release(void* block, std::size_t bytes);
  std::size_t size() const { return end_; }
  /// The size of the largest block so far.
  std::size_t largest() const { return largest_; }

  Image image() const { return {std::string(base_, end_), small_, largest_}; }
  void restore(const Image& image);
  /// Gives the memory of a large script back to the system. The heap must be restored before its next use.
  void shrink();

 private:
  static std::size_t rounded(std::size_t bytes) { return (bytes + unit - 1) / unit * unit; }
  void add_gap(std::size_t offset, std::size_t bytes);
  void remove_gap(std::size_t offset, std::size_t bytes);

  char* const base_;
  std::size_t end_ = unit;
  std::size_t touched_ = 0;
  std::size_t largest_ = 0;
  SmallBlocks small_ = {};                                      ///< for each size, a list of free blocks
  std::map<std::size_t, std::size_t> gaps_;                     ///< larger free blocks: offset and size
  std::set<std::pair<std::size_t, std::size_t>> gaps_by_size_;  ///< size and offset
};

}  // namespace flotilla::redis::lua

// The pages that one transaction of a data file uses, and their numbers in a copy without the other pages.
#pragma once

#include <bit>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/lmdb/data_file.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::state {

/// LMDB lists the pages that a transaction does not use. Needs two bits of memory for each page.
class PagesInUse {
 public:
  /// Reads LMDB's list of free pages. The pages of the list itself do not count as used. Requires: the pages of the
  /// transaction of `meta` are not reused while this runs.
  static Result<PagesInUse> of(files::File& data_file, const MetaPage& meta);

  bool contains(std::uint64_t page) const noexcept { return (parts_[page / 64].used >> page % 64 & 1) != 0; }
  /// Number of used pages before `page`.
  std::uint64_t before(std::uint64_t page) const noexcept {
    const Part& part = parts_[page / 64];
    return part.before + static_cast<std::uint64_t>(std::popcount(part.used & ((std::uint64_t{1} << page % 64) - 1)));
  }
  /// Number of pages, used or not.
  std::uint64_t end() const noexcept { return end_; }

 private:
  struct Part {  ///< 64 pages
    std::uint64_t used = ~std::uint64_t{0};
    std::uint64_t before = 0;
  };

  explicit PagesInUse(std::uint64_t end) : end_(end), parts_(end / 64 + 1) {}
  Result<void> leave_out(std::uint64_t page, std::uint64_t count);
  Result<void> leave_out_list(files::File& data_file, std::uint32_t page_bytes, std::uint64_t page, unsigned depth);

  std::uint64_t end_;
  std::vector<Part> parts_;
};

}  // namespace flotilla::state

// Reads one plain table of a data file without LMDB, which cannot open a checkpoint without changing the directory.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/lmdb/page.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::state {

/// Caches one page for each level of the tree. It checks only that it stays inside the pages, so read_content() must
/// have verified the file. Its functions fail with `damaged`, or with an error of the file.
class StoredTree {
 public:
  /// `has_checksums`: the values end with checksums, which are left out.
  StoredTree(files::File& file, std::uint32_t page_bytes, const TreeRecord& tree, bool has_checksums)
      : file_(file), page_bytes_(page_bytes), root_(tree.root), has_checksums_(has_checksums), levels_(tree.depth) {}

  /// Visits the pairs in order, until `visit` returns false. `visit` must not use this object.
  using Visit = std::function<bool(std::string_view key, std::string_view value)>;
  [[nodiscard]] Result<void> each(const Visit& visit);
  /// The value is valid until the next call.
  [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);

 private:
  struct Level {
    std::uint64_t number = no_page;
    std::string page;
    std::vector<PageNode> nodes;
  };
  Result<void> load(std::size_t level, std::uint64_t number);
  Result<std::string_view> value_of(const PageNode& node);
  Result<bool> visit_below(std::size_t level, std::uint64_t number, const Visit& visit);

  files::File& file_;
  const std::uint32_t page_bytes_;
  const std::uint64_t root_;
  const bool has_checksums_;
  std::vector<Level> levels_;  ///< the root first
  std::string large_value_;
};

}  // namespace flotilla::state

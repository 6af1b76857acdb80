// Reads all pages of a data file without LMDB, and checks all that they say. It knows nothing about what the pairs mean.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/lmdb/data_file.hpp"
#include "engine/lmdb/page.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

/// Gets the tables in the order of their names, and each of them before its pairs. An error ends the walk. If it is `damaged`, the walk
/// adds the number of the page.
class PairVisitor {
 public:
  virtual ~PairVisitor() = default;
  virtual Result<void> table(std::string_view name, TableKind kind, const TreeRecord& tree) = 0;
  virtual Result<void> pair(std::string_view key, std::string_view stored) = 0;
};

struct PageCounts {
  std::uint32_t bytes = 0;  ///< size of a page
  std::uint64_t used = 0;   ///< pages that the transaction reaches, and the meta pages
  std::uint64_t free = 0;   ///< pages that LMDB may reuse
};

/// Walks the transaction of `meta`, whose pages no process may write. Returns `damaged`, with the number of the page, unless
///  - each page is where others point to, has the right kind, and is reached once;
///  - keys are in order, and counts are right;
///  - no page in use is listed as free.
///
/// Needs one bit of memory for each page.
[[nodiscard]] Result<PageCounts> walk_pages(files::File& data_file, const MetaPage& meta, PairVisitor& visitor);

/// Some neighboring pairs of one table. An empty name stands for the list of free pages, which is read whole.
struct Stretch {
  std::string table;
  Bytes from = {};
  std::uint64_t bytes = 0;        ///< it ends at the first key after so many bytes of pages
  std::optional<Bytes> end = {};  ///< that key; nullopt at the end of the table
};
/// Like walk_pages(), but visits only these pairs. Sets `bytes` and `end`.
[[nodiscard]] Result<void> walk_stretch(files::File& data_file, const MetaPage& meta, Stretch& stretch,
                                        PairVisitor& visitor);

}  // namespace flotilla::state

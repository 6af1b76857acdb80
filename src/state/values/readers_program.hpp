// What every read transaction of a database knows about the program, also after the store has closed.
#pragma once

#include <memory>
#include <mutex>

#include "flotilla/detail/catalog_view.hpp"

namespace flotilla::state {

/// Thread: any.
struct ReadersProgram {
  ReadersProgram(const Commands& commands, bool checks)
      : tables(detail::Declarations::of(commands).tables), checks_meanings(checks) {}

  const decltype(detail::Declarations::tables) tables;
  const bool checks_meanings;  ///< reads of a table fail if this program would give its values another meaning
  std::once_flag has_cache;
  std::unique_ptr<detail::StatementCache> cache;  ///< it refers to `tables`
};

}  // namespace flotilla::state

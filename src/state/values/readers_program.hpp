// What every read transaction of a database knows about the program, also after the store has closed.
#pragma once

#include <memory>
#include <mutex>

#include "flotilla/detail/catalog_view.hpp"

namespace flotilla::state {

/// Thread: any.
struct ReadersProgram {
  explicit ReadersProgram(const Commands& commands) : tables(detail::Declarations::of(commands).tables) {}

  const decltype(detail::Declarations::tables) tables;
  std::once_flag has_cache;
  std::unique_ptr<detail::StatementCache> cache;  ///< it refers to `tables`
};

}  // namespace flotilla::state

// The tables, indexes and totals that a statement can name.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "sql/scans/relation.hpp"

namespace flotilla::sql {

struct CatalogueEntry {
  std::string name;
  Relation::Kind kind;
  std::function<Relation(const ReadTxn&)> make;
};

/// With `checks_permissions`, the result omits everything that the caller of the query may not read.
std::vector<CatalogueEntry> catalogue_of(const ReadTxn& txn, bool checks_permissions);

}  // namespace flotilla::sql

// The names that a statement can use.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "sql/relation.hpp"

namespace flotilla::sql {

struct Entry {
  std::string name;
  Relation::Kind kind;
  std::function<Relation(const ReadTxn&)> make;
};

/// With `checks_rights`, it leaves out all that the caller of the query may not read.
std::vector<Entry> catalogue_of(const ReadTxn& txn, bool checks_rights);

}  // namespace flotilla::sql

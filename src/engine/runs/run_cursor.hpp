// Reads a table of sorted runs as if it were a plain table.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/pairs/pairs.hpp"

namespace flotilla::state::runs {

class Entries;

class RunPairs final : public Pairs {
 public:
  /// `added` holds the entries that the running command has put and that are in no run yet. It may be nullptr. Cursors
  /// may outlive this object.
  RunPairs(Pairs& stored, Entries* added) noexcept : stored_(stored), added_(added) {}

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;

 private:
  Pairs& stored_;
  Entries* const added_;
};

}  // namespace flotilla::state::runs

#include "flotilla/model/sequence.hpp"

#include <algorithm>
#include <limits>
#include <stdexcept>

#include <fmt/format.h>

#include "flotilla/detail/open_table.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/selection.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/sequence.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla {
namespace {

std::int64_t last_of_sequence(const Table& sequences, std::string_view name) {
  std::int64_t number = 0;
  const auto row = sequences.get(name);
  if (row && !decode_value(*row, number))
    throw std::runtime_error(fmt::format("the row of the sequence {} is no number", name));
  return number;
}

/// The stored schema knows only registered sequences, so any other would begin again at 1 if it were renamed.
void require_registered(std::string_view name) {
  if (!state::running_rules().needs_registered_sequences || state::running_program().sequences.contains(name)) return;
  throw model::Rejected::without_data(
      Errc::invalid_argument, fmt::format("the sequence {} is not registered: pass it to Commands::add()", name));
}

std::int64_t next_of_sequence(WriteTable sequences, std::string_view name, std::int64_t highest, std::int64_t largest) {
  const std::int64_t used = std::max(last_of_sequence(sequences, name), highest);
  if (used >= largest)
    throw model::Rejected(Errc::command_failed, fmt::format("the sequence {} has no number left", name));
  sequences.put(name, encode_value(used + 1));
  return used + 1;
}

}  // namespace

std::int64_t model::Sequence::last(Reader txn) const {
  return last_of_sequence(txn.table(state::sequences_table), name_);
}

std::int64_t model::Sequence::next(WriteTxn& txn) const {
  using Limits = std::numeric_limits<std::int64_t>;
  const WriteTable sequences = txn.table(state::sequences_table);
  require_registered(name_);
  return next_of_sequence(sequences, name_, Limits::min(), Limits::max());
}

void model::Sequence::skip(WriteTxn& txn, std::int64_t used) const {
  if (used > last(txn)) txn.table(state::sequences_table).put(name_, encode_value(used));
}

std::int64_t detail::OpenTable::take_id(std::string_view sequence, std::int64_t highest, std::int64_t largest) const {
  if (!sequence.empty()) require_registered(sequence);
  const std::string own = state::own_sequence(name_);
  return next_of_sequence(TableAccess::unguarded(TableAccess::beside(rows_, state::sequences_table)),
                          sequence.empty() ? own : sequence, highest, largest);
}

}  // namespace flotilla

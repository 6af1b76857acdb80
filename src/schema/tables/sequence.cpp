#include "flotilla/model/sequence.hpp"

#include <algorithm>
#include <limits>
#include <stdexcept>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_sink.hpp"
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

/// A renamed sequence begins again at 1. If it is not registered, the only sign is that it appears beside another one.
void warn_if_renamed(const Table& sequences, std::string_view name) {
  const auto is_unregistered = [](std::string_view one) {
    return !one.starts_with(state::own_sequence("")) && !state::running_program().sequences.contains(one);
  };
  if (!is_unregistered(name)) return;
  std::vector<std::string_view> others;
  for (const KeyValue pair : sequences.all()) {
    if (is_unregistered(pair.first)) others.push_back(pair.first);
  }
  if (others.empty()) return;
  log_line(*detail::running_command.state->program().log_sink, LogLevel::warning,
           "the sequence {} begins now, and the database also has {}. If it is a new name for one of those, it gives "
           "out their numbers again. Pass each sequence to Commands::add(), so that a rename is refused",
           name, fmt::join(others, ", "));
}

std::int64_t next_of_sequence(WriteTable sequences, std::string_view name, std::int64_t highest, std::int64_t largest) {
  const std::int64_t last = last_of_sequence(sequences, name), used = std::max(last, highest);
  if (last == 0) warn_if_renamed(sequences, name);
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
  return next_of_sequence(txn.table(state::sequences_table), name_, Limits::min(), Limits::max());
}

void model::Sequence::skip(WriteTxn& txn, std::int64_t used) const {
  if (used > last(txn)) txn.table(state::sequences_table).put(name_, encode_value(used));
}

std::int64_t detail::OpenTable::take_id(std::string_view sequence, std::int64_t highest, std::int64_t largest) const {
  const std::string own = state::own_sequence(name_);
  return next_of_sequence(TableAccess::unguarded(TableAccess::beside(rows_, state::sequences_table)),
                          sequence.empty() ? own : sequence, highest, largest);
}

}  // namespace flotilla

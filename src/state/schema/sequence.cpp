#include "flotilla/model/sequence.hpp"

#include <limits>
#include <stdexcept>

#include <fmt/format.h>

#include "flotilla/encoding.hpp"
#include "flotilla/selection.hpp"

namespace flotilla::model {
namespace {

constexpr std::string_view sequences_table = "flotilla:sequences";

}  // namespace

std::int64_t Sequence::last(Reader txn) const {
  std::int64_t number = 0;
  const auto row = txn.table(sequences_table).get(name_);
  if (row && !decode_value(*row, number))
    throw std::runtime_error(fmt::format("the row of the sequence {} is no number", name_));
  return number;
}

std::int64_t Sequence::next(WriteTxn& txn) const {
  const std::int64_t used = last(txn);
  if (used == std::numeric_limits<std::int64_t>::max())
    throw detail::Rejected(Errc::command_failed, fmt::format("the sequence {} has no number left", name_));
  txn.table(sequences_table).put(name_, encode_value(used + 1));
  return used + 1;
}

void Sequence::skip(WriteTxn& txn, std::int64_t used) const {
  if (used > last(txn)) txn.table(sequences_table).put(name_, encode_value(used));
}

}  // namespace flotilla::model

#include <stdexcept>

#include <fmt/format.h>

#include "flotilla/passed.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::detail {

void NarrowedNumber::refuse() const {
  if (!rules_in_force().refuses_narrowed_numbers) return;
  throw std::out_of_range(
      fmt::format("the number {}{} does not fit the type of the key, row or argument it is given for",
                  is_negative ? "-" : "", is_negative ? 0 - bits : bits));
}

Bytes NarrowedNumber::as_argument(Bytes cut) const {
  if (running_command.state == nullptr)
    return is_negative ? encode_value(static_cast<std::int64_t>(bits)) : encode_value(bits);
  refuse();
  return cut;
}

}  // namespace flotilla::detail

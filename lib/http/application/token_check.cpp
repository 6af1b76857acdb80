#include "http/application/token_check.hpp"

#include "flotilla/detail/host.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {

void TokenCheck::exclude_earlier_commands() {
  commands_when_valid_ = detail::commands_of_this_thread();
}

Result<void> TokenCheck::check_here(DB& db, const model::Caller& caller) {
  if (caller.name().empty() || was_ended_by_handler_) return {};
  const Result<ReadTxn> valid = read_as(db, caller, {model::Permission::Kind::nothing});
  if (valid) return exclude_earlier_commands(), Result<void>();
  was_ended_by_handler_ =
      model::is_unknown_token(valid.error()) && detail::commands_of_this_thread() != commands_when_valid_;
  return was_ended_by_handler_ ? Result<void>() : fail(valid.error());
}

Result<void> TokenCheck::check_with_leader(DB& db, const model::Caller& caller) {
  if (caller.name().empty() || was_ended_by_handler_) return {};
  const Result<Index> reached = db.barrier().get();
  return reached ? check_here(db, caller) : fail(reached.error());
}

}  // namespace flotilla::http

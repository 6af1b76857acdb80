#include "flotilla/detail/running_query.hpp"

#include "state/access/token_rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/txn_state.hpp"

namespace flotilla::detail {
namespace {

/// The query was admitted in the same transaction, so its token is valid. A live query depends on that token since then, and the
/// checks of a transaction must not.
model::Rights rights_of_reader(const ReadTxn& txn) {
  const std::string_view caller = txn.caller();
  const UnnoticedReads unnoticed(txn);
  return state::rights_of_caller(txn.table(state::tokens_table), caller);
}

}  // namespace

UnnoticedReads::UnnoticedReads(const ReadTxn& txn) : txn_(ReadTxnState::of(txn)), query_(txn_.query()) {
  txn_.set_query(nullptr);
}

UnnoticedReads::~UnnoticedReads() {
  txn_.set_query(query_);
}

bool RunningQuery::is_over() const {
  QueryScope* const query = ReadTxnState::of(txn_).query();
  return query != nullptr && query->is_over();
}

bool RunningQuery::takes_parts() const {
  const QueryScope* const query = ReadTxnState::of(txn_).query();
  return query != nullptr && query->offer_part;
}

bool RunningQuery::offer_part(std::string_view part) const {
  return ReadTxnState::of(txn_).query()->offer_part(part);
}

Bytes RunningQuery::rights() const {
  return txn_.caller().empty() ? Bytes() : encode_value(rights_of_reader(txn_));
}

Result<void> RunningQuery::may_read(std::string_view table) const {
  if (txn_.caller().empty()) return {};
  return state::permit(txn_.caller(), rights_of_reader(txn_), {model::Permission::Kind::read, table},
                       ReadTxnState::of(txn_).catalog().schema.get());
}

}  // namespace flotilla::detail

// Tells the SQL layer what it needs to know about a read transaction.
#include "flotilla/detail/reading.hpp"

#include "base/assert.hpp"
#include "state/access/token_rows.hpp"
#include "state/txn/database.hpp"
#include "state/values/readers_program.hpp"

namespace flotilla::detail {
namespace {

state::ReadersProgram& readers_program(const ReadTxn& txn) {
  state::ReadersProgram* const program = ReadTxnState::of(txn).database().program();
  FLOTILLA_ASSERT(program != nullptr);
  return *program;
}

/// The query was admitted in the same transaction, so its token is valid. A live query depends on that token since then, and the
/// checks of a transaction must not.
model::Rights rights_of_reader(const ReadTxn& txn) {
  const std::string_view caller = txn.caller();
  const Reading::Unnoticed unnoticed(txn);
  return state::rights_of_caller(txn.table(state::tokens_table), caller);
}

}  // namespace

const decltype(Declarations::tables)& Reading::declared(const ReadTxn& txn) {
  return readers_program(txn).tables;
}

void* Reading::cache(const ReadTxn& txn, std::shared_ptr<void> (*make)()) {
  state::ReadersProgram& program = readers_program(txn);
  std::call_once(program.has_cache, [&] { program.cache = make(); });
  return program.cache.get();
}

Reading::Version Reading::version(const ReadTxn& txn) {
  const state::Catalog& catalog = ReadTxnState::of(txn).catalog();
  return {catalog.schema ? catalog.schema->revision() : 0, catalog.size()};
}

std::vector<std::string> Reading::plain_tables(const ReadTxn& txn) {
  const state::Catalog& catalog = ReadTxnState::of(txn).catalog();
  std::vector<std::string> names;
  for (const auto& [name, entry] : catalog) {
    if (!catalog.schema || catalog.schema->owner_of(name) == nullptr) names.push_back(name);
  }
  return names;
}

bool Reading::may_be_dropped(const ReadTxn& txn, std::string_view table) {
  const state::StoredSchema* const schema = ReadTxnState::of(txn).catalog().schema.get();
  if (schema == nullptr) return false;
  if (const state::KnownTable* const known = schema->find(table))
    return known->stored.phase == state::StoredTable::Phase::dropped;
  return schema->find(table.substr(0, table.rfind('.'))) != nullptr;
}

Result<void> Reading::check_name(const ReadTxn& txn, std::string_view table) {
  const state::StoredSchema* const schema = ReadTxnState::of(txn).catalog().schema.get();
  const std::string* const moved = schema == nullptr ? nullptr : schema->moved_to(table);
  // A program may have declared the name again, and may have written to it before its migration.
  if (moved == nullptr || !txn.table(table).empty()) return {};
  return fail(Errc::invalid_argument, state::moved_text(table, *moved));
}

Reading::Unnoticed::Unnoticed(const ReadTxn& txn) : txn_(ReadTxnState::of(txn)), query_(txn_.query()) {
  txn_.set_query(nullptr);
}

Reading::Unnoticed::~Unnoticed() {
  txn_.set_query(query_);
}

bool Reading::is_over(const ReadTxn& txn) {
  QueryScope* const query = ReadTxnState::of(txn).query();
  return query != nullptr && query->is_over();
}

bool Reading::takes_parts(const ReadTxn& txn) {
  const QueryScope* const query = ReadTxnState::of(txn).query();
  return query != nullptr && query->offer_part;
}

bool Reading::offer_part(const ReadTxn& txn, std::string_view part) {
  return ReadTxnState::of(txn).query()->offer_part(part);
}

Bytes Reading::rights(const ReadTxn& txn) {
  return txn.caller().empty() ? Bytes() : encode_value(rights_of_reader(txn));
}

Result<void> Reading::may_read(const ReadTxn& txn, std::string_view table) {
  if (txn.caller().empty()) return {};
  return state::permit(txn.caller(), rights_of_reader(txn), {model::Permission::Kind::read, table},
                       ReadTxnState::of(txn).catalog().schema.get());
}

}  // namespace flotilla::detail

#include "flotilla/detail/catalog_view.hpp"

#include "base/assert.hpp"
#include "state/txn/database.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/readers_program.hpp"

namespace flotilla::detail {
namespace {

state::ReadersProgram& readers_program(const ReadTxn& txn) {
  state::ReadersProgram* const program = ReadTxnState::of(txn).database().program();
  FLOTILLA_ASSERT(program != nullptr);
  return *program;
}

}  // namespace

const decltype(Declarations::tables)& CatalogView::declared() const {
  return readers_program(txn_).tables;
}

StatementCache& CatalogView::cache(std::unique_ptr<StatementCache> (*make)()) const {
  state::ReadersProgram& program = readers_program(txn_);
  std::call_once(program.has_cache, [&] { program.cache = make(); });
  return *program.cache;
}

CatalogView::Version CatalogView::version() const {
  const state::Catalog& catalog = ReadTxnState::of(txn_).catalog();
  return {catalog.schema ? catalog.schema->revision() : 0, catalog.size()};
}

std::vector<std::string> CatalogView::plain_tables() const {
  const state::Catalog& catalog = ReadTxnState::of(txn_).catalog();
  std::vector<std::string> names;
  for (const auto& [name, entry] : catalog) {
    if (!catalog.schema || catalog.schema->owner_of(name) == nullptr) names.push_back(name);
  }
  return names;
}

bool CatalogView::may_be_dropped(std::string_view table) const {
  const state::StoredSchema* const schema = ReadTxnState::of(txn_).catalog().schema.get();
  if (schema == nullptr) return false;
  if (const state::KnownTable* const known = schema->find(table))
    return known->stored.phase == state::StoredTable::Phase::dropped;
  return schema->find(table.substr(0, table.rfind('.'))) != nullptr;
}

Result<void> CatalogView::check_name(std::string_view table) const {
  const state::StoredSchema* const schema = ReadTxnState::of(txn_).catalog().schema.get();
  const std::string* const moved = schema == nullptr ? nullptr : schema->moved_to(table);
  // A program may have declared the name again, and may have written to it before its migration.
  if (moved == nullptr || !txn_.table(table).empty()) return {};
  return fail(Errc::invalid_argument, state::moved_text(table, *moved));
}

}  // namespace flotilla::detail

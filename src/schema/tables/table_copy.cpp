#include "schema/tables/table_copy.hpp"

#include <functional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "commands/declarations.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/unique_claims.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

WriteTable writable_beside(const Table& table, std::string_view name) {
  return detail::TableAccess::unguarded(detail::TableAccess::beside(table, name));
}

}  // namespace

TableCopy::TableCopy(const Table& rows, std::string_view to)
    : rows_(rows), declared_(*find_table(running_program(), to)), known_(*running_schema()->find(to)) {}

void TableCopy::write(std::string_view old_key, std::optional<std::string_view> row) const {
  const auto& new_key = declared_.was.value().new_key;
  const Bytes key = new_key ? new_key(old_key) : Bytes(old_key);
  if (!detail::key_fits(key))
    throw model::Rejected(Errc::invalid_argument, fmt::format("a key of {} has {} bytes", declared_.name, key.size()));
  WriteTable copy = writable_beside(rows_, declared_.name);
  const auto pairs_of = [&](std::optional<std::string_view> one) {
    std::vector<std::pair<std::size_t, std::pair<Bytes, Bytes>>> pairs;
    for (std::size_t at = 0; one && at < known_.stored.indexes.size(); ++at) {
      const StoredIndex& index = known_.stored.indexes[at];
      if (index.phase != StoredIndex::Phase::ready) continue;
      for (auto& pair : index_pairs(*find_index(declared_, index.name), key, *one))
        pairs.emplace_back(at, std::move(pair));
    }
    return pairs;
  };
  const auto before = pairs_of(copy.get(key)), after = pairs_of(row);
  const auto index_at = [this](std::size_t at) { return writable_beside(rows_, known_.index_tables[at]); };
  const auto text_of = [this](std::string_view one) { return key_text(known_.stored.key_type, one); };
  // UniqueClaims may call this after this object has gone, so it keeps a copy.
  const auto require_free = [self = *this](std::size_t at, KeyValue pair) {
    const StoredTable& stored = self.known_.stored;
    const auto other = writable_beside(self.rows_, self.known_.index_tables[at]).get(pair.first);
    if (!other || *other == pair.second) return;
    throw duplicate_error(self.declared_.name, stored.indexes[at].name, key_text(stored.key_type, pair.second),
                          key_text(stored.key_type, *other));
  };
  UniqueClaims* const claims = UniqueClaims::current();
  for (const auto& [at, pair] : after) {
    const StoredIndex& index = known_.stored.indexes[at];
    if (pair.first.size() > key_bytes_max)
      throw long_entry_error(declared_.name, index.name, text_of(key), pair.first.size());
    if (index.is_unique && claims == nullptr) require_free(at, pair);
  }
  for (const StoredRule& total : known_.stored.rules()) {
    if (total.phase != StoredRule::Phase::ready) continue;
    const auto rule_keys_in = [&](std::optional<std::string_view> one) {
      return one ? rule_keys_of(*find_rule(declared_, total.name), key, *one) : std::vector<Bytes>();
    };
    change_total(writable_beside(rows_, index_table(declared_.name, total.name)), total, key,
                 rule_keys_in(copy.get(key)), rule_keys_in(row));
  }
  row ? void(copy.put(key, *row)) : void(copy.remove(key));
  if (before == after) return;
  for (const auto& [at, pair] : before) index_at(at).remove(pair.first);
  for (const auto& [at, pair] : after) {
    if (claims != nullptr && known_.stored.indexes[at].is_unique) {
      claims->add(index_at(at), pair, std::bind_front(require_free, at, pair));
    } else {
      index_at(at).put(pair.first, pair.second);
    }
  }
}

void TableCopy::clear() const {
  writable_beside(rows_, declared_.name).clear();
  for (const std::string& index : known_.index_tables) writable_beside(rows_, index).clear();
  for (const std::string& total : known_.rule_tables) writable_beside(rows_, total).clear();
}

}  // namespace flotilla::state

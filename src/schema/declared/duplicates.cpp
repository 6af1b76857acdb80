#include "schema/declared/duplicates.hpp"

#include <stdexcept>

#include "flotilla/detail/sha.hpp"
#include "flotilla/encoding.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

using detail::TableAccess;

/// A name, an index key and a row key together may be longer than a key can be, so hashes stand for them.
Bytes short_hash(std::string_view bytes) {
  constexpr std::size_t hash_bytes = 16;
  return detail::sha256(bytes).substr(0, hash_bytes);
}

}  // namespace

Duplicates::Duplicates(const Table& beside, std::string_view index)
    : table_(TableAccess::beside(beside, duplicates_table)), prefix_(prefix_of(index)) {}

bool Duplicates::make_room(WriteTxn& txn) {
  if (running_schema()->find(duplicates_table) != nullptr) return true;
  const WriteTable table = table_for_step(txn, duplicates_table);
  const bool has_name = table.exists() || detail::running_command.state->catalog().size() < tables_max;
  if (!has_name || table.kind() != TableKind::plain || !table.empty() || !TableAccess::create(table)) return false;
  // A table in the phase `dropped` is not listed while it is empty.
  store_table(std::string(duplicates_table), {.phase = StoredTable::Phase::dropped});
  return true;
}

Bytes Duplicates::prefix_of(std::string_view index) {
  return short_hash(index);
}

std::pair<Bytes, Bytes> Duplicates::entry_of(std::string_view value) {
  std::pair<Bytes, Bytes> entry;
  if (!decode_value(value, entry)) throw std::runtime_error("an entry of flotilla:duplicates is malformed");
  return entry;
}

Bytes Duplicates::start_of(std::string_view key) const {
  return prefix_ + short_hash(key);
}

Bytes Duplicates::key_of(KeyValue entry) const {
  return start_of(entry.first) + short_hash(entry.second);
}

bool Duplicates::contains(KeyValue entry) const {
  return table_.contains(key_of(entry));
}

void Duplicates::add(KeyValue entry) const {
  TableAccess::unguarded(table_).put(key_of(entry), encode_value(entry));
}

bool Duplicates::remove(KeyValue entry) const {
  return contains(entry) && TableAccess::unguarded(table_).remove(key_of(entry));
}

void Duplicates::fill(WriteTable index, std::string_view key) const {
  for (const KeyValue pair : table_.prefix(start_of(key))) {
    const auto entry = entry_of(pair.second);
    index.put(entry.first, entry.second);
    remove(entry);
    return;
  }
}

void Duplicates::clear() const {
  for (const KeyValue pair : all()) TableAccess::unguarded(table_).remove(pair.first);
}

}  // namespace flotilla::state

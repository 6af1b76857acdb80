#include "state/values/stored_schema.hpp"

#include <algorithm>
#include <utility>

#include "base/codec.hpp"
#include "base/declarations.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::state {

const StoredIndex* StoredTable::index(std::string_view name) const {
  const auto at = std::ranges::find(indexes, name, &StoredIndex::name);
  return at == indexes.end() ? nullptr : &*at;
}

bool StoredTable::covers(const StoredIndex& index, std::string_view key) const {
  if (index.phase != StoredIndex::Phase::building) return index.phase == StoredIndex::Phase::ready;
  return step && key < step->next;
}

bool StoredTable::offers(std::string_view name) const {
  if (phase != Phase::recorded) return false;
  const StoredIndex* const found = index(name);
  return found != nullptr ? found->phase == StoredIndex::Phase::ready : std::ranges::count(layouts, name) > 0;
}

bool StoredTable::is_like(const StoredTable& other) const {
  StoredTable same = other;
  same.step = step;
  return *this == same;
}

std::string encode(const StoredTable& table) {
  return encode_value(table);
}

std::optional<StoredTable> decode_stored_table(std::string_view bytes) {
  StoredTable table;
  if (!decode_value(bytes, table) || table.phase > StoredTable::Phase::dropped) return std::nullopt;
  return table;
}

KnownTable::KnownTable(std::string_view name, StoredTable table) : stored(std::move(table)) {
  for (const StoredIndex& index : stored.indexes) index_tables.push_back(index_table(name, index.name));
}

const KnownTable* StoredSchema::find(std::string_view name) const {
  const auto at = tables_.find(name);
  return at == tables_.end() ? nullptr : at->second.get();
}

const std::string* StoredSchema::owner_of(std::string_view name) const {
  const auto at = owners_.find(name);
  return at == owners_.end() ? nullptr : &at->second;
}

void StoredSchema::set(const std::string& name, StoredTable table) {
  auto known = std::make_shared<const KnownTable>(name, std::move(table));
  const KnownTable* const before = find(name);
  if (before != nullptr && before->stored.is_like(known->stored)) known->accepted = before->accepted.load();
  std::erase_if(owners_, [&](const auto& owned) { return owned.second == name; });
  if (known->stored.is_guarded()) owners_.emplace(name, name);
  for (const std::string& index : known->index_tables) owners_.emplace(index, name);
  tables_.insert_or_assign(name, std::move(known));
}

std::pair<Bytes, Bytes> index_entry(bool is_unique, Bytes index_key, std::string_view row_key) {
  if (is_unique) return {std::move(index_key), Bytes(row_key)};
  Bytes length;
  Encoder(length).u16(static_cast<std::uint16_t>(row_key.size()));
  return {std::move(index_key.append(row_key)), std::move(length)};
}

std::string_view row_key_of_entry(bool is_unique, std::string_view key, std::string_view value) {
  if (is_unique) return value;
  const std::size_t length = Decoder(value).u16();
  return length <= key.size() ? key.substr(key.size() - length) : std::string_view();
}

}  // namespace flotilla::state

#include "engine/runs/entries.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "engine/runs/radix_sort.hpp"

namespace flotilla::state::runs {

[[gnu::flatten]] void Entries::add(std::string_view key, std::string_view value) {
  auto* const at = static_cast<char*>(bytes_.allocate(key.size() + value.size(), 1));
  value.copy(at + key.copy(at, key.size()), value.size());
  entries_.emplace_back(std::string_view(at, key.size()), value.size());
}

bool Entries::remove(std::string_view key, std::optional<std::string_view> value) {
  const auto at = by_key().find(key);
  if (at == positions_.end() || (value && entries_[at->second].value() != *value)) return false;
  entries_[at->second] = {};
  positions_.erase(at);
  ++removed_;
  FLOTILLA_ASSERT(removed_ <= entries_.size());
  return true;
}

void Entries::clear() {
  entries_.clear();
  positions_.clear();
  removed_ = positioned_ = 0;
}

const Entries::Positions& Entries::by_key() {
  for (; positioned_ < entries_.size(); ++positioned_) positions_.emplace(entries_[positioned_].key(), positioned_);
  return positions_;
}

std::span<const Entry> Entries::sorted() {
  if (std::exchange(removed_, 0) > 0) std::erase_if(entries_, [](const Entry& entry) { return entry.key().empty(); });
  positions_.clear();
  positioned_ = 0;
  radix_sort(entries_);
  return entries_;
}

}  // namespace flotilla::state::runs

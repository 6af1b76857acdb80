#include "redis/keyspace/elements.hpp"

#include <xxhash.h>

#include <algorithm>
#include <limits>

#include "flotilla/detail/sha.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

constexpr std::size_t small_bytes_max = 1024;
constexpr std::size_t hash_bytes = 6;
constexpr std::size_t before_first = std::numeric_limits<std::size_t>::max();

void append_part(std::string& out, std::string_view bytes) {
  const auto size = static_cast<unsigned>(bytes.size());
  out += static_cast<char>(size >> 8);
  out += static_cast<char>(size);
  out += bytes;
}

std::string_view take_part(std::string_view& in) {
  if (in.size() < 2) throw_malformed();
  const std::size_t size = static_cast<unsigned char>(in[0]) * 256u + static_cast<unsigned char>(in[1]);
  if (in.size() - 2 < size) throw_malformed();
  const std::string_view part = in.substr(2, size);
  in.remove_prefix(2 + size);
  return part;
}

std::string shortened(std::string_view text) {
  if (text.size() <= short_text_max) return std::string(text);
  return std::string(text.substr(0, prefix_bytes)) + detail::sha256(text);
}

/// Only shortened texts have exactly this size.
bool is_short(std::string_view name) {
  return name.size() <= short_text_max;
}

Events events_of(Type type) {
  switch (type) {
    case Type::string: return Events::string;
    case Type::list: return Events::list;
    case Type::set: return Events::set;
    case Type::sorted_set: return Events::sorted_set;
    case Type::hash: return Events::hash;
    case Type::stream: return Events::stream;
  }
  throw_malformed();
}

}  // namespace

bool Elements::Walk::valid() const {
  if (small_ != nullptr) return at_ < small_->size();
  return cursor_->valid() && cursor_->key().starts_with(id_);
}
std::string_view Elements::Walk::name() const {
  if (!valid()) throw_malformed();  // the row claims more elements than it has
  return small_ != nullptr ? (*small_)[at_].first : cursor_->key().substr(8);
}
std::string_view Elements::Walk::value() const {
  if (!valid()) throw_malformed();
  return small_ != nullptr ? (*small_)[at_].second : cursor_->value();
}
void Elements::Walk::next() {
  small_ != nullptr ? void(++at_) : void(cursor_->next());
  charge();
}
void Elements::Walk::previous() {
  small_ != nullptr ? void(--at_) : void(cursor_->previous());
  charge();
}
void Elements::Walk::charge() const {
  space_->spend(small_ != nullptr || !valid() ? 0 : cursor_->key().size() + cursor_->value().size());
}

Elements::Elements(Space& space, std::string_view key, Type type, const std::optional<Row>& row)
    : space_(&space), key_(key), type_(type) {
  if (!row) return;
  expires_ = row->expires;
  large_ = row->large;
  std::string_view payload = row->payload;
  if (large_) {
    id_ = payload.substr(0, 8);
    size_ = unsortable(payload.substr(8));
  } else {
    bytes_ = payload.size();
    while (!payload.empty()) {
      const std::string_view name = take_part(payload);
      small_.emplace_back(name, take_part(payload));
    }
    space.spend(64 * small_.size());
  }
  // An empty collection has no row, and each member of a sorted set has two elements.
  if (empty() || (type == Type::sorted_set && size() % 2 != 0)) throw_malformed();
}

Elements Elements::replace(Space& space, std::string_view key, Type type) {
  Elements elements(space, key, type, std::nullopt);
  elements.replaces_ = elements.changed_ = true;
  return elements;
}

Elements::Pairs::const_iterator Elements::place_of(std::string_view name) const {
  return std::lower_bound(small_.begin(), small_.end(), name,
                          [](const auto& pair, std::string_view wanted) { return pair.first < wanted; });
}

std::optional<std::string_view> Elements::get(std::string_view name) const {
  const auto stored = large_ ? space_->elements().get(id_ + std::string(name)) : std::nullopt;
  space_->spend(stored ? stored->size() : 0);
  if (large_) return stored;
  const auto at = place_of(name);
  return at != small_.end() && at->first == name ? std::optional(at->second) : std::nullopt;
}

bool Elements::put(std::string_view name, std::string_view value) {
  changed_ = true;
  if (!large_ && bytes_ + name.size() + value.size() + 4 > small_bytes_max) enlarge();
  if (large_) {
    const std::string row = id_ + std::string(name);
    const bool added = space_->writable_elements().insert(row, value);
    if (!added) space_->writable_elements().put(row, value);
    space_->count_new_elements(added ? 1 : 0);
    size_ += added ? 1 : 0;
    return added;
  }
  const auto at = small_.begin() + (place_of(name) - small_.cbegin());
  if (at != small_.end() && at->first == name) {
    bytes_ = bytes_ + value.size() - at->second.size();
    at->second = keep(value);
    return false;
  }
  bytes_ += name.size() + value.size() + 4;
  const std::string_view kept = keep(name);
  small_.emplace(at, kept, keep(value));
  return true;
}

bool Elements::remove(std::string_view name) {
  if (large_) {
    if (!space_->writable_elements().remove(id_ + std::string(name))) return false;
    --size_;
    return changed_ = true;
  }
  const auto at = place_of(name);
  if (at == small_.end() || at->first != name) return false;
  bytes_ -= at->first.size() + at->second.size() + 4;
  small_.erase(at);
  return changed_ = true;
}

void Elements::enlarge() {
  large_ = true;
  id_ = sortable(space_->new_id());
  size_ = small_.size();
  space_->count_new_elements(size_);
  for (const auto& [name, value] : small_) space_->writable_elements().put(id_ + std::string(name), value);
  small_.clear();
}

Elements::Walk Elements::seek(std::string_view name) const {
  if (!large_) return {*space_, small_, static_cast<std::size_t>(place_of(name) - small_.begin())};
  Cursor cursor = space_->elements().cursor();
  cursor.seek(id_ + std::string(name));
  return {*space_, std::move(cursor), id_};
}

Elements::Walk Elements::before(std::string_view name) const {
  if (!large_) {
    const auto after = static_cast<std::size_t>(place_of(name) - small_.begin());
    return {*space_, small_, after == 0 ? before_first : after - 1};
  }
  Cursor cursor = space_->elements().cursor();
  cursor.seek(id_ + std::string(name)) ? cursor.previous() : cursor.last();
  return {*space_, std::move(cursor), id_};
}

void Elements::save(std::string_view event) {
  if (!changed_) return;
  changed_ = false;
  if (empty()) {
    if (!replaces_) space_->notify(events_of(type_), event, key_);
    space_->remove(key_, "del");
    return;
  }
  std::string payload;
  if (large_) {
    payload = id_ + sortable(size_);
  } else {
    payload.reserve(bytes_);
    for (const auto& [name, value] : small_) {
      append_part(payload, name);
      append_part(payload, value);
    }
  }
  space_->put(key_, type_, payload, expires_, large_);
  space_->notify(events_of(type_), event, key_);
}

std::string name_from(std::uint64_t hash) {
  return sortable(hash << 16).substr(0, hash_bytes);
}

std::string hashed_name(std::string_view text) {
  return name_from(XXH3_64bits(text.data(), text.size()) >> 16) + shortened(text);
}

std::string sorted_name(std::string_view text) {
  return shortened(text);
}

std::string with_text(std::string_view text, std::string_view value) {
  if (text.size() <= short_text_max) return std::string(value);
  return sortable(std::uint64_t{text.size()}).append(text).append(value);
}

std::string_view text_of_sorted(std::string_view name, std::string_view value) {
  return is_short(name) ? name : value.substr(8, unsortable(value));
}

std::string_view text_of_hashed(std::string_view name, std::string_view value) {
  return text_of_sorted(name.substr(hash_bytes), value);
}

std::string_view value_of_hashed(std::string_view name, std::string_view value) {
  return is_short(name.substr(hash_bytes)) ? value : value.substr(8 + unsortable(value));
}

std::uint64_t hash_of(std::string_view name) {
  return unsortable(std::string(name.substr(0, hash_bytes)).append(2, '\0')) >> 16;
}

}  // namespace flotilla::redis

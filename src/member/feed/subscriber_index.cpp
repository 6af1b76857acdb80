#include "member/feed/subscriber_index.hpp"

#include <bit>
#include <cstdint>
#include <utility>

namespace flotilla::member {
namespace {

constexpr std::hash<std::string_view> hash_of;
constexpr std::size_t cache_line_bytes = 64;

}  // namespace

std::size_t SubscriberIndex::Table::place_of(std::string_view prefix) const {
  const std::size_t hash = hash_of(prefix);
  for (std::size_t next = hash;; ++next) {
    const std::size_t at = next & (slots.size() - 1);
    if (slots[at].first == nullptr || (slots[at].hash == hash && slots[at].first->wanted.prefix == prefix)) return at;
  }
}

void SubscriberIndex::Table::place(Subscriber& subscriber) {
  Slot& slot = slots[place_of(subscriber.wanted.prefix)];
  slot.hash = hash_of(subscriber.wanted.prefix);
  subscriber.next_with_prefix = std::exchange(slot.first, &subscriber);
}

void SubscriberIndex::add(Subscriber& subscriber) {
  const Subscribe& wanted = subscriber.wanted;
  if (!wanted.ranges.empty() || !wanted.topics.empty()) {
    std::set<std::string> names(wanted.topics.begin(), wanted.topics.end());
    names.insert({wanted.table, wanted.topic});
    for (const model::KeyRange& range : wanted.ranges) names.insert(range.table);
    for (const std::string& name : names) with_lists_[name].push_back(&subscriber);
    return;
  }
  if (selects_everything(wanted)) of_everything_.push_back(&subscriber);
  if (!wanted.topic.empty()) by_topic_[wanted.topic].push_back(&subscriber);
  if (wanted.table.empty()) return;
  Table& table = by_table_[wanted.table];
  if (const std::size_t needed = 2 * (table.subscribers.size() + 1); table.slots.size() < needed) {
    table.slots = std::vector<Slot>(std::bit_ceil(needed));
    for (Subscriber* const earlier : table.subscribers) table.place(*earlier);
  }
  table.subscribers.push_back(&subscriber);
  table.place(subscriber);
  table.prefix_sizes.insert(wanted.prefix.size());
}

void SubscriberIndex::prefetch(const Event& event) const {
  const auto at = by_table_.find(event.table);
  if (at == by_table_.end()) return;
  const Table& table = at->second;
  for (const std::size_t size : table.prefix_sizes) {
    if (size > event.key.size()) break;
    // Collisions are ignored, because checking for one would wait for memory.
    const Slot& slot = table.slots[hash_of(event.key.substr(0, size)) & (table.slots.size() - 1)];
    const auto address = reinterpret_cast<std::uintptr_t>(slot.first);
    for (std::size_t offset = 0; offset < sizeof(Subscriber); offset += cache_line_bytes) {
      __builtin_prefetch(reinterpret_cast<const void*>(address + offset));  // harmless for an empty slot
    }
  }
}

}  // namespace flotilla::member

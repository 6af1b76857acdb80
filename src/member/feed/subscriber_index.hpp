// Finds the subscribers that a change concerns.
//
// Under load, most of that time is spent waiting for memory, because commands push the subscribers out of the processor's
// cache. So the hash table is flat, and prefetch() can load the subscribers of many changes at the same time.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/feed.hpp"
#include "member/feed/selected.hpp"
#include "member/feed/subscriber.hpp"

namespace flotilla::member {

/// Thread: feed.
class SubscriberIndex {
 public:
  using Subscriber = detail::Subscriber;

  /// Requires: `subscriber` outlives this index.
  void add(Subscriber& subscriber);
  /// Makes a later find() faster.
  void prefetch(const Event& event) const;
  /// Calls `found` once for each subscriber that wants this change or message.
  template <class F>
  void find(const Event& event, F&& found) const {
    const auto all = [&](const Subscribers& subscribers) {
      for (Subscriber* const subscriber : subscribers) found(*subscriber);
    };
    all(of_everything_);
    if (const auto named = with_lists_.find(event.table); named != with_lists_.end()) {
      for (Subscriber* const subscriber : named->second) {
        if (concerns(subscriber->wanted, event)) found(*subscriber);
      }
    }
    if (event.operation == Write::Operation::notify) {
      if (const auto topic = by_topic_.find(event.table); topic != by_topic_.end()) all(topic->second);
      return;
    }
    const auto at = by_table_.find(event.table);
    if (at == by_table_.end()) return;
    const Table& table = at->second;
    if (event.operation == Write::Operation::clear) return all(table.subscribers);
    for (const std::size_t size : table.prefix_sizes) {
      if (size > event.key.size()) break;
      const Slot& slot = table.slots[table.place_of(event.key.substr(0, size))];
      for (Subscriber* one = slot.first; one != nullptr; one = one->next_with_prefix) found(*one);
    }
  }

 private:
  using Subscribers = std::vector<Subscriber*>;
  struct Slot {
    std::size_t hash = 0;
    Subscriber* first = nullptr;  ///< of those with the same prefix
  };
  struct Table {
    /// Returns the slot of this prefix, or else the empty slot that it would get.
    std::size_t place_of(std::string_view prefix) const;
    void place(Subscriber& subscriber);

    Subscribers subscribers;
    std::set<std::size_t> prefix_sizes;
    std::vector<Slot> slots;  ///< a power of two, and at most half of them are used
  };

  std::map<std::string, Table, std::less<>> by_table_;
  std::map<std::string, Subscribers, std::less<>> by_topic_;
  Subscribers of_everything_;
  /// Those with ranges or several topics are only here, once under the name of each of their tables and topics.
  std::map<std::string, Subscribers, std::less<>> with_lists_;
};

}  // namespace flotilla::member

// What a Subscribe selects.
#pragma once

#include <algorithm>

#include "flotilla/feed.hpp"

namespace flotilla::member {

inline bool selects_everything(const Subscribe& wanted) {
  return wanted.table.empty() && wanted.topic.empty() && wanted.ranges.empty() && wanted.topics.empty();
}

inline bool is_timer(const Event& event) {
  return event.operation == Write::Operation::schedule || event.operation == Write::Operation::cancel;
}

inline bool concerns(const Subscribe& wanted, const Event& event) {
  if (is_timer(event)) return false;
  if (selects_everything(wanted)) return true;
  if (event.operation == Write::Operation::notify)
    return (!wanted.topic.empty() && event.table == wanted.topic) || std::ranges::contains(wanted.topics, event.table);
  const bool is_clear = event.operation == Write::Operation::clear;
  if (event.table == wanted.table && (is_clear || event.key.starts_with(wanted.prefix))) return true;
  return std::ranges::any_of(wanted.ranges, [&](const model::KeyRange& range) {
    return range.table == event.table && (is_clear || range.contains(event.key));
  });
}

}  // namespace flotilla::member

// Lists: the elements are named after their positions, which have no gaps.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {

enum class End { left, right };

inline std::string_view push_event(End end) {
  return end == End::left ? "lpush" : "rpush";
}
inline std::string_view pop_event(End end) {
  return end == End::left ? "lpop" : "rpop";
}

class List {
 public:
  explicit List(Elements elements) : elements_(std::move(elements)) {}
  List(const Call& call, std::string_view key) : elements_(call.open(key, Type::list)) {}

  std::uint64_t size() const { return elements_.size(); }
  bool empty() const { return elements_.empty(); }
  /// Requires: index < size().
  std::string_view operator[](std::uint64_t index) const { return at(begin() + index); }
  Elements::Walk walk(std::uint64_t index) const { return elements_.seek(sortable(begin() + index)); }

  void set(std::uint64_t index, std::string_view value) { elements_.put(sortable(begin() + index), value); }
  void push(End end, std::string_view value);
  /// Requires: !empty(). The view is valid until the command returns.
  std::string_view pop(End end);
  void insert(std::uint64_t index, std::string_view value);
  /// `indexes` are sorted.
  void remove(const std::vector<std::uint64_t>& indexes);
  void save(std::string_view event) { elements_.save(event); }

 private:
  std::uint64_t begin() const;
  std::string_view at(std::uint64_t position) const;
  /// Moves `count` elements from `from` on by one place.
  void shift(std::uint64_t from, std::uint64_t count, bool up);

  Elements elements_;
  mutable std::optional<std::uint64_t> begin_;  ///< kept, because each search for it is charged with the first value
};

}  // namespace flotilla::redis

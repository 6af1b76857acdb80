// Merges the ranges of several groups of an index into one, for by_any(). It is a k-way merge with a heap, ordered by
// what follows the prefix of each group.
#include "flotilla/detail/merged.hpp"

#include <algorithm>
#include <optional>
#include <tuple>
#include <vector>

#include <fmt/format.h>

#include "flotilla/selection.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::detail {

struct MergeState {
  struct Group {
    Bytes prefix;
    Range range;

    KeyValue without_prefix(const KeyValue& pair) const { return {pair.first.substr(prefix.size()), pair.second}; }
  };
  /// The position of an iterator in one group.
  struct Head {
    KeyValue pair;
    const Group* group;
    Range::Iterator at;
  };

  Table index;
  std::string_view table;
  std::string_view name;
  bool is_backward = false;
  std::vector<Group> groups = {};
  // Only for an iterator:
  std::vector<Head> heads = {};  ///< a heap
  std::uint64_t writes_seen = 0;

  bool precedes(const KeyValue& one, const KeyValue& other) const { return is_backward ? other < one : one < other; }
  auto heap_order() const {
    return [this](const Head& one, const Head& other) { return precedes(other.pair, one.pair); };
  }
  /// Identifies the index and the direction, so that a cursor of another selection is refused.
  std::uint32_t listing() const {
    return static_cast<std::uint32_t>(hash_of_name(name, hash_of_name(table, is_backward ? 1 : 0)) >> 32);
  }
  std::uint64_t writes() const {
    const WriteTxnState* const command = TableAccess::command_of(index);
    return command == nullptr ? 0 : command->written();
  }

  void narrow(void (*bound)(Range&, const KeyStart&), const KeyStart& start) {
    for (Group& group : groups) bound(group.range, {group.prefix + start.bytes, start.is_whole});
  }
  void continue_at(const KeyValue& place) {
    for (Group& group : groups) {
      const Bytes key = group.prefix + Bytes(place.first);
      group.range = Ranges::copy(group.range);
      Ranges::continue_at(group.range, key);
      // In a unique index, the groups may have this key for different rows.
      if (const auto value = index.get(key); value && precedes({place.first, *value}, place))
        (is_backward ? Ranges::below : Ranges::above)(group.range, {key, true});
    }
  }
  void start() {
    heads.clear();
    for (Group& group : groups) push(group, group.range.begin());
    writes_seen = writes();
  }
  void push(const Group& group, Range::Iterator at) {
    if (at == Range::end()) return;
    heads.push_back({group.without_prefix(*at), &group, at});
    std::ranges::push_heap(heads, heap_order());
  }
  void step() {
    const KeyValue last = heads.front().pair;
    if (writes() != writes_seen) {  // the pairs that wait in the heap may be gone
      continue_at(last);
      start();
    }
    // A row may be in several groups, and is returned only once.
    while (!heads.empty() && heads.front().pair == last) {
      std::ranges::pop_heap(heads, heap_order());
      Head head = heads.back();
      heads.pop_back();
      push(*head.group, ++head.at);
    }
  }
};

void release(MergeState* state) noexcept {
  delete state;
}

MergedRange::MergedRange(const Table& index, std::string_view table, std::string_view name)
    : state_(new MergeState{index, table, name}) {}

void MergedRange::add_group(std::string_view prefix) {
  state_->groups.push_back({Bytes(prefix), state_->index.prefix(prefix)});
}

MergedRange::Iterator MergedRange::begin() const {
  return Iterator(copy(*this));
}

MergedRange MergedRange::copy(const MergedRange& range) {
  const MergeState& old = *range.state_;
  MergedRange same(old.index, old.table, old.name);
  same.state_->is_backward = old.is_backward;
  for (const auto& group : old.groups) same.state_->groups.push_back({group.prefix, Ranges::copy(group.range)});
  return same;
}

void MergedRange::reverse(MergedRange& range) {
  range.state_->is_backward = !range.state_->is_backward;
  for (auto& group : range.state_->groups) Ranges::reverse(group.range);
}

void MergedRange::from(MergedRange& range, const KeyStart& start) {
  range.state_->narrow(Ranges::from, start);
}

void MergedRange::above(MergedRange& range, const KeyStart& start) {
  range.state_->narrow(Ranges::above, start);
}

void MergedRange::below(MergedRange& range, const KeyStart& start) {
  range.state_->narrow(Ranges::below, start);
}

void MergedRange::through(MergedRange& range, const KeyStart& start) {
  range.state_->narrow(Ranges::through, start);
}

Bytes MergedRange::place_of(const MergedRange& range, const KeyValue& pair) {
  return encode_key(std::tuple(range.state_->listing(), pair.second, pair.first));
}

void MergedRange::continue_at(MergedRange& range, std::string_view place) {
  MergeState& merge = *range.state_;
  std::tuple<std::uint32_t, Bytes, Bytes> parts;
  if (!decode_key(place, parts) || std::get<0>(parts) != merge.listing()) {
    throw model::Rejected::without_data(
        Errc::invalid_argument,
        fmt::format("this cursor is not one of by_any() on {}.{} in this direction. Begin again with the first page",
                    merge.table, merge.name));
  }
  merge.continue_at({std::get<2>(parts), std::get<1>(parts)});
}

std::size_t MergedRange::count(const MergedRange& range) {
  std::size_t pairs = 0;
  for (Iterator at = range.begin(); at != end(); ++at) ++pairs;
  return pairs;
}

MergedRange::Iterator::Iterator(MergedRange range) : range_(std::move(range)) {
  range_.state_->start();
}

KeyValue MergedRange::Iterator::operator*() const {
  TableAccess::state_of(range_.state_->index);  // throws if the transaction has ended
  return range_.state_->heads.front().pair;
}

MergedRange::Iterator& MergedRange::Iterator::operator++() {
  TableAccess::state_of(range_.state_->index);
  range_.state_->step();
  return *this;
}

bool MergedRange::Iterator::operator==(std::default_sentinel_t) const {
  return range_.state_->heads.empty();
}

}  // namespace flotilla::detail

// A member's votes: what each entry did on that member (docs/design.md, "Confirmed answers").
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

struct Vote {
  std::uint64_t digest = 0;
  /// A hash of the result, if the entry is a call with a request id that has succeeded. Otherwise, and if the member has not
  /// computed the result itself, it is 0.
  std::uint32_t result = 0;
  bool may_write = true;  ///< false for an entry that runs no command; other members are not told

  static constexpr std::size_t encoded_bytes = 12;
};

/// The votes of one member for consecutive entries.
class VoteChain {
 public:
  VoteChain() = default;
  VoteChain(Index index, const Vote& vote) : first_(index), votes_{vote} {}

  bool empty() const { return votes_.empty(); }
  std::size_t size() const { return votes_.size(); }
  Index first() const { return first_; }
  /// 0 if the chain is empty.
  Index last() const { return empty() ? Index() : first_ + (votes_.size() - 1); }
  bool has(Index index) const { return index >= first_ && index - first_ < votes_.size(); }
  const Vote& at(Index index) const {
    FLOTILLA_ASSERT(has(index));
    return votes_[index - first_];
  }
  std::optional<std::uint64_t> digest_at(Index index) const {
    return has(index) ? std::optional(votes_[index - first_].digest) : std::nullopt;
  }

  /// Adds the vote for `index`. If that does not follow the last one, the chain begins anew with it.
  void add(Index index, const Vote& vote) {
    if (empty() || index != last().next())
      *this = VoteChain(index, vote);
    else
      votes_.push_back(vote);
  }
  /// Adds the votes that `other` has from `from` on.
  void add(const VoteChain& other, Index from = {}) {
    for (Index index = std::max(from, other.first_); other.has(index); ++index) add(index, other.at(index));
  }
  /// Forgets the votes before `index`, but keeps the last one.
  void drop_before(Index index) {
    for (; first_ < index && votes_.size() > 1; ++first_) votes_.pop_front();
  }
  void keep_newest(std::size_t count) {
    if (size() > count) drop_before(first_ + (size() - count));
  }

  /// Appends the index `from`, and the votes from there through `through`. Requires: the chain has all of them.
  void encode(std::string& out, Index from, Index through) const {
    Encoder encoder(out);
    encoder.u64(from.value);
    for (Index index = from; index <= through; ++index) encoder.u64(at(index).digest).u32(at(index).result);
  }
  /// Reads the rest of `in`. Returns nullopt if it is malformed.
  static std::optional<VoteChain> decode(Decoder& in) {
    constexpr std::uint64_t index_max = std::uint64_t{1} << 62;
    VoteChain chain;
    chain.first_ = Index{in.u64()};
    if (!in.ok() || chain.first_.value > index_max || in.remaining() % Vote::encoded_bytes != 0) return std::nullopt;
    while (!in.done()) chain.votes_.push_back({.digest = in.u64(), .result = in.u32()});
    return chain;
  }

 private:
  Index first_;
  std::deque<Vote> votes_;
};

}  // namespace flotilla::state

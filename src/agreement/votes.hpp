// Votes say what each entry did on a member (docs/design.md, "Agreement").
#pragma once

#include <cstdint>
#include <optional>

#include "base/digest_at.hpp"
#include "base/queue.hpp"
#include "flotilla/types.hpp"

namespace flotilla::agreement {

struct Vote {
  std::uint64_t digest = 0;  ///< includes the digests of all earlier entries
  /// A hash of the result if a retry can ask for it, which takes a request id. Otherwise it is 0.
  std::uint32_t result = 0;

  friend bool operator==(const Vote&, const Vote&) = default;
};

/// The votes for the consecutive entries after a base, of which only the digest is known.
class Votes {
 public:
  Votes() = default;
  explicit Votes(const DigestAt& base) : base_(base) {}

  const DigestAt& base() const { return base_; }
  Index last() const { return base_.index + votes_.size(); }
  DigestAt newest() const { return votes_.empty() ? base_ : DigestAt{last(), votes_.back().digest}; }
  bool has(Index index) const { return index > base_.index && index <= last(); }
  /// Requires: has(index).
  const Vote& at(Index index) const { return votes_[index - base_.index - 1]; }
  /// Also knows the base.
  std::optional<std::uint64_t> digest_at(Index index) const;
  /// Whether both have the same digest at this entry.
  bool meets(const Votes& other, Index index) const;
  /// The last entry up to which both have equal votes after `index`.
  Index equal_after(const Votes& other, Index index) const;

  void push(const Vote& vote) { votes_.push_back(vote); }
  /// Appends the votes of `other` that follow last(), up to `through`. Requires: `other` has them.
  void append(const Votes& other, Index through);
  void reset(const DigestAt& base);
  /// Becomes the part of `other` between these entries. Requires: `other` knows both digests.
  void assign(const Votes& other, Index base, Index through);
  /// Replaces the votes after the base of `other` by those of `other`. The earlier ones stay if they lead to that base.
  void overlay(const Votes& other);
  /// Requires: `index` is after the base.
  void drop_from(Index index);
  /// Moves the base forward to `index`, or to last() if that comes first.
  void forget_through(Index index);

 private:
  DigestAt base_;
  Queue<Vote> votes_;
};

}  // namespace flotilla::agreement

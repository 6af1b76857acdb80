#include "agreement/votes.hpp"

#include <algorithm>

#include "base/assert.hpp"

namespace flotilla::agreement {

std::optional<std::uint64_t> Votes::digest_at(Index index) const {
  if (index == base_.index) return base_.digest;
  return has(index) ? std::optional(at(index).digest) : std::nullopt;
}

bool Votes::meets(const Votes& other, Index index) const {
  const auto own = digest_at(index);
  return own && own == other.digest_at(index);
}

Index Votes::equal_after(const Votes& other, Index index) const {
  while (has(index.next()) && other.has(index.next()) && at(index.next()) == other.at(index.next())) ++index;
  return index;
}

void Votes::append(const Votes& other, Index through) {
  while (last() < through) push(other.at(last().next()));
}

void Votes::reset(const DigestAt& base) {
  base_ = base;
  votes_.clear();
}

void Votes::assign(const Votes& other, Index base, Index through) {
  const auto digest = other.digest_at(base);
  FLOTILLA_ASSERT(digest.has_value());
  reset({base, digest.value_or(0)});
  append(other, through);
}

void Votes::overlay(const Votes& other) {
  const Index base = other.base().index;
  meets(other, base) ? drop_from(base.next()) : reset(other.base());
  append(other, other.last());
}

void Votes::drop_from(Index index) {
  FLOTILLA_ASSERT(index > base_.index);
  while (last() >= index) votes_.pop_back();
}

void Votes::forget_through(Index index) {
  index = std::min(index, last());
  if (index <= base_.index) return;
  const DigestAt base{index, at(index).digest};
  votes_.erase_front(index - base_.index);
  base_ = base;
}

}  // namespace flotilla::agreement

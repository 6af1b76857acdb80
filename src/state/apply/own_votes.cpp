#include "state/apply/own_votes.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::state {
namespace {

constexpr std::string_view votes_magic = "FLOTVOTE";
constexpr std::size_t votes_file_bytes_max = 64 + OwnVotes::votes_max * Vote::encoded_bytes;
/// So many confirmed votes are kept, so that a member that lags a little can be compared with this one.
constexpr std::size_t confirmed_votes_kept = 4096;

void drop_old_votes(OwnVotes::Copy& copy) {
  if (copy.confirmed.value > confirmed_votes_kept)
    copy.chain.drop_before(Index{copy.confirmed.value - confirmed_votes_kept});
  copy.chain.keep_newest(OwnVotes::votes_max);
}

}  // namespace

Voting Voting::of(const raft::Configuration& members, const Nodes& nodes, NodeId self) {
  Voting voting{.is_only_voter = members.is_voter(self) && !members.has_other_voters(self)};
  for (const NodeId id : members.ids()) {
    const auto recorded = nodes.shapes.find(id);
    if (recorded == nodes.shapes.end()) continue;
    const auto notes = RunNotes::in(recorded->second);
    (notes && notes->waits ? voting.some_wait : voting.some_early) = true;
  }
  return voting;
}

void OwnVotes::keep(files::FileSystem& files, std::string path, bool waits) {
  const std::lock_guard lock(mutex_);
  files_ = &files;
  path_ = std::move(path);
  wants_to_wait_ = waits;
  released_ = 0;
  released_before_replacement_ = {};
  const auto file = files.open(path_, files::FileSystem::Mode::read);
  const std::string bytes = file ? (*file)->read_at(0, votes_file_bytes_max).value_or("") : "";
  Decoder head(bytes);
  const bool has_magic = head.raw(votes_magic.size()) == votes_magic;
  const std::uint32_t crc = head.u32();
  const std::string_view body = head.bytes();
  if (!has_magic || !head.ok() || crc32c(body) != crc) return;
  Decoder in(body);
  const Index checkpoint{in.u64()};
  const Index confirmed{in.u64()};
  const Index early_through{in.u64()};
  Configurations configurations = *own_.configurations;
  for (std::uint32_t count = in.u32(); count > 0; --count) {
    const Index index{in.u64()};
    const auto configuration = raft::decode_configuration(in.bytes());
    if (!configuration) return;
    configurations.emplace(index, *configuration);
  }
  const auto chain = VoteChain::decode(in);
  if (!chain || checkpoint != own_.chain.last() || confirmed > checkpoint) return;
  if (!chain->empty() &&
      (chain->last() != checkpoint || chain->digest_at(checkpoint) != own_.chain.digest_at(checkpoint)))
    return;
  if (!chain->empty()) own_.chain = *chain;
  own_.configurations = std::make_shared<Configurations>(std::move(configurations));
  own_.confirmed = confirmed;
  own_.early_through = early_through;
  released_ = confirmed.value;
}

void OwnVotes::save(Index checkpoint) const {
  std::string body;
  {
    const std::lock_guard lock(mutex_);
    if (files_ == nullptr || own_.voting.is_only_voter) return;
    const Index confirmed = std::min(own_.confirmed, checkpoint);
    Encoder(body).u64(checkpoint.value).u64(confirmed.value).u64(std::min(own_.early_through, checkpoint).value);
    const Configurations known(own_.configurations->begin(), own_.configurations->upper_bound(checkpoint));
    Encoder(body).u32(static_cast<std::uint32_t>(known.size()));
    for (const auto& [index, configuration] : known) Encoder(body).u64(index.value).bytes(raft::encode(configuration));
    const Index from = own_.chain.has(checkpoint) ? std::max(confirmed, own_.chain.first()) : checkpoint.next();
    own_.chain.encode(body, from, checkpoint);
  }
  std::string bytes;
  Encoder(bytes).raw(votes_magic).u32(crc32c(body)).bytes(body);
  // Even after a power loss, a decision needs the open votes, and the receiver of a snapshot needs to hear what is confirmed.
  static_cast<void>(files::write_file_durably(*files_, path_, bytes));
}

void OwnVotes::use(const DigestAt& last, const Voting& voting) {
  const std::lock_guard lock(mutex_);
  own_.voting = voting;
  if (own_.chain.last() != last.index || own_.chain.digest_at(last.index) != last.digest) {
    own_.chain = VoteChain(last.index, {.digest = last.digest});
    own_.confirmed = {};
    own_.early_through = last.index;
    own_.configurations = std::make_shared<Configurations>();
    ++own_.database;
    replaced_by_ = last;
    released_before_replacement_ = released();
    if (released() >= last.index) released_ = last.index ? last.index.previous().value : 0;
    disputed_results_.clear();
  }
  settle();
}

void OwnVotes::add(std::span<const Vote> votes, const Voting& voting) {
  const std::lock_guard lock(mutex_);
  own_.voting = voting;
  for (const Vote& vote : votes) own_.chain.add(own_.chain.last().next(), vote);
  settle();
}

void OwnVotes::add_configuration(Index index, const raft::Configuration& configuration) {
  const std::lock_guard lock(mutex_);
  if (configuration.members.empty()) return;
  Configurations known = *own_.configurations;
  known.emplace(index, configuration);
  while (known.size() > 1 && std::next(known.begin())->first <= own_.confirmed) known.erase(known.begin());
  own_.configurations = std::make_shared<Configurations>(std::move(known));
}

void OwnVotes::stand_by(const DigestAt& vote) {
  const std::lock_guard lock(mutex_);
  own_.chain = VoteChain(vote.index, {.digest = vote.digest});
  ++own_.database;
}

/// Draws the conclusions from a change of `own_`. Requires: mutex_.
void OwnVotes::settle() {
  const Index last = own_.chain.last();
  const Voting& voting = own_.voting;
  if (voting.some_early) own_.early_through = last;
  if (voting.is_only_voter) own_.confirmed = last;
  waits_ = wants_to_wait_ && !voting.is_only_voter;
  Index through = waits() ? released() : last;
  // The next entries may have changed no table, so that a read need not wait for them.
  while (own_.chain.has(through.next()) && !own_.chain.at(through.next()).may_write) ++through;
  released_ = through.value;
  confirmed_ = own_.confirmed.value;
  drop_old_votes(own_);
}

void OwnVotes::update(Copy& copy) const {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(copy.database, own_.database) != own_.database) copy.chain = {};
    copy.chain.add(own_.chain, copy.chain.empty() ? Index() : copy.chain.last().next());
    copy.confirmed = own_.confirmed;
    copy.early_through = own_.early_through;
    copy.voting = own_.voting;
    copy.configurations = own_.configurations;
  }
  drop_old_votes(copy);
}

void OwnVotes::confirm(std::uint64_t database, Index index, Index answers) {
  const std::lock_guard lock(mutex_);
  if (database != own_.database) return;
  FLOTILLA_ASSERT(index <= own_.chain.last() && answers <= index);
  own_.confirmed = std::max(own_.confirmed, index);
  released_ = std::max(released(), answers).value;
  settle();
}

void OwnVotes::unconfirm(Index from) {
  const std::lock_guard lock(mutex_);
  if (own_.confirmed >= from) own_.confirmed = {};
  if (released() >= from) released_ = 0;
  settle();
}

void OwnVotes::dispute_result(Index index) {
  const std::lock_guard lock(mutex_);
  disputed_results_.insert(index);
  if (disputed_results_.size() > votes_max) disputed_results_.erase(disputed_results_.begin());
  has_disputed_results_ = true;
}

bool OwnVotes::take_disputed_result(Index index) {
  if (!has_disputed_results_) return false;
  const std::lock_guard lock(mutex_);
  const bool is_disputed = disputed_results_.contains(index);
  disputed_results_.erase(disputed_results_.begin(), disputed_results_.upper_bound(index));
  has_disputed_results_ = !disputed_results_.empty();
  return is_disputed;
}

OwnVotes::Verdict OwnVotes::judge(const DigestAt& seen) const {
  if (!waits()) return Verdict::released;
  const std::lock_guard lock(mutex_);
  const bool is_of_earlier_database =
      seen.index < replaced_by_.index || (seen.index == replaced_by_.index && seen.digest != replaced_by_.digest);
  if (is_of_earlier_database) return seen.index <= released_before_replacement_ ? Verdict::released : Verdict::lost;
  return seen.index <= released() ? Verdict::released : Verdict::pending;
}

}  // namespace flotilla::state

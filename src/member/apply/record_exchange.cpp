#include "member/apply/record_exchange.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/entry.hpp"

namespace flotilla::member {
namespace {

using RecordsKind = services::RecordsAnswer::Kind;

/// An answer has further records only up to this size, because Raft's messages wait behind it.
constexpr std::size_t answer_bytes_wanted = 1U << 20;

/// A record that is larger than any entry fits into no frame, so it counts as gone.
services::RecordsAnswer find_records(const state::RedoLog& redo_log, Index first, Index last) {
  const state::RedoSegment segment = redo_log.read(first);
  const auto records = segment.from(first);
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < records.size() && first + count <= last; ++count) {
    bytes += records[count].encoded_effects.size() + records[count].result_bytes.size();
    if (bytes > (count == 0 ? raft::payload_bytes_limit : answer_bytes_wanted)) break;
  }
  if (count == 0) return {RecordsKind::gone, first, {}};
  return {RecordsKind::found, first, state::RedoSegment::encode(first, records.first(count))};
}

}  // namespace

void RecordExchange::want(Index first) {
  const NodeId sender = std::exchange(sender_, {});
  if (std::exchange(wanted_, first) != first) {
    asked_.clear();
    awaited_ = {};
    ask_at_ = {};
    is_lost_somewhere_ = is_promised_ = is_gone_ = false;
    wanted_since_ = context_.platform.loop.now();
    if (first && take(std::exchange(rest_, {}))) return driver_.schedule();
  } else if (sender) {
    if (take(std::exchange(rest_, {}))) return driver_.schedule();
    refused(sender, false);
  }
  if (wanted_ && context_.platform.loop.now() >= ask_at_) ask_next();
}

bool RecordExchange::take(state::RedoSegment segment) {
  const std::size_t count = segment.from(wanted_).size();
  if (count == 0 || !take_(segment)) return false;
  if (count > 1) rest_ = std::move(segment);
  return true;
}

void RecordExchange::ask_next() {
  const raft::Core& core = driver_.core();
  std::vector<NodeId> members = core.configuration().ids();
  std::stable_partition(members.begin(), members.end(), [&](NodeId id) { return id == core.leader_id(); });
  const Duration now = context_.platform.loop.now();
  for (const NodeId id : members) {
    if (id == core.id() || !asked_.insert(id).second) continue;
    if (context_.peers.consensus == nullptr || !context_.peers.consensus->ask_for_records(id, wanted_)) continue;
    awaited_ = id;
    ask_at_ = now + context_.options.election_timeout;
    return;
  }
  // A member that has not published the entry yet will probably have its record in a moment.
  const bool waits = std::exchange(is_promised_, false) && now < wanted_since_ + context_.options.election_timeout;
  is_gone_ = (std::exchange(is_lost_somewhere_, false) && !waits) || is_gone_;
  asked_.clear();
  awaited_ = {};
  ask_at_ = now + (is_gone_ ? context_.options.election_timeout : tick_interval(context_.options));
}

void RecordExchange::heard(NodeId member, const services::RecordsAnswer& answer) {
  if (!wanted_ || answer.first != wanted_) return;
  driver_.schedule();
  if (answer.kind != RecordsKind::found) return refused(member, answer.kind == RecordsKind::later);
  rest_ = state::RedoSegment::parse(answer.first, answer.block);
  sender_ = member;
}

void RecordExchange::refused(NodeId member, bool is_promised) {
  (is_promised ? is_promised_ : is_lost_somewhere_) = true;
  if (member == awaited_) ask_at_ = {};
}

void RecordExchange::serve(NodeId member, Index first, Index confirmed) {
  const auto send = [this, member](const services::RecordsAnswer& answer) {
    if (context_.peers.consensus) context_.peers.consensus->tell(member, answer);
  };
  if (!first || first > confirmed || !served_.insert(member).second) return send({RecordsKind::later, first, {}});
  // The apply thread may be in a slow command, and the other threads in a long copy.
  context_.platform.log.post([this, member, first, confirmed, send] {
    auto answer = find_records(*context_.data_dir.store().machine().redo_log(), first, confirmed);
    context_.platform.loop.post([this, member, send, answer = std::move(answer)] {
      served_.erase(member);
      send(answer);
    });
  });
}

}  // namespace flotilla::member

#include "member/storage/snapshots.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"

namespace flotilla::member {
namespace {

/// A member that is being healed repeats its request more often than this, unless it receives the snapshot.
constexpr Duration healing_patience = services::snapshot_patience;

}  // namespace

Snapshots::Snapshots(const Context& context, Parts parts, Installed installed)
    : context_(context), parts_(parts), on_installed_(std::move(installed)) {
  if (context.address.empty()) return;
  const auto with_core = [this](auto step) {
    return [this, step](auto&&... arguments) {
      step(parts_.driver.core(), arguments...);
      parts_.driver.schedule();
    };
  };
  context.peers.services.open(sender_, context.services(), context.platform.snapshot, parts_.store, parts_.directory,
                              services::SnapshotSender::Options{.reserve_bytes = context.options.disk_reserve_bytes},
                              services::SnapshotSender::Events{
                                  .sent = with_core([this](raft::Core& core, NodeId id, const auto& meta) {
                                    sent(id, meta);
                                    core.snapshot_sent(id, meta);
                                  }),
                                  .failed = with_core([](raft::Core& core, NodeId id) { core.snapshot_failed(id); }),
                                  .damaged = [this](const Error& error) { parts_.store.disk().record_damage(error); }});
  const auto may_be_leader = [this](NodeId id) {
    const raft::Core& core = parts_.driver.core();
    if (core.leader_id()) return core.leader_id() == id;
    // A member that is joining has no list of members yet.
    return core.configuration().members.empty() || core.configuration().contains(id);
  };
  context.peers.services.open(
      receiver_, context.services(), context.platform.snapshot, parts_.directory,
      services::SnapshotReceiver::Options{
          .bytes_max = context.options.map_size + state::map_reserve(context.options.map_size),
          .reserve_bytes = context.options.disk_reserve_bytes},
      services::SnapshotReceiver::Callbacks{.term = [this] { return parts_.driver.core().term(); },
                                            .may_be_leader = may_be_leader});
}

/// A commit may need a voter that is being replaced, or one whose new address is not in the configuration yet.
std::optional<MemberInfo> Snapshots::find(NodeId receiver) const {
  const Address address = context_.peers.consensus ? context_.peers.consensus->address_of(receiver) : Address();
  if (address.empty() || !parts_.driver.core().configuration().contains(receiver)) return std::nullopt;
  return MemberInfo{.id = receiver, .address = address};
}

void Snapshots::send(NodeId receiver) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  raft::Core& core = parts_.driver.core();
  const std::optional<MemberInfo> member = find(receiver);
  if (!member || !sender_ || fenced_) return core.snapshot_failed(receiver);
  // A new member must not run commands from before it joined, because its program may have changed them since.
  // But the leader may never get that far without the vote of a voter.
  const bool is_needed = core.configuration().is_voter(receiver);
  const Index joined =
      core.match_index(receiver) || is_needed ? Index() : std::min(core.configuration_index(), core.commit_index());
  // After this leader's own snapshot, its log begins with the next entry, whose confirmation may need the receiver's vote.
  const Index continued = std::min(core.facts().first_index, core.applied_index());
  sender_->send(*member, core.term(), std::max(continued, joined));
}

void Snapshots::sent(NodeId receiver, const raft::SnapshotMeta& meta) {
  healing_.erase(receiver);
  ++sent_;
  parts_.announcer.tell(LogLevel::info, {.kind = MemberEvent::Kind::snapshot_sent,
                                         .text = fmt::format("member {:016x} has received the snapshot that ends at "
                                                             "entry {}",
                                                             receiver.value, meta.index.value),
                                         .member = receiver,
                                         .index = meta.index});
}

void Snapshots::install(const raft::SnapshotOffer& offer) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const bool is_there = receiver_ && receiver_->complete() >= offer.index;
  if (!is_there || !take_and_install()) parts_.driver.core().snapshot_refused();
}

/// Returns false, and drops the complete snapshot, if it would replace a vote on which a caller may rely.
bool Snapshots::take_and_install() {
  const state::Applied received = receiver_->take({}).value();
  // If the log has another entry there, or none, it is replaced, and its votes with it.
  const bool keeps_log = parts_.driver.core().term_at(received.index) == received.term;
  if (keeps_log && !parts_.applying.confirming().voter().may_install(received.index)) {
    receiver_->release();
    failures_.write(
        context_.platform.loop.now(), context_.options.log_sink, LogLevel::warning,
        "the snapshot that ends at entry {} was not installed, because it may contradict an answer that this "
        "member has confirmed",
        received.index.value);
    return false;
  }
  parts_.applying.install(parts_.directory, received, [this, received](Result<Applier::Report> progress) {
    installed(received, std::move(progress));
  });
  return true;
}

void Snapshots::heal(NodeId receiver, Index at_least) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const raft::Core& core = parts_.driver.core();
  const std::optional<MemberInfo> member = find(receiver);
  const bool able = core.role() == Role::leader && !fenced_ && parts_.store.applied_index() >= at_least;
  if (!able || !sender_ || !member) return;
  healing_[receiver] = context_.platform.loop.now();
  if (!sender_->sends_to(receiver)) sender_->send(*member, core.term(), at_least);
}

void Snapshots::fence() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  fenced_ = true;
  if (sender_) sender_->end_all("the data of this member is wrong");
}

bool Snapshots::heal_this() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (!receiver_ || (receiver_->busy() && !receiver_->has_stalled())) return true;
  const auto complete = receiver_->complete();
  if (!complete) return false;
  const raft::Facts facts = parts_.driver.core().facts();
  // Entries that the log has must be durable before the database includes them. A copy that ends after the log replaces it,
  // like any snapshot. The log could not catch up, because a member that applies nothing takes only so many entries.
  if (*complete <= facts.last_index && *complete > std::min(facts.delivered_index, facts.stable_index)) return true;
  return take_and_install();
}

void Snapshots::installed(const state::Applied& received, Result<Applier::Report> progress) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (progress) {
    parts_.compaction.abort(Error(Errc::stopped, "a snapshot has replaced the database, so no compaction is needed"));
  }
  if (!receiver_) return;  // this member has stopped
  receiver_->release();
  raft::Core& core = parts_.driver.core();
  parts_.driver.schedule();
  if (!progress) {
    failures_.write(context_.platform.loop.now(), context_.options.log_sink, LogLevel::warning,
                    "the snapshot that ends at entry {} was not installed: {}", received.index.value,
                    progress.error().message());
    return core.snapshot_refused();
  }
  ++installed_;
  fenced_ = false;
  if (sender_) sender_->end_all("the database of this member was replaced");
  parts_.announcer.tell(LogLevel::info,
                        {.kind = MemberEvent::Kind::snapshot_installed,
                         .text = fmt::format("installed a snapshot that ends at entry {}", received.index.value),
                         .index = received.index});
  // A member that was healed may have been elected since. Then its log has all entries of the snapshot.
  if (core.role() != Role::leader) core.snapshot_installed(services::meta_of(received));
  if (core.commit_index() < received.index) {
    return context_.fail_stop(Error(Errc::stopped, "the log cannot follow the snapshot that was installed"));
  }
  core.applied(std::min(received.index, core.facts().delivered_index));
  on_installed_(*progress);
}

std::optional<services::SnapshotSender::Receiver> Snapshots::receiver_of(NodeId id) const {
  const raft::Progress* progress = parts_.driver.core().progress(id);
  if (progress == nullptr) return std::nullopt;
  const Index matched = progress->match_index();
  const auto healing = healing_.find(id);
  const bool asks = healing != healing_.end() && context_.platform.loop.now() - healing->second < healing_patience;
  return services::SnapshotSender::Receiver{
      .needs_snapshot = asks || progress->mode() == raft::ProgressMode::snapshot,
      // If entries are large, the log may keep only a few of them before the checkpoint.
      .lags = matched + context_.options.trailing_entries < parts_.store.applied_index() ||
              matched < parts_.store.disk().last_checkpoint().index,
      .matched = matched};
}

void Snapshots::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (receiver_) receiver_->tick();
  if (sender_) sender_->tick([this](NodeId id) { return receiver_of(id); });
}

void Snapshots::report(Status& status) const {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  status.snapshots_sent = sent_;
  status.snapshots.clear();
  if (sender_) sender_->report(status.snapshots);
  for (MemberProgress& member : status.progress) {
    if (sender_ && !member.caught_up) member.snapshot_failure = sender_->last_failure(member.id);
  }
  if (!receiver_) return;
  receiver_->report(status.snapshots);
  const auto why = receiver_->no_room(fenced_ ? Index() : parts_.store.applied_index());
  if (!why || parts_.driver.core().role() == Role::leader) return;
  status.refusing = why;
  status.unwritten = Unwritten::snapshot;
}

std::optional<Index> Snapshots::first_needed() const {
  return sender_ ? sender_->first_needed() : std::nullopt;
}

void Snapshots::stop_sending(const std::string& why) {
  if (sender_ && !sender_->idle()) sender_->end_all(why);
}

void Snapshots::drop_refused_copy(std::uint64_t bytes_max) {
  if (sender_) sender_->drop_refused_copy(bytes_max);
}

}  // namespace flotilla::member

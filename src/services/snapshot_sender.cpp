#include "services/snapshot_sender.hpp"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "base/log_sink.hpp"

namespace flotilla::services {
namespace {

/// Delay after a failure. It doubles with each consecutive failure, up to half a minute.
constexpr Duration first_wait = std::chrono::seconds(1);
constexpr unsigned wait_doublings_max = 6;

}  // namespace

struct SnapshotSender::Transfer {
  MemberInfo receiver;
  Term term;
  Index at_least;
  Index first_needed;
  Duration due{};  ///< when the receiver is dialled at the earliest
  std::unique_ptr<net::Link> link;
  bool up = false;
  Copy copy;                  ///< nullptr until the copy is made
  std::uint64_t read = 0;     ///< bytes that the snapshot thread was asked to read
  std::uint64_t written = 0;  ///< bytes that the receiver has written
  bool sent = false;
  Duration progress_at{};
};

SnapshotSender::SnapshotSender(const Context& context, Executor& worker, state::Store& store,
                               const state::Directory& directory, Options options, Events events)
    : context_(with_snapshot_limits(context)),
      loop_(context.loop),
      worker_(worker),
      store_(store),
      directory_(directory),
      options_(std::move(options)),
      events_(std::move(events)) {}

SnapshotSender::~SnapshotSender() = default;

void SnapshotSender::send(const MemberInfo& receiver, Term term, Index at_least) {
  FLOTILLA_ASSERT_ON(loop_);
  auto transfer = std::make_shared<Transfer>();
  transfer->receiver = receiver;
  transfer->term = term;
  transfer->at_least = at_least;
  transfer->first_needed = store_.applied_index();
  const auto failures = failures_.find(receiver.id);
  const unsigned doublings = failures == failures_.end() ? 0 : std::min(failures->second.count, wait_doublings_max);
  transfer->due = loop_.now() + (doublings == 0 ? Duration(0) : first_wait * (1u << (doublings - 1)));
  auto& place = transfers_[receiver.id];
  if (place) let_go(std::move(place));
  place = transfer;
  if (doublings == 0) connect(transfer);
}

/// Connects before the copy is made, so that no copy is made for a receiver that cannot be reached.
void SnapshotSender::connect(const std::shared_ptr<Transfer>& transfer) {
  transfer->progress_at = loop_.now();
  const std::weak_ptr<Transfer> weak = transfer;
  net::Link::Events events{.up =
                               [this, weak](const net::Hello&) {
                                 const auto up = weak.lock();
                                 if (up) connected(up);
                               },
                           .frame =
                               [this, weak](net::ReceivedFrame frame) {
                                 if (const auto from = weak.lock()) receive(from, frame);
                               },
                           .down =
                               [this, weak](const Error& error) {
                                 const auto down = weak.lock();
                                 if (down && !down->sent) end(down->receiver.id, error.message());
                               }};
  const MemberInfo& receiver = transfer->receiver;
  transfer->link = dial(context_, snapshots_tag, receiver.address, receiver.id, std::move(events));
}

void SnapshotSender::connected(const std::shared_ptr<Transfer>& transfer) {
  transfer->up = true;
  transfer->progress_at = loop_.now();
  if (newest_ && is_needlessly_large(*newest_, transfer->receiver.id)) keep(nullptr);
  if (newest_ && newest_->applied().index >= transfer->at_least) {
    transfer->copy = newest_;
    return begin(*transfer);
  }
  copy_for(*transfer);
}

/// Whether the receiver has refused its last snapshot, perhaps for lack of space, and the database has shrunk since the
/// copy was made.
bool SnapshotSender::is_needlessly_large(const state::SnapshotCopy& copy, NodeId receiver) const {
  const auto failures = failures_.find(receiver);
  if (failures == failures_.end() || !failures->second.was_refused) return false;
  const std::uint64_t contents = store_.disk().contents_bytes();
  return contents + contents / 64 + snapshot_chunk_bytes < copy.bytes();
}

/// Begins a copy for a transfer that waits for one, as soon as that copy would be new enough.
void SnapshotSender::copy_for(const Transfer& transfer) {
  if (!copying_ && store_.applied_index() >= transfer.at_least) make_copy();
}

void SnapshotSender::make_copy() {
  copying_ = true;
  keep(nullptr);  // the new copy needs its disk space
  worker_.post([this, path = directory_.outgoing(++copies_), reserve = options_.reserve_bytes,
                alive = std::weak_ptr(alive_), &loop = loop_, &store = store_] {
    if (alive.expired()) return;  // a member that stops must not wait for a copy
    // A small copy may use the reserve, so that a cluster can move away from a full disk.
    const bool is_small = store.disk().contents_bytes() <= reserve / 4;
    const auto has_stopped = [&] { return alive.expired(); };
    Result<Copy> copy =
        store.disk().copy(path, is_small ? 0 : reserve, has_stopped).map([](state::SnapshotCopy&& made) {
          return Copy(std::make_shared<const state::SnapshotCopy>(std::move(made)));
        });
    loop.post([this, alive, copy = std::move(copy)]() mutable {
      if (!alive.expired()) copied(std::move(copy));
    });
  });
}

void SnapshotSender::copied(Result<Copy> copy) {
  copying_ = false;
  if (std::exchange(outdated_, false) && copy) {
    keep(std::move(*copy));
    keep(nullptr);  // the snapshot thread removes it
    copy = fail(Errc::stopped, "all transfers were aborted while the copy was made");
  }
  std::vector<std::shared_ptr<Transfer>> waiting;
  for (const auto& [receiver, transfer] : transfers_) {
    if (transfer->up && !transfer->copy) waiting.push_back(transfer);
  }
  if (copy) keep(*copy);
  for (const auto& transfer : waiting) {
    if (!copy) {
      end(transfer->receiver.id, copy.error().message());
    } else if ((*copy)->applied().index >= transfer->at_least) {  // otherwise, tick() makes a newer one
      transfer->copy = *copy;
      begin(*transfer);
    }
  }
  if (!copy && copy.error() == Errc::damaged) events_.damaged(copy.error());
}

/// Finds out whether a complete copy was refused because of this member. A copy repeats the damage of its original.
void SnapshotSender::verify(Copy copy) {
  if (verified_.lock() == copy) return;
  verified_ = copy;
  worker_.post([this, copy = std::move(copy), alive = std::weak_ptr(alive_), &loop = loop_] {
    if (alive.expired()) return;
    const auto sound = copy->verify();
    if (sound) return;
    loop.post([this, alive, weak = std::weak_ptr(copy), why = sound.error()] {
      if (alive.expired()) return;
      why == Errc::damaged ? events_.damaged(why) : discard(weak.lock(), why.message());
    });
  });
}

/// The next attempt makes a new copy.
void SnapshotSender::discard(const Copy& copy, const std::string& why) {
  if (!copy || copy != newest_) return;
  log_line(context_.log_sink, LogLevel::warning,
           "a copy of the database for a snapshot was discarded: {}. Check the disk of this member", why);
  keep(nullptr);
}

void SnapshotSender::drop_refused_copy(std::uint64_t bytes_max) {
  FLOTILLA_ASSERT_ON(loop_);
  if (!newest_ || is_newest_used() || newest_->bytes() > bytes_max) return;
  const bool was_refused = std::ranges::any_of(failures_, [](const auto& one) { return one.second.was_refused; });
  if (was_refused && newest_->applied().index < store_.disk().last_checkpoint().index) keep(nullptr);
}

bool SnapshotSender::is_newest_used() const {
  return std::ranges::any_of(transfers_, [this](const auto& transfer) { return transfer.second->copy == newest_; });
}

void SnapshotSender::begin(Transfer& transfer) {
  const state::SnapshotCopy& copy = *transfer.copy;
  transfer.progress_at = newest_used_at_ = loop_.now();
  transfer.first_needed = copy.applied().index;
  if (is_news(transfer.receiver.id)) {
    log_line(context_.log_sink, LogLevel::info,
             "sending member {:016x} a snapshot that ends at entry {} and has {} bytes", transfer.receiver.id.value,
             copy.applied().index.value, copy.bytes());
  }
  std::string body;
  Encoder(body)
      .u64(transfer.term.value)
      .u64(copy.applied().index.value)
      .u64(copy.applied().term.value)
      .u64(copy.bytes())
      .u64(copy.hash().high)
      .u64(copy.hash().low);
  transfer.link->send(net::to_frame(snapshot_begin_frame, std::move(body)));
}

void SnapshotSender::receive(const std::shared_ptr<Transfer>& transfer, const net::ReceivedFrame& frame) {
  Decoder in(frame.body.view());
  const std::uint8_t state = in.u8();
  const std::uint64_t written = in.u64();
  const std::string message(in.bytes());
  const NodeId receiver = transfer->receiver.id;
  if (transfer->sent) return;
  if (frame.type != snapshot_answer_frame || !in.done() || state > 2) return end(receiver, "its answer is malformed");
  if (state == 2) {
    if (transfer->copy && transfer->read == transfer->copy->bytes()) verify(transfer->copy);
    return end(receiver, message, true);
  }
  // The first answer says how much of this copy the receiver has already.
  const bool first = transfer->copy && transfer->read == 0;
  if (!transfer->copy || written > (first ? transfer->copy->bytes() : transfer->read) || written < transfer->written) {
    return end(receiver, "its answer is malformed");
  }
  if (first) transfer->read = written;
  transfer->written = written;
  transfer->progress_at = loop_.now();
  if (state == 0) return pump(transfer);
  if (written != transfer->copy->bytes()) return end(receiver, "its answer is malformed");
  transfer->sent = true;
  failures_.erase(receiver);
  // Deferred, because the link is calling this function.
  loop_.post([link = std::move(transfer->link)]() mutable { link.reset(); });
  events_.sent(receiver, meta_of(transfer->copy->applied()));
}

void SnapshotSender::pump(const std::shared_ptr<Transfer>& transfer) {
  const std::uint64_t bytes = transfer->copy->bytes();
  while (transfer->read < bytes && transfer->read - transfer->written < snapshot_window_bytes) {
    const std::uint64_t offset = transfer->read;
    transfer->read = std::min(bytes, offset + snapshot_chunk_bytes);
    worker_.post([this, offset, copy = transfer->copy, weak = std::weak_ptr(transfer), alive = std::weak_ptr(alive_),
                  &loop = loop_] {
      auto read = copy->read(offset, snapshot_chunk_bytes);
      loop.post([this, offset, weak, alive, read = std::move(read)]() mutable {
        const auto target = alive.expired() ? nullptr : weak.lock();
        if (target) send_chunk(*target, offset, std::move(read));
      });
    });
  }
}

void SnapshotSender::send_chunk(Transfer& transfer, std::uint64_t offset, Result<std::string> bytes) {
  const NodeId receiver = transfer.receiver.id;
  if (!bytes || bytes->empty()) {
    const std::string why = bytes ? "the file of the copy has become shorter" : bytes.error().message();
    discard(transfer.copy, why);
    return end(receiver, why);
  }
  std::string head;
  Encoder(head).u64(offset);
  if (!transfer.link->send(net::to_frame(snapshot_chunk_frame, std::move(head), std::move(*bytes)))) {
    end(receiver, "the connection is full or closed");
  }
}

void SnapshotSender::end(NodeId receiver, const std::string& why, bool was_refused) {
  const auto at = transfers_.find(receiver);
  if (at == transfers_.end()) return;
  const Transfer& ended = *at->second;
  const bool installed = ended.sent && ended.first_needed > ended.copy->applied().index;
  if (ended.copy && ended.copy == newest_) newest_used_at_ = loop_.now();
  let_go(std::move(at->second));
  transfers_.erase(at);
  if (installed) return;
  failures_[receiver].last = why;
  failures_[receiver].was_refused = was_refused;
  const unsigned attempts = ++failures_[receiver].count;
  if (is_news(receiver)) {
    log_line(
        context_.log_sink, LogLevel::warning,
        "the snapshot for member {:016x} was not sent (attempt {}): {}; it is sent again if the member still needs "
        "it",
        receiver.value, attempts, why);
  }
  events_.failed(receiver);
}

void SnapshotSender::end_all(const std::string& why) {
  FLOTILLA_ASSERT_ON(loop_);
  while (!transfers_.empty()) end(transfers_.begin()->first, why);
  keep(nullptr);
  outdated_ = copying_;
}

/// Whether the log tells of the next attempt. After many failures, it tells of few.
bool SnapshotSender::is_news(NodeId receiver) const {
  const auto at = failures_.find(receiver);
  return at == failures_.end() || std::has_single_bit(at->second.count);
}

void SnapshotSender::report(std::vector<SnapshotTransfer>& transfers) const {
  FLOTILLA_ASSERT_ON(loop_);
  for (const auto& [receiver, transfer] : transfers_) {
    if (!transfer->link) continue;
    transfers.push_back({receiver, true, transfer->written, transfer->copy ? transfer->copy->bytes() : 0});
  }
}

std::string SnapshotSender::last_failure(NodeId receiver) const {
  const auto at = failures_.find(receiver);
  return at == failures_.end() ? "" : at->second.last;
}

bool SnapshotSender::sends_to(NodeId receiver) const {
  FLOTILLA_ASSERT_ON(loop_);
  const auto at = transfers_.find(receiver);
  return at != transfers_.end() && !at->second->sent;
}

/// Destroys the transfer a turn later, because its link may be calling this function. The snapshot thread closes the file,
/// because that may take long.
void SnapshotSender::let_go(std::shared_ptr<Transfer> transfer) {
  loop_.post([transfer = std::move(transfer), &worker = worker_]() mutable {
    worker.post([copy = std::move(transfer->copy)]() mutable { copy.reset(); });
    transfer.reset();
  });
}

void SnapshotSender::keep(Copy copy) {
  worker_.post([before = std::exchange(newest_, std::move(copy))]() mutable { before.reset(); });
  newest_used_at_ = loop_.now();
}

void SnapshotSender::tick(const std::function<std::optional<Receiver>(NodeId)>& receiver_of) {
  FLOTILLA_ASSERT_ON(loop_);
  std::vector<NodeId> late;
  const Duration now = loop_.now();
  for (auto at = transfers_.begin(); at != transfers_.end();) {
    Transfer& transfer = *at->second;
    const auto receiver = receiver_of(at->first);
    if (!receiver || !(receiver->needs_snapshot || (transfer.sent && receiver->lags))) {
      let_go(std::move(at->second));
      at = transfers_.erase(at);
      continue;
    }
    if (transfer.sent && receiver->matched > transfer.first_needed) {
      transfer.first_needed = receiver->matched;
      transfer.progress_at = now;
    }
    if (!transfer.link && !transfer.sent) transfer.first_needed = store_.applied_index();  // its copy is still to come
    if (!transfer.link && !transfer.sent && now >= transfer.due) connect(at->second);
    const bool copying = transfer.up && !transfer.copy && !transfer.sent;
    if (copying) copy_for(transfer);
    if (now >= transfer.due && !copying && now - transfer.progress_at > snapshot_patience) late.push_back(at->first);
    ++at;
  }
  for (const NodeId id : late)
    end(id, "it made no progress for a minute, perhaps because a backup or compaction went first");
  std::erase_if(failures_, [&](const auto& failed) { return !receiver_of(failed.first); });
  if (newest_ && !is_newest_used() && now - newest_used_at_ > snapshot_patience) keep(nullptr);
}

std::optional<Index> SnapshotSender::first_needed() const {
  FLOTILLA_ASSERT_ON(loop_);
  std::optional<Index> first;
  for (const auto& [receiver, transfer] : transfers_) {
    first = first ? std::min(*first, transfer->first_needed) : transfer->first_needed;
  }
  // The next attempt goes on with the same copy, if the log still has the entries after it.
  if (newest_ && !failures_.empty())
    first = std::min(first.value_or(newest_->applied().index), newest_->applied().index);
  return first;
}

}  // namespace flotilla::services

#include "services/snapshot_receiver.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "base/log_sink.hpp"

namespace flotilla::services {
namespace {

/// A receiver whose disk is busy repeats its last answer this often. It may verify and sync a large snapshot for
/// minutes.
constexpr Duration keep_alive_interval = std::chrono::seconds(10);

Result<state::SnapshotWriter> create_writer(const state::SnapshotWriter::Options& wanted,
                                            const state::Directory& directory) {
  auto writer = state::SnapshotWriter::create(wanted);
  if (writer || writer.error() != Errc::disk_full) return writer;
  return fail(state::Directory::with_unused(writer.error(), directory.unused(), wanted.directory.parent_path(),
                                            directory.files()));
}

}  // namespace

struct SnapshotReceiver::Arriving {
  ConnectionId connection = 0;
  NodeId sender;
  Term term;  ///< of the leader that sends it
  Index index;
  Term index_term;
  state::SnapshotWriter::Options wanted;
  std::uint64_t received = 0;  ///< on the loop
  std::uint64_t written = 0;   ///< on the loop: bytes that the sender knows to be written
  bool created = false;        ///< on the loop: the file exists
  /// On the loop: no answers are sent, because the connection was lost, or because the next one has just begun.
  bool silent = false;
  Duration lost_at{};  ///< if it is silent
  Duration answered_at{};
  std::optional<state::SnapshotWriter> writer;  ///< snapshot thread

  /// Whether the sender waits for the disk of this member.
  bool disk_is_busy() const { return !silent && (!created || written < received || written == wanted.bytes); }
  bool is_same(const Arriving& other) const {
    return index == other.index && index_term == other.index_term && wanted.bytes == other.wanted.bytes &&
           wanted.hash == other.wanted.hash;
  }
};

SnapshotReceiver::SnapshotReceiver(const Context& context, Executor& worker, const state::Directory& directory,
                                   Options options, Callbacks callbacks)
    : context_(with_snapshot_limits(context)),
      loop_(context.loop),
      worker_(worker),
      directory_(directory),
      options_(std::move(options)),
      callbacks_(std::move(callbacks)),
      server_(loop_, context_.mux, server_options(context_, snapshots_tag),
              {.up = [this](auto connection, const net::Hello& hello) -> Result<void> {
                 senders_[connection] = hello.node_id;
                 return {};
               },
               .frame = [this](auto connection, net::ReceivedFrame frame) { receive(connection, std::move(frame)); },
               .down =
                   [this](auto connection, const Error&) {
                     senders_.erase(connection);
                     if (arriving_ && arriving_->connection == connection) lose();
                   }}) {}

SnapshotReceiver::~SnapshotReceiver() = default;

bool SnapshotReceiver::receives() const {
  return arriving_ && !arriving_->silent;
}

bool SnapshotReceiver::has_stalled() const {
  return receives() && !arriving_->disk_is_busy() && loop_.now() - arriving_->answered_at > keep_alive_interval;
}

void SnapshotReceiver::receive(ConnectionId connection, net::ReceivedFrame frame) {
  if (frame.type == snapshot_begin_frame) return begin(connection, frame.body.view());
  if (frame.type == snapshot_chunk_frame) return take_chunk(connection, frame);
  server_.drop(connection);
}

void SnapshotReceiver::begin(ConnectionId connection, std::string_view body) {
  Decoder in(body);
  const Term term{in.u64()};
  const Index index{in.u64()};
  const Term index_term{in.u64()};
  auto arriving = std::make_shared<Arriving>();
  arriving->connection = connection;
  arriving->sender = senders_[connection];
  arriving->term = term;
  arriving->wanted.bytes = in.u64();
  arriving->wanted.hash.high = in.u64();
  arriving->wanted.hash.low = in.u64();
  arriving->index = index;
  arriving->index_term = index_term;
  const bool again = arriving_ && arriving_->connection == connection;
  if (!in.done() || !index || !index_term || arriving->wanted.bytes == 0 || again) {
    if (again) abandon();
    return server_.drop(connection);
  }
  if (taken_) return refuse(connection, "another snapshot is being installed");
  if (term < callbacks_.term() || (arriving_ && term < arriving_->term)) {
    return refuse(connection, "this member knows a newer leader");
  }
  if (!callbacks_.may_be_leader(arriving->sender))
    return refuse(connection, "the sender is not the leader that this member knows");
  if (arriving->wanted.bytes > options_.bytes_max) {
    return refuse(connection,
                  fmt::format("it has {} bytes, but Options::map_size of this member and its reserve allow only {}",
                              arriving->wanted.bytes, options_.bytes_max));
  }
  if (arriving_ && arriving_->created && arriving_->is_same(*arriving)) {
    // The sender often notices first that a connection is broken.
    server_.drop(arriving_->connection);
    senders_.erase(arriving_->connection);
    lose();
    return go_on(connection, term);
  }
  if (arriving_) server_.drop(std::exchange(arriving_, nullptr)->connection);
  arrivals_.write(loop_.now(), context_.log_sink, LogLevel::info,
                  "receiving a snapshot that ends at entry {} and has {} bytes", index.value, arriving->wanted.bytes);
  arriving->wanted.directory = directory_.incoming();
  arriving->wanted.sync = options_.sync;
  arriving->wanted.reserve_bytes = options_.reserve_bytes;
  arriving->wanted.files = &directory_.files();
  complete_.reset();
  arriving->answered_at = loop_.now();
  arriving_ = arriving;
  worker_.post([this, arriving, alive = std::weak_ptr(alive_), &loop = loop_, &directory = directory_] {
    auto writer = create_writer(arriving->wanted, directory);
    if (writer) arriving->writer.emplace(std::move(*writer));
    loop.post([this, arriving, alive, created = std::move(writer).map([](auto&&) { return std::uint64_t{0}; })] {
      if (!alive.expired()) written(arriving, created);
    });
  });
}

/// A lost connection does not lose what has arrived. If the same leader sends the same copy again, it begins there.
void SnapshotReceiver::lose() {
  if (!arriving_->created) return abandon();
  arriving_->silent = true;
  arriving_->lost_at = loop_.now();
}

void SnapshotReceiver::go_on(ConnectionId connection, Term term) {
  arriving_->connection = connection;
  arriving_->sender = senders_[connection];
  arriving_->term = term;
  // What has arrived must be written first, because the sender begins after the bytes that this answer names.
  worker_.post([this, arriving = arriving_, connection, alive = std::weak_ptr(alive_), &loop = loop_] {
    loop.post([this, arriving, connection, alive] {
      if (alive.expired() || arriving != arriving_ || arriving->connection != connection) return;
      arriving->silent = false;
      resumptions_.write(loop_.now(), context_.log_sink, LogLevel::info,
                         "the snapshot that ends at entry {} goes on after {} of {} bytes", arriving->index.value,
                         arriving->written, arriving->wanted.bytes);
      report_progress();
    });
  });
}

void SnapshotReceiver::take_chunk(ConnectionId connection, const net::ReceivedFrame& frame) {
  if (!arriving_ || arriving_->connection != connection) return server_.drop(connection);
  constexpr std::size_t head_bytes = 8;
  Decoder in(frame.body.view());
  const std::uint64_t offset = in.u64();
  const std::size_t bytes = in.remaining();
  const bool fits = in.ok() && bytes > 0 && bytes <= snapshot_chunk_bytes && offset == arriving_->received &&
                    bytes <= arriving_->wanted.bytes - offset &&
                    offset + bytes - arriving_->written <= snapshot_window_bytes;  // the sender must wait for answers
  if (!fits) {
    abandon();
    return server_.drop(connection);
  }
  arriving_->received += bytes;
  worker_.post([this, arriving = arriving_, chunk = frame.body, alive = std::weak_ptr(alive_), &loop = loop_] {
    if (!arriving->writer) return;  // it could not be created, and the loop is told so
    Result<std::uint64_t> done = arriving->writer->write(chunk.view().substr(head_bytes)).map([&arriving] {
      return arriving->writer->written();
    });
    loop.post([this, arriving, alive, done = std::move(done)] {
      if (!alive.expired()) written(arriving, done);
    });
  });
}

void SnapshotReceiver::written(const std::shared_ptr<Arriving>& arriving, Result<std::uint64_t> written) {
  if (arriving != arriving_) return;
  no_room_.reset();
  if (!written && written.error() == Errc::disk_full) {
    const Error why(Errc::disk_full,
                    "the snapshot that this member needs cannot be written: " + written.error().message(),
                    written.error());
    no_room_ = {why, arriving->index, loop_.now()};
  }
  if (!written) {
    failures_.write(loop_.now(), context_.log_sink, LogLevel::warning,
                    "a snapshot could not be received: {}; the database is unchanged, and the leader will send another "
                    "one",
                    written.error().message());
    abandon();
    return refuse(arriving->connection, written.error().message());
  }
  arriving->created = true;
  arriving->written = *written;
  if (*written == arriving->wanted.bytes) return finish(arriving);
  if (!arriving->silent) report_progress();
}

void SnapshotReceiver::report_progress() {
  arriving_->answered_at = loop_.now();
  answer(arriving_->connection, State::going_on, arriving_->written, {});
}

void SnapshotReceiver::finish(const std::shared_ptr<Arriving>& arriving) {
  worker_.post([this, arriving, alive = std::weak_ptr(alive_), &loop = loop_] {
    auto applied = arriving->writer->finish();
    arriving->writer.reset();
    loop.post([this, arriving, alive, applied = std::move(applied)]() mutable {
      if (!alive.expired()) finished(arriving, std::move(applied));
    });
  });
}

void SnapshotReceiver::finished(const std::shared_ptr<Arriving>& arriving, Result<state::Applied> applied) {
  if (arriving != arriving_) return;
  if (applied && (applied->index != arriving->index || applied->term != arriving->index_term)) {
    applied = fail(Errc::damaged, "the snapshot ends at another entry than the leader announced");
  }
  arriving_.reset();
  if (!applied) {
    remove_files();
    failures_.write(loop_.now(), context_.log_sink, LogLevel::warning,
                    "refused a received snapshot: {}; the database is unchanged, and the leader will send another one",
                    applied.error().message());
    return refuse(arriving->connection, applied.error().message());
  }
  complete_ = Complete{std::move(*applied), loop_.now()};
  answer(arriving->connection, State::complete, arriving->wanted.bytes, {});
}

void SnapshotReceiver::answer(ConnectionId connection, State state, std::uint64_t written, std::string_view message) {
  std::string body;
  Encoder(body).u8(static_cast<std::uint8_t>(state)).u64(written).bytes(message);
  if (!server_.send(connection, net::to_frame(snapshot_answer_frame, std::move(body)))) server_.drop(connection);
}

void SnapshotReceiver::refuse(ConnectionId connection, std::string_view message) {
  answer(connection, State::refused, 0, message);
}

void SnapshotReceiver::abandon() {
  arriving_.reset();
  remove_files();
}

/// Runs on the snapshot thread, so after its outstanding writes and before the next snapshot.
void SnapshotReceiver::remove_files() {
  worker_.post(
      [arriving = directory_.incoming(), &files = directory_.files()] { state::Directory::discard(arriving, files); });
}

std::optional<state::Applied> SnapshotReceiver::take(Index index) {
  FLOTILLA_ASSERT_ON(loop_);
  if (!complete_ || complete_->applied.index < index) return std::nullopt;
  taken_ = true;
  state::Applied applied = std::move(complete_->applied);
  complete_.reset();
  return applied;
}

void SnapshotReceiver::report(std::vector<SnapshotTransfer>& transfers) const {
  FLOTILLA_ASSERT_ON(loop_);
  if (arriving_) transfers.push_back({arriving_->sender, false, arriving_->written, arriving_->wanted.bytes});
}

void SnapshotReceiver::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  if (arriving_ && arriving_->disk_is_busy() && loop_.now() - arriving_->answered_at >= keep_alive_interval) {
    report_progress();
  }
  if (arriving_ && arriving_->silent && loop_.now() - arriving_->lost_at > snapshot_patience) abandon();
  if (no_room_ && loop_.now() - no_room_->at > snapshot_patience) no_room_.reset();
  if (!complete_ || loop_.now() - complete_->at <= snapshot_patience) return;
  complete_.reset();
  remove_files();
}

}  // namespace flotilla::services

#include "db/clients/client_backup.hpp"

#include <chrono>
#include <string>

#include "client/protocol.hpp"
#include "db/db_impl.hpp"
#include "db/unsent_backup.hpp"

namespace flotilla::db {
namespace {

// Buffers of these sizes are reused by the allocator. Larger ones would get new pages each time, which the kernel fills with zeros.
constexpr std::size_t part_bytes = 256u << 10;
constexpr std::size_t data_frame_bytes = 64u << 10;

}  // namespace

void ClientBackup::start() {
  auto done = [self = shared_from_this()](Result<Backup> made) {
    const auto shared = std::make_shared<Result<Backup>>(std::move(made));
    self->frames_->post([self, shared] { self->begin_to_send(std::move(*shared)); });
  };
  make_backup(db_, Job::Kind::copy, std::move(done), [frames = frames_] { return !frames->is_open(); });
}

void ClientBackup::begin_to_send(Result<Backup> made) {
  if (ended_) return;
  if (!made) return client::send_answer(*frames_, id_, fail(made.error()));
  std::string size;
  Encoder(size).u64(made->size());
  backup_ = std::make_shared<const Backup>(std::move(*made));
  watch(sent_);
  client::send_answer(*frames_, id_, size);
}

void ClientBackup::watch(std::uint64_t sent) {
  db_.later(stall_max, [weak = weak_from_this(), sent] {
    const auto self = weak.lock();
    if (!self) return;
    self->frames_->post([self, sent] {
      if (!self->backup_) return;
      self->sent_ == sent && !self->is_reading_ ? self->frames_->close() : self->watch(self->sent_);
    });
  });
}

void ClientBackup::go_on() {
  if (!backup_ || std::exchange(is_reading_, true)) return;
  const auto done = [self = shared_from_this()](Result<Bytes> part) {
    self->frames_->post([self, part = std::move(part)] { self->send(part); });
  };
  db_.jobs().submit({.run = [backup = backup_, offset = sent_, done](
                                const JobLimits&, const Job::CopyPermit&) { done(backup->read(offset, part_bytes)); },
                     .fail = [done](const Error& why) { done(fail(why)); }});
}

void ClientBackup::send(const Result<Bytes>& part) {
  is_reading_ = false;
  if (!backup_) return;
  if (!part) return frames_->close();
  sent_ += part->size();
  if (sent_ == backup_->size()) backup_.reset();
  for (std::size_t at = 0; at < part->size(); at += data_frame_bytes)
    frames_->send(client::data_frame, std::string_view(*part).substr(at, data_frame_bytes));
}

}  // namespace flotilla::db

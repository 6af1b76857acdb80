// Makes a backup and sends it to a client (Client::backup()).
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "client/frame_stream.hpp"
#include "db/clients/client_flow.hpp"
#include "flotilla/backup.hpp"
#include "flotilla/db.hpp"

namespace flotilla::detail {
class DbImpl;
}

namespace flotilla::db {

/// Thread: that of the stream.
class ClientBackup final : public ClientFlow, public std::enable_shared_from_this<ClientBackup> {
 public:
  /// `id`: of the request that asks for it.
  ClientBackup(detail::DbImpl& db, std::shared_ptr<client::FrameStream> frames, std::uint64_t id)
      : db_(db), frames_(std::move(frames)), id_(id) {}

  void start();
  void go_on() override;
  void end() override {
    ended_ = true;
    backup_.reset();
  }

 private:
  void watch(std::uint64_t sent);
  void begin_to_send(Result<Backup> made);
  void send(const Result<Bytes>& part);

  detail::DbImpl& db_;
  const std::shared_ptr<client::FrameStream> frames_;
  const std::uint64_t id_;
  std::shared_ptr<const Backup> backup_;  ///< set while it is sent
  bool is_reading_ = false;               ///< a job reads the next part
  std::uint64_t sent_ = 0;
  bool ended_ = false;
};

}  // namespace flotilla::db

// Sends the results of a live query to a client. A client that reads slowly gets only the newest one.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/frame_stream.hpp"
#include "client/protocol.hpp"
#include "db/clients/client_flow.hpp"
#include "db/queries/live_queries.hpp"

namespace flotilla::db {

class ClientQuery final : public ClientFlow, public std::enable_shared_from_this<ClientQuery> {
 public:
  ClientQuery(std::shared_ptr<client::FrameStream> frames, std::uint64_t id)
      : frames_(std::move(frames)), id_(id), memory_(frames_->stream()) {}

  void start(LiveQueries& live_queries, client::WantedQuery wanted) {
    auto begun = live_queries.add(std::move(wanted),
                                  [self = shared_from_this()](const auto& answer) { self->store_result(answer); });
    begun ? void(live_ = std::move(*begun)) : store_result(fail(begun.error()));
  }
  void go_on() override {
    if (frames_->unsent_bytes() > 0) return;
    std::unique_lock lock(mutex_);
    const auto newest = std::exchange(unsent_, std::nullopt);
    memory_.set(0);
    lock.unlock();
    if (newest) client::send_answer(*frames_, id_, *newest);
  }
  void end() override { live_ = {}; }

 private:
  /// Stores the newest result, and asks the stream's thread to send it. Thread: any.
  void store_result(const Result<model::Answer<Bytes>>& answer) {
    auto encoded = answer.map([](const auto& one) { return client::encode(one); });
    const std::lock_guard lock(mutex_);
    memory_.set(encoded ? encoded->size() : 0);
    if (!std::exchange(unsent_, std::move(encoded))) frames_->post([self = shared_from_this()] { self->go_on(); });
  }

  const std::shared_ptr<client::FrameStream> frames_;
  const std::uint64_t id_;
  model::LiveQuery live_;
  std::mutex mutex_;  ///< guards the rest
  std::optional<Result<std::string>> unsent_;
  detail::HeldMemory memory_;
};

}  // namespace flotilla::db

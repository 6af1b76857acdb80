// Sends a client what commands change (DB::subscribe()), as fast as the client reads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/frame_stream.hpp"
#include "commands/interface.hpp"
#include "db/clients/client_flow.hpp"
#include "flotilla/caller.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::detail {
class DbImpl;
}

namespace flotilla::db {

/// Waits for changes only when the client has received the last ones. What changes meanwhile stays in the memory of the
/// feed. If that is too short, the client gets the whole content again. Thread: that of the stream.
class ClientFeed final : public ClientFlow, public std::enable_shared_from_this<ClientFeed> {
 public:
  /// Turns an event into the types of the client. It is empty if those are the member's.
  using Conversion = std::function<Result<std::optional<Bytes>>(const Event&)>;
  /// Error: invalid_argument, if the client's types do not fit.
  static Result<Conversion> conversion_for(const Interface& interface, const Subscribe& wanted);

  ClientFeed(detail::DbImpl& db, std::shared_ptr<client::FrameStream> frames, std::uint64_t request_id,
             Subscribe wanted, bool must_continue, model::Caller caller, Conversion conversion);
  ~ClientFeed() override;

  void go_on() override;
  void end() override;

 private:
  class Content;
  struct Wait;
  struct Found;

  void wait();
  void begin_now();
  void report_advance();
  void take(Found& found);
  void end_with(const Error& error);
  void send_content();
  void watch(std::uint64_t steps);

  detail::DbImpl& db_;
  const std::shared_ptr<client::FrameStream> frames_;
  const std::uint64_t request_id_;  ///< a second answer to it says why the content cannot be read
  Subscribe wanted_;
  const model::Caller caller_;
  const bool must_continue_;  ///< the client would rather try another member than get a reset
  const Conversion conversion_;
  std::unique_ptr<Content> content_;  ///< set while the client gets the whole content
  std::shared_ptr<Wait> wait_;        ///< set while there is nothing to send
  std::uint64_t steps_ = 0;           ///< how often the client was ready for more
  bool awaits_turn_ = false;
  bool reports_advance_ = false;
  bool ended_ = false;
};

}  // namespace flotilla::db

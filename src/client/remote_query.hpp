// The live query of a client. It has a connection of its own, as a subscription does.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "client/answer_slot.hpp"
#include "client/errands.hpp"
#include "client/retries.hpp"

namespace flotilla::detail {

class RemoteQuery final : public Errand,
                          public model::LiveQuery::State,
                          public std::enable_shared_from_this<RemoteQuery> {
 public:
  RemoteQuery(client::WantedQuery wanted, model::AnswerHandler<Bytes> handler)
      : wanted_(std::move(wanted)), slot_(std::move(handler)) {}

  void start(StreamMux& mux, const ClientOptions& options, const client::Link::Options& known) override {
    log_sink_ = options.log_sink;
    timeout_ = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>(wanted_.options.timeout.value_or(options.timeout).count(), 0, INT32_MAX));
    // receive() sets `at_least`, so that results stay in log order after a failover. With `at_least`, the default consistency would
    // become local, so it is fixed here.
    if (!wanted_.options.consistency && !wanted_.options.at_least)
      wanted_.options.consistency = Consistency::linearizable;
    link_ = client::Route::open(
        mux, known, options.through,
        client::Link::Events{
            .up = [self = shared_from_this()] { self->ask(); },
            .frame = [self = shared_from_this()](const net::ReceivedFrame& frame) { self->receive(frame); },
            .down = [self = shared_from_this()](const Error&) { self->is_served_ = false; },
            .denied = [self = shared_from_this()](const Error& why) { self->deny(why); }});
  }
  /// Does nothing while the handler runs, because no frames are read then, and the member would wrongly seem silent.
  void tick() override {
    if (slot_.is_running()) return;
    if (Clock::now() >= leave_at_.load()) link_->leave(Error(Errc::closed, "it could not run the query"));
    Errand::tick();
  }
  void end() override {
    if (forked()) return abandon(shared_from_this());
    ended_ = true;
    link_->close();
    slot_.close();
  }
  Result<void> connected() const override {
    if (forked()) return fail(Error(Errc::forked));
    if (auto denied = denial()) return fail(std::move(*denied));
    if (ended_) return fail(Errc::shutting_down, "the live query has ended, because its client was closed");
    if (is_served_ && link_->has_leader()) return {};
    return fail(client::with_reasons(Errc::no_leader, "the live query gets no results now, and keeps trying",
                                     link_->reasons()));
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Clock::time_point never = Clock::time_point::max();
  /// How long the client waits before it leaves a member that cannot run the query. If no member can, this pause keeps the client
  /// from flooding the cluster with connections.
  static constexpr std::chrono::milliseconds leave_after{300};

  void ask() {
    leave_at_ = never;
    const auto [kind, body] = client::with_signature(wanted_.options.signature, client::Ask::live_query,
                                                     client::encode(wanted_.name, wanted_.args, wanted_.options));
    if (body.size() > link_->request_bytes_max())
      return deny({Errc::entry_too_large,
                   fmt::format("the arguments exceed the member's limit of {} bytes", link_->request_bytes_max())});
    link_->send(kind, {.id = 1, .timeout = timeout_}, body);
  }
  void deny(const Error& why) {
    if (ended_) return;
    slot_.deliver(fail(why), log_sink_);
    end_with(why);
  }
  void receive(const net::ReceivedFrame& frame) {
    if (frame.type != client::answer_frame || leave_at_.load() != never) return;
    Decoder in(frame.body.view());
    const auto answer = client::decode_answer(client::decode_result(in));
    if (answer) wanted_.options.at_least = answer->index;
    if (!answer && model::is_denied(answer.error())) return deny(answer.error());
    // Both kinds of errors make the client try another member. The handler only hears of those that may last.
    const bool is_transient = !answer && (client::is_closing(answer.error()) || client::is_of_member(answer.error()) ||
                                          answer.error() == Errc::no_leader);
    const bool may_last =
        !answer && (answer.error() == Errc::unknown_command || client::has_met_damage(answer.error()) ||
                    client::has_other_types(answer.error()));
    is_served_ = !is_transient && !may_last;
    if (!is_served_) leave_at_ = Clock::now() + leave_after;
    if (!is_transient) slot_.deliver(answer, log_sink_);
  }

  client::WantedQuery wanted_;
  client::AnswerSlot slot_;
  std::uint32_t timeout_ = 0;
  std::atomic<bool> is_served_ = false;
  std::atomic<Clock::time_point> leave_at_ = never;
  LogSink log_sink_;
};

}  // namespace flotilla::detail

// Receives the result of a query in parts, on a connection of its own.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "client/errands.hpp"

namespace flotilla::detail {

/// The query is never sent again, because another member would answer from another snapshot.
class QueryParts final : public Errand, public std::enable_shared_from_this<QueryParts> {
 public:
  using Sink = std::function<Result<void>(std::string_view)>;
  QueryParts(client::WantedQuery wanted, Sink sink) : wanted_(std::move(wanted)), sink_(std::move(sink)) {}

  void start(StreamMux& mux, const ClientOptions& options, const client::Link::Options& known) override {
    patience_ = std::min<std::chrono::milliseconds>(options.timeout, std::chrono::hours(24));
    give_up_ = std::chrono::steady_clock::now() + patience_;
    client::Link::Options link = known;
    link.needs_leader = wanted_.options.consistency != Consistency::local;
    link.leaderless_max = std::chrono::hours(24 * 365);  // a query that has begun needs no leader
    const auto self = shared_from_this();
    const auto lose = [self](const Error& error) {
      self->finish(fail(client::with_reasons(error.errc(), "the member was lost", self->link_->reasons())));
    };
    link_ = client::Route::open(
        mux, link, options.through,
        client::Link::Events{.up = [self] { self->ask(); },
                             .frame = [self](const net::ReceivedFrame& frame) { self->receive(frame); },
                             .down = lose,
                             .denied = [self](const Error& why) { self->finish(fail(why)); }});
  }
  void tick() override {
    // A slow sink holds up the reading, and so the greetings, for as long as the member waits for its client.
    link_->stay(std::chrono::steady_clock::now() - link_->greeted_at() < patience_ + std::chrono::seconds(30));
    Errand::tick();
    if (has_asked_ || std::chrono::steady_clock::now() < give_up_) return;
    finish(
        fail(client::with_reasons(Errc::no_leader, "no member of the cluster has answered in time", link_->reasons())));
  }
  void end() override { finish(fail(Error(Errc::shutting_down, "the client was closed"))); }

  /// Returns the member's last answer, which follows all parts.
  std::future<Result<Bytes>> result() { return done_.get_future(); }

 private:
  void ask() {
    if (has_asked_.exchange(true)) return;
    const auto timeout = wanted_.options.timeout.value_or(std::chrono::milliseconds::max()).count();
    link_->send(client::Ask::query_in_parts,
                {.id = 1, .timeout = static_cast<std::uint32_t>(std::clamp<std::int64_t>(timeout, 0, INT32_MAX))},
                client::encode(wanted_.name, wanted_.args, wanted_.options));
  }
  void receive(const net::ReceivedFrame& frame) {
    if (ended_) return;
    Decoder in(frame.body.view());
    if (frame.type == client::answer_frame) return finish(client::decode_result(in));
    if (frame.type != client::data_frame) return;
    if (const Result<void> taken = sink_(in.rest()); !taken) finish(fail(taken.error()));
  }
  void finish(Result<Bytes> result) {
    if (ended_.exchange(true)) return;
    link_->close();
    done_.set_value(std::move(result));
  }

  const client::WantedQuery wanted_;
  const Sink sink_;
  std::chrono::milliseconds patience_{0};
  std::chrono::steady_clock::time_point give_up_;
  std::atomic<bool> has_asked_ = false;
  std::promise<Result<Bytes>> done_;
};

}  // namespace flotilla::detail

// Subscriptions and backups of a client. Each has a connection of its own, so that it does not hold up calls.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <exception>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/fork.hpp"
#include "base/log_sink.hpp"
#include "client/protocol.hpp"
#include "client/route.hpp"
#include "files/file.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/tokens.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::detail {

/// Work for which a client has a connection of its own.
class Errand {
 public:
  virtual ~Errand() = default;
  virtual void start(StreamMux& mux, const ClientOptions& options, const client::Link::Options& known) = 0;
  virtual void end() = 0;
  virtual void tick() { link_->tick(std::chrono::steady_clock::now()); }
  bool ended() const { return ended_; }
  bool forked() const { return forked_since(fork_generation_); }

 protected:
  /// Ends the errand because a member has refused it for good. Returns false if it had ended before.
  bool end_with(const Error& denial) {
    if (ended_) return false;
    std::call_once(denies_, [&] { denial_ = denial; });
    is_denied_ = true;
    ended_ = true;
    link_->close();
    return true;
  }
  std::optional<Error> denial() const { return is_denied_ ? denial_ : std::nullopt; }

  std::shared_ptr<client::Route> link_;
  std::atomic<bool> ended_ = false;

 private:
  const std::uint64_t fork_generation_ = fork_generation();
  std::once_flag denies_;
  std::optional<Error> denial_;  ///< set before is_denied_
  std::atomic<bool> is_denied_ = false;
};

class RemoteFeed final : public Errand, public std::enable_shared_from_this<RemoteFeed> {
 public:
  RemoteFeed(Subscribe wanted, ClientFeedHandler handler) : wanted_(std::move(wanted)), handler_(std::move(handler)) {}

  void start(StreamMux& mux, const ClientOptions& options, const client::Link::Options& known) override {
    log_sink_ = options.log_sink;
    client::Link::Options patient = known;
    patient.leaderless_max = std::chrono::seconds(5);  // another member may not know the changes, and would reset it
    link_ = client::Route::open(
        mux, patient, options.through,
        client::Link::Events{
            .up = [self = shared_from_this()] { self->ask(); },
            .frame = [self = shared_from_this()](const net::ReceivedFrame& frame) { self->receive(frame); },
            .down = [](const Error&) {},
            .denied = [self = shared_from_this()](const Error& why) { self->deny(why); }});
  }
  /// While the handler runs, nothing is read, so the member may seem silent.
  void tick() override {
    if (caller_.load() != std::thread::id()) return;
    if (Clock::now() >= restart_at_.load())
      link_->leave(Error(Errc::closed, "the handler has thrown, so the subscription begins again"));
    Errand::tick();
  }
  Result<void> connected() const {
    if (auto denied = denial()) return fail(std::move(*denied));
    if (ended_) return fail(Errc::shutting_down, "the subscription has ended, or its client was closed");
    if (const std::lock_guard lock(refusal_mutex_); type_refusal_) return fail(*type_refusal_);
    if (link_->has_leader() && restart_at_.load() == never) return {};
    return fail(
        client::with_reasons(Errc::no_leader, "the subscription gets no news now, and keeps trying", link_->reasons()));
  }
  /// Like end(), but keeps the handler and the connection.
  void silence() {
    ended_ = true;
    if (caller_ == std::this_thread::get_id()) return;
    const std::lock_guard running(running_);
  }
  /// Waits until the handler is not running, unless the handler itself is the caller.
  void end() override {
    ended_ = true;
    link_->close();
    if (caller_ == std::this_thread::get_id()) return;
    ClientFeedHandler last;  // destroyed after the lock is released, because it may own the subscription
    const std::lock_guard running(running_);
    last.swap(handler_);
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Clock::time_point never = Clock::time_point::max();
  static constexpr std::chrono::milliseconds restart_pause{500};

  bool awaits_contents() const { return !wanted_.from && client::wants_contents(wanted_); }
  void ask() {
    restart_at_ = never;
    link_->stay(awaits_contents());
    // Only the last member that may have the changes gets the chance to send a reset.
    const bool must_continue = (wanted_.from || wanted_.after) && refusals_ + 1 < link_->known().addresses.size();
    awaits_start_ = wanted_.from_now && !wanted_.from && !wanted_.after;
    const auto [kind, body] =
        client::with_signature(wanted_.signature, client::Ask::subscribe, client::encode(wanted_, must_continue));
    link_->send(kind, {.id = 1}, body);
  }
  /// The handler may have taken only a part of the news, so it gets the whole content again.
  void restart(std::string_view why) {
    wanted_.from.reset();
    owes_reset_ = wanted_.from_now = !client::wants_contents(wanted_);
    wanted_.after.reset();
    restart_at_ = Clock::now() + restart_pause;
    log_line(log_sink_, LogLevel::error, "the handler of a subscription has thrown: {}. It continues with a reset",
             why);
  }
  /// The subscription keeps trying, because another member or a later program may have the types.
  void note_types(const Result<Bytes>& answer) {
    if (!answer && !cause_of(answer.error()).has(Cause::other_types)) return;
    std::optional<Error> before;
    {
      const std::lock_guard lock(refusal_mutex_);
      before = std::exchange(type_refusal_, answer ? std::nullopt : std::optional(answer.error()));
    }
    if (!answer && !before)
      log_line(log_sink_, LogLevel::warning, "a subscription gets no news: {}", answer.error().message());
  }
  void deny(const Error& why) {
    if (end_with(why)) log_line(log_sink_, LogLevel::warning, "a subscription has ended: {}", why.message());
  }
  void receive(const net::ReceivedFrame& frame) {
    Decoder in(frame.body.view());
    if (frame.type == client::answer_frame) {
      const Result<Bytes> answer = client::decode_result(in);
      note_types(answer);
      if (!answer && cause_of(answer.error()).has(Cause::missed_changes)) ++refusals_;
      if (!answer) model::is_denied(answer.error()) ? deny(answer.error()) : link_->leave(answer.error());
    }
    if (frame.type != client::news_frame || restart_at_.load() != never) return;
    const client::NewsFrame news = client::decode_news(in);
    if (!in.done()) return link_->leave(Error(Errc::damaged, "sent malformed news"));
    const std::lock_guard running(running_);
    if (ended_) return;
    if (news.position.index) wanted_.from = news.position;
    if (news.reset && !news.position.index) wanted_.from.reset();  // until the whole content has arrived
    link_->stay(awaits_contents());                                // another member would begin the content again
    refusals_ = 0;
    const bool is_reset = std::exchange(owes_reset_, false) || news.reset;
    const bool is_start = std::exchange(awaits_start_, false);
    if (news.only_advances && !is_reset && !is_start) return;
    caller_ = std::this_thread::get_id();
    try {
      handler_({.position = news.position, .reset = is_reset, .events = news.events});
    } catch (const std::exception& thrown) {
      restart(thrown.what());
    } catch (...) {
      restart("something that is not a std::exception");
    }
    caller_ = std::thread::id();
  }

  Subscribe wanted_;
  std::size_t refusals_ = 0;   ///< of members that lack the changes, since the last news
  bool awaits_start_ = false;  ///< the handler learns when a subscription from now has begun
  bool owes_reset_ = false;    ///< the next member will not know that changes were missed
  ClientFeedHandler handler_;
  mutable std::mutex refusal_mutex_;
  std::optional<Error> type_refusal_;  ///< by the last member that has answered; guarded by refusal_mutex_
  std::mutex running_;                 ///< held while the handler runs
  std::atomic<std::thread::id> caller_;
  std::atomic<Clock::time_point> restart_at_ = never;
  LogSink log_sink_;
};

/// Receives a backup and writes it into a new file, or passes it on.
class Download final : public Errand, public std::enable_shared_from_this<Download> {
 public:
  using Progress = std::function<void(std::uint64_t, std::uint64_t)>;
  Download(std::filesystem::path path, Progress progress, Consistency consistency)
      : path_(std::move(path)),
        temporary_(state::unfinished_name(path_)),
        progress_(std::move(progress)),
        consistency_(consistency) {}
  using Sink = std::function<Result<void>(std::string_view)>;
  Download(Sink sink, Progress progress, Consistency consistency)
      : sink_(std::move(sink)), progress_(std::move(progress)), consistency_(consistency) {}

  void start(StreamMux& mux, const ClientOptions& options, const client::Link::Options& known) override {
    const auto timeout = static_cast<std::uint32_t>(std::clamp<std::int64_t>(options.timeout.count(), 0, INT32_MAX));
    timeout_ = std::chrono::milliseconds(timeout);
    give_up_ = std::chrono::steady_clock::now() + timeout_;
    client::Link::Options wanted = known;
    wanted.needs_leader = consistency_ != Consistency::local;
    wanted.leaderless_max = std::chrono::hours(24 * 365);  // a backup that has begun needs no leader
    const auto ask = [self = shared_from_this(), timeout] {
      self->link_->send(client::Ask::backup, {.id = 1, .timeout = timeout},
                        std::string(1, static_cast<char>(self->consistency_)));
    };
    link_ = client::Route::open(
        mux, wanted, options.through,
        client::Link::Events{
            .up = ask,
            .frame = [self = shared_from_this()](const net::ReceivedFrame& frame) { self->receive(frame); },
            .down =
                [self = shared_from_this()](const Error& error) {
                  self->finish(fail(client::with_reasons(error.errc(), "the member was lost, so no backup was kept",
                                                         self->link_->reasons())));
                },
            .denied = [self = shared_from_this()](const Error& why) { self->finish(fail(why)); }});
  }
  void tick() override {
    // The member answers greetings while the backup waits or is made. Beyond the timeout, silence is no longer excused.
    // A pipe may hold up the reading, and so the greetings, for as long as the member waits for its client.
    const auto excused = timeout_ + std::chrono::seconds(sink_ ? 20 : 0);
    link_->stay(std::chrono::steady_clock::now() - link_->greeted_at() < excused);
    Errand::tick();
    if (link_->is_up() || size_ > 0 || std::chrono::steady_clock::now() < give_up_) return;
    finish(
        fail(client::with_reasons(Errc::no_leader, "no member of the cluster has answered in time", link_->reasons())));
  }
  void end() override { finish(fail(Error(Errc::shutting_down, "the client was closed"))); }

  Result<void> create() {
    if (!path_.has_filename()) return fail(Errc::invalid_argument, "a backup needs the name of a file");
    if (auto unused = state::check_backup_can_begin(files_, path_); !unused) return unused;
    auto file = files_.open(temporary_, files::FileSystem::Mode::create);
    if (!file) return fail(file.error());
    file_ = std::move(*file);
    return {};
  }
  std::future<Result<void>> result() { return done_.get_future(); }

 private:
  void receive(const net::ReceivedFrame& frame) {
    if (ended_) return;
    Decoder in(frame.body.view());
    if (frame.type == client::answer_frame) {
      const Result<Bytes> size = client::decode_result(in);
      if (!size) {
        return finish(fail(size.error().errc(),
                           fmt::format("{} answered: {}", link_->address(), size.error().message()), size.error()));
      }
      size_ = Decoder(*size).u64();
    } else if (frame.type == client::data_frame) {
      if (auto written = sink_ ? sink_(in.rest()) : file_->write_at(written_, in.rest()); !written)
        return finish(written);
      written_ += in.rest().size();
      try {
        if (progress_) progress_(written_, size_);
      } catch (...) {
        if (stop(false)) done_.set_exception(std::current_exception());
        return;
      }
      if (written_ == size_) finish(sink_ ? Result<void>() : complete());
    }
  }
  Result<void> complete() {
    if (const auto backup = state::read_backup(files_, temporary_); !backup && backup.error() == Errc::damaged) {
      return fail(Errc::damaged,
                  "what the member sent is not a complete backup, so no file was kept. Try another member");
    }
    if (auto synced = file_->sync(); !synced) return synced;
    // The download may have taken hours.
    if (auto unused = state::check_backup_name(files_, path_); !unused) return unused;
    if (auto renamed = files_.rename(temporary_, path_); !renamed) return renamed;
    auto synced = files_.sync_directory(files::directory_of(path_));
    if (!synced) static_cast<void>(files_.remove(path_));
    return synced;
  }
  void finish(Result<void> result) {
    if (stop(result.has_value())) done_.set_value(std::move(result));
  }
  /// Returns false if the download had already ended.
  bool stop(bool is_complete) {
    if (ended_.exchange(true)) return false;
    link_->close();
    if (!is_complete && !sink_) static_cast<void>(files::remove_if_exists(files_, temporary_));
    return true;
  }

  files::FileSystem& files_ = files::posix_file_system();
  const std::filesystem::path path_;
  const std::filesystem::path temporary_;
  const Sink sink_;
  const Progress progress_;
  const Consistency consistency_;
  std::unique_ptr<files::File> file_;
  std::chrono::milliseconds timeout_{0};
  std::chrono::steady_clock::time_point give_up_;
  std::uint64_t written_ = 0;
  std::atomic<std::uint64_t> size_ = 0;
  std::promise<Result<void>> done_;
};

}  // namespace flotilla::detail

// The functions of flotilla/client.hpp. Calls that have no answer yet are kept, and are sent again to another member if
// the connection is lost.
#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <thread>
#include <unordered_set>

#include <fmt/format.h>

#include "base/detached.hpp"
#include "base/fork.hpp"
#include "base/log_sink.hpp"
#include "client/connector.hpp"
#include "client/errands.hpp"
#include "client/internal_calls.hpp"
#include "client/issuer_rights.hpp"
#include "client/lease_keeper.hpp"
#include "client/pipeline.hpp"
#include "client/protocol.hpp"
#include "client/query_parts.hpp"
#include "client/record.hpp"
#include "client/remote_query.hpp"
#include "client/retries.hpp"
#include "client/route.hpp"
#include "client/token_text.hpp"
#include "client/until_known.hpp"
#include "commands/lease_calls.hpp"
#include "files/file.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/function_json.hpp"
#include "flotilla/model/recorded.hpp"
#include "net/port/port.hpp"
#include "net/tcp/socket.hpp"
#include "net/wire/address.hpp"
#include "schema/migration/driver.hpp"
#include "services/change.hpp"

namespace flotilla {
namespace detail {
namespace {

using client::Ask;
using client::is_closing;
using client::is_of_member;
using client::was_refused;
using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr milliseconds tick_interval{50};
/// How often a client without calls asks for the addresses of the members.
constexpr milliseconds idle_interval{3000};
/// The member ends a call at its deadline. Its answer, which says more than ours, gets this time to arrive.
constexpr milliseconds answer_time{100};
/// A call is deferred only if this time is left, so that its caller learns of the refusal if it stays.
constexpr milliseconds deferral_time{500};
/// A repeated command is recognised for this long after its deadline.
constexpr milliseconds request_memory_beyond{60'000};
constexpr milliseconds longest = std::chrono::hours(24 * 365);

Error foreign_caller() {
  return {Errc::invalid_argument,
          "a Client cannot call for another caller: set ClientOptions::token. Nothing was sent"};
}

}  // namespace

/// Thread: any.
class ClientImpl : public std::enable_shared_from_this<ClientImpl> {
 public:
  using Done = Completion;

  ClientImpl(ClientOptions options, std::shared_ptr<net::SecretFile> secrets)
      : options_(std::move(options)), secrets_(std::move(secrets)), calls_port_(options_, secrets_) {}

  void start() {
    link_ = client::Route::open(
        calls_port_.mux(),
        {.addresses = options_.addresses,
         .only_these = options_.only_these,
         .cluster_id = options_.cluster_id,
         .token = options_.token,
         .token_file = options_.token_file},
        options_.through,
        client::Link::Events{
            .up = [self = shared_from_this()] { self->send_all(); },
            .frame = [self = shared_from_this()](const net::ReceivedFrame& frame) { self->receive(frame); },
            .down = [self = shared_from_this()](const Error& error) { self->interrupted(error); },
            .denied = [self = shared_from_this()](const Error& why) { self->end_all(why); }});
    calls_port_.every(idle_interval, [weak = std::weak_ptr(link_)] {
      const auto link = weak.lock();
      if (link) link->tick(Clock::now());
      return link != nullptr;
    });
  }

  void close() {
    lease_keeper_.close();
    link_->close();
    std::map<std::uint64_t, Call> calls;
    std::vector<std::shared_ptr<Errand>> errands;
    {
      const std::lock_guard lock(mutex_);
      closed_ = true;
      calls.swap(calls_);
      pipeline_ = {};
      errands.swap(errands_);
    }
    for (auto& [id, call] : calls) end(call, fail(Error(Errc::shutting_down, "the client was closed")), false);
    for (const auto& errand : errands) errand->end();
    if (errands_port_) errands_port_->close();
    calls_port_.close();
  }

  void command(std::string_view name, std::span<const std::string_view> args, Done done, CallOptions call) {
    if (!call.caller.name().empty()) return done(fail(foreign_caller()));
    const milliseconds timeout = call.timeout.value_or(options_.timeout);
    const auto memory = static_cast<std::uint64_t>(call.request_memory.value_or(milliseconds(0)).count());
    const auto lifetime =
        static_cast<std::uint64_t>((std::clamp(timeout, milliseconds(0), longest) + request_memory_beyond).count());
    std::string body;
    Encoder out(body);
    out.u64(memory).bytes(name).u32(static_cast<std::uint32_t>(args.size()));
    for (const std::string_view arg : args) out.bytes(arg);
    // A renewal may run twice, and must not wait for other commands.
    add({.kind = Ask::command,
         .body = std::move(body),
         .done = std::move(done),
         .signature = std::move(call.signature),
         .request_id = std::move(call.request_id),
         .has_turn = name != renew_leases_command,
         .lifetime = lifetime * 1000},
        timeout);
  }

  /// `body`: what follows the head of the request.
  void ask(Ask kind, std::string body, Done done, milliseconds timeout, SharedSignature signature = {}) {
    add({.kind = kind, .body = std::move(body), .done = std::move(done), .signature = std::move(signature)}, timeout);
  }

  Result<Bytes> ask_and_wait(Ask kind, std::string body, milliseconds timeout, SharedSignature signature = {}) {
    if (is_in_completion()) return fail(Error(Errc::would_deadlock));
    std::promise<Result<Bytes>> promise;
    auto future = promise.get_future();
    ask(
        kind, std::move(body), [&promise](Result<Bytes> result) { promise.set_value(std::move(result)); }, timeout,
        std::move(signature));
    return future.get();
  }

  Result<void> start(const std::shared_ptr<Errand>& errand) {
    if (forked()) return fail(Error(Errc::forked));
    const client::Link::Options known = link_->known();
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return fail(Error(Errc::shutting_down, "the client was closed"));
      if (!errands_port_) {
        errands_port_.emplace(options_, secrets_);
        errands_port_->every(tick_interval, [weak = weak_from_this()] {
          const auto self = weak.lock();
          return self && self->tick_errands();
        });
      }
      errand->start(errands_port_->mux(), options_, known);
      errands_.push_back(errand);
    }
    errand->tick();
    return {};
  }

  const ClientOptions& options() const { return options_; }
  const std::shared_ptr<client::IssuerRights>& issuer_rights() const { return issuer_rights_; }
  client::LeaseKeeper& lease_keeper() { return lease_keeper_; }
  Index index() const { return Index{index_.load()}; }
  bool forked() const { return forked_since(fork_generation_); }
  bool is_in_completion() const { return calls_port_.is_own_thread(); }
  bool is_own_thread() const {
    return calls_port_.is_own_thread() || (errands_port_ && errands_port_->is_own_thread());
  }

 private:
  struct Call {
    Ask kind;
    std::string body;
    Done done;
    Clock::time_point deadline = {};
    SharedSignature signature;
    std::string request_id = {};  ///< that the caller has given to a command
    bool has_turn = false;        ///< it is in the pipeline
    /// A paused member may forward its copy of a command after the cluster has forgotten the request id. To prevent a
    /// second run, all copies with such an id expire at the log time `until`, which is `lifetime` microseconds after the first send.
    std::uint64_t lifetime = 0;
    std::uint64_t until = 0;
    std::optional<Clock::time_point> deferred = {};  ///< see renew() and defer()
    unsigned members_tried = 0;                      ///< that had a damaged pair, or an older program
    bool has_sent_text = false;                      ///< of its signature, with its last copy
    unsigned sent = 0;                               ///< how often
    std::uint64_t connection = 0;                    ///< on which it was sent last
  };

  void add(Call call, milliseconds timeout) {
    if (forked()) return call.done(fail(Error(Errc::forked)));
    call.deadline = Clock::now() + std::clamp(timeout, milliseconds(0), longest);
    const bool has_turn = call.has_turn;
    std::unique_lock lock(mutex_);
    if (closed_) {
      lock.unlock();
      return call.done(fail(Error(Errc::shutting_down, "the client was closed")));
    }
    const std::uint64_t id = ++last_id_;
    if (has_turn) pipeline_.add(id, call.lifetime);
    calls_.emplace_hint(calls_.end(), id, std::move(call));
    const bool is_first = !std::exchange(ticking_, true);
    lock.unlock();
    if (is_first)
      calls_port_.every(tick_interval, [weak = weak_from_this()] {
        const auto self = weak.lock();
        return self && self->tick();
      });
    has_turn ? send_commands() : send(id);
  }

  /// Only one thread does this at a time, so that the commands leave in their order. It also sends those that others add meanwhile.
  void send_commands() {
    const std::uint64_t log_time = link_->log_time();
    std::unique_lock lock(mutex_);
    if (is_sending_ || paused_at_ || log_time == 0) return;
    is_sending_ = true;
    while (const auto next = connected_ && !paused_at_ ? pipeline_.take(log_time) : std::nullopt) {
      const std::uint64_t connection = connections_;
      lock.unlock();
      try {
        send(next->id, &next->turn, connection);
      } catch (...) {
        lock.lock();
        is_sending_ = false;
        pipeline_.repeat(next->id);
        throw;
      }
      lock.lock();
    }
    is_sending_ = false;
  }

  /// Sends a call if a member answers. Otherwise, send_all() does it later. A `turn` is valid only for its `connection`.
  void send(std::uint64_t id, const state::ClientTurn* turn = nullptr, std::uint64_t connection = 0) {
    client::RequestHead head{.id = id};
    const std::uint64_t bytes_max = link_->request_bytes_max();
    const std::uint64_t log_time = link_->log_time();
    Ask kind{};
    std::string body;
    {
      const std::lock_guard lock(mutex_);
      const auto found = calls_.find(id);
      if (found == calls_.end() || !connected_) return;
      Call& call = found->second;
      if (turn != nullptr ? connection != connections_ : call.connection == connections_) return;
      if (call.sent == 0 && !call.request_id.empty() && log_time != 0) call.until = log_time + call.lifetime;
      call.connection = connections_;
      ++call.sent;
      const auto left = std::chrono::duration_cast<milliseconds>(call.deadline - Clock::now()).count();
      head.timeout = static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 0, UINT32_MAX - 1));
      kind = call.kind;
      constexpr std::size_t usual_head_bytes = 128;
      body.reserve(usual_head_bytes + call.body.size());
      if (const SharedSignature& signature = call.signature) {
        // Only an answer proves that the member has the text, because threads may send their calls in another order.
        call.has_sent_text = !known_signatures_.contains(signature->hash);
        encode(client::SignatureHead{signature->hash, call.has_sent_text ? signature->text : std::string_view(),
                                     std::exchange(kind, Ask::with_signature)},
               body);
      }
      if (call.kind == Ask::command)
        Encoder(body).bytes(turn != nullptr ? state::request_id_of(*turn, call.request_id) : call.request_id);
      body += call.body;
      if (call.until != 0) Encoder(body).u64(call.until);
    }
    if (body.size() > bytes_max) {
      return finish(id,
                    fail(Errc::entry_too_large,
                         fmt::format("the request has {} bytes, and the member accepts {}; nothing was sent",
                                     body.size(), bytes_max)),
                    true);
    }
    link_->send(kind, head, body);
  }

  void send_all() {
    std::vector<std::uint64_t> ids;
    {
      const std::lock_guard lock(mutex_);
      connected_ = true;
      ++connections_;
      known_signatures_.clear();
      pipeline_.restart();
      paused_at_.reset();
      for (const auto& [id, call] : calls_) {
        if (!call.has_turn) ids.push_back(id);
      }
    }
    send_commands();
    for (const std::uint64_t id : ids) send(id);
  }

  void receive(const net::ReceivedFrame& frame) {
    take_answer(frame);
    send_commands();
  }

  void take_answer(const net::ReceivedFrame& frame) {
    Decoder in(frame.body.view());
    const std::uint64_t id = in.u64();
    const ErrorHead head = decode_error_head(in);
    if (!in.ok()) return;
    if (head.code == Errc{}) return finish(id, Bytes(in.rest()), true);
    Error error = head.with(in.rest());
    if (error == Errc::command_failed && give_new_turn(id, error)) return;
    if (error == Errc::timeout && renew(id)) return;
    if (error == Errc::overloaded && defer(id)) return;
    if (can_repeat(id, error)) return link_->leave(client::reason_to_leave(error));  // send_all() repeats it
    if (error == Errc::shutting_down) error = Error(Errc::no_leader, "the member is closing");
    finish(id, fail(std::move(error)), true);
  }

  /// Handles the refusals of a session. Returns false if the call ends with `error`, which this may change.
  bool give_new_turn(std::uint64_t id, Error& error) {
    const auto expires = state::expiry_after_session_ended(error);
    if (!expires && !state::is_out_of_turn(error)) return false;
    const std::lock_guard lock(mutex_);
    const auto found = calls_.find(id);
    if (found == calls_.end()) return true;
    Call& call = found->second;
    if (expires && call.sent > 1 && call.request_id.empty()) {
      error = Error(Errc::timeout, "the cluster has forgotten the session of this client");
      return false;
    }
    --call.sent;
    expires ? pipeline_.move_to_new_session(id, *expires) : pipeline_.repeat(id);
    return true;
  }

  /// Requires: mutex_.
  void send_after_greeting(std::uint64_t id, Call& call) {
    call.connection = 0;
    (call.has_turn ? paused_at_ : call.deferred) = Clock::now();
    pipeline_.repeat(id);
  }

  /// If the only copy of a command has expired early, the estimate of the log's time was wrong. tick() then sends the
  /// command again after the next greeting, which has a better one.
  bool renew(std::uint64_t id) {
    const std::lock_guard lock(mutex_);
    const auto found = calls_.find(id);
    if (found == calls_.end()) return false;
    Call& call = found->second;
    if (call.until == 0 || call.sent != 1 || Clock::now() + answer_time >= call.deadline) return false;
    call.sent = 0;
    send_after_greeting(id, call);
    return true;
  }

  /// If a member has no room for a later copy of a command, only another copy can tell what became of the first. tick() sends
  /// it after the next greeting.
  bool defer(std::uint64_t id) {
    const std::lock_guard lock(mutex_);
    const auto found = calls_.find(id);
    if (found == calls_.end()) return false;
    Call& call = found->second;
    if (call.kind != Ask::command || call.sent < 2 || Clock::now() + deferral_time >= call.deadline) return false;
    --call.sent;
    send_after_greeting(id, call);
    return true;
  }

  bool can_repeat(std::uint64_t id, const Error& error) {
    const bool is_newer = cause_of(error).has(Cause::newer_caller);
    const std::size_t members = client::has_met_damage(error) || is_newer ? link_->known().addresses.size() : 0;
    const std::lock_guard lock(mutex_);
    const auto found = calls_.find(id);
    if (found == calls_.end() || !works_anywhere(found->second.kind) || Clock::now() >= found->second.deadline)
      return false;
    const bool has_others = (!options_.only_these && options_.through.empty()) || options_.addresses.size() > 1;
    // A member without peers keeps its damage, and all may have an older program. So each address gets only one try.
    const bool may_be_alone = members > 0 && ++found->second.members_tried < members;
    if (!is_closing(error) && !may_be_alone && !(is_of_member(error) && has_others)) return false;
    if (is_newer || (found->second.kind == Ask::change && error != Errc::outcome_unknown))
      --found->second.sent;  // it did nothing
    return true;
  }

  /// `answered`: the result came from a member.
  void finish(std::uint64_t id, Result<Bytes> result, bool answered) {
    std::unique_lock lock(mutex_);
    const auto found = calls_.find(id);
    if (found == calls_.end()) return;
    Call call = std::move(found->second);
    calls_.erase(found);
    pipeline_.remove(id);
    if (result && call.has_sent_text && call.connection == connections_) known_signatures_.insert(call.signature->hash);
    if (result && call.kind == Ask::command && result->size() >= sizeof(std::uint64_t)) {
      const std::size_t size = result->size() - sizeof(std::uint64_t);
      index_ = std::max(index_.load(), Decoder(std::string_view(*result).substr(size)).u64());
      result->resize(size);
    }
    lock.unlock();
    end(call, std::move(result), answered);
  }

  /// A member that refuses a command does not know what an earlier one did with it.
  void end(const Call& call, Result<Bytes> result, bool answered) const {
    const bool others = call.sent > (answered ? 1u : 0u);
    const bool is_command = call.kind == Ask::command;
    if ((is_command || call.kind == Ask::change) && !result && others &&
        (!answered || !is_command || was_refused(result.error()))) {
      const std::string why =
          detail::cause_of(result.error()).reworded(detail::Cause::unsent, "that copy was not passed on");
      result =
          fail(Errc::outcome_unknown,
               fmt::format("the {} was sent, but its result did not arrive ({}{}). It may still take effect. "
                           "{}",
                           is_command ? "command" : "change", answered ? "a later copy of it was refused: " : "", why,
                           is_command ? detail::row_of(detail::Cause::needs_request_id).phrase
                                      : "Repeat the call to complete it"),
               is_command ? detail::Cause::needs_request_id : detail::CauseSet());
    }
    // An exception would end the timer that watches the deadlines of all calls.
    if (const auto thrown = net::thrown_by([&] { call.done(std::move(result)); }))
      log_line(options_.log_sink, LogLevel::error, "the completion of a call has thrown: {}", *thrown);
  }

  /// Work for this one member ends with the connection.
  void interrupted(const Error& error) {
    std::vector<std::uint64_t> ended;
    {
      const std::lock_guard lock(mutex_);
      connected_ = false;
      for (const auto& [id, call] : calls_) {
        if ((!works_anywhere(call.kind) || sets_all_members(call.kind, call.body)) && call.sent > 0)
          ended.push_back(id);
      }
    }
    for (const std::uint64_t id : ended) {
      finish(id,
             fail(Errc::io_error,
                  fmt::format("the connection was lost ({}); the member may still do it", error.message()), error),
             false);
    }
  }

  void end_all(const Error& why) {
    std::map<std::uint64_t, Call> calls;
    {
      const std::lock_guard lock(mutex_);
      calls.swap(calls_);
      pipeline_ = {};
    }
    for (auto& [id, call] : calls) end(call, fail(why), false);
  }

  /// Whether another member could answer none of the calls that wait.
  bool needs_this_member() {
    const std::lock_guard lock(mutex_);
    return !calls_.empty() &&
           std::ranges::none_of(calls_, [](const auto& call) { return works_anywhere(call.second.kind); });
  }

  /// Returns false if there is nothing to do any more.
  bool tick() {
    const auto now = Clock::now();
    const auto greeted = link_->greeted_at();
    std::vector<std::uint64_t> late;
    std::vector<std::uint64_t> renewed;
    link_->stay(needs_this_member());
    {
      const std::lock_guard lock(mutex_);
      ticking_ = !calls_.empty() && !closed_;
      if (paused_at_ && (*paused_at_ < greeted || !ticking_)) paused_at_.reset();
      if (!ticking_) return false;
      for (const auto& [id, call] : calls_) {
        if (now > call.deadline + (call.sent > 0 ? answer_time : milliseconds(0))) late.push_back(id);
        if (call.connection == 0 && call.deferred && *call.deferred < greeted) renewed.push_back(id);
      }
    }
    for (const std::uint64_t id : late) {
      finish(id,
             fail(client::with_reasons(Errc::no_leader, "no member of the cluster has answered in time",
                                       link_->reasons())),
             false);
    }
    for (const std::uint64_t id : renewed) send(id);
    send_commands();
    link_->tick(now);
    return true;
  }

  bool tick_errands() {
    std::vector<std::shared_ptr<Errand>> errands;
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return false;
      errands = errands_;  // so that no handler is destroyed under the lock
      std::erase_if(errands_, [](const auto& errand) { return errand->ended(); });
    }
    std::erase_if(errands, [](const auto& errand) { return errand->ended(); });
    for (const auto& errand : errands) errand->tick();
    return true;
  }

  const std::uint64_t fork_generation_ = fork_generation();
  const ClientOptions options_;
  const std::shared_ptr<client::IssuerRights> issuer_rights_ = std::make_shared<client::IssuerRights>();
  const std::shared_ptr<net::SecretFile> secrets_;
  Connector calls_port_;
  std::optional<Connector> errands_port_;
  std::shared_ptr<client::Route> link_;

  std::mutex mutex_;
  std::map<std::uint64_t, Call> calls_;
  client::Pipeline pipeline_;
  std::optional<Clock::time_point> paused_at_;  ///< the pipeline waits for a later greeting
  bool is_sending_ = false;                     ///< see send_commands()
  std::vector<std::shared_ptr<Errand>> errands_;
  std::unordered_set<std::uint64_t> known_signatures_;  ///< whose texts the member has got on this connection
  std::uint64_t last_id_ = 0;
  bool connected_ = false;
  std::uint64_t connections_ = 0;  ///< so far
  bool ticking_ = false;
  bool closed_ = false;
  std::atomic<std::uint64_t> index_ = 0;  ///< see Client::index(); only raised under the mutex
  client::LeaseKeeper lease_keeper_{{[this](const std::string& name, std::string_view argument, Done done) {
                                       command(name, {&argument, 1}, std::move(done), {});
                                     },
                                     [this] { return is_in_completion(); }, options_.log_sink}};
};

}  // namespace detail

namespace {

Error not_understood() {
  return Error(Errc::version_unsupported, "the member sent an answer that this client does not understand");
}

template <class T>
Result<T> decode(const Result<Bytes>& bytes) {
  if (!bytes) return fail(bytes.error());
  auto value = client::decode_record<T>(*bytes);
  if (!value) return fail(not_understood());
  return std::move(*value);
}

Result<void> without_value(const Result<Bytes>& result) {
  return result ? Result<void>() : fail(result.error());
}

Error moved_from() {
  return Error(Errc::closed, "this Client was moved from; use the one that it was moved to");
}

Result<Bytes> ask(const std::shared_ptr<detail::ClientImpl>& impl, client::Ask kind, std::string body,
                  const CallOptions& call, std::optional<std::chrono::milliseconds> otherwise = {}) {
  if (!impl) return fail(moved_from());
  const auto timeout = call.timeout.value_or(otherwise.value_or(impl->options().timeout));
  return impl->ask_and_wait(kind, std::move(body), timeout, call.signature);
}

Result<void> change(const std::shared_ptr<detail::ClientImpl>& impl, const services::Change& change,
                    const CallOptions& call) {
  if (auto refused = services::refuse_unsent(change)) return fail(std::move(*refused));
  std::string body;
  Encoder(body).bytes(services::encode(change));
  return without_value(ask(impl, client::Ask::change, std::move(body), call));
}

/// Work on one member takes as long as it takes.
constexpr std::chrono::milliseconds no_deadline = std::chrono::hours(24);

}  // namespace

Result<Client> Client::open(ClientOptions options) {
  if (options.addresses.empty()) return fail(Errc::invalid_argument, "ClientOptions::addresses is empty");
  if (!options.token_file.empty()) {
    auto token = client::read_token_file(options.token_file);
    if (!token && options.token.empty()) return fail(token.error());
    options.token = std::move(token).value_or(options.token);
  }
  const bool has_all =
      !options.certificate_file.empty() && !options.key_file.empty() && !options.authority_file.empty();
  const bool has_any =
      !options.certificate_file.empty() || !options.key_file.empty() || !options.authority_file.empty();
  if (!options.token.empty() && !client::name_of_token(options.token) && !client::SignInText::parse(options.token)) {
    return fail(
        Errc::invalid_argument,
        "the token is not one that `flotilla token create` or model::create_token() has made. Nothing was sent");
  }
  if (!options.token.empty() && !options.through.empty())
    return fail(Errc::invalid_argument,
                "a member does not relay for a named token: leave ClientOptions::through empty");
  const bool only_verifies = !options.token.empty() && !options.authority_file.empty() &&
                             options.certificate_file.empty() && options.key_file.empty();
  if (has_any && !has_all && !only_verifies && options.secret_file.empty()) {
    return fail(Errc::invalid_argument,
                "a client needs a certificate, its key and the authority together. Nothing was sent");
  }
  if (!options.server_names.empty() &&
      (options.authority_file.empty() || std::ranges::count(options.server_names, "") > 0)) {
    return fail(
        Errc::invalid_argument,
        "a client can check a server name only if it is not empty, and only with the authority. Nothing was sent");
  }
  options.log_sink = log_sink_or_default(std::move(options.log_sink));
  std::shared_ptr<net::SecretFile> secrets;
  if (!options.secret_file.empty() || !options.certificate_file.empty() || only_verifies) {
    net::CredentialFiles files{
        options.secret_file, options.certificate_file, options.key_file, options.authority_file, true,
        options.server_names};
    // A client with a certificate of its own has an authority that signs only for members.
    files.accepts_dialled_host = only_verifies && options.server_names.empty();
    for (const Address& address : options.addresses) {
      if (const auto parts = net::parse_address(address); parts && files.accepts_dialled_host)
        files.server_names.push_back(parts->host);
    }
    auto opened = net::SecretFile::open(files, options.log_sink);
    if (!opened) return fail(opened.error());
    secrets = std::move(*opened);
  }
  try {
    auto impl = std::make_shared<detail::ClientImpl>(std::move(options), std::move(secrets));
    impl->start();
    return Client(std::move(impl));
  } catch (const std::exception& thrown) {  // for example, there is no descriptor or no thread left
    return fail(Errc::io_error, std::string("this process could not open a client: ") + thrown.what(),
                net::causes_of_exception(thrown));
  }
}

Client::Client(std::shared_ptr<detail::ClientImpl> impl) : impl_(std::move(impl)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&& other) noexcept {
  if (this != &other) {
    const Client old(std::move(*this));
    impl_ = std::move(other.impl_);
  }
  return *this;
}
Client::~Client() {
  if (!impl_) return;
  if (impl_->forked()) {
    abandon(std::move(impl_));
  } else if (impl_->is_own_thread()) {  // a thread cannot wait for its own end
    run_detached([impl = std::move(impl_)] { impl->close(); });
  } else {
    impl_->close();
  }
}

std::future<Result<Bytes>> Client::command(std::string_view name, std::initializer_list<std::string_view> args,
                                           CallOptions call) {
  return command(name, std::span(args.begin(), args.size()), std::move(call));
}

std::future<Result<Bytes>> Client::command(std::string_view name, std::span<const std::string_view> args,
                                           CallOptions call) {
  auto promise = std::make_shared<std::promise<Result<Bytes>>>();
  auto future = promise->get_future();
  const auto done = [promise](Result<Bytes> result) { promise->set_value(std::move(result)); };
  if (impl_ && impl_->is_in_completion()) {
    done(fail(Error(Errc::would_deadlock)));
  } else {
    command(name, args, done, std::move(call));
  }
  return future;
}

void Client::command(std::string_view name, std::initializer_list<std::string_view> args, Completion done,
                     CallOptions call) {
  command(name, std::span(args.begin(), args.size()), std::move(done), std::move(call));
}

void Client::command(std::string_view name, std::span<const std::string_view> args, Completion done, CallOptions call) {
  if (!impl_) return done(fail(moved_from()));
  impl_->command(name, args, std::move(done), std::move(call));
}

Result<std::optional<Bytes>> Client::get(std::string_view table, std::string_view key, Consistency consistency,
                                         CallOptions call) {
  std::string body;
  Encoder(body).u8(static_cast<std::uint8_t>(consistency)).bytes(table).bytes(key);
  auto found = ask(impl_, client::Ask::get, std::move(body), call);
  if (!found) return fail(found.error());
  if (found->empty()) return fail(not_understood());
  if (found->front() == '\0') return std::optional<Bytes>();
  found->erase(0, 1);
  return std::optional<Bytes>(std::move(*found));
}

Result<Page> Client::read(std::string_view table, Rows rows, CallOptions call) {
  const auto bytes = ask(impl_, client::Ask::read, client::encode(table, rows), call);
  if (!bytes) return fail(bytes.error());
  Decoder in(*bytes);
  Page page = client::decode_page(in);
  if (!in.ok()) return fail(not_understood());
  if (page.more) page.next = std::move(rows);
  if (page.more && !page.rows.empty()) {
    const auto& [key, value] = page.rows.back();
    page.next.after.emplace(key, value.substr(0, duplicate_bytes_max));  // only duplicates are compared by value
    if (page.next.backward) {
      page.next.high = key + '\0';  // the last key again, because it may have more values
    } else {
      page.next.low = key;
    }
  }
  return page;
}

Result<std::vector<std::string>> Client::tables(Consistency consistency, CallOptions call) {
  return decode<std::vector<std::string>>(ask(impl_, client::Ask::tables, {static_cast<char>(consistency)}, call));
}

Result<std::vector<std::string>> detail::SchemaRows::of(Client& client, std::string_view only,
                                                        Consistency consistency) {
  std::string body;
  Encoder(body).u8(static_cast<std::uint8_t>(consistency)).bytes(only);
  return flotilla::decode<std::vector<std::string>>(ask(client.impl_, client::Ask::schema, body, CallOptions()));
}

struct detail::ClientAccess {
  static const std::shared_ptr<ClientImpl>& impl_of(Client& client) { return client.impl_; }
};

std::shared_ptr<client::IssuerRights> client::IssuerRights::of(Client& client) {
  const auto& impl = detail::ClientAccess::impl_of(client);
  return impl ? impl->issuer_rights() : std::make_shared<IssuerRights>();
}

Result<model::Functions> model::functions_of(Client& client) {
  return decode<Functions>(ask(detail::ClientAccess::impl_of(client), client::Ask::functions, {}, CallOptions()));
}

Result<client::EncodedWords> client::encode_words(Client& client, const model::Function& function, bool is_query,
                                                  const std::vector<std::string>& words) {
  const auto has_fields = [](const std::string& type) { return type.contains(':'); };
  if (std::ranges::none_of(function.parameters, has_fields))
    return model::arguments_from_words(function, words).map([](auto&& args) { return EncodedWords{std::move(args)}; });
  return flotilla::decode<EncodedWords>(ask(detail::ClientAccess::impl_of(client), Ask::arguments,
                                            encode_record(Words{is_query, function.name, words}), CallOptions()));
}

Result<std::vector<std::string>> client::tables_with_duplicates(Client& client) {
  return flotilla::decode<std::vector<std::string>>(
      ask(detail::ClientAccess::impl_of(client), Ask::duplicates, {}, CallOptions()));
}

void client::ask_about_consumer(Client& client, Bytes request, std::chrono::milliseconds wait, Completion done) {
  const auto& impl = detail::ClientAccess::impl_of(client);
  impl->ask(Ask::events, std::move(request), std::move(done), impl->options().timeout + wait);
}

Result<Bytes> client::ask_about_consumer(Client& client, Bytes request, std::chrono::milliseconds wait) {
  const auto& impl = detail::ClientAccess::impl_of(client);
  if (!impl) return fail(moved_from());
  return impl->ask_and_wait(Ask::events, std::move(request),
                            std::min(impl->options().timeout, no_deadline) + std::min(wait, no_deadline));
}

Result<void> client::skip(Client& client, const state::EntryId& entry) {
  return change(detail::ClientAccess::impl_of(client), services::Change::skip(entry), CallOptions());
}

Result<void> client::set_suspended(Client& client, std::string command, bool is_suspended) {
  const auto make = is_suspended ? services::Change::suspend : services::Change::resume;
  return change(detail::ClientAccess::impl_of(client), make(std::move(command)), CallOptions());
}

Result<void> client::announce_stop(Client& client, StopIntent intent, CallOptions call) {
  return without_value(
      ask(detail::ClientAccess::impl_of(client), Ask::announce_stop, std::string(1, static_cast<char>(intent)), call));
}

Result<void> client::stream_backup(Client& client, std::function<Result<void>(std::string_view)> take,
                                   std::function<void(std::uint64_t, std::uint64_t)> progress,
                                   Consistency consistency) {
  const auto download = std::make_shared<detail::Download>(std::move(take), std::move(progress), consistency);
  auto result = download->result();
  return detail::ClientAccess::impl_of(client)->start(download).and_then([&] { return result.get(); });
}

Result<model::Answer<Bytes>> client::query_in_parts(Client& client, std::string_view name, std::vector<Bytes> args,
                                                    const model::QueryOptions& options,
                                                    std::function<Result<void>(std::string_view)> take) {
  const auto parts =
      std::make_shared<detail::QueryParts>(WantedQuery{std::string(name), std::move(args), options}, std::move(take));
  auto result = parts->result();
  return decode_answer(detail::ClientAccess::impl_of(client)->start(parts).and_then([&] { return result.get(); }));
}

Result<model::Answer<Bytes>> Client::query(std::string_view name, const std::vector<Bytes>& args,
                                           const model::QueryOptions& options) {
  if (!options.caller.name().empty()) return fail(detail::foreign_caller());
  return client::decode_answer(ask(impl_, client::Ask::query, client::encode(name, args, options),
                                   {.timeout = options.timeout, .signature = options.signature}));
}

void Client::query(std::string_view name, const std::vector<Bytes>& args, detail::AnswerCompletion done,
                   const model::QueryOptions& options) {
  if (!impl_) return done(fail(moved_from()));
  if (!options.caller.name().empty()) return done(fail(detail::foreign_caller()));
  impl_->ask(
      client::Ask::query, client::encode(name, args, options),
      [done = std::move(done)](const Result<Bytes>& bytes) { done(client::decode_answer(bytes)); },
      options.timeout.value_or(impl_->options().timeout), options.signature);
}

Result<model::LiveQuery> Client::live_query(std::string_view name, std::vector<Bytes> args,
                                            model::AnswerHandler<Bytes> handler, const model::QueryOptions& options) {
  if (!impl_) return fail(moved_from());
  if (!handler) return fail(Errc::invalid_argument, "a live query needs a handler");
  if (!options.caller.name().empty()) return fail(detail::foreign_caller());
  auto live = std::make_shared<detail::RemoteQuery>(client::WantedQuery{std::string(name), std::move(args), options},
                                                    std::move(handler));
  if (auto started = impl_->start(live); !started) return fail(started.error());
  return model::LiveQuery(std::move(live));
}

Result<ClientSubscription> Client::subscribe(Subscribe what, ClientFeedHandler handler) {
  if (!impl_) return fail(moved_from());
  if (!handler) return fail(Errc::invalid_argument, "a subscription needs a handler");
  if (auto valid = client::check(what); !valid) return fail(valid.error());
  auto feed = std::make_shared<detail::RemoteFeed>(std::move(what), std::move(handler));
  if (auto started = impl_->start(feed); !started) return fail(started.error());
  return ClientSubscription(std::move(feed));
}

Result<model::KeptLease> Client::keep_alive(model::LeaseId lease, model::LeaseHandler handler) {
  return impl_ ? impl_->lease_keeper().keep(lease, std::move(handler)) : fail(moved_from());
}

Index Client::index() const {
  return impl_ ? impl_->index() : Index();
}

Result<void> Client::backup(const std::filesystem::path& path,
                            std::function<void(std::uint64_t, std::uint64_t)> progress, Consistency consistency) {
  if (!impl_) return fail(moved_from());
  if (impl_->forked()) return fail(Error(Errc::forked));
  if (impl_->is_own_thread()) return fail(Error(Errc::would_deadlock));
  const auto download = std::make_shared<detail::Download>(path, std::move(progress), consistency);
  if (auto created = download->create(); !created) return created;
  auto result = download->result();
  if (auto started = impl_->start(download); !started) return started;
  return result.get();
}

Result<Bytes> Client::command_until_known(std::string_view name, const std::vector<std::string>& args, CallOptions call,
                                          std::chrono::milliseconds patience) {
  const auto attempt = [&](const CallOptions& options) { return command(name, args, options).get(); };
  const auto timeout = impl_ ? impl_->options().timeout : ClientOptions().timeout;
  return client::until_known({attempt, timeout, Options().request_memory}, std::move(call), patience);
}

Result<void> Client::migrate(const model::MigrateOptions& options) {
  const auto begin = [this](const state::StepCall& step, const CallOptions& call) {
    return command(step.command, step.args, call).get();
  };
  return state::migrate(state::MigrationTarget::in_real_time([this] { return status(); }, begin), options);
}

Result<Status> Client::status(CallOptions call) {
  return decode<Status>(ask(impl_, client::Ask::status, {}, call));
}
Result<Metrics> Client::metrics(CallOptions call) {
  return decode<Metrics>(ask(impl_, client::Ask::metrics, {}, call));
}
Result<Content> Client::content(Index at, CallOptions call) {
  std::string body;
  Encoder(body).u64(at.value);
  return decode<Content>(ask(impl_, client::Ask::content, std::move(body), call, no_deadline));
}
Result<void> Client::compact(CallOptions call) {
  return without_value(ask(impl_, client::Ask::compact, {}, call, no_deadline));
}
Result<void> Client::checkpoint(CallOptions call) {
  return without_value(ask(impl_, client::Ask::checkpoint, {}, call, no_deadline));
}

Result<void> Client::add_learner(NodeId id, Address address, CallOptions call) {
  return change(impl_, services::Change::add_learner(id, std::move(address)), call);
}
Result<void> Client::promote(NodeId id, CallOptions call) {
  return change(impl_, services::Change::promote(id), call);
}
Result<void> Client::remove(NodeId id, CallOptions call) {
  return change(impl_, services::Change::remove(id), call);
}
Result<void> Client::replace(NodeId old, MemberInfo replacement, CallOptions call) {
  return change(impl_, services::Change::replace(old, std::move(replacement)), call);
}
Result<void> Client::change_members(std::vector<MemberInfo> members, CallOptions call) {
  const auto begun = std::chrono::steady_clock::now();
  auto seen = status(call);
  if (!seen) return fail(seen.error());
  const auto spent = std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now() - begun);
  call.timeout = std::max(call.timeout.value_or(impl_->options().timeout), spent) - spent;
  return change(impl_, services::Change::configure(std::move(members), std::move(seen->members)), call);
}
Result<void> Client::transfer_leadership(std::optional<NodeId> to, CallOptions call) {
  return change(impl_, services::Change::transfer(to), call);
}

}  // namespace flotilla

#include "net/links/mux.hpp"

#include <algorithm>
#include <deque>
#include <list>
#include <map>
#include <optional>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "base/rare_line.hpp"
#include "flotilla/detail/cause.hpp"
#include "net/links/census.hpp"
#include "net/tls/tls_connection.hpp"
#include "net/wire/address.hpp"
#include "net/wire/hello.hpp"

namespace flotilla::net {
namespace {

/// So many hosts of members are remembered. A member that starts opens only a few connections at once.
constexpr std::size_t member_hosts_max = 64;
constexpr unsigned connections_of_a_member = 8;

struct Service {
  ServiceHandler handler;
  bool peeked = false;
  Admit admit = Admit::trusted;
};

bool begins_with_request_line(std::string_view bytes) {
  const std::string_view line = bytes.substr(0, bytes.find('\r'));
  return line.ends_with(" HTTP/1.1") || line.ends_with(" HTTP/1.0");
}

/// A browser's EventSource gives up after an error status, but tries again if the connection closes.
bool wants_http_answer(std::string_view bytes) {
  return begins_with_request_line(bytes) && bytes.find("text/event-stream") == std::string_view::npos;
}

/// If the connection just closed, the client could not know that its write had no effect.
std::string answer_without_http(std::string_view request, bool is_shutting_down) {
  const std::string body = fmt::format(
      "{{\"error\":\"this member {}\"}}\n",
      is_shutting_down
          ? "is shutting down"
          : "does not serve HTTP. Unless it is starting, run it with --http, or call serve_http() in its program");
  return fmt::format(
      "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nFlotilla-Error: {}\r\n"
      "Cache-Control: no-store\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{}",
      is_shutting_down ? "shutting_down" : "unknown_command", body.size(), request.starts_with("HEAD ") ? "" : body);
}

}  // namespace

class Mux::Impl {
 public:
  Impl(Loop& the_loop, Transport& the_transport, StreamMuxOptions the_options, unsigned reserved_places,
       AccessRule::Settings access)
      : loop(the_loop),
        transport(the_transport),
        options(std::move(the_options)),
        reserved(std::min(reserved_places, options.connections_max / 2)),
        access_rule(std::make_shared<AccessRule>(access)) {}
  ~Impl() { close(); }

  Result<void> claim(std::string_view first_bytes, const Service& service);
  void hold_early_connections(bool holds);
  void close();

  Loop& loop;
  Transport& transport;
  const StreamMuxOptions options;
  const unsigned reserved;  ///< for members
  const std::shared_ptr<AccessRule> access_rule;
  StreamMuxStats stats;
  const std::shared_ptr<Census> census = std::make_shared<Census>();
  std::array<std::shared_ptr<const Service>, 256> services;
  std::shared_ptr<const Service> default_service;
  std::optional<Tag> http_tag;
  bool is_shutting_down = false;
  std::unique_ptr<Listener> listener;
  std::vector<std::unique_ptr<Listener>> more_listeners;

  Result<std::unique_ptr<Listener>> begin_to_listen(const Address& address);
  void accepted(std::unique_ptr<Connection> connection);
  void accept_failed(const Error& error);

 private:
  /// A connection that has not sent its first byte.
  class Unclassified;
  using Waiting = std::list<Unclassified>;
  using WaitingHosts = std::map<std::string, unsigned>;

  class Unclassified final : public ConnectionHandler {
   public:
    Unclassified(Impl& owner, std::unique_ptr<Counted> counted)
        : mux(owner),
          connection(std::move(counted)),
          host(mux.waiting_hosts_.try_emplace(connection->host()).first),
          may_be_member(mux.is_member_host(connection->host())) {
      ++host->second;
    }
    Unclassified(const Unclassified&) = delete;
    ~Unclassified() {
      if (--host->second == 0) mux.waiting_hosts_.erase(host);
    }
    /// The connection with the highest number is dropped first.
    unsigned suspicion() const { return may_be_member && host->second <= connections_of_a_member ? 0 : host->second; }
    /// The connection stays until the other side has read the reason, or until its deadline.
    void answer_and_finish(std::string reason) {
      refused = true;
      connection->send(SharedBytes(std::move(reason)));
      connection->finish();
    }

    void on_data(std::string_view bytes) override {
      if (!early_bytes.empty()) return void(early_bytes.append(bytes));
      if (!refused) mux.classify(self, bytes);
    }
    void on_end() override { mux.waiting_.erase(self); }
    void on_closed(const Error& error) override {
      if (error == Errc::wrong_cluster) mux.log_refusal(*connection, error.message());
      mux.waiting_.erase(self);
    }

    Impl& mux;
    std::unique_ptr<Counted> connection;
    const WaitingHosts::iterator host;
    const bool may_be_member;
    Duration deadline{};
    bool refused = false;     ///< what still arrives is ignored
    std::string early_bytes;  ///< what it has sent, if it is held for a service that may come
    Waiting::iterator self;
  };

  bool is_member_host(const std::string& host) const {
    return std::find(member_hosts_.begin(), member_hosts_.end(), host) != member_hosts_.end();
  }
  std::shared_ptr<const Service> http_service() const { return http_tag ? services[*http_tag] : nullptr; }
  bool make_room(const std::string& host);
  bool make_room_for_client(const std::string& host, bool has_secret);
  void classify(Waiting::iterator which, std::string_view bytes);
  void serve(std::unique_ptr<Counted> connection, const Service& service, std::string_view bytes);
  bool serve_silent(Waiting::iterator which);
  void refuse(Unclassified& stranger, std::string_view why);
  void log_refusal(const Connection& stranger, std::string_view why);
  void arm_deadline();
  void expire();

  std::deque<std::string> member_hosts_;  // from which members have connected
  WaitingHosts waiting_hosts_;            // the number of waiting connections of each host
  Waiting waiting_;                       // oldest first, so the deadlines are in order and one timer is enough
  Loop::TimerId timer_ = 0;
  bool accept_fails_ = false;
  bool holds_early_ = false;
  RareLine failures_;
  RareLine refusals_;
  RareLine unknown_tags_;
};

Result<std::unique_ptr<Listener>> Mux::Impl::begin_to_listen(const Address& address) {
  return transport.listen(
      address, {.accepted = [this](std::unique_ptr<Connection> connection) { accepted(std::move(connection)); },
                .failed = [this](const Error& error) { accept_failed(error); },
                .needs_owner = access_rule->needs_owner()});
}

void Mux::Impl::accept_failed(const Error& error) {
  ++stats.accept_errors;
  if (std::exchange(accept_fails_, true)) return;  // logged once until accepting works again
  failures_.write(loop.now(), options.log_sink, LogLevel::warning, "port: {}; it still listens and will try again",
                  error.message());
}

void Mux::Impl::accepted(std::unique_ptr<Connection> connection) {
  ++stats.accepted;
  accept_fails_ = false;
  std::string host(host_of(connection->remote()));
  if (!make_room(host)) {
    ++stats.refused;
    return;
  }
  waiting_.emplace_back(*this, std::make_unique<Counted>(census, access_rule, std::move(connection), std::move(host)));
  Unclassified& newest = waiting_.back();
  newest.self = std::prev(waiting_.end());
  newest.deadline = loop.now() + options.classify_timeout;
  newest.connection->start(newest);
  arm_deadline();
}

/// Makes room for a new connection. If a limit is reached, drops the oldest waiting connection of the host that has
/// the most, and spares the hosts of members. So a flood cannot keep out others, even if their handshakes take long.
/// Returns false if no connection can be dropped.
bool Mux::Impl::make_room(const std::string& host) {
  // A member may share its address with clients that have taken all places of that address. The new connection may be
  // that member, because its first byte is not known yet.
  if (census->of(host) >= std::uint64_t{options.connections_per_address_max} + reserved) {
    const auto silent = std::find_if(waiting_.begin(), waiting_.end(),
                                     [&](const Unclassified& one) { return one.connection->host() == host; });
    if (silent == waiting_.end()) return false;
    waiting_.erase(silent);
    ++stats.refused;
  }
  if (waiting_.size() < options.unclassified_max && census->open() < options.connections_max) return true;
  if (waiting_.empty()) return false;
  const auto is_less_suspect = [](const auto& one, const auto& other) { return one.suspicion() < other.suspicion(); };
  const auto most = std::max_element(waiting_.begin(), waiting_.end(), is_less_suspect);
  if (census->open() < options.connections_max && serve_silent(most)) return true;
  waiting_.erase(most);
  ++stats.refused;
  return true;
}

/// If clients have taken all their places, a stranger gives up its own. Returns false if that is not possible.
bool Mux::Impl::make_room_for_client(const std::string& host, bool has_secret) {
  // Silent connections do not count here, or they would keep out the clients of their address.
  const auto waiting = waiting_hosts_.find(host);
  const unsigned silent = waiting == waiting_hosts_.end() ? 0 : waiting->second;
  const bool crowded = census->of(host) > std::uint64_t{options.connections_per_address_max} + silent;
  if (!crowded && census->of(Use::application) < options.connections_max - reserved) return true;
  // Until its thread has closed it, an expelled connection takes one of the places that are reserved for members.
  if (census->strangers.leaving() >= (has_secret ? reserved * 3 / 4 : reserved / 2)) return false;
  if (!census->strangers.expel_oldest(crowded ? std::optional(host) : std::nullopt)) return false;
  ++stats.refused;
  return true;
}

void Mux::Impl::classify(Waiting::iterator which, std::string_view bytes) {
  const auto first = static_cast<Tag>(bytes[0]);
  std::shared_ptr<const Service> service = services[first];
  if (first < application_tags_begin) {
    const Peer peer = which->connection->peer();
    const std::string_view why = first == token_clients_tag && service ? access_rule->refuse_credential(peer)
                                                                       : access_rule->refuse_untrusted(peer);
    if (!why.empty()) return refuse(*which, why);
  }
  if (!service && is_text(first) && begins_with_request_line(bytes)) service = http_service();
  if (!service && is_text(first)) service = default_service;
  if (!service && holds_early_ && first >= application_tags_begin) {
    which->early_bytes = bytes;
    return which->connection->pause();
  }
  if (!service && is_text(first) && wants_http_answer(bytes)) {
    ++stats.unknown_tag;
    return which->answer_and_finish(answer_without_http(bytes, is_shutting_down));
  }
  std::unique_ptr<Counted> connection = std::move(which->connection);
  connection->pause();
  waiting_.erase(which);
  if (!service) {
    ++stats.unknown_tag;
    if (first < application_tags_begin) return;  // another member calls while this one starts or stops
    if (bytes[0] == tls_first_byte) {
      return unknown_tags_.write(loop.now(), options.log_sink, LogLevel::info,
                                 "port: closed a connection from {}, because it wants TLS, and this member has neither "
                                 "a secret nor a certificate",
                                 connection->remote());
    }
    unknown_tags_.write(loop.now(), options.log_sink, LogLevel::info,
                        "port: closed a connection from {}, because no service has claimed its first byte 0x{:02x}. "
                        "This is normal while the member starts or stops",
                        connection->remote(), first);
    return;
  }
  serve(std::move(connection), *service, bytes);
}

void Mux::Impl::serve(std::unique_ptr<Counted> connection, const Service& service, std::string_view bytes) {
  if (const std::string_view why = access_rule->refuse_untrusted(connection->peer());
      service.admit == Admit::trusted && !why.empty()) {
    // The protocol is the application's, so only the log can give the reason.
    ++stats.refused;
    return log_refusal(
        *connection,
        fmt::format("{}. If the service authenticates its clients itself, or is public, add it with Admit::anyone",
                    why));
  }
  const auto is_for_members = [](Tag tag) {
    return tag < application_tags_begin && tag != clients_tag && tag != token_clients_tag;
  };
  const bool application = service.peeked || !is_for_members(static_cast<Tag>(bytes[0]));
  const bool has_secret = !service.peeked && static_cast<Tag>(bytes[0]) == clients_tag;  // classify() has checked it
  if (application && !make_room_for_client(connection->host(), has_secret)) {
    ++stats.refused;
    return;
  }
  if (!application && !is_member_host(connection->host())) {
    if (member_hosts_.size() == member_hosts_max) member_hosts_.pop_front();
    member_hosts_.push_back(connection->host());
  }
  connection->classify(application ? Use::application : Use::member);
  ++stats.classified;
  service.handler(std::move(connection), std::string(service.peeked ? bytes : bytes.substr(1)));
}

/// Gives a silent connection to the default service, or else to the HTTP server, because browsers connect ahead of time. Returns false if that is not possible.
bool Mux::Impl::serve_silent(Waiting::iterator which) {
  Unclassified& silent = *which;
  const std::shared_ptr<const Service> service = default_service ? default_service : http_service();
  if (!service || silent.refused || !silent.early_bytes.empty() || silent.connection->unfinished()) return false;
  std::unique_ptr<Counted> connection = std::move(silent.connection);
  connection->pause();
  waiting_.erase(which);
  serve(std::move(connection), *service, {});
  return true;
}

void Mux::Impl::refuse(Unclassified& stranger, std::string_view why) {
  ++stats.refused;
  log_refusal(*stranger.connection, why);
  stranger.answer_and_finish(encode_refusal(Error(Errc::wrong_cluster, std::string(why), detail::Cause::credentials)));
}

void Mux::Impl::log_refusal(const Connection& stranger, std::string_view why) {
  refusals_.write(loop.now(), options.log_sink, LogLevel::warning, "port: refused {}: {}", stranger.remote(), why);
}

void Mux::Impl::arm_deadline() {
  if (timer_ != 0 || waiting_.empty() || holds_early_) return;
  timer_ = loop.after(waiting_.front().deadline - loop.now(), [this] { expire(); });
}

void Mux::Impl::expire() {
  timer_ = 0;
  const Duration now = loop.now();
  while (!waiting_.empty() && waiting_.front().deadline <= now) {
    if (serve_silent(waiting_.begin())) continue;
    waiting_.pop_front();
    ++stats.classify_timeout;
  }
  arm_deadline();
}

void Mux::Impl::hold_early_connections(bool holds) {
  holds_early_ = holds;
  for (auto next = waiting_.begin(); !holds && next != waiting_.end();) {
    const auto held = next++;
    if (!held->early_bytes.empty()) classify(held, std::exchange(held->early_bytes, {}));
  }
  arm_deadline();
}

Result<void> Mux::Impl::claim(std::string_view first_bytes, const Service& service) {
  const bool peeked = service.peeked;
  if (first_bytes.empty() || !service.handler)
    return fail(Errc::invalid_argument, "a service needs a first byte and a handler");
  for (const char byte : first_bytes) {
    const auto tag = static_cast<Tag>(byte);
    const bool allowed =
        peeked ? is_text(tag) : tag < application_tags_begin || (tag >= 0x0e && tag <= 0x15) || tag >= 0x80;
    if (!allowed) {
      return fail(Errc::invalid_argument,
                  fmt::format("0x{:02x} cannot be the first byte of a {} service", tag, peeked ? "peeked" : "tagged"));
    }
    if (services[tag])
      return fail(Errc::invalid_argument,
                  fmt::format("another service has already claimed the first byte 0x{:02x}", tag));
  }
  const auto shared = std::make_shared<const Service>(service);
  for (const char byte : first_bytes) services[static_cast<Tag>(byte)] = shared;
  return {};
}

void Mux::Impl::close() {
  listener.reset();
  more_listeners.clear();
  waiting_.clear();
  if (timer_ != 0) loop.cancel(std::exchange(timer_, 0));
}

Mux::Mux(Loop& loop, Transport& transport, StreamMuxOptions options, unsigned reserved, bool trusts_network)
    : impl_(std::make_unique<Impl>(
          loop, transport, std::move(options), reserved,
          AccessRule::Settings{trusts_network, transport.has_secret(), transport.has_certificate()})) {}

AccessRule& Mux::access_rule() {
  return *impl_->access_rule;
}

Mux::~Mux() = default;

Result<void> Mux::listen(const Address& address) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  if (impl_->listener) return fail(Errc::invalid_argument, "the port already listens");
  auto listening = impl_->begin_to_listen(address);
  if (!listening) return fail(listening.error());
  impl_->listener = std::move(*listening);
  return {};
}

Result<void> Mux::also_listen(const Address& address) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  auto listening = impl_->begin_to_listen(address);
  if (!listening) return fail(listening.error());
  const Address bound = (*listening)->address();  // a descriptor or a host name does not show it
  if (is_local_ && !bound.starts_with("unix:") && !is_loopback(bound)) return fail(open_to_strangers(bound));
  impl_->more_listeners.push_back(std::move(*listening));
  return {};
}

void Mux::hold_early_connections(bool holds) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  impl_->hold_early_connections(holds);
}

Address Mux::address() const {
  FLOTILLA_ASSERT_ON(impl_->loop);
  return impl_->listener ? impl_->listener->address() : Address();
}

Result<void> Mux::add(Tag tag, ServiceHandler handler, Admit admit) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  const char byte = static_cast<char>(tag);
  return impl_->claim(std::string_view(&byte, 1), {std::move(handler), false, admit});
}

Result<void> Mux::add_peeked(std::string_view first_bytes, ServiceHandler handler, Admit admit) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  return impl_->claim(first_bytes, {std::move(handler), true, admit});
}

Result<void> Mux::add_default(ServiceHandler handler, Admit admit) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  if (impl_->default_service) return fail(Errc::invalid_argument, "the port already has a default service");
  impl_->default_service = std::make_shared<const Service>(Service{std::move(handler), true, admit});
  return {};
}

void Mux::mark_http_service(Tag first_byte) {
  FLOTILLA_ASSERT_ON(impl_->loop);
  impl_->http_tag = first_byte;
}

std::shared_ptr<const void> Mux::remove_default() {
  return std::exchange(impl_->default_service, nullptr);
}

std::shared_ptr<const void> Mux::remove(Tag tag) {
  auto service = impl_->services[tag];
  for (auto& entry : impl_->services) {
    if (service && entry == service) entry.reset();
  }
  return service;
}

StreamMuxStats Mux::stats() const {
  FLOTILLA_ASSERT_ON(impl_->loop);
  StreamMuxStats stats = impl_->stats;
  stats.open = impl_->census->open();
  stats.members = impl_->census->of(Use::member);
  return stats;
}

void Mux::begin_shutdown() {
  impl_->is_shutting_down = true;
}

void Mux::close() {
  FLOTILLA_ASSERT_ON(impl_->loop);
  impl_->close();
}

}  // namespace flotilla::net

// A connection through TLS 1.3 over another connection. The secret of the cluster, or certificates, authenticate members,
// with new keys for each connection.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/executor.hpp"
#include "net/tls/secrets.hpp"
#include "net/wire/transport.hpp"

struct ssl_st;
struct bio_st;

namespace flotilla::net {

inline constexpr char tls_first_byte = 0x16;  ///< of every TLS connection

/// A context with the certificate and the authority of these files. Error: invalid_argument, with the path.
Result<std::shared_ptr<ssl_ctx_st>> make_tls_context(const CredentialFiles& files);

/// Returns the expiries of the context's certificate and of its known issuers.
std::vector<Expiry> expiries_of(ssl_ctx_st& context);

/// Whether the context's own certificate has expired.
bool has_expired(ssl_ctx_st& context);
/// Returns why a member with the same authorities would now refuse the certificate of the context, as a client or, unless
/// it `only_dials`, as a server. Empty if it would accept it.
std::string why_peers_refuse(ssl_ctx_st& context, bool only_dials);

/// Thread: loop.
class TlsConnection final : public Connection, private ConnectionHandler {
 public:
  /// `dial`: this side begins the handshake. Otherwise the other side decides by its first byte whether it uses TLS. If
  /// it does not, the bytes pass unchanged.
  TlsConnection(Loop& loop, std::unique_ptr<Connection> inner, Credentials credentials, bool dial);
  ~TlsConnection() override;

  /// For the dialling side: calls `done` when the other side has proved that it is a member, or has failed to.
  /// `done` may destroy the connection.
  void shake_hands(std::function<void(Result<void>)> done);

  void start(ConnectionHandler& handler) override;
  void pause() override;
  void resume() override;
  void send(std::vector<SharedBytes> parts) override;
  std::size_t unsent_bytes() const override { return inner_->unsent_bytes(); }
  void finish() override;
  Address remote() const override { return inner_->remote(); }
  void give_up_after(Duration unacknowledged) override { inner_->give_up_after(unacknowledged); }
  Peer peer() const override;
  bool unfinished() const override { return state_ == State::handshake; }
  void move_to(Loop& loop) override;

 private:
  enum class State : std::uint8_t { undecided, plain, handshake, open, ended };
  struct Free {
    void operator()(ssl_st* ssl) const noexcept;
  };

  void on_data(std::string_view bytes) override;
  void on_end() override;
  void on_closed(const Error& error) override;
  void on_drained() override;

  void begin(bool dial);
  void advance(std::string_view bytes);
  void advance_later();
  bool advance_handshake();
  bool has_certificate() const;
  void write(std::string_view bytes);
  void flush();
  void fail(const Error& error);
  bool wants_data() const { return handler_ != nullptr && !paused_ && !told_end_; }
  bool is_too_costly() const;
  static void on_message(int is_sent, int version, int type, const void* bytes, std::size_t size, ssl_st* ssl,
                         void* self);
  static int write_bio(bio_st* bio, const char* bytes, int count);
  static int read_bio(bio_st* bio, char* to, int count);

  Loop* loop_;
  const std::unique_ptr<Connection> inner_;
  const Credentials credentials_;
  bool trusted_;
  State state_ = State::undecided;
  std::unique_ptr<ssl_st, Free> ssl_;
  ConnectionHandler* handler_ = nullptr;
  std::function<void(Result<void>)> shaken_;
  bool started_ = false;  ///< events of inner_ arrive
  bool paused_ = false;
  bool write_failed_ = false;  ///< bytes are missing, so nothing more may be sent
  bool advancing_ = false;     ///< advance() is queued
  bool inner_ended_ = false;   ///< no more bytes will arrive
  bool told_end_ = false;
  bool moved_ = false;            ///< a service has it
  bool shakes_late_ = false;      ///< its handshake began after that, and has not succeeded
  std::uint64_t read_bytes_ = 0;  ///< by ssl_
  unsigned key_updates_ = 0;
  Duration began_at_{};             ///< of the handshake
  std::string_view arrived_;        ///< encrypted, not read by ssl_ yet; valid during an event
  std::string held_;                ///< the same between two events
  std::string encrypted_;           ///< by ssl_, to be sent
  std::vector<SharedBytes> early_;  ///< what a service has sent during a late handshake
  bool finishes_ = false;           ///< finish() waits for `early_`
  /// Expires with the connection, which each event may destroy, and when it moves to another loop.
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

}  // namespace flotilla::net

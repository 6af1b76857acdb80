#include "net/tls/tls_connection.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <limits>
#include <new>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/assert.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla::net {
namespace {

constexpr std::size_t record_bytes_max = 16u << 10;

/// The mux limits handshakes, because each can take 200 KiB. But a silent connection may begin one after the mux has
/// given it to the default service. This counts those, for the whole process.
std::atomic<unsigned> late_handshakes = 0;
constexpr unsigned late_handshakes_max = 256;

// Strangers shake hands on Raft's loop. Without these limits, each could make OpenSSL compute for up to 50 ms there, and a
// few hundred would cause an election.
constexpr std::size_t stranger_bytes_max = 40u << 10;  ///< a handshake and the first record
constexpr long chain_bytes_max = 8 << 10;
constexpr std::size_t authorities_bytes_max = 1u << 10;
// A client may update its key a few times, and then once more for each minute and each MiB.
constexpr unsigned first_key_updates_max = 4;
constexpr std::uint64_t bytes_per_key_update = 1u << 20;
constexpr Duration time_per_key_update = std::chrono::minutes(1);

/// OpenSSL parses the names of authorities in a hello before it checks anything, and keeps them with the connection.
int check_hello(SSL* ssl, int*, void*) {
  const unsigned char* names = nullptr;
  std::size_t bytes = 0;
  const bool has_names = SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_certificate_authorities, &names, &bytes) == 1;
  return has_names && bytes > authorities_bytes_max ? SSL_CLIENT_HELLO_ERROR : SSL_CLIENT_HELLO_SUCCESS;
}

struct FreeContext {
  void operator()(SSL_CTX* context) const noexcept { SSL_CTX_free(context); }
};

/// TLS_AES_128_GCM_SHA256. Both sides have the same library, so there is nothing to negotiate.
constexpr std::array<unsigned char, 2> cipher_id = {0x13, 0x01};

/// What OpenSSL calls the session of a key that both sides already have.
SSL_SESSION* session_of(SSL* ssl, const Secret& secret) {
  SSL_SESSION* const session = SSL_SESSION_new();
  const bool made = session != nullptr &&
                    SSL_SESSION_set1_master_key(session, reinterpret_cast<const unsigned char*>(secret.key.data()),
                                                secret.key.size()) == 1 &&
                    SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, cipher_id.data())) == 1 &&
                    SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1;
  if (!made) throw std::bad_alloc();
  return session;
}

const std::vector<Secret>& secrets_of(SSL* ssl) {
  return *static_cast<const std::vector<Secret>*>(SSL_get_app_data(ssl));
}

int offer_secret(SSL* ssl, const EVP_MD*, const unsigned char** name, std::size_t* name_bytes, SSL_SESSION** session) {
  *session = nullptr;
  if (SSL_get_app_data(ssl) == nullptr) return 1;  // this side uses a certificate
  const Secret& first = secrets_of(ssl).front();
  *name = reinterpret_cast<const unsigned char*>(first.name.data());
  *name_bytes = first.name.size();
  *session = session_of(ssl, first);
  return 1;
}

int find_secret(SSL* ssl, const unsigned char* name, std::size_t name_bytes, SSL_SESSION** session) {
  const std::string_view wanted(reinterpret_cast<const char*>(name), name_bytes);
  *session = nullptr;
  if (SSL_get_app_data(ssl) == nullptr) return 1;
  for (const Secret& secret : secrets_of(ssl)) {
    if (secret.name == wanted) *session = session_of(ssl, secret);
  }
  return 1;
}

SSL_CTX* make_context() {
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
  if (context == nullptr) throw std::bad_alloc();
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256");
  // Strangers can make a member compute key exchanges. With the defaults of some systems, each takes milliseconds.
  SSL_CTX_set1_groups_list(context, "X25519:P-256");
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_client_hello_cb(context, check_hello, nullptr);
  SSL_CTX_set_psk_use_session_callback(context, offer_secret);
  SSL_CTX_set_psk_find_session_callback(context, find_secret);
  return context;
}

/// Without certificates and authorities, so that only a secret authenticates the other side.
SSL_CTX* shared_context() {
  static SSL_CTX* const context = make_context();  // never destroyed, because threads may outlive static objects
  return context;
}

std::string last_error() {
  const unsigned long code = ERR_peek_last_error();
  const char* const reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "TLS failed" : reason;
}

void make_server(SSL* ssl) {
  SSL_set_accept_state(ssl);
  SSL_set_max_cert_list(ssl, chain_bytes_max);
  constexpr unsigned char context = 1;  // a server of OpenSSL accepts no session without a context
  SSL_set_session_id_context(ssl, &context, sizeof context);
}

/// A server that has proved the secret shows no certificate.
bool has_server_name(SSL* ssl, const std::vector<std::string>& names) {
  if (names.empty() || SSL_session_reused(ssl) == 1) return true;
  X509* const certificate = SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr) return false;
  return std::ranges::any_of(names, [certificate](const std::string& name) {
    constexpr int no_address = -2;
    const int as_address = X509_check_ip_asc(certificate, name.c_str(), 0);
    if (as_address != no_address) return as_address == 1;
    return X509_check_host(certificate, name.data(), name.size(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
  });
}

/// A proxy may choose its certificate by this name (SNI), which must not be an IP address.
void announce_server_name(SSL* ssl, const Credentials& credentials) {
  const std::vector<std::string>& names = credentials.server_names;
  if (names.empty() || (names.size() > 1 && !credentials.accepts_dialled_host)) return;
  std::string name = names.front();
  if (name.find(':') == std::string::npos && name.find_first_not_of("0123456789.") != std::string::npos)
    SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
}

/// Prepares a verification of the context's own certificate.
auto begin_check(ssl_ctx_st& context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(&context, &chain);
  std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  X509* const own = SSL_CTX_get0_certificate(&context);
  if (!check || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(&context), own, chain) != 1)
    throw std::bad_alloc();
  return check;
}

/// Of the trusted certificates with the name and key of `issuer`, returns the one that expires last. The context owns it.
const X509* last_renewal(X509_STORE_CTX& check, const X509* issuer) {
  STACK_OF(X509)* const namesakes = X509_STORE_CTX_get1_certs(&check, X509_get_subject_name(issuer));
  for (int i = 0; i < sk_X509_num(namesakes); ++i) {
    const X509* const other = sk_X509_value(namesakes, i);
    const bool continues = ASN1_TIME_compare(X509_get0_notBefore(other), X509_get0_notAfter(issuer)) <= 0 &&
                           ASN1_TIME_compare(X509_get0_notAfter(other), X509_get0_notAfter(issuer)) > 0;
    if (continues && EVP_PKEY_eq(X509_get0_pubkey(other), X509_get0_pubkey(issuer)) == 1) issuer = other;
  }
  sk_X509_pop_free(namesakes, X509_free);
  ERR_clear_error();
  return issuer;
}

/// Shakes hands with itself, as two members with this context would. Returns why that fails; empty if it succeeds.
std::string rehearse(ssl_ctx_st& context) {
  using Side = std::unique_ptr<SSL, decltype(&SSL_free)>;
  const Side client(SSL_new(&context), SSL_free);
  const Side server(SSL_new(&context), SSL_free);
  BIO* near = nullptr;
  BIO* far = nullptr;
  if (!client || !server || BIO_new_bio_pair(&near, 0, &far, 0) != 1) throw std::bad_alloc();
  SSL_set_bio(client.get(), near, near);
  SSL_set_bio(server.get(), far, far);
  SSL_set_connect_state(client.get());
  SSL_set_verify(client.get(), SSL_VERIFY_PEER, nullptr);
  SSL_set_verify(server.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  make_server(server.get());
  constexpr int rounds_max = 32;  // each carries up to 17 KiB
  for (int round = 0; round < rounds_max && SSL_is_init_finished(server.get()) == 0; ++round) {
    for (SSL* const side : {client.get(), server.get()}) {
      ERR_clear_error();
      const int code = SSL_get_error(side, SSL_do_handshake(side));
      if (code != SSL_ERROR_NONE && code != SSL_ERROR_WANT_READ && code != SSL_ERROR_WANT_WRITE) return last_error();
    }
  }
  return SSL_is_init_finished(server.get()) == 1 ? "" : "it does not end";
}

}  // namespace

Result<std::shared_ptr<ssl_ctx_st>> make_tls_context(const CredentialFiles& files) {
  const std::shared_ptr<SSL_CTX> context(make_context(), FreeContext());
  const auto unusable = [](const std::filesystem::path& path) {
    const std::string why = last_error();
    return flotilla::fail(Errc::invalid_argument,
                          fmt::format("{} cannot be used: {}", path.string(),
                                      why == "PEM lib" ? "its content is not in the expected PEM format" : why));
  };
  ERR_clear_error();
  SSL_CTX_set_ciphersuites(context.get(), "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_options(context.get(), SSL_OP_CIPHER_SERVER_PREFERENCE);  // the first one, which a secret needs
  // By default, OpenSSL asks for the pass phrase of a key on the terminal, and the thread waits for an answer.
  SSL_CTX_set_default_passwd_cb(context.get(), [](char*, int, int, void*) { return -1; });
  if (!files.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(context.get(), files.certificate.c_str()) != 1) {
      return unusable(files.certificate);
    }
    if (SSL_CTX_use_PrivateKey_file(context.get(), files.key.c_str(), SSL_FILETYPE_PEM) != 1) {
      if (ERR_GET_REASON(ERR_peek_error()) != ERR_R_INTERRUPTED_OR_CANCELLED) return unusable(files.key);
      return flotilla::fail(Errc::invalid_argument,
                            fmt::format("{} cannot be used: it needs a pass phrase. Store the key "
                                        "without one, readable only by its owner",
                                        files.key.string()));
    }
    // OpenSSL accepts a key of another algorithm than the certificate's, and then has no certificate.
    if (SSL_CTX_check_private_key(context.get()) != 1) {
      return flotilla::fail(Errc::invalid_argument, fmt::format("{} is not the key of the certificate in {}",
                                                                files.key.string(), files.certificate.string()));
    }
  }
  if (files.authority.empty()) return context;
  if (SSL_CTX_load_verify_locations(context.get(), files.authority.c_str(), nullptr) != 1) {
    return unusable(files.authority);
  }
  // An intermediate authority suffices. Adding its root would admit everything else that the root has signed.
  // On the store, this flag would also shorten the own chain.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_CTX_set_client_CA_list(context.get(), SSL_load_client_CA_file(files.authority.c_str()));
  return context;
}

bool has_expired(ssl_ctx_st& context) {
  const X509* const own = SSL_CTX_get0_certificate(&context);
  return own != nullptr && X509_cmp_current_time(X509_get0_notAfter(own)) < 0;
}

std::vector<Expiry> expiries_of(ssl_ctx_st& context) {
  if (SSL_CTX_get0_certificate(&context) == nullptr) return {};
  const auto time_of = [](const ASN1_TIME* time) {
    std::tm parts{};
    ASN1_TIME_to_tm(time, &parts);
    return std::chrono::sys_seconds(std::chrono::seconds(::timegm(&parts)));
  };
  const auto check = begin_check(context);
  X509_verify_cert(check.get());  // this finds the issuers, even if it fails
  ERR_clear_error();
  std::vector<Expiry> expiries;
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const X509* const certificate = i == 0 ? sk_X509_value(chain, i) : last_renewal(*check, sk_X509_value(chain, i));
    const auto end = time_of(X509_get0_notAfter(certificate));
    const auto lifetime = end - time_of(X509_get0_notBefore(certificate));
    // Certificates that are renewed every day must not always cause a warning.
    const auto notice = std::clamp<std::chrono::seconds>(lifetime / 5, {}, std::chrono::days(14));
    expiries.push_back({end - notice, end, i > 0});
  }
  return expiries;
}

std::string why_peers_refuse(ssl_ctx_st& context, bool only_dials) {
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    if (only_dials && purpose == X509_PURPOSE_SSL_SERVER) continue;
    const auto check = begin_check(context);
    X509_STORE_CTX_set_purpose(check.get(), purpose);
    X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN);
    const bool accepted = X509_verify_cert(check.get()) == 1;
    ERR_clear_error();
    if (!accepted) return X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
  }
  const std::string why = only_dials ? "" : rehearse(context);
  ERR_clear_error();
  if (why.empty()) return {};
  return fmt::format(
      "a handshake fails: {}. Check the type of the key, and the sizes of the chain and of the authority file", why);
}

void TlsConnection::Free::operator()(ssl_st* ssl) const noexcept {
  SSL_free(ssl);
}

int TlsConnection::write_bio(BIO* bio, const char* bytes, int count) {
  static_cast<TlsConnection*>(BIO_get_data(bio))->encrypted_.append(bytes, static_cast<std::size_t>(count));
  return count;
}

int TlsConnection::read_bio(BIO* bio, char* to, int count) {
  TlsConnection& self = *static_cast<TlsConnection*>(BIO_get_data(bio));
  std::string_view& arrived = self.arrived_;
  BIO_clear_retry_flags(bio);
  if (self.is_too_costly()) return -1;
  if (arrived.empty()) {
    BIO_set_retry_read(bio);
    return -1;
  }
  const std::size_t taken = arrived.copy(to, static_cast<std::size_t>(count));
  arrived.remove_prefix(taken);
  self.read_bytes_ += taken;
  return static_cast<int>(taken);
}

void TlsConnection::on_message(int is_sent, int, int type, const void* bytes, std::size_t size, SSL*, void* self) {
  const bool is_handshake = is_sent == 0 && type == SSL3_RT_HANDSHAKE && size > 0;
  if (is_handshake && *static_cast<const unsigned char*>(bytes) == SSL3_MT_KEY_UPDATE) {
    ++static_cast<TlsConnection*>(self)->key_updates_;
  }
}

bool TlsConnection::is_too_costly() const {
  const bool is_stranger = SSL_is_server(ssl_.get()) == 1 && (state_ == State::handshake || (!trusted_ && !moved_));
  if (is_stranger && read_bytes_ > stranger_bytes_max) return true;
  if (key_updates_ <= first_key_updates_max) return false;
  const auto minutes = static_cast<std::uint64_t>((loop_->now() - began_at_) / time_per_key_update);
  return key_updates_ > first_key_updates_max + read_bytes_ / bytes_per_key_update + minutes;
}

TlsConnection::TlsConnection(Loop& loop, std::unique_ptr<Connection> inner, Credentials credentials, bool dial)
    : loop_(&loop), inner_(std::move(inner)), credentials_(std::move(credentials)), trusted_(!credentials_.required()) {
  if (dial) begin(true);
}

TlsConnection::~TlsConnection() {
  if (shakes_late_) --late_handshakes;
  if (state_ != State::open || !loop_->is_current()) return;  // if its loop has stopped, another thread destroys it
  if (!write_failed_) SSL_shutdown(ssl_.get());
  flush();
}

void TlsConnection::begin(bool dial) {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "flotilla");
    if (made == nullptr) throw std::bad_alloc();
    BIO_meth_set_write(made, write_bio);
    BIO_meth_set_read(made, read_bio);
    BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) -> long { return command == BIO_CTRL_FLUSH ? 1 : 0; });
    return made;
  }();
  state_ = State::handshake;
  began_at_ = loop_->now();
  ssl_.reset(SSL_new(credentials_.context ? credentials_.context.get() : shared_context()));
  BIO* const bio = BIO_new(method);
  if (!ssl_ || bio == nullptr) throw std::bad_alloc();
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(),
                   const_cast<std::vector<Secret>*>(credentials_.secrets.get()));  // OpenSSL has no const here
  // Clients of the application need no certificate.
  SSL_set_verify(ssl_.get(), dial || credentials_.authority ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  if (dial) announce_server_name(ssl_.get(), credentials_);
  if (dial) return SSL_set_connect_state(ssl_.get());
  make_server(ssl_.get());
  SSL_set_msg_callback(ssl_.get(), on_message);
  SSL_set_msg_callback_arg(ssl_.get(), this);
}

void TlsConnection::shake_hands(std::function<void(Result<void>)> done) {
  FLOTILLA_ASSERT_ON(*loop_);
  FLOTILLA_ASSERT(state_ == State::handshake);
  shaken_ = std::move(done);
  started_ = true;
  inner_->start(*this);
  ERR_clear_error();
  SSL_do_handshake(ssl_.get());  // makes the first message; nothing has arrived yet
  flush();
}

void TlsConnection::start(ConnectionHandler& handler) {
  handler_ = &handler;
  if (!std::exchange(started_, true)) inner_->start(*this);
  advance_later();
}

void TlsConnection::move_to(Loop& loop) {
  inner_->move_to(loop);
  loop_ = &loop;
  moved_ = true;
  handler_ = nullptr;
  started_ = advancing_ = false;
  alive_ = std::make_shared<const bool>(true);
}

Peer TlsConnection::peer() const {
  Peer peer = inner_->peer();
  peer.is_encrypted = state_ == State::open;
  peer.has_secret = trusted_ && credentials_.required();
  return peer;
}

void TlsConnection::pause() {
  paused_ = true;
  inner_->pause();
}

void TlsConnection::resume() {
  paused_ = false;
  inner_->resume();
  advance_later();
}

/// Delivers what was held back. No event may run inside start() or resume().
void TlsConnection::advance_later() {
  if (state_ != State::open || std::exchange(advancing_, true)) return;
  loop_->post([this, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    advancing_ = false;
    if (state_ == State::open) advance({});
  });
}

void TlsConnection::on_data(std::string_view bytes) {
  if (state_ == State::undecided) {
    if (bytes.front() == tls_first_byte) {
      shakes_late_ = moved_;
      if (shakes_late_ && ++late_handshakes > late_handshakes_max) {
        return fail(Error(Errc::overloaded, "too many TLS handshakes are unfinished"));
      }
      begin(false);
    } else {
      state_ = State::plain;
    }
  }
  if (state_ == State::plain) return handler_->on_data(bytes);
  if (state_ != State::ended && !told_end_) advance(bytes);  // nothing would ever read what follows the end
}

/// Reads what has arrived, until there is no more or the owner wants none.
void TlsConnection::advance(std::string_view bytes) {
  if (write_failed_ && handler_ != nullptr)
    return fail(Error(Errc::io_error, "TLS could not encrypt a message. This process may have too little memory",
                      detail::Cause::low_memory));
  const std::weak_ptr<const bool> alive = alive_;
  const std::string held = held_.empty() ? std::string() : std::exchange(held_, {}).append(bytes);
  arrived_ = held.empty() ? bytes : held;
  if (state_ == State::handshake && !advance_handshake()) return;
  std::array<char, record_bytes_max> decrypted;
  while (wants_data()) {
    ERR_clear_error();  // the handler may use OpenSSL, too
    const int count = SSL_read(ssl_.get(), decrypted.data(), static_cast<int>(decrypted.size()));
    if (count > 0) {
      handler_->on_data({decrypted.data(), static_cast<std::size_t>(count)});
      if (alive.expired()) return;
      continue;
    }
    const int why = SSL_get_error(ssl_.get(), count);
    if (why == SSL_ERROR_WANT_READ) {
      // The end of a TLS connection is a message of its own.
      if (inner_ended_) return fail(Error(Errc::io_error, "the connection was cut off"));
      break;
    }
    if (why != SSL_ERROR_ZERO_RETURN) return fail(Error(Errc::io_error, last_error()));
    told_end_ = true;
    arrived_ = {};
    return handler_->on_end();
  }
  held_ = std::string(std::exchange(arrived_, {}));
  flush();
}

/// Returns whether the handshake is complete and this object still exists.
bool TlsConnection::advance_handshake() {
  ERR_clear_error();
  const int done = SSL_do_handshake(ssl_.get());
  const std::string why = done == 1 ? "" : last_error();
  const bool goes_on = done != 1 && SSL_get_error(ssl_.get(), done) == SSL_ERROR_WANT_READ;
  flush();  // also sends the reason of a failure
  if (goes_on) {
    arrived_ = {};
    return false;
  }
  if (done == 1) trusted_ = trusted_ || SSL_session_reused(ssl_.get()) == 1 || has_certificate();
  // A client of the application is not trusted, but may go on.
  if (done != 1 || (shaken_ && !trusted_)) {
    const long verified = SSL_get_verify_result(ssl_.get());
    const std::string detail = verified == X509_V_OK    ? why
                               : credentials_.authority ? X509_verify_cert_error_string(verified)
                                                        : "the secret was not accepted";
    fail(Error(Errc::wrong_cluster,
               fmt::format("the TLS handshake failed ({}). Members need the same secret, or valid certificates of the "
                           "same authority",
                           detail)));
    return false;
  }
  if (!has_server_name(ssl_.get(), credentials_.server_names)) {
    fail(Error(Errc::wrong_cluster,
               fmt::format("its certificate is not valid for {}{}", fmt::join(credentials_.server_names, " or "),
                           credentials_.accepts_dialled_host ? ". If it is for another name of your members, name that "
                                                               "with --server-name or ClientOptions::server_names"
                                                             : "")));
    return false;
  }
  state_ = State::open;
  if (std::exchange(shakes_late_, false)) --late_handshakes;
  if (!early_.empty()) send(std::exchange(early_, {}));
  if (finishes_) finish();
  const std::weak_ptr<const bool> alive = alive_;
  if (const auto shaken = std::exchange(shaken_, nullptr)) shaken({});
  return !alive.expired();
}

/// Whether the authority has signed the certificate of the other side.
bool TlsConnection::has_certificate() const {
  if (!credentials_.authority || SSL_get_verify_result(ssl_.get()) != X509_V_OK) return false;
  X509* const certificate = SSL_get_peer_certificate(ssl_.get());
  X509_free(certificate);
  return certificate != nullptr;
}

void TlsConnection::fail(const Error& error) {
  state_ = State::ended;
  if (const auto shaken = std::exchange(shaken_, nullptr)) return shaken(flotilla::fail(error));
  if (ConnectionHandler* const handler = std::exchange(handler_, nullptr)) handler->on_closed(error);
}

void TlsConnection::send(std::vector<SharedBytes> parts) {
  if (state_ == State::plain || state_ == State::undecided) return inner_->send(std::move(parts));
  if (state_ == State::handshake) early_.insert(early_.end(), parts.begin(), parts.end());
  if (state_ != State::open) return;
  // Small parts share a record, because each record costs 22 bytes and a computation of its own.
  std::string small;
  for (const SharedBytes& part : parts) {
    if (small.size() + part.size() <= record_bytes_max) {
      small += part.view();
      continue;
    }
    write(std::exchange(small, {}));
    if (part.size() <= record_bytes_max) {
      small = part.view();
    } else {
      write(part.view());
    }
  }
  write(small);
  flush();
}

void TlsConnection::write(std::string_view bytes) {
  while (!bytes.empty() && !write_failed_) {
    const auto most = std::min<std::size_t>(bytes.size(), std::numeric_limits<int>::max());
    const int count = SSL_write(ssl_.get(), bytes.data(), static_cast<int>(most));
    if (count <= 0) {
      // The other side may never send anything, so no other event would report this.
      write_failed_ = (SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) == 0;
      return advance_later();
    }
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

void TlsConnection::flush() {
  if (!encrypted_.empty()) inner_->send(SharedBytes(std::exchange(encrypted_, {})));
}

void TlsConnection::finish() {
  finishes_ = state_ == State::handshake && !early_.empty();
  if (finishes_) return;
  if (state_ == State::open && !write_failed_) {
    SSL_shutdown(ssl_.get());
    flush();
  }
  inner_->finish();
}

void TlsConnection::on_end() {
  if (state_ == State::undecided || state_ == State::plain) return handler_->on_end();
  inner_ended_ = true;
  if (state_ == State::handshake) return fail(Error(Errc::closed, "the other side closed the connection"));
  if (state_ == State::open) advance({});
}

void TlsConnection::on_closed(const Error& error) {
  if (state_ != State::ended) fail(error);
}

void TlsConnection::on_drained() {
  if (handler_ != nullptr && early_.empty() && !write_failed_) handler_->on_drained();
}

}  // namespace flotilla::net

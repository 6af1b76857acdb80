// Certificates that others have made. One input is a handshake: the other side shows changed certificates, in any order
// and with any of the keys. Only who shows a certificate of the authority, and has its key, counts as a member. Another input
// is the text of the files that a running member reads again.
#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/codec.hpp"
#include "fuzz/seeds.hpp"
#include "fuzz/wire.hpp"
#include "net/tls/secrets.hpp"
#include "net/tls/tls_connection.hpp"
#include "testing/sim_loop.hpp"
#include "testing/temp_dir.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

struct Free {
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(BIO* bio) const { BIO_free(bio); }
};
using Certificate = std::unique_ptr<X509, Free>;
using Key = std::unique_ptr<EVP_PKEY, Free>;

std::string der(X509* certificate) {
  unsigned char* bytes = nullptr;
  const int size = i2d_X509(certificate, &bytes);
  check(size > 0);
  std::string copy(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  OPENSSL_free(bytes);
  return copy;
}

Certificate sign(const char* name, EVP_PKEY* key, X509* authority, EVP_PKEY* authority_key, const char* end) {
  Certificate certificate(X509_new());
  X509* const made = certificate.get();
  X509_set_version(made, 2);
  ASN1_INTEGER_set(X509_get_serialNumber(made), 1);
  ASN1_TIME_set_string_X509(X509_getm_notBefore(made), "20200101000000Z");
  ASN1_TIME_set_string_X509(X509_getm_notAfter(made), end);
  X509_NAME* const subject = X509_get_subject_name(made);
  X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, reinterpret_cast<const unsigned char*>(name), -1, -1, 0);
  X509_set_issuer_name(made, authority == nullptr ? subject : X509_get_subject_name(authority));
  X509_set_pubkey(made, key);
  if (authority == nullptr) {
    X509_EXTENSION* const is_authority =
        X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints, "critical,CA:TRUE");
    X509_add_ext(made, is_authority, -1);
    X509_EXTENSION_free(is_authority);
  }
  check(X509_sign(made, authority_key, EVP_sha256()) > 0);
  return certificate;
}

/// What exists before an input, as text and as bytes. Each certificate has the key of the same number.
struct World {
  static constexpr std::size_t count = 6;
  static constexpr std::size_t authority = 0;
  static constexpr std::size_t member = 2;
  World() {
    constexpr const char* late = "21000101000000Z";
    for (Key& key : keys) key.reset(EVP_EC_gen("P-256"));
    const auto make = [&](std::size_t which, const char* name, std::size_t signer, const char* end = late) {
      certificates[which] = sign(name, keys[which].get(), which == signer ? nullptr : certificates[signer].get(),
                                 keys[signer].get(), end);
      bytes[which] = der(certificates[which].get());
    };
    make(authority, "authority", authority);
    make(1, "authority", 1);  // another one with the same name
    make(member, "member", authority);
    make(3, "stranger", 1);
    make(4, "old member", authority, "20210101000000Z");
    make(5, "no authority", member);  // signed by a member
    write(files.authority, pem(authority));
    write(files.certificate, pem(member));
    write(files.key, key_text(member));
    std::filesystem::permissions(files.key, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    context = net::make_tls_context(files).value();
  }
  std::string pem(std::size_t which) const {
    return text([&](BIO* out) { return PEM_write_bio_X509(out, certificates[which].get()); });
  }
  std::string key_text(std::size_t which) const {
    return text([&](BIO* out) {
      return PEM_write_bio_PrivateKey(out, keys[which].get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
  }
  template <class Write>
  static std::string text(Write write) {
    const std::unique_ptr<BIO, Free> out(BIO_new(BIO_s_mem()));
    check(write(out.get()) == 1);
    char* from = nullptr;
    const long size = BIO_get_mem_data(out.get(), &from);
    return {from, static_cast<std::size_t>(size)};
  }
  static void write(const std::filesystem::path& path, std::string_view text) {
    std::ofstream(path, std::ios::binary) << text;
  }

  std::array<Key, count> keys;
  std::array<Certificate, count> certificates;
  std::array<std::string, count> bytes;
  const testing::TempDir directory;
  const net::CredentialFiles files{{}, directory / "certificate", directory / "key", directory / "authority"};
  std::shared_ptr<ssl_ctx_st> context;  ///< of a member
};

World& world() {
  static World world;
  return world;
}

/// One end of a connection, which notes whether it trusts the other one.
struct Side final : net::ConnectionHandler {
  Side(Loop& loop, Wire& out, Wire& in, std::shared_ptr<ssl_ctx_st> context, bool dials)
      : connection(loop, std::make_unique<End>(out, in),
                   {.secrets = nullptr, .context = std::move(context), .authority = true}, dials) {
    if (dials) {
      connection.shake_hands([this](const Result<void>& shaken) { accepts = shaken.has_value(); });
    } else {
      connection.start(*this);
    }
  }
  void on_data(std::string_view) override {}
  void on_end() override {}
  void on_closed(const Error&) override {}
  net::TlsConnection connection;
  bool accepts = false;  ///< only if it dials
};

/// The certificate in `in`: one of the world with some bytes changed. Returns nullptr if it is none any more.
Certificate changed(Decoder& in) {
  std::string bytes = world().bytes[in.u8() % World::count];
  for (std::uint8_t changes = in.u8() % 4; changes > 0; --changes) {
    const std::size_t at = in.u16() % bytes.size();
    bytes[at] = static_cast<char>(in.u8());
  }
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  return Certificate(d2i_X509(nullptr, &at, static_cast<long>(bytes.size())));
}

/// What the signature of the certificate covers.
std::string signed_part(X509* certificate) {
  unsigned char* bytes = nullptr;
  const int size = i2d_re_X509_tbs(certificate, &bytes);
  std::string copy(reinterpret_cast<const char*>(bytes), size > 0 ? static_cast<std::size_t>(size) : 0);
  OPENSSL_free(bytes);
  return copy;
}

/// Whether this is the certificate of the member, or the one of the authority itself.
bool proves_membership(X509* certificate) {
  const std::string shown = signed_part(certificate);
  return shown == signed_part(world().certificates[World::member].get()) ||
         shown == signed_part(world().certificates[World::authority].get());
}

void shake_hands(Decoder& in) {
  random_numbers = Random(1);
  const bool member_dials = in.u8() % 2 == 0;
  const std::shared_ptr<ssl_ctx_st> shown = net::make_tls_context(world().files).value();
  const Certificate own = changed(in);
  EVP_PKEY* const key = world().keys[in.u8() % World::count].get();
  SSL_CTX_clear_chain_certs(shown.get());
  if (!own || SSL_CTX_use_certificate(shown.get(), own.get()) != 1 || SSL_CTX_use_PrivateKey(shown.get(), key) != 1)
    return;
  for (int left = 8; left > 0 && in.ok() && in.remaining() > 0; --left) {
    if (const Certificate more = changed(in)) SSL_CTX_add1_chain_cert(shown.get(), more.get());
  }
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  Wire wires[2];
  Side member(loop, wires[0], wires[1], world().context, member_dials);
  Side other(loop, wires[1], wires[0], shown, !member_dials);
  for (int turn = 0; turn < 8; ++turn) {
    Wire& wire = wires[turn % 2];
    const std::string bytes = wire.sent.substr(std::exchange(wire.delivered, wire.sent.size()));
    if (wire.handler != nullptr && !bytes.empty()) wire.handler->on_data(bytes);
    scheduler.run_for(Duration(0));
  }
  if (member.connection.peer().has_secret) check(proves_membership(own.get()));
  if (der(own.get()) == world().bytes[World::member]) check(member.connection.peer().has_secret);
  if (member_dials) check(member.accepts == member.connection.peer().has_secret);
}

/// A running member reads each file again. It goes on with what it had, or with what it can use.
void read_again(std::uint8_t which, std::string_view text) {
  const net::CredentialFiles& files = world().files;
  const auto file = net::SecretFile::open(files, [](LogLevel, std::string_view) {}).value();
  const std::filesystem::path* const paths[] = {&files.certificate, &files.key, &files.authority};
  const std::string before[] = {world().pem(World::member), world().key_text(World::member),
                                world().pem(World::authority)};
  World::write(*paths[which % 3], text);
  std::filesystem::last_write_time(*paths[which % 3], {});  // differs in any case
  const net::Credentials& now = file->current();
  check(now.context != nullptr && now.authority);
  check(SSL_CTX_check_private_key(now.context.get()) == 1);
  World::write(*paths[which % 3], before[which % 3]);
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  use_fixed_numbers();
  // Each certificate with its key, alone and followed by both authorities, for both sides of a connection.
  std::vector<std::string> seeds;
  for (char which = 0; which < static_cast<char>(World::count); ++which) {
    for (const char side : {'\0', '\1'}) {
      const std::string one{'\0', side, which, '\0', which};
      seeds.push_back(one);
      seeds.push_back(one + std::string("\0\0\1\0", 4));
    }
  }
  seeds.push_back("\1" + world().pem(World::member) + world().pem(World::authority));
  seeds.push_back("\2" + world().key_text(World::member));
  seeds.push_back("\3" + world().pem(World::authority) + world().pem(1));
  return write_seeds(*count, *words, seeds);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Decoder in(std::string_view(reinterpret_cast<const char*>(data), size));
  if (const std::uint8_t which = in.u8(); which % 4 != 0) {
    read_again(static_cast<std::uint8_t>(which % 4 - 1), in.rest());
  } else {
    shake_hands(in);
  }
  return 0;
}

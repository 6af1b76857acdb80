// Two members exchange bytes through TLS, and everything on the way between them is hostile: it cuts, changes, repeats,
// drops and invents bytes. Neither of them may ever receive anything else from a trusted connection than the other one
// has sent. The input is a script for the way between them, or the text of a file with secrets.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/codec.hpp"
#include "fuzz/seeds.hpp"
#include "fuzz/wire.hpp"
#include "net/tls/secrets.hpp"
#include "net/tls/tls_connection.hpp"
#include "testing/sim_loop.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

constexpr const char* one_secret = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n";
constexpr const char* other_secret = "ff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n";

/// One member.
struct Member final : net::ConnectionHandler {
  Member(Loop& loop, Wire& out, Wire& in, const char* secrets, bool dials)
      : connection(std::make_unique<net::TlsConnection>(
            loop, std::make_unique<End>(out, in), net::Credentials{.secrets = net::parse_secrets(secrets).value()},
            dials)),
        is_up(!dials) {
    if (!dials) {
      connection->start(*this);
      return;
    }
    connection->shake_hands([this](const Result<void>& shaken) {
      if (!shaken) return connection.reset();
      is_up = true;
      connection->start(*this);
    });
  }
  void on_data(std::string_view bytes) override {
    check(!bytes.empty() && !is_over);
    if (!connection->peer().has_secret) return;
    received += bytes;
    check(other->sent.starts_with(received));
    if (received.size() > 40'000) connection.reset();  // inside its own event
  }
  void on_end() override {
    check(!is_over);
    is_over = true;
    if (connection->peer().has_secret) check(other->sent == received);  // only the other member can end the stream
  }
  void on_closed(const Error&) override { connection.reset(); }
  void send(std::size_t count) {
    if (!is_talking()) return;
    std::string text;
    for (std::size_t at = 0; at < count; ++at) text += static_cast<char>('a' + (sent.size() + at) % 26);
    sent += text;
    static_cast<net::Connection&>(*connection).send(SharedBytes(std::move(text)));
  }

  void finish() {
    if (is_talking()) connection->finish();
    has_finished = true;
  }
  bool is_talking() const { return connection && is_up && connection->peer().has_secret && !has_finished; }

  std::unique_ptr<net::TlsConnection> connection;
  const Member* other = nullptr;
  std::string sent;
  std::string received;
  bool is_up;
  bool is_over = false;
  bool has_finished = false;
};

void deliver(Wire& wire, std::string_view bytes) {
  if (wire.handler != nullptr && !wire.paused && !wire.closed && !bytes.empty()) wire.handler->on_data(bytes);
}

void run(Decoder& in) {
  random_numbers = Random(1);
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  Wire wires[2];
  const std::uint8_t secrets = in.u8();
  const std::string both = std::string(other_secret) + one_secret;
  Member server(loop, wires[1], wires[0], secrets % 4 == 1 ? both.c_str() : one_secret, false);
  Member client(loop, wires[0], wires[1], secrets % 4 == 2 ? other_secret : one_secret, true);
  server.other = &client;
  client.other = &server;
  while (in.ok() && in.remaining() > 0) {
    const std::uint8_t what = in.u8();
    Wire& wire = wires[what & 1];
    Member& member = (what & 1) != 0 ? client : server;  // it receives from `wire`
    const std::string left = wire.paused ? std::string() : wire.sent.substr(wire.delivered);
    switch (what / 2 % 10) {
      case 0:
        wire.delivered += left.size();
        deliver(wire, left);
        break;
      case 1: {
        const std::string some = left.substr(0, in.u8());
        wire.delivered += some.size();
        deliver(wire, some);
        break;
      }
      case 2: {
        std::string changed = left;
        const std::size_t at = in.u16();
        const char by = static_cast<char>(in.u8());
        if (!changed.empty()) changed[at % changed.size()] = static_cast<char>(changed[at % changed.size()] ^ by);
        wire.delivered += changed.size();
        deliver(wire, changed);
        break;
      }
      case 3: wire.delivered = std::min(wire.sent.size(), wire.delivered + in.u16()); break;
      case 4: deliver(wire, in.raw(std::min<std::size_t>(in.u8(), in.remaining()))); break;
      case 5: {  // a replay
        const std::size_t from = std::min<std::size_t>(wire.delivered, in.u16());
        deliver(wire, std::string_view(wire.sent).substr(from, wire.delivered - from));
        break;
      }
      case 6: member.send(in.u8() % 8 == 7 ? 20'000 : 50); break;
      case 7: member.finish(); break;
      case 8:
        if (!member.connection || !member.is_up) break;
        if (wire.paused) {
          member.connection->resume();
        } else {
          member.connection->pause();
        }
        break;
      default:
        if (wire.handler == nullptr || std::exchange(wire.closed, true)) break;
        if (in.u8() % 2 == 0) {
          wire.handler->on_end();
        } else {
          wire.handler->on_closed(Error(Errc::io_error, "the connection broke"));
        }
    }
    scheduler.run_for(Duration(0));
  }
}

void read_secrets(std::string_view text) {
  const auto secrets = net::parse_secrets(text);
  if (!secrets) return;
  check(!(*secrets)->empty());
  for (const net::Secret& secret : **secrets) check(secret.key.size() == 32 && secret.name.size() == 16);
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  use_fixed_numbers();
  const std::string secrets = std::string("\1# the next one follows\r\n\n") + one_secret + other_secret;
  // Handshakes that succeed, followed by data in both directions, a pause, and the end of the stream.
  const std::string talk("\0\1\0\1\x0c\1\x0d\1\0\1\x11\x0c\7\1\x11\1\x0e\1", 18);
  return write_seeds(*count, *words,
                     {secrets, std::string("\0\0", 2) + talk, std::string("\0\1", 2) + talk,
                      std::string("\0\2", 2) + talk, std::string("\0\0\0\1\0\1\x0d\1\1\4\0\0\1", 13)});
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Decoder in(std::string_view(reinterpret_cast<const char*>(data), size));
  if (in.u8() % 4 == 1) {
    read_secrets(in.rest());
  } else {
    run(in);
  }
  return 0;
}

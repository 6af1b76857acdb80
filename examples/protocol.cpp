// A binary protocol of your own on the database's port, with blocking calls and no Asio.
// A request is a key and a reply is its value. Both are framed by one length byte.
#include <iostream>
#include <thread>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

using namespace flotilla;
using namespace std::chrono_literals;

constexpr Tag lookup_tag = 0x80;  // the first byte of a connection selects the service

Result<void> write_frame(Stream& stream, const Bytes& body) {
  if (body.size() > 255) return fail(Errc::invalid_argument, "a frame holds at most 255 bytes");
  return stream.write(static_cast<char>(body.size()) + body, 10s);
}

Result<Bytes> read_frame(Stream& stream) {
  const Result<Bytes> length = stream.read_exactly(1, 10s);
  return length ? stream.read_exactly(static_cast<unsigned char>(length->front()), 10s) : length;
}

void serve(DB& db, Stream client) {
  while (const Result<Bytes> key = read_frame(client)) {
    const auto value = db.get("capitals", *key, Consistency::linearizable);
    if (!value || !write_frame(client, value->value_or("unknown"))) return;
  }
}

/// The client is usually another process. Any TCP client works if it sends the tag first.
void ask(const Address& server) {
  StreamMux dialer = StreamMux::open({}).value();
  Stream stream = dialer.dial(server, lookup_tag).value();
  for (const Bytes country : {"Peru", "Atlantis"}) {
    if (write_frame(stream, country)) std::cout << country << ": " << read_frame(stream).value() << "\n";
  }
}

int main(int argc, char** argv) {
  if (argc != 2) return std::cerr << "usage: protocol ADDRESS\n", 64;
  DB db = DB::open({.data_dir = "protocol.data", .listen = argv[1], .cluster = {argv[1]}}, standard_commands()).value();
  db.command("put", {"capitals", "Peru", "Lima"}).get().value();

  StreamListener listener = db.streams().listen(lookup_tag).value();
  const std::jthread server([&] {
    while (Result<Stream> client = listener.accept()) serve(db, std::move(*client));  // one client at a time
  });
  ask(db.status().listen);
  listener.close();
}

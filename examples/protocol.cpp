// A binary protocol of your own on the database's port, with blocking calls and no Asio.
// A request is a key and a reply is its value. Both are framed by one length byte.
#include <iostream>
#include <thread>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;
using namespace std::chrono_literals;

constexpr auto capitals = model::table<std::string, std::string>("capitals");
constexpr Command<void(std::string, std::string)> set_capital{"set_capital", "country", "city"};

void run_set_capital(WriteTxn& txn, const std::string& country, const std::string& city) {
  capitals(txn).put(country, city);
}

constexpr Tag lookup_tag = 0x80;  // the first byte of a connection selects the service

Result<void> write_frame(Stream& stream, const Bytes& body) {
  if (body.size() > 255) return fail(Errc::invalid_argument, "a frame holds at most 255 bytes");
  return stream.write(static_cast<char>(body.size()) + body, 10s);
}

Result<Bytes> read_frame(Stream& stream) {
  const Result<Bytes> length = stream.read_exactly(1, 10s);
  return length ? stream.read_exactly(static_cast<unsigned char>(length->front()), 10s) : length;
}

Result<std::string> capital_of(DB& db, const std::string& country) {
  return db.read(Consistency::linearizable).map([&](const ReadTxn& txn) {
    return capitals(txn).get(country).value_or("unknown");
  });
}

void serve(DB& db, Stream client) {
  while (const Result<Bytes> country = read_frame(client)) {
    const Result<std::string> city = capital_of(db, *country);
    if (!city || !write_frame(client, *city)) return;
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
  const Options options{.data_dir = "protocol.data", .listen = argv[1], .cluster = {argv[1]}};
  DB db = DB::open(options, Commands().add(capitals).add(set_capital, run_set_capital)).value();
  if (auto set = db.call(set_capital, "Peru", "Lima"); !set) return std::cerr << set.error() << "\n", 1;

  StreamListener listener = db.streams().listen(lookup_tag).value();
  const std::jthread server([&] {
    while (Result<Stream> client = listener.accept()) serve(db, std::move(*client));  // one client at a time
  });
  ask(db.status().listen);
  listener.close();
}

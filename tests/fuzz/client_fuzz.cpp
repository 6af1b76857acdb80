// The protocol of clients, in both directions. The first byte of the input is the type of a frame, and the rest its body.
//
// A request goes to a real member, which must answer it or close the connection. In an answer, the second byte says to
// which request it belongs. frame_fuzz covers the frames themselves.
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/protocol.hpp"
#include "client/record.hpp"
#include "flotilla/db.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/health.hpp"
#include "flotilla/json.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/standard.hpp"
#include "fuzz/seeds.hpp"
#include "fuzz/wire.hpp"
#include "net/links/mux.hpp"
#include "services/change.hpp"
#include "testing/temp_dir.hpp"

using namespace flotilla;
using client::Ask;
using test::check;

namespace {

class Server {
 public:
  Server() {
    check(db_.streams().also_listen("unix:" + socket_path_).has_value());
    for (const char* const key : {"a", "b", "c"}) db_.command("put", {"t", key, "value"}).get().value();
  }

  /// Returns the answer, or nullopt if the member closes the connection. If it does neither, the fuzzer reports a timeout.
  std::optional<std::string> ask(std::string_view request) const {
    std::string bytes(1, static_cast<char>(net::clients_tag));
    for (const SharedBytes& part : net::to_wire(net::to_frame(request[0], std::string(request.substr(1)))))
      bytes += part.view();
    sockaddr_un address{.sun_family = AF_UNIX};
    socket_path_.copy(address.sun_path, sizeof(address.sun_path) - 1);
    const int socket = ::socket(AF_UNIX, SOCK_STREAM, 0);
    check(TEMP_FAILURE_RETRY(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address))) == 0);
    check(::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes));
    const auto frame = read_frame(socket);
    ::close(socket);
    if (!frame) return std::nullopt;
    check(frame->type == client::answer_frame && frame->body.view().starts_with(request.substr(1, 8)));
    return std::string(frame->body.view().substr(8 + 4));
  }

 private:
  static std::optional<net::ReceivedFrame> read_frame(int socket) {
    net::FrameReader reader(4u << 20);
    char buffer[4096];
    for (ssize_t count = 0; (count = TEMP_FAILURE_RETRY(::read(socket, buffer, sizeof(buffer)))) > 0;) {
      std::string_view arrived(buffer, count);
      if (auto frame = reader.next(arrived)) return frame;
      check(!reader.broken());
    }
    return std::nullopt;
  }
  Options options() const {
    return {.data_dir = directory_ / "data",
            .listen = "127.0.0.1:0",
            .bootstrap = true,
            .map_size = 256u << 20,
            .service_threads = 1,
            .log_sink = [](LogLevel, std::string_view) {}};
  }

  const testing::TempDir directory_;
  const std::string socket_path_ = directory_ / "socket";
  DB db_ = DB::open(options(), standard_commands()).value();
};

/// These are valid requests that take long, or that wait for other members or for later log entries.
bool takes_long(Ask ask, Decoder in) {
  client::decode_head(in);
  if (ask == Ask::change) return services::decode_change(in.bytes()).has_value();
  if (ask == Ask::content) return in.u64() > 3;
  if (ask == Ask::query || ask == Ask::live_query || ask == Ask::query_in_parts)
    return client::decode_query(in).options.at_least.value > 3;
  return ask == Ask::compact || ask == Ask::checkpoint || ask == Ask::backup;
}

void send_request(std::string_view request) {
  static std::optional<Server> server;
  static unsigned requests = 0;
  if (takes_long(static_cast<Ask>(request[0]), Decoder(request.substr(1)))) return;
  if (requests++ % 10'000 == 0) server.emplace();  // the data stays small
  server->ask(request);
}

/// What is accepted must survive another round.
template <class T>
std::optional<T> record(std::string_view bytes) {
  const auto value = client::decode_record<T>(bytes);
  if (!value) return value;
  const std::string encoded = client::encode_record(*value);
  check(client::encode_record(client::decode_record<T>(encoded).value()) == encoded);
  return value;
}

void read_answer(Decoder in) {
  switch (static_cast<Ask>(in.u8())) {
    case Ask::hello: record<client::Greeting>(in.rest()); break;
    case Ask::tables: record<std::vector<std::string>>(in.rest()); break;
    case Ask::content: record<Content>(in.rest()); break;
    case Ask::functions: record<model::Functions>(in.rest()); break;
    case Ask::metrics:
      if (const auto metrics = client::decode_record<Metrics>(in.rest())) to_json(*metrics);
      break;
    case Ask::status:  // `flotilla status` does this with it
      if (const auto status = client::decode_record<Status>(in.rest())) {
        to_json(*status);
        summary(assess({{status->listen, *status}}));
      }
      break;
    default: {
      const std::size_t size = in.remaining();
      const Page page = client::decode_page(in);
      if (in.done()) check(client::encode(page).size() == size);
    }
  }
}

std::string encode(const client::NewsFrame& news) {
  std::string bytes = client::encode_events_head(news.position, news.reset, news.events.size());
  for (const Event& event : news.events) client::encode(event, bytes);
  return bytes;
}

void read_news(std::string_view body) {
  Decoder in(body);
  const client::NewsFrame news = client::decode_news(in);
  if (in.done()) check(encode(news).size() == body.size());
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  const Server server;
  std::vector<std::string> seeds;
  const auto add = [&](Ask ask, const std::string& fields) {
    const std::string request = static_cast<char>(ask) + client::encode(client::RequestHead{1, 1000}) + fields;
    seeds.push_back(request);
    seeds.push_back(std::string{client::answer_frame, static_cast<char>(ask)} + server.ask(request).value());
  };
  for (const Ask ask : {Ask::hello, Ask::tables, Ask::status, Ask::metrics}) add(ask, "");
  std::string command, get, change;
  Encoder(command).bytes("id").u64(5000).bytes("batch").u32(4).bytes("put").bytes("t").bytes("k").bytes("v");
  Encoder(get).u8(1).bytes("t").bytes("a");
  Encoder(change).bytes(services::encode(services::Change::promote(NodeId{7})));
  add(Ask::command, command);
  add(Ask::get, get);
  add(Ask::events,
      encode_value(detail::ConsumerRequest{detail::ConsumerRequest::Action::read, "c", {{"t"}, {"topic"}}}));
  add(Ask::change, change);
  add(Ask::content, std::string(8, '\0'));
  add(Ask::read, client::encode("t", Rows{.count_max = 2}));
  add(Ask::read, client::encode("t", Rows{"a", "z", true, 9, Consistency::local, std::pair("c", "value")}));
  add(Ask::subscribe, client::encode(Subscribe{"t", "a", "topic", FeedPosition()}));
  seeds.push_back(char{client::news_frame} +
                  encode(client::NewsFrame{.events = {{.table = "t", .key = "k", .value = "v"}}}));
  return test::write_seeds(*count, *words, seeds);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  switch (data[0]) {
    case client::answer_frame: read_answer(Decoder(input.substr(1))); break;
    case client::news_frame: read_news(input.substr(1)); break;
    default: send_request(input);
  }
  return 0;
}

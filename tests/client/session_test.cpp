// A member gets commands that flotilla::Client would not send, or not at that time.
#include <chrono>
#include <string>

#include "client/protocol.hpp"
#include "db_fixture.hpp"
#include "net/frame.hpp"
#include "net/mux.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::Cluster;

namespace {

/// Sends a put of the key "a" that ends with `rest`. Returns the first byte of the answer, or nothing if there is none.
Bytes put_with(Cluster& cluster, std::string_view rest) {
  std::string body = client::encode(client::RequestHead{1});
  Encoder(body).bytes("id").u64(0).bytes("put").u32(2).bytes("a").bytes("value").raw(rest);
  StreamMux mux = StreamMux::open({}).value();
  Stream stream = mux.dial(cluster.options(0).listen, net::clients_tag).value();
  for (const SharedBytes& part : net::to_wire(net::to_frame(static_cast<std::uint8_t>(client::Ask::command), body)))
    REQUIRE(stream.write(part.view()));
  return stream.read(1, 60s).value();
}

}  // namespace

TEST_CASE("a command with bytes after its arguments ends the connection") {
  Cluster cluster(1);
  CHECK(put_with(cluster, "more").empty());
}

TEST_CASE("a command that a member receives after it has expired does not run (P4)") {
  Cluster cluster(1);
  CHECK_FALSE(put_with(cluster, std::string("\1\0\0\0\0\0\0\0", 8)).empty());
  CHECK(test::get(cluster[0], "a") == "(none)");
  CHECK_FALSE(put_with(cluster, std::string(8, '\x7f')).empty());
  CHECK(test::get(cluster[0], "a") == "value");
}

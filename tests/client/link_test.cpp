// How a client chooses the member that it talks to.
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "client/frame_stream.hpp"
#include "client/protocol.hpp"
#include "client/record.hpp"
#include "flotilla/client.hpp"
#include "net/mux.hpp"
#include "support/eventually.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::eventually;

namespace {

/// Greets clients. It answers commands with its address, but only while it knows a leader. It answers a read
/// with the bytes of Rows::low.
class FakeMember {
 public:
  FakeMember() : mux_(StreamMux::open({.listen = "127.0.0.1:0"}).value()) {
    REQUIRE(mux_.service(net::clients_tag, [this](Stream stream) { serve(std::move(stream)); }).has_value());
  }
  Address address() { return mux_.address(); }
  int commands() const { return commands_; }
  void find_leader() { has_leader_ = true; }

 private:
  void serve(Stream stream) {
    const auto frames = std::make_shared<std::weak_ptr<client::FrameStream>>();
    *frames = client::FrameStream::start(std::move(stream), 1u << 20,
                                         {.frame =
                                              [this, frames](const net::ReceivedFrame& frame) {
                                                if (const auto held = frames->lock()) answer(*held, frame);
                                              },
                                          .closed = [](const Error&) {}});
  }
  void answer(client::FrameStream& frames, const net::ReceivedFrame& frame) {
    Decoder in(frame.body.view());
    std::string head;
    Encoder(head).u64(client::decode_head(in).id).u32(0);
    if (static_cast<client::Ask>(frame.type) == client::Ask::hello) {
      const client::Greeting greeting{.has_leader = has_leader_};
      return frames.send(client::answer_frame, head, client::encode_record(greeting));
    }
    if (static_cast<client::Ask>(frame.type) == client::Ask::read) {
      return frames.send(client::answer_frame, head, std::string(client::decode_rows(in).rows.low));
    }
    ++commands_;
    if (has_leader_) frames.send(client::answer_frame, head, address());
  }

  std::atomic<bool> has_leader_ = false;
  std::atomic<int> commands_ = 0;
  StreamMux mux_;
};

}  // namespace

TEST_CASE("a client leaves a member that stays without a leader") {
  FakeMember members[2];
  Client client = Client::open({.addresses = {members[0].address(), members[1].address()}, .timeout = 10s}).value();
  auto called = client.command("put", {"a", "b"});
  // No member knows a leader, so the client gives the command to one that may soon know it.
  const std::function<bool()> asked = [&] { return members[0].commands() + members[1].commands() > 0; };
  REQUIRE(eventually(asked));
  FakeMember& other = members[members[0].commands() > 0 ? 1 : 0];
  other.find_leader();
  const auto result = called.get();
  REQUIRE_MESSAGE(result.has_value(), (result ? "" : result.error().message()));
  CHECK(*result == other.address());
}

TEST_CASE("a client refuses a page that is cut short") {
  FakeMember member;
  member.find_leader();
  Client client = Client::open({.addresses = {member.address()}, .timeout = 10s}).value();
  const Page page{.rows = {{"a", "1"}, {"b", "2"}}, .index = Index{7}};
  const std::string bytes = client::encode(page);
  CHECK(client.read("t", {.low = bytes}).value().rows == page.rows);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(client.read("t", {.low = bytes.substr(0, size)}).has_value());
  }
}

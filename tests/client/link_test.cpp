// How a client chooses the member that it talks to.
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "client/frame_stream.hpp"
#include "client/link.hpp"
#include "client/protocol.hpp"
#include "client/record.hpp"
#include "flotilla/client.hpp"
#include "net/links/mux.hpp"
#include "net/port/port.hpp"
#include "net/port/service_threads.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::eventually;

namespace {

enum class Reaction { answer, refuse, object, expire, disconnect, hang };

/// Greets clients. It answers commands with its address, but only while it knows a leader. It answers a read
/// with the bytes of Rows::low.
class FakeMember {
 public:
  FakeMember() { listen(); }
  /// A member that knows a leader and the members at `others`. It treats its first requests as `script` says.
  explicit FakeMember(std::vector<Reaction> script, std::vector<Address> others = {})
      : script_(std::move(script)), others_(std::move(others)), has_leader_(true) {
    listen();
  }
  Address address() { return mux_.address(); }
  int greetings() const { return greetings_; }
  int commands() const { return commands_; }
  /// When the last command expires. The log's time begins at one hour, and each command adds another.
  std::uint64_t hour_of_expiry() const { return until_ / hour; }
  void find_leader() { has_leader_ = true; }
  void slow_down_disk() { has_slow_disk_ = true; }
  void lose_leader() { has_leader_ = false; }

 private:
  void listen() {
    REQUIRE(mux_.service(net::clients_tag, [this](Stream stream) { serve(std::move(stream)); }).has_value());
  }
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
    if (hangs_) return;
    Decoder in(frame.body.view());
    const std::uint64_t id = client::decode_head(in).id;
    const auto send = [&](Errc code, const std::string& body) {
      std::string head;
      Encoder(head).u64(id).u32(static_cast<std::uint32_t>(code));
      frames.send(client::answer_frame, head, body);
    };
    if (static_cast<client::Ask>(frame.type) == client::Ask::hello) {
      ++greetings_;
      const client::Greeting greeting{.has_leader = has_leader_, .addresses = others_, .time = time_};
      return send(Errc{}, client::encode_record(greeting));
    }
    if (static_cast<client::Ask>(frame.type) == client::Ask::backup) {
      if (has_slow_disk_) std::this_thread::sleep_for(2500ms);
      std::string size;
      Encoder(size).u64(4);
      send(Errc{}, size);
      return frames.send(client::data_frame, "junk");
    }
    if (static_cast<client::Ask>(frame.type) == client::Ask::read)
      return send(Errc{}, client::decode_rows(in).rows.low);
    if (static_cast<client::Ask>(frame.type) == client::Ask::get) return send(Errc{}, "");
    if (static_cast<client::Ask>(frame.type) == client::Ask::status)
      return send(Errc{}, client::encode_record(Status()));
    until_ = Decoder(frame.body.view().substr(frame.body.size() - 8)).u64();
    time_ += hour;
    const auto number = static_cast<std::size_t>(commands_++);
    const Reaction reaction = number < script_.size() ? script_[number] : Reaction::answer;
    if (reaction == Reaction::answer && has_leader_) send(Errc{}, address() + std::string(sizeof(Index), '\0'));
    if (reaction == Reaction::refuse) send(Errc::overloaded, "too many calls");
    if (reaction == Reaction::object) send(Errc::invalid_argument, "nothing was changed");
    if (reaction == Reaction::expire) send(Errc::timeout, "too late");
    if (reaction == Reaction::disconnect) frames.close();
    if (reaction == Reaction::hang) hangs_ = true;
  }

  const std::vector<Reaction> script_;
  const std::vector<Address> others_;
  static constexpr std::uint64_t hour = 3'600'000'000;
  std::atomic<std::uint64_t> time_ = hour;
  std::atomic<std::uint64_t> until_ = 0;
  std::atomic<bool> has_slow_disk_ = false;
  std::atomic<bool> hangs_ = false;
  std::atomic<bool> has_leader_ = false;
  std::atomic<int> commands_ = 0;
  std::atomic<int> greetings_ = 0;
  StreamMux mux_ = StreamMux::open({.listen = "127.0.0.1:0"}).value();
};

}  // namespace

TEST_CASE("a client without calls keeps asking for the addresses of the members") {
  FakeMember member;
  const Client client = Client::open({.addresses = {member.address()}}).value();
  const std::function<bool()> asked_again = [&] { return member.greetings() > 1; };
  CHECK(eventually(asked_again));
}

TEST_CASE("all copies of a command expire at the same time, unless the only one has expired too early (P4)") {
  const auto call = [](FakeMember& member) {
    Client client = Client::open({.addresses = {member.address()}}).value();
    return client.command("put", {"a", "b"}, {.request_id = "mine"}).get();
  };
  FakeMember repeats({Reaction::disconnect});
  CHECK(call(repeats));
  CHECK(repeats.hour_of_expiry() == 1);
  FakeMember renews({Reaction::expire});
  CHECK(call(renews));
  CHECK(renews.hour_of_expiry() == 2);
  FakeMember burst({Reaction::expire, Reaction::expire});
  Client client = Client::open({.addresses = {burst.address()}}).value();
  auto first = client.command("put", {"a", "b"}, {.request_id = "first"});
  CHECK(client.command("put", {"c", "d"}, {.request_id = "second"}).get());
  CHECK(first.get());
  CHECK(burst.hour_of_expiry() > 1);
  FakeMember unknown({Reaction::disconnect, Reaction::expire});
  CHECK(call(unknown).error() == Errc::outcome_unknown);
  CHECK(unknown.commands() == 2);
}

TEST_CASE("a client keeps no file if what it receives is not a backup") {
  FakeMember member;
  const test::TempDir directory;
  const auto done = Client::open({.addresses = {member.address()}}).value().backup(directory / "backup");
  REQUIRE_FALSE(done);
  CHECK(done.error() == Errc::damaged);
  CHECK(std::filesystem::is_empty(directory.path()));
}

TEST_CASE("a subscription leaves a member that has lost its leader, and says so while no member has one") {
  FakeMember members[2];
  members[0].find_leader();
  Client client = Client::open({.addresses = {members[0].address(), members[1].address()}}).value();
  const auto subscription =
      client.subscribe({.table = "t", .from = FeedPosition{{1, 1}, Index{1}}}, [](const ClientNews&) {}).value();
  const std::function<bool()> connected = [&] { return subscription.connected().has_value(); };
  const std::function<bool()> stale = [&] { return !connected(); };
  REQUIRE(eventually(connected));
  const auto lost_at = std::chrono::steady_clock::now();
  members[0].lose_leader();
  REQUIRE(eventually(stale));
  members[1].find_leader();
  REQUIRE(eventually(connected));
  CHECK(std::chrono::steady_clock::now() - lost_at > std::chrono::seconds(2));  // a move can cost a reset
}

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

TEST_CASE("a client does not take an empty answer for a missing key") {
  FakeMember member;
  member.find_leader();
  CHECK_FALSE(Client::open({.addresses = {member.address()}}).value().get("t", "k").has_value());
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

TEST_CASE("a client leaves a member that hangs, and goes to one that it has heard of") {
  FakeMember other({Reaction::answer});
  FakeMember hanging({Reaction::hang}, {other.address()});
  Client client = Client::open({.addresses = {hanging.address()}}).value();
  CHECK(client.command("put", {"a", "b"}).get().value_or("no answer") == other.address());
}

TEST_CASE("a client with only_these goes to no other member") {
  FakeMember other({Reaction::answer});
  FakeMember chosen({Reaction::disconnect}, {other.address()});
  Client client = Client::open({.addresses = {chosen.address()}, .only_these = true}).value();
  CHECK(client.command("put", {"a", "b"}).get().value() == chosen.address());
}

TEST_CASE("the outcome of a refused command is unknown if an earlier attempt had no answer") {
  std::vector<Reaction> script(100, Reaction::refuse);
  script.front() = Reaction::disconnect;
  FakeMember fake(script);
  Client client = Client::open({.addresses = {fake.address()}}).value();
  const auto result = client.command("put", {"a", "b"}, {.timeout = 2s}).get();
  REQUIRE_FALSE(result);
  CHECK(result.error() == Errc::outcome_unknown);
}

TEST_CASE("an overloaded member ends a command at once, unless an earlier copy may take effect") {
  FakeMember fake({Reaction::refuse, Reaction::disconnect, Reaction::refuse, Reaction::refuse});
  Client client = Client::open({.addresses = {fake.address()}, .timeout = 60s}).value();
  CHECK(client.command("put", {"a", "b"}).get().error() == Errc::overloaded);
  CHECK(client.command("put", {"a", "b"}).get());
  CHECK(fake.commands() == 5);
}

TEST_CASE("a compaction ends with its connection, and is not sent to another member") {
  FakeMember other({Reaction::answer});
  FakeMember first({Reaction::disconnect}, {other.address()});
  Client client = Client::open({.addresses = {first.address()}}).value();
  const auto result = client.compact();
  REQUIRE_FALSE(result);
  CHECK(result.error() == Errc::io_error);
  CHECK(other.commands() == 0);
}

TEST_CASE("a link that is closed during a dial ends, even if completions run in their caller") {
  FakeMember member;
  const auto port = net::Port::start(
      {.service_threads = 1}, [](const Error&) {}, {}, 0);
  StreamMux mux = net::make_stream_mux(port, true, false);
  port->services().next()->gate->close();  // as in the last moments of a client
  std::weak_ptr<client::Link> weak;
  port->run_and_wait([&] {
    const auto link =
        std::make_shared<client::Link>(mux, client::Link::Options{{member.address()}}, client::Link::Events{});
    weak = link;
    link->tick(std::chrono::steady_clock::now());
    link->close();
  });
  const std::function<bool()> ended = [&] { return weak.expired(); };
  CHECK(eventually(ended));
}

TEST_CASE("a link that has tried all addresses in vain pauses before it dials again") {
  FakeMember first;
  FakeMember last;
  StreamMux mux = StreamMux::open({}).value();
  const auto link = std::make_shared<client::Link>(mux, client::Link::Options{{first.address(), last.address()}},
                                                   client::Link::Events{.up = [] {}});
  const auto begun = std::chrono::steady_clock::now();
  link->tick(begun);
  // The first round passes over members without a leader. The second one would stay with the first of them.
  const std::function<bool()> tried_all = [&] {
    return link->reasons().message().ends_with(last.address() + ": knows no leader");
  };
  CHECK(eventually(tried_all));
  link->tick(begun);
  CHECK(link->address() == last.address());
  link->tick(begun + 1h);
  CHECK(link->address() == first.address());
  link->close();
}

TEST_CASE("a call ends at its deadline, even if the client was idle before") {
  Client client = Client::open({.addresses = {"127.0.0.1:1"}, .timeout = 1ms}).value();
  CHECK_FALSE(client.command("put", {"a", "b"}).get());
  // An idle client stops its timer after 50 ms, which no event shows. If that takes longer, the test still passes.
  std::this_thread::sleep_for(200ms);
  CHECK(client.command("put", {"a", "b"}).wait_for(20s) == std::future_status::ready);
}

TEST_CASE("the outcome of a change of members is unknown if an earlier attempt had no answer") {
  FakeMember fake({Reaction::disconnect, Reaction::object});
  const auto result = Client::open({.addresses = {fake.address()}}).value().remove(NodeId{7});
  REQUIRE_FALSE(result);
  CHECK(result.error() == Errc::outcome_unknown);
}

TEST_CASE("a list of all members is not sent again while the first copy may still take effect") {
  FakeMember fake({Reaction::disconnect});
  const auto result = Client::open({.addresses = {fake.address()}}).value().change_members({{NodeId{7}, "a:1", true}});
  REQUIRE_FALSE(result);
  CHECK(result.error() == Errc::outcome_unknown);
  CHECK(fake.commands() == 1);
}

TEST_CASE("calls still end at their deadlines after a completion has thrown") {
  Client client = Client::open({.addresses = {"127.0.0.1:1"}, .timeout = 1ms}).value();
  client.command("put", {"a", "b"}, [](const Result<Bytes>&) { throw std::runtime_error("on purpose"); });
  CHECK(client.command("put", {"a", "b"}).wait_for(20s) == std::future_status::ready);
}

TEST_CASE("a member does not count as silent while the client itself is busy") {
  FakeMember other({Reaction::answer});
  FakeMember first({Reaction::answer}, {other.address()});
  Client client = Client::open({.addresses = {first.address()}}).value();
  client.command("put", {"a", "b"}, [](const Result<Bytes>&) { std::this_thread::sleep_for(3s); });
  CHECK(client.command("put", {"c", "d"}).get().value() == first.address());
}

TEST_CASE("a backup waits for a member whose disk is slow") {
  FakeMember member;
  member.slow_down_disk();
  const test::TempDir directory;
  const auto done = Client::open({.addresses = {member.address()}}).value().backup(directory / "backup");
  REQUIRE_FALSE(done);
  CHECK(done.error() == Errc::damaged);  // so it got as far as checking the file
}

TEST_CASE("a client with only an authority does not fall back to plain text") {
  CHECK_FALSE(Client::open({.addresses = {"127.0.0.1:1"}, .authority_file = "authority.pem"}));
}

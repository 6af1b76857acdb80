// Members and clients with names that have several addresses, slow name servers, and long round trips.
#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "client/link.hpp"
#include "client/name_server.hpp"
#include "delay_line.hpp"
#include "flotilla/detail/address_timeout.hpp"
#include "flotilla/flotilla.hpp"
#include "flotilla/standard.hpp"
#include "flotilla/survey.hpp"
#include "net/links/mux.hpp"
#include "net/tls/secrets.hpp"
#include "net/wire/address.hpp"
#include "net/wire/known_hosts.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::eventually;
using flotilla::test::names;

namespace {

constexpr Tag tag = 0x80;
constexpr std::chrono::milliseconds ample = 30s;

Address at(const std::string& host, const Address& port_of) {
  return net::format_address(host, net::parse_address(port_of).value().port);
}

bool says(const std::string& text, const std::string& part) {
  INFO(text);
  return text.find(part) != std::string::npos;
}

StreamMux serving(const Address& address) {
  StreamMux mux = StreamMux::open({.listen = address}).value();
  REQUIRE(mux.service(tag, [](const Stream&) {}));
  return mux;
}

/// A socket that never reads. It either accepts connections, or drops their packets, because its queue is full.
class Silent {
 public:
  enum class Kind { accepts, drops };
  Silent(const Address& address, Kind kind) {
    const auto parts = net::parse_address(address).value();
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(parts.port);
    REQUIRE(::inet_pton(AF_INET, parts.host.c_str(), &to.sin_addr) == 1);
    const int on = 1;
    ::setsockopt(listening_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    REQUIRE(::bind(listening_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
    REQUIRE(::listen(listening_, kind == Kind::drops ? 0 : 128) == 0);
    if (kind == Kind::drops) REQUIRE(::connect(filling_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
  }
  Silent(const Silent&) = delete;
  ~Silent() {
    ::close(filling_);
    ::close(listening_);
  }

 private:
  const int listening_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int filling_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
};

class Site {
 public:
  explicit Site(bool has_secret = false) : secret_(has_secret ? directory_ / "secret" : std::filesystem::path()) {
    if (!has_secret) return;
    std::ofstream(secret_) << net::new_secret();
    std::filesystem::permissions(secret_, std::filesystem::perms::owner_read);
  }
  /// Starts a new cluster, unless `options` name one.
  DB open(Options options = {}) {
    options.data_dir = directory_ / std::to_string(++members_);
    if (options.listen.empty()) options.listen = "127.0.0.1:0";
    options.bootstrap = options.join.empty() && options.cluster.empty();
    options.secret_file = secret_;
    options.plain_text = secret_.empty();
    options.segment_bytes = 1u << 20;
    if (!options.log_sink) options.log_sink = [](LogLevel, std::string_view) {};
    DB db = DB::open(options, standard_commands()).value();
    if (options.bootstrap) REQUIRE(db.barrier({.timeout = ample}).get());
    return db;
  }
  ClientOptions client(std::vector<Address> addresses) const {
    return {.addresses = std::move(addresses), .only_these = true, .secret_file = secret_, .timeout = ample};
  }

 private:
  const test::TempDir directory_;
  const std::filesystem::path secret_;
  int members_ = 0;
};

std::string put(const ClientOptions& options) {
  const auto done = Client::open(options).value().command("put", {"t", "k", "v"}).get();
  return done ? "stored" : done.error().message();
}

bool gets_voters(const DB& db, long count) {
  return eventually([&] { return std::ranges::count(db.status().members, true, &MemberInfo::voter) == count; });
}

Dial over(std::chrono::milliseconds round_trip) {
  return [round_trip](const Address& address) { return bench::dial_far(address, round_trip); };
}

}  // namespace

TEST_CASE("a dial goes on to the next address of a name if one drops packets, and the next dial begins there") {
  const StreamMux server = serving("127.0.0.1:0");
  const Silent hole(at("127.0.0.2", server.address()), Silent::Kind::drops);
  names().set("second.test", {{"127.0.0.2", "127.0.0.1"}});
  const Address name = at("second.test", server.address());
  StreamMux client = StreamMux::open({}).value();
  CHECK(client.dial(name, tag, ample).value().remote() == server.address());
  CHECK(net::known_addresses(name).at(0).numeric == server.address());
}

TEST_CASE("the families of a name take turns") {
  names().set("families.test", {{"2001:db8::1", "2001:db8::2", "192.0.2.1", "192.0.2.1"}});
  CHECK(StreamMux::open({}).value().dial("families.test:1", tag, ample).error() == Errc::io_error);
  const auto tried = net::known_addresses("families.test:1");
  REQUIRE(tried.size() == 3);
  CHECK(tried[1].numeric == "192.0.2.1:1");
}

TEST_CASE("the last good addresses serve while the name servers fail or hang, but not once the name is deleted") {
  const StreamMux server = serving("127.0.0.1:0");
  const Address name = at("kept.test", server.address());
  StreamMux client = StreamMux::open({}).value();
  names().set("kept.test", {{"127.0.0.1"}});
  CHECK(client.dial(name, tag, ample));
  names().set("kept.test", {.error = EAI_AGAIN});
  CHECK(client.dial(name, tag, ample));
  names().set("kept.test", {.hangs = true});
  CHECK(client.dial(name, tag, ample));
  names().set("kept.test", {.error = EAI_NONAME});
  CHECK(eventually([&] { return !client.dial(name, tag, ample); }, 20s));
}

TEST_CASE("a dial follows a name that has moved, even if the lookup is slow") {
  StreamMux before = serving("127.0.0.1:0");
  const StreamMux after = serving(at("127.0.0.2", before.address()));
  const Address name = at("moved.test", before.address());
  StreamMux client = StreamMux::open({}).value();
  names().set("moved.test", {{"127.0.0.1"}});
  CHECK(client.dial(name, tag, ample));
  before.close();
  names().set("moved.test", {.hosts = {"127.0.0.2"}, .delay = 600ms});
  CHECK(client.dial(name, tag, ample).value().remote() == after.address());
}

TEST_CASE("a name is in use if any of its addresses is, in whatever order they come") {
  names().set("twice.test", {{"192.0.2.1", "127.0.0.2", "127.0.0.1"}});
  const StreamMux first = serving("twice.test:0");
  const Address name = at("twice.test", first.address());
  CHECK(StreamMux::open({.listen = name}).error() == Errc::address_in_use);
  names().set("twice.test", {{"127.0.0.1", "127.0.0.2"}});
  CHECK(StreamMux::open({.listen = name}).error() == Errc::address_in_use);
  names().set("twice.test", {{"127.0.0.3", "127.0.0.2"}});
  CHECK(StreamMux::open({.listen = name}).error() == Errc::address_in_use);
  CHECK(StreamMux::open({}).value().dial(at("127.0.0.1", name), tag, ample));
}

TEST_CASE("members and clients pass over an address that accepts, but is silent") {
  for (const bool has_secret : {false, true}) {
    CAPTURE(has_secret);
    Site site(has_secret);
    const DB first = site.open();
    const Address address = first.status().listen;
    const Silent mute(at("127.0.0.2", address), Silent::Kind::accepts);
    names().set("mute-for-client.test", {{"127.0.0.2", "127.0.0.1"}});
    names().set("mute-for-member.test", {{"127.0.0.2", "127.0.0.1"}});
    CHECK(put(site.client({at("mute-for-client.test", address)})) == "stored");
    const DB second = site.open({.join = {at("mute-for-member.test", address)}});
    CHECK(gets_voters(second, 2));
  }
}

TEST_CASE("a client passes over an address with another secret") {
  Site ours(true);
  Site theirs(true);
  const DB right = ours.open();
  const DB wrong = theirs.open({.listen = at("127.0.0.2", right.status().listen)});
  names().set("secrets.test", {{"127.0.0.2", "127.0.0.1"}});
  CHECK(put(ours.client({at("secrets.test", right.status().listen)})) == "stored");
}

TEST_CASE("a member passes over an address at which the wrong member answers") {
  Site site;
  const DB first = site.open();
  names().set("both.test", {{"127.0.0.2", "127.0.0.1"}});
  const Address address = first.status().listen;
  const DB second = site.open({.listen = at("127.0.0.2", address), .join = {at("both.test", address)}});
  CHECK(gets_voters(second, 2));
}

TEST_CASE("an address of no use does not win the race against a slower one") {
  const StreamMux useless = serving("127.0.0.1:0");
  const Address slow = at("127.0.0.2", useless.address());
  const Address name = at("race.test", slow);
  names().set("race.test", {{"127.0.0.1", "127.0.0.2"}});
  StreamMux client = StreamMux::open({}).value();
  net::note_useless(name, client.dial(name, tag, ample).value().remote());
  const Silent hole(slow, Silent::Kind::drops);
  const auto begun = std::chrono::steady_clock::now();
  CHECK(client.dial(name, tag, ample).value().remote() == useless.address());
  CHECK(std::chrono::steady_clock::now() - begun >= net::attempt_delay_max);  // load can only make it longer
}

TEST_CASE("a client that wants one cluster passes over another, and names both ids") {
  Site site;
  const DB right = site.open();
  const Address other = at("127.0.0.2", right.status().listen);
  const DB wrong = site.open({.listen = other});
  names().set("clusters.test", {{"127.0.0.2", "127.0.0.1"}});
  const auto link_to = [&](StreamMux& mux, const Address& address) {
    return std::make_shared<client::Link>(
        mux, client::Link::Options{.addresses = {address}, .cluster_id = right.status().cluster_id},
        client::Link::Events{[] {}, [](const net::ReceivedFrame&) {}, [](const Error&) {}});
  };
  StreamMux mux = StreamMux::open({.service_threads = 1}).value();
  const auto by_name = link_to(mux, at("clusters.test", other));
  const auto astray = link_to(mux, other);
  CHECK(eventually([&] {
    by_name->tick(std::chrono::steady_clock::now());
    astray->tick(std::chrono::steady_clock::now());
    const std::string why = astray->reasons().message();
    return by_name->is_up() && says(why, "ClientOptions::cluster_id") && says(why, right.status().cluster_id.text()) &&
           says(why, wrong.status().cluster_id.text());
  }));
  by_name->close();
  astray->close();
}

TEST_CASE("a client does not wait for a first address that drops packets, or whose lookup hangs") {
  Site site;
  const DB db = site.open();
  const Address dead = at("127.0.0.2", db.status().listen);
  const Silent hole(dead, Silent::Kind::drops);
  names().set("hanging.test", {.hangs = true});
  CHECK(put(site.client({dead, "hanging.test:1", db.status().listen})) == "stored");
  names().set("hanging.test", {.error = EAI_NONAME});
}

TEST_CASE("a client pauses between its dials of an address that refuses, while another one is silent") {
  StreamMux mute = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  const StreamListener never_accepts = mute.listen(net::clients_tag).value();
  const Address silent = mute.address();
  const auto refusals = std::make_shared<std::atomic<long>>(0);
  ClientOptions options{.addresses = {"127.0.0.1:1", silent}, .timeout = 1s};
  options.dial = [refusals, silent](const Address& to) -> Result<int> {
    if (to == silent) return bench::dial_far(to, 0ms);
    ++*refusals;
    return fail(Errc::not_found, "refused");
  };
  const auto begun = std::chrono::steady_clock::now();
  CHECK(says(put(options), "no member of the cluster has answered"));
  CHECK(*refusals <= 2 + (std::chrono::steady_clock::now() - begun) / 100ms);  // load can only make it fewer
}

TEST_CASE("a client reaches a far member that knows a leader, although a near one without answers first") {
  Site site;
  const DB far = site.open();
  const DB near = site.open({.join = {"127.0.0.1:1"}});
  ClientOptions options = site.client({far.status().listen, near.status().listen});
  options.dial = [slow = far.status().listen](const Address& to) { return bench::dial_far(to, to == slow ? 1s : 0s); };
  CHECK(put(options) == "stored");
}

TEST_CASE("slow lookups fail neither a call nor a survey") {
  Site site;
  const DB db = site.open();
  names().set("slow-call.test", {.hosts = {"127.0.0.1"}, .delay = 2500ms});
  names().set("slow-survey.test", {.hosts = {"127.0.0.1"}, .delay = 2500ms});
  CHECK(put(site.client({at("slow-call.test", db.status().listen)})) == "stored");
  CHECK(Survey(site.client({at("slow-survey.test", db.status().listen)})).ask().health.working == 1);
}

TEST_CASE("a tool asks a dead address only once, and a slow one until its deadline") {
  int asked = 0;
  const auto ask = [&](std::chrono::milliseconds timeout) -> Result<void> {
    ++asked;
    std::this_thread::sleep_for(timeout);
    return fail(Errc::no_leader, "no answer");
  };
  CHECK_FALSE(detail::ask_patiently("dead.test:1", 20ms, ample, ask));
  CHECK(asked == 1);
  net::note_lookup_begun("endless.test:1");
  const auto begun = std::chrono::steady_clock::now();
  CHECK_FALSE(detail::ask_patiently("endless.test:1", 200ms, 600ms, ask));
  CHECK(std::chrono::steady_clock::now() - begun > 500ms);
}

TEST_CASE("members, a client and a survey with TLS work over a round trip of 600 ms") {
  Site site(true);
  Options options{.dial = over(600ms), .election_timeout = 6s, .heartbeat_interval = 300ms};
  const DB first = site.open(options);
  ClientOptions client = site.client({first.status().listen});
  client.dial = options.dial;
  CHECK(Survey(client).ask().health.working == 1);
  options.join = {first.status().listen};
  const DB second = site.open(options);
  REQUIRE(gets_voters(second, 2));
  CHECK(put(client) == "stored");
}

TEST_CASE("a member whose own name is a loopback address says so if the others are elsewhere") {
  names().set("own.test", {{"127.0.1.1"}});
  names().set("other.test", {{"192.0.2.2"}});
  names().set("neighbor.test", {{"127.0.1.2"}});
  std::mutex mutex;
  std::string log;
  Site site;
  const std::vector<Address> far = {"other.test:1"};
  const DB on_one_machine = site.open({.listen = "own.test:0", .join = {"neighbor.test:1"}});
  const DB behind_proxy = site.open({.advertise = "192.0.2.1:1", .join = far});
  const DB with_dial = site.open({.listen = "own.test:0", .join = far, .dial = over(0ms)});
  const DB reached = site.open({.listen = "own.test:0", .join = far});
  const DB caller = site.open({.join = {reached.status().listen}});
  Options options{.listen = "own.test:0", .join = far, .election_timeout = 2s};  // so it is the last to warn
  options.log_sink = [&](LogLevel, std::string_view line) {
    const std::lock_guard lock(mutex);
    log += line;
  };
  const DB by_accident = site.open(options);
  REQUIRE(eventually([&] { return !by_accident.status().only_on_loopback.empty(); }, 30s));
  CHECK(says(by_accident.status().only_on_loopback, "/etc/hosts"));
  for (const DB* quiet : {&on_one_machine, &behind_proxy, &with_dial, &reached}) {
    CHECK(quiet->status().only_on_loopback.empty());
  }
  const std::lock_guard lock(mutex);
  CHECK(says(log, "listens only on loopback"));
}

#include "state/rows/client_sessions.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "flotilla/model/errors.hpp"
#include "state/support.hpp"

using namespace state_test;

namespace client_sessions_test {

namespace state = flotilla::state;
using state::ClientSessions;

constexpr std::uint64_t hour = ClientSessions::hour;

struct Clients : Rig {
  using Rig::Rig;

  /// Returns the start of the request ids of a new session.
  std::string begin(std::uint64_t lifetime = 25 * hour) const {
    const std::string id = state::request_id_of({{state::ClientSessionId::random(time + lifetime), 1}, 1});
    return id.substr(0, id.size() - std::string_view("1.1").size());
  }
  Entry entry(const std::string& id, std::string_view name, std::vector<std::string_view> args,
              std::uint64_t after = 0) const {
    const auto [turn, repeats, own] = state::RequestParts::of(id);
    Entry made = command_entry(index + after, name, std::move(args), {}, 0, {own, hour, 0, turn, repeats});
    made.time = time;
    return made;
  }
  Result<Bytes> call(const std::string& id, std::string_view name, std::vector<std::string_view> args) {
    Result<Bytes> result = only(apply({entry(id, name, std::move(args))}));
    ++index;
    return result;
  }
  /// Returns the new count, or what has kept the call from running.
  std::string count(const std::string& id) {
    const Result<Bytes> result = call(id, "count", {"t", "k"});
    if (result) return *result;
    if (state::expiry_after_session_ended(result.error())) return "ended";
    return state::is_out_of_turn(result.error()) ? "wait" : std::string(to_string(result.error().errc()));
  }
  std::map<std::string, std::string> rows() {
    close();
    std::map<std::string, std::string> found;
    for (const auto all = dump(options().directory); const auto& [key, value] : all.at("__flotilla")) {
      if (key.starts_with("client") || key.starts_with(state::named_prefix)) found.emplace(key, value);
    }
    open();
    return found;
  }

  std::uint64_t index = 1;
  std::uint64_t time = 1000 * hour;
};

TEST_CASE("a request id is a name unless it has exactly the form of a session's") {
  const std::string call = "flotilla.0123456789abcdef0123456789abcdef.7";
  for (const std::string& name : {call + ".", call + "/2", call + ".1/", call + ".1.2.3", call + ".-1", call + "x",
                                  call.substr(0, call.size() - 1) + "0", "flotilla.01.7" + std::string(40, ' '),
                                  call + std::string(30, '9'), std::string("flotilla."), std::string()}) {
    const auto parts = state::RequestParts::of(name);
    CHECK((!parts.turn && !parts.repeats && parts.name == name));
  }
  const std::string nested = call + ".5/" + call + "/2";
  for (const std::string& id : {call + ".5", call + ".5.0", call + ".5.6/mine/1", nested}) {
    const auto parts = state::RequestParts::of(id);
    CHECK(state::request_id_of(parts.turn.value(), parts.name) == id);
  }
  CHECK(state::RequestParts::of(call).repeats.value().number == 7);
  CHECK(state::RequestParts::of(call + ".5.6/" + call + "/1").repeats.value().number == 7);
}

TEST_CASE("the calls of a session run once, and in their order") {
  Clients rig;
  const std::string session = rig.begin();
  CHECK(rig.count(session + "2.1.1") == "wait");
  CHECK(rig.count(session + "1.1.0") == "1");
  CHECK(rig.count(session + "3.1.2") == "wait");
  CHECK(rig.count(session + "2.1.1") == "2");
  rig.reopen();
  CHECK(rig.count(session + "1.1.0") == "1");
  CHECK(rig.call(session + "2.1.1", "count", {"t", "other"}).error() == Errc::invalid_argument);
  // A failure has had its turn.
  CHECK(rig.call(session + "3.1.2", "refuse", {}).error() == Errc::not_found);
  CHECK(rig.count(session + "4.3.3") == "3");
  CHECK(rig.count(session + "2.1.1") == "invalid_argument");
  CHECK(rig.count(session + "1027.3.0") == "invalid_argument");
}

TEST_CASE("a call that its client has given up cannot run after a later one, unless somebody repeats it") {
  Clients rig;
  const std::string session = rig.begin();
  CHECK(rig.count(session + "2.1.0") == "1");
  CHECK(rig.count(session + "1.1.0") == "timeout");
  CHECK(rig.count(session + "2") == "1");
  const std::string other = rig.begin();
  CHECK(rig.count(other + "1.1.0/" + session + "1") == "2");
  CHECK(rig.count(other + "2.1.1/" + session + "1") == "2");
  CHECK(rig.count(other + "3.1.2") == "3");
  CHECK(rig.count(session + "1.1.0") == "2");
}

TEST_CASE("a call with a name of its own keeps its turn, also if it is a repetition or was not ready") {
  Clients rig;
  const std::string session = rig.begin();
  CHECK(rig.count("mine") == "1");
  CHECK(rig.count(session + "2.1.1/next") == "wait");
  CHECK(rig.count(session + "1.1.0/mine") == "1");
  CHECK(rig.count(session + "2.1.1/next") == "2");
  CHECK(rig.count("next") == "2");
  rig.set_body([](WriteTxn&) -> Result<Bytes> { return flotilla::model::reject(flotilla::model::NotReady{"t"}); });
  CHECK_FALSE(rig.call(session + "3.1.2/early", "body", {}));
  CHECK(rig.count(session + "4.1.3") == "3");
  rig.set_body([](WriteTxn&) { return Bytes("late"); });
  CHECK(flotilla::model::error_as<flotilla::model::NotReady>(rig.call(session + "3.1.2/early", "body", {}).error()));
  CHECK(rig.call("early", "body", {}).value() == "late");
}

TEST_CASE("calls without an order run once in any order") {
  Clients rig;
  const std::string session = rig.begin();
  CHECK(rig.count(session + "2.1") == "1");
  CHECK(rig.count(session + "1.1") == "2");
  CHECK(rig.count(session + "2.1") == "1");
}

TEST_CASE("an expired session gives an error, and later sessions remove its rows") {
  Clients rig;
  const std::string session = rig.begin();
  CHECK(rig.count(session + "1.1.0") == "1");
  CHECK(rig.count(rig.begin(49 * hour) + "1.1.0") == "ended");
  const std::size_t rows = rig.rows().size();
  rig.time += 25 * hour;
  for (int round = 0; round < 2; ++round) {
    CHECK(rig.count(session + "1.1.0") == "ended");
    CHECK(rig.call(session + "1", "count", {"t", "k"}).error().message().contains("no longer knows"));
    if (round == 0) CHECK(rig.count(rig.begin() + "1.1.0") == "2");
  }
  CHECK(rig.rows().size() == rows);
}

TEST_CASE("a caller beyond its quota loses its oldest sessions for good, however the entries are batched") {
  const auto large_map = [](StoreOptions& options) { options.map_size = 512U << 20U; };
  Clients single(test_commands(), large_map);
  Clients batched(test_commands(), large_map);
  const std::string largest(state::StoredResult::bytes_max, 'x');
  constexpr std::size_t count = ClientSessions::quota_bytes / state::StoredResult::bytes_max + 10;
  std::vector<std::string> sessions;
  std::vector<Entry> entries;
  for (std::size_t at = 0; at < count; ++at, single.time += 1'000'000) {
    entries.push_back(single.entry(sessions.emplace_back(single.begin()) + "1.1.0", "put", {"t", "large", largest}));
    REQUIRE(Rig::only(single.apply({entries.back()})));
    ++single.index;
  }
  while (batched.next_index() <= count)
    REQUIRE(batched.apply({entries.begin() + static_cast<std::ptrdiff_t>(batched.next_index() - 1), entries.end()}));
  CHECK((single.rows() == batched.rows()));
  CHECK(single.rows().size() < 2 * (count - 10));
  CHECK(single.count(sessions.front() + "1.1.0") == "ended");
  CHECK(single.count(sessions.front() + "1") == "invalid_argument");
  CHECK(single.count(sessions.back() + "2.2.0") == "1");
}

TEST_CASE("with too many bytes of results, a call waits for the answers before it") {
  Clients rig;
  const std::string session = rig.begin();
  const std::string largest(state::StoredResult::bytes_max, 'x');
  constexpr std::size_t count = ClientSessions::result_bytes_max / state::StoredResult::bytes_max;
  std::vector<Entry> entries;
  for (std::size_t at = 0; at < count; ++at)
    entries.push_back(rig.entry(fmt::format("{}{}.1.{}", session, at + 1, at), "put", {"t", "large", largest}, at));
  REQUIRE(rig.apply(entries));
  rig.index += count;
  CHECK(rig.count(fmt::format("{}{}.1.{}", session, count + 1, count)) == "wait");
  CHECK(rig.count(fmt::format("{}{}.1.0", session, count + 1)) == "1");
  CHECK(rig.count(fmt::format("{}{}.1.0", session, count + 1)) == "already_applied");
  CHECK(rig.count(fmt::format("{}{}.9.{}", session, count + 2, count + 1)) == "2");
}

TEST_CASE("calls leave no rows behind") {
  Clients rig;
  const std::string session = rig.begin();
  for (std::uint64_t first = 1; first < 5000; first += 100, rig.index += 100) {
    std::vector<Entry> entries;
    for (std::uint64_t at = first; at < first + 100; ++at)
      entries.push_back(
          rig.entry(fmt::format("{}{}.{}.{}", session, at, first, at - 1), "count", {"t", "k"}, at - first));
    REQUIRE(rig.apply(entries).value().back().result.value() == std::to_string(first + 99));
  }
  std::size_t bytes = 0;
  for (const auto& [key, value] : rig.rows()) bytes += key.size() + value.size();
  CHECK(bytes < 3000);
}

}  // namespace client_sessions_test

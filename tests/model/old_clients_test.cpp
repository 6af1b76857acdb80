// Clients of an earlier release, with real members.
#include <mutex>

#include "client/internal_calls.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/model/function_json.hpp"
#include "model/releases.hpp"
#include "model/remote.hpp"

namespace flotilla::model_test::remote::old_clients {
namespace {

namespace one = releases::one;
namespace two = releases::two;

void upgrade(test::Cluster& cluster, std::size_t member, const Commands& program) {
  cluster.stop(member);
  cluster.start(member, program);
  REQUIRE_OK(cluster[member].wait_ready(1, {.timeout = patience}));
}

/// The rows that a subscription has delivered.
template <class Row>
struct Copy {
  auto handler() {
    return [this](const model::Changes<int, Row>& changes) {
      const std::lock_guard lock(mutex);
      if (changes.reset) rows.clear();
      for (const auto& [id, row] : changes.rows) rows[id] = row;
    };
  }
  bool has(int id, const Row& row) {
    const std::lock_guard lock(mutex);
    return rows.contains(id) && rows[id] == row;
  }
  std::mutex mutex;
  std::map<int, std::optional<Row>> rows;
};

TEST_CASE("a Client of the earlier release calls, queries, reads and follows a table that has gained a field") {
  test::Cluster cluster(1, patient, one::program());
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  REQUIRE_OK(client.call(one::Api::edit, 1, "before"));
  Copy<one::Note> copy;
  const auto subscription = model::subscribe(client, one::notes, copy.handler()).value();
  Heard<std::map<int, one::Note>> old_board;
  const auto old_live = client.live_query(one::Api::all_notes(), old_board.handler()).value();

  upgrade(cluster, 0, two::program());
  REQUIRE_OK(cluster[0].migrate());
  Heard<std::map<int, two::Note>> board;
  const auto live = client.live_query(two::Api::all_notes(), board.handler()).value();
  for (int call = 0; call < 3; ++call)  // only the first has the text of its signature
    CHECK(client.call(one::Api::edit, 2, "after").value() == one::Note{"after", 5});
  const std::map<int, one::Note> notes{{1, {"before", 6}}, {2, {"after", 5}}};
  CHECK(client.query(one::Api::all_notes).value() == notes);
  CHECK(client.get(one::notes, 2).value() == notes.at(2));
  CHECK(client.get(two::notes, 2).value() == two::Note{"after", 103, 5});
  old_board.until(notes);
  board.until({{1, {"before", 100, 6}}, {2, {"after", 103, 5}}});
  test::eventually([&] { return copy.has(1, notes.at(1)) && copy.has(2, notes.at(2)); });
  CHECK(client.call(one::Api::remind, {1}).value() == 3);
  CHECK_SAYS(client.call(one::Api::save, 2, notes.at(2)), "has left out the newer field edits");
  CHECK_SAYS(client.get(model::table<int, std::chrono::seconds>("urgencies"), 1),
             "the rows of urgencies has changed from a duration");
}

TEST_CASE("a Client gets a row through the layouts of the member, unless that would change its value") {
  static constexpr auto cents = model::table<int, std::int64_t>("prices");
  static constexpr auto mills = model::table<int, std::int64_t>(
      "prices", model::layout(
                    "in_mills", [](std::int64_t one) { return one * 10; }, [](std::int64_t one) { return one / 10; }));
  static constexpr Command<void(std::int64_t)> set{"set"};
  const Commands program =
      Commands().add(mills).add(set, [](WriteTxn& txn, std::int64_t price) { mills(txn).put(1, price); });
  test::Cluster cluster(1, patient, program);
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  REQUIRE_OK(cluster[0].migrate());
  REQUIRE_OK(client.call(set, 120));
  CHECK(client.get(cents, 1).value() == 12);
  Copy<std::int64_t> copy;
  const auto subscription = model::subscribe(client, cents, copy.handler()).value();
  test::eventually([&] { return copy.has(1, 12); });
  REQUIRE_OK(client.call(set, 135));
  CHECK_SAYS(client.get(cents, 1), "has a value that the earlier layout cannot hold");
  test::eventually([&] { return problem_of(subscription.connected()).contains("the earlier layout cannot hold"); });
  CHECK(copy.has(1, 12));
}

TEST_CASE("a Client of the new release leaves a member that still has the earlier one") {
  test::Cluster cluster(3, patient, one::program());
  upgrade(cluster, 2, two::program());
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  CHECK(client.call(two::Api::edit, 1, "new").value() == two::Note{"new", 100, 3});
}

TEST_CASE("JSON may leave out the fields that an earlier program lacked, and no others") {
  test::Cluster cluster(1, patient, one::program());
  const auto function = [&](const std::string& name) {
    const model::Functions all = model::functions_of(cluster[0]).value();
    return *std::ranges::find(all.commands, name, &model::Function::name);
  };
  const auto call = [&](const std::string& name, std::string_view body,
                        std::string_view signature = {}) -> Result<std::string> {
    const auto read = detail::Host(cluster[0]).command_from_json(function(name), body, signature);
    if (!read) return fail(read.error());
    return cluster[0]
        .command(name, read->args, {.signature = read->signature})
        .get()
        .and_then([&](const Bytes& result) {
          return model::result_as_json(read->shown ? *read->shown : function(name), result);
        });
  };
  const std::string old_save = function("save").signature;
  const std::string old_edit = function("edit").signature;
  upgrade(cluster, 0, two::program());
  REQUIRE_OK(cluster[0].migrate());
  CHECK(call("remind", R"({"note": 1})").value() == "3");
  CHECK(call("remind", R"({"note": 1, "urgency": 8})").value() == "8");
  CHECK_SAYS(call("remind", R"({"urgency": 8})"), R"(lacks the field "note")");
  CHECK_SAYS(call("remind", R"({"note": 1})", function("remind").signature), R"(lacks the field "urgency")");
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  const auto typed_in = client::encode_words(client, function("remind"), false, {R"({"note": 1})"}).value();
  CHECK(client.command("remind", typed_in.args, {.signature = typed_in.shared_signature()}).get().value() == "\3");

  // A generated client gets the new field too, and may send it back.
  const std::string note = call("edit", R"([1, "text"])", old_edit).value();
  CHECK(note == R"({"text":"text","edits":101,"length":4})");
  REQUIRE_OK(call("save", "[1," + note + "]", old_save));
  CHECK_SAYS(call("save", R"([1, {"text": "", "length": 0}])", old_save), "has left out the newer field edits");
  CHECK_SAYS(call("save", R"([1, {"text": "", "length": 0}])"), "has left out the newer field edits");
  CHECK_SAYS(call("edit", R"([1, "other"])", "tuple(tuple(i32,text),text)"),
             "the result of the command 'edit' has changed");
  CHECK_SAYS(call("edit", R"([1, "other"])", "tuple("), "malformed");
  CHECK(cluster[0].get(two::notes, 1).value() == two::Note{"text", 101, 4});
}

TEST_CASE("a member of the earlier release takes JSON that has come from an upgraded one") {
  test::Cluster cluster(3, patient, one::program());
  upgrade(cluster, 2, two::program());
  // The others learn the new types from the log, before the first call of that member.
  REQUIRE(cluster[2].call(two::Api::edit, 1, "text").value() == two::Note{"text", 100, 4});
  REQUIRE_OK(cluster[0].barrier().get());
  const model::Functions all = model::functions_of(cluster[0]).value();
  const model::Function& save = *std::ranges::find(all.commands, "save", &model::Function::name);
  const auto call = [&](std::string_view body) {
    return detail::Host(cluster[0]).command_from_json(save, body, save.signature).and_then([&](const auto& read) {
      return cluster[0].command("save", read.args, {.signature = read.signature}).get();
    });
  };
  REQUIRE_OK(call(R"([1, {"text": "other", "edits": 100, "length": 5}])"));
  CHECK(cluster[0].get(one::notes, 1).value() == one::Note{"other", 5});
  CHECK_SAYS(call(R"([1, {"text": "", "edits": 7, "length": 0}])"),
             "the field edits in parameter 2 of the command 'save' is set");
}

}  // namespace
}  // namespace flotilla::model_test::remote::old_clients

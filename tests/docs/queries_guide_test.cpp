// docs/queries.md and docs/tokens.md quote this file. pages.py checks that their copies are exact.
#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/client.hpp"
#include "flotilla/flotilla.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/sign_ins.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"

namespace queries_guide {
namespace {

using namespace flotilla;

struct Note {
  std::string author;
  std::string text;
};
struct NotYours {
  std::int64_t id = 0;
  static constexpr std::string_view error_name = "not_yours";
};
constexpr auto by_author = model::index("by_author", &Note::author);
constexpr auto notes = model::table<std::int64_t, Note>("notes", by_author);
constexpr Command<void(std::int64_t, std::string)> write_note{"write_note"};

constexpr model::Query<std::size_t(std::string)> count_notes{"count_notes"};

constexpr model::Query<model::Page<std::int64_t, Note>(Bytes)> my_notes{"my_notes"};
constexpr model::Query<std::string()> greeting{"greeting"};

const model::Issuer web{"web", model::Rights{.commands = {"write_note"}, .queries = {"my_notes", "greeting"}}};
const model::Issuer staff{"staff", model::Rights{.commands = {"write_note"}, .queries = {"*"}}};

Commands program() {
  Commands commands;
  commands.add(notes);
  commands.add(count_notes,
               [](model::Reader txn, const std::string& author) { return notes(txn).by(by_author, author).count(); });
  commands.add(my_notes, [](model::Reader txn, const Bytes& next) {
    return notes(txn).by(by_author, txn.caller()).page(100, next);
  });
  commands.add(model::tokens);
  commands.add(web, staff);
  commands.add(write_note, [](WriteTxn& txn, std::int64_t id, const std::string& text) -> Result<void> {
    const auto old = notes(txn).get(id);
    if (old && old->author != txn.caller()) return model::reject(NotYours{id});
    notes(txn).put(id, {std::string(txn.caller()), text});
    return {};
  });
  commands.add(greeting, [](model::Reader txn) -> Result<std::string> {
    const std::optional<std::string> user = model::user_of(txn, "web");
    if (!user) return fail(Errc::command_failed, "please sign in");
    return "Hello, " + *user;
  });
  return commands;
}

TEST_CASE("queries and tokens work as their guides say") {
  const test::TempDir directory;
  DB db = DB::open({.data_dir = directory / "data", .listen = "127.0.0.1:0", .bootstrap = true}, program()).value();
  REQUIRE(db.migrate());
  const Address address = db.status().listen;

  const std::string token = model::create_token(db, "alice", {.commands = {"write_note"}, .queries = {"*"}}).value();
  Client client = Client::open({.addresses = {address}, .token = token}).value();

  std::atomic<std::size_t> shown = 0;
  const auto show = [&](const Result<model::Answer<std::size_t>>& answer) {
    if (answer) shown = answer->value;
  };
  const model::LiveQuery live = client.live_query(count_notes("alice"), show).value();

  for (int id = 0; id < 101; ++id) REQUIRE(client.call_until_known(write_note(id, "text")));
  CHECK_FALSE(db.call(write_note, 1, "mine"));
  test::eventually([&] { return shown == 101; });

  const Result<std::size_t> local = db.query(count_notes, "alice");
  const Result<std::size_t> latest = db.query(count_notes("alice"), {.consistency = Consistency::linearizable});
  const Result<std::size_t> remote = client.query(count_notes, "alice");

  CHECK((local == 101U && latest == 101U && remote == 101U));
  const auto first = client.query(my_notes, "").value();
  CHECK(client.query(my_notes, first.next).value().rows.size() == 1);

  const model::SignIn sign_in = model::issue_sign_in(db, web, "1042", std::chrono::hours(1)).value();

  Client user = Client::open({.addresses = {address}, .token = sign_in.token}).value();
  CHECK(user.query(greeting).value() == "Hello, 1042");
  CHECK_FALSE(client.query(greeting));
}

}  // namespace
}  // namespace queries_guide

// POST /batch/read and POST /batch/commit, through a socket.
#include <string>
#include <tuple>

#include <fmt/format.h>

#include "flotilla/model/sign_ins.hpp"
#include "flotilla/sql.hpp"
#include "http/tables/transaction_request.hpp"
#include "lib/http_server.hpp"
#include "model/support.hpp"
#include "transactions/hotel.hpp"

namespace flotilla::hotel::requests {
namespace {

using namespace std::chrono_literals;

struct Address {
  std::string city;
  std::optional<std::string> street = {};
};
struct Guest {
  Address address;
  double rating = 0;
};
constexpr auto guests = model::table<std::tuple<std::string, int>, Guest>("guests");

/// Sends requests, and keeps the basis.
class Desk {
 public:
  Desk() { REQUIRE_OK(server.db().migrate()); }

  /// Returns the status, and then the rows or the whole body. `fields` follow the basis.
  std::string read(const std::string& fields) {
    const std::string answer = post("read", fields, "");
    if (!answer.starts_with("200")) return answer;
    const std::size_t rows = answer.find("\"rows\":") + 7, end = answer.rfind(",\"basis\":");
    basis = answer.substr(end + 10, answer.rfind("\",") - end - 10);
    return answer.substr(rows, end - rows);
  }
  std::string commit(const std::string& writes, const std::string& id = "", const std::string& more = "") {
    const std::string name = test::has(more, R"("name")") ? "" : R"(,"name":"book","args":[{"a":1,"b":2}])";
    return post("commit", "\"writes\":[" + writes + "]" + name + more,
                id.empty() ? "" : "Idempotency-Key: " + id + "\r\n");
  }
  void use_token(const std::string& name, const model::Rights& rights) {
    token = model::create_token(server.db(), name, rights).value();
  }
  void book(int key, Booking row) {
    REQUIRE_OK(server.db().transact([&](model::Transaction& txn) { txn.put(bookings, key, row); }));
  }
  std::string post(const std::string& route, const std::string& fields, std::string headers) {
    if (!token.empty()) headers += "Authorization: Bearer " + token + "\r\n";
    const std::string answer =
        server.ask("POST", "/batch/" + route, R"({"basis":")" + basis + "\"," + fields + "}", headers);
    return std::to_string(test::status_of(answer)) + " " + test::body_of(answer);
  }

  test::HttpServer server{{}, 1U << 20, program().add(guests, model::sql).add(model::writable(guests))};
  std::string basis, token;
};

void check_answer(const std::string& answer, std::string_view status, std::string_view words = {}) {
  CHECK_MESSAGE((answer.starts_with(status) && test::has(answer, words)), answer);
}

const std::string first_booking = R"("table":"bookings","keys":[1])";
const std::string new_booking = R"({"table":"bookings","key":1,"value":{"room":7,"price":70}})";

}  // namespace

TEST_CASE("requests: reads select keys, ranges and indexes, and their checks cover no more than that") {
  Desk desk;
  for (int key = 1; key <= 4; ++key) desk.book(key, {key % 2, key});
  const auto row = [](int key) {
    return fmt::format(R"({{"key":{0},"value":{{"room":{1},"price":{0}}}}})", key, key % 2);
  };
  CHECK(desk.read(R"("table":"bookings","keys":[2,9])") == "[" + row(2) + ",null]");
  CHECK(desk.read(R"("table":"bookings","from":2,"to":4)") == "[" + row(2) + "," + row(3) + "]");
  CHECK(desk.read(R"("table":"bookings","from":4,"to":2)") == "[]");
  CHECK(desk.read(R"("table":"bookings","index":"by_room","key":1,"reverse":true)") ==
        "[" + row(3) + "," + row(1) + "]");
  CHECK(desk.read(R"("table":"bookings","limit":3)") == "[" + row(1) + "," + row(2) + "," + row(3) + "]");
  desk.book(4, {0, 44});
  check_answer(desk.commit(new_booking, "", R"(,"result":[1, "a"])"), "200", R"({"result":[1, "a"]})");
  check_answer(desk.commit(new_booking), "409", "transaction_conflict");
}

TEST_CASE("requests: a read conflicts if an earlier one is out of date, so a function never sees two states") {
  Desk desk;
  CHECK(desk.read(first_booking) == "[null]");
  desk.book(2, {});
  CHECK(desk.read(R"("table":"accounts")") == "[]");
  desk.book(1, {});
  check_answer(desk.read(R"("table":"accounts")"), "409", "the row 1 of bookings");
}

TEST_CASE("requests: a resent commit gets its first answer, although it would now conflict or be refused") {
  Desk desk;
  CHECK(desk.read(first_booking) == "[null]");
  check_answer(desk.commit(new_booking, "r/1", R"(,"result":5)"), "200", "5");
  check_answer(desk.commit(new_booking, "r/1", R"(,"result":6)"), "200", "5");
  check_answer(desk.commit(R"({"table":"bookings","key":1,"value":7})", "r/1"), "200", "5");
  check_answer(desk.commit("", "r/1", R"(,"error":"too little")"), "200", "5");
  check_answer(desk.commit(new_booking, "r/1", R"(,"name":"book","args":[{"b": 2, "a": 1}])"), "200", "5");
  check_answer(desk.commit(new_booking, "r/1", R"(,"name":"book","args":[{"a":1,"b":3}])"), "400", "already used");
  check_answer(desk.commit(new_booking, "r/1", R"(,"name":"other","args":[{"a":1,"b":2}])"), "400", "already used");
  check_answer(desk.commit(new_booking, "t/1", R"(,"name":"book")"), "400", "`args`");
  desk.basis.clear();
  check_answer(desk.commit("", "s/1", R"(,"error":"transaction_conflict [\"a\",1]")"), "422", "has failed");
  check_answer(desk.commit(new_booking, "s/1"), "409", "an earlier commit");
  check_answer(desk.commit(new_booking, "s/2"), "200");
}

TEST_CASE("requests: before the migration, a client is told to try again, and its key stays unused") {
  test::HttpServer server({}, 1U << 20, program(), {}, {[](Options& options) { options.auto_migrate = false; }});
  const auto commit = [&] {
    return server.ask("POST", "/batch/commit", R"({"name":"book","args":[],"writes":[)" + new_booking + "]}",
                      "Idempotency-Key: r/1\r\n");
  };
  check_answer(server.ask("POST", "/batch/read", "{" + first_booking + "}"), "HTTP/1.1 503", "flotilla migrate");
  check_answer(commit(), "HTTP/1.1 503", "flotilla migrate");
  REQUIRE_OK(server.db().migrate());
  check_answer(commit(), "HTTP/1.1 200");
}

TEST_CASE("requests: a key is JSON, so a text keeps its quotes and digits") {
  Desk desk;
  for (const std::string key : {R"("")", R"("7")", R"("\"a\"")", R"("a")", R"("[1]")", R"({"base64":"/w=="})"}) {
    desk.basis.clear();
    const std::string row = R"("key":)" + key + R"(,"value":{"cents":1,"email":null}})";
    CHECK(desk.read(R"("table":"accounts","keys":[)" + key + "]") == "[null]");
    check_answer(desk.commit(R"({"table":"accounts",)" + row), "200");
    desk.basis.clear();
    CHECK(desk.read(R"("table":"accounts","key":)" + key) == "[{" + row + "]");
  }
  CHECK(desk.server.db().get(accounts, "\"a\"").value());
  check_answer(desk.read(R"("table":"accounts","keys":[7])"), "400", "must be text");
  check_answer(desk.read(R"("table":"bookings","keys":["a"])"), "400", "is no key of bookings");
  check_answer(desk.read(R"("table":"guests","keys":["ann"])"), "400", "lacks parts");
  CHECK(desk.read(R"("table":"guests","key":"ann")") == "[]");
}

TEST_CASE("requests: a row that omits a field, also an inner one, can only be inserted") {
  Desk desk;
  const auto put = [&](const std::string& address) {
    return desk.commit(R"({"table":"guests","key":["ann",1],"value":{"rating":1,"address":)" + address + "}}");
  };
  check_answer(put(R"({"city":"Oslo"})"), "200");
  CHECK(desk.server.db().get("guests", guests.key({"ann", 1})).value() == encode_value(Guest{{"Oslo"}, 1}));
  check_answer(put(R"({"city":"Oslo","street":"Main"})"), "200");
  check_answer(put(R"({"city":"Rome"})"), "400", "omits fields");
  check_answer(put(R"(["Rome"])"), "400", "omits fields");
  CHECK(desk.server.db().get(guests, {"ann", 1}).value().value().address.street == "Main");
  check_answer(put(R"({"city":"Rome","street":null})"), "200");
}

TEST_CASE("requests: what is misspelled, malformed or beyond a limit is refused") {
  Desk desk;
  check_answer(desk.post("commit", R"("bases":"")", ""), "400", "bases");
  check_answer(desk.post("commit", R"("basis":"")", ""), "400", "twice");
  check_answer(desk.post("commit", R"("writes":{})", ""), "400", "wrong type");
  check_answer(desk.commit(R"({"table":"bookings","key":1})"), "400", "either");
  check_answer(desk.commit(R"({"table":"bookings","key":1,"value":{"room":1,"prize":2}})"), "400", "prize");
  check_answer(desk.commit(R"({"table":"notes","key":1,"value":"a"})"), "400", "model::writable()");
  check_answer(desk.commit(R"({"table":"bookings.by_room","key":1,"remove":true})"), "400", "cannot write");
  check_answer(desk.commit(new_booking + "," + new_booking), "400", "twice");
  check_answer(desk.read(R"("table":"flotilla:tokens")"), "400", "only declared tables");
  check_answer(desk.read(R"("table":"")"), "400", "only declared tables");
  check_answer(desk.read(R"("table":"bookings","keys":[1],"index":"by_room")"), "400", "index");
  check_answer(desk.read(R"("table":"bookings","index":"none")"), "400", "no index");
  check_answer(desk.read(R"("table":"bookings","limit":0)"), "400", "limit");
  for (int left = 200; left > 0; --left) REQUIRE(desk.read(first_booking) == "[null]");
  CHECK(desk.basis.size() < 200);
  check_answer(desk.read(first_booking), "400", "more than 200 reads");
  desk.basis = "AAAA";
  check_answer(desk.commit(new_booking), "400", "`basis`");
  CHECK_FALSE(desk.server.db().get(bookings, 1).value());
}

TEST_CASE("requests: permissions hold for reads, for writes and for the basis, and a sign-in has none") {
  Desk desk;
  CHECK(desk.read(first_booking) == "[null]");
  desk.use_token("clerk", {.read = {"notes"}, .write = {"accounts"}});
  const std::string account = R"({"table":"accounts","key":"a","value":{"cents":1}})";
  for (const int price : {0, 1}) {  // otherwise, 409 would tell what the row is
    if (price > 0) desk.book(1, {});
    check_answer(desk.read(R"("table":"notes")"), "403", "bookings");
    check_answer(desk.commit(account), "403", "bookings");
  }
  desk.basis.clear();
  check_answer(desk.read(R"("table":"bookings","keys":["wrong type"])"), "403");
  check_answer(desk.commit(new_booking, "r"), "403");
  check_answer(desk.read(R"("sql":"SELECT 1")"), "403", "SQL");
  check_answer(desk.commit(account, "r"), "200");
  desk.token = model::issue_sign_in(desk.server.db(), {"clerk"}, "ann", 1h).value().token;
  check_answer(desk.read(R"("table":"notes")"), "403", "sign-in");
  check_answer(desk.commit(""), "403", "sign-in");
}

#ifdef WITH_SQL
TEST_CASE("requests: SQL depends on the rows that it reads, but not on the token") {
  Desk desk;
  desk.book(2, {7, 20});
  desk.use_token("clerk", {.write = {"bookings"}, .sql = true});
  check_answer(desk.read(R"("sql":"SELECT * FROM accounts")"), "403", "accounts");
  CHECK(desk.read(R"("sql":"SELECT sum(price) FROM bookings WHERE room = ?","args":[7])") == "[[20]]");
  REQUIRE_OK(model::rotate_token(desk.server.db(), "clerk"));
  check_answer(desk.commit(new_booking), "200");
  check_answer(desk.commit(new_booking), "409", "bookings");
  desk.basis.clear();
  desk.token.clear();
  check_answer(desk.read(R"("sql":"SELECT * FROM [flotilla:tokens]")"), "400", "only declared tables");
}
#endif

TEST_CASE("requests: a row that a migration has not reached yet is read in the new layout") {
  struct Stay {
    int room = 0;
    int price = 0;
    int nights = 1;
  };
  constexpr auto before = model::table<int, Booking>("stays");
  static constexpr auto after = model::table<int, Stay>("stays", model::added<"nights">);
  testing::Cluster cluster(Commands().add(before).add("fill",
                                                      [before](WriteTxn& txn, const Args&) {
                                                        for (int key = 0; key < 2000; ++key)
                                                          before(txn).put(key, {7, 70});
                                                        return Bytes();
                                                      }),
                           {.members = 1, .options = {.auto_migrate = false}});
  REQUIRE_OK(cluster.migrate(0));
  REQUIRE_OK(cluster.command(0, "fill", {}));
  const Commands later = Commands().add(after);
  cluster.close(0);
  cluster.set_program(0, later);
  REQUIRE_OK(cluster.start(0));
  cluster.run_for(2s);
  cluster.begin_step(0, {}, 1);
  const auto is_mixed = [&] {
    const ReadTxn txn = cluster.read(0).value();
    return txn.table("stays").get(after.key(0)) != txn.table("stays").get(after.key(1999));
  };
  REQUIRE(cluster.run_until(is_mixed));
  const ReadTxn txn = cluster.read(0).value();
  const auto request =
      http::TransactionRequest::parse(http::TransactionRequest::Kind::read, R"({"table":"stays","keys":[1999]})");
  const std::string answer = request.value()->read({txn, {detail::Declarations::of(later), 1 << 20}, {}}).value();
  CHECK_MESSAGE(test::has(answer, R"([{"key":1999,"value":{"room":7,"price":70,"nights":1}}])"), answer);
}

}  // namespace flotilla::hotel::requests

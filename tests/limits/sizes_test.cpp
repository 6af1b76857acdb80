// How large one thing may be. The numbers are those of docs/limits.md, and deliberately not the library's constants.
#include <algorithm>
#include <string>
#include <vector>

#include "flotilla/model.hpp"
#include "flotilla/model/sign_ins.hpp"
#include "flotilla/model/tokens.hpp"
#include "limits/subject.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::limits {
namespace {

std::size_t size_in(const Args& args) {
  return std::stoul(std::string(args[0]));
}

Result<Bytes> call_with_size(DB& db, std::string_view command, std::size_t size, const std::string& request_id = {}) {
  return db.command(command, {std::to_string(size)}, CallOptions{.request_id = request_id}).get();
}

/// The struct and its list are two levels.
struct Nest {
  std::vector<Nest> inner;
};
struct Person {
  std::string email;
  std::string city;
};
constexpr auto by_email = model::unique("by_email", &Person::email);
constexpr auto by_city = model::index("by_city", &Person::city);
constexpr auto people = model::table<std::uint32_t, Person>("people", by_email, by_city);

TEST_SUITE_BEGIN("limits.sizes");

TEST_CASE("Key") {
  Subject subject;
  DB& db = subject.open();
  for (const std::size_t size : {1U, 511U}) {
    must(db.command("put", {"t", filler(size), "value"}).get());
    CHECK(must(db.get("t", filler(size))) == "value");
  }
  for (const std::size_t size : {0U, 512U})
    subject.refuses(db.command("put", {"t", filler(size), "value"}).get(), Errc::invalid_argument);
}

TEST_CASE("Reads of one command") {
  Subject subject;
  subject.commands.add("fill", [](WriteTxn& txn, const Args&) {
    txn.table("t").put("k", filler(64 * mib - 1));
    return Bytes();
  });
  for (const std::string key : {"k", "missing"}) {
    subject.commands.add("get_" + key, [key](WriteTxn& txn, const Args& args) {
      const auto table = txn.table("t");
      for (std::size_t left = size_in(args); left > 0; --left) static_cast<void>(table.get(key));
      return Bytes();
    });
  }
  DB& db = subject.open();
  must(db.command("fill", {}).get());
  must(call_with_size(db, "get_missing", 20'000'000));
  subject.refuses(call_with_size(db, "get_missing", 20'000'001), Errc::command_failed);
  must(call_with_size(db, "get_k", 256));
  subject.refuses(call_with_size(db, "get_k", 257), Errc::command_failed);
}

TEST_CASE("Value") {
  Subject subject;
  subject.commands.add("plain", [](WriteTxn& txn, const Args& args) {
    txn.table("plain").put(filler(511), filler(size_in(args)));
    return Bytes();
  });
  subject.commands.add("duplicate", [](WriteTxn& txn, const Args& args) {
    txn.duplicates_table("duplicates").put(filler(511), filler(size_in(args)));
    return Bytes();
  });
  DB& db = subject.open();
  must(call_with_size(db, "plain", 64 * mib));
  subject.refuses(call_with_size(db, "plain", 64 * mib + 1), Errc::invalid_argument);
  CHECK((must(db.get("plain", filler(511))) == filler(64 * mib)));
  for (const std::size_t size : {1U, 511U}) {
    must(call_with_size(db, "duplicate", size));
    CHECK(db.read()->table("duplicates").contains(filler(511), filler(size)));
  }
  for (const std::size_t size : {0U, 512U})
    subject.refuses(call_with_size(db, "duplicate", size), Errc::invalid_argument);
}

TEST_CASE("Nesting of typed values") {
  static constexpr Command<Nest(Nest)> echo{"echo"};
  static constexpr Command<std::vector<Nest>(Nest)> wrap{"wrap"};
  static constexpr Command<void(std::vector<Nest>)> take{"take"};
  Subject subject;
  subject.commands.add(echo, [](WriteTxn&, const Nest& nest) { return nest; });
  subject.commands.add(wrap, [](WriteTxn&, const Nest& nest) { return std::vector<Nest>(1, nest); });
  subject.commands.add(take, [](WriteTxn&, const std::vector<Nest>&) {});
  DB& db = subject.open();
  Nest nest;
  for (int levels = 2; levels < 32; levels += 2) nest = Nest{std::vector<Nest>(1, nest)};
  CHECK(encode_value(must(db.call(echo, nest))) == encode_value(nest));
  subject.refuses(db.call(wrap, nest), Errc::command_failed);
  const Bytes list_of_one = "\x91";
  must(db.command("take", {list_of_one + encode_value(nest.inner.front())}).get());
  subject.refuses(db.command("take", {list_of_one + encode_value(nest)}).get(), Errc::invalid_argument);
}

TEST_CASE("Key in an index") {
  Subject subject;
  subject.commands.add(people).add("save", [](WriteTxn& txn, const Args& args) {
    people(txn).put(7, Person{Bytes(args[0]), Bytes(args[1])});
    return Bytes();
  });
  DB& db = subject.open();
  must(db.migrate());
  const Bytes email = filler(511 - 2);
  const Bytes city = filler(511 - 2 - sizeof(std::uint32_t));
  must(db.command("save", {email, city}).get());
  subject.refuses(db.command("save", {email + "x", city}).get(), Errc::invalid_argument);
  subject.refuses(db.command("save", {email, city + "x"}).get(), Errc::invalid_argument);
  const ReadTxn txn = db.read().value();
  std::vector<Bytes> found;
  for (const auto& [id, person] : people(txn).by(by_city, city)) found.push_back(person.email);
  for (const auto& [id, person] : people(txn).by(by_email, email)) found.push_back(person.city);
  CHECK(found == std::vector{email, city});
}

TEST_CASE("Tables and indexes") {
  Subject subject;
  subject.commands.add(people).add("fill", [](WriteTxn& txn, const Args& args) {
    people(txn).put(7, Person{"email", "city"});
    for (std::size_t table = 0; table < size_in(args); ++table) txn.table(std::to_string(table)).put("key", "value");
    return Bytes();
  });
  subject.commands.add("empty", [](WriteTxn& txn, const Args& args) {
    txn.table(args[0]).clear();
    return Bytes();
  });
  DB& db = subject.open();
  must(db.migrate());
  must(call_with_size(db, "fill", 996));  // besides `next`, `people` and its two indexes
  subject.refuses(call_with_size(db, "fill", 997), Errc::too_many_tables);
  must(db.command("empty", {"0"}).get());
  subject.open();
  CHECK(must(db.get("995", "key")) == "value");
  subject.refuses(db.command("put", {"another", "key", "value"}).get(), Errc::too_many_tables);
}

TEST_CASE("Table name") {
  Subject subject;
  DB& db = subject.open();
  must(db.command("put", {filler(255), "key", "value"}).get());
  CHECK(must(db.get(filler(255), "key")) == "value");
  for (const Bytes& name : {filler(256), Bytes(), Bytes("__table")})
    subject.refuses(db.command("put", {name, "key", "value"}).get(), Errc::invalid_argument);
}

TEST_CASE("Name, arguments and request id of a call") {
  Subject subject;
  for (const std::size_t limit : {8 * mib, 64 * mib}) {
    DB& db = subject.open();
    const auto put = [&](std::size_t size, const char* id) {
      return db.command("put", {"t", "k", filler(size)}, CallOptions{.request_id = id}).get();
    };
    const std::size_t room = limit - 32 - std::size_t{3} * 4 - std::string_view("puttk").size();
    must(put(room - 12 - 1, limit == 8 * mib ? "a" : "b"));
    subject.refuses(put(room - 12, "c"), Errc::entry_too_large);
    must(put(room, ""));
    subject.refuses(put(room + 1, ""), Errc::entry_too_large);
    CHECK((must(db.get("t", "k")) == filler(room)));
    subject.options.entry_bytes_max = 64 * mib;
  }
  ++subject.options.entry_bytes_max;
  subject.refuses(DB::open(subject.options, subject.commands), Errc::invalid_argument);
}

TEST_CASE("Arguments of a command") {
  Subject subject;
  subject.commands.add(model::tokens).add("count", [](WriteTxn&, const Args& args) {
    return std::to_string(args.size());
  });
  DB& db = subject.open();
  CHECK(must(db.command("count", std::vector<Bytes>(65'536)).get()) == "65536");
  subject.refuses(db.command("count", std::vector<Bytes>(65'537)).get(), Errc::invalid_argument);

  Batch batch;
  for (int key = 0; key < 16'384; ++key) batch.put("t", std::to_string(key), "value");
  must(db.command("batch", batch.args()).get());
  subject.refuses(db.command("batch", batch.put("t", "more", "value").args()).get(), Errc::invalid_argument);
  CHECK(db.read()->table("t").size() == 16'384);

  const auto caller = std::make_shared<std::promise<Result<model::Caller>>>();
  auto signed_in = caller->get_future();
  model::authenticate_token(db, must(model::create_token(db, "alice", {.commands = {"count"}})),
                            [caller](const Result<model::Caller>& found) { caller->set_value(found); });
  const CallOptions as_alice{.caller = must(signed_in.get())};
  CHECK(must(db.command("count", std::vector<Bytes>(65'534), as_alice).get()) == "65534");
  subject.refuses(db.command("count", std::vector<Bytes>(65'535), as_alice).get(), Errc::invalid_argument);
}

TEST_CASE("Name and arguments of a timer") {
  Subject subject;
  subject.commands.add("later", [](WriteTxn& txn, const Args& args) {
    return txn.schedule(txn.time(), "put", {"t", "k", filler(size_in(args))});
  });
  DB& db = subject.open();
  const std::size_t room = mib - 8 - std::size_t{3} * 4 - std::string_view("puttk").size();
  must(call_with_size(db, "later", room));
  test::eventually([&] { return must(db.get("t", "k")) == filler(room); });
  subject.refuses(call_with_size(db, "later", room + 1), Errc::invalid_argument);
}

TEST_CASE("Rows that one `remove()` of a selection takes") {
  static constexpr auto numbers = model::table<std::uint32_t, bool>("numbers");
  static constexpr Command<void(std::uint32_t)> fill{"fill"};
  static constexpr Command<std::size_t()> remove_all{"remove_all"};
  Subject subject;
  subject.commands.add(numbers);
  subject.commands.add(fill, [](WriteTxn& txn, std::uint32_t count) {
    for (std::uint32_t number = 0; number < count; ++number) numbers(txn).put(number, true);
  });
  subject.commands.add(remove_all, [](WriteTxn& txn) { return numbers(txn).all().remove(); });
  DB& db = subject.open();
  must(db.call(fill, 100'000U));
  CHECK(must(db.call(remove_all)) == 100'000);
  must(db.call(fill, 100'001U));
  subject.refuses(db.call(remove_all), Errc::command_failed);
}

TEST_CASE("What the writes in a savepoint replace or remove") {
  Subject subject;
  subject.commands.add("fill", [](WriteTxn& txn, const Args& args) {
    txn.table("t").put("a", filler(64 * mib));
    txn.table("t").put("b", filler(size_in(args)));
    return Bytes();
  });
  subject.commands.add("empty", [](WriteTxn& txn, const Args&) {
    const Result<void> removed = txn.savepoint([&] {
      for (const char* const key : {"a", "b"}) txn.table("t").remove(key);
    });
    return removed.map([] { return Bytes(); });
  });
  DB& db = subject.open();
  const std::size_t room = 64 * mib - std::size_t{2} * (256 + 1);
  must(call_with_size(db, "fill", room));
  must(db.command("empty", {}).get());
  must(call_with_size(db, "fill", room + 1));
  subject.refuses(db.command("empty", {}).get(), Errc::command_failed);
}

TEST_CASE("Lifetime of a lease") {
  using std::chrono::milliseconds;
  static constexpr Command<void(model::LeaseId)> expire{"expire"};
  static constexpr Command<model::LeaseId(milliseconds)> grant{"grant"};
  Subject subject;
  subject.commands.add(model::leases);
  subject.commands.add(expire, [](WriteTxn&, model::LeaseId) {});
  subject.commands.add(grant,
                       [](WriteTxn& txn, milliseconds lifetime) { return model::grant_lease(txn, lifetime, expire); });
  DB& db = subject.open();
  const milliseconds year = std::chrono::days(366);
  for (const milliseconds lifetime : {milliseconds(1000), year}) must(db.call(grant, lifetime));
  for (const milliseconds lifetime : {milliseconds(999), year + milliseconds(1)})
    subject.refuses(db.call(grant, lifetime), Errc::invalid_argument);
}

TEST_CASE("Ranges and topics of a subscription") {
  Subject subject;
  DB& db = subject.open();
  Subscribe wanted{.topics = {"alarms"}};
  for (int table = 1; table < 1000; ++table) wanted.ranges.push_back({.table = std::to_string(table)});
  const Subscription largest = must(db.subscribe(wanted, [](const News&) {}));
  wanted.topics.emplace_back("news");
  subject.refuses(db.subscribe(wanted, [](const News&) {}), Errc::invalid_argument);
}

TEST_CASE("Result of a command") {
  Subject subject;
  subject.commands.add("answer", [](WriteTxn&, const Args& args) { return filler(size_in(args)); });
  DB& db = subject.open();
  CHECK((must(call_with_size(db, "answer", 4 * mib)) == filler(4 * mib)));
  subject.refuses(call_with_size(db, "answer", 4 * mib + 1), Errc::command_failed);
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK((must(call_with_size(db, "answer", 64 * kib, "remembered")) == filler(64 * kib)));
  must(call_with_size(db, "answer", 64 * kib + 1, "forgotten"));
  subject.refuses(call_with_size(db, "answer", 64 * kib + 1, "forgotten"), Errc::already_applied);
}

TEST_CASE("Result of a query") {
  Subject subject;
  subject.commands.add_query("answer", [](const ReadTxn&, const Args& args) { return filler(size_in(args)); });
  DB& db = subject.open();
  CHECK((must(db.query("answer", {std::to_string(4 * mib)})).value == filler(4 * mib)));
  subject.refuses(db.query("answer", {std::to_string(4 * mib + 1)}), Errc::command_failed);
}

TEST_CASE("Name and permissions of a token") {
  Subject subject;
  subject.commands.add(model::tokens);
  DB& db = subject.open();
  model::Rights rights{.read = std::vector<std::string>(324, filler(200))};
  rights.read.push_back(filler(32));
  rights.read.back() += filler(64 * kib - encode_value(rights).size());
  must(model::create_token(db, filler(64), rights));
  CHECK(must(model::list_tokens(db)).at(0).rights == rights);
  subject.refuses(model::create_token(db, filler(65), rights), Errc::invalid_argument);
  rights.read.back() += "x";
  subject.refuses(model::create_token(db, "more", rights), Errc::invalid_argument);
}

TEST_CASE("Sign-ins") {
  Subject subject;
  subject.commands.add(model::tokens);
  DB& db = subject.open();
  const model::Issuer web{"web", model::Rights()};
  constexpr std::chrono::days longest{366};
  const auto issue = [&] { return must(model::issue_sign_in(db, web, filler(255), longest)).token; };
  const auto works = [&](const std::string& token) {
    const auto found = std::make_shared<std::promise<bool>>();
    auto answer = found->get_future();
    model::authenticate_token(db, token,
                              [found](const Result<model::Caller>& caller) { found->set_value(caller.has_value()); });
    return answer.get();
  };
  const std::string first = issue();
  for (int count = 1; count < 100; ++count) issue();
  CHECK(works(first));
  CHECK(works(issue()));
  CHECK_FALSE(works(first));
  subject.refuses(model::issue_sign_in(db, web, filler(256), longest), Errc::invalid_argument);
  subject.refuses(model::issue_sign_in(db, web, "ann", longest + std::chrono::milliseconds(1)), Errc::invalid_argument);
}

TEST_CASE("Other memory that a command allocates") {
  Subject subject;
  subject.commands.add("allocate", [](WriteTxn&, const Args& args) {
    return std::to_string((filler(size_in(args)).replace(size_in(args) - 1, 1, "!")).find('!') + 1);
  });
  DB& db = subject.open(320 * mib);
  CHECK(must(call_with_size(db, "allocate", 256 * mib)) == std::to_string(256 * mib));
  subject.refuses(call_with_size(db, "allocate", 384 * mib), Errc::command_failed);
}

TEST_CASE("Request id") {
  Subject subject;
  subject.commands.add("index", [](WriteTxn& txn, const Args&) { return std::to_string(txn.index().value); });
  DB& db = subject.open();
  const auto call = [&](std::size_t size) {
    return db.command("index", {}, CallOptions{.request_id = filler(size)}).get();
  };
  const Bytes first = must(call(255));
  CHECK(must(call(255)) == first);
  CHECK(must(call(254)) != first);
  subject.refuses(call(256), Errc::invalid_argument);
}

TEST_CASE("Name of a command") {
  Subject subject;
  const auto run = [](WriteTxn&, const Args&) { return Bytes("ran"); };
  subject.commands.add(filler(128), 65'535, run);
  CHECK(must(subject.open().command(filler(128), {}).get()) == "ran");
  subject.refuses(DB::open(subject.options, subject.commands.add(filler(129), run)), Errc::invalid_argument);
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::limits

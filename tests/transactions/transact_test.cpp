// DB::transact() on real members.
#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "flotilla/model/sign_ins.hpp"
#include "flotilla/sql.hpp"
#include "model/support.hpp"
#include "support/db_fixture.hpp"
#include "transactions/hotel.hpp"

namespace flotilla::hotel {
namespace {

using namespace std::chrono_literals;
using model::Transaction;
using Work = std::function<void(Transaction&)>;

class Hotel : public test::Cluster {
 public:
  explicit Hotel(const Commands& commands = program(), std::size_t count = 1, const Adjust& adjust = {})
      : Cluster(count, adjust, commands) {
    REQUIRE_OK(db().migrate());
  }
  DB& db() { return (*this)[0]; }
  Result<void> run(const Work& work, const CallOptions& options = {}) { return db().transact("work", work, options); }
  /// It uses another thread, so that it also works during a transaction.
  template <class Table>
  Result<void> put(const Table& table, const typename Table::Key& key, const typename Table::Value& row) {
    const Work work = [&](Transaction& txn) { txn.put(table, key, row); };
    return std::async(std::launch::async, [&] { return run(work); }).get();
  }
  std::int64_t cents(const std::string& name) { return db().get(accounts, name).value().value().cents; }
  void restart(const Commands& commands) {
    stop(0);
    start(0, commands);
  }
  model::Caller caller(const std::string& token) {
    std::promise<Result<model::Caller>> found;
    model::authenticate_token(db(), token, [&](Result<model::Caller> one) { found.set_value(std::move(one)); });
    return found.get_future().get().value();
  }
  CallOptions as(const std::string& name, const model::Rights& rights) {
    return {.caller = caller(model::create_token(db(), name, rights).value())};
  }
  /// Runs an attempt, but leaves its commit for later.
  detail::Commit prepare(const Work& work) {
    const ReadTxn snapshot = db().read().value();
    detail::Attempt attempt(snapshot, detail::Attempt::Member::of(db()));
    Transaction txn(attempt);
    REQUIRE_OK(attempt.run([&] { return work(txn), Bytes(); }));
    REQUIRE_OK(attempt.ending());
    return attempt.commit("test", "");
  }
  Result<Bytes> commit(const detail::Commit& call, const CallOptions& options = {}) {
    std::promise<Result<Bytes>> ended;
    detail::start_commit(
        db(), call, [&](Result<Bytes> result) { ended.set_value(std::move(result)); }, options);
    return ended.get_future().get();
  }
};

template <class T>
bool is_forbidden(const Result<T>& result, std::string_view words) {
  return !result && model::is_denied(result.error()) && model_test::says(result.error(), words);
}

}  // namespace

TEST_CASE("transact: concurrent transfers on three members keep the sum, and each takes effect once") {
  Hotel hotel(program(), 3);
  REQUIRE_OK(hotel.put(accounts, "a", {1000}));
  REQUIRE_OK(hotel.put(accounts, "", {0}));
  const auto transfer = [](Transaction& txn) {
    const Account from = accounts(txn).at("a"), to = accounts(txn).at("");
    txn.put(accounts, "a", {from.cents - 1});
    txn.put(accounts, "", {to.cents + 1});
    return to.cents + 1;
  };
  std::vector<std::future<std::vector<std::int64_t>>> callers;
  for (std::size_t member = 0; member < 3; ++member) {
    callers.push_back(std::async(std::launch::async, [&, member] {
      std::vector<std::int64_t> results(15);
      for (std::int64_t& result : results) result = hotel[member].transact(transfer, {.timeout = 2min}).value();
      return results;
    }));
  }
  std::set<std::int64_t> seen;
  for (auto& caller : callers) std::ranges::copy(caller.get(), std::inserter(seen, seen.end()));
  CHECK(seen.size() == 45);
  const auto both = [](Transaction& txn) { return std::pair(accounts(txn).at("a").cents, accounts(txn).at("").cents); };
  CHECK(hotel[2].transact(both).value() == std::pair<std::int64_t, std::int64_t>(955, 45));
}

TEST_CASE("transact: a function that writes nothing sees what has committed before its snapshot is confirmed") {
  Hotel hotel;
  int runs = 0;
  const Result<bool> exists = hotel.db().transact([&](Transaction& txn) {
    const bool found = accounts(txn).contains("a");
    if (++runs == 1) REQUIRE_OK(hotel.put(accounts, "a", {}));  // as if this member had been behind
    return found;
  });
  CHECK(exists.value());
  CHECK(runs == 2);
}

TEST_CASE("transact: a member that is cut off does not answer from its own state") {
  Hotel hotel(program(), 3);
  hotel.stop(1);
  hotel.stop(2);
  CHECK_FALSE(hotel.run([](Transaction& txn) { accounts(txn).contains("a"); }, {.timeout = 300ms}));
}

TEST_CASE("transact: a new row in what was read is a conflict, and one elsewhere is none") {
  const std::pair<std::string, Work> reads[] = {
      {"the row 50 of bookings", [](Transaction& txn) { bookings(txn).contains(50); }},
      {"the range from 40 of bookings", [](Transaction& txn) { bookings(txn).range(40, 60).count(); }},
      {"the range from 20 of bookings", [](Transaction& txn) { bookings(txn).last(); }},
      {"the range from 7 of bookings.by_room", [](Transaction& txn) { bookings(txn).by(by_room, 7).empty(); }},
      {"the range from 70 of bookings.by_price", [](Transaction& txn) { bookings(txn).by(by_price, 70).empty(); }},
      {"the key 7 of bookings.sales", [](Transaction& txn) { bookings(txn).total(sales, 7); }},
#ifdef WITH_SQL
      {"of bookings.by_room",
       [](Transaction& txn) { sql::run(txn.snapshot(), "SELECT price FROM bookings WHERE room = 7").value(); }},
#endif
  };
  Hotel hotel;
  REQUIRE_OK(hotel.put(bookings, 20, {9, 90}));
  int price = 0;
  for (const auto& read : reads) {
    CAPTURE(read.first);
    const detail::Commit late = hotel.prepare([&](Transaction& txn) { read.second(txn), txn.put(accounts, "a", {}); });
    REQUIRE_OK(hotel.put(bookings, 15, {3, ++price}));
    REQUIRE_OK(hotel.commit(late));
    REQUIRE_OK(hotel.put(bookings, 50, {7, 70}));
    CHECK_SAYS(hotel.commit(late), read.first + " has changed");
    REQUIRE_OK(hotel.run([](Transaction& txn) { txn.remove(bookings, 50); }));
  }
  const ReadTxn txn = hotel.db().read().value();
  REQUIRE_OK(model::verify(txn, program()));
}

TEST_CASE("transact: a change of the schema after a read or a write is a conflict") {
  static constexpr auto unindexed = model::table<int, Booking>("bookings", model::dropped(by_room), by_price, sales);
  static constexpr auto renamed = model::table<int, Booking>("stays", model::was("bookings"), by_room, by_price, sales);
  const auto check = [](const auto& later, const Work& read) {
    Hotel hotel(Commands().add(bookings, accounts).add(model::writable(bookings, accounts)));
    const detail::Commit reader = hotel.prepare([&](Transaction& txn) { read(txn), txn.put(accounts, "a", {}); });
    const detail::Commit writer = hotel.prepare([](Transaction& txn) { txn.put(bookings, 1, {}); });
    hotel.restart(Commands().add(later, accounts).add(model::writable(later, accounts)));
    REQUIRE_OK(hotel.put(later, 2, {2, 2}));
    REQUIRE_OK(hotel.db().migrate());
    REQUIRE_OK(hotel.put(later, 50, {7, 70}));
    CHECK_SAYS(hotel.commit(reader), "the schema of bookings");
    CHECK_SAYS(hotel.commit(writer), "the schema of bookings");
    CHECK(hotel.db().get(later, 2).value() == Booking{2, 2});
  };
  check(unindexed, [](Transaction& txn) { bookings(txn).by(by_room, 7).empty(); });
  check(renamed, [](Transaction& txn) { bookings(txn).contains(50); });
}

TEST_CASE("transact: a row waits for the migration that gives its table a new field") {
  struct Longer {
    int room = 0;
    int price = 0;
    std::optional<int> floor = {};
  };
  const auto check = [](const auto& later) {
    static constexpr auto plain = model::table<int, Booking>("stays");
    Hotel hotel(Commands().add(plain).add(model::writable(plain)), 1,
                [](Options& options) { options.auto_migrate = false; });
    hotel.restart(Commands().add(later).add(model::writable(later)));
    REQUIRE_OK(hotel.put(later, 1, {1, 2}));
    const auto put = [&] {
      return hotel.run([&](Transaction& txn) { txn.put(later, 1, {1, 2, 3}); }, {.request_id = "r"});
    };
    CHECK_SAYS(put(), "not_ready");
    REQUIRE_OK(hotel.db().migrate());
    REQUIRE_OK(put());
    CHECK(hotel.db().get(later, 1).value().value().floor == 3);
  };
  check(model::table<int, Longer>("stays"));
  check(model::table<int, Longer>("stays", model::added<"floor">));
}

TEST_CASE("transact: writes obey indexes and rules, and fail together") {
  Hotel hotel;
  REQUIRE_OK(hotel.run([](Transaction& txn) { txn.put(postings, 1, {"a"}), txn.put(accounts, "a", {5, "a@"}); }));
  const auto with_booking = [&](const Work& work) {
    return hotel.run([&](Transaction& txn) { txn.put(bookings, 1, {}), work(txn); });
  };
  CHECK_SAYS(with_booking([](Transaction& txn) { txn.put(accounts, "b", {5, "a@"}); }), "duplicate");
  CHECK_SAYS(with_booking([](Transaction& txn) { txn.put(accounts, "b", {-1}); }), "violated");
  CHECK_SAYS(with_booking([](Transaction& txn) { txn.put(postings, 2, {"b"}); }), "dangling");
  CHECK_SAYS(with_booking([](Transaction& txn) { txn.put(notes, 1, "x"); }), "model::writable()");
  CHECK_SAYS(with_booking([](Transaction&) { throw std::runtime_error("on purpose"); }), "on purpose");
  CHECK_FALSE(hotel.db().get(bookings, 1).value());
  REQUIRE_OK(hotel.run([](Transaction& txn) { txn.remove(accounts, "a"); }));
  CHECK_FALSE(hotel.db().get(postings, 1).value());
  const auto unknown = [](Transaction&) -> Result<int> { return fail(Errc::outcome_unknown, "of another call"); };
  CHECK(hotel.db().transact(unknown).error() == Errc::command_failed);
}

TEST_CASE("transact: it reads before it writes, and writes each row once") {
  Hotel hotel;
  REQUIRE_OK(hotel.run([](Transaction& txn) { txn.put(bookings, 1, {7, 1}), txn.put(bookings, 2, {7, 2}); }));
  CHECK_SAYS(hotel.run([](Transaction& txn) { txn.put(bookings, 1, {}), txn.remove(bookings, 1); }),
             "the row 1 of bookings twice");
  CHECK_SAYS(hotel.run([](Transaction& txn) { txn.put(bookings, 1, {}), bookings(txn).get(2); }),
             "before its first write");
  const auto after_write = [&](const auto& read) {
    return hotel.run([&](Transaction& txn) {
      const auto kept = bookings(txn);
      txn.put(bookings, 1, {});
      read(kept);
    });
  };
  CHECK_SAYS(after_write([](const auto& kept) { kept.get(1); }), "before its first write");
  CHECK_SAYS(after_write([](const auto& kept) { kept.size(); }), "before its first write");
  CHECK_SAYS(after_write([](const auto& kept) { kept.first(); }), "before its first write");
  CHECK_SAYS(after_write([](const auto& kept) { kept.total(sales, 7); }), "before its first write");
  REQUIRE_OK(hotel.run([](Transaction& txn) {
    for (const auto& [key, row] : bookings(txn).by(by_room, 7)) txn.put(bookings, key, {8, row.price});
  }));
  CHECK(hotel.db().get(bookings, 2).value() == Booking{8, 2});
  CHECK_SAYS(hotel.run([](Transaction& txn) { txn.snapshot().table("flotilla:tokens").get("a"); }),
             "only declared tables");
  CHECK_SAYS(hotel.run([](Transaction& txn) { txn.snapshot().tables(); }), "cannot list tables");
}

TEST_CASE("transact: a refusal that the function has caught still discards all writes") {
  Hotel hotel;
  const auto catching = [&](const auto& mistake) {
    return hotel.run([&](Transaction& txn) {
      const auto kept = bookings(txn);
      txn.put(bookings, 1, {});
      CHECK_THROWS_AS(mistake(txn, kept), model::Rejected);
    });
  };
  CHECK_SAYS(catching([](Transaction& txn, const auto&) { accounts(txn).get("a"); }), "before its first write");
  CHECK_SAYS(catching([](Transaction&, const auto& kept) { kept.get(1); }), "before its first write");
  CHECK_SAYS(catching([](Transaction& txn, const auto&) { txn.remove(bookings, 1); }), "twice");
  CHECK_SAYS(catching([](Transaction& txn, const auto&) { txn.put(notes, 1, "a"); }), "model::writable()");
  CHECK_FALSE(hotel.db().get(bookings, 1).value());
}

TEST_CASE("transact: it cannot begin within another one") {
  Hotel hotel;
  const Work inner = [](Transaction& txn) { txn.put(bookings, 1, {}); };
  CHECK_SAYS(hotel.db().transact([&](Transaction&) { return hotel.run(inner); }), "within another one");
  CHECK_FALSE(hotel.db().get(bookings, 1).value());
  REQUIRE_OK(hotel.run(inner));
}

TEST_CASE("transact: a repeated request gets the first ending, also after conflicts and if its function now fails") {
  Hotel hotel;
  REQUIRE_OK(hotel.put(accounts, "a", {200}));
  int runs = 0;
  const auto withdraw = [&](Transaction& txn, int amount) {
    const std::int64_t cents = accounts(txn).at("a").cents;
    if (++runs < 4) REQUIRE_OK(hotel.put(accounts, "a", {100 + runs}));
    if (cents < amount) throw std::runtime_error("too little");
    txn.put(accounts, "a", {cents - amount});
    return cents - amount;
  };
  const auto call = [&](const char* id, int amount = 80, const char* name = "withdraw") {
    return hotel.db().transact(name, withdraw, {.request_id = id}, amount);
  };
  CHECK(call("invoice").value() == 23);
  CHECK(runs == 4);
  hotel.restart(program());
  CHECK(call("invoice").value() == 23);
  CHECK(runs == 5);
  CHECK_SAYS(call("other"), "too little");
  REQUIRE_OK(hotel.put(accounts, "a", {580}));
  CHECK(call("invoice").value() == 23);
  CHECK(call("other").value() == 500);  // its failure has had no effect
  CHECK(call("other").value() == 500);
  CHECK_SAYS(call("invoice", 81), "already used");
  CHECK_SAYS(call("invoice", 80, "refund"), "already used");
  CHECK_SAYS(hotel.db().transact([](Transaction&) {}, {.request_id = "new"}), "needs a name");
  CHECK_SAYS(hotel.run([](Transaction&) {}, {.request_id = "invoice"}), "already used");
  CHECK(hotel.cents("a") == 500);
}

TEST_CASE("transact: a request id that release 1.3 has remembered never takes effect again") {
  Hotel hotel;
  const Work open = [](Transaction& txn) { txn.put(accounts, "a", {7}); };
  detail::Commit earlier = hotel.prepare(open);
  earlier.args[0] = "C++";  // its label
  std::promise<Result<Bytes>> done;
  detail::start_commit(hotel.db(), earlier, [&](Result<Bytes> result) { done.set_value(std::move(result)); },
                       {.request_id = "r/1"});
  REQUIRE_OK(done.get_future().get());
  REQUIRE_OK(hotel.put(accounts, "a", {8}));
  CHECK_SAYS(hotel.run(open, {.request_id = "r"}), "the earlier call has run");
  CHECK(hotel.cents("a") == 8);
}

TEST_CASE("transact: without a request id, the result may have any type") {
  Hotel hotel;
  const auto result = hotel.db().transact([](Transaction& txn) {
    txn.put(accounts, "a", {7});
    return std::make_unique<std::string>(1 << 20, 'x');
  });
  CHECK(result.value()->size() == 1 << 20);
  CHECK(hotel.cents("a") == 7);
}

TEST_CASE("transact: after too many conflicts it names the row, and a later call with its id goes on") {
  Hotel hotel;
  std::int64_t runs = 0;
  bool is_disturbed = true;
  const Work work = [&](Transaction& txn) {
    accounts(txn).get("hot");
    if (is_disturbed) REQUIRE_OK(hotel.put(accounts, "hot", {++runs}));
    txn.put(accounts, "a", {1});
  };
  const Result<void> ended = hotel.run(work, {.timeout = 10min, .request_id = "r"});
  CHECK_SAYS(ended, R"(the row "hot" of accounts)");
  CHECK(ended.error() == Errc::timeout);
  CHECK(runs == 50);
  CHECK_FALSE(hotel.db().get(accounts, "a").value());
  is_disturbed = false;
  REQUIRE_OK(hotel.run(work, {.request_id = "r"}));
}

TEST_CASE("transact: each limit is refused with its own cause") {
  Hotel hotel(program(), 1,
              [](Options& options) { options.entry_bytes_max = 512 << 10, options.segment_bytes = 4 << 20; });
  for (int first = 0; first < 16'000; first += 4000) {
    REQUIRE_OK(hotel.run([first](Transaction& txn) {
      for (int key = first; key < first + 4000; ++key) txn.put(bookings, key, {key, key});
    }));
  }
  const auto gets = [&](int count, int step) {
    return hotel.run([=](Transaction& txn) {
      for (int at = 0; at < count; ++at) bookings(txn).get(at * step);
      txn.put(accounts, "a", {});
    });
  };
  REQUIRE_OK(gets(4096, 1));
  CHECK_SAYS(gets(4097, 1), "more than 4096 single rows and ranges, the last ones in bookings");
  CHECK_SAYS(gets(4097, 0), "more than 4096 single rows");
  REQUIRE_OK(hotel.run([](Transaction& txn) { bookings(txn).range(0, 10'000).count(), txn.put(accounts, "a", {}); }));
  CHECK_SAYS(hotel.run([](Transaction& txn) { bookings(txn).range(5, 16'000).count(); }),
             "the range from 5 of bookings");
  CHECK_SAYS(hotel.run([](Transaction& txn) { bookings(txn).size(); }), "the whole of bookings. A count of all rows");
  int scans = 0;
  CHECK_SAYS(hotel.run([&](Transaction& txn) {
    for (; scans < 1000; ++scans) bookings(txn).all().keys().count();
  }),
             "1 MiB");
  CHECK(scans < 100);
  CHECK_SAYS(hotel.put(accounts, "a", {0, std::string(600 << 10, 'x')}), "Use several transactions");
  CHECK_SAYS(
      hotel.db().transact("close", [](Transaction& txn) { return txn.remove(accounts, "a"), std::string(70'000, 'x'); },
                          {.request_id = "r"}),
      "64 KiB");
}

TEST_CASE("transact: a token needs the permission for each table that is read or written, also in the log") {
  Hotel hotel;
  REQUIRE_OK(hotel.put(accounts, "a", {}));
  const Work post = [](Transaction& txn) { txn.put(postings, 1, {"a"}); };
  const Work peek = [&](Transaction& txn) { bookings(txn).by(by_room, 1).empty(), post(txn); };
  const Work erase = [](Transaction& txn) { txn.remove(accounts, "a"); };
  const CallOptions reader = hotel.as("reader", {.read = {"*"}, .write = {"accounts"}});
  const CallOptions poster = hotel.as("poster", {.write = {"postings"}});

  CHECK(is_forbidden(hotel.run(post, reader), R"(write to "postings")"));
  CHECK(is_forbidden(hotel.commit(hotel.prepare(post), reader), R"(write to "postings")"));
  CHECK(is_forbidden(hotel.run([](Transaction& txn) { bookings(txn).get(1); }, poster), R"(read "bookings")"));
  CHECK(is_forbidden(hotel.commit(hotel.prepare(peek), poster), R"(read "bookings")"));
  REQUIRE_OK(hotel.run(post, poster));  // its reference reads a table that the token may not
  CHECK(is_forbidden(hotel.run(erase, reader), R"(write to "postings")"));
  CHECK(hotel.db().get(postings, 1).value());
  REQUIRE_OK(hotel.run(erase, hotel.as("owner", {.write = {"accounts", "postings"}})));

  const model::SignIn user = model::issue_sign_in(hotel.db(), {"poster"}, "ann", 1h).value();
  CHECK(is_forbidden(hotel.run([](Transaction& txn) { txn.remove(postings, 1); }, {.caller = hotel.caller(user.token)}),
                     "a sign-in may not use transactions"));
}

TEST_CASE("transact: the commands that commit cannot be called, and are not listed") {
  Hotel hotel;
  for (const Work& work : {Work([](Transaction& txn) { txn.put(accounts, "a", {}); }), Work([](Transaction&) {})}) {
    const detail::Commit call = hotel.prepare(work);
    CHECK_SAYS(hotel.db().command(call.command, call.args).get(), "cannot be called directly");
    CHECK_SAYS(hotel.db().command_until_known(call.command, call.args), "cannot be called directly");
    CHECK(std::ranges::count(hotel.db().commands(), call.command, &CommandInfo::name) == 0);
  }
  CHECK(program().check());
  std::promise<Result<void>> inner;
  hotel.db().barrier([&](const Result<Index>&) { inner.set_value(hotel.run([](Transaction&) {})); });
  CHECK(inner.get_future().get().error() == Errc::would_deadlock);
}

TEST_CASE(
    "transact: a program is refused if a writable table is not registered, or cascades into one that is not writable") {
  CHECK_SAYS(Commands().add(model::writable(accounts)).check(), "not registered");
  CHECK_SAYS(Commands().add(accounts, postings).add(model::writable(accounts)).check(),
             "could remove rows of postings");
  REQUIRE_OK(Commands().add(accounts, postings).add(model::writable(postings)).check());
}

TEST_CASE("transact: a full database takes a transaction that only removes") {
  Hotel hotel;
  REQUIRE_OK(hotel.put(accounts, "a", {}));
  hotel.options(0).state_bytes_max = 1;
  hotel.restart(program());
  test::eventually([&] { return !hotel.put(accounts, "b", {}); });
  CHECK(hotel.put(accounts, "b", {}).error() == Errc::map_full);
  REQUIRE_OK(hotel.run([](Transaction& txn) { accounts(txn).at("a"), txn.remove(accounts, "a"); }));
}

TEST_CASE("transact: commits are refused while a voter lacks their command, but not if it has other writable tables") {
  const Commands older = Commands().add(bookings, accounts);
  const Commands newer = Commands(older).add(model::writable(accounts));
  Hotel hotel(older, 3);
  CHECK_SAYS(hotel.run([](Transaction&) {}, {.request_id = "r"}), "no table that transactions may write");
  const auto upgrade = [&](std::size_t member, const Commands& commands) {
    hotel.stop(member);
    hotel.start(member, commands);
    REQUIRE_OK(hotel[member].wait_ready(3));
  };
  upgrade(0, newer);
  upgrade(1, newer);
  const auto put = [&] {
    return hotel.run([](Transaction& txn) { txn.put(accounts, "a", {7}); }, {.request_id = "r"});
  };
  const Result<void> refused = put();
  CHECK_SAYS(refused, "has no command '__transaction'");
  CHECK(refused.error() == Errc::unknown_command);
  CHECK(hotel.db().transact([](Transaction& txn) { return accounts(txn).contains("a"); }) == false);
  upgrade(2, Commands(older).add(model::writable(bookings)));
  test::eventually([&] { return put().has_value(); });
  CHECK(hotel[2].get(accounts, "a", Consistency::linearizable).value().value().cents == 7);
}

}  // namespace flotilla::hotel

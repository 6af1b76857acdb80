// Declared tables and repeated calls with a real DB and a Client.
#include <atomic>
#include <condition_variable>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "client/until_known.hpp"
#include "flotilla/client.hpp"
#include "model/shop.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::model_test::calls {
namespace {

using namespace shop;
using namespace std::chrono_literals;

/// A copy of a table that a subscription keeps up to date.
template <class K, class V>
class Mirror {
 public:
  auto handler() {
    return [this](const model::Changes<K, V>& changes) {
      const std::lock_guard lock(mutex_);
      if (changes.reset) rows_.clear();
      for (const auto& [key, row] : changes.rows) row ? void(rows_[key] = *row) : void(rows_.erase(key));
      is_complete_ = static_cast<bool>(changes.position.index);
      changed_.notify_all();
    };
  }
  template <class Condition>
  std::map<K, V> once(const Condition& condition) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return is_complete_ && condition(rows_); });
    return rows_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<K, V> rows_;
  bool is_complete_ = false;
};

struct Served {
  explicit Served(const Commands& commands)
      : db(DB::open(options(), commands).value()), client(Client::open({.addresses = {db.status().listen}}).value()) {}
  Options options() {
    return {.data_dir = directory / "data",
            .listen = "127.0.0.1:0",
            .bootstrap = true,
            .log_sink = [](LogLevel, std::string_view) {},
            .auto_migrate = false};
  }
  testing::TempDir directory;
  DB db;
  Client client;
};

TEST_CASE("subscribers and clients get typed rows, before and after a layout") {
  // With a unique index, the table could not be filled before its steps.
  static constexpr auto users = model::table<int, User>("users", with_tier, by_tier);
  const auto promote_user = [](WriteTxn& txn, int id) {
    return users(txn).update(id, [](User& user) { user.tier = 9; }), 2;
  };
  Served served(program<users, User>().add(promote, 2, promote_user, model::needs(users, with_tier)));
  REQUIRE_OK(served.db.call(fill, 0, 2500));
  Mirror<int, User> near, far;
  const Subscription local = model::subscribe(served.db, users, near.handler()).value();
  const ClientSubscription remote = model::subscribe(served.client, users, far.handler()).value();
  for (auto* mirror : {&near, &far}) CHECK(mirror->once([](const auto&) { return true; }).size() == 2500);
  CHECK(served.client.get(users, 100).value().value().tier == 2);

  CHECK(served.client.status().value().steps == served.db.status().steps);
  REQUIRE_OK(served.client.migrate());
  REQUIRE_OK(served.db.migrate());
  CHECK(served.client.call_until_known(promote(7)) == 2);
  CHECK(served.db.call_until_known(erase(8)) == true);
  for (auto* mirror : {&near, &far}) {
    const auto rows = mirror->once([](const auto& now) { return !now.contains(8); });
    CHECK(std::tuple(rows.size(), rows.at(6).tier, rows.at(7).tier) == std::tuple(2499U, 1, 9));
  }
  CHECK(served.db.get(users, 7).value().value().tier == 9);
  CHECK_FALSE(served.client.get(users, 8).value());
  CHECK(served.client.get(users_1, 7).value().has_value());
}

TEST_CASE("a client gets the typed error of a table") {
  Served served(program<users_2, User>());
  REQUIRE_OK(served.db.migrate());
  REQUIRE_OK(served.db.call(fill, 0, 3));
  const auto duplicate = served.client.call(save, 1, "2", 0);
  CHECK(model::error_as<model::Duplicate>(duplicate.error()).value().other == "2");
}

TEST_CASE("a subscription to a prefix gets only its rows, and a reset when the table is cleared") {
  using Key = std::pair<int, std::string>;
  static constexpr auto notes = model::table<Key, std::string>("notes");
  static constexpr auto texts = model::table<std::string, int>("texts");
  static constexpr Command<void(Key, bool)> note{"note"};
  Served served(Commands().add(notes, texts).add(note, [](WriteTxn& txn, const Key& key, bool clears) {
    if (clears) notes(txn).clear();
    notes(txn).put(key, "\xc1 is text here");
    texts(txn).put(key.second, key.first);
  }));
  REQUIRE_OK(served.db.migrate());
  Mirror<Key, std::string> mirror;
  const Subscription subscription = model::subscribe(served.db, notes.prefix(1), mirror.handler()).value();
  for (const Key& key : {Key{2, "other"}, Key{1, ""}}) REQUIRE_OK(served.db.call(note, key, false));
  CHECK(mirror.once([](const auto& rows) { return !rows.empty(); }) ==
        std::map<Key, std::string>{{{1, ""}, "\xc1 is text here"}});
  REQUIRE_OK(served.db.call(note, {1, "new"}, true));
  CHECK(mirror.once([](const auto& rows) { return rows.contains({1, "new"}); }).size() == 1);
  CHECK(served.client.get(texts, "").value() == 1);
  CHECK_FALSE(served.client.get(texts, std::string(1, '\0')).value());
}

TEST_CASE("a call whose attempts time out takes effect once") {
  static constexpr model::Sequence runs{"runs"};
  static constexpr Command<std::int64_t()> slow{"slow"};
  std::promise<void> release;
  Served served(Commands().add(runs).add(slow, [released = release.get_future().share()](WriteTxn& txn) {
    released.wait();
    return runs.next(txn);
  }));
  REQUIRE_OK(served.db.wait_ready());
  auto result = std::async([&] { return served.db.call_until_known(slow(), {.timeout = 20ms}); });
  const Index first = served.db.status().applied_index;
  while (served.db.status().last_index < first + 3) std::this_thread::yield();
  release.set_value();
  CHECK(result.get() == 1);
  CHECK(served.db.call(slow) == 2);
}

TEST_CASE("the request ids that call_until_known() makes differ, and sort by time") {
  std::vector<std::string> ids;
  const auto attempt = [&](const CallOptions& call) -> Result<Bytes> { return ids.emplace_back(call.request_id); };
  for (int i = 0; i < 10; ++i) {
    std::this_thread::sleep_for(2ms);
    for (int twin = 0; twin < 2; ++twin) REQUIRE(client::until_known({attempt, 1s, 1s}, {}, 1s));
  }
  for (std::size_t i = 2; i < ids.size(); ++i) CHECK((ids[i - 2] < ids[i] && ids[i - 1] != ids[i]));
}

TEST_CASE("a refusal does not hide that an earlier attempt may take effect") {
  const auto run = [](std::vector<Errc> errors, std::chrono::milliseconds patience = 1h) {
    std::set<std::string> ids;
    const auto attempt = [&](const CallOptions& call) -> Result<Bytes> {
      ids.insert(call.request_id);
      CHECK(call.request_memory > patience);
      const Errc code = errors.at(0);
      errors.erase(errors.begin());
      return fail(Error(code));
    };
    const Error error = client::until_known({attempt, 1s, 1s}, {}, patience).error();
    CHECK((errors.empty() && ids.size() == 1));
    CHECK(says(error, *ids.begin()) == (error == Errc::outcome_unknown));
    return error.errc();
  };
  CHECK(run({Errc::outcome_unknown, Errc::no_leader, Errc::shutting_down}) == Errc::outcome_unknown);
  CHECK(run({Errc::outcome_unknown, Errc::overloaded, Errc::command_failed}) == Errc::command_failed);
  CHECK(run({Errc::overloaded, Errc::map_full}) == Errc::map_full);
  CHECK(run({Errc::no_leader}, 0ms) == Errc::no_leader);
}

}  // namespace
}  // namespace flotilla::model_test::calls

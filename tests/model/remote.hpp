// What the tests of queries and of tokens share.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/client.hpp"
#include "flotilla/model.hpp"
#include "flotilla/standard.hpp"
#include "model/support.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::model_test::remote {

using namespace std::chrono_literals;

/// No test depends on how fast the machine is.
inline constexpr std::chrono::milliseconds patience = 120s;

inline void patient(Options& options) {
  options.command_timeout = patience;
}

inline constexpr model::Query<std::optional<std::string>(std::string, std::string)> value_of{"value_of", "table",
                                                                                             "key"};
inline constexpr model::Query<std::string()> who_asks{"who_asks"};
/// Stores the caller under the key, and returns it.
inline constexpr Command<std::string(std::string)> sign{"sign"};

inline Commands program() {
  Commands commands = standard_commands();
  commands.add(value_of, [](model::Reader txn, const std::string& table, const std::string& key) {
    const auto value = txn.table(table).get(key);
    return value ? std::optional(std::string(*value)) : std::nullopt;
  });
  commands.add(who_asks, [](model::Reader txn) { return std::string(txn.caller()); });
  commands.add(sign, [](WriteTxn& txn, const std::string& key) {
    txn.table("signed").put(key, "by " + std::string(txn.caller()));
    return std::string(txn.caller());
  });
  return commands;
}

template <class Database>
void put(Database& database, const std::string& table, const std::string& key, const std::string& value) {
  REQUIRE_OK(database.command_until_known("put", {table, key, value}));
}

/// The results of a live query.
template <class R>
class Heard {
 public:
  using Answers = std::vector<Result<model::Answer<R>>>;
  auto handler() {
    return [this](const Result<model::Answer<R>>& answer) {
      const std::lock_guard lock(mutex_);
      answers_.push_back(answer);
      changed_.notify_all();
    };
  }
  /// Waits until the newest result is this one, and returns all.
  Answers until(const R& value) {
    return until_that([&](const auto& answer) { return answer && answer->value == value; });
  }
  Result<model::Answer<R>> first() {
    return until_that([](const auto&) { return true; }).front();
  }
  Error until_error() {
    return until_that([](const auto& answer) { return !answer; }).back().error();
  }

 private:
  template <class Condition>
  Answers until_that(Condition condition) {
    std::unique_lock lock(mutex_);
    REQUIRE(changed_.wait_for(lock, patience, [&] { return !answers_.empty() && condition(answers_.back()); }));
    return answers_;
  }
  std::mutex mutex_;
  std::condition_variable changed_;
  Answers answers_;
};

template <class T>
bool fails_with(const Result<T>& result, Errc code, std::string_view words = {}) {
  const bool does = !result && result.error() == code && result.error().message().find(words) != std::string::npos;
  if (!does) MESSAGE((result ? std::string("it has succeeded") : result.error().message()));
  return does;
}

}  // namespace flotilla::model_test::remote

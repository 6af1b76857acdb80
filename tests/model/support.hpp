// Runs the code of a test inside commands.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/flotilla.hpp"
#include "flotilla/model.hpp"
#include "flotilla/testing.hpp"

namespace flotilla::model_test {

inline bool says(const Error& error, std::string_view words) {
  return error.message().find(words) != std::string::npos;
}

/// Returns the message, so that a failed check shows it.
template <class T>
std::string problem_of(const Result<T>& result) {
  return result ? std::string() : result.error().message();
}

#define CHECK_SAYS(result, words)                                            \
  do {                                                                       \
    const std::string said = flotilla::model_test::problem_of(result);       \
    CHECK_MESSAGE(said.find(words) != std::string::npos, "it says: ", said); \
  } while (false)
#define REQUIRE_OK(result) REQUIRE(flotilla::model_test::problem_of(result) == "")

/// A migrated database with these tables.
class Workbench {
 public:
  using Work = std::function<void(WriteTxn&)>;

  template <class... Tables>
  explicit Workbench(const Tables&... tables) : commands_(program(tables...)), scratch_(commands_) {}

  Result<Bytes> run(Work work) {
    works_->push_back(std::move(work));
    return scratch_.command("run", {std::to_string(works_->size() - 1)});
  }
  ReadTxn read() const { return scratch_.read(); }
  testing::Scratch& scratch() { return scratch_; }
  Result<void> verify() const {
    const ReadTxn txn = read();
    return model::verify(txn, commands_);
  }

 private:
  template <class... Tables>
  Commands program(const Tables&... tables) const {
    Commands commands;
    if constexpr (sizeof...(Tables) > 0) commands.add(tables...);
    return commands.add("run", [works = works_](WriteTxn& txn, const Args& args) {
      works->at(std::stoul(std::string(args[0])))(txn);
      return Bytes();
    });
  }

  std::shared_ptr<std::vector<Work>> works_ = std::make_shared<std::vector<Work>>();
  Commands commands_;
  testing::Scratch scratch_;
};

template <class Selection>
auto keys_of(const Selection& selection) {
  std::vector<std::remove_const_t<typename Selection::Pair::first_type>> keys;
  for (const auto& row : selection) keys.push_back(row.first);
  return keys;
}

}  // namespace flotilla::model_test

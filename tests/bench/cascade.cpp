// Times one command whose cascade removes many rows, for two sizes that alternate. docs/performance.md has the method.
//
//   cascade [--rows N] [--rounds N] [--directory DIR]
#include <chrono>
#include <filesystem>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include "runs.hpp"
#include "tpcc/flags.hpp"

namespace flotilla::bench {

struct Comment {
  std::optional<int> parent;
  std::string text;
};

namespace {

constexpr auto by_parent = model::reference("by_parent", model::TableName<int>{"comments"}, &Comment::parent).cascade();
constexpr auto comments = model::table<int, Comment>("comments", by_parent, model::total("replies", &Comment::parent));
constexpr Command<void(int, int)> grow{"grow", "first", "count"};
constexpr Command<std::uint64_t()> remove_root{"remove_root"};

/// Makes a tree in which each row has so many replies.
void run_grow(WriteTxn& txn, int rows, int replies) {
  for (int id = 0; id < rows; ++id)
    comments(txn).put(id, {id == 0 ? std::nullopt : std::optional((id - 1) / replies), std::string(100, 'x')});
}

double cascade_ms(DB& db, int rows, int replies) {
  must(db.call(grow, rows, replies));
  must(db.checkpoint().get());
  const auto begun = std::chrono::steady_clock::now();
  if (db.call(remove_root).value() != 0) throw std::runtime_error("the cascade has left rows");
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begun).count();
}

void time_cascades(tpcc::Flags flags) {
  const int rows = flags.number("--rows", 10'000), rounds = flags.number("--rounds", 5);
  const RunDirectory directory(flags.text("--directory", std::filesystem::temp_directory_path()));
  flags.expect_no_more();
  Commands commands;
  commands.add(comments).add(grow, run_grow).add(remove_root, [](WriteTxn& txn) {
    comments(txn).remove(0);
    return comments(txn).size();
  });
  fmt::print("median ms      {:>8} rows {:>8} rows   ratio\n", rows, 10 * rows);
  DB db = DB::open({.data_dir = directory.path()}, commands).value();
  must(db.migrate());
  for (const auto& [shape, replies] : {std::pair("flat", 10 * rows), {"chain", 1}}) {
    std::vector<double> few, many;
    for (int round = 0; round < rounds; ++round) {
      few.push_back(cascade_ms(db, rows, replies));
      many.push_back(cascade_ms(db, 10 * rows, replies));
    }
    fmt::print("{:<14} {:>13.1f} {:>13.1f} {:>7.1f}\n", shape, median(few), median(many), median(many) / median(few));
  }
}

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) try {
  flotilla::bench::time_cascades({count, words});
} catch (const std::exception& error) {
  fmt::print(stderr, "cascade: {}\n", error.what());
  return 1;
}

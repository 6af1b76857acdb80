// docs/recovery.md shows what the program prints. This test runs the commands of that page in their order.
#include <fstream>
#include <regex>

#include <doctest/doctest.h>

#include "flotilla/standard.hpp"
#include "support/db_fixture.hpp"
#include "support/program.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

struct Step {
  std::string command;
  std::string output;
};

/// Returns the indented lines of a page that begin with "$ ", each with the indented lines after it.
std::vector<Step> steps_of(const std::string& page) {
  constexpr std::string_view indent = "    ";
  std::vector<Step> steps;
  std::ifstream lines(page);
  REQUIRE(lines);
  bool inside = false;
  for (std::string line; std::getline(lines, line);) {
    const bool is_indented = line.starts_with(indent);
    if (is_indented) line.erase(0, indent.size());
    if (is_indented && line.starts_with("$ ")) {
      steps.push_back({line.substr(2), {}});
      inside = true;
    } else if (inside && (is_indented || line.empty())) {
      steps.back().output += line + "\n";
    } else {
      inside = false;
    }
  }
  return steps;
}

/// Replaces what differs from run to run: ids, hashes, times and other numbers. Removes empty lines at the end.
std::string comparable(std::string text) {
  text = std::regex_replace(text, std::regex("[0-9a-f]{16,}"), "ID");
  text = std::regex_replace(text, std::regex("\\b[0-9][0-9,]*"), "0");
  text = std::regex_replace(text, std::regex("(KiB|MiB)"), "B");
  while (text.ends_with("\n")) text.pop_back();
  return text;
}

/// Makes a closed database whose entry 25 is a mistake.
void prepare_mistake(const Options& options) {
  auto db = DB::open(options, standard_commands());
  REQUIRE(db);
  while (db->barrier().get().value() < Index{24}) REQUIRE(db->command("put", {"accounts", "alice", "90"}).get());
  REQUIRE(db->command("remove", {"accounts", "alice"}).get());
  REQUIRE(db->command("put", {"accounts", "bob", "50"}).get());
}

/// Makes what the page begins with: two of five members are left, one of which stopped earlier, and there is a backup.
void prepare(const TempDir& dir) {
  prepare_mistake(test_options(dir / "shop"));
  Cluster cluster(5);
  for (int i = 0; i < 20; ++i) REQUIRE(cluster[0].command("put", {std::to_string(i), "value"}).get());
  REQUIRE(cluster[3].backup(dir / "orders.backup").get());
  cluster.stop(3);
  REQUIRE(cluster[0].command("put", {"last", "value"}).get());
  REQUIRE(cluster[1].barrier().get());
  for (std::size_t i = 0; i < 5; ++i) cluster.stop(i);
  std::filesystem::rename(cluster.options(1).data_dir, dir / "n2");
  std::filesystem::rename(cluster.options(3).data_dir, dir / "n4");
}

}  // namespace

TEST_CASE("docs/recovery.md shows what the program prints") {
  const char* const page = std::getenv("FLOTILLA_RECOVERY_PAGE");
  REQUIRE_MESSAGE(page != nullptr, "FLOTILLA_RECOVERY_PAGE names the page");
  const TempDir dir;
  prepare(dir);
  const auto steps = steps_of(page);
  CHECK(steps.size() >= 4);
  for (const Step& step : steps) {
    CAPTURE(step.command);
    REQUIRE(step.command.starts_with("flotilla "));
    const std::string words = step.command.substr(step.command.find(' '));
    std::string output = run("cd " + dir.path().string() + " && echo y | " + flotilla_path() + words + " 2>&1").output;
    // A terminal also shows the answer.
    if (const auto asks = output.find("[y/N] "); asks != std::string::npos) output.insert(asks + 6, "y\n");
    MESSAGE("$ " << step.command << "\n" << output);
    CHECK(comparable(output) == comparable(step.output));
  }
}

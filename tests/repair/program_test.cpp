// `flotilla explain` and `flotilla replay`, as an operator uses them.
#include <doctest/doctest.h>
#include <sys/stat.h>

#include "flotilla/replay.hpp"
#include "flotilla/standard.hpp"
#include "support/db_fixture.hpp"
#include "support/program.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

/// A closed database in which a key was removed by mistake.
struct Mistake {
  TempDir dir;
  std::string member = dir / "member";
  Index index;

  Mistake() {
    auto db = DB::open(test_options(member), standard_commands());
    REQUIRE(db);
    REQUIRE(db->command("put", {"accounts", "alice", "90"}).get());
    REQUIRE(db->command("put", {"accounts", std::string("\n\0\x7f\"", 4), std::string(5000, 'v')}).get());
    REQUIRE(db->command("remove", {"accounts", "alice"}).get());
    index = db->barrier().get().value();
  }
  std::string text(std::uint64_t before = 0) const { return std::to_string(index.value - before); }
};

bool has(const Ran& ran, std::string_view text) {
  CAPTURE(ran.output);
  return ran.output.find(text) != std::string::npos;
}

int with_commands(std::vector<std::string> words, const Commands& commands) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  return run_command_line(static_cast<int>(pointers.size()), pointers.data(), commands);
}

}  // namespace

TEST_SUITE_BEGIN("member.program");

TEST_CASE("the program explains a mistake, and goes back to before it") {
  const Mistake mistake;
  const Ran explained = flotilla_program("explain " + mistake.member + " " + mistake.text());
  CHECK(explained.status == 0);
  CHECK(has(explained, "command     remove\narguments   \"accounts\"\n            \"alice\"\n"));
  CHECK(has(explained, "writes      \"accounts\": remove \"alice\"\n"));

  const std::string past = mistake.dir / "past";
  const Ran replayed = flotilla_program("replay --index " + mistake.text(1) + " " + mistake.member + " " + past);
  CHECK(replayed.status == 0);
  CHECK(has(replayed, "(entry " + mistake.text(1) + ")"));
  auto db = DB::open(test_options(past), standard_commands());
  REQUIRE(db);
  CHECK(db->get("accounts", "alice").value() == "90");
}

TEST_CASE("the program prints arguments on one line each, and cuts off long ones") {
  const Mistake mistake;
  const std::string words = mistake.member + " " + mistake.text(1);
  const Ran explained = flotilla_program("explain " + words);
  CHECK(explained.status == 0);
  CHECK(has(explained, R"("\x0a\x00\x7f\"")"));
  CHECK(has(explained, std::string(100, 'v') + "\"... (5000 bytes)"));
  CHECK_FALSE(has(explained, std::string(101, 'v')));
  CHECK(has(flotilla_program("explain --full " + words), std::string(5000, 'v')));
}

TEST_CASE("a time that explain prints can be given to replay") {
  const Mistake mistake;
  const std::string explained = flotilla_program("explain " + mistake.member + " " + mistake.text(2)).output;
  const std::size_t at = explained.find("time        ") + 12;
  const std::string time = explained.substr(at, explained.find('\n', at) - at);
  const std::string past = " " + mistake.member + " " + mistake.dir.path().string() + "/";
  CHECK(has(flotilla_program("replay --time '" + time + "'" + past + "1"), "with the data of " + time));
  CHECK(has(flotilla_program("replay --time '2999-01-01 00:00:00'" + past + "2"), "no later entry"));
  CHECK(has(flotilla_program("replay --time '2999-01-01 00:00:00'" + past + "behind"), "may have newer data"));
  CHECK(has(flotilla_program("replay --time '2001-01-01 00:00:00'" + past + "3"), "had no data yet"));
  CHECK(flotilla_program("replay --time yesterday" + past + "4").status == 64);
  CHECK(flotilla_program("replay --time '2026-12-18 17:23:50 CET'" + past + "4").status == 64);
  CHECK(flotilla_program("replay --index" + past + "4").status == 64);
  CHECK(flotilla_program("replay --index 5x" + past + "4").status == 64);
  CHECK(flotilla_program("replay " + mistake.member).status == 64);
  CHECK_FALSE(std::filesystem::exists(mistake.dir / "4"));
}

TEST_CASE(
    "for commands that the program lacks, it prints what the log says, and a program of the application runs them") {
  const TempDir dir;
  const std::string member = dir / "member";
  std::string index;
  {
    auto db = DB::open(test_options(member), test_commands());
    REQUIRE(db);
    REQUIRE(db->command("append", {"key", "value"}).get());
    index = std::to_string(db->barrier().get().value().value);
  }
  const Ran explained = flotilla_program("explain " + member + " " + index);
  CHECK(explained.status == 1);
  CHECK(has(explained, "command     append\narguments   \"key\"\n"));
  CHECK(has(explained, "flotilla/replay.hpp"));
  CHECK(with_commands({"flotilla", "explain", member, index}, test_commands()) == 0);
  CHECK(with_commands({"flotilla", "replay", "--index", index, member, dir / "past"}, test_commands()) == 0);
  CHECK(with_commands({"flotilla"}, test_commands()) == 64);
}

TEST_CASE("wrong usage names the wrong word") {
  for (const auto& [arguments, why] :
       {std::pair("frobnicate", "there is no subcommand frobnicate"), std::pair("doctor", "DIR is required"),
        std::pair("doctor a b", "not expected: b"), std::pair("verify --loudly x", "not expected: --loudly"),
        std::pair("replay a b --time", "--time: 1 required"), std::pair("verify ''", "the path is empty"),
        std::pair("explain a 0", "INDEX"), std::pair("restore a", "DIR is required"),
        std::pair("replay a b --time '2026-02-31 10:00:00'", "is not a time")}) {
    const std::string words = arguments;  // clang cannot capture a structured binding
    CAPTURE(words);
    const Ran ran = flotilla_program(words);
    CHECK(ran.status == 64);
    CHECK(has(ran, why));
  }
}

TEST_CASE("the program does not read an endless device") {
  const Ran ran = flotilla_program("verify /dev/zero");
  CHECK(ran.status == 1);
  CHECK(has(ran, "is not a file"));
}

TEST_CASE("recover refuses while a lost member answers, and a member that is named twice") {
  Cluster cluster(3);
  REQUIRE(cluster[0].command("put", {"k", "v"}).get());
  cluster.stop(0);
  const std::string left = cluster.options(0).data_dir;
  const Ran answers = flotilla_program("recover --yes " + left);
  CHECK(answers.status == 1);
  CHECK(has(answers, "something answers at 127.0.0.1:"));
  const Ran twice = flotilla_program("recover --yes " + left + " " + left + "/.");
  CHECK(twice.status == 1);
  CHECK(has(twice, "are the same member"));
  cluster.stop(1);
  cluster.stop(2);
  CHECK(flotilla_program("recover --yes " + left).status == 0);
}

TEST_SUITE_END();

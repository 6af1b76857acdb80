// The verbs of `flotilla` that talk to a running cluster.
#include <csignal>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "cli/served_cluster.hpp"

using namespace flotilla::test;

TEST_SUITE_BEGIN("cli");

TEST_CASE("data goes in and comes out, also bytes that are no text") {
  const ServedCluster cluster;
  CHECK(cluster.run("get", "users alice").status == 1);
  CHECK(cluster.run("put", "users alice -90").status == 0);
  CHECK(cluster.run("get", "users alice", 1).output == "-90\n");
  CHECK(cluster.run("put", "users bob \"$(printf 'a\\001b')\"").status == 0);
  CHECK(cluster.run("get", "users bob").output == "a\\x01b\n");
  CHECK(cluster.run("get", "--raw users bob").output ==
        "a\x01"
        "b");
  CHECK(cluster.run("get", "--json users bob").output == "\"a\\u0001b\"\n");
  CHECK(cluster.run("ls").output == "users\n");
  CHECK(cluster.run("ls", "users").output == "\"alice\"  \"-90\"\n\"bob\"  \"a\\x01b\"\n");
  CHECK(cluster.run("ls", "--json users b").output == "{\"key\": \"bob\", \"value\": \"a\\u0001b\"}\n");
  CHECK(has(cluster.run("ls", "--count 1 users"), "There are more"));
  // All words after the name of a command are its arguments, even those that look like options or lists.
  CHECK(cluster.run("call", "cas users carol --json").output == "--json\n");
  CHECK(cluster.run("call", "cas users dave '[1,2]'").output == "[1,2]\n");
  CHECK(cluster.run("call", "--dry-run put k v").status == 64);  // not a put into the table "--dry-run"
  CHECK(cluster.run("call", "put --dry-run k v").status == 64);
  CHECK(cluster.run("call", "-- put users erin 5").status == 0);
  CHECK(cluster.run("get", "users erin").output == "5\n");
  CHECK(cluster.run("call", "-- put --json k v").status == 0);
  CHECK(cluster.run("call", "-- cas --json k w").output == "v\n");
  CHECK(cluster.run("del", "users alice").status == 0);
  CHECK(has(cluster.run("del", "users alice"), "has no key \"alice\""));
  CHECK(cluster.run("call", "no_such_command").status == 1);
}

TEST_CASE("JSON has text as it is, and other bytes in base64") {
  const ServedCluster cluster;
  REQUIRE(cluster.run("put", "t café \"$(printf '\\351')\"").status == 0);
  CHECK(cluster.run("ls", "--json t").output == "{\"key\": \"café\", \"value\": {\"base64\":\"6Q==\"}}\n");
}

TEST_CASE("calls with the same request id take effect once") {
  const ServedCluster cluster;
  REQUIRE(cluster.run("put", "--request-id once t k first").status == 0);
  REQUIRE(cluster.run("put", "t k second").status == 0);
  CHECK(cluster.run("call", "--request-id once put t k first").status == 0);
  CHECK(cluster.run("get", "t k").output == "second\n");
}

TEST_CASE("watch prints what is there, and then each change") {
  const ServedCluster cluster;
  REQUIRE(cluster.run("put", "users alice 90").status == 0);
  Background watch({"watch", "-c", cluster.address(1), "users"}, cluster.files() / "watch.log");
  watch.start();
  CHECK(watch.prints("\"users\": put \"alice\" = \"90\"\n"));
  REQUIRE(cluster.run("del", "users alice").status == 0);
  CHECK(watch.prints("\"users\": remove \"alice\"\n"));
}

TEST_CASE("watch --json says when its reader must discard what it has") {
  const ServedCluster cluster;
  Background watch({"watch", "--json", "-c", cluster.address(1), "users"}, cluster.files() / "watch.log");
  watch.start();
  CHECK(watch.prints("{\"operation\": \"reset\"}\n"));
}

TEST_CASE("a verb fails if its output cannot be written") {
  const ServedCluster cluster;
  REQUIRE(cluster.run("put", "t k v").status == 0);
  for (const char* verb : {"get t k", "ls --json t", "watch t", "status --watch", "top"}) {
    CHECK(run(flotilla_path() + " " + verb + " -c " + cluster.address(0) + " >/dev/full 2>&1").status == 74);
  }
  // Another failure keeps its own status.
  CHECK(run(flotilla_path() + " verify --json /dev/null >/dev/full 2>&1").status == 1);
}

TEST_CASE("a change of the members says what it means, and asks") {
  const ServedCluster cluster;
  const std::string fourth = catalog::free_loopback_address().value();
  const std::string third = cluster.address(2);

  const Ran refused = run("echo n | " + flotilla_path() + " remove -c " + cluster.address(0) + " " + third + " 2>&1");
  CHECK(refused.status == 1);
  CHECK(has(refused, "Without it, the cluster has 2 voters, and none may fail."));
  CHECK(has(refused, "flotilla replace " + third));
  CHECK(has(refused, "Nothing was changed"));
  CHECK(has(cluster.run("members"), third));

  const Ran missing = cluster.run("add", "--yes " + fourth);
  CHECK(missing.status == 1);
  CHECK(has(missing, "flotilla serve DIR --listen " + fourth + " --join "));
  std::ofstream(cluster.files() / "config")
      << "listen = \"" << fourth << "\"\njoin = [\"" << cluster.address(0) << "\"]\nlearner = true\n";
  Background added({"serve", cluster.files() / "added", "--config", cluster.files() / "config"},
                   cluster.files() / "added.log");
  added.start();
  CHECK(eventually([&] { return has(cluster.run("members"), "learner"); }));

  CHECK(cluster.run("replace", "--yes " + third + " " + fourth).status == 0);
  const Ran members = cluster.run("members");
  CHECK(has(members, fourth));
  CHECK_FALSE(has(members, third));
  CHECK(cluster.run("transfer", fourth).output == fourth + " leads.\n");
  CHECK(cluster.run("remove", "--yes 127.0.0.1:1").status == 1);
  cluster.shows(0, {"healthy, 3 of 3 voters work", "leader " + fourth});
}

TEST_CASE("a removal that would stop the cluster is refused") {
  ServedCluster cluster;
  cluster[2].end(SIGKILL);
  cluster.shows(1, {"none may fail"});
  const Ran refused = cluster.run("remove", "--yes " + cluster.address(1));
  CHECK(refused.status == 1);
  CHECK(has(refused, "The cluster would stop"));
  CHECK(cluster.run("remove", "--yes " + cluster.address(2)).status == 0);
  cluster.shows(0, {"healthy, 2 of 2 voters work, none may fail"});
}

TEST_CASE("backup, compact, checkpoint and bench work on a running cluster") {
  const ServedCluster cluster;
  REQUIRE(cluster.run("put", "users alice 90").status == 0);
  const std::string file = cluster.files() / "backup";
  const Ran saved = cluster.run("backup", file);
  CHECK_MESSAGE(saved.status == 0, saved.output);
  CHECK(has(flotilla_program("verify " + file), "table       users: 1 pairs, plain"));
  CHECK(cluster.run("backup", file).status == 1);  // it never replaces a file
  CHECK(cluster.run("compact").status == 0);
  CHECK(cluster.run("checkpoint").status == 0);
  CHECK(has(cluster.run("compare"), "They have the same tables"));
  const Ran bench = cluster.run("bench", "--seconds 1");
  CHECK(has(bench, "64 commands at a time"));
  CHECK(has(bench, "disk of " + cluster.address(2)));
  CHECK(has(flotilla_program("bench --seconds 1 " + cluster.files().path().string()), "durable write"));
  CHECK(has(flotilla_program("bench " + file + "/none"), "cannot be made"));
}

TEST_CASE("serve refuses a directory that is in use, and a config file with an unknown option") {
  const ServedCluster cluster;
  const Ran in_use = flotilla_program("serve --listen 127.0.0.1:0 " + cluster.directory(0));
  CHECK(in_use.status == 1);
  CHECK(has(in_use, "is in use by process"));
  std::ofstream(cluster.files() / "config") << "lissten = 1\n";
  const Ran unknown =
      flotilla_program("serve " + cluster.directory(0) + " --config " + (cluster.files() / "config").string());
  CHECK(unknown.status == 64);
  CHECK(has(unknown, "unknown option lissten"));
}

TEST_CASE("serve passes sizes on to the member") {
  const TempDir files;
  CHECK(has(flotilla_program("serve --map-size 3KiB " + (files / "data").string()), "map_size"));
}

TEST_CASE("checkpoint ends if no member answers") {
  CHECK(flotilla_program("checkpoint -c 127.0.0.1:1").status != 0);
}

TEST_CASE("the address of a member can come from the environment, and a wrong one is named") {
  const ServedCluster cluster;
  CHECK(run("FLOTILLA=" + cluster.address(1) + " " + flotilla_path() + " status --wait").status == 0);
  const Ran wrong = flotilla_program("status -c 127.0.0.1:1");
  CHECK(wrong.status == 2);
  CHECK(has(wrong, "127.0.0.1:1 does not answer: "));
}

TEST_CASE("a cluster with a secret answers only those who have it") {
  const TempDir files;
  const std::string address = catalog::free_loopback_address().value();
  const std::string secret = files / "secret";
  REQUIRE(flotilla_program("secret " + secret).status == 0);
  Background member(
      {"serve", files / "data", "--listen", address, "--secret", secret, "--http", "--http-hosts", "db.test"},
      files / "log");
  member.start();
  REQUIRE(member.prints("flotilla status -c " + address + " --secret " + secret));
  CHECK(flotilla_program("status --wait -c " + address + " --secret " + secret).status == 0);
  CHECK(run("FLOTILLA_SECRET=" + secret + " " + flotilla_path() + " put t k v -c " + address).status == 0);
  CHECK(flotilla_program("status -c " + address).status == 2);
  const std::string fetch = "curl -s -H 'Host: db.test' http://" + address + "/tables/t/k";
  CHECK(run(fetch).output.find("every client needs a credential") != std::string::npos);
  const std::string token =
      "$(" + flotilla_path() + " token create reader --read t -c " + address + " --secret " + secret + ")";
  CHECK(run(fetch + " -H \"Authorization: Bearer " + token + "\"").output == "v");
  CHECK(member.end(SIGINT) == 0);
}

TEST_CASE("bash completes verbs and options") {
  const std::string script = "eval \"$(" + flotilla_path() + " completion)\"; ";
  const auto complete = [&](const std::string& words, int last) {
    return run("bash -c '" + script + "COMP_WORDS=(" + words + ") COMP_CWORD=" + std::to_string(last) +
               "; _flotilla; echo ${COMPREPLY[*]}'")
        .output;
  };
  CHECK(complete("flotilla stat", 1) == "status\n");
  CHECK(complete("flotilla status --wat", 2) == "--watch\n");
}

TEST_SUITE_END();

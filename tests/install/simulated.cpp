// A test of an application's commands, which uses the installed flotilla-testing.
#include <flotilla/standard.hpp>
#include <flotilla/testing.hpp>

int main() {
  flotilla::testing::Scratch scratch(flotilla::standard_commands());
  if (!scratch.command("put", {"accounts", "alice", "90"}) || scratch.writes().size() != 1) return 1;
  flotilla::testing::Cluster cluster(flotilla::standard_commands());
  cluster.command(1, "put", {"accounts", "alice", "90"}).value();
  cluster.run_with_faults(std::chrono::seconds(5));
  return cluster.settle() && cluster.get(2, "accounts", "alice").value() == "90" ? 0 : 1;
}

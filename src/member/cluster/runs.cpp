#include "member/cluster/runs.hpp"

#include <utility>

#include <fmt/format.h>

#include "datadir/plan.hpp"
#include "services/consensus.hpp"

namespace flotilla::member {
namespace {

std::map<NodeId, state::Run> runs_in(const std::vector<raft::Entry>& entries) {
  std::map<NodeId, state::Run> runs;
  datadir::add_runs(runs, entries);
  return runs;
}

}  // namespace

Runs::Runs(const state::Store& store, const std::vector<raft::Entry>& entries)
    : store_(store), logged_(runs_in(entries)) {}

std::optional<Error> Runs::refuse(const net::Hello& member) const {
  const auto is_older = [&](const std::map<NodeId, state::Run>& runs) {
    const auto newest = runs.find(member.node_id);
    return newest != runs.end() && !services::follows(member, newest->second);
  };
  if (!is_older(store_.machine().nodes()->runs) && !is_older(logged_)) return std::nullopt;
  return Error(Errc::rolled_back,
               fmt::format("the cluster has recorded a start of member {:016x} that is missing in this directory",
                           member.node_id.value));
}

bool Runs::has_news() {
  auto nodes = store_.machine().nodes();
  return std::exchange(seen_, nodes) != nodes;
}

}  // namespace flotilla::member

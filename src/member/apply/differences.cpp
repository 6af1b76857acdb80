#include "member/apply/differences.hpp"

#include <numeric>
#include <set>
#include <utility>

#include "base/codec.hpp"
#include "datadir/layout.hpp"
#include "member/apply/suspensions.hpp"

namespace flotilla::member {
namespace {

/// Builds are hashes themselves, so their sum identifies the set.
std::uint64_t builds_of(const raft::Configuration& members, const state::Nodes& nodes) {
  const std::vector<std::uint64_t> of_voters = builds_of_voters(nodes, members);
  const std::set builds(of_voters.begin(), of_voters.end());
  return std::accumulate(builds.begin(), builds.end(), std::uint64_t{0});
}

}  // namespace

Differences::Differences(const Context& context, const raft::Core& core) : context_(context), core_(core) {
  const std::string bytes =
      files::read_file(context.data_dir.files(), datadir::differences_path(context.options.data_dir)).value_or("");
  Decoder in(bytes);
  builds_ = in.u64();
  last_outvoted_ = Index{in.u64()};
  last_decision_ = Index{in.u64()};
  while (in.ok() && !in.done()) {
    const Status::DifferingCommand counts{std::string(in.bytes()), in.u64(), in.u64()};
    if (in.ok()) commands_.emplace(counts.command, counts);
  }
}

Status::DifferingCommand& Differences::counts_of(std::string_view command) {
  follow_builds();
  ++news_;
  newest_ = command;
  is_stored_ = false;
  Status::DifferingCommand& counts = commands_[std::string(command)];
  counts.command = command;
  return counts;
}

bool Differences::outvoted(Index entry, std::string_view command) {
  if (entry <= last_outvoted_) return false;
  last_outvoted_ = entry;
  ++counts_of(command).outvoted;
  return true;
}

bool Differences::failed(Index decision, std::string_view command, std::uint64_t calls) {
  if (decision <= last_decision_) return false;
  last_decision_ = decision;
  counts_of(command).failed += calls;
  return true;
}

void Differences::follow_builds() {
  auto nodes = context_.data_dir.store().machine().nodes();
  if (nodes == nodes_) return;
  nodes_ = std::move(nodes);
  const std::uint64_t before = std::exchange(builds_, builds_of(core_.configuration(), *nodes_));
  if (before == builds_ || commands_.empty()) return;
  if (before != 0) commands_.clear();  // otherwise, the voters have only begun to name their builds
  is_stored_ = false;
}

void Differences::tick() {
  follow_builds();
  if (std::exchange(is_stored_, true)) return;
  std::string bytes;
  Encoder out(bytes);
  out.u64(builds_).u64(last_outvoted_.value).u64(last_decision_.value);
  for (const auto& [command, counts] : commands_) out.bytes(command).u64(counts.outvoted).u64(counts.failed);
  context_.platform.log.post([&context = context_, bytes = std::move(bytes)] {
    // Nothing depends on the file but the status after a restart.
    static_cast<void>(files::replace_file(context.data_dir.files(), datadir::differences_path(context.options.data_dir),
                                          bytes, false));
  });
}

void Differences::report(Status& status) const {
  status.differing_commands.clear();
  for (const auto& [command, counts] : commands_) status.differing_commands.push_back(counts);
}

}  // namespace flotilla::member

// The part of Batch that switches features.
//
// Whether a feature is on follows from the database before an entry: from the sessions of the voters, the stored schema, and whether it
// was on before. So all members and all replays find the same, also those whose program lacks the feature.
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "state/apply/batch.hpp"
#include "state/txn/needs.hpp"

namespace flotilla::state {
namespace {

std::vector<std::string> features_in_use(const VersionsInUse* versions) {
  std::vector<std::string> names;
  if (versions == nullptr) return names;
  for (auto at = versions->lower_bound(feature_prefix); at != versions->end() && is_feature_command(at->first); ++at) {
    if (at->second.version == feature_on) names.push_back(at->first.substr(feature_prefix.size()));
  }
  return names;
}

/// Returns a feature that is off, although the program has deleted its old branches; nullptr if there is none.
const std::string* missed_feature(const ProgramNotes& program, const std::set<std::string, std::less<>>& on) {
  if (!program.features) return nullptr;
  for (const auto& [name, feature] : *program.features) {
    if (!feature.has_old_branches && !on.contains(name)) return &name;
  }
  return nullptr;
}

}  // namespace

const Batch::FeaturesNow& Batch::switch_features(Index entry) {
  const Programs& voters = parts_.voter_shapes.programs();
  features_on_.clear();
  // One that is on stays on while an index is rebuilt, because callers have come to rely on the new behavior.
  for (const std::string& name : features_in_use(applied_.versions.get())) {
    if (voters.common_features().contains(name)) {
      features_on_.insert(name);
    } else {
      note_version(command_of_feature(name), {feature_off, entry});
    }
  }
  for (const auto& [name, feature] : voters.common_features()) {
    if (features_on_.contains(name) || first_unmet(feature.needs, state_.catalog())) continue;
    features_on_.insert(name);
    note_version(command_of_feature(name), {feature_on, entry});
  }

  FeaturesNow& now = features_.emplace(FeaturesNow{state_.catalog().schema});
  for (const ProgramNotes& voter : voters.known()) {
    const std::string* const missed = missed_feature(voter, features_on_);
    if (missed == nullptr) continue;
    now.refusal =
        Error(Errc::unknown_command,
              fmt::format("the call was not applied, because a voter registers the feature '{}' as finished, but "
                          "it is off. `flotilla status` says what it waits for",
                          *missed));
  }
  if (const std::string* const missed = missed_feature(voters.own(), features_on_))
    now.unfit = fmt::format("runs without the feature '{}', which this program registers as finished", *missed);
  for (const std::string& name : features_on_) {
    if (voters.own().feature(name) == nullptr)
      now.unfit = fmt::format("runs with the feature '{}', which this program has not registered", name);
  }
  return now;
}

/// Returns what judge_call() does. `may_run` is false for an entry that fails whatever the programs know.
Result<std::optional<Error>> Batch::follow_features(const raft::Entry& entry, bool may_run) {
  const bool is_current = features_ && features_->schema == state_.catalog().schema;
  if (is_current && !features_->refusal && features_->unfit.empty()) return std::nullopt;
  // Nothing tells which of the application's commands ask for a feature. The library's own never do.
  const CommandPayload& call = parts_.command;
  if (is_library_command(call.name) || is_transaction_command(call.name)) return std::nullopt;
  const FeaturesNow& now = is_current ? *features_ : switch_features(entry.index);
  if (!may_run || (!now.refusal && now.unfit.empty())) return std::nullopt;
  if (!now.refusal)
    return fail(Errc::unknown_command, fmt::format("entry {} of the log {}", entry.index.value, now.unfit));
  if (call.request.is_timer()) parts_.deferred_work.early_timers.emplace(call.request.id);
  return now.refusal;
}

}  // namespace flotilla::state

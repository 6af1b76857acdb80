// One aspect of an application's life, with its actions and checks. Each file in features/ registers one.
//
// A feature that has versions is a part of the program, which consists of one version of each such part. A story has
// a few of those, and all features without versions.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"

namespace flotilla::lifecycle {

class World;

inline constexpr std::size_t member_count = 3;

enum class Verdict {
  right,  ///< must be accepted
  wrong,  ///< may be refused. If it is accepted, all answers must still be right
};

/// A version of a part, named after the edit that makes it.
struct Edit {
  std::string name = "first";
  std::string after = "first";  ///< the version that is edited
  Verdict verdict = Verdict::right;
  std::vector<std::string> words = {};     ///< what the refusal must say
  std::vector<std::string> remedies = {};  ///< the versions that follow the advice of the refusal
  /// Earlier entries may have other effects in this version, so only a member that has applied them all gets it.
  bool changes_writes = false;
  bool suspends_indexes = false;  ///< the indexes may be unavailable until the migration has ended
  bool destroys = false;          ///< its step discards data, so it must wait for those that can fail
  /// It may refuse writes until its step. The former program cannot tell which, so it replays none of them.
  bool widens = false;
  /// It adds a feature without needs. The former program runs no entry from the time in which all members had it.
  bool has_feature = false;
};

/// How far an edit has come. The numbers are positions in Feature::versions.
struct Rollout {
  std::size_t base = 0;    ///< the version of the last complete migration
  std::size_t edit = 0;    ///< the newest edit since then, even if it was taken back
  std::size_t target = 0;  ///< what the next upgrade of a member installs
  std::array<std::size_t, member_count> installed = {};
  bool may_have_steps = false;   ///< a step of the edit may have begun
  bool has_early_write = false;  ///< a write came before its step, and the former program cannot judge it alike

  bool is_pending() const { return edit != base; }
  bool all_have(std::size_t version) const { return std::ranges::count(installed, version) == member_count; }
  bool is_mixed() const { return !all_have(installed[0]); }
};

struct Verb {
  std::string name;
  unsigned weight = 1;
  std::function<void(World&)> act;
};

class Feature {
 public:
  Feature() = default;
  Feature(const Feature&) = delete;
  Feature& operator=(const Feature&) = delete;
  virtual ~Feature() = default;

  /// Registers the tables and commands of a version.
  virtual void add_to(Commands&, std::size_t /*version*/) const {}
  /// Compares the answers of a member with the model. The member has applied all acknowledged commands.
  virtual void check(World&, std::size_t /*member*/) {}
  /// An empty table accepts any edit, also one whose type cannot hold the rows that the model goes on to write.
  virtual bool is_empty_table() const { return false; }
  virtual void before_edit(World&, std::size_t /*version*/) {}
  /// May follow the advice of a refused start or a failed migration by changing data. Returns whether it did.
  virtual bool repair(World&, const Error&) { return false; }
  /// Runs when a migration has made the target the new base.
  virtual void migrated() {}
  /// Runs at the end of the story, when no edit is pending.
  virtual void finish(World&) {}

  std::size_t version_named(std::string_view edit) const {
    const auto found = std::ranges::find(versions, edit, &Edit::name);
    if (found == versions.end()) throw std::logic_error(name + " has no version named " + std::string(edit));
    return found - versions.begin();
  }
  std::vector<std::size_t> edits_of(std::size_t version) const {
    std::vector<std::size_t> edits;
    for (std::size_t at = 1; at < versions.size(); ++at) {
      if (versions[at].after == versions[version].name) edits.push_back(at);
    }
    return edits;
  }
  /// Whether this edit is one of those that have led to `version`.
  bool includes(std::size_t version, std::string_view edit) const {
    return version == version_named(edit) || (version != 0 && includes(version_named(versions[version].after), edit));
  }
  bool has_migrated(std::string_view edit) const { return includes(rollout.base, edit); }
  bool has_made(std::string_view edit) const { return includes(rollout.edit, edit); }

  std::string name;
  std::vector<Edit> versions;
  std::vector<Verb> verbs;
  std::vector<std::string> expected;  ///< what a run of many seeds must have counted; see World::count()
  Rollout rollout;
};

using Features = std::vector<std::unique_ptr<Feature>>;

inline auto& feature_makers() {
  static std::map<std::string, std::function<std::unique_ptr<Feature>()>> makers;
  return makers;
}

template <class Kind>
struct Registered {
  explicit Registered(const char* name) {
    feature_makers()[name] = [name] {
      std::unique_ptr<Feature> feature = std::make_unique<Kind>();
      feature->name = name;
      return feature;
    };
  }
};

}  // namespace flotilla::lifecycle

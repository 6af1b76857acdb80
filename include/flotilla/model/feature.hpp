// Features: a change of behavior that any number of commands share, and that the cluster makes at one log entry.
//
//   static constexpr model::Feature generations{"generations"};
//   commands.add(generations, model::needs(inodes, with_generation));
//   // in any command, or in a function that several of them call:
//   if (txn.has(generations)) ++inode.generation;
//
// A feature is on while the programs of all voters register it. With model::needs(), it also waits for that part of the migration.
// docs/changing.md has the steps from the first deployment to deleting the old branch.
#pragma once

#include <cstddef>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/model/needs.hpp"

namespace flotilla::model {

class Feature {
 public:
  /// The name has 1 to 100 bytes.
  template <std::size_t Size>
  constexpr explicit Feature(const char (&name)[Size])  // NOLINT(modernize-avoid-c-arrays)
      : name_(name, Size - 1) {}
  /// Takes a name that is not a literal. It must outlive this object.
  constexpr explicit Feature(std::string_view name) : name_(name) {}

  constexpr std::string_view name() const noexcept { return name_; }

  // For the library:
  constexpr Feature flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
  void add_needs(Commands& commands, const Needs& needs) const;

 private:
  friend constexpr Feature finished(Feature feature);

  std::string_view name_;
  bool is_finished_ = false;
};

/// Register this in place of a feature whose old branches you have deleted. Status::features says when you may. The program then runs no
/// call without the feature: while a voter lacks it, calls fail with unknown_command.
constexpr Feature finished(Feature feature) {
  feature.is_finished_ = true;
  return feature;
}

}  // namespace flotilla::model

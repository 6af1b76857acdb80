// Keeps members that have lost their disks from forming a second cluster. Their cluster may have grown beyond their
// Options::cluster, so no listed member has to hold data. But the others still call their addresses. After such a call, a
// member takes no part in forming a cluster. The file data/expected remembers the call, because the caller may be down at
// the next start.
#pragma once

#include <filesystem>
#include <string>

#include "files/file.hpp"
#include "member/driver/context.hpp"

namespace flotilla::member {

/// Whether a new member with these options listens for calls before it helps to form a cluster. Each one with a list does,
/// except at a port that the system has only just chosen.
bool listens_first(const Options& options);
std::string expected_path(const std::filesystem::path& data_dir);
/// Returns the address in data/expected, or an empty one if the file does not exist.
Result<Address> read_expected(files::FileSystem& files, const std::filesystem::path& data_dir);

/// Thread: loop.
class FormationGuard {
 public:
  /// `expected_by`: the result of read_expected().
  FormationGuard(const Context& context, Address expected_by);

  /// `caller`: see Status::foreign_caller.
  void tick(const Address& caller, bool holds_entries);
  /// Returns why this member must not help to form a cluster now; nothing if it may.
  std::string objection();
  /// The member whose call causes the objection; empty if there was no call.
  const Address& expected_by() const { return expected_by_; }

 private:
  const Context& context_;
  Address expected_by_;
  Duration left_;  ///< counted in ticks, because a blocked process hears no calls
  bool logged_ = false;
};

}  // namespace flotilla::member

// Decides when a member that lists only itself may bootstrap its cluster. It may be the first member of a cluster that
// has grown since, and may have lost its disk. Its options name no other member, but the others still call its address.
// So it listens for their calls first. The file data/expected remembers such a call, because the others may be down at
// the next start.
#pragma once

#include <filesystem>
#include <string>

#include "files/file.hpp"
#include "member/context.hpp"

namespace flotilla::member {

/// Whether a new member with these options has to listen first. No cluster expects a member at a port that the system
/// has only just chosen.
bool listens_first(const Options& options);
/// Returns the address in data/expected, or an empty one if the file does not exist.
Result<Address> read_expected(files::FileSystem& files, const std::filesystem::path& data_dir);

/// Thread: loop.
class LoneStart {
 public:
  /// `expected_by`: the result of read_expected().
  LoneStart(const Context& context, Address expected_by);

  /// `caller`: see Status::foreign_caller. Requires: this member holds no entries.
  void tick(const Address& caller);
  /// Returns why this member must not bootstrap now. It is empty if the member may, or if it lists other members.
  std::string objection() const;
  /// The member whose call keeps this one from bootstrapping; empty if there was no call.
  const Address& expected_by() const { return expected_by_; }

 private:
  const Context& context_;
  const bool is_alone_;
  Address expected_by_;
  Duration left_;  ///< counted in ticks, because a blocked process hears no calls
};

}  // namespace flotilla::member

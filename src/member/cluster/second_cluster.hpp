// Keeps members that have lost their disks from forming a second cluster. Their cluster may have grown beyond their
// Options::cluster, so no listed member has to hold data. But the others still call their addresses. After such a call, a
// member takes no part in forming a cluster. The file data/expected remembers the call, because the caller may be down at
// the next start.
#pragma once

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "files/file.hpp"
#include "member/driver/context.hpp"
#include "raft/configuration.hpp"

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

// A member that is alone in its cluster calls the addresses at which it expects others. An empty member there then forms
// no second cluster (formation_guard.hpp), and an existing second cluster shows in the status of both.
//
// The addresses are those in its options, and those of the former members after `flotilla recover`. The file
// data/former_members has the latter, one per line.

/// A recovered cluster calls this often, because empty members listen only briefly before they form their own.
inline constexpr Duration former_member_pause = std::chrono::milliseconds(200);

/// Records the addresses of all members of `configuration` except `self`.
Result<void> write_former_members(files::FileSystem& files, const std::filesystem::path& data_dir,
                                  const raft::Configuration& configuration, NodeId self);
std::string former_members_path(const std::filesystem::path& data_dir);
/// Returns no addresses if the file does not exist.
Result<std::vector<Address>> read_former_members(files::FileSystem& files, const std::filesystem::path& data_dir);

/// Calls each address until a member has joined there. It gives up after a day, because the address may then be used
/// for something else. Then it removes the file. Thread: loop.
class AbsentMembers {
 public:
  AbsentMembers(const Context& context, const std::vector<Address>& former_members,
                const raft::Configuration& configuration);

  void tick(const raft::Configuration& configuration);
  void stop() { calls_.clear(); }
  /// Whether former members are called every former_member_pause.
  bool hurries() const { return has_file_ && !calls_.empty(); }
  /// Returns an address at which a member of another cluster answers, or an empty address.
  Address in_another_cluster() const;
  /// Set once a member of the same cluster has refused this one as an old copy. This member must then stop.
  const std::optional<Error>& rolled_back() const { return rolled_back_; }

 private:
  struct Call {
    std::unique_ptr<net::Link> link;
    bool is_answered = false;
    bool is_foreign = false;
    bool is_logged = false;
  };
  void refused(const Address& address, const Error& why);

  const Context& context_;
  const Duration until_;
  Duration hurried_at_{};
  std::map<Address, Call> calls_;
  const bool has_file_;
  std::optional<Error> rolled_back_;
};

}  // namespace flotilla::member

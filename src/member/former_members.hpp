// After `flotilla recover`, the other members start again with empty directories. One that lists only itself would form
// a second cluster, because the recovered cluster no longer has its address. So the recovered member goes on calling
// their addresses, which stops such a member (lone_start.hpp). The file data/former_members has one address per line.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <vector>

#include "files/file.hpp"
#include "member/context.hpp"
#include "raft/configuration.hpp"

namespace flotilla::member {

/// Records the addresses of all members of `configuration` except `self`.
Result<void> write_former_members(files::FileSystem& files, const std::filesystem::path& data_dir,
                                  const raft::Configuration& configuration, NodeId self);
/// Returns no addresses if the file does not exist.
Result<std::vector<Address>> read_former_members(files::FileSystem& files, const std::filesystem::path& data_dir);

/// Calls each address until a member has joined there. It gives up after a day, because the address may then be used
/// for something else. Then it removes the file. Thread: loop.
class FormerMembers {
 public:
  FormerMembers(const Context& context, const std::vector<Address>& addresses);

  void tick(const raft::Configuration& configuration);
  void stop() { calls_.clear(); }

 private:
  const Context& context_;
  const Duration until_;
  std::map<Address, std::unique_ptr<net::Link>> calls_;
};

}  // namespace flotilla::member

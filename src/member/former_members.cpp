#include "member/former_members.hpp"

#include <chrono>
#include <sstream>
#include <string>

#include "net/address.hpp"
#include "services/consensus.hpp"

namespace flotilla::member {
namespace {

constexpr Duration calling_time = std::chrono::hours(24);

std::string former_members_path(const std::filesystem::path& data_dir) {
  return data_dir / "former_members";
}

}  // namespace

Result<void> write_former_members(files::FileSystem& files, const std::filesystem::path& data_dir,
                                  const raft::Configuration& configuration, NodeId self) {
  std::string lines;
  for (const MemberInfo& member : configuration.members) {
    if (member.id != self) lines += member.address + "\n";
  }
  if (lines.empty()) return {};  // a repeated recovery keeps what the interrupted one wrote
  return files::write_file_durably(files, former_members_path(data_dir), lines);
}

Result<std::vector<Address>> read_former_members(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto text = files::read_file(files, former_members_path(data_dir));
  if (!text && text.error() != Errc::not_found) return fail(text.error());
  std::vector<Address> addresses;
  std::istringstream lines(text.value_or(""));
  for (Address line; addresses.size() < raft::members_max && std::getline(lines, line);) {
    if (net::parse_address(line)) addresses.push_back(line);
  }
  return addresses;
}

FormerMembers::FormerMembers(const Context& context, const std::vector<Address>& addresses)
    : context_(context), until_(context.platform.loop.now() + calling_time) {
  if (context.address.empty()) return;
  for (const Address& address : addresses) calls_.try_emplace(address);
}

void FormerMembers::tick(const raft::Configuration& configuration) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (calls_.empty()) return;
  for (const MemberInfo& member : configuration.members) calls_.erase(member.address);
  if (context_.platform.loop.now() >= until_) calls_.clear();
  for (auto& [address, link] : calls_) {
    if (link) continue;
    // The hello is the whole message.
    link = services::dial(
        context_.services(), services::consensus_tag, address, {},
        {.up = [](const net::Hello&) {}, .frame = [](net::ReceivedFrame) {}, .down = [](const Error&) {}});
  }
  // If the file stays, the next start only calls again.
  if (calls_.empty()) static_cast<void>(context_.files.remove(former_members_path(context_.options.data_dir)));
}

}  // namespace flotilla::member

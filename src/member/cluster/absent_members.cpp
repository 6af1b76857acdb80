#include "member/cluster/absent_members.hpp"

#include <chrono>
#include <sstream>
#include <string>
#include <utility>

#include "base/log_sink.hpp"
#include "net/wire/address.hpp"
#include "services/consensus.hpp"

namespace flotilla::member {
namespace {

constexpr Duration calling_time = std::chrono::hours(24);

}  // namespace

std::string former_members_path(const std::filesystem::path& data_dir) {
  return data_dir / "former_members";
}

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

AbsentMembers::AbsentMembers(const Context& context, const std::vector<Address>& former_members,
                             const raft::Configuration& configuration)
    : context_(context), until_(context.platform.loop.now() + calling_time), has_file_(!former_members.empty()) {
  if (context.address.empty()) return;
  for (const Address& address : former_members) calls_.try_emplace(address);
  if (configuration.ids() != std::vector{context.identity.node_id} || context.options.cluster.size() == 1) return;
  for (const Address& address : context.options.cluster) calls_.try_emplace(address);
  for (const Address& address : context.options.join) calls_.try_emplace(address);
}

void AbsentMembers::tick(const raft::Configuration& configuration) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (calls_.empty()) return;
  calls_.erase(context_.address);
  for (const MemberInfo& member : configuration.members) calls_.erase(member.address);
  const Duration now = context_.platform.loop.now();
  if (now >= until_) calls_.clear();
  const bool is_due = hurries() && now - hurried_at_ >= former_member_pause;
  if (is_due) hurried_at_ = now;
  for (auto& [address, call] : calls_) {
    // An empty member remembers one call. A member of another cluster may be replaced by an empty one at any moment.
    if (call.link && is_due && (!call.is_answered || call.is_foreign)) call.link->dial_soon();
    if (call.link) continue;
    // The hello is the whole message.
    call.link = services::dial(context_.services(), services::consensus_tag, address, {},
                               {.up = [](const net::Hello&) {},
                                .frame = [](net::ReceivedFrame) {},
                                .down = [this, &address = address](const Error& why) { refused(address, why); }});
  }
  // If the file stays, the next start only calls again.
  if (calls_.empty() && has_file_)
    static_cast<void>(context_.files.remove(former_members_path(context_.options.data_dir)));
}

void AbsentMembers::refused(const Address& address, const Error& why) {
  if (why == Errc::rolled_back) rolled_back_ = why;
  Call& call = calls_.at(address);
  call.is_answered = why == Errc::wrong_cluster;
  // A member without a cluster refuses with the same code.
  call.is_foreign = call.is_answered && why.message().find("another cluster") != std::string::npos;
  if (!call.is_foreign || std::exchange(call.is_logged, true)) return;
  log_line(
      context_.options.log_sink, LogLevel::warning,
      "{} belongs to another cluster than this member. Both have their own data, and two clusters never merge. Choose "
      "one, and start the members of the other with empty directories. Keep their old ones, which have the writes that "
      "they accepted",
      address);
}

Address AbsentMembers::in_another_cluster() const {
  for (const auto& [address, call] : calls_) {
    if (call.is_foreign) return address;
  }
  return {};
}

}  // namespace flotilla::member

#include "member/cluster/second_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <sstream>
#include <string>
#include <utility>

#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "member/driver/context.hpp"
#include "net/wire/address.hpp"
#include "services/consensus.hpp"

namespace flotilla::member {
namespace {

/// Time for the connection and the TLS handshake of a call.
constexpr Duration call_time = std::chrono::milliseconds(200);

/// With several members, this only suffices for a recovered cluster, which calls more often than others.
Duration listening_time(const Context& context) {
  if (!listens_first(context.options)) return {};
  const bool is_alone = context.options.cluster.size() == 1;
  return call_time + (is_alone ? net::redial_pause_max(context.address) : former_member_pause);
}

}  // namespace

std::string expected_path(const std::filesystem::path& data_dir) {
  return data_dir / "expected";
}

bool listens_first(const Options& options) {
  return !options.cluster.empty() && !options.listen.ends_with(":0");
}

Result<Address> read_expected(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto caller = files::read_file(files, expected_path(data_dir));
  if (!caller && caller.error() == Errc::not_found) return Address();
  return caller.map([](const std::string& text) { return printable(text.substr(0, text.find('\n'))); });
}

FormationGuard::FormationGuard(const Context& context, Address expected_by)
    : context_(context), expected_by_(std::move(expected_by)), left_(listening_time(context)) {}

void FormationGuard::tick(const Address& caller, bool holds_entries) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const Options& options = context_.options;
  if (holds_entries) {
    // If the file stays, it does no harm.
    if (!std::exchange(expected_by_, {}).empty())
      static_cast<void>(context_.files.remove(expected_path(options.data_dir)));
    return;
  }
  if (left_ > Duration{}) left_ -= tick_interval(options);
  if (caller.empty() || !expected_by_.empty() || options.cluster.empty()) return;
  // A listed member is asked anyway. It also calls while it tries to form a cluster with this one.
  if (std::find(options.cluster.begin(), options.cluster.end(), caller) != options.cluster.end()) return;
  expected_by_ = caller;
  const auto kept = files::write_file_durably(context_.files, expected_path(options.data_dir), caller + "\n");
  if (kept) return;
  log_line(options.log_sink, LogLevel::warning, "after a restart, this member will not know that {} expects it: {}",
           caller, kept.error().message());
}

std::string FormationGuard::objection() {
  if (expected_by_.empty()) {
    return left_ > Duration{} ? "this member is about to form a new cluster, unless an existing one calls its address"
                              : "";
  }
  std::string why = fmt::format(
      "this member has no data, but the cluster of {0} expects a member at its address. It accepts no commands, "
      "because they would go to a second cluster. If its disk is not mounted, mount it. If its disk is lost, "
      "restart it with --join {0} (Options::join). That needs a cluster that works, so first run `flotilla status -c "
      "{0}`, and follow its advice. If you want a new cluster, stop the old members, remove {1}, and "
      "restart this one",
      expected_by_, expected_path(context_.options.data_dir));
  if (!std::exchange(logged_, true)) log_line(context_.options.log_sink, LogLevel::error, "{}", why);
  return why;
}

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

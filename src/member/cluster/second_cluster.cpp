#include "member/cluster/second_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "member/cluster/absent_members.hpp"
#include "member/driver/core_options.hpp"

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

}  // namespace flotilla::member

#include "member/lone_start.hpp"

#include <chrono>
#include <utility>

#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "member/core_options.hpp"

namespace flotilla::member {
namespace {

/// Time for the connection and the TLS handshake of a call.
constexpr Duration call_time = std::chrono::milliseconds(200);

std::string expected_path(const std::filesystem::path& data_dir) {
  return data_dir / "expected";
}

}  // namespace

bool listens_first(const Options& options) {
  return options.cluster.size() == 1 && !options.listen.ends_with(":0");
}

Result<Address> read_expected(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto caller = files::read_file(files, expected_path(data_dir));
  if (!caller && caller.error() == Errc::not_found) return Address();
  return caller.map([](const std::string& text) { return printable(text.substr(0, text.find('\n'))); });
}

LoneStart::LoneStart(const Context& context, Address expected_by)
    : context_(context),
      is_alone_(context.options.cluster.size() == 1),
      expected_by_(is_alone_ ? std::move(expected_by) : Address()),
      left_(listens_first(context.options) ? net::redial_pause_max(context.address) + call_time : Duration{}) {}

void LoneStart::tick(const Address& caller) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (!is_alone_ || !expected_by_.empty()) return;
  if (left_ > Duration{}) left_ -= tick_interval(context_.options);
  if (caller.empty()) return;
  expected_by_ = caller;
  const LogSink& log_sink = context_.options.log_sink;
  log_line(log_sink, LogLevel::error, "{}", objection());
  const auto kept = files::write_file_durably(context_.files, expected_path(context_.options.data_dir), caller + "\n");
  if (kept) return;
  log_line(log_sink, LogLevel::error, "a restart without --join may form a second cluster: {}", kept.error().message());
}

std::string LoneStart::objection() const {
  if (!expected_by_.empty()) {
    return fmt::format(
        "this member has no data, but the cluster of {0} expects a member at its address. It accepts no commands, "
        "because they would go to a second cluster. If its disk is not mounted, mount it. If its disk is lost, "
        "restart it with --join {0} (Options::join). If you want a new cluster, stop the old members, remove {1}, and "
        "restart this one",
        expected_by_, expected_path(context_.options.data_dir));
  }
  return left_ > Duration{} ? "this member is about to form a new cluster, unless an existing one calls its address"
                            : "";
}

}  // namespace flotilla::member

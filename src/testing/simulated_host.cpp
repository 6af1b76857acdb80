#include "testing/simulated_host.hpp"

#include <cstdint>
#include <memory>
#include <vector>

#include <fmt/format.h>

namespace flotilla::testing {

template <class T, class Begin>
std::optional<Result<T>> SimulatedHost::wait_for(const Begin& begin) {
  const auto result = std::make_shared<std::optional<Result<T>>>();
  begin([result](Result<T> outcome) { *result = std::move(outcome); });
  // Every call ends by its deadline, unless the member does. That destroys the completion.
  cluster_.run_until([&] { return result->has_value() || result.use_count() == 1 || !machine_.running(); },
                     std::chrono::hours(24 * 365));
  return std::move(*result);
}

Error SimulatedHost::not_running() const {
  return {Errc::closed, fmt::format("member {} does not run", member_)};
}

Result<ReadTxn> SimulatedHost::read_local() {
  if (!machine_.running()) return fail(not_running());
  return machine_.member().read();
}

Result<ReadTxn> SimulatedHost::read_after(Index at_least, std::optional<std::chrono::milliseconds> timeout) {
  if (!machine_.running()) return fail(not_running());
  const auto reached =
      wait_for<Index>([&](auto done) { machine_.member().barrier(std::move(done), {.timeout = timeout}, at_least); });
  if (!reached) return fail(not_running());
  return reached->and_then([this](Index) { return read_local(); });
}

Result<Bytes> SimulatedHost::commit(const detail::Commit& call, const CallOptions& options) {
  return command(call.command, std::vector<std::string_view>(call.args.begin(), call.args.end()), options);
}

Result<Bytes> SimulatedHost::command(std::string_view name, std::span<const std::string_view> args,
                                     const CallOptions& options) {
  const auto result =
      wait_for<Bytes>([&](auto done) { cluster_.command(member_, name, args, std::move(done), options); });
  return result.value_or(
      fail(Errc::outcome_unknown,
           fmt::format("member {} ended before the result arrived; the command may still take effect", member_)));
}

void SimulatedHost::back_off(Clock::duration longest) {
  cluster_.run_for(Clock::duration(cluster_.random() % (static_cast<std::uint64_t>(longest.count()) + 1)));
}

}  // namespace flotilla::testing

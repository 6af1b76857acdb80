// Lets a caller outside a simulated cluster wait for a member, by letting the time pass.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "db/queries/transacting.hpp"
#include "flotilla/testing.hpp"
#include "testing/machine.hpp"

namespace flotilla::testing {

class SimulatedHost final : public detail::TransactionHost {
 public:
  /// `program` is copied, because the member may restart with another one.
  SimulatedHost(Cluster& cluster, std::size_t member, Machine& machine, Commands program)
      : cluster_(cluster), member_(member), machine_(machine), program_(std::move(program)) {}

  const detail::Declarations& program() const override { return detail::Declarations::of(program_); }
  const Options& options() const override { return machine_.options(); }
  Result<ReadTxn> read_local() override;
  Result<ReadTxn> read_linearizable(std::chrono::milliseconds timeout) override { return read_after({}, timeout); }
  /// See Member::barrier().
  Result<ReadTxn> read_after(Index at_least, std::optional<std::chrono::milliseconds> timeout);
  Result<Bytes> commit(const detail::Commit& call, const CallOptions& options) override;
  Result<Bytes> command(std::string_view name, std::span<const std::string_view> args, const CallOptions& options);

  bool is_closing() const override { return false; }
  Clock::time_point now() const override { return Clock::time_point(cluster_.now()); }
  void back_off(Clock::duration longest) override;

 private:
  /// Passes a completion to `begin`. Returns its result, or nullopt if the member has ended first.
  template <class T, class Begin>
  std::optional<Result<T>> wait_for(const Begin& begin);
  Error not_running() const;

  Cluster& cluster_;
  const std::size_t member_;
  Machine& machine_;
  const Commands program_;
};

}  // namespace flotilla::testing

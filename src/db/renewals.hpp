// Lets the renewals of leases share log entries, whichever client or protocol they come from.
//
// Each credential has one entry under way, and the calls that arrive meanwhile form the next. A renewal may be repeated without harm, so it
// needs no request id.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "flotilla/db.hpp"
#include "member/apply/calls.hpp"

namespace flotilla::db {

/// Thread: any.
class Renewals {
 public:
  /// Calls the command with this argument.
  using Send = std::function<void(std::string_view ids, const CallOptions& call, Completion done)>;
  explicit Renewals(Send send) : send_(std::move(send)) {}

  /// Returns false, and leaves `done` alone, if the call must go its own way, for example because its arguments are wrong.
  bool take(std::span<const std::string_view> args, member::Done& done, const model::Caller& caller);

 private:
  struct Call {
    std::vector<model::LeaseId> ids;
    member::Done done;
  };
  using Credential = std::tuple<std::string, std::uint64_t, std::uint64_t>;

  void send_next(const Credential& credential, const model::Caller& caller);

  const Send send_;
  std::mutex mutex_;
  std::map<Credential, std::deque<Call>> waiting_;  ///< has a credential while an entry of it is under way
};

}  // namespace flotilla::db

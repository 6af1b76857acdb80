#include "db/renewals.hpp"

#include <memory>
#include <utility>

#include "commands/lease_calls.hpp"
#include "db/tokens/callers.hpp"

namespace flotilla::db {

bool Renewals::take(std::span<const std::string_view> args, member::Done& done, const model::Caller& caller) {
  std::vector<model::LeaseId> ids;
  if (args.size() != 1 || !decode_value(args[0], ids) || ids.size() > renewals_per_call_max) return false;
  const Credential credential(detail::Callers::identity_of(caller));
  {
    const std::lock_guard lock(mutex_);
    const auto [calls, is_first] = waiting_.try_emplace(credential);
    // Beyond this, the member's own limits apply.
    constexpr std::size_t waiting_max = 1024;
    if (calls->second.size() == waiting_max) return false;
    calls->second.push_back({std::move(ids), std::move(done)});
    if (!is_first) return true;
  }
  send_next(credential, caller);
  return true;
}

void Renewals::send_next(const Credential& credential, const model::Caller& caller) {
  const auto calls = std::make_shared<std::vector<Call>>();
  std::vector<model::LeaseId> ids;
  {
    const std::lock_guard lock(mutex_);
    std::deque<Call>& waiting = waiting_.at(credential);
    if (waiting.empty()) return void(waiting_.erase(credential));
    for (; !waiting.empty() && ids.size() + waiting.front().ids.size() <= renewals_per_call_max; waiting.pop_front())
      ids.append_range(calls->emplace_back(std::move(waiting.front())).ids);
  }
  send_(encode_value(ids), {.caller = caller}, [this, calls, credential, caller](const Result<Bytes>& answer) {
    const auto lifetimes = renew_leases_call.result(answer);
    std::size_t at = 0;
    for (Call& call : *calls) {
      call.done(lifetimes.map([&](const std::vector<std::int64_t>& all) {
        const auto own = std::span(all).subspan(at, call.ids.size());
        return encode_value(std::vector(own.begin(), own.end()));
      }));
      at += call.ids.size();
    }
    send_next(credential, caller);
  });
}

}  // namespace flotilla::db

#include "db/queries/repeated_calls.hpp"

#include <utility>

#include "client/until_known.hpp"
#include "db/db_impl.hpp"

namespace flotilla::db {

struct RepeatedCalls::Call {
  Wanted wanted;
  client::Repetition repetition;

  void end(Result<Bytes> last) { std::exchange(wanted.done, nullptr)(repetition.conclude(std::move(last))); }
};

void RepeatedCalls::start(Wanted wanted, CallOptions options, std::chrono::milliseconds patience) {
  if (auto refused = db_.refuse()) return wanted.done(fail(std::move(*refused)));
  const client::RepeatedCall defaults{{}, db_.options().command_timeout, db_.options().request_memory};
  attempt(std::make_shared<Call>(Call{std::move(wanted), {defaults, std::move(options), patience}}));
}

void RepeatedCalls::attempt(const std::shared_ptr<Call>& call) {
  const auto attempted = [this, call](Result<Bytes> result) {
    const auto span = call->repetition.pause_after(result);
    const auto& is_given_up = call->wanted.is_given_up;
    const bool repeats = span && !(is_given_up && is_given_up(call->repetition.may_take_effect()));
    if (!repeats || !pause(call, *span)) call->end(std::move(result));
  };
  const std::vector<std::string_view> args(call->wanted.args.begin(), call->wanted.args.end());
  const CallOptions options = call->repetition.call();  // a copy, because the completion changes them
  db_.command(call->wanted.name, args, member::Done(Completion(attempted)), options);
}

bool RepeatedCalls::pause(const std::shared_ptr<Call>& call, std::chrono::milliseconds span) {
  const std::lock_guard lock(mutex_);
  if (stopped_) return false;
  paused_.insert(call);
  db_.later(span, [this, call] { resume(call); });
  return true;
}

void RepeatedCalls::resume(const std::shared_ptr<Call>& call) {
  std::unique_lock lock(mutex_);
  const bool was_paused = paused_.erase(call) == 1;
  lock.unlock();
  if (was_paused) attempt(call);
}

void RepeatedCalls::stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  const auto paused = std::exchange(paused_, {});
  lock.unlock();
  for (const auto& call : paused) call->end(fail(Errc::shutting_down, "the database was closed"));
}

}  // namespace flotilla::db

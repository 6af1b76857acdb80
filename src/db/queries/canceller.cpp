#include <list>
#include <mutex>
#include <utility>

#include "flotilla/waiting.hpp"

namespace flotilla::model {

struct Canceller::State {
  std::mutex mutex;
  bool is_cancelled = false;
  std::list<std::function<void()>> listeners;
};

Canceller::Canceller() : state_(std::make_shared<State>()) {}

void Canceller::cancel() const {
  std::unique_lock lock(state_->mutex);
  state_->is_cancelled = true;
  const auto listeners = state_->listeners;
  lock.unlock();
  for (const auto& notify : listeners) notify();
}

bool Canceller::is_cancelled() const {
  const std::lock_guard lock(state_->mutex);
  return state_->is_cancelled;
}

std::shared_ptr<void> Canceller::listen(std::function<void()> notify) const {
  std::unique_lock lock(state_->mutex);
  const auto position = state_->listeners.insert(state_->listeners.end(), std::move(notify));
  lock.unlock();
  return {state_.get(), [state = state_, position](State*) {
            const std::lock_guard removing(state->mutex);
            state->listeners.erase(position);
          }};
}

}  // namespace flotilla::model

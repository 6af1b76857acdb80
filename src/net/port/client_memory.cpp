#include "net/port/client_memory.hpp"

#include <algorithm>
#include <utility>

namespace flotilla::detail {

/// The allocator can need three times the memory that clients hold. So strangers get only a part, and cannot exhaust the memory
/// of a member that has room for its limit.
bool ClientMemory::is_exceeded() const {
  constexpr std::size_t stranger_bytes_min = 16u << 20;
  return bytes_ > bytes_max || stranger_bytes_ > std::max(bytes_max / 4, stranger_bytes_min);
}

void ClientMemory::warn(const LogSink& sink) try {
  std::unique_lock lock(mutex_);
  const auto end =
      expulsions_.next(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
  lock.unlock();
  if (!end) return;
  log_line(sink, LogLevel::warning,
           "disconnected a client, because clients hold too much memory. See Options::client_memory_bytes_max{}", *end);
} catch (const std::bad_alloc&) {  // the line is not worth stopping the member
}

MemoryAccount::MemoryAccount(std::shared_ptr<ClientMemory> all, std::function<void()> expel)
    : all_(std::move(all)), expel_(std::move(expel)) {
  const std::lock_guard lock(all_->mutex_);
  all_->accounts_.insert(this);
}

MemoryAccount::~MemoryAccount() {
  const std::lock_guard lock(all_->mutex_);
  all_->accounts_.erase(this);
}

void MemoryAccount::add(std::size_t bytes) {
  std::unique_lock lock(all_->mutex_);
  bytes_ += bytes;
  sum() += bytes;
  if (counts_as_stranger()) all_->stranger_bytes_ += bytes;
  while (!expelled_ && all_->is_exceeded()) {
    MemoryAccount& account = next_to_expel();
    all_->accounts_.erase(&account);
    all_->bytes_ -= account.bytes_;
    if (account.stranger_) all_->stranger_bytes_ -= account.bytes_;
    all_->leaving_bytes_ += account.bytes_;
    account.expelled_ = true;
    const auto expel = std::move(account.expel_);
    lock.unlock();
    expel();
    lock.lock();
  }
}

void MemoryAccount::remove(std::size_t bytes) {
  const std::lock_guard lock(all_->mutex_);
  bytes_ -= bytes;
  sum() -= bytes;
  if (counts_as_stranger()) all_->stranger_bytes_ -= bytes;
}

void MemoryAccount::set_stranger(bool stranger) {
  const std::lock_guard lock(all_->mutex_);
  if (counts_as_stranger()) all_->stranger_bytes_ -= bytes_;
  stranger_ = stranger;
  if (counts_as_stranger()) all_->stranger_bytes_ += bytes_;
}

/// Strangers go first, and then the clients that hold the most.
MemoryAccount& MemoryAccount::next_to_expel() {
  // Another client frees its memory only when its thread gets to it, and hundreds of large requests may come before that.
  // This client can free its memory at once.
  constexpr std::size_t small_bytes = 64u << 10;
  const bool is_urgent = all_->leaving_bytes_ > all_->bytes_max / 8 && bytes_ > small_bytes;
  if (is_urgent && stranger_) return *this;
  const auto rank = [](const MemoryAccount* one) { return std::pair(one->stranger_ && one->bytes_ > 0, one->bytes_); };
  MemoryAccount& worst =
      **std::max_element(all_->accounts_.begin(), all_->accounts_.end(),
                         [&](const auto* one, const auto* other) { return rank(one) < rank(other); });
  return is_urgent && !worst.stranger_ ? *this : worst;
}

}  // namespace flotilla::detail

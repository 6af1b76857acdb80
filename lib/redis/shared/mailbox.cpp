#include "redis/shared/mailbox.hpp"

#include <numeric>
#include <utility>

namespace flotilla::redis {

Mailbox::Mailbox(const Stream& stream, std::function<void()> bell) : memory_(stream), bell_(std::move(bell)) {}

void Mailbox::count_locked() {
  const std::size_t bytes = bell_ ? std::accumulate(parts_.begin(), parts_.end(), std::size_t{0}) : 0;
  held_.store(bytes, std::memory_order_relaxed);
  memory_.set(bytes);
}

void Mailbox::hold(Held kind, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  part(kind) = bytes;
  count_locked();
}

void Mailbox::hold_more(Held kind, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  part(kind) += bytes;
  count_locked();
}

void Mailbox::hold_less(Held kind, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  part(kind) -= bytes;
  count_locked();
}

bool Mailbox::post(Letter letter) {
  constexpr std::size_t bytes_max = std::size_t{32} << 20;
  const std::lock_guard lock(mutex_);
  if (part(Held::letters) > bytes_max || memory_.is_expelled()) expel_locked();
  if (!bell_ || sealed_) return false;
  part(Held::letters) += sizeof(letter) + letter.reply->size();
  letters_.push_back(std::move(letter));
  if (letters_.size() == 1) bell_();
  count_locked();
  if (memory_.is_expelled()) expel_locked();  // now, because hundreds of other clients may get this letter too
  return true;
}

std::vector<Letter> Mailbox::take() {
  const std::lock_guard lock(mutex_);
  if (memory_.is_expelled()) expel_locked();
  part(Held::letters) = 0;
  count_locked();
  return std::exchange(letters_, {});
}

void Mailbox::ring() {
  const std::lock_guard lock(mutex_);
  if (bell_) bell_();
}

void Mailbox::expel() {
  const std::lock_guard lock(mutex_);
  expel_locked();
}

void Mailbox::expel_locked() {
  expelled_ = true;
  if (bell_) std::exchange(bell_, nullptr)();
  letters_.clear();
  count_locked();
}

bool Mailbox::is_expelled() const {
  const std::lock_guard lock(mutex_);
  return expelled_ || memory_.is_expelled();
}

void Mailbox::seal() {
  const std::lock_guard lock(mutex_);
  sealed_ = true;
}

void Mailbox::close() {
  const std::lock_guard lock(mutex_);
  bell_ = nullptr;
  count_locked();
}

}  // namespace flotilla::redis

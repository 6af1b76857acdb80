#include "redis/mailbox.hpp"

#include <utility>

namespace flotilla::redis {

bool Mailbox::post(Letter letter) {
  constexpr std::size_t bytes_max = std::size_t{32} << 20;
  const std::lock_guard lock(mutex_);
  if (bytes_ > bytes_max) expel_locked();
  if (!bell_) return false;
  bytes_ += sizeof(letter) + letter.reply.size();
  letters_.push_back(std::move(letter));
  if (letters_.size() == 1) bell_();
  return true;
}

std::vector<Letter> Mailbox::take() {
  const std::lock_guard lock(mutex_);
  bytes_ = 0;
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
}

bool Mailbox::is_expelled() const {
  const std::lock_guard lock(mutex_);
  return expelled_;
}

void Mailbox::close() {
  const std::lock_guard lock(mutex_);
  bell_ = nullptr;
}

}  // namespace flotilla::redis

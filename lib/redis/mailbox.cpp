#include "redis/mailbox.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace flotilla::redis {

void ClientMemory::trim() {
  if (bytes_ <= bytes_max) return;
  const auto has_less = [](const Mailbox* one, const Mailbox* other) { return one->held() < other->held(); };
  const std::lock_guard lock(mutex_);
  while (bytes_ > bytes_max && !mailboxes_.empty()) {
    Mailbox& largest = **std::max_element(mailboxes_.begin(), mailboxes_.end(), has_less);
    if (largest.held() == 0) return;
    largest.expel();
  }
}

Mailbox::Mailbox(ClientMemory& memory, std::function<void()> bell) : memory_(memory), bell_(std::move(bell)) {
  const std::lock_guard lock(memory_.mutex_);
  memory_.mailboxes_.insert(this);
}

/// A client that is being disconnected no longer counts.
void Mailbox::count_locked() {
  constexpr std::size_t unit = 4096;  // small requests do not touch the sum that all threads share
  const std::size_t now = bell_ ? std::accumulate(parts_.begin(), parts_.end(), std::size_t{0}) / unit * unit : 0;
  if (now == held_) return;
  memory_.bytes_ += now - held_;
  held_ = now;
}

void Mailbox::count_and_trim(std::unique_lock<std::mutex>& lock) {
  count_locked();
  lock.unlock();
  memory_.trim();
}

void Mailbox::hold(Held kind, std::size_t bytes) {
  std::unique_lock lock(mutex_);
  part(kind) = bytes;
  count_and_trim(lock);
}

void Mailbox::hold_more(Held kind, std::size_t bytes) {
  std::unique_lock lock(mutex_);
  part(kind) += bytes;
  count_and_trim(lock);
}

void Mailbox::hold_less(Held kind, std::size_t bytes) {
  std::unique_lock lock(mutex_);
  part(kind) -= bytes;
  count_and_trim(lock);
}

bool Mailbox::post(Letter letter) {
  constexpr std::size_t bytes_max = std::size_t{32} << 20;
  std::unique_lock lock(mutex_);
  if (part(Held::letters) > bytes_max) expel_locked();
  if (!bell_ || sealed_) return false;
  part(Held::letters) += sizeof(letter) + letter.reply.size();
  letters_.push_back(std::move(letter));
  if (letters_.size() == 1) bell_();
  count_and_trim(lock);
  return true;
}

std::vector<Letter> Mailbox::take() {
  const std::lock_guard lock(mutex_);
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
  return expelled_;
}

void Mailbox::seal() {
  const std::lock_guard lock(mutex_);
  sealed_ = true;
}

void Mailbox::close() {
  const std::lock_guard all(memory_.mutex_);
  memory_.mailboxes_.erase(this);
  const std::lock_guard lock(mutex_);
  bell_ = nullptr;
  count_locked();
}

}  // namespace flotilla::redis

#include "redis/mailbox.hpp"

#include <algorithm>
#include <utility>

namespace flotilla::redis {

void Backlog::trim() {
  if (bytes_ <= bytes_max) return;
  const auto has_less = [](const Mailbox* one, const Mailbox* other) { return one->unread() < other->unread(); };
  const std::lock_guard lock(mutex_);
  while (bytes_ > bytes_max && !mailboxes_.empty()) {
    Mailbox& farthest = **std::max_element(mailboxes_.begin(), mailboxes_.end(), has_less);
    if (farthest.unread() == 0) return;
    farthest.expel();
  }
}

Mailbox::Mailbox(Backlog& backlog, std::function<void()> bell) : backlog_(backlog), bell_(std::move(bell)) {
  const std::lock_guard lock(backlog_.mutex_);
  backlog_.mailboxes_.insert(this);
}

/// A client that is being disconnected no longer counts.
void Mailbox::count_locked() {
  const std::size_t now = bell_ ? bytes_ + unsent_ : 0;
  if (now == unread_) return;
  backlog_.bytes_ += now - unread_;
  unread_ = now;
}

void Mailbox::set_unsent(std::size_t bytes) {
  std::unique_lock lock(mutex_);
  unsent_ = bytes;
  count_locked();
  lock.unlock();
  backlog_.trim();
}

bool Mailbox::post(Letter letter) {
  constexpr std::size_t bytes_max = std::size_t{32} << 20;
  std::unique_lock lock(mutex_);
  if (bytes_ > bytes_max) expel_locked();
  if (!bell_ || sealed_) return false;
  bytes_ += sizeof(letter) + letter.reply.size();
  letters_.push_back(std::move(letter));
  if (letters_.size() == 1) bell_();
  count_locked();
  lock.unlock();
  backlog_.trim();
  return true;
}

std::vector<Letter> Mailbox::take() {
  const std::lock_guard lock(mutex_);
  bytes_ = 0;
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
  const std::lock_guard all(backlog_.mutex_);
  backlog_.mailboxes_.erase(this);
  const std::lock_guard lock(mutex_);
  bell_ = nullptr;
  count_locked();
}

}  // namespace flotilla::redis

#include "state/txn/databases.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"

namespace flotilla::state {

void Databases::use(std::shared_ptr<Database> database) {
  FLOTILLA_ASSERT(database != nullptr);
  FLOTILLA_ASSERT(database != current_);
  {
    const std::lock_guard lock(mutex_);
    if (current_) replaced_.push_back(current_);
    current_.swap(database);
  }
  fenced_ = Errc();
  lend(current_);
  // `database` is now the previous one, and may close here. That can take a while, so no lock is held.
}

void Databases::close() {
  fenced_ = Errc();
  lend(nullptr);
  std::shared_ptr<Database> last;  // closes after the lock is released
  const std::lock_guard lock(mutex_);
  last.swap(current_);
}

void Databases::fence(Errc why) {
  fenced_ = why;
  lend(nullptr, why);
}

/// Replaces the database for all threads at once. So once a thread has read from the new database, no other thread
/// reads from the old one.
void Databases::lend(const std::shared_ptr<Database>& database, Errc why_not) {
  // Each stripe gets its own reference count, because every read transaction changes it twice.
  struct alignas(stripe_alignment) Share {
    std::shared_ptr<Database> database;
  };
  std::array<std::shared_ptr<Database>, stripe_count> shares;
  if (database != nullptr) {
    for (auto& share : shares) share = {std::make_shared<Share>(Share{database}), database.get()};
  }
  std::array<std::unique_lock<std::mutex>, stripe_count> locks;
  for (std::size_t i = 0; i < stripe_count; ++i) locks[i] = std::unique_lock(lent_[i].mutex);
  for (std::size_t i = 0; i < stripe_count; ++i) {
    lent_[i].database.swap(shares[i]);
    lent_[i].why_not = why_not;
  }
}

std::shared_ptr<Database> Databases::get() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

Result<ReadTxn> Databases::read() const {
  std::shared_ptr<Database> database;
  Errc why_not{};
  const Lent& mine = lent_[stripe_of_this_thread()];
  {
    const std::lock_guard lock(mine.mutex);
    database = mine.database;
    why_not = mine.why_not;
    if (database != nullptr) ++mine.reads;
  }
  if (database == nullptr && why_not != Errc::closed) {
    return fail(why_not,
                fmt::format("{}, so it cannot be read. The member asks the others for a copy. Read there, or "
                            "try again later. If this lasts, see `flotilla status`",
                            why_not == Errc::diverged ? "the data of this member is wrong"
                                                      : "the data of this member is old, because its program lacks a "
                                                        "command of the log"));
  }
  if (database == nullptr) return fail(Errc::closed, "the database was closed; open it again to read from it");
  auto txn = Database::begin_read(std::move(database));
  if (!txn) {
    const std::lock_guard lock(mine.mutex);
    --mine.reads;
    return fail(txn.error());
  }
  return ReadTxn(std::move(*txn));
}

std::vector<std::shared_ptr<Database>> Databases::all() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::shared_ptr<Database>> databases{current_};
  std::erase_if(replaced_, [](const auto& replaced) { return replaced.expired(); });
  for (const auto& replaced : replaced_) {
    if (auto database = replaced.lock()) databases.push_back(std::move(database));
  }
  return databases;
}

std::uint64_t Databases::reads() const {
  std::uint64_t reads = 0;
  for (const Lent& one : lent_) {
    const std::lock_guard lock(one.mutex);
    reads += one.reads;
  }
  return reads;
}

unsigned Databases::readers() const {
  unsigned readers = 0;
  for (const auto& database : all()) readers += database->readers();
  return readers;
}

std::chrono::milliseconds Databases::oldest_reader_age() const {
  std::chrono::milliseconds age{0};
  for (const auto& database : all()) age = std::max(age, database->oldest_reader_age());
  return age;
}

std::uint64_t Databases::pinned_bytes() const {
  const auto databases = all();
  std::uint64_t bytes = databases.front()->pinned_bytes();
  for (std::size_t i = 1; i < databases.size(); ++i) bytes += databases[i]->environment().used_bytes();
  return bytes;
}

}  // namespace flotilla::state

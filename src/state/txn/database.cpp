#include "state/txn/database.hpp"

#include <algorithm>
#include <ctime>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/space.hpp"

namespace flotilla::detail {

void release(ReadTxnState* state) noexcept {
  if (state->leave()) state::Database::end_read(ReadTxnState::Owner(state));
}

}  // namespace flotilla::detail

namespace flotilla::state {
namespace {

static_assert(idle_readers_max % stripe_count == 0);

/// Time of the steady clock, at most a few milliseconds old. Every read transaction needs it, so it must be cheap.
std::chrono::steady_clock::time_point just_now() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return std::chrono::steady_clock::time_point(std::chrono::seconds(now.tv_sec) +
                                               std::chrono::nanoseconds(now.tv_nsec));
}

/// Has counted one more read transaction. Takes that back unless keep() is called.
class Place {
 public:
  explicit Place(std::atomic<unsigned>& counter) : open_(&counter) {}
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;
  ~Place() {
    if (open_ != nullptr) open_->fetch_sub(1, std::memory_order_relaxed);
  }
  void keep() noexcept { open_ = nullptr; }

 private:
  std::atomic<unsigned>* open_;
};

}  // namespace

Database::Database(std::shared_ptr<Environment> environment, unsigned readers_max)
    : environment_(std::move(environment)),
      readers_max_(readers_max),
      freed_(environment_->handle()),
      direct_(std::make_unique<DirectTxn>(environment_->handle(), environment_->reserved())) {
  for (Stripe& stripe : stripes_) stripe.idle.reserve(idle_readers_max / stripe_count);
}

Database::~Database() {
  // In a forked child, the transactions belong to the parent, and only their memory is freed.
  if (environment_->forked()) {
    abandon<BatchTxn>(std::move(direct_));
    abandon<BatchTxn>(std::move(buffered_));
    abandon<buffer::WriteBuffer>(std::move(buffer_));
    return;
  }
  // No reader is open, because each keeps this database alive.
  for (const Stripe& stripe : stripes_) {
    for (const auto& reader : stripe.idle) mdb_txn_abort(reader->txn_);
  }
}

void Database::set_buffer(buffer::Limits limits, const LogSink& log_sink) {
  const Environment& env = *environment_;
  buffer::release_leftover_room(env.handle());
  if (limits.bytes == 0) return;
  limits.file_bytes_max = std::min(limits.file_bytes_max, env.map_bytes());
  const auto contents_bytes = [&env] { return env.live_bytes(); };
  buffer_ = std::make_unique<buffer::WriteBuffer>(
      buffer::Backing{env.handle(), env.reserved(), env.map(), env.page_bytes(), env.page_searches(), env.files(),
                      env.directory(), contents_bytes, log_sink},
      limits);
  buffered_ = std::make_unique<buffer::BufferedTxn>(*buffer_, *direct_);
}

Error Database::write_error(int code, std::string_view doing) const {
  return cause_of_write_error(lmdb::error_of(code, doing), environment_->handle(), environment_->directory(),
                              environment_->files());
}

Result<void> Database::flush() {
  if (!buffer_) return {};
  release_idle_readers();
  if (const int code = buffer_->flush(); code != 0) return fail(write_error(code, "store the write buffer"));
  release_idle_readers();
  return {};
}

Result<BatchTxn::Open> Database::begin_batch(std::uint64_t time, bool is_ahead) {
  BatchTxn::Open txn(buffered_ ? static_cast<BatchTxn*>(buffered_.get()) : direct_.get());
  const int code = buffered_ ? buffered_->begin(time, is_ahead) : direct_->begin();
  if (must_wait()) return BatchTxn::Open();
  if (code != 0) return fail(write_error(code, "begin a write transaction"));
  return txn;
}

void Database::drop(buffer::PendingWrites& writes) {
  ++drops_;
  buffered_->drop(writes);
}

Result<lmdb::Txn> Database::read_applied(buffer::MergedPairs& pairs, bool with_pending) const {
  if (buffer_) buffer_->refresh(pairs.view());
  with_pending ? pairs.view().see_pending() : pairs.view().see_published();
  auto txn = lmdb::Txn::begin_read(environment_->handle());
  if (txn) pairs.stored().begin(txn->get(), environment_->map());
  return txn;
}

Result<void> Database::see_newest(detail::ReadTxnState& reader, Stripe& stripe, std::unique_lock<std::mutex>& lock) {
  buffer::View& view = reader.merged_.view();
  do {
    if (buffer_) buffer_->refresh(view);
    // An idle transaction that is still the newest one is used as it is. It has already looked up its tables.
    const bool is_newest = std::exchange(reader.kept_open_, false) && reader.txn_id() == environment_->newest_txn_id();
    while (!is_newest) {
      if (auto started = start(reader); !started) return started;
      reader.merged_.stored().begin(reader.txn_, environment_->map());
      if (stripe.announced == 0 || reader.txn_id() < stripe.announced) break;
      mdb_txn_reset(reader.txn_);
      stripe.published.wait(lock, [&stripe] { return stripe.announced == 0; });
    }
    view.see_published();
  } while (buffer_ && !buffer_->is_current(view));
  return {};
}

Result<void> Database::start(detail::ReadTxnState& reader) {
  if (reader.txn_ != nullptr) {
    mdb_txn_reset(reader.txn_);
    const int code = mdb_txn_renew(reader.txn_);
    if (code == 0) return {};
    mdb_txn_abort(std::exchange(reader.txn_, nullptr));
    return fail(lmdb::error_of(code, "renew a read transaction"));
  }
  if (const int code = lmdb::begin_reader(environment_->handle(), &reader.txn_); code != 0) {
    return fail(lmdb::error_of(code, "begin a read transaction"));
  }
  return {};
}

Result<detail::ReadTxnStateOwner> Database::begin_read(std::shared_ptr<Database> database) {
  FLOTILLA_ASSERT(database != nullptr);
  // Before the lock is taken: in a forked child, a thread that only the parent has may hold it forever.
  if (database->environment_->forked()) return fail(Error(Errc::forked));
  // A reader that is refused is never counted. Otherwise many readers that try again could keep each other out.
  unsigned count = database->open_.load(std::memory_order_relaxed);
  do {
    if (count >= database->readers_max_) {
      return fail(Errc::too_many_readers,
                  fmt::format("{} read transactions are open, which is the limit (Options::readers_max). End some of "
                              "them, then try again",
                              count));
    }
  } while (
      !database->open_.compare_exchange_weak(count, count + 1, std::memory_order_acquire, std::memory_order_relaxed));
  Place place(database->open_);
  const std::size_t at = stripe_of_this_thread();
  Stripe& stripe = database->stripes_[at];
  detail::ReadTxnState::Owner reader;
  std::shared_ptr<const Catalog> before;  // destroyed after the lock is released, because it may be large
  {
    std::unique_lock lock(stripe.mutex);
    if (stripe.idle.empty()) {
      reader = detail::ReadTxnState::make();
      reader->stripe_ = at;
    } else {
      reader = std::move(stripe.idle.back());
      stripe.idle.pop_back();
    }
    if (auto started = database->see_newest(*reader, stripe, lock); !started) return fail(started.error());
    reader->begun_ = just_now();
    stripe.link(reader.get());
    if (reader->catalog_ != stripe.catalog) {
      before = stripe.catalog;
      reader->catalog_.swap(before);
    }
  }
  FLOTILLA_ASSERT(reader->database_ == nullptr);
  place.keep();
  reader->begin(std::move(database));
  return detail::ReadTxnStateOwner(reader.release());
}

void Database::end_read(detail::ReadTxnState::Owner reader) noexcept {
  reader->end();
  // If this was the last reader of a replaced database, the database closes at the end of this function.
  const std::shared_ptr<Database> database = std::move(reader->database_);
  FLOTILLA_ASSERT(database != nullptr);
  reader->detach_cursors();                      // LMDB requires this before the transaction ends
  if (database->environment_->forked()) return;  // the slot and the lock belong to the parent
  Stripe& stripe = database->stripes_[reader->stripe_];
  {
    const std::lock_guard lock(stripe.mutex);
    stripe.unlink(reader.get());
    if (stripe.idle.size() < idle_readers_max / stripe_count) {
      reader->kept_open_ = !reader->fault();
      if (!reader->kept_open_) mdb_txn_reset(reader->txn_);
      stripe.idle.push_back(std::move(reader));
    }
  }
  if (reader != nullptr) mdb_txn_abort(reader->txn_);
  // Last, so that the reader that takes this place finds a free slot.
  [[maybe_unused]] const unsigned count = database->open_.fetch_sub(1, std::memory_order_release);
  FLOTILLA_ASSERT(count > 0);
}

void Database::release_idle_readers() {
  const std::size_t newest = environment_->newest_txn_id();
  for (Stripe& stripe : stripes_) {
    // The writer does not wait for a reader that lost its processor. The next call gets this stripe.
    const std::unique_lock lock(stripe.mutex, std::try_to_lock);
    if (!lock) continue;
    for (const auto& reader : stripe.idle) {
      if (buffer_ && !buffer_->is_current(reader->merged_.view())) reader->merged_.view() = {};
      if (!reader->kept_open_ || mdb_txn_id(reader->txn_) == newest) continue;
      reader->kept_open_ = false;
      mdb_txn_reset(reader->txn_);
    }
  }
}

void Database::Stripe::link(detail::ReadTxnState* reader) noexcept {
  reader->older_ = newest;
  reader->newer_ = nullptr;
  (newest != nullptr ? newest->newer_ : oldest) = reader;
  newest = reader;
}

void Database::Stripe::unlink(detail::ReadTxnState* reader) noexcept {
  (reader->older_ != nullptr ? reader->older_->newer_ : oldest) = reader->newer_;
  (reader->newer_ != nullptr ? reader->newer_->older_ : newest) = reader->older_;
}

unsigned Database::readers() const {
  return open_.load(std::memory_order_relaxed);
}

std::chrono::milliseconds Database::oldest_reader_age() const {
  auto oldest = std::chrono::steady_clock::now();
  const auto now = oldest;
  for (const Stripe& stripe : stripes_) {
    const std::lock_guard lock(stripe.mutex);
    if (stripe.oldest != nullptr) oldest = std::min(oldest, stripe.oldest->begun_);
  }
  return std::chrono::duration_cast<std::chrono::milliseconds>(now - oldest);
}

std::uint64_t Database::pinned_bytes() const {
  std::optional<std::size_t> oldest;
  for (const Stripe& stripe : stripes_) {
    const std::lock_guard lock(stripe.mutex);
    if (stripe.oldest == nullptr) continue;
    const std::size_t txn_id = mdb_txn_id(stripe.oldest->txn_);
    oldest = std::min(oldest.value_or(txn_id), txn_id);
  }
  return oldest ? freed_.bytes_since(*oldest) : 0;
}

void Database::announce(std::size_t txn_id) {
  FLOTILLA_ASSERT(txn_id > 0);
  for (Stripe& stripe : stripes_) {
    const std::lock_guard lock(stripe.mutex);
    FLOTILLA_ASSERT(stripe.announced == 0);
    stripe.announced = txn_id;
  }
}

void Database::publish(std::shared_ptr<const Catalog> catalog) {
  FLOTILLA_ASSERT(catalog != nullptr);
  std::shared_ptr<const Catalog> before;  // destroyed while no lock is held
  for (Stripe& stripe : stripes_) {
    {
      const std::lock_guard lock(stripe.mutex);
      FLOTILLA_ASSERT(catalog->size() >= stripe.catalog->size());
      before = std::exchange(stripe.catalog, catalog);
      stripe.announced = 0;
    }
    stripe.published.notify_all();
  }
}

void Database::withdraw() {
  for (Stripe& stripe : stripes_) {
    {
      const std::lock_guard lock(stripe.mutex);
      stripe.announced = 0;
    }
    stripe.published.notify_all();
  }
}

std::shared_ptr<const Catalog> Database::catalog() const {
  const Stripe& any = stripes_.front();
  const std::lock_guard lock(any.mutex);
  return any.catalog;
}

}  // namespace flotilla::state

// Runs batches ahead in a store, and publishes, drops or redoes them at random. A twin without a write buffer gets only the
// published ones. Meanwhile, one thread flushes and another reads.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "base/random.hpp"
#include "state/store.hpp"
#include "state/values/payload.hpp"
#include "support/temp_dir.hpp"

namespace pending_test {
namespace {

using namespace flotilla;
using namespace flotilla::state;

/// Does what its argument, a seed, says, and returns what it has read.
Result<Bytes> work(WriteTxn& txn, const Args& args) {
  Random random(std::stoull(std::string(args[0])));
  WriteTable rows = txn.table("rows");
  WriteTable queue = txn.table("queue");
  const std::string key = fmt::format("{:03}", random.below(500));
  const std::string stamp = fmt::format("{} {}", txn.index().value, args[0]);
  Bytes seen(rows.get(key).value_or(""));
  switch (random.below(12)) {
    case 0: rows.remove(key); break;
    case 1: txn.duplicates_table("tags").put(key.substr(2), std::to_string(random.below(20))); break;
    case 2: txn.duplicates_table("tags").remove(key.substr(2)); break;
    case 3: return fmt::format("{} {}", rows.size(), queue.size());
    case 4: rows.put(key, stamp); return fail(Errc::not_found, "refused after a write");
    case 5:
      for (unsigned i = 0; i < 24; ++i) queue.put(fmt::format("{:08} {:02}", txn.index().value, i), stamp);
      break;
    case 6:  // leaves a range of tombstones
      for (std::uint64_t count = random.below(52); count > 0 && !queue.empty(); --count)
        queue.remove(seen = Bytes((*queue.all().begin()).first));
      break;
    case 7: txn.schedule(txn.time() + std::chrono::seconds(1 + random.below(1000)), "work", {args[0]}); break;
    case 8:  // a new table needs LMDB itself, so its batch is a trial
      if (random.below(50) == 0) txn.table("table " + key.substr(2)).put(key, stamp);
      break;
    default: rows.put(key, stamp);
  }
  return seen;
}

class Twins {
 public:
  Twins(std::uint64_t seed, std::size_t buffer_bytes)
      : random_(seed), ahead_(open("ahead", buffer_bytes)), twin_(open("twin", 0)) {
    ahead_->keep_redo_log(std::make_shared<RedoLog>(files::posix_file_system(), directory_ / "redo"));
    const SessionPayload session{NodeId{1}, 1, session_id, {"work"}};
    add(raft::EntryType::session, SharedBytes(encode_session(session)));
    confirm(1);
  }

  void step() {
    const std::uint64_t choice = random_.below(20);
    if (choice == 0) return replace_entries();
    if (choice == 1) return ahead_->disk().seal_buffer();
    if (choice == 2) return drop();
    if (choice < 10 && !log_.empty()) return confirm(1 + random_.below(log_.size()));
    for (std::uint64_t count = 1 + random_.below(20); count > 0; --count) add_call();
    if (ahead_->machine().has_trial()) return;
    const auto outcomes = ahead_->run_ahead(log_);
    REQUIRE(outcomes);
    for (const state::Outcome& outcome : *outcomes)
      results_.try_emplace(outcome.index, outcome.result.value_or("failed"));
  }
  /// Whether a read shows a state that the twin has had. Thread: any.
  bool reads_published_state() {
    const ReadTxn txn = ahead_->read().value();
    const std::uint64_t content = Store::content_hash(txn).value();
    const std::lock_guard lock(mutex_);
    return contents_.contains(txn.digest()) && contents_.at(txn.digest()) == content;
  }
  Store& store() { return *ahead_; }
  unsigned dropped_batches() const { return drops_; }
  unsigned published_batches() const { return publications_; }

 private:
  static constexpr std::uint64_t session_id = 7;

  std::unique_ptr<Store> open(const char* name, std::size_t buffer_bytes) {
    StoreOptions options;
    options.directory = directory_ / name;
    options.map_size = std::size_t{1} << 30;
    options.sync = false;
    options.buffer.bytes = buffer_bytes;
    return Store::open(options, Commands().add("work", work)).value();
  }
  void add(raft::EntryType type, SharedBytes payload) {
    const Index index = twin_->applied_index() + (log_.size() + 1);
    raft::seal(log_.emplace_back(raft::Entry{
        .term = term_, .index = index, .type = type, .time = 1'000'000 + index.value, .payload = std::move(payload)}));
  }
  void add_call() {
    if (!resent_.empty()) {
      add(raft::EntryType::command, resent_.front());
      return resent_.pop_front();
    }
    const bool is_named = random_.below(2) == 0;
    const std::string seed = std::to_string(random_.below(is_named ? 1000 : 1'000'000));
    const std::string_view argument = seed;
    const RequestName request{.id = is_named ? argument : "", .memory = is_named ? 1'000'000'000U : 0U};
    ++sequence_;
    add(raft::EntryType::command,
        encode_command({session_id, sequence_}, sequence_ - std::min<std::uint64_t>(sequence_, 300), "work",
                       std::span(&argument, 1), request));
  }
  void drop() {
    drops_ += ahead_->machine().has_pending() ? 1U : 0U;
    REQUIRE(ahead_->drop_pending());
  }
  /// A new leader replaces the last entries, and their callers send them again.
  void replace_entries() {
    drop();
    const std::size_t kept = twin_->applied_index() ? random_.below(log_.size() + 1) : log_.size();
    for (; log_.size() > kept; log_.pop_back()) resent_.push_front(log_.back().payload);
    const Index first = twin_->applied_index() + (kept + 1);
    ahead_->machine().forget_from(first);
    results_.erase(results_.lower_bound(first), results_.end());
    term_ = Term{term_.value + 1};
  }
  void confirm(std::size_t count) {
    for (const raft::Entry& entry : std::span(log_).first(count)) {
      const Bytes result = twin_->apply({&entry, 1}).value().at(0).result.value_or("failed");
      CHECK(results_.try_emplace(entry.index, result).first->second == result);
      const ReadTxn txn = twin_->read().value();
      const std::lock_guard lock(mutex_);
      contents_[txn.digest()] = Store::content_hash(txn).value();
    }
    const Index before = ahead_->applied_index();
    REQUIRE(ahead_->publish(twin_->applied_index(), [](const Applied&) { return Result<void>(); }));
    publications_ += ahead_->applied_index() > before ? 1U : 0U;
    if (ahead_->applied_index() < twin_->applied_index()) drop();
    while (ahead_->applied_index() < twin_->applied_index()) REQUIRE(ahead_->apply(std::span(log_).first(count)));
    REQUIRE(ahead_->applied().digest == twin_->applied().digest);
    REQUIRE(ahead_->machine().next_timer() == twin_->machine().next_timer());
    REQUIRE(reads_published_state());
    log_.erase(log_.begin(), log_.begin() + static_cast<std::ptrdiff_t>(count));
  }

  test::TempDir directory_;
  Random random_;
  std::unique_ptr<Store> ahead_;
  std::unique_ptr<Store> twin_;
  Term term_{1};
  std::uint64_t sequence_ = 0;
  std::vector<raft::Entry> log_;  ///< what is not published
  std::deque<SharedBytes> resent_;
  std::map<Index, Bytes> results_;  ///< of the first run of each entry
  std::mutex mutex_;
  std::map<std::uint64_t, std::uint64_t> contents_;  ///< the twin's, by digest; guarded by mutex_
  unsigned drops_ = 0;
  unsigned publications_ = 0;
};

}  // namespace

TEST_CASE("readers, flushes and backups see only published batches, whatever is dropped and redone") {
  for (const std::size_t buffer_bytes : {std::size_t{4} << 20, std::size_t{64} << 10, std::size_t{0}}) {
    CAPTURE(buffer_bytes);
    Twins twins(buffer_bytes + 1, buffer_bytes);
    std::atomic<bool> is_right = true;
    {
      const auto repeating = [&is_right](auto act) {
        return std::jthread([&is_right, act](const std::stop_token& stop) {
          for (; !stop.stop_requested() && is_right; std::this_thread::sleep_for(std::chrono::milliseconds(2))) {
            if (!act()) is_right = false;
          }
        });
      };
      const std::jthread flusher = repeating([&] { return twins.store().disk().flush().has_value(); });
      const std::jthread reader = repeating([&] { return twins.reads_published_state(); });
      for (int step = 0; step < 400; ++step) twins.step();
    }
    CHECK(is_right);
    if (buffer_bytes > 1U << 20) CHECK((twins.dropped_batches() > 10 && twins.published_batches() > 10));
    const test::TempDir copies;
    CHECK(twins.store().disk().backup(copies / "backup", {}, 0));  // this verifies the checksums of all tables
  }
}

}  // namespace pending_test

// The worker of rows.py for RocksDB, with Bloom filters and no compression. All writes in flight are one batch with a synced log.
// Without keys, it keeps the ledger.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "transfers.hpp"
#include "worker.hpp"

namespace flotilla::bench {
namespace {

class Rocks {
 public:
  explicit Rocks(const Setup& setup) : keys_(setup.keys) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.compression = rocksdb::kNoCompression;
    options.write_buffer_size = setup.write_buffer_bytes().value_or(options.write_buffer_size);
    rocksdb::BlockBasedTableOptions tables;
    tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    rocksdb::DB* opened = nullptr;
    check(rocksdb::DB::Open(options, ".", &opened));
    db_.reset(opened);
    keys_ == 0 ? open_accounts() : fill();
  }

  void run(Turn& turn) {
    if (turn.work == "settle") return settle();
    if (turn.work == "check") return check_balances();
    if (turn.work == "long_scan") return scan(turn.count);
    Random random(turn.seed);
    for (std::uint64_t left = turn.count; left > 0; write()) {
      if (turn.work == "ledger") {
        book(transfers_.next_batch(left));
        continue;
      }
      const std::uint64_t count = std::min<std::uint64_t>(left, turn.in_flight);
      turn.work == "update" ? update(count, random) : put(count, random);
      left -= count;
    }
  }

 private:
  static void check(const rocksdb::Status& status) {
    if (!status.ok()) throw std::runtime_error(status.ToString());
  }
  /// Reads into row_.
  bool get(std::string_view key) {
    const rocksdb::Status status = db_->Get({}, key, &row_);
    if (!status.IsNotFound()) check(status);
    return status.ok();
  }
  void add(std::string_view key, std::string_view value) { check(batch_.Put(key, value)); }
  void write() {
    rocksdb::WriteOptions synced;
    synced.sync = true;
    check(db_->Write(synced, &batch_));
    batch_.Clear();
  }
  void settle() const {
    check(db_->Flush({}));
    const auto has = [this](const char* property) {
      std::uint64_t count = 0;
      return db_->GetIntProperty(property, &count) && count > 0;
    };
    while (has("rocksdb.compaction-pending") || has("rocksdb.num-running-compactions"))
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }

  void fill() {
    if (get(bytes_of(Key(keys_ - 1)))) return;
    Random random(0);
    for (std::uint64_t key = 0; key < keys_; write()) {
      for (unsigned i = 0; i < 10'000 && key < keys_; ++i) add(bytes_of(Key(key++)), bytes_of(Value(random)));
    }
  }
  void put(std::uint64_t count, Random& random) {
    for (; count > 0; --count) add(bytes_of(Key(random.below(keys_))), bytes_of(Value(random)));
  }
  /// Flotilla learns the keys in advance, so RocksDB gets all of them at once too.
  void update(std::uint64_t count, Random& random) {
    std::map<std::string, int> updates;
    for (; count > 0; --count) ++updates[std::string(bytes_of(Key(random.below(keys_))))];
    std::vector<rocksdb::Slice> keys;
    for (const auto& [key, times] : updates) keys.emplace_back(key);
    std::vector<rocksdb::PinnableSlice> rows(keys.size());
    std::vector<rocksdb::Status> found(keys.size());
    db_->MultiGet({}, db_->DefaultColumnFamily(), keys.size(), keys.data(), rows.data(), found.data(), true);
    std::size_t at = 0;
    for (const auto& [key, times] : updates) {
      check(found[at]);
      row_ = rows[at++].ToStringView();
      row_[0] = static_cast<char>(row_[0] + times);
      add(key, row_);
    }
  }
  void scan(std::uint64_t count) const {
    rocksdb::ReadOptions once;
    once.fill_cache = false;
    const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(once));
    std::uint64_t bytes = 0;
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      bytes += at->key().size() + at->value().size();
      if (bytes == count * pair_bytes) return;
    }
    expect(false, "a scan has ended early");
  }

  // The ledger has the same checks, keys and encoded rows as in Flotilla. The first byte of a key stands for its table.

  static Bytes key_in(char table, auto... parts) { return encode_key(std::tuple(table, parts...)); }
  bool read_account(ledger::Id id, ledger::Account& row) { return get(key_in('a', id)) && decode_value(row_, row); }
  void open_accounts() {
    for (const ledger::NewAccount& one : Transfers::accounts())
      add(key_in('a', one.id), encode_value(ledger::Account{one.currency, one.may_overdraw, one.owner}));
    write();
  }
  /// Reads and writes each account once.
  void book(const std::vector<ledger::NewTransfer>& batch) {
    std::unordered_map<ledger::Id, ledger::Account> accounts;
    std::unordered_set<ledger::Id> ids;
    const auto account = [&](ledger::Id id) -> ledger::Account& {
      const auto [at, is_new] = accounts.try_emplace(id);
      expect(!is_new || read_account(id, at->second), "an account is missing");
      return at->second;
    };
    const auto now = std::chrono::time_point_cast<LogTime::duration>(std::chrono::system_clock::now());
    for (const ledger::NewTransfer& one : batch) {
      ledger::Account& from = account(one.debit);
      ledger::Account& to = account(one.credit);
      const Bytes key = key_in('t', one.id);
      const bool is_new = ids.insert(one.id).second && !get(key);
      expect(is_new && ledger::judge(one, &from, &to) == ledger::Outcome::booked, "a transfer was refused");
      const ledger::Transfer row{one.debit, one.credit, one.amount, one.currency, one.purpose, one.reference, now};
      add(key, encode_value(row));
      add(key_in('d', one.debit, one.id), "");
      add(key_in('c', one.credit, one.id), "");
      from.debits += one.amount;
      to.credits += one.amount;
    }
    for (const auto& [id, row] : accounts) add(key_in('a', id), encode_value(row));
  }
  void check_balances() {
    ledger::Account row;
    for (ledger::Id id = 0; id < Transfers::account_count; ++id)
      expect(read_account(id, row) && transfers_.is_right(id, row), "a balance is wrong");
  }

  const std::uint64_t keys_;
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::WriteBatch batch_;
  std::string row_;
  Transfers transfers_;
};

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) {
  flotilla::bench::Rocks rocks({count, words});
  flotilla::bench::serve([&](flotilla::bench::Turn& turn) { rocks.run(turn); });
}

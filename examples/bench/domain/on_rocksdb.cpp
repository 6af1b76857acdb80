// The worker of rows.py for RocksDB, with its default options but no compression. The puts in flight are one batch with a synced log.
//
//   on_rocksdb DIRECTORY KEYS
#include <string>

#include <rocksdb/c.h>

#include "worker.hpp"

namespace flotilla::bench {
namespace {

class Rocks {
 public:
  Rocks(const char* directory, std::uint64_t keys) : keys_(keys) {
    rocksdb_options_t* const options = rocksdb_options_create();
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_options_set_compression(options, rocksdb_no_compression);
    db_ = rocksdb_open(options, directory, &error_);
    rocksdb_options_destroy(options);
    check();
    rocksdb_writeoptions_set_sync(synced_, 1);
    for (std::uint64_t key = 0; key < keys; write()) {
      for (unsigned i = 0; i < 10'000 && key < keys; ++i) add(key++);
    }
  }
  Rocks(const Rocks&) = delete;
  Rocks& operator=(const Rocks&) = delete;
  ~Rocks() {
    rocksdb_close(db_);
    rocksdb_writeoptions_destroy(synced_);
    rocksdb_writebatch_destroy(batch_);
  }

  void run(Turn& turn) {
    if (turn.work == "settle") return settle();
    for (; !turn.is_over; turn.done += turn.in_flight) {
      for (unsigned i = 0; i < turn.in_flight; ++i) add(random_.below(keys_));
      write();
    }
  }

 private:
  void check() const { expect(error_ == nullptr, error_); }
  void add(std::uint64_t key) {
    rocksdb_writebatch_put(batch_, bytes_of(Key(key)).data(), sizeof(Key), Value(random_).bytes.data(), sizeof(Value));
  }
  void write() {
    rocksdb_write(db_, synced_, batch_, &error_);
    rocksdb_writebatch_clear(batch_);
    check();
  }
  void settle() const {
    const auto has = [this](const char* property) {
      std::uint64_t count = 0;
      return rocksdb_property_int(db_, property, &count) == 0 && count > 0;
    };
    while (has("rocksdb.num-immutable-mem-table") || has("rocksdb.compaction-pending") ||
           has("rocksdb.num-running-compactions"))
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }

  const std::uint64_t keys_;
  Random random_{1};
  char* error_ = nullptr;
  rocksdb_t* db_;
  rocksdb_writeoptions_t* const synced_ = rocksdb_writeoptions_create();
  rocksdb_writebatch_t* const batch_ = rocksdb_writebatch_create();
};

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) {
  flotilla::bench::expect(count == 3, "usage: on_rocksdb DIRECTORY KEYS");
  flotilla::bench::Rocks rocks(words[1], std::stoull(words[2]));
  flotilla::bench::serve([&](flotilla::bench::Turn& turn) { rocks.run(turn); });
}

// The transaction of a batch that writes to the write buffer.
//
// The buffer cannot take everything: a new table, a command that is larger than its free space, or writes whose flush
// may not fit on the disk. The batch then *falls back* to LMDB: it flushes the buffer, repeats its own writes in an
// LMDB write transaction, and continues there. A running command does not notice that. But no flush may include pending
// batches, so while there are any, the batch fails instead, and must run again once they are gone.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/buffer/bypass.hpp"
#include "engine/buffer/merged_pairs.hpp"
#include "engine/buffer/pending_writes.hpp"
#include "engine/buffer/policy.hpp"
#include "engine/buffer/put_queue.hpp"
#include "engine/buffer/write_buffer.hpp"
#include "engine/pairs/direct_txn.hpp"

namespace flotilla::state::buffer {

/// Thread: apply.
class BufferedTxn final : public BatchTxn {
 public:
  BufferedTxn(WriteBuffer& buffer, DirectTxn& direct);
  BufferedTxn(const BufferedTxn&) = delete;
  BufferedTxn& operator=(const BufferedTxn&) = delete;
  ~BufferedTxn() override;

  /// `time` is the log time of the batch. `is_ahead`: hold() will end it, instead of commit(). end() must follow, also after an error.
  [[nodiscard]] int begin(std::uint64_t time, bool is_ahead = false);
  /// Whether the last error was WriteBuffer::needs_confirmation.
  bool must_wait() const noexcept { return must_wait_; }
  /// Ends the batch so that only later batches see it. Returns false if the buffer cannot keep it; restart() or end() must follow then.
  [[nodiscard]] bool hold(PendingWrites& pending);
  /// Undoes the newest pending batch. Requires: no batch is running.
  void drop(PendingWrites& pending);

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  int write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) override;
  int clear(MDB_dbi dbi, TableKind kind) override;
  int in_lmdb(MDB_txn*& txn) override;
  void begin_command(CommandObserver& observer) noexcept override;
  void keep() noexcept override;
  bool undo() override;
  int apply_queued_puts() override;
  Result<bool> commit(unsigned refusals) override;
  int restart() override;
  bool has_overflowed() const noexcept override { return direct_.has_overflowed(); }
  bool is_buffered() const noexcept override { return layer_ != nullptr; }
  bool is_full() const noexcept override { return is_buffered() && layer_->load() >= 1; }
  void end() noexcept override;

 private:
  /// The functions below return this code if they have changed nothing, and the batch must fall back to LMDB.
  static constexpr int no_room = -2000;
  int noted(int code) noexcept {
    must_wait_ = code == WriteBuffer::needs_confirmation;
    return code;
  }
  bool is_off(std::uint64_t time);
  bool lacks_layer(const View& view);
  bool begin_reading() noexcept;
  bool make_room(std::size_t writes, std::size_t bytes) noexcept;
  int write_pair(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer);
  int find(const LookupKey& lookup, std::optional<std::string_view>& value);
  int queue_put(const LookupKey& lookup, std::string_view value, std::string_view suffix);
  int apply_puts_to(MDB_dbi dbi) { return queue_.may_have(dbi) ? apply_queued_puts() : 0; }
  /// Searches LMDB for the old values of the puts whose keys are in no layer, and prefetches the memory that their
  /// writes will need.
  void search_ahead(std::span<const PutQueue::Put> puts, std::span<Search> stored);
  /// Requires: make_room() has succeeded. `old` is the current value of the sort key.
  void add_version(const LookupKey& lookup, const PairWrite& write, std::optional<std::string_view> old);
  /// Removes the pairs of one key, or those of the whole table if `key` is empty.
  int remove_pairs(MDB_dbi dbi, TableKind kind, std::string_view key, WriteObserver* observer);
  int write_counts();
  int fall_back_to_lmdb();
  /// Undoes all writes except the first `kept`.
  void undo_after(std::size_t kept) noexcept;

  WriteBuffer& buffer_;
  DirectTxn& direct_;
  MDB_txn* reader_ = nullptr;  ///< is reset between two batches
  std::size_t reader_id_ = 0;  ///< of the transaction that pairs_ has read last
  MergedPairs pairs_;
  Bypass bypass_;
  std::optional<Policy> policy_;  ///< of an automatic buffer
  enum class Mode : std::uint8_t { off, on, retiring } mode_ = Mode::off;
  std::uint64_t resized_at_ = 0;
  // These describe the running batch:
  Layer* layer_ = nullptr;  ///< nullptr while the batch runs in direct_
  bool must_wait_ = false;
  std::vector<Written> written_;
  PutQueue queue_;  ///< each put is newer than all writes to its table in written_
  /// The last get() from a plain table, unless a write has followed. A write of the same key often follows a get(), and
  /// then needs no second lookup.
  struct {
    LookupKey lookup;
    std::optional<std::string_view> value;
    std::array<char, key_bytes_max> key;
  } last_get_;
  std::array<std::int64_t, handles_max> added_pairs_{};  ///< the sum of Written::added_pairs for each table
  CommandObserver* observer_ = nullptr;
  /// The position in written_ where the writes of the running command begin, while they can be undone.
  std::optional<std::size_t> command_begin_;
};

}  // namespace flotilla::state::buffer

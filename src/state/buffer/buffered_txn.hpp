// A batch that writes to the buffer.
//
// The buffer cannot take everything: a new table, a command that is larger than its room, or writes whose flush may not fit on the
// disk. The batch then *moves*: it empties the buffer, repeats its writes in a write transaction of LMDB, and goes on there.
// A running command notices nothing of that.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "state/buffer/bypass.hpp"
#include "state/buffer/merged_pairs.hpp"
#include "state/buffer/put_queue.hpp"
#include "state/buffer/write_buffer.hpp"
#include "state/pairs/direct_txn.hpp"

namespace flotilla::state::buffer {

/// Thread: apply.
class BufferedTxn final : public BatchTxn {
 public:
  BufferedTxn(WriteBuffer& buffer, DirectTxn& direct) noexcept : buffer_(buffer), direct_(direct) {}
  BufferedTxn(const BufferedTxn&) = delete;
  BufferedTxn& operator=(const BufferedTxn&) = delete;
  ~BufferedTxn() override;

  /// end() must follow, also after an error.
  [[nodiscard]] int begin();

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  int write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) override;
  int clear(MDB_dbi dbi, TableKind kind) override;
  int in_lmdb(MDB_txn*& txn) override;
  void begin_command(CommandObserver& observer) noexcept override;
  void keep() noexcept override;
  bool undo() override;
  int settle() override;
  Result<bool> commit(unsigned refusals) override;
  int restart() override;
  bool has_overflowed() const noexcept override { return direct_.has_overflowed(); }
  bool is_buffered() const noexcept override { return layer_ != nullptr; }
  bool is_full() const noexcept override { return is_buffered() && layer_->load() >= 1; }
  void end() noexcept override;

 private:
  struct Written {
    Layer::Change change;
    MDB_dbi dbi;
    int added_pairs;
  };
  /// A code for the functions below: they have changed nothing, and the batch must move.
  static constexpr int no_room = -2000;
  bool meets_obstacle(const View& view);
  bool begin_reading() noexcept;
  bool make_room(std::size_t writes, std::size_t bytes) noexcept;
  int write_pair(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer);
  int find(const Sought& sought, std::optional<std::string_view>& value);
  int queue_put(const Sought& sought, std::string_view value);
  int settle_table(MDB_dbi dbi) { return queue_.may_have(dbi) ? settle() : 0; }
  /// Finds what LMDB has for those puts whose keys are in no layer, and loads the memory that their writes need.
  void look_ahead(std::span<const PutQueue::Put> puts, std::span<Search> stored);
  /// Requires: make_room(). `old` is what the place holds now.
  void add_version(const Sought& sought, const PairWrite& write, std::optional<std::string_view> old);
  /// Removes the pairs of one key, or all if it is empty.
  int remove_pairs(MDB_dbi dbi, TableKind kind, std::string_view key, WriteObserver* observer);
  int write_counts();
  int move();
  /// Undoes all writes but the first ones.
  void undo_after(std::size_t kept) noexcept;

  WriteBuffer& buffer_;
  DirectTxn& direct_;
  MDB_txn* reader_ = nullptr;  ///< is reset between two batches
  std::size_t reader_id_ = 0;  ///< of the transaction that pairs_ has read last
  MergedPairs pairs_;
  Bypass bypass_{buffer_.backing().log_sink};
  // All of the running batch:
  Layer* layer_ = nullptr;  ///< nullptr while it runs in direct_
  std::vector<Written> written_;
  PutQueue queue_;  ///< they come after all writes to their tables in written_
  /// The last get of a plain table, unless a write has followed. A write of the same key often follows it.
  struct {
    Sought sought;
    std::optional<std::string_view> value;
    std::array<char, key_bytes_max> key;
  } read_;
  std::array<std::int64_t, handles_max> added_pairs_{};  ///< by written_, for each table
  CommandObserver* observer_ = nullptr;
  std::optional<std::size_t> command_begin_;  ///< in written_, while a command can be undone
};

}  // namespace flotilla::state::buffer

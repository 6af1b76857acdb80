// The write buffer of one database (docs/design.md, "The write buffer"): which layers it has, and when they are stored.
//
// Invariant: while it has a layer, only a flush changes the tables in LMDB.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "files/file.hpp"
#include "flotilla/options.hpp"
#include "state/buffer/flush_room.hpp"
#include "state/buffer/limits.hpp"
#include "state/buffer/view.hpp"

namespace flotilla::state::buffer {

/// The database behind a buffer. It outlives the buffer.
struct Backing {
  MDB_env* env;
  MDB_dbi reserved;
  std::string_view map;  ///< see Environment::map()
  std::size_t page_bytes;
  files::FileSystem& files;
  std::filesystem::path directory;
  std::function<std::uint64_t()> contents_bytes;
  LogSink log_sink;
};

/// Functions that return an int return LMDB's code.
class WriteBuffer {
 public:
  /// Open read transactions keep old layers. While so many exist, batches run directly in LMDB.
  static constexpr std::size_t layers_max = 4;

  WriteBuffer(Backing backing, const Limits& limits);
  ~WriteBuffer();
  const Backing& backing() const noexcept { return backing_; }

  // ---- any thread

  /// A reader calls follow(), begins its transaction of LMDB, and calls View::see_newest_commit(). It repeats that unless
  /// is_current() then holds.
  void follow(View& view) const;
  bool is_current(const View& view) const noexcept { return view.generation == generation_.load(); }
  /// Stores all committed batches. After an error, the buffer still has them. It never waits for a command.
  [[nodiscard]] int flush();
  /// No flush runs while the result lives.
  [[nodiscard]] std::unique_lock<std::mutex> hold_flushes() { return std::unique_lock(flush_mutex_); }
  Usage usage() const;

  // ---- the apply thread

  /// Lets the next flush free the active layer, unless another layer is still sealed. Requires: no batch is running.
  void seal();
  /// Provides an active layer that is not full, or else empties the buffer. Then it calls follow().
  [[nodiscard]] int prepare(View& view);
  /// Shows the writes of a batch to readers, unless there is no space for their flush.
  [[nodiscard]] bool commit(const View& view);
  /// Stores and drops all layers, so that LMDB may be written directly.
  [[nodiscard]] int drain();

 private:
  int store();
  std::shared_ptr<Layer> make_layer();
  template <class Change>
  void change_layers(Change change);

  const Backing backing_;
  const std::size_t layer_bytes_;
  // A thread that needs several locks takes them in this order.
  std::mutex flush_mutex_;
  std::mutex room_mutex_;
  mutable std::mutex layers_mutex_;
  FlushRoom room_;                                 // guarded by room_mutex_
  View layers_{.generation = 1};                   // guarded by layers_mutex_
  std::vector<std::weak_ptr<Layer>> made_;         // belongs to the apply thread
  std::atomic<std::uint64_t> contents_bytes_ = 0;  ///< of LMDB, while there is a layer
  std::atomic<double> progress_ = 1;
  alignas(stripe_alignment) std::atomic<std::uint64_t> generation_ = 1;  ///< of layers_
};

}  // namespace flotilla::state::buffer

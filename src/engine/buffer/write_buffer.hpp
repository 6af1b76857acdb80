// The write buffer of one database (docs/design.md, "The write buffer"). It owns the layers, and decides when they are
// sealed and flushed.
//
// Invariant: while the buffer has a layer, only a flush changes the tables in LMDB.
#pragma once

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "engine/buffer/flush_room.hpp"
#include "engine/buffer/limits.hpp"
#include "engine/buffer/page_searches.hpp"
#include "engine/buffer/view.hpp"
#include "files/file.hpp"
#include "flotilla/options.hpp"

namespace flotilla::state::buffer {

/// The database behind a buffer. It outlives the buffer.
struct Backing {
  MDB_env* env;
  MDB_dbi reserved;
  std::string_view map;  ///< see Environment::map()
  std::size_t page_bytes;
  PageSearches& page_searches;
  files::FileSystem& files;
  std::filesystem::path directory;
  std::function<std::uint64_t()> contents_bytes;
  LogSink log_sink;
};

/// Functions that return an int return LMDB's code.
class WriteBuffer {
 public:
  /// Open read transactions keep old layers alive. While this many layers exist, batches run directly in LMDB.
  static constexpr std::size_t layers_max = 4;
  /// The code of a step that has changed nothing, because it must wait until pending batches are published or dropped.
  static constexpr int needs_confirmation = EINPROGRESS;

  WriteBuffer(Backing backing, const Limits& limits);
  ~WriteBuffer();
  const Backing& backing() const noexcept { return backing_; }
  const Limits& limits() const noexcept { return limits_; }

  // ---- any thread

  /// Gives the view the current layers. A reader calls refresh(), begins its LMDB transaction, and calls
  /// View::see_published(). If is_current() is false after that, the layers have changed in between, and it starts
  /// over.
  void refresh(View& view) const;
  bool is_current(const View& view) const noexcept { return view.generation == generation_.load(); }
  /// Writes all published batches to LMDB. After an error, the buffer still has them. It never waits for a command.
  [[nodiscard]] int flush();
  /// No flush runs while the result lives.
  [[nodiscard]] std::unique_lock<std::mutex> hold_flushes() { return std::unique_lock(flush_mutex_); }
  Usage usage() const;

  // ---- the apply thread

  /// Seals the active layer, so that the next flush frees it. Does nothing if another layer is still sealed. Requires:
  /// no batch is running.
  void seal();
  /// Provides an active layer that is not full, and refreshes the view. If no layer can be created, it drains the
  /// buffer, and the view is empty. `is_ahead`: the batch will be pending, so it needs a layer whatever its writes are like.
  [[nodiscard]] int prepare(View& view, bool is_ahead);
  /// Ends a batch, which is then pending. Returns false, and does nothing, if there is no space for their
  /// flush.
  [[nodiscard]] bool commit(const View& view);
  /// Flushes and drops all layers, so that LMDB may be written directly.
  [[nodiscard]] int drain();
  /// Drops the sealed layer if LMDB has all that is left of it.
  void free_stored_layer();
  /// A batch has not fitted into this layer.
  void outgrew(const Layer& layer) noexcept { needed_bytes_ = layer.bytes(); }

  // ---- the apply thread, for an automatic buffer

  /// Sizes the next layers by the data, the memory and the disk. Returns false if there is no room for a useful one.
  [[nodiscard]] bool resize(std::uint64_t bytes_max = UINT64_MAX);
  /// Asks for flushes in the background. Returns true once so little is left that drain() holds up no command.
  [[nodiscard]] bool retire();
  /// Returns View::merged_steps since the last call.
  std::uint64_t take_merged_steps() noexcept { return merged_steps_.exchange(0, std::memory_order_relaxed); }

 private:
  int store();
  void fit_to_load();
  std::shared_ptr<Layer> make_layer();
  template <class Change>
  void change_layers(Change change);

  const Backing backing_;
  const Limits limits_;
  std::size_t layer_bytes_;         // of the next layer; only for the apply thread
  std::uint64_t needed_bytes_ = 0;  // what the batches have needed of the last layer; only for the apply thread
  // A thread that needs several locks takes them in this order.
  std::mutex flush_mutex_;
  std::mutex room_mutex_;
  mutable std::mutex layers_mutex_;
  FlushRoom room_;                // guarded by room_mutex_
  View layers_{.generation = 1};  // guarded by layers_mutex_
  const std::shared_ptr<SpareMemory> spare_ = std::make_shared<SpareMemory>();
  std::vector<std::weak_ptr<Layer>> made_;         // all layers that may still exist; only for the apply thread
  std::atomic<std::uint64_t> contents_bytes_ = 0;  ///< of LMDB, while there is a layer
  std::atomic<double> progress_ = 1;
  std::atomic<bool> is_retiring_ = false;
  alignas(stripe_alignment) std::atomic<std::uint64_t> merged_steps_ = 0;
  alignas(stripe_alignment) std::atomic<std::uint64_t> generation_ = 1;  ///< of layers_
};

}  // namespace flotilla::state::buffer

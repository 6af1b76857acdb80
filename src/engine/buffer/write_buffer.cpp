#include "engine/buffer/write_buffer.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "engine/buffer/flush.hpp"

namespace flotilla::state::buffer {
namespace {

bool is_unstored(const View::Part& part) noexcept {
  return part.layer && !part.layer->is_stored();
}

bool has_unstored(const View::Part& part) noexcept {
  return part.layer && part.layer->awaits_flush();
}

/// Whether the next flush frees this sealed layer.
bool is_complete(const View::Part& sealed) noexcept {
  return sealed.layer && !sealed.layer->has_pending();
}

std::uint64_t used_bytes(const Layer& layer) noexcept {
  return static_cast<std::uint64_t>(layer.committed_load() * static_cast<double>(layer.bytes()));
}

std::uint64_t unflushed_bytes(const View::Part& part) noexcept {
  return has_unstored(part) ? used_bytes(*part.layer) : 0;
}

}  // namespace

WriteBuffer::WriteBuffer(Backing backing, const Limits& limits)
    : backing_(std::move(backing)),
      limits_(limits),
      layer_bytes_(limits.bytes),
      room_(backing_.env, backing_.files, backing_.directory, limits) {
  made_.reserve(layers_max);
  if (limits.automatic) layers_.merged_steps = &merged_steps_;
}

WriteBuffer::~WriteBuffer() {
  room_.release();
}

/// Calls change(active, sealed) under the lock, drops the sealed layer if it is flushed, and begins a new generation.
template <class Change>
void WriteBuffer::change_layers(Change change) {
  View before;  // frees its layers after the lock is released
  Mapping unused;
  const std::lock_guard lock(layers_mutex_);
  before = layers_;
  change(layers_.parts[View::active].layer, layers_.parts[View::sealed].layer);
  if (!is_unstored(layers_.parts[View::sealed])) layers_.parts[View::sealed] = {};
  unused = spare_->set_wanted(!layers_.empty());
  generation_ = ++layers_.generation;
}

void WriteBuffer::refresh(View& view) const {
  if (is_current(view)) return;
  view = {};
  const std::lock_guard lock(layers_mutex_);
  view = layers_;
}

Usage WriteBuffer::usage() const {
  const std::lock_guard lock(layers_mutex_);
  const auto& [active, sealed] = layers_.parts;
  return {.bytes = unflushed_bytes(active) + unflushed_bytes(sealed),
          .load = active.layer ? active.layer->committed_load() : 0,
          .has_sealed = is_complete(sealed),
          .flush_progress = progress_,
          .layer_bytes = active.layer ? active.layer->bytes() : 0,
          .is_automatic = limits_.automatic.has_value(),
          .is_retiring = is_retiring_};
}

int WriteBuffer::flush() {
  const std::lock_guard lock(flush_mutex_);
  return store();
}

/// Requires: flush_mutex_.
int WriteBuffer::store() {
  View view;
  // The last batches of the sealed layer may be published during the flush. A second one then frees that layer.
  do {
    refresh(view);
    view.see_published();
    if (std::ranges::any_of(view.parts, has_unstored)) {
      if (const int code = store_view(backing_.env, backing_.reserved, view, backing_.page_searches, progress_);
          code != 0)
        return code;
      contents_bytes_ = backing_.contents_bytes();
      for (const auto& [layer, commit] : view.parts) {
        if (layer) layer->set_stored(commit);
      }
      free_stored_layer();
    }
  } while (is_complete(view.parts[View::sealed]) && has_unstored(view.parts[View::sealed]));
  progress_ = 1;
  View now;
  const std::lock_guard lock(room_mutex_);
  refresh(now);
  if (std::ranges::none_of(now.parts, is_unstored)) room_.release();
  return 0;
}

void WriteBuffer::free_stored_layer() {
  change_layers([](const auto&, const auto&) {});
}

int WriteBuffer::drain() {
  const std::lock_guard lock(flush_mutex_);
  View view;
  refresh(view);
  if (view.empty()) return 0;  // readers keep their views
  if (view.has_pending()) return needs_confirmation;
  if (const int code = store(); code != 0) return code;
  change_layers([](auto& active, const auto&) { active = nullptr; });
  return 0;
}

bool WriteBuffer::resize(std::uint64_t bytes_max) {
  const std::uint64_t unit = limits_.automatic.value().unit_bytes;
  const std::uint64_t contents = usage().bytes > 0 ? contents_bytes_.load() : backing_.contents_bytes();
  // Two layers and a flush take about a sixth of the spare memory, and a small container gets no buffer.
  const std::uint64_t memory = limits_.automatic->spare_memory() + usage().bytes;
  const std::uint64_t affordable = (memory - std::min(memory, 64 * unit)) / 16;
  // A flush saves work if it has several changes for each page.
  std::uint64_t bytes =
      std::min({std::max(contents / 4, 64 * unit), affordable, std::uint64_t{limits_.bytes}, bytes_max});
  const std::lock_guard lock(room_mutex_);
  for (; bytes >= 4 * unit; bytes /= 2) {
    const LayerSize full{.sort_keys = bytes / 100, .growing = bytes / 100, .bytes = bytes};
    // Backups, snapshots and the log must find the space that they would have without a buffer.
    if (!room_.is_affordable(flush_bytes_max(std::array{full, full}, contents, backing_.page_bytes),
                             2 * contents + 1024 * unit))
      continue;
    layer_bytes_ = bytes;
    is_retiring_ = false;
    return true;
  }
  return false;
}

// A layer is created for each burst of commands, so a small one is cheaper. Under load, each is larger than the last.
void WriteBuffer::fit_to_load() {
  const std::uint64_t least = std::min<std::uint64_t>(4 * limits_.automatic.value().unit_bytes, limits_.bytes);
  const std::uint64_t wanted = 4 * std::exchange(needed_bytes_, 0);
  if (wanted <= least || !resize(wanted)) layer_bytes_ = least;
  is_retiring_ = false;
}

// Commands go on during each flush, but their layer is a quarter of the one before. So the flushes get shorter.
bool WriteBuffer::retire() {
  const Usage now = usage();
  const std::size_t small_bytes = std::max<std::size_t>(limits_.automatic.value().unit_bytes / 2, 4096);
  layer_bytes_ = std::max<std::size_t>(now.bytes / 4, small_bytes);
  is_retiring_ = now.has_sealed || now.bytes > small_bytes;
  return !is_retiring_;
}

void WriteBuffer::seal() {
  change_layers([this](auto& active, auto& sealed) {
    if (sealed || !active) return;
    sealed.swap(active);
    progress_ = 0;
  });
}

/// Returns nullptr if memory is short, or if readers still hold too many layers.
std::shared_ptr<Layer> WriteBuffer::make_layer() {
  std::erase_if(made_, [](const auto& layer) { return layer.expired(); });
  if (made_.size() == layers_max) return nullptr;
  try {
    auto layer = std::make_shared<Layer>(layer_bytes_, spare_);
    made_.push_back(layer);
    return layer;
  } catch (const std::bad_alloc&) {
    return nullptr;
  }
}

int WriteBuffer::prepare(View& view, bool is_ahead) {
  refresh(view);
  if (const auto& active = view.parts[View::active].layer) {
    if (active->load() < 1) return 0;
    const View::Part& sealed = view.parts[View::sealed];
    if (sealed.layer && !is_complete(sealed)) return needs_confirmation;
    if (const int code = sealed.layer ? flush() : 0; code != 0) return code;
    seal();
    refresh(view);
  }
  if (is_ahead && limits_.automatic) fit_to_load();
  const std::shared_ptr<Layer> layer = make_layer();
  if (layer && view.empty()) contents_bytes_ = backing_.contents_bytes();
  if (layer) change_layers([&layer](auto& active, const auto&) { active = layer; });
  const int code = layer ? 0 : drain();
  refresh(view);
  return code;
}

bool WriteBuffer::commit(const View& view) {
  const auto& [active, sealed] = view.parts;
  const std::array sizes{is_unstored(sealed) ? sealed.layer->size() : LayerSize(), active.layer->size()};
  const std::lock_guard lock(room_mutex_);
  if (!room_.reserve(flush_bytes_max(sizes, contents_bytes_, backing_.page_bytes))) return false;
  active.layer->commit();
  needed_bytes_ = used_bytes(*active.layer);
  return true;
}

}  // namespace flotilla::state::buffer

#include "engine/buffer/layer.hpp"

#include <algorithm>

#include <xxhash.h>

#include "engine/buffer/empty_ranges.hpp"

namespace flotilla::state::buffer {
namespace {

constexpr std::size_t bytes_per_slot = 80;
constexpr std::size_t write_bytes_max =
    sizeof(Node) + sizeof(Version) + 2 * Arena::unit_bytes + KeyOrder::inserted_bytes_max;

constexpr Commit epoch_of(Commit commit) {
  return commit / 256;
}

std::uint64_t hash_key(MDB_dbi dbi, const SortKey& sort_key) noexcept {
  // The seed comes from an address that differs between processes, so clients cannot prepare keys that collide. No
  // result depends on it.
  const std::uint64_t seed = (reinterpret_cast<std::uintptr_t>(&hash_key) + dbi) * 0x9e3779b97f4a7c15;
  const std::uint64_t hash = XXH3_64bits_withSeed(sort_key.first.data(), sort_key.first.size(), seed);
  return sort_key.second.empty() ? hash : XXH3_64bits_withSeed(sort_key.second.data(), sort_key.second.size(), hash);
}

void append_to(void* record_end, std::string_view first, std::string_view second) noexcept {
  std::ranges::copy(second, std::ranges::copy(first, static_cast<char*>(record_end)).out);
}

}  // namespace

LookupKey::LookupKey(MDB_dbi dbi, const SortKey& where) noexcept
    : table(dbi), sort_key(where), hash(hash_key(dbi, where)) {}

Layer::Layer(std::size_t bytes, std::shared_ptr<SpareMemory> spare)
    : arena_(bytes + bytes / 4 + 2 * write_bytes_max, std::move(spare)),
      bytes_(bytes),
      slot_count_(bytes / bytes_per_slot + 16),
      slots_(arena_.at<Slot>(arena_.add_zeros(slot_count_ * sizeof(Slot)))),
      empty_ranges_(std::make_unique<EmptyRanges>()) {}

Layer::~Layer() = default;

Node* Layer::find(const LookupKey& lookup) const noexcept {
  for (std::size_t slot = slot_of(lookup);; slot = next_slot(slot)) {
    const std::uint64_t entry = slots_[slot].load(std::memory_order_acquire);
    if (entry == 0) return nullptr;
    if (entry >> 32 != static_cast<std::uint32_t>(lookup.hash)) continue;
    Node* const node = arena_.at<Node>(static_cast<Offset>(entry));
    if (node->table == lookup.table && compare(node->sort_key(), lookup.sort_key) == 0) return node;
  }
}

const Version* Layer::version_of(const Node& node, Commit commit) const noexcept {
  for (Offset offset = node.newest.load(std::memory_order_acquire); offset != 0;) {
    const Version* const version = arena_.at<Version>(offset);
    if (version->commit <= commit) return version;
    offset = epoch_of(version->commit) > epoch_of(commit) ? version->older_epoch : version->older;
  }
  return nullptr;
}

bool Layer::has_room(std::size_t writes, std::size_t bytes) const noexcept {
  return sort_keys_ + writes <= slot_count_ / 8 * 7 && writes * write_bytes_max + bytes <= arena_.free_bytes();
}

Node* Layer::insert(const LookupKey& lookup) {
  const auto& [key, duplicate] = lookup.sort_key;
  const Offset offset = arena_.add_record(sizeof(Node) + key.size() + duplicate.size());
  auto* const node = new (arena_.at<Node>(offset)) Node{
      0, lookup.table & 0x3fff, static_cast<unsigned>(key.size()) & 511, static_cast<unsigned>(duplicate.size()) & 511};
  append_to(node + 1, key, duplicate);
  if (lookup.table < handles_max) orders_[lookup.table].insert(arena_, offset);
  std::size_t slot = slot_of(lookup);
  while (slots_[slot].load(std::memory_order_relaxed) != 0) slot = next_slot(slot);
  slots_[slot].store(lookup.hash << 32 | offset, std::memory_order_release);
  ++sort_keys_;
  pair_bytes_ += 2 * node_header_bytes + key.size() + duplicate.size();
  return node;
}

Layer::Change Layer::write(const LookupKey& lookup, bool removes, std::string_view value, std::string_view suffix) {
  Node* node = find(lookup);
  if (node == nullptr) node = insert(lookup);
  const auto bytes = static_cast<std::uint32_t>(value.size() + suffix.size());
  const Change change{node, node->newest.load(std::memory_order_relaxed), arena_.add_record(sizeof(Version) + bytes)};
  auto* const version = new (arena_.at<Version>(change.after))
      Version{change.before, change.before, committed() + 1, bytes & 0x7fffffff, removes};
  pair_bytes_ += bytes;
  if (change.before != 0) {
    const Version& previous = *arena_.at<Version>(change.before);
    // Only one version of a key is flushed, so a rewrite adds only as much as the value has grown.
    pair_bytes_ -= std::min<std::uint32_t>(bytes, previous.value_bytes);
    if (previous.commit == version->commit) version->older = previous.older;
    if (epoch_of(previous.commit) == epoch_of(version->commit)) version->older_epoch = previous.older_epoch;
  }
  append_to(version + 1, value, suffix);
  node->newest.store(change.after, std::memory_order_release);
  return change;
}

void Layer::commit() noexcept {
  committed_keys_.store(sort_keys_, std::memory_order_relaxed);
  committed_load_.store(load(), std::memory_order_relaxed);
  committed_.store(committed() + 1, std::memory_order_release);
}

double Layer::load() const noexcept {
  return std::max(static_cast<double>(arena_.used_bytes() - slot_count_ * sizeof(Slot)) /
                      static_cast<double>(bytes_ - slot_count_ * sizeof(Slot)),
                  static_cast<double>(sort_keys_) / (0.7 * static_cast<double>(slot_count_)));
}

}  // namespace flotilla::state::buffer

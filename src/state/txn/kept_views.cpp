#include "state/txn/kept_views.hpp"

#include <cstring>
#include <functional>
#include <new>

namespace flotilla::state {
namespace {

/// LMDB keeps up to 131,071 changed pages on the heap. Beyond that, it writes some of them into the map, and may change
/// them there later. A single value may need up to 33,000 pages. Every other write changes 20 pages on average at most,
/// even if the map is full of the longest keys. So before this many writes, no page in the map has been changed.
constexpr std::uint64_t writes_without_spill = 4096;

/// A command that needs more for its copies must not share its transaction with earlier ones.
constexpr std::size_t shared_copied_bytes_max = 256u << 20;

}  // namespace

KeptViews::KeptViews(std::size_t page_bytes, std::string_view map) : map_(map), large_bytes_(page_bytes / 2) {}

std::string_view KeptViews::keep(MDB_dbi dbi, std::string_view key, std::string_view bytes) {
  if (!changed_tables_[dbi]) return bytes;
  const bool mapped =
      std::less_equal<>()(map_.data(), bytes.data()) && std::less<>()(bytes.data(), map_.data() + map_.size());
  if (mapped && writes_ < writes_without_spill) return bytes;
  return bytes.size() < large_bytes_ ? copy(bytes) : keep_large(key, bytes);
}

/// The pages of a large value are written only when it is stored. So a value is an old one in the map if its key got no
/// large value, and an address has the same value until another one of that size is stored.
std::string_view KeptViews::keep_large(std::string_view key, std::string_view bytes) {
  if (knows_large_keys_ && !large_keys_.contains(std::hash<std::string_view>()(key))) return bytes;
  const std::uint32_t puts = large_puts_[bytes.size() % large_puts_.size()];
  LargeCopy& known = large_copies_[bytes.data()];
  const bool is_current = known.bytes.size() == bytes.size() && (known.puts == puts || known.bytes == bytes);
  known = {is_current ? known.bytes : copy(bytes), puts};
  return known.bytes;
}

std::string_view KeptViews::copy(std::string_view bytes) {
  if (shares_batch() && copied_bytes_ > shared_copied_bytes_max) throw std::bad_alloc();
  auto* const to = static_cast<char*>(copies_.allocate(bytes.size(), 1));
  std::memcpy(to, bytes.data(), bytes.size());
  copied_bytes_ += bytes.size();
  return {to, bytes.size()};
}

void KeptViews::changed(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) noexcept {
  changed_tables_[dbi] = true;
  if (value_bytes < large_bytes_) return;
  ++large_puts_[value_bytes % large_puts_.size()];
  try {
    large_keys_.insert(std::hash<std::string_view>()(key));
  } catch (const std::bad_alloc&) {
    knows_large_keys_ = false;
  }
}

void KeptViews::end_command() noexcept {
  if (!large_copies_.empty()) large_copies_ = {};
  copies_.release();
  copied_bytes_ = 0;
  earlier_writes_ = writes_;
}

}  // namespace flotilla::state

#include "state/values/effects.hpp"

#include <cstdlib>
#include <tuple>

#include "base/codec.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t record_head_bytes = 4 + 8 + 8 + 8 + 2 + 1;
constexpr std::size_t op_head_bytes = 1 + 2 + 4;
constexpr std::size_t reused_record_bytes_max = 16U << 20;

}  // namespace

bool take_record(std::string_view& bytes, EffectRecord& record) {
  Decoder in(bytes);
  const std::uint32_t size = in.u32();
  const EffectRecord read{Term{in.u64()}, in.u64(), in.u64(), in.u16(), in.u8() != 0, in.raw(size)};
  if (!in.ok()) return false;
  record = read;
  bytes = in.rest();
  return true;
}

bool take_op(std::string_view& bytes, EffectOp& op) {
  Decoder in(bytes);
  op.kind = static_cast<EffectOp::Kind>(in.u8());
  const std::uint16_t key_bytes = in.u16();
  const std::uint32_t value_bytes = in.u32();
  op.key = in.raw(key_bytes);
  op.value = in.raw(value_bytes);
  if (!in.ok() || op.kind < EffectOp::Kind::put || op.kind > EffectOp::Kind::client_call) return false;
  if (op.kind == EffectOp::Kind::select) {
    if (op.key.size() != 1 || static_cast<unsigned char>(op.key[0]) > 1) return false;
    op.table = op.value;
    op.table_kind = static_cast<TableKind>(op.key[0]);
  }
  bytes = in.rest();
  return true;
}

void EffectRecorder::clear() noexcept {
  if (capacity_ > reused_record_bytes_max) {
    memory_.reset();
    capacity_ = 0;
  }
  size_ = 0;
  is_complete_ = true;
}

/// A record can have a gigabyte. realloc() remaps a large block, where a string would hold the old block beside one of
/// twice its size.
[[gnu::noinline]] void EffectRecorder::grow(std::size_t bytes) noexcept {
  const std::size_t capacity = size_ + bytes + size_ / 4 + 4096;
  void* const grown = std::realloc(memory_.get(), capacity);
  is_complete_ = grown != nullptr;
  if (!is_complete_) return;
  std::ignore = memory_.release();
  memory_.reset(static_cast<char*>(grown));
  capacity_ = capacity;
}

char* EffectRecorder::extend(std::size_t bytes) noexcept {
  if (is_complete_ && size_ + bytes > capacity_) grow(bytes);
  if (!is_complete_) return nullptr;
  size_ += bytes;
  return memory_.get() + size_ - bytes;
}

void EffectRecorder::begin_entry() noexcept {
  entry_at_ = size_;
  selected_at_ = 0;
  extend(record_head_bytes);
}

[[gnu::flatten]] void EffectRecorder::add(EffectOp::Kind kind, std::string_view key, std::string_view value) noexcept {
  char* const to = extend(op_head_bytes + key.size() + value.size());
  if (to == nullptr) return;
  Memory memory(to);
  BasicEncoder(memory)
      .u8(static_cast<std::uint8_t>(kind))
      .u16(static_cast<std::uint16_t>(key.size()))
      .u32(static_cast<std::uint32_t>(value.size()))
      .raw(key)
      .raw(value);
}

void EffectRecorder::add_all(std::string_view ops) noexcept {
  if (char* const to = extend(ops.size())) ops.copy(to, ops.size());
  selected_at_ = 0;
}

[[gnu::flatten]] void EffectRecorder::select(std::string_view table, TableKind kind) noexcept {
  const auto byte = static_cast<char>(kind);
  if (selected_at_ != 0 && memory_.get()[selected_at_ - 1] == byte &&
      std::string_view(memory_.get() + selected_at_, selected_bytes_) == table)
    return;
  add(EffectOp::Kind::select, {&byte, 1}, table);
  selected_at_ = is_complete_ ? size_ - table.size() : 0;
  selected_bytes_ = table.size();
}

void EffectRecorder::truncate(std::size_t size) noexcept {
  size_ = size;
  selected_at_ = 0;
}

void EffectRecorder::end_entry(const EffectRecord& head) noexcept {
  if (size_ - entry_at_ > UINT32_MAX) is_complete_ = false;  // the rules of 0.1.0 do not limit a command's writes
  if (!is_complete_) return;
  Memory memory(memory_.get() + entry_at_);
  BasicEncoder(memory)
      .u32(static_cast<std::uint32_t>(size_ - entry_at_ - record_head_bytes))
      .u64(head.term.value)
      .u64(head.time)
      .u64(head.digest)
      .u16(head.code)
      .u8(head.is_converted ? 1 : 0);
}

std::optional<std::string_view> EffectRecorder::records() const noexcept {
  return is_complete_ ? std::optional(std::string_view(memory_.get(), size_)) : std::nullopt;
}

}  // namespace flotilla::state

// CRC-32C (Castagnoli), as in iSCSI and ext4. Uses the instructions of x86-64 or aarch64, or else Boost.CRC.
//
// Every read of a stored pair computes one, so this is inline. The instructions are in assembly, because their intrinsics
// cannot be inlined into code that must also run on a processor without them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace flotilla {

/// Computes the same as crc32c(), without those instructions. The tests compare the two.
std::uint32_t crc32c_portable(std::string_view bytes, std::uint32_t before = 0) noexcept;

namespace crc {

/// It is false until static objects are initialized, which only costs speed.
extern const bool has_instructions;

/// Adds the next word to the state, and moves `at` past it.
template <class Word>
[[gnu::always_inline]] inline void step([[maybe_unused]] std::uint64_t& state, const char*& at) noexcept {
  Word word;
  std::memcpy(&word, at, sizeof word);
  at += sizeof word;
#if defined(__x86_64__)
  if constexpr (sizeof word == 8) asm volatile("crc32q %1, %q0" : "+r"(state) : "rm"(word));
  if constexpr (sizeof word == 4) asm volatile("crc32l %1, %k0" : "+r"(state) : "rm"(word));
  if constexpr (sizeof word == 2) asm volatile("crc32w %1, %k0" : "+r"(state) : "rm"(word));
  if constexpr (sizeof word == 1) asm volatile("crc32b %1, %k0" : "+r"(state) : "rm"(word));
#elif defined(__AARCH64EL__)
  if constexpr (sizeof word == 8)
    asm volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(state) : "r"(word));
  if constexpr (sizeof word == 4)
    asm volatile(".arch_extension crc\n\tcrc32cw %w0, %w0, %w1" : "+r"(state) : "r"(word));
  if constexpr (sizeof word == 2)
    asm volatile(".arch_extension crc\n\tcrc32ch %w0, %w0, %w1" : "+r"(state) : "r"(word));
  if constexpr (sizeof word == 1)
    asm volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(state) : "r"(word));
#endif
}

[[gnu::always_inline]] inline void add_16_bytes(std::uint64_t& state, const char*& at) noexcept {
  step<std::uint64_t>(state, at);
  step<std::uint64_t>(state, at);
}

/// The state is the complement of the checksum so far. Requires: has_instructions.
[[gnu::always_inline]] inline void add(std::uint64_t& state, std::string_view bytes) noexcept {
  const char* at = bytes.data();
  const std::size_t size = bytes.size();
  if (size >= 32) {
    const char* const end = at + (size & ~std::size_t{31});
    do {
      add_16_bytes(state, at);
      add_16_bytes(state, at);
    } while (at != end);
  }
  if ((size & 16) != 0) add_16_bytes(state, at);
  if ((size & 8) != 0) step<std::uint64_t>(state, at);
  if ((size & 7) == 0) return;
  if ((size & 4) != 0) step<std::uint32_t>(state, at);
  if ((size & 2) != 0) step<std::uint16_t>(state, at);
  if ((size & 1) != 0) step<std::uint8_t>(state, at);
}

}  // namespace crc

/// Returns the checksum of `bytes`. To continue a checksum, pass the one of the bytes before as `before`.
std::uint32_t crc32c(std::string_view bytes, std::uint32_t before = 0) noexcept;

/// Returns the checksum of two parts that follow each other.
[[gnu::always_inline]] inline std::uint32_t crc32c_of_both(std::string_view first, std::string_view second) noexcept {
  if (!crc::has_instructions) [[unlikely]]
    return crc32c_portable(second, crc32c_portable(first));
  std::uint64_t state = UINT32_MAX;
  crc::add(state, first);
  crc::add(state, second);
  return ~static_cast<std::uint32_t>(state);
}

}  // namespace flotilla

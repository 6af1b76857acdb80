#include "base/crc32c.hpp"

#include <cstring>

#include <boost/crc.hpp>

#if defined(__x86_64__)
#include <cpuid.h>
#include <nmmintrin.h>
#elif defined(__AARCH64EL__)
#include <sys/auxv.h>
#endif

namespace flotilla {
namespace {

#if defined(__x86_64__)
/// __builtin_cpu_supports() would need a part of libgcc that some toolchains for musl lack.
bool has_sse42() {
  unsigned eax = 0, ebx = 0, ecx = 0, edx = 0;
  return __get_cpuid(1, &eax, &ebx, &ecx, &edx) != 0 && (ecx & bit_SSE4_2) != 0;
}

__attribute__((target("sse4.2"))) std::uint32_t crc32c_sse42(std::string_view bytes, std::uint32_t before) noexcept {
  std::uint64_t crc = ~before;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    std::uint64_t word;
    std::memcpy(&word, at, sizeof word);
    crc = _mm_crc32_u64(crc, word);
  }
  auto narrow = static_cast<std::uint32_t>(crc);
  for (; left > 0; --left, ++at) narrow = _mm_crc32_u8(narrow, static_cast<unsigned char>(*at));
  return ~narrow;
}
#elif defined(__AARCH64EL__)
// In assembly, because GCC and Clang differ in how a single function may use the intrinsics of an extension.
std::uint32_t crc32c_armv8(std::string_view bytes, std::uint32_t before) noexcept {
  std::uint32_t crc = ~before;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    std::uint64_t word;
    std::memcpy(&word, at, sizeof word);
    asm volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
  }
  for (; left > 0; --left, ++at) asm volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(*at));
  return ~crc;
}
#endif

std::uint32_t reflect(std::uint32_t value) noexcept {
  std::uint32_t out = 0;
  for (int bit = 0; bit < 32; ++bit, value >>= 1) out = (out << 1) | (value & 1);
  return out;
}

}  // namespace

std::uint32_t crc32c_portable(std::string_view bytes, std::uint32_t before) noexcept {
  // Boost.CRC expects the state in reversed bit order, and before the final complement.
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc(reflect(~before));
  crc.process_bytes(bytes.data(), bytes.size());
  return crc.checksum();
}

std::uint32_t crc32c(std::string_view bytes, std::uint32_t before) noexcept {
#if defined(__x86_64__)
  static const bool hardware = has_sse42();
  if (hardware) return crc32c_sse42(bytes, before);
#elif defined(__AARCH64EL__)
  static const bool hardware = (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
  if (hardware) return crc32c_armv8(bytes, before);
#endif
  return crc32c_portable(bytes, before);
}

}  // namespace flotilla

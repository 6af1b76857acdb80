#include "base/crc32c.hpp"

#include <boost/crc.hpp>

#if defined(__x86_64__)
#include <cpuid.h>
#elif defined(__AARCH64EL__)
#include <sys/auxv.h>
#endif

namespace flotilla {
namespace {

bool find_instructions() noexcept {
#if defined(__x86_64__)
  // __builtin_cpu_supports() would need a part of libgcc that some toolchains for musl lack.
  unsigned eax = 0, ebx = 0, ecx = 0, edx = 0;
  return __get_cpuid(1, &eax, &ebx, &ecx, &edx) != 0 && (ecx & bit_SSE4_2) != 0;
#elif defined(__AARCH64EL__)
  return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
#else
  return false;
#endif
}

std::uint32_t reflect(std::uint32_t value) noexcept {
  std::uint32_t out = 0;
  for (int bit = 0; bit < 32; ++bit, value >>= 1) out = (out << 1) | (value & 1);
  return out;
}

}  // namespace

const bool crc::has_instructions = find_instructions();

std::uint32_t crc32c_portable(std::string_view bytes, std::uint32_t before) noexcept {
  // Boost.CRC expects the state in reversed bit order, and before the final complement.
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc(reflect(~before));
  crc.process_bytes(bytes.data(), bytes.size());
  return crc.checksum();
}

std::uint32_t crc32c(std::string_view bytes, std::uint32_t before) noexcept {
  if (!crc::has_instructions) return crc32c_portable(bytes, before);
  std::uint64_t state = ~before;
  crc::add(state, bytes);
  return ~static_cast<std::uint32_t>(state);
}

}  // namespace flotilla

#include "base/build_id.hpp"

#include <elf.h>
#include <link.h>

#include <cstring>
#include <fstream>
#include <span>
#include <vector>

#include <xxhash.h>

namespace flotilla {
namespace {

/// Returns the hash that the linker has stored among these notes, or nothing.
std::string_view linker_build_id(std::string_view notes) {
  const auto padded = [](std::size_t bytes) { return (bytes + 3) / 4 * 4; };
  ElfW(Nhdr) head{};
  while (notes.size() >= sizeof head) {
    std::memcpy(&head, notes.data(), sizeof head);
    const std::size_t begin = sizeof head + padded(head.n_namesz);
    if (begin + padded(head.n_descsz) > notes.size()) break;
    if (head.n_type == NT_GNU_BUILD_ID) return notes.substr(begin, head.n_descsz);
    notes.remove_prefix(begin + padded(head.n_descsz));
  }
  return {};
}

std::uint64_t hash_of_object(const dl_phdr_info& object) {
  for (const auto& segment : std::span(object.dlpi_phdr, object.dlpi_phnum)) {
    if (segment.p_type != PT_NOTE) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
    const auto* const notes = reinterpret_cast<const char*>(object.dlpi_addr + segment.p_vaddr);
    if (const auto id = linker_build_id({notes, segment.p_filesz}); !id.empty())
      return XXH3_64bits(id.data(), id.size());
  }
  // Some linkers store no hash.
  const bool is_program = object.dlpi_name == nullptr || *object.dlpi_name == '\0';
  std::ifstream file(is_program ? "/proc/self/exe" : object.dlpi_name, std::ios::binary);
  std::vector<char> piece(std::size_t{1} << 16);
  std::uint64_t hash = 0;
  while (file.read(piece.data(), std::ssize(piece)).gcount() > 0)
    hash = XXH3_64bits_withSeed(piece.data(), file.gcount(), hash);
  return hash;
}

std::uint64_t hash_of_loaded_objects() {
  std::uint64_t sum = 0;
  const auto add = [](dl_phdr_info* object, std::size_t /*size*/, void* to) {
    *static_cast<std::uint64_t*>(to) += hash_of_object(*object);
    return 0;
  };
  ::dl_iterate_phdr(add, &sum);
  return sum;
}

}  // namespace

std::uint64_t build_id(std::string_view named) {
  static const std::uint64_t loaded = hash_of_loaded_objects();
  return XXH3_64bits_withSeed(named.data(), named.size(), loaded) | 1;
}

}  // namespace flotilla

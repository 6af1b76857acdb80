// Missing space: the disk, the map or the memory is full. What failed for that reason may succeed later.
#pragma once

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <limits>
#include <string>
#include <string_view>

#include "files/file.hpp"
#include "flotilla/error.hpp"

struct MDB_env;

namespace flotilla::state {

/// Address space that LMDB gets in addition to StoreOptions::map_size. Some writes must succeed even if the contents
/// have reached that size: commands that were accepted earlier, commands that remove data, the rows of the reserved
/// table, and replaced pages that are kept for a checkpoint.
constexpr std::size_t map_reserve(std::size_t map_size) {
  constexpr std::size_t least = 64u << 20;
  return std::min(std::max(least, map_size / 16), std::numeric_limits<std::size_t>::max() - map_size);
}

/// Whether `error` reports missing space, so that the same write may succeed later, or after a restart with other
/// options. Every other error of a write is a fault.
inline bool lacks_space(const Error& error) {
  return error == Errc::disk_full || error == Errc::map_full;
}

/// Returns disk_full if `error` is an io_error and the disk that holds `directory` is full; otherwise returns `error`.
/// LMDB reports a write that the system cut short as an input/output error, and a full disk or quota causes such
/// writes. But if the write of a meta page has failed, `env` refuses all transactions, and no space can mend that: io_error.
Error cause_of_write_error(const Error& error, MDB_env* env, const std::filesystem::path& directory,
                           files::FileSystem& files);

/// The size of the largest map that this process could make now, to the nearest MiB; `wanted` if that fits.
std::size_t free_address_space(std::size_t wanted);

/// The smallest map with which a database of this size can replace another one.
constexpr std::size_t least_map(std::size_t database_bytes) {
  return database_bytes + map_reserve(database_bytes);
}
/// Says that this process cannot map `bytes` more for `what`.
std::string no_address_space(std::string_view what, std::size_t bytes);

/// Whether this process can allocate much more memory than a command normally needs, and `more_bytes` besides.
bool has_plenty_of_memory(std::size_t more_bytes);

}  // namespace flotilla::state

#include "engine/lmdb/space.hpp"

#include <sys/mman.h>

#include <cstdint>

#include <fmt/format.h>
#include <lmdb.h>

#include "flotilla/txn.hpp"

namespace flotilla::state {
namespace {

/// If the disk cannot provide this much, a write that was cut short failed for lack of space.
constexpr std::uint64_t probe_bytes = 1u << 20;
/// Room for several of the largest values.
constexpr std::size_t plenty_of_memory = 4 * value_bytes_max;

bool has_given_up(MDB_env* env) noexcept {
  MDB_txn* txn = nullptr;
  const int code = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn);
  if (code == 0) mdb_txn_abort(txn);
  return code == MDB_PANIC;
}

}  // namespace

Error cause_of_write_error(const Error& error, MDB_env* env, const std::filesystem::path& directory,
                           files::FileSystem& files) {
  if (error == Errc::disk_full || error == Errc::io_error) {
    if (has_given_up(env)) return {Errc::io_error, error.message() + "; LMDB needs a restart after that", error};
  }
  if (error != Errc::io_error) return error;
  const std::filesystem::path probe = directory / "space.tmp";
  static_cast<void>(files.remove(probe));
  const auto file = files.open(probe, files::FileSystem::Mode::create);
  const auto room = file ? (*file)->allocate(probe_bytes) : fail(file.error());
  static_cast<void>(files.remove(probe));
  return !room && room.error() == Errc::disk_full ? room.error() : error;
}

std::size_t free_address_space(std::size_t wanted) {
  // A map of a file, as LMDB makes it, needs no memory either.
  const auto fits = [](std::size_t bytes) {
    void* const probe = ::mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return probe != MAP_FAILED && ::munmap(probe, bytes) == 0;
  };
  if (fits(wanted)) return wanted;
  std::size_t low = 0;
  for (std::size_t high = wanted; high - low > probe_bytes;) {
    const std::size_t middle = low + (high - low) / 2;
    (fits(middle) ? low : high) = middle;
  }
  return low;
}

std::string no_address_space(std::string_view what, std::size_t bytes) {
  return fmt::format(
      "this process has too little address space for {}: it needs {} MiB, and {} MiB are left. No data was changed. "
      "Raise its limit (ulimit -v), or start a member with a smaller Options::map_size (--map-size)",
      what, bytes >> 20, free_address_space(bytes) >> 20);
}

bool has_plenty_of_memory(std::size_t more_bytes) {
  const std::size_t bytes = plenty_of_memory + more_bytes;
  void* const probe = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return probe != MAP_FAILED && ::munmap(probe, bytes) == 0;
}

}  // namespace flotilla::state

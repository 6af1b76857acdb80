#include "journal/disk_budget.hpp"

#include <sys/statvfs.h>

#include <algorithm>

#include <fmt/format.h>

namespace flotilla::journal {
namespace {

/// The spool may always take this much, because volumes must still get through to the archive.
constexpr DiskBudget::Space spool_space_min{16U << 20, 8};
/// The log, the checkpoints and a start need a few new files.
constexpr std::uint64_t reserve_inodes = 32;
constexpr std::uint64_t unknown_space = std::uint64_t{1} << 50;

std::uint64_t above(std::uint64_t amount, std::uint64_t floor) {
  return amount - std::min(amount, floor);
}

}  // namespace

DiskBudget::Space DiskBudget::free_space() const {
  struct statvfs disk {};
  // Some file systems have no fixed number of inodes, and report 0.
  const bool counts_inodes = ::statvfs(directory_.c_str(), &disk) == 0 && disk.f_files > 0;
  return {std::min(unknown_space, files_.free_bytes(directory_).value_or(unknown_space)),
          counts_inodes ? std::min<std::uint64_t>(unknown_space, disk.f_favail) : unknown_space};
}

/// The spool leaves the reserve twice, so that the database has room to grow until the spool looks again.
DiskBudget::Space DiskBudget::spool_limit(const Space& used) const {
  const Space free = free_space();
  return {std::max(spool_space_min.bytes, above(above(free.bytes + used.bytes, reserve_bytes_), reserve_bytes_)),
          std::max(spool_space_min.inodes, above(free.inodes + used.inodes, reserve_inodes))};
}

Result<std::uint64_t> DiskBudget::reserve_for_optional_work(const Space& waiting) const {
  const std::uint64_t inodes = free_space().inodes;
  if (2 * waiting.inodes > spool_space_min.inodes && inodes < reserve_inodes + waiting.inodes) {
    return fail(Errc::disk_full,
                fmt::format("the disk of {} has inodes for only {} more files, and the journal needs them until its "
                            "archive has caught up",
                            directory_, inodes));
  }
  return 2 * waiting.bytes > spool_space_min.bytes ? 2 * reserve_bytes_ + waiting.bytes : reserve_bytes_;
}

}  // namespace flotilla::journal

#include "state/copies/backup.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "engine/lmdb/data_file.hpp"

namespace flotilla::state {
namespace {

// FORMAT.md#backups
constexpr std::string_view backup_magic = "FLOTBKUP";
constexpr std::uint32_t backup_version = 1;
constexpr std::size_t page_crc_bytes = 4;
constexpr std::size_t part_bytes = 1u << 20;

/// Makes the last page. It is as large as the other pages, so the file remains one that LMDB can read.
std::string encode_last_page(const Backup& backup, std::size_t page_bytes) {
  std::string page;
  Encoder(page)
      .raw(backup_magic)
      .u32(backup_version)
      .u64(backup.cluster_id.high)
      .u64(backup.cluster_id.low)
      .u64(backup.index.value)
      .u64(backup.term.value)
      .u64(backup.time)
      .u64(backup.bytes)
      .u64(backup.hash.high)
      .u64(backup.hash.low);
  page.resize(page_bytes - page_crc_bytes);
  Encoder(page).u32(crc32c(page));
  return page;
}

Result<Backup> decode_last_page(std::string_view page) {
  const auto damaged = [] { return fail(Errc::damaged, "it does not end with the last page of a backup"); };
  if (page.size() < page_crc_bytes || !page.starts_with(backup_magic)) return damaged();
  const std::string_view body = page.substr(0, page.size() - page_crc_bytes);
  if (Decoder(page.substr(body.size())).u32() != crc32c(body)) return damaged();
  Decoder in(body.substr(backup_magic.size()));
  if (const std::uint32_t found = in.u32(); found != backup_version) {
    return fail(Errc::version_unsupported,
                fmt::format("it has format version {}, but this program supports only {}", found, backup_version));
  }
  Backup backup;
  backup.cluster_id = {in.u64(), in.u64()};
  backup.index.value = in.u64();
  backup.term.value = in.u64();
  backup.time = in.u64();
  backup.bytes = in.u64();
  backup.hash = {in.u64(), in.u64()};
  if (!in.ok()) return damaged();
  return backup;
}

Result<Backup> read_last_page(files::File& file) {
  const auto size = file.size();
  if (!size) return fail(size.error());
  const auto meta = read_meta_page(file);
  if (!meta && meta.error() == Errc::io_error) return fail(meta.error());
  if (!meta) return fail(Errc::damaged, "it does not begin with a database");
  const std::uint64_t data_bytes = *size - std::min<std::uint64_t>(*size, meta->page_bytes());
  const auto page = file.read_at(data_bytes, meta->page_bytes());
  if (!page) return fail(page.error());
  auto backup = decode_last_page(*page);
  if (backup && backup->bytes != data_bytes) return fail(Errc::damaged, "a part of it is missing");
  return backup;
}

Result<void> check_unused(files::FileSystem& files, const std::filesystem::path& path, std::string_view advice) {
  const auto exists = files.exists(path);
  if (!exists) return fail(exists.error());
  if (!*exists) {
    const auto link = files.read_link(path);  // it may lead to a disk that is not mounted
    if (!link) return link.error() == Errc::not_found ? Result<void>() : fail(link.error());
  }
  return fail(Errc::invalid_argument, fmt::format("{} already exists, and was not changed; {}", path.string(), advice));
}

Result<SnapshotHash> hash_of(
    files::File& file, const Backup& backup, const OnRead& progress = [](std::uint64_t) {}) {
  SnapshotHasher hasher;
  const auto hash = [&](std::string_view part) -> Result<void> {
    hasher.add(part);
    return {};
  };
  return read_data(file, backup, progress, hash).map([&] { return hasher.hash(); });
}

Result<Content> read_copy(files::File& file, const std::filesystem::path& path, const MetaPage& meta,
                          const Copied& copied, const files::Cancelled& cancelled) {
  files::CancellableFile checked(file, cancelled);
  auto content = read_content(checked, meta);
  if (!content && content.error() == Errc::damaged && hash_of(file, {.bytes = copied.bytes}) != copied.hash) {
    return fail(Errc::io_error, fmt::format("the disk returns other bytes than were written to {}, so that copy was "
                                            "discarded. Use another disk",
                                            path.string()));
  }
  return content;
}

/// Adds the last page to a copy, and makes the file durable. LMDB does not open it, because its calls have no deadline.
Result<void> seal(files::FileSystem& files, const std::filesystem::path& path, const ClusterId& cluster_id,
                  const Copied& copied, const files::Cancelled& cancelled) {
  const auto file = files.open(path, files::FileSystem::Mode::open);
  if (!file) return fail(file.error());
  const auto meta = read_meta_page(**file);
  if (!meta) return fail(meta.error());
  const auto content = read_copy(**file, path, *meta, copied, cancelled);  // a restore would be too late for that
  if (!content) return fail(content.error());
  const Applied& applied = content->applied;
  const Backup backup{cluster_id, applied.index, applied.term, applied.time, copied.bytes, copied.hash};
  const std::string last_page = encode_last_page(backup, meta->page_bytes());
  if (auto written = (*file)->write_at(copied.bytes, last_page); !written) return written;
  if (auto synced = (*file)->sync(); !synced) return synced;
  files::release_cache(**file, copied.bytes);
  return {};
}

}  // namespace

Result<void> verify_copy(files::File& file, const std::filesystem::path& path, const MetaPage& meta,
                         const Copied& copied, const files::Cancelled& cancelled) {
  return read_copy(file, path, meta, copied, cancelled).map([](const Content&) {});
}

std::filesystem::path unfinished_name(const std::filesystem::path& path) {
  return path.string() + ".unfinished";
}

Result<void> check_backup_name(files::FileSystem& files, const std::filesystem::path& path) {
  return check_unused(files, path, "choose another name for the backup, or remove the file");
}

Result<void> check_backup_can_begin(files::FileSystem& files, const std::filesystem::path& path) {
  if (auto unused = check_backup_name(files, path); !unused) return unused;
  return check_unused(files, unfinished_name(path), "remove it if no other backup of this name is being written");
}

Result<void> write_backup(files::FileSystem& files, const std::filesystem::path& path, const ClusterId& cluster_id,
                          const std::function<Result<Copied>(const std::filesystem::path&)>& copy,
                          const files::Cancelled& cancelled) {
  if (auto unused = check_backup_can_begin(files, path); !unused) return unused;
  const std::filesystem::path temporary = unfinished_name(path);
  const auto copied = copy(temporary);
  Result<void> done = copied ? seal(files, temporary, cluster_id, *copied, cancelled) : fail(copied.error());
  if (done) done = check_backup_name(files, path);  // the copy may have taken hours
  if (done) done = files.rename(temporary, path);
  if (done) {
    done = files.sync_directory(files::directory_of(path));
    if (!done) static_cast<void>(files.remove(path));
  } else {
    static_cast<void>(files.remove(temporary));
  }
  return done;
}

Result<Backup> read_backup(files::FileSystem& files, const std::filesystem::path& path) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  if (!file) return fail(file.error());
  auto backup = read_last_page(**file);
  if (backup) return backup;
  if (backup.error() == Errc::damaged) return fail(damaged_backup(path, backup.error().message()));
  return fail(
      Error(backup.error().code(), fmt::format("{}: {}", path.string(), backup.error().message()), backup.error()));
}

Result<void> read_data(files::File& file, const Backup& backup, const OnRead& progress,
                       const std::function<Result<void>(std::string_view)>& take) {
  for (std::uint64_t offset = 0; offset < backup.bytes;) {
    const auto part = file.read_at(offset, std::min<std::uint64_t>(part_bytes, backup.bytes - offset));
    if (!part) return fail(part.error());
    if (part->empty()) return fail(Errc::damaged, "a part of it is missing");
    if (auto taken = take(*part); !taken) return taken;
    offset += part->size();
    progress(offset);
  }
  return {};
}

Result<Content> verify_backup(files::FileSystem& files, const std::filesystem::path& path, const Backup& backup,
                              const OnRead& progress, const ReadContent& read) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  if (!file) return fail(file.error());
  const auto hash = hash_of(**file, backup, progress);
  if (!hash) return fail(hash.error());
  if (*hash != backup.hash) return fail(damaged_backup(path, "its bytes are not those that were written"));
  const auto meta = read_meta_page(**file);
  if (!meta) return fail(damaged_backup(path, meta.error().message()));
  auto content = read(**file, *meta);
  if (const auto sound = content.and_then(check_snapshot); !sound)
    return fail(sound.error() == Errc::damaged ? damaged_backup(path, sound.error().message()) : sound.error());
  return content;
}

Error damaged_backup(const std::filesystem::path& path, std::string_view what) {
  return {Errc::damaged,
          fmt::format("{} is no complete backup, or is damaged: {}. Use another backup", path.string(), what)};
}

}  // namespace flotilla::state

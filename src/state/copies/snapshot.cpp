#include "state/copies/snapshot.hpp"

#include <new>
#include <utility>

#include <fmt/format.h>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/space.hpp"
#include "flotilla/detail/cause.hpp"
#include "state/copies/content.hpp"
#include "state/rows/rows.hpp"

namespace flotilla::state {
SnapshotHasher::SnapshotHasher() : state_(XXH3_createState()) {
  if (state_ == nullptr) throw std::bad_alloc();
  XXH3_128bits_reset(state_.get());
}

void SnapshotHasher::add(std::string_view bytes) {
  XXH3_128bits_update(state_.get(), bytes.data(), bytes.size());
}

SnapshotHash SnapshotHasher::hash() const {
  const XXH128_hash_t hash = XXH3_128bits_digest(state_.get());
  return {hash.high64, hash.low64};
}

Result<SnapshotCopy> SnapshotCopy::take(const std::filesystem::path& path, const Copied& copied,
                                        files::FileSystem& files) {
  auto file = files.open(path, files::FileSystem::Mode::read);
  auto applied = read_applied(path);
  auto removed = files.remove(path);
  if (!file) return fail(file.error());
  if (!removed) return fail(removed.error());
  if (!applied) return fail(applied.error());
  return SnapshotCopy(std::move(*file), std::move(*applied), copied);
}

Result<SnapshotWriter> SnapshotWriter::create(const Options& options) {
  if (auto removed = files::remove_if_exists(*options.files, options.directory); !removed) return fail(removed.error());
  auto writer = make(options);
  if (!writer) static_cast<void>(options.files->remove(options.directory));
  return writer;
}

Result<SnapshotWriter> SnapshotWriter::make(const Options& options) {
  files::FileSystem& files = *options.files;
  const std::filesystem::path around = options.directory.parent_path();
  if (auto room = files::check_room(files, around, options.bytes, options.reserve_bytes); !room) {
    return fail(room.error());
  }
  if (const std::size_t map = least_map(options.bytes); free_address_space(map) < map) {
    return fail(Errc::disk_full, no_address_space("the snapshot", map), detail::Cause::no_address_space);
  }
  if (auto made = files.make_directory(options.directory); !made) return fail(made.error());
  auto file = files.open(options.directory / "data.mdb", files::FileSystem::Mode::create);
  if (!file) return fail(file.error());
  if (auto allocated = (*file)->allocate(options.bytes); !allocated) return fail(allocated.error());
  return SnapshotWriter(options, std::move(*file));
}

Result<void> SnapshotWriter::write(std::string_view bytes) {
  if (bytes.size() > options_.bytes - written_) return fail(Errc::damaged, "the snapshot is longer than announced");
  if (auto done = file_->write_at(written_, bytes); !done) return done;
  hasher_.add(bytes);
  written_ += bytes.size();
  return {};
}

Result<void> SnapshotCopy::verify() const {
  constexpr std::size_t part_bytes = 1u << 20;
  SnapshotHasher hasher;
  for (std::uint64_t offset = 0; offset < bytes(); offset += part_bytes) {
    const auto part = read(offset, part_bytes);
    if (!part) return fail(part.error());
    hasher.add(*part);
  }
  if (hasher.hash() != hash()) return fail(Errc::io_error, "the disk returns other bytes than were written");
  const auto meta = read_meta_page(*file_);
  if (!meta) return fail(meta.error());
  return read_content(*file_, *meta).map([](const Content&) {});
}

Result<Applied> SnapshotWriter::finish() {
  if (written_ != options_.bytes) return fail(Errc::damaged, "the snapshot is shorter than announced");
  if (hasher_.hash() != options_.hash)
    return fail(Errc::damaged, "the copy of the database does not match its checksum");
  if (auto sound = check_data_file(*file_); !sound) return fail(sound.error());
  auto meta = read_meta_page(*file_);
  if (!meta) return fail(meta.error());
  auto content = read_unchecked_content(*file_, *meta);
  if (auto sound = content.and_then(check_snapshot); !sound) return fail(sound.error());
  Applied& applied = content->applied;
  if (options_.sync) {
    if (auto synced = file_->sync(); !synced) return fail(synced.error());
  }
  const Checkpoint checkpoint{applied.index, applied.term, true, std::move(*meta)};
  if (auto written = write_checkpoint(options_.directory, checkpoint, options_.sync, *options_.files); !written) {
    return fail(written.error());
  }
  return std::move(applied);
}

Result<void> check_snapshot(const Content& content) {
  if (auto sound = check_pairs(content); !sound) return sound;
  const Applied& applied = content.applied;
  if (!applied.index || !applied.term || applied.configuration_index > applied.index ||
      !raft::valid(applied.configuration)) {
    return fail(Errc::damaged, "the database in it belongs to no cluster");
  }
  return {};
}

Result<Applied> read_applied(const std::filesystem::path& data_file) {
  // Nobody else has it open, and a lock file beside it would be another database's.
  const auto env = lmdb::open_read_only(data_file, MDB_NOSUBDIR | MDB_NOLOCK, 1);
  if (!env) return fail(env.error());
  auto txn = lmdb::Txn::begin_read(env->get());
  if (!txn) return fail(txn.error());
  MDB_dbi dbi = 0;
  const int code = mdb_dbi_open(txn->get(), reserved_table, 0, &dbi);
  if (code != 0) return fail(lmdb::error_of(code, fmt::format("open the reserved table of {}", data_file.string())));
  return read_applied(Rows(txn->get(), dbi));
}

}  // namespace flotilla::state

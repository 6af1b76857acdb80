#include "log/segment_maker.hpp"

#include <algorithm>
#include <utility>

#include <sys/uio.h>

#include "base/assert.hpp"
#include "log/format.hpp"

namespace flotilla::log {
namespace {

// Each slice is synced by itself, because one large burst of dirty pages would delay the syncs of the log.
constexpr std::uint64_t slice_bytes = 1u << 20;
// The page cache keeps the bytes of one write as one piece, and each later write or sync looks at the whole piece. With
// pieces of a whole slice, that would cost each group 10 us.
constexpr std::uint64_t piece_bytes = 64u << 10;
// Size limit of a segment that the log has to wait for.
constexpr std::uint64_t made_now_bytes_max = 4u << 20;

}  // namespace

SegmentMaker::SegmentMaker(files::FileSystem& files, std::string directory, bool ahead, std::uint64_t next,
                           std::optional<Segment> ready)
    : files_(files), directory_(std::move(directory)), ahead_(ahead), next_(next), ready_(std::move(ready)) {
  FLOTILLA_ASSERT(!ready_ || ready_->id == next_);
  stage_ = ready_ ? Stage::ready : Stage::idle;
  if (ahead_) thread_ = detail::Thread("flotilla-zeros", [this] { run(stop_.get_token()); });
}

std::uint64_t SegmentMaker::bytes_ready() const {
  const std::lock_guard lock(mutex_);
  return ready_ ? ready_->bytes : 0;
}

void SegmentMaker::want(std::uint64_t bytes, Zeros zeros) {
  FLOTILLA_ASSERT(bytes > 0 && bytes % sector_bytes == 0);
  const std::lock_guard lock(mutex_);
  if (stage_ != Stage::idle) return;
  stage_ = Stage::wanted;
  wanted_bytes_ = bytes;
  wanted_zeros_ = zeros;
  changed_.notify_all();
}

Result<Segment> SegmentMaker::take(std::uint64_t bytes) {
  FLOTILLA_ASSERT(bytes > 0 && bytes % sector_bytes == 0);
  {
    std::unique_lock lock(mutex_);
    // Waiting for a rename and a sync of the directory is faster than creating another segment.
    changed_.wait(lock, [&] { return stage_ != Stage::naming; });
    if (stage_ == Stage::ready) {
      Segment segment = std::move(*ready_);
      ready_.reset();
      FLOTILLA_ASSERT(segment.id == next_);
      ++next_;
      stage_ = Stage::idle;
      return segment;
    }
    making_now_ = true;
  }
  Result<Segment> segment = make_now(bytes);
  const std::lock_guard lock(mutex_);
  making_now_ = false;
  if (segment) ++next_;
  changed_.notify_all();
  return segment;
}

Result<Segment> SegmentMaker::make_now(std::uint64_t wanted_bytes) {
  const std::uint64_t bytes = ahead_ ? std::min(wanted_bytes, made_now_bytes_max) : wanted_bytes;
  const std::string temporary = directory_ + "/now.tmp";
  Result<std::unique_ptr<files::File>> file = write_zeros(temporary, bytes, Zeros::written, {});
  if (!file) {
    static_cast<void>(files_.remove(temporary));  // its space may be what the disk lacks
    return fail(std::move(file.error()));
  }
  // The id cannot change: only take() changes next_, and the thread names no segment while making_now_ is set.
  const std::uint64_t id = next_;
  if (Result<void> placed = put_in_place(temporary, id); !placed) {
    if (placed.error() == Errc::disk_full) static_cast<void>(files_.remove(temporary));
    return fail(std::move(placed.error()));
  }
  return Segment{id, bytes, std::move(*file)};
}

void SegmentMaker::run(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    std::uint64_t bytes = 0;
    Zeros zeros{};
    {
      std::unique_lock lock(mutex_);
      if (!changed_.wait(lock, stop, [&] { return stage_ == Stage::wanted; })) return;
      bytes = wanted_bytes_;
      zeros = wanted_zeros_;
    }
    try {
      make_ahead(bytes, zeros, stop);
    } catch (...) {
      // Out of memory, or a broken invariant. The log thread will meet the same problem, and can report it.
      const std::lock_guard lock(mutex_);
      stage_ = Stage::idle;
      changed_.notify_all();
    }
  }
}

void SegmentMaker::make_ahead(std::uint64_t bytes, Zeros zeros, const std::stop_token& stop) {
  const std::string temporary = directory_ + "/ahead.tmp";
  Result<std::unique_ptr<files::File>> file = write_zeros(temporary, bytes, zeros, stop);
  std::unique_lock lock(mutex_);
  if (!changed_.wait(lock, stop, [&] { return !making_now_; })) return;
  if (!file) {
    static_cast<void>(files_.remove(temporary));  // its space may be what the disk lacks
    // This is no error yet, because the log still has room. It will meet the same error if the room runs out.
    stage_ = Stage::idle;
    return;
  }
  stage_ = Stage::naming;
  const std::uint64_t id = next_;
  lock.unlock();
  const Result<void> placed = put_in_place(temporary, id);
  lock.lock();
  FLOTILLA_ASSERT(id == next_);
  stage_ = placed ? Stage::ready : Stage::idle;
  if (placed) ready_ = Segment{id, bytes, std::move(*file)};
  changed_.notify_all();
}

Result<std::unique_ptr<files::File>> SegmentMaker::write_zeros(const std::string& path, std::uint64_t bytes, Zeros how,
                                                               const std::stop_token& stop) {
  if (Result<void> removed = files_.remove(path); !removed && !(removed.error() == Errc::not_found)) {
    return fail(std::move(removed.error()));
  }
  Result<std::unique_ptr<files::File>> file = files_.open(path, files::FileSystem::Mode::create);
  if (!file) return file;
  if (Result<void> done = (*file)->allocate(bytes); !done) return fail(std::move(done.error()));
  if (how == Zeros::reserved && (*file)->size() == bytes) {
    if (Result<void> synced = (*file)->sync(); !synced) return fail(std::move(synced.error()));
    return file;
  }
  const std::string zeros(std::min(bytes, piece_bytes), '\0');
  for (std::uint64_t at = 0; at < bytes; at += zeros.size()) {
    if (stop.stop_requested()) return fail(Errc::shutting_down, "the log was closed");
    const iovec part{const_cast<char*>(zeros.data()), std::min<std::uint64_t>(zeros.size(), bytes - at)};
    if (Result<void> done = (*file)->write_at(at, &part, 1); !done) return fail(std::move(done.error()));
    if (const std::uint64_t end = at + part.iov_len; end < bytes && end % slice_bytes != 0) continue;
    if (Result<void> done = (*file)->sync(); !done) return fail(std::move(done.error()));
  }
  return file;
}

Result<void> SegmentMaker::put_in_place(const std::string& temporary, std::uint64_t id) {
  if (Result<void> done = files_.rename(temporary, directory_ + "/" + segment_name(id)); !done) return done;
  return files_.sync_directory(directory_);
}

}  // namespace flotilla::log

#include "state/copies/compact_copy.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "engine/lmdb/page.hpp"
#include "engine/lmdb/pages_in_use.hpp"

namespace flotilla::state {
namespace {

/// Bytes that are read and written at once. The log's syncs may have to wait behind two of these pieces.
constexpr std::uint64_t piece_bytes = 1u << 20;
/// While commands are applied, the copy rests three times as long as it works. The 99th percentile of their latency
/// then grows by a fifth. With half a rest, it doubles.
constexpr int rest_factor = 3;
constexpr std::chrono::nanoseconds rest_max = std::chrono::milliseconds(40);

/// A data file that is written from its beginning to its end.
class Target {
 public:
  Target(files::File& file, bool stays_cached) : file_(file), stays_cached_(stays_cached) {}

  Result<void> append(std::string_view bytes) {
    if (auto written = file_.write_at(copied_.bytes, bytes); !written) return written;
    hasher_.add(bytes);
    // The disk writes this piece while the next one is read. Otherwise, the system would write much more at once later.
    ::sync_file_range(file_.descriptor(), static_cast<off_t>(copied_.bytes), static_cast<off_t>(bytes.size()),
                      SYNC_FILE_RANGE_WRITE);
    auto done = write_out();
    copied_.bytes += bytes.size();
    return done;
  }
  Result<Copied> finish() {
    if (auto done = write_out(); !done) return fail(done.error());
    copied_.hash = hasher_.hash();
    return copied_;
  }

 private:
  /// Waits for all pieces but the newest one.
  Result<void> write_out() {
    const std::uint64_t bytes = copied_.bytes - written_out_;
    if (bytes == 0) return {};
    if (auto done = files::write_out(file_, written_out_, bytes); !done) return done;
    if (!stays_cached_) {
      ::posix_fadvise(file_.descriptor(), static_cast<off_t>(written_out_), static_cast<off_t>(bytes),
                      POSIX_FADV_DONTNEED);
    }
    written_out_ = copied_.bytes;
    return {};
  }

  files::File& file_;
  const bool stays_cached_;
  SnapshotHasher hasher_;
  Copied copied_;
  std::uint64_t written_out_ = 0;
};

/// Copies the pages in use, and changes all page numbers to those in the copy.
class Pages {
 public:
  Pages(const PagesInUse& in_use, std::uint32_t page_bytes) : in_use_(in_use), page_bytes_(page_bytes) {}

  /// `bytes` has the pages from `page` on. Moves those in use to its beginning and removes the others. Pieces must come
  /// in the order of the file.
  Result<void> take(std::uint64_t page, std::string& bytes) {
    std::size_t kept = 0;
    for (std::size_t offset = 0; offset + page_bytes_ <= bytes.size(); offset += page_bytes_, ++page) {
      if (!in_use_.contains(page)) continue;
      char* const to = bytes.data() + kept;
      if (offset != kept) std::copy_n(bytes.data() + offset, page_bytes_, to);
      kept += page_bytes_;
      if (value_pages_ > 0) {
        --value_pages_;
      } else if (!renumber(page, to)) {
        return fail(Errc::damaged, fmt::format("page {} of data.mdb is damaged", page));
      }
    }
    bytes.resize(kept);
    return {};
  }

 private:
  bool renumber(std::uint64_t number, char* page);
  /// Changes the page number at `place`. Returns false if there is no such page.
  bool renumber_reference(char* place) const {
    const auto old = get_fixed<std::uint64_t>(place);
    if (old == no_page) return true;
    if (old >= in_use_.end()) return false;
    put_fixed(place, in_use_.before(old));
    return true;
  }

  const PagesInUse& in_use_;
  const std::size_t page_bytes_;
  std::uint32_t value_pages_ = 0;  ///< following pages that have no header, because they continue a large value
};

/// Returns false if the page is damaged.
bool Pages::renumber(std::uint64_t number, char* page) {
  const std::string_view bytes(page, page_bytes_);
  if (at<std::uint64_t>(bytes, 0) != number) return false;
  put_fixed(page, in_use_.before(number));
  const auto kind = at<std::uint16_t>(bytes, 10);
  if (kind == page_overflow) {
    value_pages_ = at<std::uint32_t>(bytes, 12) - 1;
    return value_pages_ < in_use_.end() - number;
  }
  const std::size_t nodes_end = at<std::uint16_t>(bytes, 12);
  if ((kind != page_branch && kind != page_leaf) || nodes_end > page_bytes_) return false;
  for (std::size_t place = page_header_bytes; place < nodes_end; place += 2) {
    const std::size_t node = at<std::uint16_t>(bytes, place);
    if (node + node_header_bytes > page_bytes_) return false;
    const auto flags = at<std::uint16_t>(bytes, node + 4);
    if (kind == page_branch) {
      const std::uint64_t child = at<std::uint32_t>(bytes, node) | std::uint64_t{flags} << 32;
      if (child >= in_use_.end()) return false;
      const std::uint64_t now = in_use_.before(child);
      put_fixed(page + node, static_cast<std::uint32_t>(now));
      put_fixed(page + node + 4, static_cast<std::uint16_t>(now >> 32));
    } else if ((flags & (node_big | node_tree)) != 0) {
      const std::size_t value = node + node_header_bytes + at<std::uint16_t>(bytes, node + 6);
      const std::size_t reference = (flags & node_big) != 0 ? value : value + root_in_tree_record;
      if (reference + sizeof(std::uint64_t) > page_bytes_ || !renumber_reference(page + reference)) return false;
    }
  }
  return true;
}

std::string meta_pages(const MetaPage& meta, const PagesInUse& in_use) {
  const std::uint64_t root = TreeRecord::of(meta.main_tree()).root;
  MetaPage compacted = meta.compacted(root == no_page ? root : in_use.before(root), in_use.before(in_use.end()) - 1);
  std::string pages;
  for (std::uint64_t number = 0; number < first_page; ++number) {
    put_fixed(compacted.bytes.data(), number);
    pages += compacted.bytes;
    pages.resize((number + 1) * meta.page_bytes());
  }
  return pages;
}

}  // namespace

Result<Copied> copy_compacted(files::File& from, const MetaPage& meta, files::File& to,
                              const CompactCopyOptions& options) {
  const std::uint64_t page_bytes = meta.page_bytes();
  const auto in_use = PagesInUse::of(from, meta);
  if (!in_use) return fail(in_use.error());
  const std::uint64_t total_bytes = in_use->before(in_use->end()) * page_bytes;
  // Not File::allocate(), because that writes the whole file on some network file systems.
  if (options.claims_space &&
      ::fallocate(to.descriptor(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(total_bytes)) != 0 && errno == ENOSPC) {
    return fail(Errc::disk_full, fmt::format("the disk has no room for a copy of {} bytes", total_bytes));
  }
  Target target(to, options.stays_cached);
  if (auto done = target.append(meta_pages(meta, *in_use)); !done) return fail(done.error());
  Pages pages(*in_use, meta.page_bytes());
  for (std::uint64_t page = first_page; page < in_use->end();) {
    if (!in_use->contains(page)) {
      ++page;
      continue;
    }
    const auto begun = std::chrono::steady_clock::now();
    const std::uint64_t count = std::min(piece_bytes / page_bytes, in_use->end() - page);
    auto bytes = from.read_at(page * page_bytes, count * page_bytes);
    if (!bytes) return fail(bytes.error());
    if (auto done = pages.take(page, *bytes); !done) return fail(done.error());
    if (auto done = target.append(*bytes); !done) return fail(done.error());
    page += count;
    options.progress(static_cast<double>(page) / static_cast<double>(in_use->end()));
    const auto took = std::chrono::steady_clock::now() - begun;
    if (options.yields()) std::this_thread::sleep_for(std::min(took * rest_factor, rest_max));
  }
  auto copied = target.finish();
  if (copied && copied->bytes != total_bytes) {
    return fail(Errc::damaged, "data.mdb ends before the last page that it uses");
  }
  return copied;
}

}  // namespace flotilla::state

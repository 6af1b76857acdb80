#include "journal/spool.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

#include <fmt/format.h>

namespace flotilla::journal {
namespace {

constexpr std::array<std::string_view, 4> parcel_suffixes{".own", ".fetched", ".mark", ".kept"};
/// Even a nearly full disk must pass volumes on to an archive that works.
constexpr std::uint64_t spool_bytes_min = 16U << 20;
/// Kept volumes take at most this part of the spool.
constexpr std::uint64_t kept_divisor = 16;

Span span_of(const Parcel& parcel) {
  return {parcel.volume.before.index, std::min(parcel.volume.last.index, parcel.trusted)};
}

Result<void> unless_gone(const Result<void>& done) {
  return done || done.error() == Errc::not_found ? Result<void>() : done;
}

}  // namespace

std::string archive_note_path(const std::filesystem::path& data_dir) {
  return data_dir / spool_name / "archive";
}

Spool::Spool(files::FileSystem& files, const Options& options)
    : files_(files),
      folder_(options.data_dir / spool_name),
      bytes_max_(options.journal_spool_bytes_max),
      reserve_bytes_(options.disk_reserve_bytes),
      room_bytes_(bytes_max_) {}

std::string Spool::path_of(const File& file) const {
  const Volume& volume = file.parcel.volume;
  return fmt::format("{}/{:016}-{}-{}-{}-{}-{}-{}-{}{}", folder_, file.parcel.sequence, volume.before.index.value,
                     volume.before.digest, volume.last.index.value, volume.last.digest, volume.agreed.value,
                     file.parcel.log_end.value, file.bytes,
                     parcel_suffixes.at(static_cast<std::size_t>(file.parcel.kind)));
}

std::optional<Spool::File> Spool::parse(const std::string& name) const {
  File file;
  Volume& volume = file.parcel.volume;
  std::istringstream in(name);
  for (std::uint64_t* const number :
       {&file.parcel.sequence, &volume.before.index.value, &volume.before.digest, &volume.last.index.value,
        &volume.last.digest, &volume.agreed.value, &file.parcel.log_end.value, &file.bytes})
    (in >> *number).ignore();
  for (std::size_t kind = 0; kind < parcel_suffixes.size(); ++kind) {
    if (name.ends_with(parcel_suffixes.at(kind))) file.parcel.kind = static_cast<Parcel::Kind>(kind);
  }
  return path_of(file) == folder_ + "/" + name ? std::optional(file) : std::nullopt;
}

Result<void> Spool::load(const DigestAt& applied) {
  const auto names = files_.list(folder_);
  if (!names) return unless_gone(fail(names.error()));
  std::map<std::uint64_t, File> found;
  for (const std::string& name : *names) {
    if (const auto file = parse(name)) found.emplace(file->parcel.sequence, *file);
  }
  if (auto judged = judge(found, applied); !judged) return judged;
  for (const auto& [sequence, file] : found) {
    sequence_ = sequence;
    insert(file);
  }
  return {};
}

/// Follows the digests back from the database. Before a break, only what a majority had confirmed can be trusted.
Result<void> Spool::judge(std::map<std::uint64_t, File>& found, DigestAt anchor) const {
  Index trusted = no_end;
  for (auto at = found.rbegin(); at != found.rend(); ++at) {
    Parcel& parcel = at->second.parcel;
    const Volume& named = parcel.volume;
    if (parcel.kind == Parcel::Kind::fetched) continue;
    parcel.trusted = {};
    if (parcel.kind == Parcel::Kind::mark || named.before.index > anchor.index) continue;
    bool is_linked = named.last == anchor;
    if (named.last.index > anchor.index) {
      const auto volume = read_volume(files_, path_of(at->second));
      if (!volume && !is_lasting(volume.error())) return fail(volume.error());
      is_linked = volume && volume->passes(anchor);
    }
    if (!is_linked && std::min(named.agreed, named.last.index) >= anchor.index) continue;
    trusted = std::max(is_linked ? trusted : Index(), named.agreed);
    parcel.trusted = std::min(trusted, anchor.index);
    anchor = named.before;
  }
  return {};
}

/// A single command may write more than the limit, and must not cause a gap.
std::uint64_t Spool::weight_of(const File& file) const {
  return std::min(disk_bytes(file.bytes), bytes_max_ / 4);
}

void Spool::insert(const File& file) {
  const std::lock_guard lock(mutex_);
  const Parcel& parcel = file.parcel;
  Queue& queue = parcel.kind == Parcel::Kind::kept ? kept_ : waiting_;
  queue.files.emplace(parcel.sequence, file);
  queue.bytes += disk_bytes(file.bytes);
  queue.weight += weight_of(file);
  if (parcel.kind == Parcel::Kind::mark && parcel.number != 0) marks_.emplace(parcel.sequence, parcel.volume.agreed);
}

void Spool::erase(Queue& queue, std::uint64_t sequence) {
  const std::lock_guard lock(mutex_);
  const auto gone = queue.files.extract(sequence);
  queue.bytes -= disk_bytes(gone.mapped().bytes);
  queue.weight -= weight_of(gone.mapped());
  marks_.erase(sequence);
}

/// `why` is set if the archive does not have the file.
Result<void> Spool::discard(Queue& queue, std::uint64_t sequence, std::string_view why) {
  const File file = queue.files.at(sequence);
  if (auto removed = files::remove_if_exists(files_, path_of(file)); !removed) return removed;
  erase(queue, sequence);
  if (why.empty() || file.parcel.kind != Parcel::Kind::own) return {};
  last_loss_ = why;
  const std::lock_guard lock(mutex_);
  lost_through_ = std::max(lost_through_, file.parcel.volume.last.index);
  return {};
}

/// The spool leaves half of the free space to the database, because a full disk would stop the commands.
Result<void> Spool::make_room(std::uint64_t weight) {
  const std::uint64_t half = files_.free_bytes(folder_).value_or(UINT64_MAX) / 2 + (waiting_.bytes + kept_.bytes) / 2;
  const std::uint64_t room = std::min(bytes_max_, std::max(spool_bytes_min, half - std::min(half, reserve_bytes_ / 2)));
  {
    const std::lock_guard lock(mutex_);
    room_bytes_ = room;
  }
  Result<void> done;
  while (done && waiting_.weight + kept_.weight + weight > room) {
    const auto oldest = std::ranges::find_if(
        waiting_.files, [](const auto& one) { return one.second.parcel.kind != Parcel::Kind::mark; });
    if (!kept_.files.empty()) {
      done = discard(kept_, kept_.files.begin()->first);
    } else if (oldest != waiting_.files.end()) {
      done =
          discard(waiting_, oldest->first,
                  room == bytes_max_ ? "they had to wait for the archive, and exceeded Options::journal_spool_bytes_max"
                                     : "they had to wait for the archive, and the disk of the data was nearly full");
    } else {
      break;
    }
  }
  return done;
}

Result<void> Spool::add(Parcel parcel) {
  const std::string head = encode_head(parcel.volume);
  const SharedBytes records = std::exchange(parcel.volume.records, {});
  parcel.volume.schema.reset();
  const std::lock_guard changing(change_mutex_);
  parcel.sequence = ++sequence_;
  const File file{std::move(parcel), head.size() + records.size()};
  Result<void> done = has_folder_ ? Result<void>() : files_.make_directory(folder_);
  if (done && !has_folder_) done = files_.sync_directory(files::directory_of(folder_));
  if (done) done = make_room(weight_of(file));
  if (done) done = write_volume(files_, path_of(file), head, records.view());
  has_folder_ = done.has_value();
  if (done) insert(file);
  if (!done) static_cast<void>(files_.remove(path_of(file)));  // the next start would find it out of order
  return done;
}

void Spool::distrust_after(Index last_right) {
  const std::scoped_lock locks(change_mutex_, mutex_);
  Index later_agreed;
  DigestAt later_before;
  for (Queue* const queue : {&waiting_, &kept_}) {
    for (auto at = queue->files.rbegin(); at != queue->files.rend(); ++at) {
      Parcel& parcel = at->second.parcel;
      if (parcel.kind == Parcel::Kind::fetched || parcel.kind == Parcel::Kind::mark) continue;
      later_agreed = std::max(parcel.volume.last == later_before ? later_agreed : Index(), parcel.volume.agreed);
      later_before = parcel.volume.before;
      parcel.trusted = std::min(parcel.trusted, std::max(last_right, later_agreed));
    }
  }
}

Result<std::optional<Parcel>> Spool::next(std::uint64_t after) {
  const std::lock_guard changing(change_mutex_);
  for (auto at = waiting_.files.upper_bound(after); at != waiting_.files.end();
       at = waiting_.files.upper_bound(after)) {
    Parcel parcel = at->second.parcel;
    auto volume = parcel.kind == Parcel::Kind::mark ? parcel.volume : read_volume(files_, path_of(at->second));
    if (volume) {
      parcel.volume = std::move(*volume);
      if (!last_loss_.empty()) parcel.break_before = last_loss_;
      return parcel;
    }
    if (!is_lasting(volume.error())) return fail(volume.error());
    if (auto gone = discard(waiting_, at->first, "their file in the data directory was damaged or removed"); !gone)
      return fail(gone.error());
  }
  return std::nullopt;
}

/// The change is durable before the next parcel goes, so a crash repeats at most the newest one.
Result<void> Spool::archived(std::uint64_t sequence, Index consumed) {
  const std::lock_guard changing(change_mutex_);
  const auto at = waiting_.files.find(sequence);
  if (at == waiting_.files.end()) return {};
  File kept = at->second;
  const bool is_own = std::exchange(kept.parcel.kind, Parcel::Kind::kept) == Parcel::Kind::own;
  const bool stays = is_own && span_of(kept.parcel).last > consumed;
  const std::string path = path_of(at->second);
  Result<void> done = unless_gone(stays ? files_.rename(path, path_of(kept)) : files_.remove(path));
  if (done) done = unless_gone(files_.sync_directory(folder_));
  if (!done) return done;
  if (is_own) last_loss_ = {};
  if (stays) insert(kept);
  erase(waiting_, sequence);
  return {};
}

Result<void> Spool::release(Index consumed) {
  const std::lock_guard changing(change_mutex_);
  Result<void> done;
  while (done && !kept_.files.empty()) {
    const Parcel& oldest = kept_.files.begin()->second.parcel;
    if (span_of(oldest).last > consumed && kept_.bytes <= room_bytes_ / kept_divisor) break;
    done = discard(kept_, oldest.sequence);
  }
  return done;
}

std::optional<Spool::File> Spool::find(Index position) const {
  const std::lock_guard lock(mutex_);
  for (const Queue* const queue : {&waiting_, &kept_}) {
    for (auto at = queue->files.rbegin(); at != queue->files.rend(); ++at) {
      if (span_of(at->second.parcel).continues(position)) return at->second;
    }
  }
  return std::nullopt;
}

/// A file that has just gone is in the archive.
Result<std::optional<Found>> Spool::read(Index position) const {
  const std::optional<File> file = find(position);
  if (!file) return std::nullopt;
  auto volume = read_volume(files_, path_of(*file));
  if (volume) return Found{std::move(*volume), span_of(file->parcel).last};
  if (is_lasting(volume.error())) return std::nullopt;
  return fail(volume.error());
}

std::vector<Span> Spool::spans() const {
  const std::lock_guard lock(mutex_);
  std::vector<Span> spans;
  for (const Queue* const queue : {&kept_, &waiting_}) {
    for (const auto& [sequence, file] : queue->files) append(spans, span_of(file.parcel));
  }
  return spans;
}

Spool::State Spool::state() const {
  const std::lock_guard lock(mutex_);
  State state{waiting_.bytes, waiting_.weight < room_bytes_ / 2, lost_through_};
  for (const auto& [sequence, last_right] : marks_) state.marked = std::min(state.marked, last_right);
  return state;
}

}  // namespace flotilla::journal

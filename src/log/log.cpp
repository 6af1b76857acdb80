#include "log/log.hpp"

#include <algorithm>
#include <chrono>
#include <random>
#include <tuple>
#include <utility>

#include <sys/uio.h>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/histogram.hpp"
#include "files/inode.hpp"
#include "log/block_image.hpp"
#include "log/format.hpp"
#include "log/log_check.hpp"
#include "log/log_map.hpp"
#include "log/log_reader.hpp"
#include "log/recovery.hpp"
#include "log/segments.hpp"
#include "log/synced_position.hpp"

namespace flotilla::log {
namespace {

using Entries = std::span<const raft::Entry* const>;
/// The last entry that a reset log no longer has.
using Reset = std::optional<std::pair<Index, Term>>;
using Clock = std::chrono::steady_clock;  // only measures; no decision depends on it

std::uint64_t draw_stream_id() {
  std::random_device device;
  const std::uint64_t high = device();
  return (high << 32) | device() | 1;  // never 0
}

/// The newest block, and what it says.
struct StreamEnd {
  std::uint64_t stream;
  std::uint64_t number;
  std::uint64_t durable;  ///< number of the newest block that is durable, and so are all blocks before it
  std::uint32_t crc;
  raft::HardState hard_state;
  Index commit_index;
  DigestAt applied;  ///< the newest mark; may be newer than that of the block
};

/// The group of writes that is being appended. The entries belong to the caller.
struct Group {
  raft::HardState hard_state;
  Index commit_index;
  std::vector<const raft::Entry*> entries;
  std::size_t written = 0;  ///< number of entries that are in the log
};

}  // namespace

struct Log::Impl {
  Impl(files::FileSystem& file_system, LogOptions log_options, Chain chain)
      : files(file_system),
        options(std::move(log_options)),
        end{.stream = chain.stream,
            .number = chain.number,
            .durable = chain.number,  // Segments::sync_tail() makes this true
            .crc = chain.crc,
            .hard_state = chain.hard_state,
            .commit_index = chain.commit_index,
            .applied = chain.marks.empty() ? DigestAt{} : chain.marks.back()},
        map(std::move(chain.map)),
        segments(file_system, options, std::move(chain.segments)) {
    if (end.stream == 0) end.stream = options.stream_id != 0 ? options.stream_id : draw_stream_id();
  }

  Result<void> settle(const Chain& chain);
  Result<void> open_synced_position(bool is_new);
  Result<void> open_applied_position(Recovered& recovered, files::FileSystem::Mode mode);

  void begin_group();
  void gather(std::span<const Write> writes);
  void take_hard_state(const raft::HardState& state);
  void take_entry(const raft::Entry& entry);
  Result<void> append_gathered();
  std::size_t fitting(std::size_t from) const;
  Result<void> write_block(Entries block, Reset reset);
  BlockHeader next_header(Entries block, Reset reset) const;
  void remember(const BlockHeader& header, Entries block);

  Result<void> sync_active();
  Result<void> sync();
  Result<void> note_durable();
  Result<void> check_files();
  Result<Checked> check(std::size_t bytes);
  Result<void> leave_damaged_segment();
  bool trails(Index entry, Index first, Trailing trailing) const;
  Result<void> trim(Index first, Trailing trailing);

  /// Runs one call. After an error, or an exception in the middle of the call, memory and disk may differ. The log
  /// therefore refuses all later calls. A full disk is no such error: it never comes from a sync, and a block of which
  /// only a part was written has no effect.
  template <class Call>
  auto run(Call call) -> decltype(call()) {
    if (failure) return fail(*failure);
    failure.emplace(Errc::stopped, "a call to the log was interrupted");
    auto result = call();
    if (result || result.error() == Errc::disk_full) {
      failure.reset();
    } else {
      failure = result.error();
    }
    return result;
  }

  files::FileSystem& files;
  const LogOptions options;

  StreamEnd end;
  LogMap map;
  Segments segments;
  Group group;       ///< kept for its memory, like the image
  BlockImage image;  ///< of the block that is written
  std::unique_ptr<files::File> synced_position;
  std::unique_ptr<files::File> applied_position;  ///< the same file, for the apply thread
  std::uint64_t noted = 0;                        ///< the block that synced_position names, if this run wrote it
  Histogram write_time, sync_time;
  std::optional<Error> failure;
  std::optional<LogCheck> checking;
  std::optional<Error> damage;  ///< that a check has found
  std::uint64_t damaged_segment = 0;
};

// --- Opening

// Until here, recovery has changed nothing. After each step it would find the same log again.
Result<void> Log::Impl::settle(const Chain& chain) {
  if (Result<void> done = segments.remove_temporaries(); !done) return done;
  if (Result<void> done = open_synced_position(chain.number == 0); !done) return done;
  if (Result<void> done = segments.sync_tail(chain); !done) return done;
  if (Result<void> done = segments.prepare(chain); !done) return done;
  // The next block records that everything recovered is durable. Later damage to it can then be told from a torn tail.
  // After a cut, the block also names its predecessor, in a new segment. So what remains after that predecessor is
  // ignored for good.
  const bool unprotected = !chain.unsynced.empty() && !chain.idle;
  // A new log gets its first block now, so a log without any block has lost what it held.
  const bool created = chain.number == 0;
  if (!chain.torn && !unprotected && !created) return {};
  begin_group();
  return append_gathered();
}

Result<void> Log::Impl::open_synced_position(bool is_new) {
  if (is_new) {
    if (Result<void> done = create_synced_position(files, options.directory, {end.stream, 0}); !done) return done;
  }
  Result<std::unique_ptr<files::File>> file =
      files.open(synced_position_path(options.directory), files::FileSystem::Mode::open);
  if (!file) return fail(std::move(file.error()));
  synced_position = std::move(*file);
  return {};
}

Result<void> Log::Impl::open_applied_position(Recovered& recovered, files::FileSystem::Mode mode) {
  auto file = files.open(synced_position_path(options.directory), mode);
  if (!file) return fail(std::move(file.error()));
  applied_position = std::move(*file);
  const auto bytes = applied_position->read_at(synced_position_bytes, applied_position_bytes);
  if (!bytes) return fail(bytes.error());
  const auto position = decode_applied_position(*bytes);
  if (!position || position->stream != end.stream) return {};
  // A power loss may have kept the position, but not its entry.
  const Index index = position->mark.index;
  const bool in_log = index >= map.first_index() && index <= map.last_index() && map.term_at(index) == position->term;
  if (in_log && index > end.applied.index) recovered.marks.push_back(position->mark);
  return {};
}

// --- Appending

void Log::Impl::begin_group() {
  group.hard_state = end.hard_state;
  group.commit_index = end.commit_index;
  group.entries.clear();
  group.written = 0;
}

void Log::Impl::take_hard_state(const raft::HardState& state) {
  FLOTILLA_ASSERT(state.term >= group.hard_state.term);
  FLOTILLA_ASSERT(state.term > group.hard_state.term || !group.hard_state.voted_for ||
                  state.voted_for == group.hard_state.voted_for);
  group.hard_state = state;
}

// An entry may replace others of the same group. Those are never written, because no one was told that they are
// durable.
void Log::Impl::take_entry(const raft::Entry& entry) {
  FLOTILLA_ASSERT(entry.index > end.commit_index);
  FLOTILLA_ASSERT(raft::record_crc(entry) == entry.crc);
  FLOTILLA_ASSERT(entry.payload.size() <= options.payload_bytes_max);
  std::vector<const raft::Entry*>& entries = group.entries;
  while (!entries.empty() && entries.back()->index >= entry.index) entries.pop_back();
  if (entries.empty()) {
    FLOTILLA_ASSERT(entry.index <= map.last_index().next());
    const bool after_known = entry.index > map.first_index();
    FLOTILLA_ASSERT(!after_known || map.term_at(entry.index.previous()) <= entry.term);
  } else {
    FLOTILLA_ASSERT(entry.index == entries.back()->index.next());
    FLOTILLA_ASSERT(entry.term >= entries.back()->term);
  }
  entries.push_back(&entry);
}

void Log::Impl::gather(std::span<const Write> writes) {
  begin_group();
  for (const Write& write : writes) {
    if (write.hard_state) take_hard_state(*write.hard_state);
    for (const raft::Entry& entry : write.entries) take_entry(entry);
    group.commit_index = std::max(group.commit_index, write.commit_index);
  }
  FLOTILLA_ASSERT(group.entries.empty() || group.entries.back()->term <= group.hard_state.term);
}

// The whole group becomes one block, unless it is larger than a segment.
Result<void> Log::Impl::append_gathered() {
  do {
    const std::size_t count = fitting(group.written);
    if (Result<void> done = write_block(std::span(group.entries).subspan(group.written, count), std::nullopt); !done) {
      return done;
    }
    group.written += count;
  } while (group.written < group.entries.size());
  return {};
}

/// Number of entries from `from` on that go into the next block: all that a segment can hold, but at least one.
std::size_t Log::Impl::fitting(std::size_t from) const {
  const std::uint64_t room = segments.block_bytes_max();
  std::uint64_t bytes = block_header_bytes;
  std::size_t count = 0;
  for (; from + count < group.entries.size(); ++count) {
    bytes += raft::record_bytes(*group.entries[from + count]);
    if (count > 0 && bytes > room) break;
  }
  return count;
}

BlockHeader Log::Impl::next_header(Entries block, Reset reset) const {
  BlockHeader header;
  header.is_reset = reset.has_value();
  header.stream = end.stream;
  header.segment = segments.active_id();
  header.offset = segments.offset();
  header.number = end.number + 1;
  header.bytes = block_bytes(block);
  header.records = static_cast<std::uint32_t>(block.size());
  header.previous_crc = end.crc;
  header.durable_through = end.durable;

  header.first_index = block.empty() ? Index{} : block.front()->index;
  header.last_index = map.last_index();
  header.last_term = map.last_term();
  if (!block.empty()) header.last_index = block.back()->index;
  if (!block.empty()) header.last_term = block.back()->term;
  if (reset) std::tie(header.last_index, header.last_term) = *reset;
  header.hard_state = group.hard_state;
  // An applied entry is committed. So the next start applies all entries again up to the newest mark.
  header.commit_index = std::min(std::max(group.commit_index, end.applied.index), header.last_index);
  FLOTILLA_ASSERT(header.commit_index >= end.commit_index);
  header.applied = end.applied;
  FLOTILLA_ASSERT(header.applied.index <= header.commit_index);
  return header;
}

Result<void> Log::Impl::write_block(Entries block, Reset reset) {
  const std::uint64_t bytes = whole_sectors(block_bytes(block));
  if (!segments.has_room(bytes)) {
    if (Result<void> done = sync(); !done) return done;  // the segment is never synced again
    if (Result<void> done = segments.begin_next(); !done) return done;
  }
  segments.order_next(bytes);
  const Clock::time_point begun = Clock::now();
  BlockHeader header = next_header(block, reset);
  image.build(header, block);
  if (Result<void> done = segments.write(image.parts()); !done) return done;
  write_time.add(Clock::now() - begun);
  // A term must never be used twice, or the mark of a lost entry could be taken for that of a new one.
  const bool durably = options.sync_each_group || reset || header.hard_state.term != end.hard_state.term;
  if (durably) {
    if (Result<void> done = sync_active(); !done) return done;
  }
  remember(header, block);
  if (durably) end.durable = end.number;
  return {};
}

void Log::Impl::remember(const BlockHeader& header, Entries block) {
  if (header.is_reset) map.reset(header.last_index, header.last_term);
  if (!block.empty()) map.truncate(block.front()->index);
  std::uint64_t record = header.offset + block_header_bytes;
  for (const raft::Entry* const entry : block) {
    map.add(entry->index, entry->term, header.segment, header.offset, record);
    record += raft::record_bytes(*entry);
  }
  FLOTILLA_ASSERT(record == header.offset + header.bytes);
  FLOTILLA_ASSERT(map.last_index() == header.last_index);
  end.number = header.number;
  end.crc = header.crc;
  end.hard_state = header.hard_state;
  end.commit_index = header.commit_index;
  segments.advance(whole_sectors(header.bytes));
}

// --- Durability

Result<void> Log::Impl::sync_active() {
  const Clock::time_point begun = Clock::now();
  auto done = segments.sync();
  sync_time.add(Clock::now() - begun);
  return done;
}

Result<void> Log::Impl::sync() {
  if (end.durable == end.number) return {};
  if (Result<void> done = sync_active(); !done) return done;
  end.durable = end.number;
  return {};
}

Result<void> Log::Impl::note_durable() {
  if (noted == end.durable) return {};
  auto bytes = encode(SyncedPosition{end.stream, end.durable});
  const iovec part{bytes.data(), bytes.size()};
  Result<void> done = synced_position->write_at(0, &part, 1);
  // Some file systems need space to overwrite a file. What the file said before is still true.
  if (!done && done.error() == Errc::disk_full) return {};
  if (done) noted = end.durable;
  return done;
}

Result<void> Log::Impl::check_files() {
  if (synced_position->descriptor() < 0) return {};  // no other program can reach files in memory
  if (const auto lost = segments.find_lost()) {
    if (Result<void> done = sync(); !done) return done;  // the file may only have been moved, and may come back
    return fail(Errc::not_found, *lost + " was removed, replaced or emptied");
  }
  if (!files::is_lost(synced_position_path(options.directory), synced_position_bytes, synced_position.get())) return {};
  if (Result<void> done = open_synced_position(true); !done) return done;
  noted = 0;
  return note_durable();
}

Result<Log::Checked> Log::Impl::check(std::size_t bytes) {
  if (damaged_segment < segments.oldest_id()) {
    if (!checking) checking.emplace(segments, options, end.stream, end.number);
    const auto read = checking->step(bytes);
    if (read && checking->is_complete()) checking.reset();
    if (read) return Checked{*read, !checking};
    if (read.error() == Errc::disk_full) return fail(read.error());
    // The member saves its database if a file is lost, so that must not be taken for other damage.
    if (auto present = check_files(); !present) return fail(present.error());
    damage = read.error();
    damaged_segment = checking->last_opened();
  }
  if (auto left = leave_damaged_segment(); !left && left.error() != Errc::disk_full) return fail(left.error());
  const std::optional<Index> newest = map.newest_in_front(damaged_segment);
  return Checked{.damage = damage, .sound_from = newest ? newest->next() : map.first_index()};
}

/// A trim can remove a segment only if a later one has a block.
Result<void> Log::Impl::leave_damaged_segment() {
  if (segments.active_id() == damaged_segment) {
    if (Result<void> begun = sync().and_then([this] { return segments.begin_next(); }); !begun) return begun;
  }
  if (segments.offset() > 0) return {};
  begin_group();
  return append_gathered();
}

/// Whether `entry`, the last one of the oldest segment, is close enough before `first` to be kept.
bool Log::Impl::trails(Index entry, Index first, Trailing trailing) const {
  if (first - entry > trailing.entries) return false;
  const std::uint64_t needed = map.mark_at(std::min(first, map.last_index())).segment;
  return segments.bytes_between(segments.oldest_id(), needed) < trailing.bytes;
}

// If no descriptor is free, a removal cannot be made durable. The next trim then begins with that.
Result<void> Log::Impl::trim(Index first, Trailing trailing) {
  for (;;) {
    if (Result<void> done = segments.sync_removal(); !done) return done;
    if (!segments.can_remove_oldest()) return {};
    const std::uint64_t oldest = segments.oldest_id();
    const std::optional<Index> newest = map.newest_in_front(oldest);
    if (newest && (*newest >= first || trails(*newest, first, trailing))) return {};
    // What stays must begin with a durable block, because the term and vote are in it.
    if (Result<void> done = sync(); !done) return done;
    if (Result<void> done = segments.remove_oldest(); !done) return done;
    map.drop_front(oldest);
  }
}

// --- Log

Log::Log(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Log::~Log() = default;

Result<std::unique_ptr<Log>> Log::open(files::FileSystem& files, const LogOptions& given) {
  LogOptions options = given;
  options.segment_bytes = whole_sectors(std::max<std::size_t>(options.segment_bytes, sector_bytes));
  if (Result<void> done = files.make_directory(options.directory); !done) return fail(std::move(done.error()));
  if (Result<void> done = files.sync_directory(files::directory_of(options.directory)); !done) {
    return fail(std::move(done.error()));
  }
  Result<Chain> chain = walk(files, options);
  if (!chain) return fail(std::move(chain.error()));
  std::unique_ptr<Log> log = read_only(files, options, *chain);
  if (chain->number == 0 && !options.creates) {
    log->impl_->failure.emplace(Errc::damaged, options.directory + " holds no log");
    return log;
  }
  if (Result<void> done = log->impl_->settle(*chain); !done) return fail(std::move(done.error()));
  if (auto done = log->impl_->open_applied_position(log->recovered_, files::FileSystem::Mode::open); !done)
    return fail(std::move(done.error()));
  return log;
}

std::unique_ptr<Log> Log::read_only(files::FileSystem& files, const LogOptions& options, const Chain& chain) {
  std::unique_ptr<Log> log(new Log(std::make_unique<Impl>(files, options, chain)));
  log->recovered_ = Recovered{.hard_state = chain.hard_state,
                              .commit_index = chain.commit_index,
                              .first_index = chain.map.first_index(),
                              .last_index = chain.map.last_index(),
                              .last_term = chain.map.last_term(),
                              .torn_tail = chain.torn,
                              .marks = chain.marks,
                              .blocks = chain.number};
  return log;
}

Result<void> Log::read_newest_mark() {
  return impl_->open_applied_position(recovered_, files::FileSystem::Mode::read);
}

void Log::applied(Term term, const DigestAt& mark) {
  if (mark.index <= impl_->end.applied.index || mark.index > last_index()) return;
  if (mark.index < first_index() || impl_->map.term_at(mark.index) == term) impl_->end.applied = mark;
}

Result<void> Log::note_applied(Term term, const DigestAt& mark) {
  const auto bytes = encode(AppliedPosition{impl_->end.stream, term, mark});
  auto done = impl_->applied_position->write_at(synced_position_bytes, {bytes.data(), bytes.size()});
  if (!done && done.error() == Errc::disk_full) return {};  // as in note_durable()
  return done;
}

Result<void> Log::append(std::span<const Write> group) {
  return impl_->run([&]() -> Result<void> {
    if (impl_->group.written < impl_->group.entries.size()) {
      return fail(Errc::disk_full,
                  "the disk is full, and the log has not yet written the entries before these. These entries were not "
                  "written either. Free disk space");
    }
    impl_->gather(group);
    return impl_->append_gathered();
  });
}

Result<void> Log::resume() {
  return impl_->run([&] { return impl_->append_gathered(); });
}

Result<void> Log::sync() {
  return impl_->run([&] { return impl_->sync(); });
}

Result<void> Log::note_durable() {
  return impl_->run([&] { return impl_->note_durable(); });
}

Result<void> Log::check_files() {
  return impl_->run([&] { return impl_->check_files(); });
}

Result<Log::Checked> Log::check(std::size_t bytes) {
  return impl_->run([&] { return impl_->check(bytes); });
}

Result<void> Log::reset(Index last, Term last_term) {
  return impl_->run([&] {
    FLOTILLA_ASSERT(last >= impl_->end.commit_index);
    impl_->group.hard_state = impl_->end.hard_state;
    impl_->group.commit_index = last;
    return impl_->write_block({}, std::pair(last, last_term));
  });
}

Result<void> Log::trim(Index first, Trailing trailing) {
  return impl_->run([&] { return impl_->trim(first, trailing); });
}

Result<std::vector<raft::Entry>> Log::read(Index first, std::size_t bytes_max) {
  if (impl_->failure) return fail(*impl_->failure);
  if (first < impl_->map.first_index()) return fail(Errc::not_found, fmt::format("entry {} was trimmed", first.value));
  LogReader reader(impl_->segments, impl_->map, impl_->end.stream, impl_->options);
  return impl_->run([&]() -> Result<std::vector<raft::Entry>> {
    auto entries = reader.read(first, bytes_max);
    if (entries || entries.error() != Errc::damaged) return entries;
    // The member saves its database if a file is lost, so that must not be taken for other damage.
    if (auto checked = impl_->check_files(); !checked) return fail(std::move(checked.error()));
    return entries;
  });
}

Result<Term> Log::term_at(Index index) {
  if (impl_->failure) return fail(*impl_->failure);
  if (index < impl_->map.first_index() || index > impl_->map.last_index()) {
    return fail(Errc::not_found, fmt::format("entry {} is not in the log", index.value));
  }
  return impl_->map.term_at(index);
}

std::vector<raft::TermRun> Log::terms_until(Index last) const {
  return impl_->map.terms_until(last);
}

Index Log::first_index() const {
  return impl_->map.first_index();
}

Index Log::last_index() const {
  return impl_->map.last_index();
}

std::uint64_t Log::bytes() const {
  return impl_->segments.bytes();
}

const Histogram& Log::write_times() const {
  return impl_->write_time;
}

const Histogram& Log::sync_times() const {
  return impl_->sync_time;
}

}  // namespace flotilla::log

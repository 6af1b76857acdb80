#include "journal/archiver.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "journal/fingerprints.hpp"

namespace flotilla::journal {
namespace {

Result<void> make_folder(files::FileSystem& files, const std::filesystem::path& path, bool with_parents = false) {
  auto made = files.make_directory(path);
  if (!made && made.error() == Errc::not_found && with_parents && path.has_relative_path())
    made = make_folder(files, path.parent_path(), true).and_then([&] { return files.make_directory(path); });
  return made.and_then([&] { return files.sync_directory(path.parent_path()); });
}

/// Returns the entry after which no volume is missing.
Index after_last_hole(const std::deque<ArchiveFile>& volumes) {
  Index reached;
  Index hole;
  for (const ArchiveFile& volume : volumes) {
    if (volume.before > reached) hole = volume.before;
    reached = volume.last;
  }
  return hole;
}

/// Copies the sizes and the trust from an earlier listing of the same chain. They still hold, because files never
/// change.
void carry_over(Chain& chain, const Chain& known) {
  for (ArchiveFile& volume : chain.volumes) {
    const auto same = std::ranges::lower_bound(known.volumes, volume.last, {}, &ArchiveFile::last);
    if (same == known.volumes.end() || same->last != volume.last || same->time != volume.time) continue;
    if (same->before == volume.before) volume.bytes = same->bytes;
    chain.trusted = std::min(known.trusted, volume.last);
  }
}

/// The trusted entries of the chain that follow its last missing volume.
Span trusted_span(const Chain& chain) {
  if (chain.volumes.empty()) return {};
  return {std::max(chain.whole_after, chain.volumes.front().before), chain.usable(chain.trusted)};
}

}  // namespace

Archiver::Archiver(const Parts& parts, NodeId member, const DigestAt& applied, Index log_end, std::uint64_t start_time)
    : files_(parts.archive),
      local_(parts.local),
      options_(parts.options),
      lineage_(parts.lineage),
      member_(member),
      start_log_end_(log_end),
      start_time_(start_time),
      view_{.anchor = {applied.index, applied.digest}} {}

Result<void> Archiver::begin_round(const ClusterId& cluster) {
  cluster_ = cluster;
  if (is_loaded_) return watch();
  // The first load is left to take(), so the archive is not opened before there is something to write.
  return has_begun_ ? load() : Result<void>();
}

Result<void> Archiver::end_round(Result<void> done, bool is_complete) {
  // If the archive has lost its newest files, an empty volume resumes the journal at once. Otherwise, an idle member
  // would have no backup until its next command.
  if (done && is_complete && newest_ && (!end_ || end_->index < newest_->volume.last.index)) done = take(*newest_);
  if (done) done = publish_backup();
  if (done && end_ && !has_archive_note_) {
    const std::string note = fmt::format("{}\n{}", own_prefix(), own().number);
    has_archive_note_ = files::write_file_durably(local_, archive_note_path(options_.data_dir), note).has_value();
  }
  // When the archive works again, another disk may be mounted there, so it must be listed again.
  if (!done && done.error() != Errc::disk_full) is_loaded_ = false;
  const std::lock_guard lock(mutex_);
  view_.failure = done ? std::nullopt : std::optional(done.error());
  check_invariants();
  return done;
}

void Archiver::check_invariants() const {
  if (!end_) return;
  FLOTILLA_ASSERT(has_own() && !chains_.back().volumes.empty());
  FLOTILLA_ASSERT(chains_.back().volumes.back().last == end_->index);
}

std::string Archiver::own_prefix() const {
  return (options_.journal_dir / cluster_.text() / to_string(member_)).lexically_normal();
}

/// Lists the chains of this member. It creates the archive's folders only on first use, because if they are missing
/// later, the disk is usually not mounted.
Result<std::vector<Chain>> Archiver::list_own() {
  const auto note = files::read_file(local_, archive_note_path(options_.data_dir));
  if (!note && !is_permanent(note.error())) return fail(note.error());
  has_archive_note_ = note && note->substr(0, note->rfind('\n')) == own_prefix();
  const std::filesystem::path folder = options_.journal_dir / cluster_.text();
  if (!has_archive_note_) {
    if (auto made = make_folder(files_, folder, true); !made) return fail(made.error());
    // An error is ignored. The member may lack permission to read the parent of a mount point, whose name is durable
    // anyway.
    static_cast<void>(files_.sync_directory(folder.parent_path().parent_path()));
  }
  auto chains = list_folders(files_, options_.journal_dir, cluster_);
  if (!chains && chains.error() != Errc::not_found) return chains;
  if (chains) std::erase_if(*chains, [&](const Chain& chain) { return chain.member != member_; });
  if (!chains || (chains->empty() && has_archive_note_)) {
    return fail(
        Errc::not_found,
        fmt::format("the files that this member has written to {} are missing. Check that its disk is mounted. "
                    "If they are gone for good, begin again with `mkdir -p {}`, as the member's user",
                    options_.journal_dir.string(), Chain::make(options_.journal_dir, cluster_, member_, 0, {}).path));
  }
  // The process that made the names may have been killed before it synced them.
  Result<void> done = files_.sync_directory(folder);
  for (Chain& chain : *chains) {
    if (done) done = list_files(files_, chain);
    if (done) done = files_.sync_directory(chain.path);
  }
  if (!done) return fail(done.error());
  infer_successions(*chains);
  return chains;
}

/// Lists the member's chains, and finds the end of the current one. It opens only the newest volume, because there can
/// be millions; measure() learns the sizes later.
Result<void> Archiver::load() {
  auto chains = list_own();
  if (!chains) return fail(chains.error());
  std::stable_partition(chains->begin(), chains->end(), [](const Chain& chain) { return chain.is_fetched; });
  // A run keeps to its chain, even if another writer has begun a later one.
  const std::string current = has_begun_ && has_own() ? own().path : "";
  std::stable_partition(chains->begin(), chains->end(), [&](const Chain& chain) { return chain.path != current; });
  std::uint64_t bytes = 0;
  for (Chain& chain : *chains) {
    if (const auto known = std::ranges::find(chains_, chain.path, &Chain::path); known != chains_.end())
      carry_over(chain, *known);
    chain.whole_after = after_last_hole(chain.volumes);
    chain.unmeasured = chain.volumes.size();
    bytes_since_backup_ = 0;
    for (const ArchiveFile& volume : chain.volumes) {
      bytes += disk_bytes(volume.bytes);
      if (chain.backups.empty() || chain.backups.back().last < volume.last)
        bytes_since_backup_ += disk_bytes(volume.bytes);
    }
    bytes += chain.backups.size() * disk_bytes(0);
  }
  {
    const std::lock_guard lock(mutex_);
    chains_.swap(*chains);
    view_.cluster = cluster_;
    ++view_.revision;
    status_.bytes = bytes;
  }
  end_.reset();
  fetched_end_.reset();
  knows_removed_ = false;
  for (const OtherChain& rival : has_own() && own().path == current ? find_rivals() : Succession()) {
    if (std::ranges::count(rivals_, rival.folder, &OtherChain::folder) == 0) rivals_.push_back(rival);
  }
  note_conflicts();
  if (has_own() && !own().volumes.empty()) {
    const auto last = read_volume(files_, own().volume_path(own().volumes.back()), own().volumes.back());
    if (!last && !is_permanent(last.error())) return fail(last.error());
    if (!last) log_line(options_.log_sink, LogLevel::warning, "{}", last.error().message());
    if (last && !own().wrong_after && !own().is_mixed && rivals_.empty()) end_ = last->last;
    if (last) agreed_ = std::min(last->agreed, last->last.index);
  }
  is_loaded_ = true;
  return {};
}

Result<void> Archiver::take(SpoolItem item) {
  if (auto loaded = is_loaded_ ? Result<void>() : load(); !loaded) return loaded;
  Volume& volume = item.volume;
  if (item.kind == SpoolItem::Kind::fetched) return take_fetched(volume);
  if (item.kind == SpoolItem::Kind::invalidation) {
    newest_.reset();
    // An invalidation from an earlier run is about an earlier database, so it does not affect what this run trusts.
    if (item.number != 0) distrust_after(volume.agreed);
    return invalidate_after(volume.agreed);
  }
  if (auto taken = take_own(item); !taken) return taken;
  has_begun_ = true;
  volume = {volume.last, volume.last, volume.time, volume.agreed};
  item.gap_reason = {};
  newest_ = item;
  const std::lock_guard lock(mutex_);
  if (item.trusted < volume.last.index || volume.last.index < view_.anchor.index) return {};
  view_.anchor = {volume.last.index, volume.last.digest};
  if (!std::exchange(view_.is_anchored, true)) ++view_.revision;
  return {};
}

Result<void> Archiver::take_own(const SpoolItem& item) {
  const auto goes_on = continues(item);
  if (!goes_on) return fail(goes_on.error());
  if (auto begun = *goes_on ? Result<void>() : begin_chain(item); !begun) return begun;
  Volume volume = item.volume;
  // A start applies entries again that the archive already has.
  if (end_ && volume.last.index <= end_->index) return {};
  check_invariants();
  FLOTILLA_ASSERT(end_ ? volume.before.index <= end_->index : own().volumes.empty());
  volume.agreed = std::max(agreed_, std::min(volume.agreed, volume.last.index));
  attempted_through_ = std::max(attempted_through_, volume.last.index);
  if (auto written = append_to(own(), volume); !written) return written;
  has_written_ = has_written_ || item.number != 0;
  if (!end_) {
    rivals_.clear();
    note_conflicts();
  }
  end_ = volume.last;
  agreed_ = volume.agreed;
  bytes_since_backup_ += disk_bytes(own().volumes.back().bytes);
  trust(item, volume.last.index);
  return {};
}

/// Returns whether the item continues or repeats the current chain. If their histories differ, this invalidates the end
/// of the chain or records a fork.
Result<bool> Archiver::continues(const SpoolItem& item) {
  const Volume& volume = item.volume;
  if (!end_ || end_->index < volume.before.index) return false;
  const DigestAt end = *end_;
  const Index last = std::min(volume.last.index, end.index);
  FingerprintReader fingerprints(files_);
  const auto is_shared = [&](Index index) {
    return match(fingerprints.at(own(), index), volume.fingerprint_at(index));
  };
  if (volume.before == end || is_shared(last)) {
    trust(item, last);
    return true;
  }
  // The chain can no longer be compared at that entry, usually because retention has removed the volume.
  const bool has_expired = last < end.index && !fingerprints.at(own(), last);
  const Index differing = first_difference(volume.before.index, last, is_shared);
  const std::uint64_t own_time = volume.fingerprint_at(last).value_or(Fingerprint()).time;
  // Equal times suggest the same log entry, for which the member has now computed other effects.
  const bool is_same_entry = own_time == 0 || fingerprints.at(own(), last).value_or(Fingerprint()).time == own_time;
  if (const auto& failure = fingerprints.failure()) return fail(*failure);
  // If the log did not reach the end of the chain at the start, the data directory is older than the archive.
  const bool log_reaches_end = end.index <= item.log_end;
  if (has_expired && log_reaches_end) return true;
  const bool is_exact = differing > volume.before.index;
  const Index shared = is_exact ? differing.previous() : differing;
  // The directory cannot have been replaced while this run wrote the chain, so another process has written there too.
  if (has_written_ && !is_same_entry) {
    rivals_.push_back({OtherChain::Kind::rival, std::string(own().folder()), shared});
    return false;
  }
  return (is_same_entry && log_reaches_end ? invalidate_after({}) : record_old_copy(item, shared, is_exact)).map([] {
    return false;
  });
}

/// Records that the data directory was replaced by an old copy, whose history leaves the current chain after the entry
/// `shared`. If `is_exact` is false, the histories may have parted earlier.
///
/// The fork's time is just before the copy's first new entry that advances the log time, which the first entry of a
/// term does not do. If the volume has no such entry, the time is that of the abandoned chain's end. The start of this
/// run limits it, because the clock of the abandoned branch may have been ahead.
Result<void> Archiver::record_old_copy(const SpoolItem& item, Index shared, bool is_exact) {
  const std::uint64_t end_time = own().usable_end().time;
  const auto before = is_exact ? FingerprintReader(files_).at(own(), item.volume.before.index) : std::nullopt;
  std::uint64_t previous = before && before->time != 0 ? before->time : end_time;
  const std::uint64_t estimate = std::min(end_time, start_time_);
  std::uint64_t time = estimate;
  item.volume.each([&](Index index, const state::EffectRecord& record, std::string_view) {
    const bool is_new = std::exchange(previous, record.time) < record.time && index > std::max(shared, item.log_end);
    if (is_new) time = record.time - 1;
    return !is_new;
  });
  // An item of an earlier run may have been spooled before the copy was made, so its times can be too early.
  if (item.number == 0 && !is_exact) time = std::max(time, estimate);
  return lineage_.add({Fork::Kind::old_copy, cluster_, shared, time});
}

Result<void> Archiver::begin_chain(const SpoolItem& item) {
  const Index begin = item.volume.before.index;
  const Lineage earlier = has_own() ? own().lineage : Lineage();
  // A copy of the data directory can also be ahead of the current chain, so that take_own() sees only a gap. It is
  // recognized by its lineage, which lacks the fork with which that chain began.
  const Lineage known = lineage_.forks();
  const bool is_recorded = !known.empty() && known.back().kind == Fork::Kind::old_copy && known.back().index >= begin;
  if (!earlier.empty() && earlier.back().kind == Fork::Kind::old_copy &&
      std::ranges::count(known, earlier.back()) == 0 && !is_recorded) {
    if (auto recorded = record_old_copy(item, begin, false); !recorded) return recorded;
  }
  // The last attempt may have made the folder, but no volume.
  const bool is_begun =
      has_own() && !own().is_mixed && own().volumes.empty() && own().backups.empty() && own().begin == begin;
  Chain chain = is_begun ? own() : next_chain(begin, false);
  chain.lineage = lineage_.forks();
  Succession succession = next_succession(written_chains(), chain, start_log_end_);
  if (has_own() && own().is_mixed)
    rivals_.push_back({OtherChain::Kind::rival, std::string(own().folder()), own().usable_end().last});
  for (const OtherChain& rival : rivals_) {
    std::erase_if(succession, [&](const OtherChain& one) { return one.folder == rival.folder; });
    succession.push_back(rival);
  }
  chain.succession = succession;
  Result<void> done = make_folder(files_, chain.path);
  if (done)
    done = files::write_file_durably(files_, fmt::format("{}/{}", chain.path, succession_name),
                                     succession_text(succession));
  if (done && !chain.lineage.empty()) done = write_lineage(files_, chain.path, chain.lineage);
  if (!done) return done;
  if (is_begun) {
    const std::lock_guard lock(mutex_);
    own() = std::move(chain);
    return {};
  }
  const Index archived_through = !has_own() ? Index() : own().volumes.empty() ? own().begin : own().usable_end().last;
  if (!rivals_.empty()) {
    report_gap(
        "the journal of this member begins a new folder, because a copy of the member writes to the same archive");
  } else if (const auto fork = has_own() ? chain.fork_from(own()) : std::nullopt) {
    report_gap(
        fmt::format("the journal of this member begins a new branch ({}), and keeps the abandoned one", fork->text()));
  } else if (has_own() && archived_through >= begin) {
    report_gap(
        fmt::format("the journal of this member begins again after entry {}, because its last file is damaged, or "
                    "has other data than the member",
                    begin.value));
  } else if (has_own() || !item.gap_reason.empty() || has_begun_) {
    report_gap(fmt::format(
        "this member has not archived the entries {} to {} itself, because {}", archived_through.value + 1, begin.value,
        item.gap_reason.empty() ? "they were not written before a restart, or their files are gone" : item.gap_reason));
  }
  end_.reset();
  agreed_ = {};
  attempted_through_ = {};
  has_archive_note_ = false;
  const std::lock_guard lock(mutex_);
  chains_.push_back(std::move(chain));
  return {};
}

/// Chain numbers continue from the note in the data directory, even in a new archive. If they started again and the old
/// archive were merged in later, two chains could have the same folder.
Chain Archiver::next_chain(Index begin, bool is_fetched) const {
  const std::string note = files::read_file(local_, archive_note_path(options_.data_dir)).value_or("");
  std::uint64_t number = 0;
  if (const std::size_t line = note.rfind('\n'); line != std::string::npos)
    std::from_chars(note.data() + line + 1, note.data() + note.size(), number);
  for (const Chain& chain : chains_) number = std::max(number, chain.member == member_ ? chain.number : 0);
  return Chain::make(options_.journal_dir, cluster_, member_, number + 1, begin, is_fetched);
}

Result<void> Archiver::take_fetched(const Volume& volume) {
  const auto has_it = [&](const Chain& chain) {
    return trusted_span(chain).before <= volume.before.index && volume.last.index <= trusted_span(chain).last;
  };
  if (std::ranges::any_of(chains_, has_it)) return {};
  auto chain = std::ranges::find(chains_, fetched_path_, &Chain::path);
  if (chain == chains_.end() || !fetched_end_ || !volume.has_digest(*fetched_end_) || volume.last == fetched_end_) {
    Chain begun = next_chain(volume.before.index, true);
    if (auto made = make_folder(files_, begun.path); !made) return made;
    fetched_path_ = begun.path;
    fetched_end_ = volume.before;
    const std::lock_guard lock(mutex_);
    chain = chains_.insert(chains_.begin(), std::move(begun));
  }
  if (auto written = append_to(*chain, volume); !written) return written;
  fetched_end_ = volume.last;
  const std::lock_guard lock(mutex_);
  chain->trusted = volume.last.index;
  return {};
}

Result<void> Archiver::append_to(Chain& chain, const Volume& volume) {
  ArchiveFile file{volume.before.index, volume.last.index, volume.time};
  const auto bytes = write_volume(files_, chain.volume_path(file), volume);
  if (!bytes) return fail(bytes.error());
  file.bytes = *bytes;
  const std::lock_guard lock(mutex_);
  // The first digest of a chain may link other chains to the history.
  if (chain.volumes.empty()) ++view_.revision;
  const std::size_t known = chain.covered.size();
  chain.add_volume(file);
  status_.bytes += disk_bytes(file.bytes);
  for (std::size_t at = known; at < chain.covered.size(); ++at) status_.bytes -= disk_bytes(chain.covered[at].bytes);
  chain.unmeasured = std::min(chain.unmeasured, chain.volumes.size());
  return {};
}

/// Ends the current chain with an invalidation, if it has records after this entry. Confirmed records always stay
/// valid.
Result<void> Archiver::invalidate_after(Index last_valid) {
  last_valid = std::max(last_valid, agreed_);
  if (!end_ || end_->index <= last_valid) return {};
  if (auto written = files::write_file_durably(files_, own().invalidation_path(last_valid), ""); !written)
    return written;
  end_.reset();
  const std::lock_guard lock(mutex_);
  own().wrong_after = last_valid;
  return {};
}

/// Extends the trust of the item to the current chain, which is known to have the same history up to `last`.
void Archiver::trust(const SpoolItem& item, Index last) {
  if (item.trusted < item.volume.before.index) return;
  const std::lock_guard lock(mutex_);
  own().trusted = std::max(own().trusted, std::min(last, item.trusted));
}

void Archiver::distrust_after(Index last_valid) {
  const std::lock_guard lock(mutex_);
  for (Chain& chain : chains_) {
    if (!chain.is_fetched) chain.trusted = std::min(chain.trusted, last_valid);
  }
  if (view_.anchor.index > last_valid) view_.anchor = {last_valid, std::nullopt};
  ++view_.revision;
}

void Archiver::report_gap(std::string text) {
  log_line(options_.log_sink, LogLevel::warning, "{}. The journal goes on, with a new backup if it needs one", text);
  const std::lock_guard lock(mutex_);
  ++status_.gaps;
  status_.last_gap = std::move(text);
}

Archiver::View Archiver::view() const {
  const std::lock_guard lock(mutex_);
  View view = view_;
  for (const Chain& chain : chains_) {
    if (chain.member != member_ || chain.volumes.empty()) continue;
    append(view.spans, trusted_span(chain));
    for (const ArchiveFile& backup : chain.backups) {
      if (backup.last <= trusted_span(chain).last) view.backups.push_back(backup.last);
    }
    if (&chain != &chains_.back()) view.earlier_chains.push_back({chain.first_held(), chain.last_held()});
  }
  return view;
}

std::optional<Location> Archiver::locate(Index position) const {
  const std::lock_guard lock(mutex_);
  for (auto chain = chains_.rbegin(); chain != chains_.rend(); ++chain) {
    if (auto location = chain->locate(position, chain->trusted)) return location;
  }
  return std::nullopt;
}

}  // namespace flotilla::journal

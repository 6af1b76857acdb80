#include "state/rows/request_index.hpp"

#include <algorithm>
#include <bit>
#include <iterator>
#include <set>

#include <xxhash.h>

#include "base/codec.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t entry_bytes = sizeof(std::uint32_t) + sizeof(std::uint64_t);
/// Rows of about this many entries fit into a leaf. Larger values would need adjacent free pages.
constexpr std::size_t entries_per_row = 64;
constexpr std::size_t number_bytes = sizeof(std::uint64_t);

/// Returns the first or the second number in a key.
std::uint64_t number_in(std::string_view key, std::string_view prefix, std::size_t position = 0) {
  const std::size_t at = std::min(key.size(), prefix.size() + position * number_bytes);
  return id_of_key(key.substr(at, number_bytes), {}).value_or(0);
}

}  // namespace

std::string RequestIndex::Head::encode() const {
  std::string out;
  Encoder(out).u64(seed).u8(partition_bits).u32(changes_per_merge).u64(merges);
  return out;
}

std::optional<RequestIndex::Head> RequestIndex::Head::decode(std::string_view bytes) {
  Decoder in(bytes);
  const Head head{in.u64(), in.u8(), in.u32(), in.u64()};
  const bool is_sound = head.partition_bits >= 1 && head.partition_bits <= 20 && head.changes_per_merge > 0;
  return in.done() && is_sound ? std::optional(head) : std::nullopt;
}

template <class Visit>
void RequestIndex::each_entry(std::string_view bytes, Visit visit) {
  for (; bytes.size() >= entry_bytes; bytes.remove_prefix(entry_bytes))
    visit(Entry::of(get_fixed<std::uint32_t>(bytes.data()), get_fixed<std::uint64_t>(&bytes[sizeof(std::uint32_t)])));
}

std::string RequestIndex::encode(const Entry* begin, const Entry* end) {
  std::string out(static_cast<std::size_t>(end - begin) * entry_bytes, '\0');
  for (char* to = out.data(); begin != end; ++begin, to += entry_bytes) {
    put_fixed(to, begin->hash);
    put_fixed(to + sizeof(std::uint32_t), begin->expires());
  }
  return out;
}

std::string RequestIndex::with_times(std::string_view row, const std::function<std::uint64_t(std::uint64_t)>& change) {
  std::vector<Entry> entries;
  each_entry(row, [&](const Entry& entry) { entries.push_back(Entry::of(entry.hash, change(entry.expires()))); });
  return encode(entries.data(), entries.data() + entries.size());
}

std::uint32_t RequestIndex::hash_of(std::string_view id) const noexcept {
  return static_cast<std::uint32_t>(XXH3_64bits_withSeed(id.data(), id.size(), head_.seed) >> 32);
}

std::uint64_t RequestIndex::Filter::bits_of(std::uint32_t hash) noexcept {
  const std::uint64_t mixed = hash * 0x9e3779b97f4a7c15;
  return std::uint64_t{1} << (mixed >> 58) | std::uint64_t{1} << (mixed >> 52 & 63) |
         std::uint64_t{1} << (mixed >> 46 & 63);
}

void RequestIndex::keep(const Entry& entry) {
  auto& [waiting, filter] = partitions_[partition_of(entry.hash)];
  if (!filter && partition_of(entry.hash) >= head_.merges) filter = std::make_unique<Filter>();
  if (filter) filter->add(entry.hash);
  // The time of the running batch would not do, because an aborted batch runs its earlier entries again.
  if (waiting.size() == waiting.capacity())
    std::erase_if(waiting, [this](const Entry& one) { return one.expires() <= committed_time_; });
  waiting.push_back(entry);
}

/// Reads the log, unless that is done. Requires: the running batch has not yet written to the index.
int RequestIndex::load(const Rows& rows) {
  if (!partitions_.empty()) return 0;
  partitions_.resize(partition_count());
  const int code = rows.each(request_log_prefix, [&](std::string_view key, std::string_view value) {
    const std::uint64_t merges = number_in(key, request_log_prefix);
    each_entry(value, [&](const Entry& entry) {
      const std::uint64_t next_merge = merges + (partition_of(entry.hash) - merges) % partition_count();
      if (next_merge >= head_.merges) keep(entry);
    });
    if (merges == head_.merges)
      progress_.changes = progress_.logged = number_in(key, request_log_prefix, 1) + value.size() / entry_bytes;
    return true;
  });
  if (code != 0) partitions_.clear();
  return code;
}

int RequestIndex::find(const Rows& rows, std::string_view id, std::uint64_t time, std::vector<std::uint64_t>& times) {
  int code = load(rows);
  if (code != 0) return code;
  const std::uint32_t hash = hash_of(id);
  const Partition& partition = partitions_[partition_of(hash)];
  __builtin_prefetch(partition.waiting.data() + partition.waiting.size());  // add() usually follows
  if (partition.filter && !partition.filter->may_have(hash)) return 0;
  const auto take = [&](const Entry& entry) {
    if (entry.hash == hash && entry.expires() > time) times.push_back(entry.expires());
  };
  if (partition_of(hash) < head_.merges) {
    code = rows.each(request_chunk_prefix, request_chunk_key(hash), [&](std::string_view, std::string_view chunk) {
      each_entry(chunk, take);
      return false;
    });
  }
  if (code == 0) std::ranges::for_each(partition.waiting, take);
  return code;
}

int RequestIndex::add(const Rows& rows, std::string_view id, std::uint64_t expires) {
  if (const int code = load(rows); code != 0) return code;
  keep(added_.emplace_back(Entry::of(hash_of(id), expires)));
  return 0;
}

/// Writes the chunks of a partition again, with the entries from memory and without the expired ones.
int RequestIndex::merge(const Rows& rows, std::uint32_t partition, std::uint64_t time) {
  const std::uint64_t width = std::uint64_t{1} << (32 - head_.partition_bits);
  const std::uint64_t first = partition * width;
  std::vector<Entry> entries = partitions_[partition].waiting;
  std::set<std::string> old_keys;
  int code =
      rows.each(request_chunk_prefix, request_chunk_key(first), [&](std::string_view key, std::string_view chunk) {
        if (number_in(key, request_chunk_prefix) >= first + width) return false;
        old_keys.emplace(key);
        each_entry(chunk, [&](const Entry& entry) { entries.push_back(entry); });
        return true;
      });
  if (code != 0) return code;
  // The filter keeps the entries that expire now, because this batch may be aborted. A second round in one batch lacks them.
  if (new_merges_ < partition_count()) {
    auto filter = std::make_unique<Filter>();
    for (const Entry& entry : entries) filter->add(entry.hash);
    partitions_[partition].filter = std::move(filter);
  }
  std::erase_if(entries, [time](const Entry& entry) { return entry.expires() <= time; });
  std::sort(entries.begin(), entries.end());
  entries.erase(std::unique(entries.begin(), entries.end()), entries.end());
  // The chunks divide the partition evenly, so most merges write the same keys as the previous one.
  const std::uint64_t step =
      width / std::min<std::uint64_t>(width, std::bit_ceil(entries.size() / entries_per_row + 1));
  const Entry* const end = entries.data() + entries.size();
  for (const Entry* from = entries.data(); from != end && code == 0;) {
    const std::uint64_t last_hash = from->hash | (step - 1);
    const Entry* const to = std::partition_point(from, end, [&](const Entry& one) { return one.hash <= last_hash; });
    const std::string key = request_chunk_key(last_hash);
    old_keys.erase(key);
    code = rows.put(key, encode(std::exchange(from, to), to));
  }
  for (const std::string& key : old_keys) code = code == 0 ? rows.remove(key) : code;
  return code;
}

/// Removes at most `count` of the oldest rows of the log, as far as all their entries are merged or have expired.
int RequestIndex::trim_log(const Rows& rows, std::uint64_t time, std::size_t count) const {
  std::vector<std::string> keys;
  int code = rows.each(request_log_prefix, [&](std::string_view key, std::string_view value) {
    if (keys.size() == count) return false;
    bool is_needed = false;
    if (number_in(key, request_log_prefix) + partition_count() > head_.merges + new_merges_)
      each_entry(value, [&](const Entry& entry) { is_needed = is_needed || entry.expires() > time; });
    if (!is_needed) keys.emplace_back(key);
    return !is_needed;
  });
  for (const std::string& key : keys) code = code == 0 ? rows.remove(key) : code;
  return code;
}

int RequestIndex::end_batch(const Rows& rows, std::uint64_t time, std::size_t removed) {
  if (added_.empty() && removed == 0) return 0;
  int code = load(rows);
  Progress& progress = new_progress_.emplace(progress_);
  for (std::size_t at = 0; at < added_.size() && code == 0; at += entries_per_row) {
    const std::size_t end = std::min(added_.size(), at + entries_per_row);
    code = rows.put(request_log_key(head_.merges, progress.logged + at), encode(&added_[at], added_.data() + end));
  }
  progress.logged += added_.size();
  progress.changes += added_.size() + removed;
  while (code == 0 && progress.changes >= head_.changes_per_merge) {
    code = merge(rows, static_cast<std::uint32_t>((head_.merges + new_merges_) % partition_count()), time);
    ++new_merges_;
    progress = {.changes = progress.changes - head_.changes_per_merge};
  }
  if (code == 0 && new_merges_ > 0) {
    Head head = head_;
    head.merges += new_merges_;
    code = rows.put(request_index_key, head.encode());
  }
  // Each row has at least one entry, so twice the changes also shrink a backlog.
  const std::size_t count = 2 * (removed + new_merges_ * head_.changes_per_merge);
  return code == 0 && count > 0 ? trim_log(rows, time, count) : code;
}

void RequestIndex::committed(std::uint64_t time) {
  committed_time_ = time;
  for (; new_merges_ > 0; --new_merges_, ++head_.merges)
    partitions_[head_.merges % partition_count()].waiting = std::vector<Entry>();
  progress_ = std::exchange(new_progress_, std::nullopt).value_or(progress_);
  added_.clear();
}

void RequestIndex::aborted() {
  for (; !added_.empty() && !partitions_.empty(); added_.pop_back()) {
    std::vector<Entry>& partition = partitions_[partition_of(added_.back().hash)].waiting;
    const auto at = std::find(partition.rbegin(), partition.rend(), added_.back());
    if (at != partition.rend()) partition.erase(std::next(at).base());
  }
  added_.clear();
  new_merges_ = 0;
  new_progress_.reset();
}

}  // namespace flotilla::state

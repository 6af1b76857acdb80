#include "redis/types/stored_stream.hpp"

#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

// The names of elements begin with these. Entries come first, because MEMORY USAGE samples the first elements.
constexpr char entry_mark = 'E';
constexpr char group_mark = 'g';
constexpr std::string_view head_name = "h";

std::string consumers_prefix(const ConsumerGroup& group) {
  return 'c' + sortable(group.number);
}
std::string pending_prefix(const ConsumerGroup& group) {
  return 'p' + sortable(group.number);
}
std::string owned_prefix(const Consumer& consumer) {
  return 'o' + sortable(consumer.number);
}

template <class... Numbers>
std::string packed(Numbers... numbers) {
  return (... + sortable(static_cast<std::uint64_t>(numbers)));
}

std::uint64_t unpacked(std::string_view bytes, std::size_t position) {
  if (bytes.size() < 8 * (position + 1)) throw_malformed();
  return unsortable(bytes.substr(8 * position));
}

ConsumerGroup unpack_group(std::string_view value) {
  const auto read = static_cast<std::int64_t>(unpacked(value, 3));
  return {value.substr(32), unpacked(value, 0), {unpacked(value, 1), unpacked(value, 2)}, read};
}

Consumer unpack_consumer(std::string_view value) {
  return {value.substr(24), unpacked(value, 0), static_cast<std::int64_t>(unpacked(value, 1)), unpacked(value, 2)};
}

Pending unpack_pending(StreamId id, std::string_view value) {
  return {id, value.substr(16), static_cast<std::int64_t>(unpacked(value, 0) & INT64_MAX), unpacked(value, 1)};
}

}  // namespace

std::vector<std::string_view> StreamEntry::words() const {
  std::vector<std::string_view> all;
  for (std::size_t at = 0; at < stored.size(); at += 4 + all.back().size()) {
    all.push_back(stored.substr(at + 4, unsortable(stored.substr(at, 4))));
  }
  return all;
}

void StreamEntry::write(Writer& out) const {
  const auto all = words();
  out.array(2);
  out.bulk(id.text());
  out.array(all.size());
  for (const std::string_view word : all) out.bulk(word);
}

void write_entries(Writer& out, const std::vector<StreamEntry>& entries) {
  out.array(entries.size());
  for (const StreamEntry& entry : entries) entry.write(out);
}

StoredStream::StoredStream(Elements elements) : elements_(std::move(elements)) {
  const auto head = elements_.get(head_name);
  if (!head) return;
  size_ = unpacked(*head, 0);
  numbers_ = unpacked(*head, 1);
  history = {{unpacked(*head, 2), unpacked(*head, 3)}, {unpacked(*head, 4), unpacked(*head, 5)}, unpacked(*head, 6)};
}

void StoredStream::save(std::string_view event) {
  const std::string head =
      packed(size_, numbers_) + history.last.bytes() + history.deleted.bytes() + packed(history.added);
  if (elements_.get(head_name) != head) elements_.put(head_name, head);
  elements_.save(event);
}

// --- Entries

std::optional<StreamEntry> StoredStream::entry(StreamId id) const {
  const auto stored = elements_.get(entry_mark + id.bytes());
  return stored ? std::optional(StreamEntry{id, *stored}) : std::nullopt;
}

std::vector<StreamEntry> StoredStream::entries(const IdRange& range, bool reverse) const {
  std::vector<StreamEntry> found;
  if (range.count == 0) return found;
  auto at = reverse ? elements_.before(entry_mark + range.high.bytes() + '\0')
                    : elements_.seek(entry_mark + range.low.bytes());
  for (; at.valid() && at.name().starts_with(entry_mark); reverse ? at.previous() : at.next()) {
    const StreamId id = StreamId::from_bytes(at.name().substr(1));
    if (id < range.low || id > range.high) break;
    found.push_back({id, at.value()});
    if (found.size() == range.count) break;
  }
  return found;
}

StreamId StoredStream::first_id() const {
  if (first_) return *first_;
  const auto first = entries({.count = 1});
  return first.empty() ? StreamId() : first_.emplace(first[0].id);
}

void StoredStream::add(StreamId id, std::span<const std::string_view> words) {
  std::string stored;
  for (const std::string_view word : words) stored.append(packed(word.size()), 4, 4).append(word);
  elements_.put(entry_mark + id.bytes(), stored);
  ++size_;
  ++history.added;
  history.last = id;
}

bool StoredStream::remove(StreamId id) {
  if (!elements_.remove(entry_mark + id.bytes())) return false;
  if (first_ == id) first_.reset();
  --size_;
  return true;
}

// --- Groups

std::optional<ConsumerGroup> StoredStream::group(std::string_view name) const {
  const auto stored = elements_.get(group_mark + sorted_name(name));
  return stored ? std::optional(unpack_group(*stored)) : std::nullopt;
}

std::vector<ConsumerGroup> StoredStream::groups() const {
  std::vector<ConsumerGroup> all;
  for (auto at = elements_.seek({&group_mark, 1}); at.valid() && at.name().starts_with(group_mark); at.next()) {
    all.push_back(unpack_group(at.value()));
  }
  return all;
}

ConsumerGroup StoredStream::add_group(std::string_view name, StreamId last, std::int64_t read) {
  const ConsumerGroup added{name, ++numbers_, last, read};
  put(added);
  return added;
}

void StoredStream::put(const ConsumerGroup& group) {
  elements_.put(group_mark + sorted_name(group.name),
                packed(group.number, group.last.time, group.last.sequence, group.read).append(group.name));
}

void StoredStream::remove(const ConsumerGroup& group) {
  for (const Consumer& one : consumers(group)) remove(group, one);
  elements_.remove(group_mark + sorted_name(group.name));
}

/// Whether XDEL may have removed an entry at `id` or later, between those that are left.
bool StoredStream::has_gap_from(StreamId id) const {
  return size_ > 0 && history.deleted != StreamId() && id <= history.deleted && first_id() <= history.deleted;
}

std::int64_t StoredStream::added_until(StreamId id) const {
  if (history.added == 0) return 0;
  if (id > history.last) return unknown_count;
  if (id == history.last || size_ == 0) return static_cast<std::int64_t>(history.added);
  const StreamId first = first_id();
  if (id > first || has_gap_from(first)) return unknown_count;
  return static_cast<std::int64_t>(history.added - size_ + (id == first ? 1 : 0));
}

void StoredStream::advance(ConsumerGroup& group, StreamId id) const {
  const bool counts = group.read != unknown_count && group.read != INT64_MAX && !has_gap_from(id);
  group.read = counts ? group.read + 1 : added_until(id);
  group.last = id;
}

std::optional<std::int64_t> StoredStream::lag(const ConsumerGroup& group) const {
  const bool counts = history.added != 0 && group.read != unknown_count && !has_gap_from(group.last);
  const std::int64_t read = counts ? group.read : added_until(group.last);
  if (read == unknown_count) return std::nullopt;
  return static_cast<std::int64_t>(history.added - static_cast<std::uint64_t>(read));
}

// --- Consumers

void check_consumer_name(std::string_view name) {
  if (name.size() > 512) refuse("ERR the name of a consumer may have at most 512 bytes");
}

std::optional<Consumer> StoredStream::consumer(const ConsumerGroup& group, std::string_view name) const {
  const auto stored = elements_.get(consumers_prefix(group) + sorted_name(name));
  return stored ? std::optional(unpack_consumer(*stored)) : std::nullopt;
}

std::vector<Consumer> StoredStream::consumers(const ConsumerGroup& group) const {
  std::vector<Consumer> all;
  const std::string prefix = consumers_prefix(group);
  for (auto at = elements_.seek(prefix); at.valid() && at.name().starts_with(prefix); at.next()) {
    all.push_back(unpack_consumer(at.value()));
  }
  return all;
}

void StoredStream::put(const ConsumerGroup& group, const Consumer& consumer) {
  elements_.put(consumers_prefix(group) + sorted_name(consumer.name),
                packed(consumer.number, consumer.seen, consumer.pending).append(consumer.name));
}

bool StoredStream::see(const ConsumerGroup& group, std::string_view name, std::int64_t time) {
  const auto known = consumer(group, name);
  put(group, {name, known ? known->number : ++numbers_, time, known ? known->pending : 0});
  return !known;
}

void StoredStream::remove(const ConsumerGroup& group, const Consumer& consumer) {
  for (const Pending& one : all_pending(group, {}, consumer)) {
    elements_.remove(pending_prefix(group) + one.id.bytes());
    elements_.remove(owned_prefix(consumer) + one.id.bytes());
  }
  elements_.remove(consumers_prefix(group) + sorted_name(consumer.name));
}

// --- Pending entries

std::optional<Pending> StoredStream::pending(const ConsumerGroup& group, StreamId id) const {
  const auto stored = elements_.get(pending_prefix(group) + id.bytes());
  return stored ? std::optional(unpack_pending(id, *stored)) : std::nullopt;
}

std::vector<Pending> StoredStream::all_pending(const ConsumerGroup& group, const IdRange& range,
                                               const std::optional<Consumer>& owner, std::int64_t until) const {
  std::vector<Pending> found;
  const std::string prefix = owner ? owned_prefix(*owner) : pending_prefix(group);
  auto at = elements_.seek(prefix + range.low.bytes());
  for (; found.size() < range.count && at.valid() && at.name().starts_with(prefix); at.next()) {
    const StreamId id = StreamId::from_bytes(at.name().substr(prefix.size()));
    if (id > range.high) break;
    const Pending one = owner ? pending(group, id).value() : unpack_pending(id, at.value());
    if (one.delivered <= until) found.push_back(one);
  }
  return found;
}

std::uint64_t StoredStream::pending_count(const ConsumerGroup& group) const {
  std::uint64_t count = 0;
  for (const Consumer& one : consumers(group)) count += one.pending;
  return count;
}

StreamId StoredStream::last_pending(const ConsumerGroup& group) const {
  const std::string prefix = pending_prefix(group);
  const auto last = elements_.before(prefix + StreamId::max().bytes() + '\0');
  if (!last.valid()) throw_malformed();
  return StreamId::from_bytes(last.name().substr(prefix.size()));
}

void StoredStream::deliver(const ConsumerGroup& group, const Pending& entry) {
  acknowledge(group, entry.id);
  Consumer owner = consumer(group, entry.consumer).value();
  ++owner.pending;
  put(group, owner);
  elements_.put(owned_prefix(owner) + entry.id.bytes(), "");
  elements_.put(pending_prefix(group) + entry.id.bytes(),
                packed(entry.delivered, entry.deliveries).append(entry.consumer));
}

bool StoredStream::acknowledge(const ConsumerGroup& group, StreamId id) {
  const auto before = pending(group, id);
  if (!before) return false;
  Consumer owner = consumer(group, before->consumer).value();
  --owner.pending;
  put(group, owner);
  elements_.remove(owned_prefix(owner) + id.bytes());
  return elements_.remove(pending_prefix(group) + id.bytes());
}

}  // namespace flotilla::redis

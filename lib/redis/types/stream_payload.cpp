// The entries are in nodes. A node has an id, from which those of its entries are counted, and a listpack:
//
//   the numbers of live and of deleted entries, the number of common fields, these fields, 0
//   for each entry: flags, time, sequence, then its values or else the number of its fields and the pairs, then how many
//   elements this was
#include "redis/types/stream_payload.hpp"

#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace stream_payload {
namespace {

constexpr std::uint64_t is_deleted = 1;
constexpr std::uint64_t has_common_fields = 2;

void write_id(PayloadWriter& out, StreamId id) {
  out.length(id.time);
  out.length(id.sequence);
}

StreamId read_id(PayloadReader& in) {
  return {in.length(), in.length()};
}

/// Splits the entries into nodes of about 4 KiB.
std::vector<std::span<const StreamEntry>> nodes_of(std::span<const StreamEntry> rest) {
  std::vector<std::span<const StreamEntry>> nodes;
  while (!rest.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < rest.size() && bytes < 4096; ++count) bytes += 32 + rest[count].stored.size();
    nodes.push_back(rest.first(count));
    rest = rest.subspan(count);
  }
  return nodes;
}

void write_node(PayloadWriter& out, std::span<const StreamEntry> entries) {
  const StreamId base = entries[0].id;
  std::vector<std::string> elements;
  const auto numbers = [&elements](std::initializer_list<std::uint64_t> all) {
    for (const std::uint64_t one : all) elements.push_back(std::to_string(static_cast<std::int64_t>(one)));
  };
  numbers({entries.size(), 0, 0, 0});
  for (const StreamEntry& entry : entries) {
    const auto words = entry.words();
    numbers({0, entry.id.time - base.time, entry.id.sequence - base.sequence, words.size() / 2});
    for (const std::string_view word : words) elements.emplace_back(word);
    numbers({words.size() + 4});
  }
  out.text(base.bytes());
  out.listpack(elements);
}

void write_group(PayloadWriter& out, const StoredStream& stream, const ConsumerGroup& group) {
  out.text(group.name);
  write_id(out, group.last);
  out.length(static_cast<std::uint64_t>(group.read));
  out.length(stream.pending_count(group));
  for (const Pending& pending : stream.all_pending(group, {})) {
    out.append(pending.id.bytes());
    out.fixed(static_cast<std::uint64_t>(pending.delivered));
    out.length(pending.deliveries);
  }
  const auto consumers = stream.consumers(group);
  out.length(consumers.size());
  for (const Consumer& consumer : consumers) {
    out.text(consumer.name);
    out.fixed(static_cast<std::uint64_t>(consumer.seen));
    out.length(consumer.pending);
    for (const Pending& pending : stream.all_pending(group, {}, consumer)) out.append(pending.id.bytes());
  }
}

/// The elements of a node that are not read yet.
struct Node {
  std::span<const std::string> rest;

  std::span<const std::string> take(std::uint64_t count) {
    expect_in_payload(count <= rest.size());
    return std::exchange(rest, rest.subspan(count)).first(count);
  }
  std::uint64_t number() {
    const auto value = integer_of(take(1)[0]);
    expect_in_payload(value.has_value());
    return static_cast<std::uint64_t>(*value);
  }
};

}  // namespace
}  // namespace stream_payload

std::string StreamPayload::dump(const StoredStream& stream) {
  using namespace stream_payload;
  PayloadWriter out(PayloadType::stream);
  const auto entries = stream.entries({});
  const auto nodes = nodes_of(entries);
  out.length(nodes.size());
  for (const auto node : nodes) write_node(out, node);
  out.length(stream.size());
  for (const StreamId id : {stream.history.last, stream.first_id(), stream.history.deleted}) write_id(out, id);
  out.length(stream.history.added);
  const auto groups = stream.groups();
  out.length(groups.size());
  for (const ConsumerGroup& group : groups) write_group(out, stream, group);
  return std::move(out).finish();
}

StreamPayload::StreamPayload(Space& space, PayloadReader& in, bool old) {
  using stream_payload::read_id;
  for (std::uint64_t nodes = in.length(); nodes > 0; --nodes) read_node(space, in);
  expect_in_payload(in.length() == entries_.size());
  history_ = {.last = read_id(in), .added = entries_.size()};
  expect_in_payload(entries_.empty() || entries_.back().first <= history_.last);
  if (!old) {
    read_id(in);  // of the first entry
    history_.deleted = read_id(in);
    history_.added = in.length();
  }
  for (std::uint64_t groups = in.length(); groups > 0; --groups) read_group(in, old);
}

void StreamPayload::read_node(Space& space, PayloadReader& in) {
  using namespace stream_payload;
  const std::string name = in.text();
  expect_in_payload(name.size() == 16);
  const StreamId base = StreamId::from_bytes(name);
  PayloadReader::Texts elements;
  in.listpack(elements);
  Node node{elements};
  const std::uint64_t expected = entries_.size() + node.number();
  node.number();  // of deleted entries
  const auto fields = node.take(node.number());
  expect_in_payload(node.number() == 0);
  while (!node.rest.empty()) {
    const std::uint64_t flags = node.number();
    const StreamId id{base.time + node.number(), base.sequence + node.number()};
    const bool common = (flags & has_common_fields) != 0;
    const auto given = node.take(common ? fields.size() : 2 * node.number());
    expect_in_payload(!given.empty() && node.number() == given.size() + (common ? 3 : 4));
    if ((flags & is_deleted) != 0) continue;
    expect_in_payload(id > (entries_.empty() ? StreamId() : entries_.back().first));
    PayloadReader::Texts& words = entries_.emplace_back(id, PayloadReader::Texts()).second;
    for (std::size_t i = 0; i < given.size(); ++i) {
      if (common) space.spend(4 * words.emplace_back(fields[i]).size());
      words.push_back(given[i]);
    }
  }
  expect_in_payload(entries_.size() == expected);
}

void StreamPayload::read_group(PayloadReader& in, bool old) {
  const auto [named, is_new] = groups_.try_emplace(in.text());
  expect_in_payload(is_new);
  GroupPart& group = named->second;
  group.last = stream_payload::read_id(in);
  if (!old) group.read = static_cast<std::int64_t>(in.length());
  std::map<StreamId, Pending> unowned;
  for (std::uint64_t count = in.length(); count > 0; --count) {
    const Pending pending{StreamId::from_bytes(in.take(16)), {}, static_cast<std::int64_t>(in.fixed(8)), in.length()};
    expect_in_payload(unowned.emplace(pending.id, pending).second);
  }
  for (std::uint64_t consumers = in.length(); consumers > 0; --consumers) {
    const auto [consumer, is_first] = group.seen.try_emplace(in.text());
    expect_in_payload(is_first);
    check_consumer_name(consumer->first);
    consumer->second = static_cast<std::int64_t>(in.fixed(8));
    for (std::uint64_t count = in.length(); count > 0; --count) {
      const auto owned = unowned.extract(StreamId::from_bytes(in.take(16)));
      expect_in_payload(!owned.empty());
      group.pending.emplace_back(owned.mapped()).consumer = consumer->first;
    }
  }
  expect_in_payload(unowned.empty());
}

void StreamPayload::restore(StoredStream& stream) const {
  for (const auto& [id, words] : entries_) stream.add(id, std::vector<std::string_view>(words.begin(), words.end()));
  stream.history = history_;
  for (const auto& [name, part] : groups_) {
    const ConsumerGroup group = stream.add_group(name, part.last, part.read.value_or(stream.added_until(part.last)));
    for (const auto& [consumer, time] : part.seen) stream.see(group, consumer, time);
    for (const Pending& pending : part.pending) stream.deliver(group, pending);
  }
}

}  // namespace flotilla::redis

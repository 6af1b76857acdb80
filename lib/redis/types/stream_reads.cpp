// XREAD and XREADGROUP. They never wait here: see wait.hpp.
#include "redis/resp/text.hpp"
#include "redis/types/stored_stream.hpp"

namespace flotilla::redis {
namespace stream_reads {
namespace {

std::int64_t checked_integer(std::string_view text, std::string_view otherwise) {
  const auto value = integer_of(text);
  if (!value) refuse(otherwise);
  return *value;
}

/// Returns the id after which the client wants entries. For a group, max() stands for the entries that are new to it.
StreamId start_of(Call& call, const StreamRead& read, std::size_t position) {
  const StoredStream stream(call, read.keys[position]);
  const std::string_view id = read.ids[position];
  if (!read.group) {
    if (id == ">")
      refuse("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
    return id == "$" ? stream.history.last : StreamId::of(id);
  }
  if (!stream.group(*read.group)) {
    refuse("NOGROUP No such key '" + std::string(read.keys[position]) + "' or consumer group '" +
           std::string(*read.group) + "' in XREADGROUP with GROUP option");
  }
  if (id == "$") refuse("ERR The $ ID is meaningless in the context of XREADGROUP: use > for new entries");
  return id == ">" ? StreamId::max() : StreamId::of(id);
}

/// Writes the entries that the consumer got before and has not acknowledged.
void deliver_again(Call& call, StoredStream& stream, const StreamRead& read, const IdRange& range) {
  const ConsumerGroup group = stream.group(*read.group).value();
  const bool created = stream.see(group, read.consumer, call.space.now());
  const auto all = stream.all_pending(group, range, stream.consumer(group, read.consumer));
  call.out.array(all.size());
  for (const Pending& pending : all) {
    if (const auto entry = stream.entry(pending.id)) {
      entry->write(call.out);
      stream.deliver(group, {pending.id, read.consumer, call.space.now(), pending.deliveries + 1});
    } else {
      call.out.array(2);
      call.out.bulk(pending.id.text());
      call.out.null_array();
    }
  }
  stream.save(created ? "xgroup-createconsumer" : no_event);
}

void deliver(Call& call, StoredStream& stream, const StreamRead& read, const std::vector<StreamEntry>& entries) {
  ConsumerGroup group = stream.group(*read.group).value();
  const bool created = stream.see(group, read.consumer, call.space.now());
  for (const StreamEntry& entry : entries) {
    stream.advance(group, entry.id);
    if (read.needs_acknowledgement) stream.deliver(group, {entry.id, read.consumer, call.space.now()});
  }
  stream.put(group);
  stream.save(created ? "xgroup-createconsumer" : no_event);
}

/// Returns whether the stream has a part in the reply.
bool read_one(Call& call, const StreamRead& read, std::string_view key, StreamId start) {
  StoredStream stream(call, key);
  const bool again = read.group && start != StreamId::max();
  if (read.group && !again) start = stream.group(*read.group).value().last;
  const IdRange range = IdRange::after(start, read.count.value_or(UINT64_MAX));
  const auto entries = again ? std::vector<StreamEntry>() : stream.entries(range);
  if (!again && entries.empty()) return false;
  call.out.keyed_pair();
  call.out.bulk(key);
  again ? deliver_again(call, stream, read, range) : write_entries(call.out, entries);
  if (read.group && !again) deliver(call, stream, read, entries);
  return true;
}

void read_all(Call& call, bool in_group) {
  const StreamRead read(call.args, in_group);
  std::vector<StreamId> starts;
  for (std::size_t i = 0; i < read.keys.size(); ++i) starts.push_back(start_of(call, read, i));
  const std::size_t begin = call.out.size();
  std::size_t found = 0;
  for (std::size_t i = 0; i < read.keys.size(); ++i) found += read_one(call, read, read.keys[i], starts[i]) ? 1 : 0;
  found == 0 ? call.out.null_array() : call.out.insert_keyed(begin, found);
}

}  // namespace
}  // namespace stream_reads

StreamRead::StreamRead(const Args& args, bool in_group) {
  std::span<const std::string_view> rest(args.begin(), args.end());
  for (std::size_t taken = 0; rest.size() < 2 || !is(rest[0], "STREAMS"); rest = rest.subspan(taken)) {
    if (rest.size() < 2) refuse(syntax_error);
    if (!in_group && (is(rest[0], "GROUP") || is(rest[0], "NOACK")))
      refuse("ERR The " + upper(rest[0]) + " option is only supported by XREADGROUP. You called XREAD instead.");
    taken = 2;
    if (is(rest[0], "BLOCK")) {
      timeout_ms = stream_reads::checked_integer(rest[1], "ERR timeout is not an integer or out of range");
      if (timeout_ms < 0) refuse("ERR timeout is negative");
    } else if (is(rest[0], "COUNT")) {
      const std::int64_t wanted = stream_reads::checked_integer(rest[1], not_an_integer);
      count = wanted > 0 ? std::optional<std::uint64_t>(wanted) : std::nullopt;
    } else if (is(rest[0], "GROUP") && rest.size() > 2) {
      group = rest[1];
      consumer = rest[2];
      check_consumer_name(consumer);
      taken = 3;
    } else if (is(rest[0], "NOACK")) {
      needs_acknowledgement = false;
      taken = 1;
    } else {
      refuse(syntax_error);
    }
  }
  if (rest.size() % 2 == 0)
    refuse("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
  if (in_group && !group) refuse("ERR Missing GROUP option for XREADGROUP");
  keys = rest.subspan(1, rest.size() / 2);
  ids = rest.last(keys.size());
}

void add_stream_reads(CommandTable& table) {
  using enum Command::Kind;
  table.add({
      {"xread", -4, reads, Traits("read stream blocking", key::gets.after_streams()),
       [](Call& call) { stream_reads::read_all(call, false); }},
      {"xreadgroup", -7, writes, Traits("write stream blocking", key::gets.after_streams()),
       [](Call& call) { stream_reads::read_all(call, true); }},
  });
}

}  // namespace flotilla::redis

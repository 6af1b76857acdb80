// XINFO.
#include <algorithm>

#include "redis/types/stored_stream.hpp"

namespace flotilla::redis {
namespace stream_info {
namespace {

void write_text(Writer& out, std::string_view name, std::string_view text) {
  out.bulk(name);
  out.bulk(text);
}

void write_count(Writer& out, std::string_view name, std::optional<std::int64_t> count) {
  out.bulk(name);
  count ? out.integer(*count) : out.null();
}

void write_progress(Writer& out, const StoredStream& stream, const ConsumerGroup& group) {
  write_text(out, "last-delivered-id", group.last.text());
  write_count(out, "entries-read", group.read == unknown_count ? std::nullopt : std::optional(group.read));
  write_count(out, "lag", stream.lag(group));
}

void write_pending(Writer& out, const std::vector<Pending>& all, bool with_consumers) {
  out.bulk("pending");
  out.array(all.size());
  for (const Pending& pending : all) {
    out.array(with_consumers ? 4 : 3);
    out.bulk(pending.id.text());
    if (with_consumers) out.bulk(pending.consumer);
    out.integer(pending.delivered);
    out.integer(static_cast<std::int64_t>(pending.deliveries));
  }
}

void write_whole_group(Writer& out, const StoredStream& stream, const ConsumerGroup& group, const IdRange& range) {
  out.map(7);
  write_text(out, "name", group.name);
  write_progress(out, stream, group);
  write_count(out, "pel-count", stream.pending_count(group));
  write_pending(out, stream.all_pending(group, range), true);
  const auto consumers = stream.consumers(group);
  out.bulk("consumers");
  out.array(consumers.size());
  for (const Consumer& consumer : consumers) {
    out.map(4);
    write_text(out, "name", consumer.name);
    write_count(out, "seen-time", consumer.seen);
    write_count(out, "pel-count", consumer.pending);
    write_pending(out, stream.all_pending(group, range, consumer), false);
  }
}

void write_head(Call& call, const StoredStream& stream) {
  // There is no radix tree here, but clients expect both fields. They get the number of batches that `~` trims.
  const std::uint64_t batch = call.space.settings().stream_batch();
  const std::uint64_t batches = (stream.size() + batch - 1) / batch;
  write_count(call.out, "length", stream.size());
  write_count(call.out, "radix-tree-keys", batches);
  write_count(call.out, "radix-tree-nodes", batches);
  write_text(call.out, "last-generated-id", stream.history.last.text());
  write_text(call.out, "max-deleted-entry-id", stream.history.deleted.text());
  write_count(call.out, "entries-added", stream.history.added);
  write_text(call.out, "recorded-first-entry-id", stream.first_id().text());
}

void write_summary(Call& call, const StoredStream& stream) {
  call.out.map(10);
  write_head(call, stream);
  write_count(call.out, "groups", stream.groups().size());
  for (const bool last : {false, true}) {
    const auto found = stream.entries({.count = 1}, last);
    call.out.bulk(last ? "last-entry" : "first-entry");
    found.empty() ? call.out.null() : found[0].write(call.out);
  }
}

void write_whole(Call& call, const StoredStream& stream) {
  const bool counted = call.args.size() == 5 && call.at(3, "COUNT");
  if (!call.at(2, "FULL") || (call.args.size() != 3 && !counted)) refuse_options(call, "XINFO");
  const std::int64_t count = counted ? call.integer(4) : -1;
  const IdRange range{.count = count < 0 ? 10 : count == 0 ? UINT64_MAX : count};
  call.out.map(9);
  write_head(call, stream);
  call.out.bulk("entries");
  write_entries(call.out, stream.entries(range));
  const auto groups = stream.groups();
  call.out.bulk("groups");
  call.out.array(groups.size());
  for (const ConsumerGroup& group : groups) write_whole_group(call.out, stream, group, range);
}

void write_groups(Writer& out, const StoredStream& stream) {
  const auto groups = stream.groups();
  out.array(groups.size());
  for (const ConsumerGroup& group : groups) {
    out.map(6);
    write_text(out, "name", group.name);
    write_count(out, "consumers", stream.consumers(group).size());
    write_count(out, "pending", stream.pending_count(group));
    write_progress(out, stream, group);
  }
}

void write_consumers(Call& call, const StoredStream& stream) {
  const auto consumers = stream.consumers(group_of_subcommand(call, stream));
  const std::int64_t now = call.space.now();
  call.out.array(consumers.size());
  for (const Consumer& consumer : consumers) {
    call.out.map(3);
    write_text(call.out, "name", consumer.name);
    write_count(call.out, "pending", consumer.pending);
    write_count(call.out, "idle", now - std::clamp<std::int64_t>(consumer.seen, 0, now));
  }
}

void info(Call& call) {
  const std::string subcommand = subcommand_of("xinfo", call.args);
  if (subcommand == "help") return write_help(call.out, "xinfo");
  const StoredStream stream(call, call.args[1]);
  if (!stream.exists()) refuse("ERR no such key");
  if (subcommand == "groups") return write_groups(call.out, stream);
  if (subcommand == "consumers") return write_consumers(call, stream);
  call.args.size() == 2 ? write_summary(call, stream) : write_whole(call, stream);
}

}  // namespace
}  // namespace stream_info

void add_stream_info(CommandTable& table) {
  table.add({.name = "xinfo",
             .arity = -2,
             .kind = Command::reads,
             .run = stream_info::info,
             .subcommands = {{"consumers:4 groups:3 stream:-3", Traits("read stream", key::gets.at(2))},
                             {"help:2", Traits("stream")}}});
}

}  // namespace flotilla::redis

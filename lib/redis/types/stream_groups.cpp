// Commands for consumer groups and their pending entries.
#include <algorithm>

#include "redis/resp/text.hpp"
#include "redis/types/stored_stream.hpp"

namespace flotilla::redis {

void refuse_options(const Call& call, std::string_view command) {
  refuse("ERR unknown subcommand or wrong number of arguments for '" + std::string(call.args[0]) + "'. Try " +
         std::string(command) + " HELP.");
}

ConsumerGroup group_of_subcommand(const Call& call, const StoredStream& stream) {
  if (const auto group = stream.group(call.args[2])) return *group;
  refuse("NOGROUP No such consumer group '" + std::string(call.args[2]) + "' for key name '" +
         std::string(call.args[1]) + "'");
}

namespace stream_groups {
namespace {

ConsumerGroup group_of(const Call& call, const StoredStream& stream) {
  if (const auto group = stream.group(call.args[1])) return *group;
  refuse("NOGROUP No such key '" + std::string(call.key()) + "' or consumer group '" + std::string(call.args[1]) + "'");
}

// --- XGROUP

struct GroupOptions {
  bool creates_stream = false;
  std::int64_t read = unknown_count;
};

GroupOptions group_options(const Call& call) {
  GroupOptions options;
  for (std::size_t i = 4; i < call.args.size(); ++i) {
    if (call.at(0, "CREATE") && call.at(i, "MKSTREAM")) {
      options.creates_stream = true;
    } else if (call.option(i, "ENTRIESREAD")) {
      options.read = call.integer(++i);
      if (options.read < unknown_count) refuse("ERR value for ENTRIESREAD must be positive or -1");
    } else {
      refuse_options(call, "XGROUP");
    }
  }
  return options;
}

void create_group(Call& call, StoredStream& stream, std::int64_t read) {
  const StreamId last = call.at(3, "$") ? stream.history.last : StreamId::of(call.args[3]);
  if (stream.group(call.args[2])) refuse("BUSYGROUP Consumer Group name already exists");
  stream.add_group(call.args[2], last, read);
  call.out.status("OK");
}

void move_group(Call& call, StoredStream& stream, std::int64_t read) {
  ConsumerGroup group = group_of_subcommand(call, stream);
  const std::string_view id = call.args[3];
  group.last = id == "$" ? stream.history.last : id.size() == 1 ? StreamId::low_of(id) : StreamId::of(id);
  group.read = read;
  stream.put(group);
  call.out.status("OK");
}

void destroy_group(Call& call, StoredStream& stream) {
  const auto group = stream.group(call.args[2]);
  if (group) stream.remove(*group);
  call.out.integer(group ? 1 : 0);
}

void create_consumer(Call& call, StoredStream& stream) {
  check_consumer_name(call.args[3]);
  const ConsumerGroup group = group_of_subcommand(call, stream);
  call.out.integer(!stream.consumer(group, call.args[3]) && stream.see(group, call.args[3], call.space.now()) ? 1 : 0);
}

void remove_consumer(Call& call, StoredStream& stream) {
  const ConsumerGroup group = group_of_subcommand(call, stream);
  const auto consumer = stream.consumer(group, call.args[3]);
  if (consumer) stream.remove(group, *consumer);
  call.out.integer(consumer ? static_cast<std::int64_t>(consumer->pending) : 0);
}

void manage(Call& call) {
  const std::string subcommand = subcommand_of("xgroup", call.args);
  if (subcommand == "help") return write_help(call.out, "xgroup");
  const GroupOptions options = group_options(call);
  StoredStream stream(call, call.args[1]);
  if (!stream.exists() && !options.creates_stream) {
    refuse(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
        "option to create an empty stream automatically.");
  }
  if (subcommand == "create") create_group(call, stream, options.read);
  if (subcommand == "setid") move_group(call, stream, options.read);
  if (subcommand == "destroy") destroy_group(call, stream);
  if (subcommand == "createconsumer") create_consumer(call, stream);
  if (subcommand == "delconsumer") remove_consumer(call, stream);
  stream.save("xgroup-" + subcommand);
}

// --- XACK and XPENDING

void acknowledge(Call& call) {
  StoredStream stream(call, call.key());
  const auto group = stream.group(call.args[1]);
  if (!group) return call.out.integer(0);
  std::vector<StreamId> ids;
  for (const std::string_view text : call.from(2)) ids.push_back(StreamId::of(text));
  std::int64_t acknowledged = 0;
  for (const StreamId id : ids) acknowledged += stream.acknowledge(*group, id) ? 1 : 0;
  stream.save(no_event);
  call.out.integer(acknowledged);
}

void summarize_pending(Call& call) {
  const StoredStream stream(call, call.key());
  const ConsumerGroup group = group_of(call, stream);
  std::vector<Consumer> owners = stream.consumers(group);
  std::erase_if(owners, [](const Consumer& consumer) { return consumer.pending == 0; });
  call.out.array(4);
  call.out.integer(static_cast<std::int64_t>(stream.pending_count(group)));
  if (owners.empty()) {
    call.out.null();
    call.out.null();
    return call.out.null_array();
  }
  call.out.bulk(stream.all_pending(group, {.count = 1}).at(0).id.text());
  call.out.bulk(stream.last_pending(group).text());
  call.out.array(owners.size());
  for (const Consumer& owner : owners) {
    call.out.array(2);
    call.out.bulk(owner.name);
    call.out.bulk(std::to_string(owner.pending));
  }
}

/// Returns the latest time of delivery at which an entry has been idle for so long.
std::int64_t idle_since(const Call& call, std::int64_t idle) {
  return idle > 0 ? call.space.now() - idle : INT64_MAX;
}

void list_pending(Call& call) {
  if (call.args.size() == 2) return summarize_pending(call);
  const std::size_t first = call.at(2, "IDLE") ? 4 : 2;
  if (call.args.size() < first + 3 || call.args.size() > first + 4) refuse(syntax_error);
  const std::int64_t until = idle_since(call, first == 4 ? call.integer(3) : 0);
  const std::uint64_t count = std::max<std::int64_t>(0, call.integer(first + 2));
  const IdRange range{StreamId::low_of(call.args[first]), StreamId::high_of(call.args[first + 1]), count};
  const StoredStream stream(call, call.key());
  const ConsumerGroup group = group_of(call, stream);
  const bool of_one = call.args.size() == first + 4;
  const auto owner = of_one ? stream.consumer(group, call.args[first + 3]) : std::nullopt;
  if (of_one && !owner) return call.out.array(0);
  const auto all = stream.all_pending(group, range, owner, until);
  call.out.array(all.size());
  for (const Pending& pending : all) {
    call.out.array(4);
    call.out.bulk(pending.id.text());
    call.out.bulk(pending.consumer);
    call.out.integer(std::max<std::int64_t>(0, call.space.now() - pending.delivered));
    call.out.integer(static_cast<std::int64_t>(pending.deliveries));
  }
}

// --- XCLAIM and XAUTOCLAIM

struct Claim {
  std::int64_t until = 0;        ///< entries that were delivered later stay with their consumers
  std::int64_t delivered = 0;    ///< the time that claimed entries get
  std::int64_t deliveries = -1;  ///< the count that they get, unless it is negative
  bool forces = false;
  bool only_ids = false;
  StreamId last;
  // The outcome:
  std::vector<StreamEntry> claimed;
  std::vector<StreamId> deleted;  ///< they were pending, but the stream no longer has them
};

void claim_one(Call& call, StoredStream& stream, const ConsumerGroup& group, StreamId id, Claim& claim) {
  const auto entry = stream.entry(id);
  if (!entry) {
    if (stream.acknowledge(group, id)) claim.deleted.push_back(id);
    return;
  }
  const auto before = stream.pending(group, id);
  if (before ? before->delivered > claim.until : !claim.forces) return;
  if (claim.claimed.empty() && stream.see(group, call.args[2], call.space.now()))
    call.space.notify(Events::stream, "xgroup-createconsumer", call.key());
  const std::uint64_t counted = (before ? before->deliveries : 1) + (claim.only_ids ? 0 : 1);
  stream.deliver(group, {id, call.args[2], claim.delivered, claim.deliveries < 0 ? counted : claim.deliveries});
  claim.claimed.push_back(*entry);
}

void write_claimed(Writer& out, const Claim& claim) {
  out.array(claim.claimed.size());
  for (const StreamEntry& entry : claim.claimed) claim.only_ids ? out.bulk(entry.id.text()) : entry.write(out);
}

Claim claim_options(const Call& call, std::size_t first) {
  const std::int64_t now = call.space.now();
  Claim claim{idle_since(call, call.integer(3, "ERR Invalid min-idle-time argument for XCLAIM")), now};
  for (std::size_t i = first; i < call.args.size(); ++i) {
    if (call.at(i, "FORCE")) {
      claim.forces = true;
    } else if (call.at(i, "JUSTID")) {
      claim.only_ids = true;
    } else if (call.option(i, "IDLE")) {
      claim.delivered = idle_since(call, call.integer(++i, "ERR Invalid IDLE option argument for XCLAIM"));
    } else if (call.option(i, "TIME")) {
      claim.delivered = call.integer(++i, "ERR Invalid TIME option argument for XCLAIM");
    } else if (call.option(i, "RETRYCOUNT")) {
      claim.deliveries = call.integer(++i, "ERR Invalid RETRYCOUNT option argument for XCLAIM");
    } else if (call.option(i, "LASTID")) {
      claim.last = StreamId::of(call.args[++i]);
    } else {
      refuse("ERR Unrecognized XCLAIM option '" + std::string(call.args[i]) + "'");
    }
  }
  if (claim.delivered < 0 || claim.delivered > now) claim.delivered = now;
  return claim;
}

void claim_named(Call& call) {
  check_consumer_name(call.args[2]);
  StoredStream stream(call, call.key());
  ConsumerGroup group = group_of(call, stream);
  std::size_t end = 4;
  while (end < call.args.size() && StreamId::parse(call.args[end])) ++end;
  Claim claim = claim_options(call, end);
  if (claim.last > group.last) {
    group.last = claim.last;
    stream.put(group);
  }
  for (std::size_t i = 4; i < end; ++i) claim_one(call, stream, group, StreamId::of(call.args[i]), claim);
  stream.save(no_event);
  write_claimed(call.out, claim);
}

void claim_idle(Call& call) {
  check_consumer_name(call.args[2]);
  constexpr std::string_view wrong_count = "ERR COUNT must be > 0";
  Claim claim{idle_since(call, call.integer(3, "ERR Invalid min-idle-time argument for XAUTOCLAIM")), call.space.now()};
  const StreamId start = StreamId::low_of(call.args[4]);
  std::uint64_t count = 100;
  for (std::size_t i = 5; i < call.args.size(); ++i) {
    if (call.option(i, "COUNT")) {
      count = call.integer(++i, wrong_count);
      if (count == 0 || count > INT64_MAX / 16) refuse(wrong_count);
    } else if (call.at(i, "JUSTID")) {
      claim.only_ids = true;
    } else {
      refuse(syntax_error);
    }
  }
  StoredStream stream(call, call.key());
  const ConsumerGroup group = group_of(call, stream);
  const std::uint64_t tries = 10 * count;
  const auto all = stream.all_pending(group, {.low = start, .count = tries + 1});
  std::size_t next = 0;
  while (next < all.size() && next < tries && claim.claimed.size() + claim.deleted.size() < count) {
    claim_one(call, stream, group, all[next++].id, claim);
  }
  stream.save(no_event);
  call.out.array(3);
  call.out.bulk((next < all.size() ? all[next].id : StreamId()).text());
  write_claimed(call.out, claim);
  call.out.array(claim.deleted.size());
  for (const StreamId id : claim.deleted) call.out.bulk(id.text());
}

}  // namespace
}  // namespace stream_groups

void add_stream_groups(CommandTable& table) {
  using namespace stream_groups;
  using enum Command::Kind;
  table.add({
      {.name = "xgroup",
       .arity = -2,
       .kind = writes,
       .run = manage,
       .subcommands = {{"create:-5 createconsumer:5", Traits("write stream", key::inserts.at(2))},
                       {"setid:-5", Traits("write stream", key::updates.at(2))},
                       {"destroy:4 delconsumer:5", Traits("write stream", key::deletes.at(2))},
                       {"help:2", Traits("stream")}}},
      {"xack", -4, writes, Traits("write stream fast", key::updates), acknowledge, Command::only_removes},
      {"xpending", -3, reads, Traits("read stream", key::gets), list_pending},
      {"xclaim", -6, writes, Traits("write stream fast", key::updates), claim_named},
      {"xautoclaim", -6, writes, Traits("write stream fast", key::deletes), claim_idle},
  });
}

}  // namespace flotilla::redis

// Commands that add, remove and list the entries of a stream.
#include <algorithm>

#include "redis/resp/text.hpp"
#include "redis/types/stored_stream.hpp"

namespace flotilla::redis {
namespace streams {
namespace {

/// The options of XADD and XTRIM.
struct Trim {
  std::optional<std::uint64_t> size_max;
  std::optional<StreamId> id_min;
  bool roughly = false;
  std::optional<std::int64_t> limit;
  bool creates = true;
  std::size_t end = 1;  ///< the position after the options

  bool wanted() const { return size_max || id_min; }
};

/// Reads `MAXLEN|MINID [=|~] threshold`, and leaves `trim.end` at the threshold.
void read_threshold(const Call& call, Trim& trim) {
  if (trim.wanted()) refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  const bool by_size = call.at(trim.end++, "MAXLEN");
  if (trim.end + 1 < call.args.size() && (call.at(trim.end, "~") || call.at(trim.end, "=")))
    trim.roughly = call.at(trim.end++, "~");
  if (!by_size) {
    trim.id_min = StreamId::of(call.args[trim.end]);
    return;
  }
  if (call.integer(trim.end) < 0) refuse("ERR The MAXLEN argument must be >= 0.");
  trim.size_max = call.integer(trim.end);
}

Trim read_trim(const Call& call, bool adds) {
  Trim trim;
  for (; trim.end < call.args.size(); ++trim.end) {
    const bool more = trim.end + 1 < call.args.size();
    if (more && (call.at(trim.end, "MAXLEN") || call.at(trim.end, "MINID"))) {
      read_threshold(call, trim);
    } else if (more && call.at(trim.end, "LIMIT")) {
      trim.limit = call.integer(++trim.end);
      if (*trim.limit < 0) refuse("ERR The LIMIT argument must be >= 0.");
    } else if (!adds) {
      refuse(syntax_error);
    } else if (call.at(trim.end, "NOMKSTREAM")) {
      trim.creates = false;
    } else {
      break;
    }
  }
  if (trim.limit > 0 && !trim.wanted())
    refuse("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  if (!adds && !trim.wanted()) refuse("ERR syntax error, XTRIM must be called with a trimming strategy");
  if (trim.limit && !trim.roughly) refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
  return trim;
}

/// Returns how many entries it removed. With `~`, it removes whole batches only, so most calls touch no old page.
std::int64_t remove_oldest(Call& call, StoredStream& stream, const Trim& trim) {
  const std::uint64_t batch = trim.roughly ? call.space.settings().stream_batch() : 1;
  const std::uint64_t gone = stream.history.added - stream.size();  // batches count from the first entry ever added
  const auto whole = [&](std::uint64_t count) {
    return count == stream.size() ? count : count - std::min(count, (gone + count) % batch);
  };
  std::uint64_t count = stream.size() - std::min(stream.size(), trim.size_max.value_or(0));
  if (trim.roughly && trim.limit != 0) count = std::min<std::uint64_t>(count, trim.limit.value_or(100 * batch));
  auto oldest = stream.entries({.high = trim.id_min.value_or(StreamId::max()), .count = whole(count)});
  if (!oldest.empty() && oldest.back().id == trim.id_min) oldest.pop_back();
  oldest.resize(whole(oldest.size()));
  for (const StreamEntry& entry : oldest) stream.remove(entry.id);
  if (!oldest.empty()) stream.save("xtrim");
  return std::ssize(oldest);
}

/// Returns the smallest and the greatest id that "*", "5-*" or "5-1" allow.
IdRange allowed_ids(std::string_view text, std::int64_t now) {
  if (text == "*") return {.low = {static_cast<std::uint64_t>(now), 0}};
  const std::string_view time = text.substr(0, text.find('-'));
  if (text.substr(time.size()) == "-*") return {StreamId::of(time), StreamId::of(time, UINT64_MAX)};
  return {StreamId::of(text), StreamId::of(text)};
}

void add(Call& call) {
  const Trim trim = read_trim(call, true);
  const auto rest = call.from(trim.end);
  const IdRange allowed = rest.empty() ? IdRange() : allowed_ids(rest[0], call.space.now());
  if (rest.size() < 3 || rest.size() % 2 == 0) refuse("ERR wrong number of arguments for 'xadd' command");
  if (allowed.high == StreamId()) refuse("ERR The ID specified in XADD must be greater than 0-0");
  StoredStream stream(call, call.key());
  if (!stream.exists() && !trim.creates) return call.out.null();
  const StreamId last = stream.history.last;
  if (last == StreamId::max()) refuse("ERR The stream has exhausted the last possible ID, unable to add more items");
  if (allowed.high <= last) refuse("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  const StreamId id = std::max(allowed.low, last.next());
  stream.add(id, rest.subspan(1));
  stream.save("xadd");
  if (trim.wanted()) remove_oldest(call, stream, trim);
  call.out.bulk(id.text());
}

void shorten(Call& call) {
  const Trim trim = read_trim(call, false);
  StoredStream stream(call, call.key());
  call.out.integer(remove_oldest(call, stream, trim));
}

void remove(Call& call) {
  StoredStream stream(call, call.key());
  if (!stream.exists()) return call.out.integer(0);
  std::vector<StreamId> ids;
  for (const std::string_view text : call.from(1)) ids.push_back(StreamId::of(text));
  std::int64_t removed = 0;
  for (const StreamId id : ids) {
    if (!stream.remove(id)) continue;
    stream.history.deleted = std::max(stream.history.deleted, id);
    ++removed;
  }
  stream.save("xdel");
  call.out.integer(removed);
}

void list(Call& call, bool reverse) {
  IdRange range{StreamId::low_of(call.args[reverse ? 2 : 1]), StreamId::high_of(call.args[reverse ? 1 : 2])};
  for (std::size_t i = 3; i < call.args.size(); i += 2) {
    if (!call.option(i, "COUNT")) refuse(syntax_error);
    range.count = std::max<std::int64_t>(0, call.integer(i + 1));
  }
  const StoredStream stream(call, call.key());
  if (stream.exists() && range.count == 0) return call.out.null_array();
  write_entries(call.out, stream.entries(range, reverse));
}

void set_history(Call& call) {
  const StreamId last = StreamId::of(call.args[1]);
  std::optional<std::uint64_t> added;
  StreamId deleted;
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    if (call.option(i, "ENTRIESADDED")) {
      if (call.integer(i + 1) < 0) refuse("ERR entries_added must be positive");
      added = call.integer(i + 1);
    } else if (call.option(i, "MAXDELETEDID")) {
      deleted = StreamId::of(call.args[i + 1]);
      if (last < deleted) refuse("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      refuse(syntax_error);
    }
  }
  StoredStream stream(call, call.key());
  if (!stream.exists()) refuse("ERR no such key");
  if (!stream.entries(IdRange::after(last, 1)).empty())
    refuse("ERR The ID specified in XSETID is smaller than the target stream top item");
  if (added && *added < stream.size())
    refuse("ERR The entries_added specified in XSETID is smaller than the target stream length");
  stream.history = {last, deleted == StreamId() ? stream.history.deleted : deleted,
                    added.value_or(stream.history.added)};
  stream.save(no_event);
  call.space.notify(Events::stream, "xsetid", call.key());
  call.out.status("OK");
}

}  // namespace
}  // namespace streams

void add_streams(CommandTable& table) {
  using namespace streams;
  using enum Command::Kind;
  table.add({
      {"xadd", -5, writes, Traits("write stream fast", key::updates), add},
      {"xtrim", -4, writes, Traits("write stream", key::deletes), shorten, Command::only_removes},
      {"xdel", -3, writes, Traits("write stream fast", key::deletes), remove, Command::only_removes},
      {"xsetid", -3, writes, Traits("write stream fast", key::updates), set_history},
      {"xlen", 2, peeks, Traits("read stream fast", key::looks),
       [](Call& call) { call.out.integer(std::ssize(StoredStream(call, call.key()))); }},
      {"xrange", -4, reads, Traits("read stream", key::gets), [](Call& call) { list(call, false); }},
      {"xrevrange", -4, reads, Traits("read stream", key::gets), [](Call& call) { list(call, true); }},
  });
}

}  // namespace flotilla::redis

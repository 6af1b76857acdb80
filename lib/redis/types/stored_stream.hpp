// A stream: its entries, its consumer groups, and the entries that consumers have not acknowledged. All of them are
// elements of one collection, so a stream is copied, renamed and removed like any other key. FORMAT.md has their names.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/table/call.hpp"
#include "redis/types/stream_id.hpp"

namespace flotilla::redis {

/// A number of entries that cannot be told, because entries were deleted or a client has set an id.
inline constexpr std::int64_t unknown_count = -1;

/// The views in these four are valid as long as their StoredStream.
struct StreamEntry {
  StreamId id;
  std::string_view stored;

  /// Returns each field, followed by its value.
  std::vector<std::string_view> words() const;
  void write(Writer& out) const;
};

struct ConsumerGroup {
  std::string_view name;
  std::uint64_t number = 0;           ///< stands for the group in the names of elements
  StreamId last;                      ///< the newest entry that was delivered
  std::int64_t read = unknown_count;  ///< how many entries were ever added up to `last`
};

/// Refuses a name that is too long, because each pending entry has a copy of it.
void check_consumer_name(std::string_view name);

struct Consumer {
  std::string_view name;
  std::uint64_t number = 0;
  std::int64_t seen = 0;  ///< when it last read or claimed entries
  std::uint64_t pending = 0;
};

/// An entry that was delivered, but not acknowledged.
struct Pending {
  StreamId id;
  std::string_view consumer;
  std::int64_t delivered = 0;  ///< the time of the last delivery
  std::uint64_t deliveries = 1;
};

/// Selects the first `count` ids from `low` to `high`. Both are included.
struct IdRange {
  StreamId low;
  StreamId high = StreamId::max();
  std::uint64_t count = UINT64_MAX;

  static IdRange after(StreamId id, std::uint64_t count) {
    return id == StreamId::max() ? IdRange{.count = 0} : IdRange{.low = id.next(), .count = count};
  }
};

class StoredStream {
 public:
  /// What a stream remembers about entries that it may no longer have.
  struct History {
    StreamId last;     ///< new entries need a greater id
    StreamId deleted;  ///< the greatest id that XDEL removed
    std::uint64_t added = 0;
  };

  explicit StoredStream(Elements elements);
  StoredStream(const Call& call, std::string_view key) : StoredStream(call.open(key, Type::stream)) {}

  bool exists() const { return !elements_.empty(); }
  std::uint64_t size() const { return size_; }
  /// Stores all changes, also the creation of an empty stream. See Elements::save().
  void save(std::string_view event);

  std::optional<StreamEntry> entry(StreamId id) const;
  std::vector<StreamEntry> entries(const IdRange& range, bool reverse = false) const;
  /// Returns 0-0 if there are no entries.
  StreamId first_id() const;
  /// Requires: the id is greater than that of all entries.
  void add(StreamId id, std::span<const std::string_view> words);
  bool remove(StreamId id);

  std::optional<ConsumerGroup> group(std::string_view name) const;
  std::vector<ConsumerGroup> groups() const;
  ConsumerGroup add_group(std::string_view name, StreamId last, std::int64_t read);
  void put(const ConsumerGroup& group);
  void remove(const ConsumerGroup& group);
  /// Makes `id`, which is that of the next entry, the newest delivered one. The caller stores the group.
  void advance(ConsumerGroup& group, StreamId id) const;
  /// Returns how many entries the group has yet to get. nullopt: only counting them would tell.
  std::optional<std::int64_t> lag(const ConsumerGroup& group) const;
  /// Returns how many entries were ever added up to `id`, or unknown_count.
  std::int64_t added_until(StreamId id) const;

  std::optional<Consumer> consumer(const ConsumerGroup& group, std::string_view name) const;
  std::vector<Consumer> consumers(const ConsumerGroup& group) const;
  /// Notes that the consumer was active. Returns whether this created it.
  bool see(const ConsumerGroup& group, std::string_view name, std::int64_t time);
  /// Also forgets its pending entries.
  void remove(const ConsumerGroup& group, const Consumer& consumer);

  std::optional<Pending> pending(const ConsumerGroup& group, StreamId id) const;
  /// With `owner`, it returns only the entries of this consumer. It skips those that were delivered after `until`.
  std::vector<Pending> all_pending(const ConsumerGroup& group, const IdRange& range,
                                   const std::optional<Consumer>& owner = {}, std::int64_t until = INT64_MAX) const;
  std::uint64_t pending_count(const ConsumerGroup& group) const;
  /// Requires: the group has pending entries.
  StreamId last_pending(const ConsumerGroup& group) const;
  /// Gives an entry to a consumer, which must exist, and takes it from its previous one.
  void deliver(const ConsumerGroup& group, const Pending& entry);
  bool acknowledge(const ConsumerGroup& group, StreamId id);

  History history;

 private:
  void put(const ConsumerGroup& group, const Consumer& consumer);
  bool has_gap_from(StreamId id) const;

  Elements elements_;
  std::uint64_t size_ = 0;
  mutable std::optional<StreamId> first_;  ///< kept, because each search for it is charged with the first entry
  std::uint64_t numbers_ = 0;              ///< the last number that a group or a consumer got
};

void write_entries(Writer& out, const std::vector<StreamEntry>& entries);
/// Refuses a subcommand whose options are wrong.
[[noreturn]] void refuse_options(const Call& call, std::string_view command);
/// Returns the group that a subcommand of XGROUP or XINFO names, or refuses.
ConsumerGroup group_of_subcommand(const Call& call, const StoredStream& stream);

/// The arguments of XREAD and XREADGROUP.
struct StreamRead {
  /// Refuses wrong options. It does not look at the ids.
  StreamRead(const Args& args, bool in_group);

  std::optional<std::string_view> group;
  std::string_view consumer;
  std::optional<std::uint64_t> count;
  std::int64_t timeout_ms = 0;
  bool needs_acknowledgement = true;
  std::span<const std::string_view> keys, ids;
};

}  // namespace flotilla::redis

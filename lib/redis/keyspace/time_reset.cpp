#include <algorithm>

#include "flotilla/detail/redis_restore.hpp"
#include "redis/keyspace/space.hpp"

namespace flotilla::detail {

/// Moves one batch of expiry times back by `span`, starting at the position `from`. Returns the position of the next
/// batch, which is empty at the end. A position is the number of a database in one byte, followed by the key of its
/// next row.
Result<Bytes> move_redis_expiries(WriteTxn& txn, std::chrono::microseconds span, std::string_view from) {
  constexpr std::size_t step_bytes_max = std::size_t{4} << 20;
  constexpr std::size_t row_overhead_bytes = 512;
  const unsigned database = from.empty() ? 0 : static_cast<unsigned char>(from[0]);
  redis::Space space(txn, database);
  if (space.expiring() > 0) {
    Cursor at = space.rows().cursor();
    std::size_t bytes = 0;
    for (bool found = from.size() > 1 ? at.seek(from.substr(1)) : at.first(); found; found = at.next()) {
      if (bytes >= step_bytes_max) return Bytes(1, static_cast<char>(database)).append(at.key());
      bytes += row_overhead_bytes + at.value().size();
      const redis::Row row = redis::Space::decode(at.value());
      if (row.expires == 0) continue;
      const std::int64_t expires = std::max<std::int64_t>(row.expires - span / std::chrono::milliseconds(1), 1);
      space.set_expiry(redis::Space::key_of(at.key(), at.value()), row, expires, redis::no_event);
    }
  }
  return database + 1 < redis::databases_max ? Bytes(1, static_cast<char>(database + 1)) : Bytes();
}

bool is_redis_timer(std::string_view command) {
  return command == "redis_sweep" || command == "redis_forget";
}

}  // namespace flotilla::detail

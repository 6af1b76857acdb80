#include "redis/keyspace/messages.hpp"

#include <cstdint>

#include <fmt/format.h>

#include "flotilla/detail/hex.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {

void publish(WriteTxn& txn, std::string_view channel, std::string_view message, Channel::Kind kind) {
  txn.notify(messages_topic, sortable(std::uint64_t{kind} << 56 | channel.size()).append(channel).append(message));
}

std::string monitor_line(LogTime time, unsigned database, std::string_view client,
                         std::span<const std::string_view> words) {
  constexpr std::string_view special = "\\\"\n\r\t\a\b";
  const std::int64_t microseconds = time.time_since_epoch().count();
  std::string line =
      fmt::format("{}.{:06} [{} {}]", microseconds / 1'000'000, microseconds % 1'000'000, database, client);
  for (const std::string_view word : words) {
    line += " \"";
    for (const char c : word) {
      if (const std::size_t at = special.find(c); at != std::string_view::npos) {
        line += {'\\', "\\\"nrtab"[at]};
      } else {
        c >= ' ' && c <= '~' ? line += c : line += "\\x" + detail::hex_of({&c, 1});
      }
    }
    line += '"';
  }
  return line;
}

}  // namespace flotilla::redis

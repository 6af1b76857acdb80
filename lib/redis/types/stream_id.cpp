#include "redis/types/stream_id.hpp"

#include <charconv>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {

std::optional<StreamId> StreamId::parse(std::string_view text, std::uint64_t sequence) {
  StreamId id{0, sequence};
  const char* const end = text.data() + text.size();
  auto read = std::from_chars(text.data(), end, id.time);
  if (read.ec == std::errc() && read.ptr != end && *read.ptr == '-')
    read = std::from_chars(read.ptr + 1, end, id.sequence);
  return read.ec == std::errc() && read.ptr == end ? std::optional(id) : std::nullopt;
}

StreamId StreamId::of(std::string_view text, std::uint64_t sequence) {
  const auto id = parse(text, sequence);
  if (!id) refuse("ERR Invalid stream ID specified as stream command argument");
  return *id;
}

StreamId StreamId::low_of(std::string_view text) {
  if (text == "-" || text == "+") return text == "-" ? StreamId() : max();
  if (!text.starts_with('(')) return of(text);
  const StreamId id = of(text.substr(1));
  if (id == max()) refuse("ERR invalid start ID for the interval");
  return id.next();
}

StreamId StreamId::high_of(std::string_view text) {
  if (text == "-" || text == "+") return low_of(text);
  if (!text.starts_with('(')) return of(text, UINT64_MAX);
  const StreamId id = of(text.substr(1), UINT64_MAX);
  if (id == StreamId()) refuse("ERR invalid end ID for the interval");
  return {id.sequence == 0 ? id.time - 1 : id.time, id.sequence - 1};
}

StreamId StreamId::from_bytes(std::string_view bytes) {
  return {unsortable(bytes), unsortable(bytes.substr(8))};
}

std::string StreamId::text() const {
  return std::to_string(time) + '-' + std::to_string(sequence);
}

std::string StreamId::bytes() const {
  return sortable(time) + sortable(sequence);
}

}  // namespace flotilla::redis

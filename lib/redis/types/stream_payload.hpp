// A stream in the payloads of DUMP and RESTORE.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "redis/types/payload.hpp"
#include "redis/types/stored_stream.hpp"

namespace flotilla::redis {

class StreamPayload {
 public:
  static std::string dump(const StoredStream& stream);

  /// Reads and checks a whole stream, and writes nothing. `old`: it is from Redis 5 or 6, which had fewer counters.
  StreamPayload(Space& space, PayloadReader& in, bool old);
  StreamPayload(const StreamPayload&) = delete;
  StreamPayload& operator=(const StreamPayload&) = delete;
  /// Requires: `stream` is new.
  void restore(StoredStream& stream) const;

 private:
  struct GroupPart {
    StreamId last;
    std::optional<std::int64_t> read;
    std::map<std::string, std::int64_t> seen;  ///< by the names of the consumers
    std::vector<Pending> pending;              ///< with views of these names
  };
  void read_node(Space& space, PayloadReader& in);
  void read_group(PayloadReader& in, bool old);

  std::vector<std::pair<StreamId, PayloadReader::Texts>> entries_;
  StoredStream::History history_;
  std::map<std::string, GroupPart> groups_;
};

}  // namespace flotilla::redis

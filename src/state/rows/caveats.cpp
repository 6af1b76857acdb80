#include "state/rows/caveats.hpp"

#include <optional>

#include "base/codec.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {
namespace {

struct Caveat {
  std::string_view request_id;
  std::string_view text;
};

std::optional<Caveat> decode_caveat(std::string_view value) {
  Decoder in(value);
  const Caveat caveat{in.bytes(), in.bytes()};
  const bool has_id = !caveat.request_id.empty() && caveat.request_id.size() <= request_id_bytes_max;
  return in.done() && has_id ? std::optional(caveat) : std::nullopt;
}

}  // namespace

bool is_sound_caveat(std::string_view key, std::string_view value) {
  return id_of_key(key, caveat_prefix) && decode_caveat(value);
}

int store_caveat(const Rows& rows, Index index, std::string_view request_id, std::string_view text) {
  std::string value;
  Encoder(value).bytes(request_id).bytes(text);
  return rows.put(caveat_key(index), value);
}

int find_caveat(const Rows& rows, const StoredSchema* schema, Index index, std::string& text) {
  if (schema != nullptr) {
    const Truncations& logged = schema->findings().truncations;
    const auto at = logged.find(index.value);
    if (at != logged.end()) return text = at->second.text, 0;
  }
  std::string_view value;
  const int code = rows.get(caveat_key(index), value);
  if (code != 0) return code == MDB_NOTFOUND ? 0 : code;
  const auto caveat = decode_caveat(value);
  if (caveat) text = caveat->text;
  return caveat ? 0 : MDB_CORRUPTED;
}

int remove_caveats(const Rows& rows, Requests& requests, std::uint64_t time, std::size_t count) {
  for (; count > 0; --count) {
    std::string oldest, request_id;
    int code = rows.each(caveat_prefix, [&](std::string_view key, std::string_view value) {
      const auto caveat = decode_caveat(value);
      if (caveat) oldest = key, request_id = caveat->request_id;
      return !caveat;
    });
    if (code != 0 || oldest.empty()) return code;
    Index entry;
    code = requests.entry_of(rows, request_id, time, entry);
    const std::string wanted = caveat_key(entry);
    if ((code != 0 && code != MDB_NOTFOUND) || wanted == oldest) return code;
    if (code = rows.remove(oldest); code != 0) return code;
  }
  return 0;
}

}  // namespace flotilla::state

#include "state/rows/requests.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include <xxhash.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "base/command_label.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::state {
namespace {

constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

std::uint64_t hash_of(const CommandPayload& command) {
  // The rerun of a transaction has other reads and writes, so only its label counts.
  if (is_transaction_command(command.name) && !command.args.empty())
    return ~XXH3_64bits(command.args[0].data(), command.args[0].size());
  return XXH3_64bits(command.content.data(), command.content.size());
}

}  // namespace

std::string encode(const Request& request) {
  std::string out;
  out.reserve(4 * sizeof(std::uint64_t) + request.result.bytes.size());
  Encoder(out)
      .u64(request.expires)
      .u64(request.index.value)
      .u64(request.content)
      .u16(request.result.code)
      .bytes(request.result.bytes);
  return out;
}

std::optional<Request> decode_request(std::string_view bytes) {
  Decoder in(bytes);
  Request request;
  request.expires = in.u64();
  request.index.value = in.u64();
  request.content = in.u64();
  request.result.code = in.u16();
  request.result.bytes = in.bytes();
  if (!in.done()) return std::nullopt;
  return request;
}

Result<std::optional<Result<Bytes>>> Requests::find(const Rows& rows, const CommandPayload& command,
                                                    std::uint64_t time) {
  FLOTILLA_ASSERT(!command.request.id.empty());
  const std::string key = request_key(command.request.id);
  StoredRow row;
  const int code = rows.get_stored(key, row);
  if (code != 0 && code != MDB_NOTFOUND) return fail(lmdb::error_of(code, "read a request"));
  if (code == 0 && !row.is_intact()) {
    found_damage_ = true;
    return std::optional<Result<Bytes>>(fail(
        Errc::outcome_unknown,
        "this request id was used before, but this member's record of it is damaged. Repeat the call with the same "
        "id on another member, or after the repair"));
  }
  const auto before = code == 0 ? decode_request(row.value()) : std::nullopt;
  if (code == 0 && !before) return fail(Errc::damaged, "the row of a request is malformed");
  if (!before || before->expires <= time) {
    if (!command.request.is_late_at(time)) return std::optional<Result<Bytes>>();
    return std::optional<Result<Bytes>>(fail(Errc::timeout, "the command reached the log too late, and did not run"));
  }
  if (before->content != hash_of(command)) {
    return std::optional<Result<Bytes>>(
        fail(Errc::invalid_argument,
             "this request id was already used for another command or other arguments; "
             "nothing was changed. If this is a retry, the earlier call has run, so do not use a new id. To get its "
             "result, send exactly the same bytes, through the same interface. A different or corrected request needs "
             "a new id"));
  }
  Result<Bytes> result = before->result.result();
  // Without a token, these can only be the words of the application.
  if (!result && command.caller.name.empty() && model::is_denied(result.error()))
    result = fail(result.error().errc(), result.error().message(), {});
  return std::optional(std::move(result));
}

int Requests::store(const Rows& rows, const CommandPayload& command, Index index, std::uint64_t time,
                    const Result<Bytes>& result, bool replicated_text) {
  FLOTILLA_ASSERT(!command.request.id.empty());
  const std::uint64_t expires =
      std::max(command.request.memory < never - time ? time + command.request.memory : never, command.request.until);
  const Request request{expires, index, hash_of(command), StoredResult::of(0, result, replicated_text)};
  return put(rows, command.request.id, request);
}

int Requests::put(const Rows& rows, std::string_view id, const Request& request) {
  std::string_view bytes;
  const std::string key = request_key(id);
  int code = rows.get(key, bytes);
  if (code == 0) {
    const auto expired = decode_request(bytes);
    FLOTILLA_ASSERT(expired.has_value());
    code = write_expiries(rows);  // the old one may be among them
    if (code == 0) code = rows.remove(expiry_key(expired->expires, expired->index));
  }
  if (code != 0 && code != MDB_NOTFOUND) return code;
  const std::string row = encode(request);
  code = rows.put(key, row);
  unwritten_expiries_.emplace_back(expiry_key(request.expires, request.index), id);
  next_expiry_ = std::min(next_expiry_, request.expires);
  if (effects_ != nullptr) effects_->add(EffectOp::Kind::request, id, row);
  return code;
}

int Requests::prolong(const Rows& rows, const RequestName& name, std::uint64_t time) {
  if (name.until <= time) return 0;
  const std::string key = request_key(name.id);
  StoredRow row;
  const int code = rows.get_stored(key, row);
  if (code != 0 || !row.is_intact()) return code;  // a new checksum would hide the damage
  Request request = decode_request(row.value()).value();
  if (name.until <= request.expires) return 0;
  request.expires = name.until;
  return put(rows, name.id, request);
}

int Requests::write_expiries(const Rows& rows) {
  int code = 0;
  for (const auto& [key, id] : unwritten_expiries_) code = code == 0 ? rows.put(key, id) : code;
  unwritten_expiries_.clear();
  return code;
}

int Requests::end_batch(const Rows& rows, std::uint64_t time, std::size_t count) {
  if (const int code = write_expiries(rows); code != 0) return code;
  if (time < next_expiry_) return 0;
  std::vector<std::pair<std::string, std::string>> expired;
  std::uint64_t next = never;
  int code = rows.each_stored(expiry_prefix, expiry_prefix, [&](const StoredRow& row) {
    if (!row.is_intact()) return found_damage_ = true;  // its request may not have expired
    const std::string_view key = row.key, id = row.value();
    const std::uint64_t expires = id_of_key(key.substr(0, expiry_prefix.size() + 8), expiry_prefix).value_or(0);
    if (time < expires || expired.size() == count) {
      next = expires;
      return false;
    }
    expired.emplace_back(key, id);
    return true;
  });
  next_expiry_ = next;
  for (const auto& [key, id] : expired) {
    if (code == 0) code = rows.remove(request_key(id));
    if (code == 0) code = rows.remove(key);
  }
  return code;
}

}  // namespace flotilla::state

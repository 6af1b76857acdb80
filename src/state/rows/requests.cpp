#include "state/rows/requests.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include <xxhash.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/attempt.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::state {
namespace {

constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

/// Whether a commit has had no effect, for another reason than a conflict.
bool is_plain_failure(const Error& error) {
  return error != Errc::already_applied && !detail::fields_of_error(error, detail::Conflict::error_name);
}

/// The failure stays remembered, so that a delayed copy of its commit cannot succeed. But it says nothing about this attempt. A conflict
/// from before all reads makes the caller send its commit again, with the next number in its request id.
Error earlier_failure() {
  return detail::typed_error(detail::Conflict::error_name, encode_value(detail::Conflict{"an earlier commit", 0}),
                             "an earlier commit with this request id has failed, and has had no effect");
}

}  // namespace

std::uint64_t hash_of_content(const CommandPayload& command) {
  // The rerun of a transaction has other reads and writes, so only its label counts.
  if (is_transaction_command(command.name) && !command.args.empty())
    return ~XXH3_64bits(command.args[0].data(), command.args[0].size());
  if (command.caller.name == model::visitor) {  // the ids that 1.3 has remembered for visitors cover no caller
    const std::string content = encode_content(command.name, command.args);
    return XXH3_64bits(content.data(), content.size());
  }
  return XXH3_64bits(command.content.data(), command.content.size());
}

Result<Bytes> repeated_result(std::uint64_t content, const StoredResult& stored, const CommandPayload& command,
                              const EntryRules& rules) {
  if (content != hash_of_content(command)) {
    return fail(
        Errc::invalid_argument,
        "this request id was already used for another command or other arguments; "
        "nothing was changed. If this is a retry, the earlier call has run, so do not use a new id. To get its "
        "result, send exactly the same bytes, through the same interface. A different or corrected request needs "
        "a new id");
  }
  Result<Bytes> result = stored.result();
  if (rules.passes_failed_commits && is_transaction_command(command.name) && !result &&
      is_plain_failure(result.error()))
    return fail(earlier_failure());
  // Without a token, these can only be the words of the application.
  if (!result && command.caller.name.empty() && model::is_denied(result.error()))
    result = fail(result.error().errc(), result.error().message(), {});
  return result;
}

int check_neighbors(const Rows& rows, std::string_view key) {
  StoredRow previous;
  int code = rows.get_previous(key, previous);
  if (code != 0 && code != MDB_NOTFOUND) return code;
  bool is_damaged = code == 0 && !previous.is_intact();
  code = rows.each_stored({}, key, [&](const StoredRow& next) {
    is_damaged = is_damaged || !next.is_intact();
    return false;
  });
  return code != 0 ? code : is_damaged ? lmdb::wrong_row : MDB_NOTFOUND;
}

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

int Requests::load(const Rows& rows) {
  if (is_loaded_) return 0;
  std::string_view bytes;
  int code = rows.get(request_index_key, bytes);
  if (code != 0 && code != MDB_NOTFOUND) return code;
  const auto head = code == 0 ? RequestIndex::Head::decode(bytes) : std::nullopt;
  if (code == 0 && !head) return lmdb::wrong_row;
  if (!head) index_.reset();
  if (head && !index_) index_.emplace(*head);
  is_loaded_ = true;
  return 0;
}

int Requests::create_index(const Rows& rows, const RequestIndex::Head& head) {
  if (const int code = load(rows); code != 0 || index_) return code;
  index_.emplace(head);
  return rows.put(request_index_key, head.encode());
}

int Requests::locate(const Rows& rows, std::string_view id, std::uint64_t time, StoredRow& row) {
  int code = load(rows);
  candidates_.clear();
  if (code == 0 && index_) code = index_->find(rows, id, time, candidates_);
  if (code != 0) return code;
  std::sort(candidates_.rbegin(), candidates_.rend());  // each retry may have left an entry, and the newest has the row
  for (const std::uint64_t expires : candidates_) {
    code = rows.get_stored(key_ = named_key(expires, id), row);
    if (code == 0 && !row.is_intact()) code = lmdb::wrong_row;
    if (code == MDB_NOTFOUND) code = check_neighbors(rows, key_);
    if (code != MDB_NOTFOUND) return code;
  }
  return MDB_NOTFOUND;
}

Result<std::optional<Result<Bytes>>> Requests::find(const Rows& rows, const CommandPayload& command, std::uint64_t time,
                                                    const EntryRules& rules) {
  FLOTILLA_ASSERT(!command.request.id.empty());
  StoredRow row;
  const int code = locate(rows, command.request.id, time, row);
  if (code != 0 && code != MDB_NOTFOUND) return fail(lmdb::error_of(code, "read a request"));
  const auto before = code == 0 ? decode_request(row.value()) : std::nullopt;
  if (code == 0 && !before) return fail(Errc::damaged, "the row of a request is malformed");
  if (!before || before->expires <= time) {
    if (!command.request.is_late_at(time)) return std::optional<Result<Bytes>>();
    return std::optional<Result<Bytes>>(fail(Errc::timeout, "the command reached the log too late, and did not run"));
  }
  return std::optional(repeated_result(before->content, before->result, command, rules));
}

int Requests::store(const Rows& rows, const CommandPayload& command, Index index, std::uint64_t time,
                    const Result<Bytes>& result, bool replicated_text) {
  FLOTILLA_ASSERT(!command.request.id.empty());
  const std::uint64_t expires =
      std::max(command.request.memory < never - time ? time + command.request.memory : never, command.request.until);
  const Request request{expires, index, hash_of_content(command), StoredResult::of(0, result, replicated_text)};
  return insert(rows, command.request.id, request);
}

int Requests::insert(const Rows& rows, std::string_view id, const Request& request) {
  int code = create_index(rows, {});
  if (code != 0) return code;
  const std::string row = encode(request);
  next_expiry_ = std::min(next_expiry_, request.expires);
  if (effects_ != nullptr) effects_->add(EffectOp::Kind::request, id, row);
  code = index_->add(rows, id, request.expires);
  return code != 0 ? code : rows.put(named_key(request.expires, id), row);
}

int Requests::put(const Rows& rows, std::string_view id, const Request& request, std::uint64_t time) {
  StoredRow row;
  int code = locate(rows, id, time, row);
  if (code == 0) code = rows.remove(key_);
  return code == 0 || code == MDB_NOTFOUND ? insert(rows, id, request) : code;
}

int Requests::prolong(const Rows& rows, const RequestName& name, std::uint64_t time) {
  if (name.until <= time) return 0;
  StoredRow row;
  const int code = locate(rows, name.id, time, row);
  if (code != 0) return code;
  Request request = decode_request(row.value()).value();
  if (name.until <= request.expires) return 0;
  request.expires = name.until;
  return put(rows, name.id, request, time);
}

/// Removes at most `count` expired requests, and sets `count` to their number.
int Requests::remove_expired(const Rows& rows, std::uint64_t time, std::size_t& count) {
  std::vector<std::string> keys;
  next_expiry_ = never;
  int code = rows.each(named_prefix, [&](std::string_view key, std::string_view) {
    const std::uint64_t expires = id_of_key(key.substr(0, named_prefix.size() + 8), named_prefix).value_or(0);
    if (time < expires || keys.size() == count) {
      next_expiry_ = expires;
      return false;
    }
    keys.emplace_back(key);
    return true;
  });
  for (const std::string& key : keys) code = code == 0 ? rows.remove(key) : code;
  count = keys.size();
  return code;
}

int Requests::end_batch(const Rows& rows, std::uint64_t time, std::size_t count) {
  int code = load(rows);
  const bool removes = code == 0 && time >= next_expiry_;
  if (removes) code = remove_expired(rows, time, count);
  return code == 0 && index_ ? index_->end_batch(rows, time, removes ? count : 0) : code;
}

void Requests::committed(std::uint64_t time) {
  if (index_) index_->committed(time);
}

void Requests::aborted() {
  if (index_) index_->aborted();
  next_expiry_ = 0;
  is_loaded_ = false;
}

}  // namespace flotilla::state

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

std::uint64_t hash_of(const CommandPayload& command) {
  // The rerun of a transaction has other reads and writes, so only its label counts.
  if (is_transaction_command(command.name) && !command.args.empty())
    return ~XXH3_64bits(command.args[0].data(), command.args[0].size());
  if (command.caller.name == model::visitor) {  // the ids that 1.3 has remembered for visitors cover no caller
    const std::string content = encode_content(command.name, command.args);
    return XXH3_64bits(content.data(), content.size());
  }
  return XXH3_64bits(command.content.data(), command.content.size());
}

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

/// A row whose key was damaged keeps its place, so a search for the right key ends beside it. Returns LMDB's code.
int find_damaged_neighbor(const Rows& rows, std::string_view key, StoredRow& row) {
  int code = rows.get_previous(key, row);
  if (code == 0 ? !row.is_intact() : code != MDB_NOTFOUND) return code;
  bool is_damaged = false;
  code = rows.each_stored({}, key, [&](const StoredRow& next) {
    row = next;
    is_damaged = !next.is_intact();
    return false;
  });
  return code != 0 || is_damaged ? code : MDB_NOTFOUND;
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

int Requests::load(const Rows& rows) {
  if (is_loaded_) return 0;
  std::string_view bytes;
  int code = rows.get(request_index_key, bytes);
  if (code != 0 && code != MDB_NOTFOUND) return code;
  const auto head = code == 0 ? RequestIndex::Head::decode(bytes) : std::nullopt;
  if (code == 0 && !head) return lmdb::wrong_row;
  if (!head) index_.reset();
  if (head && !index_) index_.emplace(*head);
  has_rows_by_id_ = !head;
  code = rows.each_stored(request_prefix, request_prefix, [this](const StoredRow&) {
    has_rows_by_id_ = true;
    return false;
  });
  is_loaded_ = code == 0;
  return code;
}

int Requests::create_index(const Rows& rows, const RequestIndex::Head& head) {
  int code = load(rows);
  if (code != 0 || index_) return code;
  is_loaded_ = false;
  code = rows.put(format_key, encode_format(request_index_format_version));
  return code != 0 ? code : rows.put(request_index_key, head.encode());
}

int Requests::locate(const Rows& rows, std::string_view id, std::uint64_t time, StoredRow& row) {
  int code = load(rows);
  candidates_.clear();
  if (code == 0 && index_) code = index_->find(rows, id, time, candidates_);
  if (code != 0) return code;
  std::sort(candidates_.rbegin(), candidates_.rend());  // each retry may have left an entry, and the newest has the row
  for (const std::uint64_t expires : candidates_) {
    code = rows.get_stored(key_ = named_key(expires, id), row);
    if (code == MDB_NOTFOUND) code = find_damaged_neighbor(rows, key_, row);
    if (code != MDB_NOTFOUND) return code;
  }
  return has_rows_by_id_ ? rows.get_stored(key_ = request_key(id), row) : MDB_NOTFOUND;
}

int Requests::entry_of(const Rows& rows, std::string_view id, std::uint64_t time, Index& entry) {
  StoredRow row;
  const int code = locate(rows, id, time, row);
  if (code == 0) entry = decode_request(row.value()).value_or(Request()).index;
  return code;
}

Result<std::optional<Result<Bytes>>> Requests::find(const Rows& rows, const CommandPayload& command, std::uint64_t time,
                                                    const EntryRules& rules) {
  FLOTILLA_ASSERT(!command.request.id.empty());
  StoredRow row;
  const int code = locate(rows, command.request.id, time, row);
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
  if (rules.passes_failed_commits && is_transaction_command(command.name) && !result &&
      is_plain_failure(result.error()))
    return std::optional<Result<Bytes>>(fail(earlier_failure()));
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
  return insert(rows, command.request.id, request);
}

int Requests::remove_by_id(const Rows& rows, std::string_view id) {
  std::string_view bytes;
  const std::string key = request_key(id);
  int code = rows.get(key, bytes);
  if (code != 0) return code == MDB_NOTFOUND ? 0 : code;
  const auto expired = decode_request(bytes);
  FLOTILLA_ASSERT(expired.has_value());
  code = write_expiries(rows);  // the old one may be among them
  if (code == 0) code = rows.remove(expiry_key(expired->expires, expired->index));
  return code != 0 ? code : rows.remove(key);
}

int Requests::insert(const Rows& rows, std::string_view id, const Request& request) {
  int code = load(rows);
  if (code == 0 && has_rows_by_id_) code = remove_by_id(rows, id);
  if (code != 0) return code;
  const std::string row = encode(request);
  next_expiry_ = std::min(next_expiry_, request.expires);
  if (effects_ != nullptr) effects_->add(EffectOp::Kind::request, id, row);
  if (!index_) {
    unwritten_expiries_.emplace_back(expiry_key(request.expires, request.index), id);
    return rows.put(request_key(id), row);
  }
  code = index_->add(rows, id, request.expires);
  return code != 0 ? code : rows.put(named_key(request.expires, id), row);
}

int Requests::put(const Rows& rows, std::string_view id, const Request& request, std::uint64_t time) {
  StoredRow row;
  int code = locate(rows, id, time, row);
  if (code == 0 && key_.starts_with(named_prefix)) code = rows.remove(key_);
  return code == 0 || code == MDB_NOTFOUND ? insert(rows, id, request) : code;
}

int Requests::prolong(const Rows& rows, const RequestName& name, std::uint64_t time) {
  if (name.until <= time) return 0;
  StoredRow row;
  const int code = locate(rows, name.id, time, row);
  if (code != 0 || !row.is_intact()) return code;  // a new checksum would hide the damage
  Request request = decode_request(row.value()).value();
  if (name.until <= request.expires) return 0;
  request.expires = name.until;
  return put(rows, name.id, request, time);
}

int Requests::write_expiries(const Rows& rows) {
  int code = 0;
  for (const auto& [key, id] : unwritten_expiries_) code = code == 0 ? rows.put(key, id) : code;
  unwritten_expiries_.clear();
  return code;
}

/// Removes at most `count` expired requests, and subtracts them from it. The keys with `prefix` begin with the time of expiry.
int Requests::remove_expired(const Rows& rows, std::string_view prefix, std::uint64_t time, std::size_t& count) {
  std::vector<std::string> keys;
  int code = rows.each_stored(prefix, prefix, [&](const StoredRow& row) {
    if (!row.is_intact()) return found_damage_ = true;  // its request may not have expired
    const std::uint64_t expires = id_of_key(row.key.substr(0, prefix.size() + 8), prefix).value_or(0);
    if (time < expires || count == 0) {
      next_expiry_ = std::min(next_expiry_, expires);
      return false;
    }
    --count;
    if (prefix == expiry_prefix) keys.push_back(request_key(row.value()));
    keys.emplace_back(row.key);
    return true;
  });
  for (const std::string& key : keys) code = code == 0 ? rows.remove(key) : code;
  if (prefix == expiry_prefix && index_ && !keys.empty()) is_loaded_ = false;  // these may have been the last ones
  return code;
}

int Requests::end_batch(const Rows& rows, std::uint64_t time, std::size_t count) {
  int code = write_expiries(rows);
  if (code == 0) code = load(rows);
  std::size_t removed = 0;
  if (code == 0 && time >= next_expiry_) {
    next_expiry_ = never;
    if (has_rows_by_id_) code = remove_expired(rows, expiry_prefix, time, count);
    removed = count;
    if (code == 0 && index_) code = remove_expired(rows, named_prefix, time, count);
    removed -= count;
  }
  return code == 0 && index_ ? index_->end_batch(rows, time, removed) : code;
}

void Requests::committed(std::uint64_t time) {
  if (index_) index_->committed(time);
}

void Requests::aborted() {
  if (index_) index_->aborted();
  unwritten_expiries_.clear();
  next_expiry_ = 0;
  is_loaded_ = false;
}

}  // namespace flotilla::state

// The bodies of POST /batch/read and POST /batch/commit (docs/http.md#transactions). This needs no connection, so
// tests/fuzz/transaction_fuzz.cpp can call it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "encoding/json_view.hpp"
#include "flotilla/detail/attempt.hpp"

namespace flotilla::http {

/// What an attempt has read so far. Its client keeps this as an opaque text, so the member keeps nothing. A client that alters
/// it can only weaken the checks of its own transaction.
struct Basis {
  std::uint64_t index = 0;  ///< of the snapshot of the last read; 0 before the first one
  std::uint64_t digest = 0;
  std::uint32_t reads = 0;
  std::vector<detail::ReadCheck> checks = {};
};

/// Thread: any.
class TransactionRequest {
 public:
  enum class Kind : std::uint8_t { read, commit };
  /// Who asks which member, in which state.
  struct Place {
    const ReadTxn& txn;
    const detail::Attempt::Member& member;
    const model::Caller& caller;
    bool wants_type = false;
  };

  /// Error: invalid_argument.
  static Result<std::shared_ptr<const TransactionRequest>> parse(Kind kind, std::string body);

  /// The state must include this entry. If it is 0, the state must be linearizable.
  Index seen() const { return {basis_.index}; }
  bool is_sql() const { return field("sql").has_value(); }

  /// Returns the body of the answer, or a Conflict if an earlier read is out of date.
  Result<Bytes> read(const Place& place, const detail::Attempt::StopReason& stop_reason = {}) const;
  /// Returns the call for the log. A resent request may have committed already, so this never reports a conflict. If the request
  /// `has_id`, even an invalid write is left for the log to report.
  Result<detail::Commit> commit(const Place& place, bool has_id) const;

  using Fields = std::map<std::string, encoding::JsonView, std::less<>>;

 private:
  std::optional<encoding::JsonView> field(std::string_view name) const;
  std::string found_rows(const Place& place) const;
  std::string found_by_sql(const Place& place) const;

  std::string body_;
  Fields fields_;  ///< they point into body_
  Basis basis_;
};

}  // namespace flotilla::http

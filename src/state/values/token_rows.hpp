// The rows of named tokens, and the commands that change them. FORMAT.md#tokens
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "state/values/payload.hpp"
#include "state/values/rights.hpp"

namespace flotilla::state {

/// One text of a token.
struct TokenSecret {
  Bytes hash;
  std::optional<LogTime> end = {};
  Bytes timer = {};  ///< removes it at its end

  std::uint64_t id() const;
  bool works_at(LogTime time) const { return !end || time < *end; }
};

struct StoredToken {
  std::uint32_t form = 2;  ///< 1 if the row has the form of release 1.1, which can read no other
  std::uint64_t id = 0;    ///< that of its first secret
  model::Rights rights = {};
  LogTime created = {};
  std::vector<TokenSecret> secrets = {};  ///< the oldest first; never empty
  std::optional<std::chrono::milliseconds> lifetime = {};

  bool is_newer() const { return form > 1; }
};
/// Returns nullopt if there is no row, or if it is no token.
std::optional<StoredToken> decode_token(std::optional<std::string_view> row);
/// Returns the token in this row, if it is that of the caller, whose secret works at this time. Error: unknown_token().
Result<StoredToken> token_of(const CallerName& caller, std::optional<std::string_view> row, LogTime time);
Error unknown_token();

/// Whether release 1.1 lacks one of these rights.
bool are_newer(const model::Rights& rights);

/// The arguments of both commands. Only the newer one takes a lifetime, newer rights, or a rotation.
std::vector<std::string> creation_args(std::string_view name, std::string_view hash, const model::Rights& rights,
                                       std::optional<std::chrono::milliseconds> lifetime = {});
std::vector<std::string> rotation_args(std::string_view name, std::string_view hash, const model::Rotation& rotation);
std::vector<std::string> revocation_args(std::string_view name);
Result<Bytes> change_tokens(WriteTxn& txn, const Args& args);
Result<Bytes> change_newer_tokens(WriteTxn& txn, const Args& args);

}  // namespace flotilla::state

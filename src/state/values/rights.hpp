// Named tokens as the database stores them, and what their rights allow (FORMAT.md#tokens). Log entries depend on these
// rules, so a release freezes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/built_in.hpp"
#include "flotilla/model/tokens.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

inline constexpr std::string_view tokens_table = built_in(tokens_command).table;

struct StoredToken {
  Bytes hash;
  model::Rights rights;
  LogTime created;

  std::uint64_t id() const;
};
/// Returns nullopt if there is no row, or if it is no token.
std::optional<StoredToken> decode_token(std::optional<std::string_view> row);
/// Returns the rights in this row, if it is the token with this id. Error: see unknown_token().
Result<model::Rights> rights_in(std::optional<std::string_view> row, std::uint64_t id);

Error unknown_token();
/// `schema` may be nullptr. Error: invalid_argument, which says what the token of this name lacks.
Result<void> permit(std::string_view token, const model::Rights& rights, model::Permission wanted,
                    const StoredSchema* schema);

bool is_token_name(std::string_view name);

/// The arguments of the command that creates and revokes tokens, and its function.
std::vector<std::string> creation_args(std::string_view name, std::string_view hash, const model::Rights& rights);
std::vector<std::string> revocation_args(std::string_view name);
Result<Bytes> change_tokens(WriteTxn& txn, const Args& args);

}  // namespace flotilla::state

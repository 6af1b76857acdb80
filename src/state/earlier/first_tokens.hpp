// The command for tokens of release 1.1, which 1.2 and 1.3 still logged for tokens that it could express.
#pragma once

#include "flotilla/command.hpp"

namespace flotilla::state::earlier {

/// Runs the entries whose rules lack EntryRules::has_token_secrets.
Result<Bytes> change_first_tokens(WriteTxn& txn, const Args& args);

}  // namespace flotilla::state::earlier

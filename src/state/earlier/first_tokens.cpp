#include "state/earlier/first_tokens.hpp"

#include "flotilla/encoding.hpp"
#include "flotilla/txn.hpp"
#include "state/access/token_rows.hpp"

namespace flotilla::state::earlier {

Result<Bytes> change_first_tokens(WriteTxn& txn, const Args& args) {
  if (args.size() == 2 && args[0] == "revoke") return remove_token_row(txn, args[1]);
  if (args.size() != 4 || args[0] != "create") return fail(token_usage());
  if (auto valid = check_creation(args[1], args[2], args[3]); !valid) return fail(valid.error());
  FirstToken token{Bytes(args[2]), {}, txn.time()};
  if (!decode_value(args[3], token.rights)) return fail(unreadable_token());
  const Bytes row = encode_value(token);
  return insert_token(txn, args[1], token.rights.take(), row);
}

}  // namespace flotilla::state::earlier

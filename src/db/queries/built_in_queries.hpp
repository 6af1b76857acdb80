// The queries that every member answers for the `flotilla` program. They are not listed among the application's
// queries, and a token needs the permission `administer` to run them.
#pragma once

#include <string_view>

#include "db/db_impl.hpp"
#include "flotilla/encoding.hpp"
#include "schema/tables/correction_types.hpp"
#include "state/apply/timer_admin.hpp"

namespace flotilla::db {

using BuiltInQuery = Result<Bytes> (*)(const detail::DbImpl&, const ReadTxn&, const Args&);

/// Returns nullptr if no built-in query has this name.
inline BuiltInQuery built_in_query(std::string_view name) {
  if (name == state::timers_query) {
    return [](const detail::DbImpl& db, const ReadTxn& txn, const Args& args) -> Result<Bytes> {
      return args.expect(2).map([&] { return encode_value(state::timer_page(txn, args[0], args[1], db.commands())); });
    };
  }
  if (name == detail::failed_timers_query) {
    return [](const detail::DbImpl&, const ReadTxn& txn, const Args& args) -> Result<Bytes> {
      return args.expect(2).map([&] { return encode_value(state::failed_timer_page(txn, args[0], args[1])); });
    };
  }
  if (name == state::correction_types_query) {
    return [](const detail::DbImpl& db, const ReadTxn& txn, const Args& args) -> Result<Bytes> {
      return args.expect(1).and_then([&] { return state::correction_types(txn, db.declarations(), args[0]); });
    };
  }
  return nullptr;
}

}  // namespace flotilla::db

// Tables with a stored schema, declared indexes and online migrations. docs/tables.md and docs/changing.md teach them.
// This header also includes queries (model/query.hpp) and named tokens (model/tokens.hpp).
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/model.hpp>
//
//   namespace model = flotilla::model;
//   struct User {
//     std::string email;
//     std::string city;
//   };
//   static constexpr auto by_email = model::unique("by_email", &User::email);
//   static constexpr auto by_city = model::index("by_city", &User::city);
//   static constexpr auto users = model::table<int, User>("users", by_email, by_city);
//   static constexpr flotilla::Command<void(int, User)> save{"save"};
//
//   flotilla::Commands commands;
//   commands.add(users);
//   commands.add(save, [](flotilla::WriteTxn& txn, int id, const User& user) { users(txn).put(id, user); });
//   auto db = flotilla::DB::open(options, commands).value();  // fails if User does not fit the stored rows
//   if (auto saved = db.call(save, 1, {"alice@example.com", "Oslo"}); !saved) std::cout << saved.error().message() << "\n";
//
//   const flotilla::ReadTxn txn = db.read().value();
//   for (const auto& [id, user] : users(txn).by(by_city, "Oslo")) std::cout << id << ": " << user.email << "\n";
//
// The stored schema decides what a write does. A migration, which usually starts by itself, brings it up to date with the
// declarations. Until then, a write that they forbid or would change waits or is refused.
#pragma once

#include "flotilla/model/changes.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/edits.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/feature.hpp"
#include "flotilla/model/folded.hpp"
#include "flotilla/model/index.hpp"
#include "flotilla/model/interface.hpp"
#include "flotilla/model/jobs.hpp"
#include "flotilla/model/layout.hpp"
#include "flotilla/model/leases.hpp"
#include "flotilla/model/origin.hpp"
#include "flotilla/model/query.hpp"
#include "flotilla/model/reader.hpp"
#include "flotilla/model/rules.hpp"
#include "flotilla/model/sequence.hpp"
#include "flotilla/model/stored.hpp"
#include "flotilla/model/table.hpp"
#include "flotilla/model/tokens.hpp"
#include "flotilla/model/topic.hpp"
#include "flotilla/model/transactions.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::model {

/// Compares each index and rule with what the functions of this program make from its rows. Reads all of them, in constant memory.
/// Errors: diverged, and the message says what differs; version_unsupported, if the program does not fit the
/// stored schema.
[[nodiscard]] Result<void> verify(const ReadTxn& txn, const Commands& commands);

}  // namespace flotilla::model

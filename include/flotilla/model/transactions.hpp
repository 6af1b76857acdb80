// Optimistic transactions: ordinary functions that read declared tables and write their rows. Unlike a command, such a function
// runs only in the caller's thread, and need not be deterministic. docs/transactions.md says when to use which.
//
//   commands.add(accounts).add(model::writable(accounts));
//
//   Result<int> left = db.transact([&](model::Transaction& txn) {
//     Account account = accounts(txn).at(name);
//     account.cents -= fee_from_another_service(account);
//     txn.put(accounts, name, account);
//     return account.cents;
//   });
#pragma once

#include <exception>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "flotilla/db.hpp"
#include "flotilla/detail/attempt.hpp"
#include "flotilla/detail/row_writer.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/table.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::model {

/// What the function of DB::transact() gets. It must read before its first write, although a loop that has begun may continue.
/// It may write each row only once. Breaking either rule throws model::Rejected. Any exception of this class fails the
/// transaction, even if the function catches it.
class Transaction {
 public:
  /// For the library.
  explicit Transaction(detail::Attempt& attempt) : attempt_(attempt) {}
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  /// Lets you write `accounts(txn)`.
  operator Reader() const { return snapshot(); }  // NOLINT: meant to be implicit
  /// For sql::select() and other functions that need a ReadTxn.
  const ReadTxn& snapshot() const { return attempt_.snapshot(); }

  /// Stores a row at the commit. Unique indexes and rules are checked then.
  template <class Declared>
  void put(const Declared& table, const Passed<typename Declared::Key>& key,
           const Passed<typename Declared::Value>& given) try {
    const typename Declared::Value& row = given;
    const detail::OpenTable open = open_to_write(table);
    const auto& formats = table.formats();
    const std::size_t format = formats.format_of(open.tag().value_or(0));
    ValueWriter encoded;
    formats.write(encoded, format, row);
    Bytes stored_key = table.keys().write(open, key), value = encoded.take();
    if (stored_key.empty()) open.refuse_key();
    if (format != formats.newest &&
        detail::encode_row_value(table.read_row(stored_key, value)) != detail::encode_row_value(row))
      detail::refuse_until_migrated(open.name());
    attempt_.write({std::string(open.name()), std::move(stored_key), std::move(value)});
  } catch (...) {
    attempt_.fail_with(std::current_exception());
    throw;
  }
  /// Removes a row at the commit, if it exists.
  template <class Declared>
  void remove(const Declared& table, const Passed<typename Declared::Key>& key) try {
    const detail::OpenTable open = open_to_write(table);
    if (Bytes stored_key = table.keys().write(open, key); !stored_key.empty())
      attempt_.write({std::string(open.name()), std::move(stored_key), std::nullopt});
  } catch (...) {
    attempt_.fail_with(std::current_exception());
    throw;
  }

 private:
  template <class Declared>
  detail::OpenTable open_to_write(const Declared& table) {
    const detail::OpenTable open(attempt_.snapshot_for_schema().table(table.name()), table.opener());
    attempt_.check_writable(open.name());
    if (!open.is_recorded()) detail::refuse_until_migrated(open.name());
    return open;
  }

  detail::Attempt& attempt_;
};

}  // namespace flotilla::model

namespace flotilla::detail {

template <class T>
struct ValueOfResult {
  using Type = T;
};
template <class T>
struct ValueOfResult<Result<T>> {
  using Type = T;
};

template <class F, class... Arguments>
requires std::is_invocable_v<F&, model::Transaction&, const Arguments&...>
struct Transact<F, Arguments...> {
  using Returned = std::remove_cvref_t<std::invoke_result_t<F&, model::Transaction&, const Arguments&...>>;
  using R = typename ValueOfResult<Returned>::Type;
  static_assert(!std::is_same_v<R, std::string_view>,
                "a transaction returns a copy: use std::string instead of std::string_view");

  static Result<R> call(F& function, Attempt& attempt, const Arguments&... arguments) {
    model::Transaction txn(attempt);
    if constexpr (std::is_void_v<Returned>) {
      return function(txn, arguments...), Result<R>();
    } else {
      return Result<R>(function(txn, arguments...));
    }
  }

  /// The result stays in this process. If the transaction succeeds, the last run of the function is the one that counts.
  template <class Database>
  static Result<R> run(Database& db, F& function, const CallOptions& options) {
    std::optional<Result<R>> last;
    const auto keep = [&](Attempt& attempt) -> Result<Bytes> {
      const Result<R>& result = last.emplace(call(function, attempt));
      if (!result) return fail(result.error());
      return Bytes();
    };
    if (const Result<Bytes> done = transact(db, {}, {}, keep, options); !done) return fail(done.error());
    return std::move(last).value();
  }

  template <class Database>
  static Result<R> run_named(Database& db, std::string_view name, F& function, const CallOptions& options,
                             const Arguments&... arguments) {
    const auto encoded = [&](Attempt& attempt) -> Result<Bytes> {
      return call(function, attempt, arguments...).map([](const auto&... value) {
        return (Bytes() + ... + encode_value(value));
      });
    };
    Bytes compared = (Bytes() + ... + encode_value(arguments));
    const std::string label = "C++ " + std::string(name);
    if constexpr (std::is_void_v<R>) {
      return transact(db, label, compared, encoded, options).map([](const Bytes&) {});
    } else {
      static_assert(!has_view<R>(), "a transaction returns a copy: use std::string instead of std::string_view");
      compared += type_text<R>();  // a repeated call decodes the result of the first one
      return CallOf<R>::result(transact(db, label, compared, encoded, options));
    }
  }
};

}  // namespace flotilla::detail

namespace flotilla::model {

/// Returns what lets transactions write these tables, also those of HTTP clients. They bypass the checks in your commands, but
/// not the indexes and rules. Register the tables themselves too.
template <IsDeclaration First, IsDeclaration... More>
Commands writable(const First& table, const More&... more) {
  Commands commands;
  const auto add = [&commands]<class Declared>(const Declared& one) {
    detail::add_writable(commands, one.name());
    if constexpr (Declared::has_origin) detail::add_writable(commands, one.keys().origin.name);
  };
  add(table);
  (add(more), ...);
  return commands;
}

}  // namespace flotilla::model

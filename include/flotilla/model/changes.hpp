// Subscriptions to declared tables, with keys and rows in place of bytes. feed.hpp describes their order and their threads.
//
//   std::map<int, User> copy;
//   auto subscription = model::subscribe(db, users, [&](const model::Changes<int, User>& changes) {
//     if (changes.reset) copy.clear();
//     for (const auto& [id, user] : changes.rows) user ? void(copy[id] = *user) : void(copy.erase(id));
//   }).value();
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/feed.hpp"
#include "flotilla/model/table.hpp"

namespace flotilla::model {

/// Where a typed subscription begins: at a FeedPosition, after an Index, or `from_now`. See Subscribe. Default: with the present rows.
struct Start {
  constexpr Start() = default;
  constexpr Start(std::nullopt_t) {}                                                // NOLINT: meant to be implicit
  constexpr Start(const FeedPosition& position) : from(position) {}                 // NOLINT
  constexpr Start(const std::optional<FeedPosition>& position) : from(position) {}  // NOLINT
  constexpr Start(Index index) : after(index) {}                                    // NOLINT

  std::optional<FeedPosition> from = {};
  std::optional<Index> after = {};
  bool is_now = false;
};
inline constexpr Start from_now = [] {
  Start start;
  start.is_now = true;
  return start;
}();

template <class K, class V>
struct Changes {
  /// See News::position. Its index is 0 while more of the rows of a reset follow.
  FeedPosition position;
  /// If true, discard your copy. The present rows follow, possibly in several calls, unless the subscription has begun
  /// from_now or after an Index.
  bool reset = false;
  /// Keys with their new rows, in log order. nullopt means that the row was removed. The migration step of a
  /// layout or of was() reports each row once more.
  std::vector<std::pair<K, std::optional<V>>> rows;
};

}  // namespace flotilla::model

namespace flotilla::detail {

/// Turns News or ClientNews into model::Changes.
template <class Declared, class Handler>
struct ChangesHandler {
  using Changes = model::Changes<typename Declared::Key, typename Declared::Value>;
  static_assert(std::is_invocable_v<Handler&, const Changes&>,
                "the handler must take a `const model::Changes<Key, Row>&`");
  static constexpr std::size_t rows_per_call = 1000;

  model::PrefixOf<Declared> followed;
  Handler handler;
  bool wants_contents = true;

  template <class AnyNews>
  void operator()(const AnyNews& news) {
    Changes changes;
    if constexpr (std::is_same_v<AnyNews, News>) {
      changes.reset = news.view != nullptr;
      if (changes.reset && wants_contents) add_view(*news.view, changes);
    } else {
      changes.reset = news.reset;
    }
    // When the copy for was() ends, a message names the table that is cleared next. Its rows are also in the other table, so that
    // clearing must not reset the subscriber.
    std::string_view copied;
    for (const Event& event : news.events) {
      if constexpr (Declared::has_origin) {
        if (event.table == moves_topic) copied = event.value;
        if (event.table != followed.table.name() && !is_origin(event.table)) continue;
        if (std::exchange(copied, {}) == event.table && event.operation == Write::Operation::clear) continue;
      }
      if (event.operation == Write::Operation::clear) changes = {{}, true, {}};
      if (event.operation == Write::Operation::put) add(event.table, event.key, event.value, changes);
      if (event.operation == Write::Operation::remove) add(event.table, event.key, std::nullopt, changes);
    }
    changes.position = news.position;
    handler(std::as_const(changes));
  }

  bool is_origin(std::string_view table) const {
    return Declared::has_origin && table == followed.table.keys().origin.name;
  }
  void add(std::string_view table, std::string_view bytes, std::optional<std::string_view> row,
           Changes& changes) const {
    auto key = is_origin(table) ? followed.table.keys().read_old(bytes) : followed.table.read_key(bytes, true);
    if (Declared::has_origin && !encode_key(key).starts_with(followed.prefix)) return;
    auto& added = changes.rows.emplace_back(std::move(key), std::nullopt);
    if (row) added.second.emplace(followed.table.read_row(bytes, *row));
  }
  void add_view(const ReadTxn& view, Changes& changes) {
    std::string_view table = followed.table.name();
    if constexpr (Declared::has_origin) table = OpenTable(view.table(table), followed.table.opener()).name();
    for (const auto [key, row] : view.table(table).prefix(is_origin(table) ? Bytes() : followed.prefix)) {
      if (changes.rows.size() == rows_per_call) {
        handler(std::as_const(changes));
        changes = {};
      }
      add(table, key, row, changes);
    }
  }
};

}  // namespace flotilla::detail

namespace flotilla::model {

/// Subscribes on a DB or a Client, and returns what its subscribe() returns. `rows` is a table, or `table.prefix(...)`.
/// If a row cannot be decoded, that is logged, and the subscription begins again with a reset.
/// A Client can follow a table with was() only after its migration, and gets invalid_argument before.
template <class Database, class Declared, class Handler>
[[nodiscard]] auto subscribe(Database& database, PrefixOf<Declared> rows, Handler handler, const Start& start = {}) {
  Subscribe what{.table = std::string(rows.table.name()),
                 .prefix = rows.prefix,
                 .from = start.from,
                 .after = start.after,
                 .from_now = start.is_now,
                 .signature = rows.table.signature()};
  using Changes = detail::ChangesHandler<Declared, Handler>;
  if constexpr (Declared::has_origin && requires { database.read(); }) {
    what.prefix.clear();  // the handler selects the keys, because those of the origin may differ
    what.ranges = {{std::string(rows.table.keys().origin.name)}};
    what.topic = detail::moves_topic;
  } else if constexpr (Declared::has_origin) {
    using Subscribed = decltype(database.subscribe(what, std::declval<Changes>()));
    const std::string old(rows.table.keys().origin.name);
    const auto tables = database.tables();
    if (!tables) return Subscribed(fail(tables.error()));
    if (std::count(tables->begin(), tables->end(), old) > 0)
      return Subscribed(fail(Errc::invalid_argument, "the rows are still in the table " + old + ". Migrate first"));
  }
  return database.subscribe(std::move(what),
                            Changes{std::move(rows), std::move(handler), !start.after && !start.is_now});
}
template <class Database, IsDeclaration Declared, class Handler>
[[nodiscard]] auto subscribe(Database& database, const Declared& rows, Handler handler, const Start& start = {}) {
  return model::subscribe(database, PrefixOf<Declared>{rows, {}}, std::move(handler), start);
}

/// These three return an element of Subscribe::ranges: all keys of a table, those of `table.prefix(...)`, or those with low <= key < high.
template <IsDeclaration Declared>
KeyRange keys_of(const Declared& table) {
  return {std::string(table.name())};
}
template <class Declared>
KeyRange keys_of(const PrefixOf<Declared>& rows) {
  return KeyRange::with_prefix(std::string(rows.table.name()), rows.prefix);
}
template <IsDeclaration Declared>
KeyRange keys_of(const Declared& table, const Passed<typename Declared::Key>& low,
                 const Passed<typename Declared::Key>& high) {
  return {std::string(table.name()), Declared::key(low), Declared::key(high)};
}
/// Returns the key of an event, if that has stored or removed a row of this table.
template <IsDeclaration Declared>
std::optional<typename Declared::Key> key_of(const Declared& table, const Event& event) {
  const bool is_row = event.operation == Write::Operation::put || event.operation == Write::Operation::remove;
  if (!is_row || event.table != table.name()) return std::nullopt;
  return table.read_key(event.key, true);
}

}  // namespace flotilla::model

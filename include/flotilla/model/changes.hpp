// Subscriptions to declared tables, with keys and rows in place of bytes. feed.hpp describes their order and their threads.
//
//   std::map<int, User> copy;
//   auto subscription = model::subscribe(db, users, [&](const model::Changes<int, User>& changes) {
//     if (changes.reset) copy.clear();
//     for (const auto& [id, user] : changes.rows) user ? void(copy[id] = *user) : void(copy.erase(id));
//   }).value();
#pragma once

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

template <class K, class V>
struct Changes {
  /// See News::position. Its index is 0 while more of the rows of a reset follow.
  FeedPosition position;
  /// If true, discard your copy. The present rows follow, possibly in several calls.
  bool reset = false;
  /// Keys with their new rows, in log order. An empty row was removed. The step of a layout reports each row once more.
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

  Followed<Declared> followed;
  Handler handler;

  template <class AnyNews>
  void operator()(const AnyNews& news) {
    Changes changes;
    if constexpr (std::is_same_v<AnyNews, News>) {
      if (news.view != nullptr) add_view(*news.view, changes);
    } else {
      changes.reset = news.reset;
    }
    for (const Event& event : news.events) {
      if (event.operation == Write::Operation::clear) changes = {{}, true, {}};
      if (event.operation == Write::Operation::put) add(event.key, event.value, changes);
      if (event.operation == Write::Operation::remove)
        changes.rows.emplace_back(followed.table.read_key(event.key, true), std::nullopt);
    }
    changes.position = news.position;
    handler(std::as_const(changes));
  }

  void add(std::string_view key, std::string_view row, Changes& changes) const {
    changes.rows.emplace_back(followed.table.read_key(key, true), followed.table.read_row(key, row));
  }
  void add_view(const ReadTxn& view, Changes& changes) {
    changes.reset = true;
    for (const auto [key, row] : view.table(followed.table.name()).prefix(followed.prefix)) {
      if (changes.rows.size() == rows_per_call) {
        handler(std::as_const(changes));
        changes = {};
      }
      add(key, row, changes);
    }
  }
};

}  // namespace flotilla::detail

namespace flotilla::model {

/// Subscribes on a DB or a Client, and returns what its subscribe() returns. `rows` is a table, or `table.prefix(...)`.
/// `from` is Subscribe::from. If a row cannot be decoded, that is logged, and the subscription begins again with a reset.
template <class Database, class Declared, class Handler>
[[nodiscard]] auto subscribe(Database& database, detail::Followed<Declared> rows, Handler handler,
                             const std::optional<FeedPosition>& from = {}) {
  Subscribe what{.table = std::string(rows.table.name()), .prefix = rows.prefix, .from = from};
  return database.subscribe(std::move(what),
                            detail::ChangesHandler<Declared, Handler>{std::move(rows), std::move(handler)});
}
template <class Database, detail::IsDeclaration Declared, class Handler>
[[nodiscard]] auto subscribe(Database& database, const Declared& rows, Handler handler,
                             const std::optional<FeedPosition>& from = {}) {
  return model::subscribe(database, detail::Followed<Declared>{rows, {}}, std::move(handler), from);
}

}  // namespace flotilla::model

// The tables of docs/sql.md, and what the tests of SQL share.
#pragma once

#include "flotilla/model/decimal.hpp"
#include "flotilla/model/uuid.hpp"
#include "flotilla/sql.hpp"
#include "model/support.hpp"

namespace flotilla::sql_test {

using namespace std::literals;

enum class State : std::uint8_t { open, paid, cancelled };
using Money = model::Decimal<2>;
struct Order {
  std::string seller;
  State state = State::open;
  std::chrono::year_month_day day = {};
  Money total = {};
  std::vector<std::string> tags = {};
  std::optional<model::Uuid> payment = {};
};
inline constexpr auto orders = model::table<int, Order>(
    "orders", model::index("by_seller", &Order::seller, &Order::day), model::index("by_tag", &Order::tags),
    model::index("by_name", model::folded(&Order::seller)), model::total("sales", &Order::state).sum(&Order::total));

inline void add_orders(WriteTxn& txn) {
  orders(txn).put(1, {"ann", State::paid, 2026y / 11 / 30, Money::from_units(10), {"gift"}, model::Uuid({0xab})});
  orders(txn).put(2, {"ann", State::paid, 2026y / 12 / 1, Money::from_units(20), {"gift", "rush"}});
  orders(txn).put(3, {"Éva", State::cancelled, 2026y / 12 / 2, Money::from_units(-30)});
  orders(txn).put(4, {"bob", State::open, 2026y / 2 / 31});
}

/// The rows as JSON with single quotes, or the error.
inline std::string shown(const Result<sql::Rows>& found) {
  if (!found) return found.error().message();
  std::string json = sql::to_json({{}, found->rows});
  std::ranges::replace(json, '"', '\'');
  const std::size_t begin = json.find("'rows':[") + 8;
  return json.substr(begin, json.size() - begin - 2);
}

inline std::string ask(const ReadTxn& txn, std::string_view text, const std::vector<sql::Value>& parameters = {}) {
  return shown(sql::run(txn, text, parameters));
}

/// Statements, each with its rows or with words of its error.
using Cases = std::vector<std::pair<std::string, std::string>>;

inline void check_rows(const ReadTxn& txn, const Cases& cases, const std::string& start = {}) {
  for (const auto& one : cases) CHECK_MESSAGE(ask(txn, start + one.first) == one.second, one.first);
}

inline void check_refused(const ReadTxn& txn, const Cases& cases, const std::string& start = {}) {
  for (const auto& one : cases) {
    INFO(one.first.substr(0, 200));
    CHECK_SAYS(sql::run(txn, start + one.first), one.second);
  }
}

inline bool plans(const ReadTxn& txn, const std::string& text, std::string_view words) {
  return ask(txn, "EXPLAIN QUERY PLAN " + text).find(words) != std::string::npos;
}

}  // namespace flotilla::sql_test

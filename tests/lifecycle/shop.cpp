#include "lifecycle/shop.hpp"

#include <sstream>

#include "flotilla/model.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/recorded.hpp"

namespace flotilla::lifecycle {
namespace shop {

using Price = model::Decimal<2>;
enum class Stage : std::uint8_t { open, paid };

struct First {
  int customer = 0;
  std::string note;
  int size = 0;
  Price price;
};
struct Added {
  int customer = 0;
  Stage stage = Stage::paid;
  std::string note;
  int size = 0;
  Price price;
};
struct Widened {
  int customer = 0;
  Stage stage = Stage::paid;
  std::string note;
  std::int64_t size = 0;
  Price price;
};
struct Moved {
  Price price;
  int customer = 0;
  Stage stage = Stage::paid;
  std::string note;
  std::int64_t size = 0;
};
struct Removed {
  Price price;
  int customer = 0;
  Stage stage = Stage::paid;
  std::int64_t size = 0;
};

/// Where the job stands. `next` repeats what the cursor stands for, so that a restore can be compared with the model.
struct Job {
  Bytes cursor;
  int next = 0;
};

constexpr auto customers = model::table<int, bool>("customers");
constexpr auto jobs = model::table<int, Job>("jobs");
template <class Row>
constexpr auto orders_of(const auto&... edits) {
  return model::table<int, Row>("orders", edits...,
                                model::reference("by_customer", customers, &Row::customer).cascade());
}
constexpr auto with_stage = model::added<"stage">;
constexpr auto wider = model::widened<"size", int>;
constexpr auto price_first = model::moved<"price", 5>;
constexpr auto newest_orders =
    orders_of<Removed>(with_stage, wider, price_first, model::removed<"note", std::string, 4>);

constexpr Command<void(int, int, int)> order{"order"};
constexpr Command<void(int)> erase{"erase"};
constexpr Command<std::vector<int>()> bill{"bill"};
constexpr std::size_t billed_at_once = 3;

template <class Orders>
void add_commands(Commands& commands, const Orders& orders) {
  commands.add(customers, jobs, orders);
  commands.add(order, [orders](WriteTxn& txn, int id, int customer, int size) {
    typename Orders::Value row;
    row.customer = customer;
    row.size = size;
    row.price = Price(size);
    customers(txn).put(customer, true);
    orders(txn).put(id, row);
  });
  commands.add(erase, [](WriteTxn& txn, int customer) { customers(txn).remove(customer); });
  commands.add(bill, [orders](WriteTxn& txn) {
    const auto page = orders(txn).all().page(billed_at_once, jobs(txn).get(0).value_or(Job()).cursor);
    std::vector<int> ids;
    for (const auto& row : page.rows) ids.push_back(row.first);
    jobs(txn).put(0, {page.next, page.next.empty() ? 0 : orders(txn).range(ids.back() + 1).keys().first().value()});
    return ids;
  });
}

}  // namespace shop

void Shop::add_release(Commands& commands, std::size_t release) {
  using namespace shop;
  if (release == 0) add_commands(commands, orders_of<First>());
  if (release == 1) add_commands(commands, orders_of<Added>(with_stage));
  if (release == 2) add_commands(commands, orders_of<Widened>(with_stage, wider));
  if (release == 3) add_commands(commands, orders_of<Moved>(with_stage, wider, price_first));
  if (release == newest_release) add_commands(commands, newest_orders);
}

Shop Shop::read(const ReadTxn& txn) {
  Shop found{{}, shop::jobs(txn).get(0).value_or(shop::Job()).next};
  for (const auto& [id, row] : shop::newest_orders(txn).all()) {
    const int size = static_cast<int>(row.size);
    if (row.stage != shop::Stage::paid || row.price != shop::Price(size))
      throw Violation("an edit changes a value", fmt::format("in the order {}", id));
    found.orders[id] = {row.customer, size};
  }
  return found;
}

std::map<std::string, std::string> Shop::exported(const ReadTxn& txn) {
  std::map<std::string, std::string> rows;
  const auto tables = model::recorded_tables(txn, "orders").value();
  for (const auto [key, row] : txn.table("orders").all()) {
    const model::JsonRow shown = tables.at(0).json(key, row);
    rows[shown.key] = shown.value;
  }
  return rows;
}

void Shop::receive(const model::EventPage& page, std::map<std::string, std::string>& copy) {
  std::istringstream lines(model::json_lines(page));
  for (std::string line; std::getline(lines, line);) {
    constexpr std::string_view before_key = R"("table":"orders","typed":true,"key":)";
    constexpr std::string_view before_value = R"(,"value":)";
    if (line.find(before_key) == std::string::npos) continue;
    const std::string rest = line.substr(line.find(before_key) + before_key.size());
    const std::string key = rest.substr(0, rest.find_first_of(",}"));
    const std::size_t value = key.size() + before_value.size();
    if (rest.size() > value) {
      copy[key] = rest.substr(value, rest.find('}') + 1 - value);
    } else {
      copy.erase(key);
    }
  }
}

void Shop::work(World& world, ArchivedCluster& cluster) {
  const auto draw = [&world](std::size_t bound) { return static_cast<int>(world.draw(bound)); };
  const int action = draw(8);
  const int customer = draw(4);
  if (action == 0) {
    cluster.call(shop::erase.name(), {encode_value(customer)});
    if (std::erase_if(orders, [customer](const auto& one) { return one.second.customer == customer; }) > 0)
      world.count("cascades beside a consumer");
  } else if (action < 3) {
    std::vector<int> expected;
    auto at = orders.lower_bound(cursor);
    for (; at != orders.end() && expected.size() < shop::billed_at_once; ++at) expected.push_back(at->first);
    if (cluster.call(shop::bill.name(), {}) != encode_value(expected))
      throw Violation("a stored cursor leads to other rows", fmt::format("it stands for the order {}", cursor));
    if (cursor != 0) world.count("stored cursors continued");
    cursor = at == orders.end() ? 0 : at->first;
  } else {
    const int id = 1 + draw(20);
    orders[id] = {customer, draw(5000)};
    cluster.call(shop::order.name(), {encode_value(id), encode_value(customer), encode_value(orders[id].size)});
  }
}

}  // namespace flotilla::lifecycle

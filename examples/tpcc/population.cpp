#include "population.hpp"

#include <cstdint>
#include <numeric>
#include <optional>
#include <utility>

namespace tpcc {
namespace {

std::string make_data(Random& random) {
  std::string data = random.text(26, 50);
  if (random.percent(10)) data.replace(random.between(0, static_cast<Id>(data.size()) - 8), 8, "ORIGINAL");
  return data;
}

}  // namespace

Random random_for(char table, Id w, Id d, Id number) {
  Random random(static_cast<std::uint64_t>(table));
  for (const Id part : {w, d, number}) random = Random(random.next() + static_cast<std::uint64_t>(part));
  return random;
}

// Braces fix the order in which the random numbers are drawn.

Address make_address(Random& random) {
  return {random.text(10, 20), random.text(10, 20), random.text(10, 20), random.text(2, 2),
          random.text(4, 4, '0', '9') + "11111"};
}

Item make_item(Id item) {
  Random random = random_for('i', 0, 0, item);
  return {random.between(1, 10'000), random.text(14, 24), random.between(100, 10'000), make_data(random)};
}

Stock make_stock(StockKey key) {
  Random random = random_for('s', key.w, 0, key.item);
  Stock stock{random.between(10, 100), {}, 0, 0, 0, make_data(random)};
  for (std::string& info : stock.info) info = random.text(24, 24);
  return stock;
}

Warehouse make_warehouse(const Scale& scale, Id w) {
  Random random = random_for('w', w, 0, 0);
  return {random.text(6, 10), make_address(random), random.between(0, 2000),
          first_payment * scale.customers * district_count};
}

District make_district(const Scale& scale, DistrictKey key) {
  Random random = random_for('d', key.w, key.d, 0);
  return {random.text(6, 10), make_address(random), random.between(0, 2000), first_payment * scale.customers,
          scale.customers + 1};
}

History make_history(CustomerKey key, Time now) {
  return {key, {key.w, key.d}, now, first_payment, random_for('h', key.w, key.d, key.c).text(12, 24)};
}

std::vector<OrderWithLines> make_orders(const Scale& scale, DistrictKey key, Time now) {
  Random random = random_for('o', key.w, key.d, 0);
  std::vector<Id> buyers(scale.customers);
  std::iota(buyers.begin(), buyers.end(), 1);
  for (Id at = scale.customers - 1; at > 0; --at) std::swap(buyers[at], buyers[random.between(0, at)]);

  std::vector<OrderWithLines> orders;
  for (Id o = 1; o <= scale.customers; ++o) {
    const bool is_delivered = o <= scale.customers * 7 / 10;
    OrderWithLines made{{key.w, key.d, o}, {buyers[o - 1], now, {}, random.between(5, 15), true}, {}};
    if (is_delivered) made.order.carrier = random.between(1, 10);
    for (Id number = 1; number <= made.order.line_count; ++number) {
      made.lines.push_back({random.between(1, scale.items), key.w, is_delivered ? std::optional(now) : std::nullopt, 5,
                            is_delivered ? 0 : random.between(1, 999'999), random.text(24, 24)});
    }
    orders.push_back(std::move(made));
  }
  return orders;
}

}  // namespace tpcc

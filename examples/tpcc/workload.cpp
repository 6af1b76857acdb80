#include "workload.hpp"

#include <numeric>

namespace tpcc {
namespace {

Id other_warehouse(Random& random, const Scale& scale, Id w) {
  return scale.warehouses == 1 ? w : (w - 1 + random.between(1, scale.warehouses - 1)) % scale.warehouses + 1;
}

Id any_customer(Random& random, const Scale& scale) {
  return random.skewed(1023, 1, scale.customers, 259);
}

Who anyone_of(Random& random, const Scale& scale, Id w, Id d) {
  if (random.percent(60)) return {w, d, last_name(random.skewed(255, 0, name_count(scale) - 1, 223))};
  return {w, d, any_customer(random, scale)};
}

NewOrderIn any_order(Random& random, const Scale& scale, Id w, Id d) {
  NewOrderIn in{w, d, any_customer(random, scale), {}};
  for (Id left = random.between(5, 15); left > 0; --left) {
    in.lines.push_back({random.skewed(8191, 1, scale.items, 7911),
                        random.percent(1) ? other_warehouse(random, scale, w) : w, random.between(1, 10)});
  }
  if (random.percent(1)) in.lines.back().item = scale.items + 1;
  return in;
}

PaymentIn any_payment(Random& random, const Scale& scale, Id w, Id d) {
  const DistrictKey home = random.percent(85)
                               ? DistrictKey{w, d}
                               : DistrictKey{other_warehouse(random, scale, w), random.between(1, district_count)};
  return {w, d, anyone_of(random, scale, home.w, home.d), random.between(100, 500'000)};
}

}  // namespace

Input next_input(Random& random, const Scale& scale) {
  const Id w = random.between(1, scale.warehouses);
  const Id d = random.between(1, district_count);
  const Id kind = random.between(1, 100);
  if (kind <= 45) return any_order(random, scale, w, d);
  if (kind <= 88) return any_payment(random, scale, w, d);
  if (kind <= 92) return anyone_of(random, scale, w, d);
  if (kind <= 96) return DeliveryIn{w, random.between(1, 10)};
  return StockLevelIn{w, d, random.between(10, 20)};
}

void Tally::count(std::int64_t sum) {
  ++done;
  checksum += sum;
}

void Tally::add(const NewOrderOut& out) {
  count(out.order + out.total + out.lines.back().stock + (out.lines.front().brand ? 1 : 0));
}

void Tally::add(const BadItem& bad) {
  ++rolled_back;
  count(bad.order);
}

void Tally::add(const PaymentOut& out) {
  count(out.c + out.balance + static_cast<Id>(out.remarks.size()));
}

void Tally::add(const DeliveryOut& out) {
  count(std::accumulate(out.begin(), out.end(), std::int64_t{0}));
}

void Tally::add(const OrderStatusOut& out) {
  count(out.balance + out.c + out.order + out.lines.back().amount + out.carrier.value_or(0));
}

void Tally::add(Id low_stock) {
  count(low_stock);
}

}  // namespace tpcc

// What callers see of either month.
#pragma once

#include <set>

#include <flotilla/model/reader.hpp>
#include <flotilla/typed.hpp>
#include "screens.hpp"

namespace tpcc {

inline constexpr flotilla::Command<NewOrderOut(NewOrderIn)> new_order{"new_order"};
inline constexpr flotilla::Command<PaymentOut(PaymentIn)> payment{"payment"};
inline constexpr flotilla::Command<DeliveryOut(DeliveryIn)> delivery{"delivery"};

/// Returns the scale of the database, which is the argument of the first call.
inline constexpr flotilla::Command<Scale(Scale)> choose_scale{"choose_scale"};
/// Takes a warehouse and the first of `goods_per_command` items.
inline constexpr flotilla::Command<void(Id, Id)> load_goods{"load_goods", "warehouse", "first"};
inline constexpr flotilla::Command<void(Id, Id)> load_district{"load_district", "warehouse", "district"};
constexpr Id goods_per_command = 10'000;

struct Program {
  flotilla::Commands commands;
  OrderStatusOut (*order_status)(flotilla::model::Reader, const Who&);
  Id (*stock_level)(flotilla::model::Reader, const StockLevelIn&);
  std::set<int> (*violated_conditions)(flotilla::model::Reader);
};

Program month_one_program();
Program month_two_program();

}  // namespace tpcc

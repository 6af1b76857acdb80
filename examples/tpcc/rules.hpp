// The business rules that need no database.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "screens.hpp"

namespace tpcc {

inline bool is_brand(std::string_view item_data, std::string_view stock_data) {
  return item_data.find("ORIGINAL") != std::string_view::npos && stock_data.find("ORIGINAL") != std::string_view::npos;
}

inline bool is_all_local(const NewOrderIn& in) {
  return std::all_of(in.lines.begin(), in.lines.end(), [&](const Wanted& line) { return line.supplier == in.w; });
}

/// A stock that would fall below 10 is refilled.
inline Id stock_after(Id stock, Id taken) {
  return stock - taken + (stock - taken >= 10 ? 0 : 91);
}

inline Cents with_discount_and_taxes(const NewOrderOut& out) {
  return out.total * (10'000 - out.discount) * (10'000 + out.w_tax + out.d_tax) / 100'000'000;
}

/// What a payment adds to the remarks about a customer with bad credit.
inline std::string payment_remark(Id c, const PaymentIn& in) {
  std::string remark;
  for (const Id part : {c, in.who.d, in.who.w, in.d, in.w}) remark += std::to_string(part) + ' ';
  return remark + std::to_string(in.amount) + ' ';
}

}  // namespace tpcc

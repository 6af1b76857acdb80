// Listings with the parameter `page`, which are short, and lead to the pages before and after them.
#pragma once

#include "http/exchange/exchange.hpp"
#include "http/tables/rows.hpp"

namespace flotilla::http {

/// Returns the part of `wanted` that the parameters `page` and `shorten` ask for.
Reply row_page(const Target& target, const ReadTxn& txn, const WantedRows& wanted);

}  // namespace flotilla::http

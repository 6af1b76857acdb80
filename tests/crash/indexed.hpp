// A declared table for the workload "indexes". The model knows its rows, and its indexes are compared with those.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/random.hpp"
#include "flotilla/model.hpp"

namespace crash {

struct Item {
  std::uint64_t serial = 0;
  std::string shelf;
};

inline constexpr auto items = flotilla::model::table<std::uint64_t, Item>(
    "items", flotilla::model::index("runs", &Item::shelf).log_structured(),
    flotilla::model::index("sorted", &Item::shelf), flotilla::model::unique("unique", &Item::serial));

inline bool is_index_table(std::string_view name) {
  return name.starts_with("items.") || name == "flotilla:sorting";
}

/// Calls write(key, row) for the changes that the command with this number makes. A removal has no row.
template <class Write>
void change_items(std::uint64_t number, const Write& write) {
  flotilla::Random random(number);
  for (std::uint64_t left = random.below(30); left > 0; --left) {
    const std::uint64_t key = random.below(1500);
    const Item item{random.next(), std::to_string(random.below(40))};
    write(key, random.one_in(6) ? std::nullopt : std::optional(item));
  }
}

}  // namespace crash

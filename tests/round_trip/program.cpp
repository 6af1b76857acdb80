// The member of round_trip_test.py. A table file gives it random tables, and this one passes through C++ types.
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "flotilla/command_line.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/blob.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/uuid.hpp"
#include "flotilla/sql.hpp"

namespace {

using namespace flotilla;

enum class State : std::uint8_t { open, paid, refunded };
struct Everything {
  bool flag = false;
  std::int8_t tiny = 0;
  std::int64_t big = 0;
  std::uint64_t huge = 0;
  float light = 0;
  double heavy = 0;
  std::string name;
  model::Blob image;
  model::Uuid ref;
  model::Decimal<2> price;
  std::chrono::year_month_day due;
  LogTime seen;
  std::chrono::microseconds delay{};
  State state = State::open;
  std::optional<std::int64_t> maybe;
  std::vector<model::Blob> parts;
  std::map<std::string, std::uint64_t> counts;
};
using Key = std::tuple<std::uint16_t, std::int64_t>;

constexpr auto everything = model::table<Key, Everything>("everything");
constexpr Command<void(Key, Everything)> store{"store"};
constexpr model::Query<Everything(Key)> load{"load"};

}  // namespace

int main(int argc, char** argv) {
  Commands all;
  all.add(everything, model::sql, model::consumers)
      .add(model::writable(everything))
      .add(model::import_into(everything))
      .add(model::correctable(everything));
  all.add(store, [](WriteTxn& txn, const Key& key, const Everything& row) { everything(txn).put(key, row); });
  all.add(load, [](const ReadTxn& txn, const Key& key) { return everything(txn).at(key); });
  return run_command_line(argc, argv, all);
}

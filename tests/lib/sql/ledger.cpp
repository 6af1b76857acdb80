// The program `flotilla` with tables of the types that SQLite lacks. `lines` and `indexed_lines` differ only in their indexes.
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/command_line.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/blob.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/uuid.hpp"
#include "flotilla/redis.hpp"
#include "flotilla/standard.hpp"

namespace ledger {

namespace model = flotilla::model;
using Money = model::Decimal<2>;
using Time = std::chrono::sys_time<std::chrono::microseconds>;
enum class State : std::uint8_t { open, paid, cancelled };

struct Part {
  std::string item;
  Money price;
  Time at;
  std::uint64_t hash = 0;
  State state = State::open;
  std::chrono::seconds wait = {};
};
struct Line {
  int album = 0;
  Money price;
  Money rebate;
  model::Decimal<4> rate;
  std::optional<Money> refund;
  int quantity = 0;
  Time placed;
  std::optional<std::chrono::sys_seconds> sent;
  std::chrono::year_month_day day = {};
  std::uint64_t hash = 0;
  bool gift = false;
  double weight = 0;
  std::string note;
  std::vector<Part> parts;
  std::optional<Part> extra;
  std::optional<model::Uuid> payment;
};
struct Link {
  std::int64_t playlist = 0;
  std::int64_t track = 0;
};
struct Nothing {};
struct Label {
  int album = 0;
  std::optional<std::string> text;
};
struct File {
  model::Blob data;
  std::optional<model::Blob> preview;
  std::vector<model::Blob> chunks;
};

using model::index;
constexpr auto lines = model::table<std::int64_t, Line>("lines");
constexpr auto indexed = model::table<std::int64_t, Line>(
    "indexed_lines", index("by_price", &Line::price), index("by_rate", &Line::rate),
    index("by_refund", &Line::refund, &Line::quantity), index("by_placed", &Line::placed),
    index("by_sent", &Line::sent), index("by_day", &Line::day), index("by_hash", &Line::hash),
    index("by_weight", &Line::weight));
constexpr auto links = model::table<Link, Nothing>("links");
constexpr auto word_list = model::table<std::string, Nothing>("words");
constexpr auto labels = model::table<std::int64_t, Label>("labels", index("by_text", &Label::album, &Label::text));
constexpr auto stored_files = model::table<model::Blob, File>("files");
constexpr std::array awkward_names{model::table<std::string, Nothing>("Tags"),
                                   model::table<std::string, Nothing>("tags"),
                                   model::table<std::string, Nothing>("SQLite_tags")};

}  // namespace ledger

int main(int count, char** words) {
  using namespace ledger;
  flotilla::Commands commands = flotilla::standard_commands();
  commands.add(flotilla::redis::data_types().for_database());  // the tests start a member with all services
  commands.add(lines, indexed, links, word_list, labels, stored_files);
  commands.add(model::import_into(lines)).add(model::import_into(indexed)).add(model::import_into(links));
  commands.add(model::import_into(word_list)).add(model::import_into(labels)).add(model::import_into(stored_files));
  for (const auto& table : awkward_names) commands.add(table).add(model::import_into(table));
  return flotilla::run_command_line(count, words, commands);
}

// A row with a field of each kind of type.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "flotilla/model/decimal.hpp"
#include "flotilla/model/uuid.hpp"

namespace value_types {

using Money = flotilla::model::Decimal<2>;
using flotilla::model::Uuid;
using Time = std::chrono::sys_time<std::chrono::microseconds>;
enum class State : std::uint8_t { open, paid, shipped };

struct Line {
  Money price;
  std::chrono::year_month_day due;
  std::vector<Line> parts;
};

struct Sample {
  std::string name;
  std::optional<std::string> note;
  bool flag = false;
  std::int8_t tiny = 0;
  std::optional<std::int64_t> big;
  std::uint64_t huge = 0;
  float weight = 0;
  double level = 0;
  Money price;
  State state = State::open;
  std::chrono::year_month_day due;
  std::optional<Time> seen;
  std::chrono::microseconds delay{};
  std::vector<std::optional<std::string>> tags;
  std::set<State> states;
  std::vector<std::uint8_t> image;
  std::map<std::string, Time> visits;
  std::multimap<int, bool> votes;
  std::variant<Uuid, std::pair<int, std::string>> origin;
  Line line;
};

}  // namespace value_types

// What the data of an application means, whichever types a program stores it in. This uses nothing of the library.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace flotilla::lifecycle {

/// The meaning of one row or call, such as {role: banned}.
using Facts = std::map<std::string, std::string>;
using Id = std::int64_t;
using Model = std::map<Id, Facts>;
using Listing = std::vector<std::pair<Id, Facts>>;

/// Returns what an index sorts a row by.
using Rank = std::string (*)(const Facts&);
using Place = std::pair<std::string, Id>;

inline std::string unranked(const Facts&) {
  return {};
}

/// Makes natural numbers sort as texts.
inline std::string padded(const std::string& number) {
  return std::string(12 - number.size(), '0') + number;
}

inline std::vector<Place> places_of(const Model& rows, Rank rank) {
  std::vector<Place> places;
  for (const auto& [id, facts] : rows) places.emplace_back(rank(facts), id);
  std::sort(places.begin(), places.end());
  return places;
}

/// A program need not know all facts, but those that it shows must be true.
inline bool is_true(const Facts& shown, const Facts& meant) {
  return std::includes(meant.begin(), meant.end(), shown.begin(), shown.end());
}

inline std::string text_of(const Facts& facts) {
  std::string text;
  for (const auto& [name, value] : facts) {
    if (!value.empty()) text.append(text.empty() ? "" : ", ").append(name).append(": ").append(value);
  }
  return "{" + text + "}";
}

/// Says how `shown` differs from the rows at these places. The text is empty if it does not.
inline std::string difference(const Listing& shown, const Model& rows, const std::vector<Place>& places) {
  std::size_t at = 0;
  while (at < shown.size() && at < places.size() && shown[at].first == places[at].second &&
         is_true(shown[at].second, rows.at(shown[at].first)))
    ++at;
  if (at == shown.size() && at == places.size()) return {};
  const auto row = [](Id id, const Facts& facts) { return "row " + std::to_string(id) + " " + text_of(facts); };
  return (at < shown.size() ? row(shown[at].first, shown[at].second) : "no row") + " in place of " +
         (at < places.size() ? row(places[at].second, rows.at(places[at].second)) : "no row");
}

}  // namespace flotilla::lifecycle

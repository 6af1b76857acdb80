// Commands for places on the earth. They are members of a sorted set, whose scores say where they are.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "redis/types/globe.hpp"
#include "redis/types/sorted_set.hpp"

namespace flotilla::redis {
namespace geo {
namespace {

double number_at(const Call& call, std::size_t position, std::string_view otherwise = not_a_number) {
  const auto number = number_of(call.args[position]);
  if (!number) refuse(otherwise);
  return *number;
}

Location location_at(const Call& call, std::size_t position) {
  const Location location{number_at(call, position), number_at(call, position + 1)};
  if (std::abs(location.longitude) > Location::longitude_max || std::abs(location.latitude) > Location::latitude_max)
    refuse(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", location.longitude, location.latitude));
  return location;
}

/// Returns the unit in meters.
double unit_at(const Call& call, std::size_t position) {
  constexpr std::pair<std::string_view, double> units[] = {{"M", 1}, {"KM", 1000}, {"FT", 0.3048}, {"MI", 1609.34}};
  for (const auto& [name, meters] : units) {
    if (call.at(position, name)) return meters;
  }
  refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
}

void write_location(Writer& out, Location location) {
  out.array(2);
  out.decimal(plain_text_of(location.longitude));
  out.decimal(plain_text_of(location.latitude));
}

void write_distance(Writer& out, double distance) {
  out.bulk(fmt::format("{:.4f}", distance));
}

void add(Call& call) {
  bool only_new = false, only_old = false, counts_changes = false;
  std::size_t first = 1;
  for (; call.at(first, "NX") || call.at(first, "XX") || call.at(first, "CH"); ++first) {
    (call.at(first, "NX") ? only_new : call.at(first, "XX") ? only_old : counts_changes) = true;
  }
  if (first == call.args.size() || (call.args.size() - first) % 3 != 0 || (only_new && only_old)) refuse(syntax_error);
  std::vector<std::pair<std::string_view, double>> places;
  for (std::size_t i = first; i < call.args.size(); i += 3)
    places.emplace_back(call.args[i + 2], location_at(call, i).score());
  SortedSet set(call, call.key());
  std::int64_t count = 0;
  for (const auto& [member, score] : places) {
    const auto before = set.score(member);
    if (before ? only_new : only_old) continue;
    count += !before || (counts_changes && *before != score) ? 1 : 0;
    set.put(member, score);
  }
  set.save("zadd");
  call.out.integer(count);
}

void locate(Call& call, bool as_hashes) {
  const SortedSet set(call, call.key());
  call.out.array(call.args.size() - 1);
  for (const std::string_view member : call.from(1)) {
    if (const auto score = set.score(member)) {
      as_hashes ? call.out.bulk(Location::of(*score).geohash()) : write_location(call.out, Location::of(*score));
    } else {
      as_hashes ? call.out.null() : call.out.null_array();
    }
  }
}

void measure(Call& call) {
  if (call.args.size() > 4) refuse(syntax_error);
  const double unit = call.args.size() == 4 ? unit_at(call, 3) : 1;
  const SortedSet set(call, call.key());
  const auto one = set.score(call.args[1]);
  const auto other = set.score(call.args[2]);
  one&& other ? write_distance(call.out, Location::of(*one).meters_to(Location::of(*other)) / unit) : call.out.null();
}

// --- Searches

struct Search {
  enum Order { any_order, nearest_first, farthest_first };

  Area area;
  double unit = 0;  ///< 0 until the size of the area is known
  Order order = any_order;
  std::optional<std::size_t> count;
  bool takes_any = false;
  bool with_distances = false, with_scores = false, with_locations = false;
  std::optional<std::string_view> target;
  bool stores_distances = false;

  std::size_t details() const { return (with_distances ? 1 : 0) + (with_scores ? 1 : 0) + (with_locations ? 1 : 0); }
};

struct Found {
  std::string_view member;
  double score = 0;
  double distance = 0;
};

Location location_of(const SortedSet& set, std::string_view member) {
  const auto score = set.score(member);
  if (!score && !set.empty()) refuse("ERR could not decode requested zset member");
  return Location::of(score.value_or(0));
}

void read_circle(const Call& call, std::size_t position, Search& search) {
  const double radius = number_at(call, position, "ERR need numeric radius");
  if (radius < 0) refuse("ERR radius cannot be negative");
  search.unit = unit_at(call, position + 1);
  search.area.east = search.area.north = radius * search.unit;
}

void read_box(const Call& call, std::size_t position, Search& search) {
  const double width = number_at(call, position, "ERR need numeric width");
  const double height = number_at(call, position + 1, "ERR need numeric height");
  if (width < 0 || height < 0) refuse("ERR height or width cannot be negative");
  search.unit = unit_at(call, position + 2);
  search.area = {search.area.center, true, width * search.unit / 2, height * search.unit / 2};
}

/// Reads an option that all searches have, and leaves `i` at its last word.
void read_option(const Call& call, std::size_t& i, Search& search) {
  if (call.at(i, "WITHDIST")) {
    search.with_distances = true;
  } else if (call.at(i, "WITHHASH")) {
    search.with_scores = true;
  } else if (call.at(i, "WITHCOORD")) {
    search.with_locations = true;
  } else if (call.at(i, "ANY")) {
    search.takes_any = true;
  } else if (call.at(i, "ASC") || call.at(i, "DESC")) {
    search.order = call.at(i, "ASC") ? Search::nearest_first : Search::farthest_first;
  } else if (call.option(i, "COUNT")) {
    if (call.integer(++i) <= 0) refuse("ERR COUNT must be > 0");
    search.count = call.integer(i);
  } else {
    refuse(syntax_error);
  }
}

std::vector<Found> find_all(const SortedSet& set, const Search& search) {
  std::vector<Found> all;
  for (const auto& [low, high] : search.area.scores()) {
    for (auto at = set.seek(low); at.valid() && at.score() < high; at.next()) {
      const Location location = Location::of(at.score());
      if (!search.area.contains(location)) continue;
      all.push_back({at.member(), at.score(), search.area.center.meters_to(location) / search.unit});
      if (search.takes_any && all.size() == search.count) return all;
    }
  }
  return all;
}

void write_found(Writer& out, const std::vector<Found>& all, const Search& search) {
  out.array(all.size());
  for (const Found& found : all) {
    if (search.details() > 0) out.array(search.details() + 1);
    out.bulk(found.member);
    if (search.with_distances) write_distance(out, found.distance);
    if (search.with_scores) out.integer(static_cast<std::int64_t>(found.score));
    if (search.with_locations) write_location(out, Location::of(found.score));
  }
}

/// `store`: what errors call the storing form of the command.
void answer(Call& call, const SortedSet& set, const Search& search, std::string_view store, std::string_view event) {
  if (search.target && search.details() > 0)
    refuse(fmt::format("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options", store));
  if (search.takes_any && !search.count) refuse("ERR the ANY argument requires COUNT argument");
  std::vector<Found> all = find_all(set, search);
  if (search.order != Search::any_order || (search.count && !search.takes_any)) {
    std::stable_sort(all.begin(), all.end(), [&](const Found& one, const Found& other) {
      return search.order == Search::farthest_first ? one.distance > other.distance : one.distance < other.distance;
    });
  }
  all.resize(std::min(all.size(), search.count.value_or(SIZE_MAX)));
  if (!search.target) return write_found(call.out, all, search);
  SortedSet target = SortedSet::replace(call, *search.target);
  for (const Found& found : all) target.put(found.member, search.stores_distances ? found.distance : found.score);
  target.save(event);
  call.out.integer(std::ssize(all));
}

void search_circle(Call& call, bool by_member, bool may_store) {
  const SortedSet set(call, call.key());
  Search search;
  search.area.center = by_member ? location_of(set, call.args[1]) : location_at(call, 1);
  if (!by_member || !set.empty()) read_circle(call, by_member ? 2 : 3, search);
  for (std::size_t i = by_member ? 4 : 5; i < call.args.size(); ++i) {
    if (may_store && (call.option(i, "STORE") || call.option(i, "STOREDIST"))) {
      search.stores_distances = call.at(i, "STOREDIST");
      search.target = call.args[++i];
    } else {
      read_option(call, i, search);
    }
  }
  answer(call, set, search, "STORE option in GEORADIUS", "georadiusstore");
}

void search_area(Call& call, bool stores) {
  const SortedSet set(call, call.args[stores ? 1 : 0]);
  Search search;
  if (stores) search.target = call.key();
  bool has_center = false;
  for (std::size_t i = stores ? 2 : 1; i < call.args.size(); ++i) {
    if (call.option(i, "FROMMEMBER") && !std::exchange(has_center, true)) {
      search.area.center = location_of(set, call.args[++i]);
    } else if (call.option(i, "FROMLONLAT", 2) && !std::exchange(has_center, true)) {
      search.area.center = location_at(call, i + 1);
      i += 2;
    } else if (call.option(i, "BYRADIUS", 2) && search.unit == 0) {
      read_circle(call, i + 1, search);
      i += 2;
    } else if (call.option(i, "BYBOX", 3) && search.unit == 0) {
      read_box(call, i + 1, search);
      i += 3;
    } else if (stores && call.at(i, "STOREDIST")) {
      search.stores_distances = true;
    } else {
      read_option(call, i, search);
    }
  }
  const std::string name = stores ? "GEOSEARCHSTORE" : "GEOSEARCH";
  if (!has_center) refuse("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name);
  if (search.unit == 0) refuse("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name);
  answer(call, set, search, name, "geosearchstore");
}

}  // namespace
}  // namespace geo

void add_geo(CommandTable& table) {
  using namespace geo;
  using enum Command::Kind;
  table.add({
      {"geoadd", -5, writes, Traits("write geo", key::updates), add},
      {"geopos", -2, peeks, Traits("read geo", key::gets), [](Call& call) { locate(call, false); }},
      {"geohash", -2, peeks, Traits("read geo", key::gets), [](Call& call) { locate(call, true); }},
      {"geodist", -4, peeks, Traits("read geo", key::gets), measure},
      {"georadius", -6, writes, Traits("write geo", key::gets, key::replaces.stored_from(6)),
       [](Call& call) { search_circle(call, false, true); }},
      {"georadius_ro", -6, reads, Traits("read geo", key::gets), [](Call& call) { search_circle(call, false, false); }},
      {"georadiusbymember", -5, writes, Traits("write geo", key::gets, key::replaces.stored_from(5)),
       [](Call& call) { search_circle(call, true, true); }},
      {"georadiusbymember_ro", -5, reads, Traits("read geo", key::gets),
       [](Call& call) { search_circle(call, true, false); }},
      {"geosearch", -7, reads, Traits("read geo", key::gets), [](Call& call) { search_area(call, false); }},
      {"geosearchstore", -8, writes, Traits("write geo", key::replaces, key::gets.at(2)),
       [](Call& call) { search_area(call, true); }},
  });
}

}  // namespace flotilla::redis

#include "redis/types/globe.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>

namespace flotilla::redis {
namespace globe {
namespace {

constexpr double radius = 6372797.560856;  // in meters, as Redis has it
constexpr double degree = M_PI / 180;
constexpr int depth_max = 26;  // bits of a score for each of the two coordinates

// The last bits of sin() and asin() differ between C libraries, and even between processors. Distances can be stored, so
// members would then differ. These Taylor series use only operations whose results IEEE 754 prescribes.

/// Requires: 0 <= x <= pi.
double sine(double x) {
  x = std::min(x, M_PI - x);
  double rest = 0;
  for (int n = 24; n > 0; n -= 2) rest = x * x / (n * (n + 1)) * (1 - rest);
  return x - x * rest;
}

double cosine(double latitude) {
  return sine((90 - std::abs(latitude)) * degree);
}

/// Requires: 0 <= x. Beyond 1, it returns a right angle.
double arc_sine(double x) {
  if (x > 0.5) return M_PI_2 - 2 * arc_sine(std::sqrt(std::max(0.0, 1 - x) / 2));
  double rest = 0;
  for (int n = 53; n > 0; n -= 2) rest = x * x * (n * n) / ((n + 1) * (n + 2)) * (1 + rest);
  return x + x * rest;
}

/// Returns where a coordinate is among 2^depth cells from -max to max.
double in_cells(double coordinate, double max, int depth) {
  return std::ldexp((coordinate + max) / (2 * max), depth);
}

std::uint64_t interleaved(double column, double row) {
  std::uint64_t bits = 0;
  for (int i = depth_max; i >= 0; --i) {
    bits = bits << 2 | (static_cast<std::uint64_t>(column) >> i & 1) << 1 | (static_cast<std::uint64_t>(row) >> i & 1);
  }
  return bits;
}

std::uint64_t bits_of(Location location, double latitude_max) {
  return interleaved(in_cells(location.longitude, Location::longitude_max, depth_max),
                     in_cells(location.latitude, latitude_max, depth_max));
}

/// Returns the middle of the cell whose number is in every second bit.
double coordinate_of(std::uint64_t bits, double max) {
  double cell = 0;
  for (int i = 62; i >= 0; i -= 2) cell = 2 * cell + static_cast<double>(bits >> i & 1);
  const auto edge = [max](double number) { return std::ldexp(number, -depth_max) * (2 * max) - max; };
  return std::min((edge(cell) + edge(cell + 1)) / 2, max);
}

/// The cells that an area touches along one coordinate. `first` and `last` count from the cell of its center.
struct Reach {
  Reach(double center, double degrees, double max, int depth)
      : cell(std::floor(in_cells(center, max, depth))),
        first(std::floor(in_cells(center - degrees - 1e-9, max, depth)) - cell),
        last(std::floor(in_cells(center + degrees + 1e-9, max, depth)) - cell) {}

  bool has(int step) const { return first <= step && step <= last; }
  bool is_near() const { return !has(-2) && !has(2); }

  double cell, first, last;
};

std::vector<std::pair<double, double>> scores_of(const Reach& columns, const Reach& rows, int depth) {
  constexpr std::pair<int, int> steps[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                                           {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  const double cells = std::ldexp(1, depth);
  const double size = std::ldexp(1, 2 * (depth_max - depth));
  std::vector<std::pair<double, double>> ranges;
  for (const auto& [east, north] : steps) {
    if (!columns.has(east) || !rows.has(north)) continue;
    const auto cell = static_cast<double>(
        interleaved(std::fmod(columns.cell + east + cells, cells), std::fmod(rows.cell + north + cells, cells)));
    const std::pair range(cell * size, (cell + 1) * size);
    if (std::find(ranges.begin(), ranges.end(), range) == ranges.end()) ranges.push_back(range);
  }
  ranges.emplace_back(0x1p52, 0x1p54);  // places exactly on the eastern or northern edge are beyond the last cell
  return ranges;
}

}  // namespace
}  // namespace globe

Location Location::of(double score) {
  const auto bits = static_cast<std::uint64_t>(score > 0 ? std::min(score, 0x1p63) : 0);
  return {globe::coordinate_of(bits >> 1, longitude_max), globe::coordinate_of(bits, latitude_max)};
}

double Location::score() const {
  return static_cast<double>(globe::bits_of(*this, latitude_max));
}

std::string Location::geohash() const {
  const std::uint64_t bits = globe::bits_of(*this, 90);
  std::string text;
  for (int shift = 47; shift > 0; shift -= 5) text += "0123456789bcdefghjkmnpqrstuvwxyz"[bits >> shift & 31];
  return text + '0';
}

/// The haversine formula.
double Location::meters_to(Location other) const {
  using namespace globe;
  const double across = sine(std::abs(other.longitude * degree - longitude * degree) / 2);
  const double angle = std::abs(other.latitude * degree - latitude * degree);
  if (across == 0) return radius * angle;
  const double along = sine(angle / 2);
  return 2 * radius * arc_sine(std::sqrt(along * along + cosine(latitude) * cosine(other.latitude) * across * across));
}

bool Area::contains(Location location) const {
  if (!is_box) return center.meters_to(location) <= east;
  const Location corner{center.longitude, location.latitude};
  return center.meters_to(corner) <= north && corner.meters_to(location) <= east;
}

std::vector<std::pair<double, double>> Area::scores() const {
  using namespace globe;
  const double height = std::min(north / radius, M_PI) / degree;
  // A meter spans the most degrees where the area is nearest to a pole.
  const double polar = std::min(std::abs(center.latitude) + height, Location::latitude_max);
  const double width = 2 * arc_sine(sine(std::min(east / radius, M_PI) / 2) / cosine(polar)) / degree;
  // The search begins with cells that are two to four times as wide as the area reaches.
  const double farthest = is_box ? std::sqrt(east * east + north * north) : east;
  int depth = 1;
  while (depth < depth_max && std::ldexp(farthest, depth + 1) < M_PI * radius) ++depth;
  for (;; --depth) {
    const Reach columns(center.longitude, width, Location::longitude_max, depth);
    const Reach rows(center.latitude, height, Location::latitude_max, depth);
    if (depth == 1 || (columns.is_near() && rows.is_near())) return scores_of(columns, rows, depth);
  }
}

}  // namespace flotilla::redis

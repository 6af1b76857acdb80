// Places on the earth, their distances, and the scores that stand for them in a sorted set.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace flotilla::redis {

/// In degrees.
struct Location {
  static constexpr double longitude_max = 180;
  static constexpr double latitude_max = 85.05112878;

  double longitude = 0;
  double latitude = 0;

  /// Returns the middle of the cell that a score stands for. Every score gives a valid location.
  static Location of(double score);
  double score() const;
  /// Returns the usual geohash of eleven characters.
  std::string geohash() const;
  double meters_to(Location other) const;
};

/// A circle or a box.
struct Area {
  Location center;
  bool is_box = false;
  /// How far it reaches from its center, in meters. Both are the radius of a circle.
  double east = 0, north = 0;

  bool contains(Location location) const;
  /// Returns ranges of scores that do not overlap and cover the area, the nearest first. Their ends are excluded.
  std::vector<std::pair<double, double>> scores() const;
};

}  // namespace flotilla::redis

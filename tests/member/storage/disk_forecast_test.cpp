#include "member/storage/disk_forecast.hpp"

#include <doctest/doctest.h>

using namespace flotilla;
using flotilla::member::DiskForecast;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t gib = std::uint64_t{1} << 30;

/// Adds the free space of eleven minutes, as a member measures it: several times a second.
DiskForecast watched(std::uint64_t free_bytes, std::uint64_t lost_before_middle, std::uint64_t lost_after_middle) {
  DiskForecast forecast;
  for (Duration at = 0s; at <= 10min; at += 200ms) {
    CHECK(forecast.full_in() == 0s);  // too early
    if (at > 0s && at % 1min == 0s) free_bytes -= (at <= 5min ? lost_before_middle : lost_after_middle) / 5;
    forecast.add(at, free_bytes);
  }
  return forecast;
}

}  // namespace

TEST_SUITE_BEGIN("member.disk_forecast");

TEST_CASE("a disk that fills steadily is full when its free space has run out at this rate") {
  CHECK(watched(19 * gib, gib / 2, gib / 2).full_in() / 1min == 180);
}

TEST_CASE("one large file is no sign that the disk fills") {
  CHECK(watched(19 * gib, 10 * gib, 0).full_in() == 0s);
  CHECK(watched(19 * gib, 0, 10 * gib).full_in() == 0s);
}

TEST_CASE("a disk that does not fill is never full") {
  CHECK(watched(19 * gib, 0, 0).full_in() == 0s);
  CHECK(watched(0, 0, 0).full_in() == 0s);  // the system does not tell
}

TEST_SUITE_END();

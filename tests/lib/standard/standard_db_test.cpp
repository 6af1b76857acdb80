#include <optional>
#include <string>
#include <thread>
#include <type_traits>
#include <vector>

#include <doctest/doctest.h>
#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

#include "support/temp_dir.hpp"

using namespace flotilla;
using flotilla::test::TempDir;

namespace {

Options options_in(const TempDir& directory) {
  Options options;
  options.data_dir = directory / "data";
  options.map_size = 64u << 20;
  options.segment_bytes = 1u << 20;
  options.log_sink = [](LogLevel, std::string_view) {};
  return options;
}

/// Without this, `if (!tables.remove(...))` would look like a test for whether the key existed.
template <class T>
concept can_be_a_condition = requires(T value) {
  !value;
}
|| std::is_constructible_v<bool, T>;
static_assert(can_be_a_condition<Result<bool>>);
static_assert(!can_be_a_condition<Changed>);

}  // namespace

TEST_SUITE("lib.standard_db") {
  TEST_CASE("StandardDB has a typed form of each command, and the next read sees its effect") {
    const TempDir directory;
    DB db = DB::open(options_in(directory), standard_commands()).value();
    StandardDB tables(db);
    CHECK(tables.put("t", "k", "a").has_value());
    CHECK(tables.get("t", "k").value() == "a");
    CHECK(tables.get("t", "none").value() == std::nullopt);
    CHECK(tables.get("none", "k").value() == std::nullopt);
    CHECK_FALSE(tables.put_if_absent("t", "k", "b").value());
    CHECK(tables.put_if_absent("t", "l", "b").value());
    CHECK(tables.compare_and_swap("t", "k", "x", "c").value() == Swap{false, "a"});
    CHECK(tables.compare_and_swap("t", "k", "a", "c").value() == Swap{true, "c"});
    CHECK(tables.compare_and_swap("t", "m", "a", "c").value() == Swap{false, std::nullopt});
    CHECK(tables.compare_and_swap("t", "m", std::nullopt, "").value() == Swap{true, ""});
    CHECK(tables.compare_and_swap("t", "m", std::nullopt, "c").value() == Swap{false, ""});
    CHECK_FALSE(tables.compare_and_remove("t", "k", "a").value());
    CHECK(tables.compare_and_remove("t", "k", "c").value());
    CHECK(tables.remove("t", "l").value());
    CHECK_FALSE(tables.remove("t", "l").value());
    CHECK(tables.batch(Batch().expect("t", "m", "").put("t", "n", "1")).value() == BatchResult{true, 0});
    CHECK(tables.batch(Batch().remove("t", "n").expect("t", "n", std::nullopt)).value() == BatchResult{false, 1});
    CHECK(tables.get("t", "n").value() == "1");
    CHECK(tables.noop().has_value());
    CHECK(tables.get("t", "m", Consistency::linearizable).value() == "");
    CHECK(tables.get("t", "k", Consistency::linearizable).value() == std::nullopt);
  }

  TEST_CASE("StandardDB returns errors with their original codes") {
    const TempDir directory;
    DB db = DB::open(options_in(directory), standard_commands()).value();
    StandardDB tables(db);
    CHECK(tables.put("t", "", "v").error() == Errc::invalid_argument);
    CHECK(tables.put_if_absent("__t", "k", "v").error() == Errc::invalid_argument);
    REQUIRE(db.close().has_value());
    CHECK(tables.remove("t", "k").error() == Errc::shutting_down);
    CHECK(tables.get("t", "k").error() == Errc::closed);
  }

  TEST_CASE("a counter that several threads increase by compare_and_swap loses no increment") {
    const TempDir directory;
    DB db = DB::open(options_in(directory), standard_commands()).value();
    constexpr int threads = 4, rounds = 25;
    const auto count_up = [&] {
      StandardDB tables(db);
      std::optional<Bytes> seen;
      for (int round = 0; round < rounds;) {
        const Bytes next = std::to_string(std::stoi(seen.value_or("0")) + 1);
        const Swap swap = tables.compare_and_swap("t", "counter", seen, next).value();
        if (swap.swapped) ++round;
        seen = swap.value;
      }
    };
    std::vector<std::thread> all;
    for (int thread = 0; thread < threads; ++thread) all.emplace_back(count_up);
    for (std::thread& thread : all) thread.join();
    CHECK(StandardDB(db).get("t", "counter").value() == std::to_string(threads * rounds));
  }
}

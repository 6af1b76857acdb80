// A global DB still checks the rights of users while other static objects are destroyed.
#include <cstdlib>
#include <string_view>

#include <doctest/doctest.h>

#include "redis/table/catalogue.hpp"

namespace {

bool knows_get() {
  constexpr std::string_view words[] = {"get", "key"};
  const auto* const found = flotilla::redis::describe(words);
  return found != nullptr && found->name == "get";
}

/// It is made before the catalogue, so it ends after it would.
const struct CheckAtExit {
  ~CheckAtExit() {
    if (!knows_get()) std::abort();
  }
} check_at_exit;

}  // namespace

TEST_CASE("the catalogue of commands lasts until the process has ended") {
  CHECK(knows_get());
}

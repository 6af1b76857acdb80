#include "flotilla/cause.hpp"

#include <cerrno>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include "base/advice.hpp"

namespace flotilla::detail {
namespace {

TEST_SUITE_BEGIN("base.cause");

TEST_CASE("each cause is recognised within a longer message, and is taken for no other") {
  for (const CauseRow& row : cause_rows) {
    CAPTURE(row.phrase);
    const Error error(row.code.value_or(Errc::io_error),
                      "refused by the other side: " + std::string(row.phrase) + " (x)");
    for (const CauseRow& other : cause_rows) CHECK(cause_of(error).has(other.cause) == (other.cause == row.cause));
    CHECK(cause_of(error).reworded(row.cause, "words") == "refused by the other side: words (x)");
    const Error with_other_code(Errc::forked, error.message());
    CHECK(cause_of(with_other_code).has(row.cause) == !row.code);
  }
}

TEST_CASE("the shortages of this C library are recognised") {
  const auto is = [](int number, Cause cause) {
    const Error error(Errc::disk_full, "open /data/log: " + std::generic_category().message(number));
    return cause_of(error).has(cause);
  };
  CHECK(is(ENOMEM, Cause::low_memory));
  CHECK(is(EMFILE, Cause::file_limit));
  CHECK(is(ENFILE, Cause::file_limit));
  CHECK(is(ENOSPC, Cause::no_disk_space));
  CHECK_FALSE(is(EIO, Cause::no_disk_space));
}

TEST_CASE("the sentences before an advice are kept") {
  const Error error(Errc::damaged, "a is bad. So is b. To continue, " + std::string(replace_directory));
  CHECK(cause_of(error).before(Cause::unusable_directory) == "a is bad. So is b");
  CHECK(cause_of(error).before(Cause::dispute) == error.message());
}

TEST_CASE("a fault of the disk promises only what the durability has kept") {
  CHECK(disk_fault(Errc::io_error, "x", Durability::every_commit).message() ==
        "x. Nothing acknowledged is lost: fix the disk, then restart this member");
  CHECK(disk_fault(Errc::io_error, "x", Durability::interval).message() ==
        "x. The commands since the last sync may be lost: fix the disk, then restart this member");
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::detail

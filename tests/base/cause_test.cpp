#include "flotilla/detail/cause.hpp"

#include <cerrno>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include "base/advice.hpp"
#include "base/error_codec.hpp"
#include "base/shortage.hpp"

namespace flotilla::detail {
namespace {

TEST_SUITE_BEGIN("base.cause");

Error sent(const Error& error) {
  std::string bytes;
  Encoder out(bytes);
  encode_error_head(out, error);
  Decoder in(bytes);
  return decode_error_head(in).with(error.message());
}

TEST_CASE("each cause is kept within a longer message and on the wire, and is taken for no other") {
  for (const CauseRow& row : cause_rows) {
    CAPTURE(row.phrase);
    const Error inner(row.code.value_or(Errc::io_error), std::string(row.phrase), row.cause);
    const Error error = sent(Error(inner.code(), "refused: " + inner.message() + " (x)", inner));
    for (const CauseRow& other : cause_rows) CHECK(cause_of(error).has(other.cause) == (other.cause == row.cause));
    if (!row.phrase.empty()) CHECK(cause_of(error).reworded(row.cause, "words") == "refused: words (x)");
    const Error with_other_code(Errc::forked, error.message(), error);
    CHECK(cause_of(with_other_code).has(row.cause) == !row.code);
    CHECK(CauseSet(sent(Error(inner.code(), inner.message()))).bits == 0);
  }
}

TEST_CASE("stored errors are recognised only by their start") {
  const std::string lacks = "the named token lacks a right: bob may not write to \"t\". That needs the right `write`";
  const std::vector<Error> errors{
      {Errc::invalid_argument, "the named token is unknown or revoked", Cause::unknown_token},
      {Errc::invalid_argument, "the named token is unknown or revoked, says the login page"},
      {Errc::invalid_argument, lacks, Cause::missing_right},
      {Errc::invalid_argument, "command put: " + lacks, CauseSet(Cause::missing_right) | Cause::quotes_data},
      {Errc::invalid_argument, "command put: too long: " + lacks, Cause::quotes_data},
      {Errc::invalid_argument, "argument 2 does not fit the type of its parameter. It must be text", Cause::not_text}};
  for (const Error& error : errors) {
    CAPTURE(error.message());
    CHECK(CauseSet(ErrorHead{error.errc()}.with(error.message())).bits == CauseSet(error).bits);
    CHECK(CauseSet(ErrorHead{error.errc()}.with("too long: " + error.message())).bits == 0);
  }
}

TEST_CASE("the sentences before an advice are kept") {
  const Error error(Errc::damaged, "a is bad. So is b. To continue, " + std::string(replace_directory),
                    Cause::unusable_directory);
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

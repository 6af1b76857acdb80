#include "datadir/identity.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "testing/files/memory_file.hpp"

using namespace flotilla;
using namespace flotilla::datadir;
using files::MemoryFileSystem;

TEST_SUITE_BEGIN("member.identity");

TEST_CASE("an identity is read as it was written, and its file has the documented bytes") {
  MemoryFileSystem files;
  const Identity identity{ClusterId{0x0123456789abcdef, 0x1122334455667788},
                          NodeId{0xa1a2a3a4a5a6a7a8},
                          3,
                          {0x0807060504030201, 0x1817161514131211}};
  CHECK(read_identity(files, "node").error() == Errc::not_found);
  REQUIRE(write_identity(files, "node", identity));
  CHECK(read_identity(files, "node").value() == identity);
  const std::string bytes = files.contents("node");
  CHECK(bytes.substr(0, 8) == "FLOTNODE");
  std::string hex;
  for (const char byte : bytes.substr(8)) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  CHECK(hex ==
        "04000000"
        "a3bd5bdb"
        "efcdab8967452301"
        "8877665544332211"
        "a8a7a6a5a4a3a2a1"
        "0300000000000000"
        "02000000"
        "0102030405060708"
        "1112131415161718");
}

TEST_CASE("an identity file with a changed byte or a wrong length is reported as damaged") {
  MemoryFileSystem files;
  REQUIRE(write_identity(files, "node", {ClusterId{1, 2}, NodeId{3}, 4, {5}}));
  const std::string bytes = files.contents("node");
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    CAPTURE(at);
    std::string flipped = bytes;
    flipped[at] ^= 1;
    files.set_contents("node", flipped);
    CHECK(read_identity(files, "node").error() == Errc::damaged);
    files.set_contents("node", bytes.substr(0, at));
    CHECK(read_identity(files, "node").error() == Errc::damaged);
  }
  files.set_contents("node", bytes + '\0');
  CHECK(read_identity(files, "node").error() == Errc::damaged);
}

TEST_SUITE_END();

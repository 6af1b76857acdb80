// Golden bytes of the files. They were computed from FORMAT.md without this code.
#include "log/format.hpp"

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "log/log.hpp"
#include "support.hpp"

using namespace flotilla;
using namespace flotilla::files;
using namespace flotilla::log;
using namespace flotilla::log::test;

namespace {

constexpr std::string_view golden_block_1 =
    "464c4f54424c4f4b040000000000000088776655443322110100000000000000"
    "0000000000000000010000000000000090000000000000000000000000000000"
    "0000000000000000000000000000000000000000000000000000000000000000"
    "0000000000000000000000000000000000000000000000000000000000000000"
    "000000000000000000000000e1afa32c";
constexpr std::string_view golden_block_2 =
    "464c4f54424c4f4b040000000000000088776655443322110100000000000000"
    "00020000000000000200000000000000dd0000000000000002000000e1afa32c"
    "0100000000000000010000000000000002000000000000000200000000000000"
    "0200000000000000070000000000000001000000000000000000000000000000"
    "000000000000000013f0adaad3451a503722d345000000000001000001000000"
    "000000000100000000000000e803000000000000294bdea50500000001010000"
    "02000000000000000200000000000000d00700000000000068656c6c6f";
constexpr std::string_view golden_block_3 =
    "464c4f54424c4f4b040000000100000088776655443322110100000000000000"
    "00040000000000000300000000000000900000000000000000000000d3451a50"
    "0200000000000000000000000000000009000000000000000200000000000000"
    "0200000000000000070000000000000009000000000000000100000000000000"
    "efcdab896745230100000000be5257fa";
constexpr std::string_view golden_synced = "464c4f5453594e4301000000c9a61f5b88776655443322110300000000000000";

std::string bytes_of(std::string_view hex) {
  std::string bytes;
  for (std::size_t at = 0; at < hex.size(); at += 2) {
    bytes.push_back(static_cast<char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16)));
  }
  return bytes;
}

std::string golden_segment() {
  std::string segment = bytes_of(golden_block_1);
  segment.resize(512);
  segment += bytes_of(golden_block_2);
  segment.resize(1024);
  segment += bytes_of(golden_block_3);
  segment.resize(4096);
  return segment;
}

std::vector<raft::Entry> golden_entries() {
  raft::Entry first;
  first.index = Index{1};
  first.term = Term{1};
  first.time = 1000;
  raft::seal(first);
  raft::Entry second;
  second.index = Index{2};
  second.term = Term{2};
  second.type = raft::EntryType::command;
  second.time = 2000;
  second.payload = SharedBytes(std::string("hello"));
  raft::seal(second);
  return {first, second};
}

LogOptions golden_options() {
  LogOptions options = small_options();
  options.stream_id = 0x1122334455667788;
  return options;
}

}  // namespace

TEST_SUITE_BEGIN("log.format");

TEST_CASE("the log writes the golden bytes") {
  MemoryFileSystem files;
  const auto log = must_open(files, golden_options());
  REQUIRE(append(*log, golden_entries(), vote(2, 7), 1));
  log->applied(golden_entries().front().term, {Index{1}, 0x0123456789abcdef});
  REQUIRE(log->reset(Index{9}, Term{2}));
  REQUIRE(log->note_durable());
  CHECK(segment_paths(files) == std::vector<std::string>{"log/0000000000000001.seg"});
  CHECK(files.contents("log/0000000000000001.seg") == golden_segment());
  CHECK(files.contents("log/synced") == bytes_of(golden_synced));
}

TEST_CASE("the log reads the golden bytes") {
  MemoryFileSystem files;
  REQUIRE(files.make_directory("log"));
  SUBCASE("all blocks") {
    files.set_contents("log/0000000000000001.seg", golden_segment());
    files.set_contents("log/synced", bytes_of(golden_synced));
    const auto log = must_open(files, golden_options());
    CHECK(log->recovered().hard_state == vote(2, 7));
    CHECK(log->recovered().commit_index == Index{9});
    CHECK(log->recovered().first_index == Index{10});
    CHECK(log->recovered().last_index == Index{9});
    CHECK(log->recovered().last_term == Term{2});
    CHECK(log->recovered().marks == std::vector<DigestAt>{{Index{1}, 0x0123456789abcdef}});
  }
  SUBCASE("the first two") {
    std::string segment = golden_segment().substr(0, 1024);
    segment.resize(4096);
    files.set_contents("log/0000000000000001.seg", segment);
    set_synced(files, 2, 0x1122334455667788);
    const auto log = must_open(files, golden_options());
    CHECK(log->recovered().commit_index == Index{1});
    CHECK(read_all(*log) == golden_entries());
  }
}

TEST_CASE("a header is read back as it was written, and a change of any byte is noticed") {
  BlockHeader header;
  header.is_reset = true;
  header.stream = 1;
  header.segment = 2;
  header.offset = 512;
  header.number = 4;
  header.bytes = 500;
  header.records = 5;
  header.previous_crc = 6;
  header.durable_through = 3;
  header.first_index = Index{7};
  header.last_index = Index{11};
  header.last_term = Term{8};
  header.hard_state = vote(9, 10);
  header.commit_index = Index{6};
  header.applied = {Index{5}, 13};
  header.records_crc = 12;
  char bytes[block_header_bytes];
  put_block_header(bytes, header);
  BlockHeader read;
  REQUIRE(parse_block_header({bytes, sizeof bytes}, read) == HeaderState::valid);
  char again[block_header_bytes];
  put_block_header(again, read);
  CHECK(std::string_view(bytes, sizeof bytes) == std::string_view(again, sizeof again));
  CHECK(read.crc == header.crc);
  CHECK(read.hard_state == header.hard_state);
  CHECK(read.last_term == header.last_term);
  CHECK(read.applied == header.applied);
  CHECK(parse_block_header({bytes, sizeof bytes - 1}, read) == HeaderState::invalid);
  for (std::size_t at = 0; at < sizeof bytes; ++at) {
    CAPTURE(at);
    bytes[at] ^= 4;
    CHECK(parse_block_header({bytes, sizeof bytes}, read) == HeaderState::invalid);
    bytes[at] ^= 4;
  }
}

TEST_CASE("the name of a segment is its id, and no other name is accepted") {
  CHECK(segment_name(0xa1) == "00000000000000a1.seg");
  CHECK(segment_id("00000000000000a1.seg") == 0xa1);
  CHECK(segment_id("ffffffffffffffff.seg") == ~std::uint64_t{0});
  for (const char* const other :
       {"", ".seg", "0000000000000000.seg", "00000000000000A1.seg", "0000000000000a1.seg", "000000000000000a1.seg",
        "00000000000000a1.tmp", "00000000000000a1.seg.tmp", "00000000000000g1.seg"}) {
    CAPTURE(other);
    CHECK_FALSE(segment_id(other).has_value());
  }
}

TEST_CASE("all_zero() notices every byte that is not zero") {
  for (std::size_t size = 0; size < 70; ++size) {
    std::string bytes(size, '\0');
    CHECK(all_zero(bytes));
    for (std::size_t at = 0; at < size; ++at) {
      bytes[at] = 1;
      CHECK_FALSE(all_zero(bytes));
      bytes[at] = 0;
    }
  }
}

TEST_CASE("a block with an unknown flag belongs to another version") {
  std::string bytes(block_header_bytes, '\0');
  BlockHeader header;
  put_block_header(bytes.data(), header);
  REQUIRE(parse_block_header(bytes, header) == HeaderState::valid);
  bytes[12] = 2;
  bytes.resize(block_header_bytes - 4);
  Encoder(bytes).u32(crc32c(bytes));
  CHECK(parse_block_header(bytes, header) == HeaderState::other_version);
}

TEST_SUITE_END();

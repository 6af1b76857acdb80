#include "net/wire/frame.hpp"

#include <sys/resource.h>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "flotilla/detail/cause.hpp"
#include "net/support.hpp"
#include "net/wire/hello.hpp"

using namespace flotilla;
using namespace flotilla::net;
using flotilla::test::bytes_of;
using flotilla::test::frame_of;

namespace {

std::string wire(Frame frame) {
  std::string bytes;
  for (const SharedBytes& part : to_wire(std::move(frame))) bytes += part.view();
  return bytes;
}

std::string hex(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return text;
}

const Hello sample{.cluster_id = {0x1122334455667788, 0x99aabbccddeeff00},
                   .node_id = NodeId{0x0102030405060708},
                   .incarnation = 3,
                   .address = "10.0.0.1:7481",
                   .session = 0x1716151413121110,
                   .earlier_sessions = {0x2726252423222120}};

}  // namespace

TEST_SUITE_BEGIN("net.frame");

TEST_CASE("the bytes of a frame are those of PROTOCOL.md") {
  // crc32c("\x05" "hello") computed with an independent implementation.
  CHECK(hex(wire(frame_of(5, "hello"))).substr(0, 8) == "05000000");
  CHECK(hex(wire(frame_of(5, "hello"))).substr(16) == "0568656c6c6f");
  CHECK(hex(wire(frame_of(5, "hello"))) == "050000009dedecd50568656c6c6f");
}

TEST_CASE("frames arrive unchanged, no matter how the stream is cut into pieces") {
  const auto check = [](const std::vector<std::size_t>& sizes, std::size_t step) {
    CAPTURE(step);
    std::string stream;
    for (const std::size_t size : sizes) {
      stream += wire(frame_of(static_cast<std::uint8_t>(size), std::string(size, 'a')));
    }
    FrameReader reader(2u << 20);
    std::vector<std::size_t> found;
    bool all_taken = true;
    for (std::size_t at = 0; at < stream.size(); at += step) {
      std::string_view bytes = std::string_view(stream).substr(at, step);
      while (!bytes.empty()) {
        const auto frame = reader.next(bytes);
        if (!frame) break;
        found.push_back(frame->body.size());
        CHECK(frame->type == static_cast<std::uint8_t>(found.back()));
        CHECK(frame->body.view() == std::string(found.back(), 'a'));
      }
      all_taken = all_taken && bytes.empty();
    }
    CHECK(all_taken);
    CHECK(found == sizes);
    CHECK_FALSE(reader.broken());
  };
  for (const std::size_t step : {1, 2, 7, 9, 10, 4096}) check({0, 1, 8, 9, 100, 4096}, step);
  for (const std::size_t step : {4096, 65536, 10'000'000}) check({0, 70'000, 300'000, 1, 1'100'000, 0}, step);
}

TEST_CASE("a header that announces too long a body ends the stream before memory is allocated") {
  FrameReader reader(64u << 20);
  std::string header;
  Encoder(header).u32(0xffffffff).u32(0).u8(3);
  std::string_view bytes = header;
  CHECK_FALSE(reader.next(bytes));
  REQUIRE(reader.broken());
  CHECK(*reader.broken() == Errc::entry_too_large);
  CHECK(reader.held_bytes() == 0);
  bytes = "more";
  CHECK_FALSE(reader.next(bytes));
}

TEST_CASE("the buffer of an unfinished frame grows with the bytes that arrive, not with the announced length") {
  FrameReader reader(64u << 20);
  std::string header;
  Encoder(header).u32(64u << 20).u32(0).u8(3);
  std::string_view bytes = header;
  CHECK_FALSE(reader.next(bytes));
  CHECK_FALSE(reader.broken());
  CHECK(reader.held_bytes() == 0);
  const std::string body(1000, 'x');
  bytes = body;
  CHECK_FALSE(reader.next(bytes));
  CHECK(reader.held_bytes() <= 16u << 10);
  const std::string more(1u << 20, 'x');
  bytes = more;
  CHECK_FALSE(reader.next(bytes));
  CHECK(reader.held_bytes() <= 2 * (body.size() + more.size()));
}

#ifndef FLOTILLA_SANITIZED  // a sanitizer ends the process when there is no memory
TEST_CASE("without memory for a frame, only its connection ends") {
  FrameReader reader(64u << 20);
  std::string stream;
  Encoder(stream).u32(64u << 20).u32(0).u8(3);
  stream.append(40u << 20, 'x');
  std::string_view bytes = stream;
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_AS, &before) == 0);
  rlimit tight = before;
  tight.rlim_cur = 1;
  REQUIRE(::setrlimit(RLIMIT_AS, &tight) == 0);
  const bool found = reader.next(bytes).has_value();
  REQUIRE(::setrlimit(RLIMIT_AS, &before) == 0);
  CHECK_FALSE(found);
  REQUIRE(reader.broken());
  CHECK(*reader.broken() == Errc::overloaded);
}
#endif

TEST_CASE("any flipped bit in a frame is detected") {
  const std::string good = wire(frame_of(5, "payload"));
  for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
    CAPTURE(bit);
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    FrameReader reader(1024);
    std::string_view bytes = bad;
    CHECK_FALSE(reader.next(bytes));
  }
}

TEST_CASE("the body of a frame stays valid after its reader is destroyed") {
  std::optional<ReceivedFrame> first;
  {
    const std::string stream = wire(frame_of(1, "first")) + wire(frame_of(2, "second"));
    FrameReader reader(1024);
    std::string_view bytes = stream;
    first = reader.next(bytes);
    reader.next(bytes);
  }
  REQUIRE(first);
  CHECK(first->body.view() == "first");
}

TEST_SUITE_END();

TEST_SUITE_BEGIN("net.hello");

TEST_CASE("the bytes of a hello are those of PROTOCOL.md") {
  CHECK(hex(encode_hello(sample)) ==
        "464c544c0b000b0046000000c5918d6400887766554433221100ffeeddccbbaa99080706050403020103000000000000000d000000"
        "31302e302e302e313a373438311011121314151617010000002021222324252627");
  CHECK(hex(encode_refusal(Error(Errc::wrong_cluster, "no", detail::Cause::credentials))) ==
        "464c544c0b000b00110000006cdf1de5012400020000006e6f0200000000000000");
}

TEST_CASE("a hello arrives unchanged, no matter how the stream is cut, and the bytes after it stay in the stream") {
  const std::string block = encode_hello(sample);
  for (std::size_t step = 1; step <= block.size() + 4; ++step) {
    HelloReader reader;
    const std::string stream = block + "next";
    std::string_view left;
    HelloReader::State state = HelloReader::State::short_of;
    for (std::size_t at = 0; at < stream.size() && state == HelloReader::State::short_of; at += step) {
      left = std::string_view(stream).substr(at, step);
      state = reader.feed(left);
    }
    REQUIRE(state == HelloReader::State::hello);
    CHECK(reader.hello() == sample);
    CHECK(left == std::string_view("next").substr(0, left.size()));
  }
}

TEST_CASE("a refusal carries its reason, and an unknown error code is read as closed") {
  HelloReader reader;
  const std::string block = encode_refusal(Error(Errc::overloaded, "try later", detail::Cause::unsent));
  std::string_view bytes = block;
  REQUIRE(reader.feed(bytes) == HelloReader::State::refusal);
  CHECK(reader.error() == Errc::overloaded);
  CHECK(reader.error().message() == "refused by the other side: try later");
  CHECK(detail::cause_of(reader.error()).has(detail::Cause::unsent));
  HelloReader other;
  const std::string system = encode_refusal(Error(std::make_error_code(std::errc::io_error), "x"));
  bytes = system;
  REQUIRE(other.feed(bytes) == HelloReader::State::refusal);
  CHECK(other.error() == Errc::closed);
}

TEST_CASE("any flipped bit in a hello is detected") {
  const std::string good = encode_hello(sample);
  for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
    CAPTURE(bit);
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    HelloReader reader;
    std::string_view bytes = bad;
    const HelloReader::State state = reader.feed(bytes);
    CHECK(state != HelloReader::State::hello);
    CHECK(state != HelloReader::State::refusal);
  }
}

TEST_CASE("another protocol is refused at its first wrong byte") {
  HelloReader reader;
  std::string_view bytes = "FLX";
  CHECK(reader.feed(bytes) == HelloReader::State::malformed);
  CHECK(reader.error() == Errc::invalid_argument);
}

TEST_CASE("a hello that announces too long a body is refused before its body is read") {
  HelloReader reader;
  std::string block = "FLTL";
  Encoder(block).u16(2).u16(2).u32(0xffffffff).u32(0);
  std::string_view bytes = block;
  CHECK(reader.feed(bytes) == HelloReader::State::malformed);
}

TEST_CASE("a hello is refused if its address has more than 512 bytes") {
  const auto state_with = [](std::size_t address_bytes) {
    std::string body;
    Encoder(body).u8(0).u64(1).u64(2).u64(3).u64(4).bytes(std::string(address_bytes, 'a')).u64(5).u32(0);
    std::string block = "FLTL";
    Encoder(block).u16(protocol_version_min).u16(protocol_version_max).u32(static_cast<std::uint32_t>(body.size()));
    const std::uint32_t crc = crc32c(body, crc32c(block));
    Encoder(block).u32(crc).raw(body);
    std::string_view bytes = block;
    return HelloReader().feed(bytes);
  };
  CHECK(state_with(512) == HelloReader::State::hello);
  CHECK(state_with(513) == HelloReader::State::malformed);
}

TEST_SUITE_END();

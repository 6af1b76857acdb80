#include "net/wire/hello.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "base/error_codec.hpp"

namespace flotilla::net {
namespace {

constexpr std::string_view magic = "FLTL";
constexpr std::uint8_t kind_hello = 0;
constexpr std::uint8_t kind_refusal = 1;
constexpr std::size_t text_bytes_max = 512;
constexpr std::size_t length_at = 8;
constexpr std::size_t crc_at = 12;

std::string seal_block(std::string_view body, std::uint16_t version) {
  std::string block;
  Encoder out(block);
  out.raw(magic).u16(protocol_version_min).u16(version).u32(static_cast<std::uint32_t>(body.size()));
  out.u32(crc32c(body, crc32c(block))).raw(body);
  return block;
}

/// Reads the number of another member's error. A later version may send one that this version does not know.
Errc to_errc(std::uint16_t number) {
  switch (static_cast<Errc>(number)) {
    case Errc::wrong_cluster:
    case Errc::version_unsupported:
    case Errc::invalid_argument:
    case Errc::overloaded:
    case Errc::shutting_down:
    case Errc::not_leader:
    case Errc::no_leader:
    case Errc::not_found:
    case Errc::stopped:
    case Errc::damaged:
    case Errc::rolled_back:
    case Errc::timeout: return static_cast<Errc>(number);
    default: return Errc::closed;
  }
}

}  // namespace

std::string encode_hello(const Hello& hello) {
  std::string body;
  Encoder(body)
      .u8(kind_hello)
      .u64(hello.cluster_id.high)
      .u64(hello.cluster_id.low)
      .u64(hello.node_id.value)
      .u64(hello.incarnation)
      .bytes(std::string_view(hello.address).substr(0, text_bytes_max))
      .u64(hello.session)
      .u32(static_cast<std::uint32_t>(hello.earlier_sessions.size()));
  for (const std::uint64_t session : hello.earlier_sessions) Encoder(body).u64(session);
  return seal_block(body, hello.version);
}

std::string encode_refusal(const Error& error) {
  const bool ours = error.code().category() == category();
  std::string body;
  Encoder(body)
      .u8(kind_refusal)
      .u16(static_cast<std::uint16_t>(ours ? error.code().value() : static_cast<int>(Errc::closed)))
      .bytes(std::string_view(error.message()).substr(0, text_bytes_max))
      .u64(detail::CauseSet(error).bits);
  return seal_block(body, protocol_version_max);
}

HelloReader::State HelloReader::feed(std::string_view& bytes) {
  const auto take = [&](std::size_t up_to) {
    const std::size_t count = std::min(bytes.size(), up_to - block_.size());
    block_.append(bytes.substr(0, count));
    bytes.remove_prefix(count);
    return block_.size() == up_to;
  };
  if (block_.size() < hello_header_bytes) {
    const bool whole = take(hello_header_bytes);
    const std::size_t known = std::min(block_.size(), magic.size());
    if (block_.compare(0, known, magic, 0, known) != 0) {
      return malformed(Errc::invalid_argument, "the other side does not speak the protocol of Flotilla's members");
    }
    if (!whole) return State::short_of;
  }
  const std::size_t length = get_fixed<std::uint32_t>(block_.data() + length_at);
  if (length > hello_body_bytes_max)
    return malformed(Errc::invalid_argument, "the hello of the other side is too long");
  if (!take(hello_header_bytes + length)) return State::short_of;
  return parse();
}

HelloReader::State HelloReader::malformed(Errc code, std::string why) {
  error_ = Error(code, std::move(why));
  return State::malformed;
}

HelloReader::State HelloReader::parse() {
  const std::string_view block = block_;
  const std::string_view body = block.substr(hello_header_bytes);
  if (crc32c(body, crc32c(block.substr(0, crc_at))) != get_fixed<std::uint32_t>(block_.data() + crc_at)) {
    return malformed(Errc::damaged, "the checksum of the other side's hello is wrong");
  }
  const auto least = get_fixed<std::uint16_t>(block_.data() + 4);
  const auto most = get_fixed<std::uint16_t>(block_.data() + 6);
  Decoder in(body);
  const std::uint8_t kind = in.u8();
  if (most < protocol_version_min)
    return malformed(Errc::version_unsupported,
                     fmt::format("one of the two members runs an earlier release. {}", earlier_major_advice));
  if (kind == kind_refusal) {  // the same in all versions, so that every member understands the reason
    const Errc code = to_errc(in.u16());
    const std::string_view reason = in.bytes();
    error_ = Error(code, fmt::format("refused by the other side: {}", reason),
                   ErrorHead{code, decode_trailing_causes(in)}.with(reason));
    return in.ok() ? State::refusal : malformed(Errc::damaged, "the refusal of the other side is incomplete");
  }
  if (least > protocol_version_max || least > most) {
    return malformed(
        Errc::version_unsupported,
        fmt::format("one side speaks protocol versions {} to {}, and the other one {} to {}. See docs/compatibility.md",
                    least, most, protocol_version_min, protocol_version_max));
  }
  hello_.version = most;
  hello_.cluster_id.high = in.u64();
  hello_.cluster_id.low = in.u64();
  hello_.node_id.value = in.u64();
  hello_.incarnation = in.u64();
  hello_.address = in.bytes();
  hello_.session = in.u64();
  for (std::uint32_t count = in.u32(); count > 0 && in.ok(); --count) hello_.earlier_sessions.push_back(in.u64());
  // Further bytes belong to a later version that also speaks this one.
  if (kind != kind_hello || !in.ok() || hello_.address.size() > text_bytes_max) {
    return malformed(Errc::damaged, "the hello of the other side is malformed");
  }
  return State::hello;
}

}  // namespace flotilla::net

// What both sides of a connection say before any frame. PROTOCOL.md#hello
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::net {

inline constexpr std::uint16_t protocol_version_min = 11;
inline constexpr std::uint16_t protocol_version_max = 11;
inline constexpr std::size_t hello_header_bytes = 4 + 2 + 2 + 4 + 4;
inline constexpr std::size_t hello_body_bytes_max = 2048;

/// Says why a program cannot work with one that speaks an earlier protocol.
inline constexpr std::string_view earlier_major_advice =
    "Flotilla 2 does not work with members or clients of 1.x. Stop all members, start them with the new release, and "
    "compile each Client with it. See docs/upgrading.md";

/// What a member says about itself. Nothing proves it.
struct Hello {
  ClusterId cluster_id;  ///< 0 if the member belongs to no cluster yet; only administration accepts that
  NodeId node_id;
  std::uint64_t incarnation = 0;
  Address address;  ///< at which other members can dial this one
  /// A new random number at each start. Two runs with the same incarnation but different sessions use copies of the
  /// same directory.
  std::uint64_t session = 0;
  std::vector<std::uint64_t> earlier_sessions;   ///< of the starts before this one, the newest first
  std::uint16_t version = protocol_version_max;  ///< the newest one that the member speaks

  friend bool operator==(const Hello&, const Hello&) = default;
};

std::string encode_hello(const Hello& hello);
/// The answer of a member that refuses a connection.
std::string encode_refusal(const Error& error);

/// Reads one hello or refusal from a stream.
class HelloReader {
 public:
  enum class State : std::uint8_t { short_of, hello, refusal, malformed };
  /// Removes the bytes of the hello from the front of `bytes`, and no others.
  State feed(std::string_view& bytes);
  const Hello& hello() const noexcept { return hello_; }  ///< valid in State::hello
  const Error& error() const noexcept { return error_; }  ///< valid in State::refusal and State::malformed

 private:
  State malformed(Errc code, std::string why);
  State parse();

  std::string block_;
  Hello hello_;
  Error error_{Errc::closed};
};

}  // namespace flotilla::net

// A program with the mistakes that programmers make. Its data records its own history, so that each answer can be compared with
// the final state.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/txn.hpp"
#include "testing/machine.hpp"

namespace flotilla::sim::answers {

/// The part of the command that a call reaches.
enum class Mistake : std::uint8_t {
  none,
  edited_write,   ///< each build writes something else
  edited_check,   ///< one build refuses the call
  edited_result,  ///< the builds write the same, but return different results
  clock,          ///< writes what the member's clock shows
  slow_some,      ///< is slow on the machines that Call::victims has as bits
  crashes_all,
  crashes_some,   ///< crashes the machines that Call::victims has as bits
  crashes_build,  ///< crashes the build Call::victims
  hangs_some      ///< never returns on the machines that Call::victims has as bits
};
inline constexpr std::array<std::string_view, 10> mistake_names = {
    "none",      "edited_write", "edited_check", "edited_result", "clock",
    "slow_some", "crashes_all",  "crashes_some", "crashes_build", "hangs_some"};
inline constexpr unsigned builds = 3;
inline constexpr std::string_view command_name = "append";
/// Starts a timer, which writes the command's argument as a key to the table of this name.
inline constexpr std::string_view ring_later = "ring_later";
/// Has the link of each call.
inline constexpr std::string_view links_table = "links";

struct Call {
  std::uint64_t id = 0;
  Mistake mistake = Mistake::none;
  std::uint64_t victims = 0;

  std::vector<std::string> arguments() const;
  static Call of(const Args& args);
};

/// What a call has appended to the history. Its hash includes that of the link before it.
struct Link {
  std::uint64_t call = 0;
  std::uint64_t length = 0;
  std::uint64_t hash = 0;

  std::string text() const;
  /// Reads text(), or the result of a call, which begins with it.
  static Link of(std::string_view text);
  friend bool operator==(const Link&, const Link&) = default;
};

/// How the commands tell the simulator what they do.
struct Hooks {
  std::function<void()> begins;
  std::function<void()> hangs;  ///< runs before a mistake hangs the command
};
/// Returns the commands of one build, for the machine with this number.
Commands program(unsigned build, testing::Machine& machine, std::size_t number, const Hooks& hooks);
/// The newest link; its length is 0 if there is none.
Link last_link(const ReadTxn& txn);
std::optional<Link> link_of(const ReadTxn& txn, std::uint64_t call);
/// Whether no call has taken effect twice.
bool has_each_call_once(const ReadTxn& txn);

}  // namespace flotilla::sim::answers

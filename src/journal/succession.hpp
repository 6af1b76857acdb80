// What a chain records about the other chains of its member. FORMAT.md#succession
//
// Digests show that two chains have different histories, but not which of them the database went on with. So a member
// that leaves a history begins a chain whose succession ends all its earlier chains, each with the last entry that it
// had. If such a chain has more entries later, its writer was still running, and neither history has replaced the
// other. That is a conflict. A member that finds a second writer records it as a rival, which is a conflict too.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/types.hpp"

namespace flotilla::journal {

struct Chain;

inline constexpr std::string_view succession_name = "succession";

/// Another chain of the same member, which has another history.
struct OtherChain {
  enum class Kind : std::uint8_t {
    ended,     ///< the member has left its history
    inferred,  ///< the same, but derived from the files of a release that recorded no succession
    rival,     ///< another process was writing it
  };
  Kind kind = Kind::ended;
  std::string folder;  ///< its name, without the path
  Index shared = {};   ///< its entries after this one may be of the other history
  // These are 0 for a rival:
  Index last = {};         ///< its last entry when it was ended
  Index log_end = {};      ///< the new history has entries of its own after this one
  std::uint64_t time = 0;  ///< Fork::time

  /// Whether `chain`, which is the one in `folder`, shows that two processes have written at the same time.
  bool conflicts_with(const Chain& chain) const;
  friend bool operator==(const OtherChain&, const OtherChain&) = default;
};
using Succession = std::vector<OtherChain>;

std::string succession_text(const Succession& succession);
/// Returns nullopt if the text is damaged.
std::optional<Succession> parse_succession(std::string_view text);

/// Returns the succession of a chain that a member begins. `earlier` are its other chains with own volumes, and ends with
/// the one that it has written last. `log_end` is the last entry that its log had at its start.
Succession next_succession(const std::vector<const Chain*>& earlier, const Chain& chain, Index log_end);
/// Gives a succession to the chains of releases before 1.3. Requires: the order of list_chains().
void infer_successions(std::vector<Chain>& chains);
/// Describes the files that are evidence of a conflict among the chains of one member; empty if there is none.
std::vector<std::string> find_conflicts(const std::vector<const Chain*>& chains);

}  // namespace flotilla::journal

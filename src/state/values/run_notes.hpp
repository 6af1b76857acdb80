// What a member of release 1.3 or later records about its run when it starts (FORMAT.md#run-notes).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/codec.hpp"
#include "flotilla/command.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

struct RunNotes {
  /// The notes are stored as the shape of a command that no program can register, so earlier releases never look at them.
  static constexpr std::string_view label = "run notes@2";

  std::uint64_t build = 0;  ///< see build_id()
  bool waits = true;        ///< see Options::confirm_answers

  /// Returns nullopt for a member of release 1.2 or earlier.
  static std::optional<RunNotes> in(const Shapes& shapes) {
    const auto at = shapes.find(label);
    if (at == shapes.end()) return std::nullopt;
    Decoder in(at->second);
    const RunNotes notes{.build = in.u64(), .waits = in.u8() == 1};
    return in.ok() ? std::optional(notes) : std::nullopt;  // a later release may append fields
  }
  void add_to(Shapes& shapes) const {
    if (shapes.size() < Commands::commands_max) Encoder(shapes[std::string(label)]).u64(build).u8(waits ? 1 : 0);
  }
};

}  // namespace flotilla::state

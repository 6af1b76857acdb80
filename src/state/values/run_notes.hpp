// What a member records about its run when it starts (FORMAT.md#run-notes).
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
  /// The notes are stored as the shape of a command that no program can register.
  static constexpr std::string_view label = "run notes@2";

  std::uint64_t build = 0;                                  ///< see build_id()
  std::uint8_t rules_version = raft::newest_rules_version;  ///< the newest that the member can apply
  std::string interpreter = {};                             ///< see Options

  /// Returns nullopt if the member has recorded none.
  static std::optional<RunNotes> in(const Shapes& shapes) {
    const auto at = shapes.find(label);
    if (at == shapes.end()) return std::nullopt;
    Decoder in(at->second);
    RunNotes notes{.build = in.u64()};
    static_cast<void>(in.u8());  // unused
    notes.rules_version = in.done() ? std::uint8_t{0} : in.u8();
    if (!in.done()) notes.interpreter = in.bytes();
    return in.ok() ? std::optional(notes) : std::nullopt;  // a later release may append fields
  }
  void add_to(Shapes& shapes) const {
    if (shapes.size() >= Commands::commands_max) return;
    Encoder out(shapes[std::string(label)]);
    out.u64(build).u8(1).u8(rules_version);
    if (!interpreter.empty()) out.bytes(interpreter);
  }
};

}  // namespace flotilla::state

// Brings edits into the cluster, judges each refusal, and follows its advice.
#pragma once

#include <cstddef>

#include "lifecycle/world.hpp"

namespace flotilla::lifecycle {

/// Edits a part that has no pending edit, and tries the new program on one member.
void make_edit(World& world, Feature& part, std::size_t version);
/// Upgrades all members and migrates, until no edit is pending.
void finish_release(World& world);

}  // namespace flotilla::lifecycle

// A flotilla::Client that adds to a counter without waiting for answers, and checks that each call counts once and in its order.
#pragma once

#include "world.hpp"

namespace chaos {

/// Returns when the world ends.
void run_pipelined_client(World& world, std::uint64_t seed);

}  // namespace chaos

// Sorts entries by the bits of their keys. A comparison sort spends most of its time on branches that the processor
// cannot predict.
#pragma once

#include <span>

#include "engine/runs/entries.hpp"

namespace flotilla::state::runs {

/// Gives the order of Entry's operator<, by a most-significant-digit radix sort that an insertion sort completes.
void radix_sort(std::span<Entry> entries);

}  // namespace flotilla::state::runs

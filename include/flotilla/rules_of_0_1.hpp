// For a database that a program with -DFLOTILLA_API=0 has written. "Programs for 0.1.0" in CHANGELOG.md has the steps.
#pragma once

#include "flotilla/command.hpp"

namespace flotilla {

/// Returns the same commands, whose first versions follow the rules of 0.1.0 for random numbers, errors and limits. The log of
/// such a program does not say so, and its entries would otherwise get other effects when they run again. Pass the standard
/// commands, and those that the program has registered with `add(name, function)`.
[[nodiscard]] Commands with_rules_of_0_1(const Commands& commands);

}  // namespace flotilla

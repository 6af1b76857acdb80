// The types with which a caller means a call. A member compares them with its own, and converts or refuses the call. The typed
// functions of DB and Client pass them along by themselves. docs/changing.md says which differences a call survives.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace flotilla {

/// For the library. src/state/FORMAT.md#signatures describes the text.
struct TypeSignature {
  explicit TypeSignature(std::string types);

  std::string text;
  std::uint64_t hash;  ///< of the text
};

/// nullptr stands for a caller that passes bytes.
using SharedSignature = std::shared_ptr<const TypeSignature>;

}  // namespace flotilla

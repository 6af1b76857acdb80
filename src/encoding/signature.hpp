// The texts of signatures (state/FORMAT.md#signatures).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/signature.hpp"

namespace flotilla::encoding {

/// Returns the parameters as the meaning of a tuple. Its parts have names unless `names` is empty.
std::string parameters_text(const std::vector<std::string>& meanings, const std::vector<std::string>& names);
/// `parameters` comes from parameters_text(). `result` is empty for a function that has none.
std::string function_signature(std::string_view parameters, std::string_view result);
std::string table_signature(std::string_view key, std::string_view layout, std::string_view row);

/// The two texts from which function_signature() has made a signature.
struct SignatureHalves {
  std::string_view parameters;
  std::string_view result;
};
/// Requires: the signature is well-formed.
SignatureHalves halves_of(std::string_view signature);

}  // namespace flotilla::encoding

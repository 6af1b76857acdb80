// Adds the arguments of Redis clients to flotilla/model/function_json.hpp.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"

namespace flotilla::encoding {

/// Like model::arguments_from_words(), but the word for a string is never JSON. A word that does not fit is encoded without its
/// type, because the members may still use another version of the command. Error: invalid_argument, for the object of a
/// structure, which has no such encoding.
Result<std::vector<Bytes>> arguments_from_plain_words(const CommandInfo& command,
                                                      std::span<const std::string_view> words);

}  // namespace flotilla::encoding

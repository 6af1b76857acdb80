// Adds what clients without types need, such as those of Redis, to flotilla/model/function_json.hpp.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"

namespace flotilla::encoding {

/// Like model::arguments_from_words(), but the word for a string is never JSON. A word that does not fit is encoded without its
/// type, because the members may still use another version of the command. Error: invalid_argument, for the object of a
/// structure, which has no such encoding, and for a type such as a date, of which members check only the stored form.
Result<std::vector<Bytes>> arguments_from_plain_words(const CommandInfo& command,
                                                      std::span<const std::string_view> words);

/// Applies with_own_texts() to a result of the type `meaning`, which may be empty.
Bytes result_with_own_texts(const std::string& meaning, const Bytes& result);

}  // namespace flotilla::encoding

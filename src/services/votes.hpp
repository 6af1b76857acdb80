// The frames in which members agree on what the entries did. net/PROTOCOL.md#votes
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "agreement/messages.hpp"
#include "flotilla/types.hpp"

namespace flotilla::services {

std::string encode(const agreement::Report& report);
std::string encode(const agreement::Confirmation& confirmation);
/// These return false if the bytes are malformed. They fill in an existing message, so that its memory is used again.
bool decode(std::string_view body, agreement::Report& report);
bool decode(std::string_view body, agreement::Confirmation& confirmation);

/// The answer to a member that has asked for the confirmed records from the entry `first` on.
struct RecordsAnswer {
  enum class Kind : std::uint8_t {
    found,
    later,  ///< the sender has not published that entry
    gone,   ///< it has, but cannot send the record
  };
  Kind kind = Kind::later;
  Index first;
  std::string block;  ///< see state::RedoSegment::encode()
};
std::string encode(const RecordsAnswer& answer);
std::optional<RecordsAnswer> decode_records_answer(std::string_view body);

}  // namespace flotilla::services

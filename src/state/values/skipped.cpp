#include "state/values/skipped.hpp"

#include <charconv>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla::state {

std::string to_text(const EntryId& id) {
  std::string bytes;
  Encoder(bytes).u64(id.index.value).u32(id.crc);
  return fmt::format("{}-{:08x}{:04x}", id.index.value, id.crc, crc32c(bytes) & 0xffff);
}

Result<EntryId> parse_entry_id(std::string_view text) {
  EntryId id;
  const std::size_t dash = text.find('-');
  if (dash != std::string_view::npos) {
    const std::string_view crc = text.substr(dash + 1, 8);
    std::from_chars(text.data(), text.data() + dash, id.index.value);
    std::from_chars(crc.data(), crc.data() + crc.size(), id.crc, 16);
  }
  if (id.index && to_text(id) == text) return id;
  return fail(Errc::invalid_argument,
              fmt::format("{} is not the id of an entry, or has a typo. An id looks like {}. Copy it from the log of a "
                          "member, or from `flotilla doctor`",
                          in_quotes(text), to_text({Index{4711}, 0x9f3a01c2})));
}

Error skipped_error(std::string_view command, Index index) {
  return {Errc::command_failed,
          fmt::format("the command {} of entry {} had no effect: it was skipped, because it has crashed or hung the "
                      "members. Correct the command before you call it again with the same arguments",
                      command, index.value),
          detail::Cause::skipped_entry};
}

Error disputed_error(std::string_view command, Index index) {
  return {Errc::command_failed,
          fmt::format("the command {} of entry {} had no effect, because no majority of the members has computed the "
                      "same for this call or an earlier one. The command was edited without a new version, is missing "
                      "on a member, or is not deterministic. See `flotilla status`",
                      command, index.value),
          detail::Cause::dispute};
}

Error suspended_error(std::string_view command) {
  return {Errc::command_failed,
          fmt::format("the command {} had no effect, because it was suspended when this call ran. Either it had kept "
                      "crashing the members, "
                      "or an operator had suspended it. Once `flotilla status` no longer lists it, call it again, with "
                      "a new request id if you use one",
                      command),
          detail::Cause::skipped_entry};
}

Error crashing_input_error(std::string_view command, Index index) {
  return {
      Errc::command_failed,
      fmt::format("the command {} of entry {} had no effect: it was skipped, because the same arguments have crashed "
                  "or hung the members. They are refused until all voters run another build",
                  command, index.value),
      detail::Cause::skipped_entry};
}

}  // namespace flotilla::state

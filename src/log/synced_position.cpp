#include "log/synced_position.hpp"

#include <algorithm>
#include <cstring>
#include <string_view>

#include "base/codec.hpp"
#include "base/crc32c.hpp"

namespace flotilla::log {
namespace {

constexpr std::string_view synced_magic = "FLOTSYNC";
constexpr std::uint32_t version = 1;

std::uint32_t crc_of(const char* bytes) {
  return crc32c({bytes + 16, synced_position_bytes - 16}, crc32c({bytes, 12}));
}

/// If a write has stopped part-way, returns the position that it would have stored, provided that the log reaches it.
std::optional<SyncedPosition> half_written_position(std::string_view bytes, const SyncedPosition& end) {
  const auto old_number = get_fixed<std::uint64_t>(bytes.data() + 24);
  const auto older = encode(SyncedPosition{end.stream, old_number});
  for (SyncedPosition position = end; position.number > old_number; --position.number) {
    const auto newer = encode(position);
    const auto written = std::ranges::mismatch(bytes, newer).in1 - bytes.begin();
    if (std::equal(older.begin() + written, older.end(), bytes.begin() + written)) return position;
    if (written >= 24) return position;  // the number itself is partly new
  }
  return std::nullopt;
}

}  // namespace

std::string synced_position_path(const std::string& directory) {
  return directory + "/synced";
}

std::array<char, synced_position_bytes> encode(const SyncedPosition& position) noexcept {
  std::array<char, synced_position_bytes> bytes{};
  std::memcpy(bytes.data(), synced_magic.data(), synced_magic.size());
  put_fixed(bytes.data() + 8, version);
  put_fixed(bytes.data() + 16, position.stream);
  put_fixed(bytes.data() + 24, position.number);
  put_fixed(bytes.data() + 12, crc_of(bytes.data()));
  return bytes;
}

Result<void> create_synced_position(files::FileSystem& files, const std::string& directory,
                                    const SyncedPosition& position) {
  const auto bytes = encode(position);
  return files::write_file_durably(files, synced_position_path(directory), {bytes.data(), bytes.size()});
}

Result<SyncedPosition> read_synced_position(files::FileSystem& files, const std::string& directory,
                                            const SyncedPosition& end) {
  const std::string path = synced_position_path(directory);
  const Result<std::string> bytes = files::read_file(files, path);
  if (!bytes) return fail(bytes.error());
  if (bytes->size() < synced_position_bytes) return fail(Errc::not_found, path + " is too short");
  const char* const from = bytes->data();
  const bool valid = bytes->starts_with(synced_magic) && get_fixed<std::uint32_t>(from + 8) == version &&
                     get_fixed<std::uint32_t>(from + 12) == crc_of(from);
  if (valid) return SyncedPosition{get_fixed<std::uint64_t>(from + 16), get_fixed<std::uint64_t>(from + 24)};
  if (const auto meant = half_written_position(*bytes, end)) return *meant;
  return fail(Errc::damaged, path + " has a wrong checksum");
}

std::array<char, applied_position_bytes> encode(const AppliedPosition& position) noexcept {
  std::array<char, applied_position_bytes> bytes{};
  put_fixed(bytes.data(), position.stream);
  put_fixed(bytes.data() + 8, position.term.value);
  put_fixed(bytes.data() + 16, position.mark.index.value);
  put_fixed(bytes.data() + 24, position.mark.digest);
  put_fixed(bytes.data() + 32, crc32c({bytes.data(), 32}));
  return bytes;
}

std::optional<AppliedPosition> decode_applied_position(std::string_view bytes) {
  if (bytes.size() < applied_position_bytes) return std::nullopt;
  if (get_fixed<std::uint32_t>(bytes.data() + 32) != crc32c(bytes.substr(0, 32))) return std::nullopt;
  const auto at = [&](std::size_t offset) { return get_fixed<std::uint64_t>(bytes.data() + offset); };
  return AppliedPosition{at(0), Term{at(8)}, {Index{at(16)}, at(24)}};
}

}  // namespace flotilla::log

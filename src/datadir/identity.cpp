#include "datadir/identity.hpp"

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/assert.hpp"
#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla::datadir {
namespace {

// src/log/FORMAT.md#identity
constexpr std::string_view magic = "FLOTNODE";
constexpr std::uint32_t version = 4;
constexpr std::uint32_t version_min = 3;  ///< it has the same fields

}  // namespace

void begin_run(Identity& identity, std::uint64_t session) {
  ++identity.incarnation;
  identity.sessions.insert(identity.sessions.begin(), session);
  if (identity.sessions.size() > sessions_kept) identity.sessions.pop_back();
}

void forget_run(Identity& identity) {
  --identity.incarnation;
  identity.sessions.erase(identity.sessions.begin());
}

Result<Identity> read_identity(files::FileSystem& files, const std::string& path) {
  const Result<std::string> bytes = files::read_file(files, path);
  if (!bytes) return fail(bytes.error());
  Decoder in(*bytes);
  if (in.raw(magic.size()) != magic)
    return fail(Errc::damaged, fmt::format("{} is not an identity file. To continue, {}", path, replace_directory),
                detail::Cause::unusable_directory);
  const std::uint32_t found_version = in.u32();
  const std::uint32_t crc = in.u32();
  // The checksum is verified before the version, because a flipped bit in the version is damage, not a newer format.
  const std::string_view head = std::string_view(*bytes).substr(0, 12);
  if (!in.ok() || crc32c(in.rest(), crc32c(head)) != crc)
    return fail(Errc::damaged, fmt::format("{}: its checksum is wrong. To continue, {}", path, replace_directory),
                detail::Cause::unusable_directory);
  if (found_version <= 1) {
    return fail(Errc::version_unsupported,
                fmt::format("{} is of version 0.1.0. Start its member once with this version, which converts the "
                            "directory, and then repeat this",
                            path));
  }
  if (found_version < version_min || found_version > version) {
    return fail(
        Errc::version_unsupported,
        fmt::format("{} has format version {}, but this program supports only {} and {}. Use the version of Flotilla "
                    "that wrote the directory, and see docs/compatibility.md before you change versions",
                    path, found_version, version_min, version));
  }
  Identity identity;
  identity.cluster_id.high = in.u64();
  identity.cluster_id.low = in.u64();
  identity.node_id.value = in.u64();
  identity.incarnation = in.u64();
  for (std::uint32_t count = in.u32(); count > 0 && in.ok(); --count) identity.sessions.push_back(in.u64());
  if (!in.done()) return fail(Errc::damaged, path + ": wrong length");
  return identity;
}

Result<void> write_identity(files::FileSystem& files, const std::string& path, const Identity& identity) {
  FLOTILLA_ASSERT(identity.node_id);
  std::string body;
  Encoder(body)
      .u64(identity.cluster_id.high)
      .u64(identity.cluster_id.low)
      .u64(identity.node_id.value)
      .u64(identity.incarnation)
      .u32(static_cast<std::uint32_t>(identity.sessions.size()));
  for (const std::uint64_t session : identity.sessions) Encoder(body).u64(session);
  std::string bytes;
  Encoder out(bytes);
  out.raw(magic).u32(version);
  out.u32(crc32c(body, crc32c(bytes))).raw(body);
  return files::write_file_durably(files, path, bytes);
}

}  // namespace flotilla::datadir

#include "engine/lmdb/checkpoint.hpp"

#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"

namespace flotilla::state {
namespace {

constexpr std::uint32_t checkpoint_magic = 0x50435446;  // "FTCP"
constexpr std::uint32_t version_in_place = 1;
constexpr std::uint32_t version_with_copy = 2;
constexpr std::size_t crc_bytes = 4;

std::string encode(const Checkpoint& checkpoint) {
  std::string bytes;
  Encoder(bytes)
      .u32(checkpoint_magic)
      .u32(checkpoint.copy == 0 ? version_in_place : version_with_copy)
      .u64(checkpoint.index.value)
      .u64(checkpoint.term.value)
      .u8(checkpoint.installed ? 1 : 0)
      .bytes(checkpoint.meta.bytes);
  if (checkpoint.copy != 0) Encoder(bytes).u8(checkpoint.copy);
  const std::uint32_t crc = crc32c(bytes);
  Encoder(bytes).u32(crc);
  return bytes;
}

std::optional<Checkpoint> decode(std::string_view bytes) {
  if (bytes.size() < crc_bytes) return std::nullopt;
  Decoder in(bytes);
  const std::uint32_t read_magic = in.u32();
  const std::uint32_t read_version = in.u32();
  Checkpoint checkpoint;
  checkpoint.index = Index{in.u64()};
  checkpoint.term = Term{in.u64()};
  const std::uint8_t installed = in.u8();
  auto meta = to_meta_page(std::string(in.bytes()));
  if (read_version == version_with_copy) checkpoint.copy = in.u8();
  const std::uint32_t crc = in.u32();
  if (!in.done() || crc != crc32c(bytes.substr(0, bytes.size() - crc_bytes))) return std::nullopt;
  const bool is_known = read_version == version_in_place || checkpoint.copy == 1 || checkpoint.copy == 2;
  if (read_magic != checkpoint_magic || !is_known || installed > 1 || !meta) return std::nullopt;
  checkpoint.installed = installed == 1;
  checkpoint.meta = std::move(*meta);
  return checkpoint;
}

}  // namespace

std::filesystem::path checkpoint_path(const std::filesystem::path& directory) {
  return directory / "checkpoint";
}

std::filesystem::path pages_path(const std::filesystem::path& directory, std::uint8_t copy) {
  return directory / (copy == 0 ? "data.mdb" : fmt::format("checkpoint.{}.mdb", copy));
}

Result<std::unique_ptr<files::File>> open_pages(const std::filesystem::path& directory, const Checkpoint& checkpoint,
                                                files::FileSystem& files) {
  const std::filesystem::path path = pages_path(directory, checkpoint.copy);
  auto file = files.open(path, files::FileSystem::Mode::read);
  if (file || file.error() != Errc::not_found) return file;
  return fail(Errc::damaged, fmt::format("{} is missing, although its checkpoint is there", path.string()));
}

Result<Checkpoint> read_checkpoint(const std::filesystem::path& directory, files::FileSystem& files) {
  const std::filesystem::path path = checkpoint_path(directory);
  const auto bytes = files::read_file(files, path);
  if (!bytes) return fail(bytes.error());
  auto checkpoint = decode(*bytes);
  if (!checkpoint) return fail(Errc::damaged, fmt::format("{} is malformed", path.string()));
  return std::move(*checkpoint);
}

Result<void> write_checkpoint(const std::filesystem::path& directory, const Checkpoint& checkpoint, bool sync,
                              files::FileSystem& files) {
  return files::replace_file(files, checkpoint_path(directory), encode(checkpoint), sync);
}

}  // namespace flotilla::state

#include "cli/offline/named_archive.hpp"

#include <system_error>

#include <fmt/format.h>

#include "cli/common/verb.hpp"
#include "cli/offline/archive_reader.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "journal/spool.hpp"

namespace flotilla::cli {

std::optional<NamedArchive> NamedArchive::of(const std::filesystem::path& data_dir) {
  files::FileSystem& files = files::posix_file_system();
  const auto note = files::read_file(files, journal::archive_note_path(data_dir));
  if (!note) return std::nullopt;
  const auto folder = std::filesystem::path(note->substr(0, note->find('\n'))).parent_path();
  const auto cluster = ClusterId::parse(folder.filename().string());
  const auto identity = datadir::read_identity(files, datadir::identity_path(data_dir));
  if (!cluster || (identity && identity->cluster_id != *cluster)) return std::nullopt;
  // A relative path was that of the member's working directory, which usually contains the data directory.
  std::error_code ignored;
  const auto beside = (data_dir / ".." / folder).lexically_normal();
  const bool is_beside = !std::filesystem::exists(folder, ignored) && std::filesystem::exists(beside, ignored);
  const std::string path = (is_beside ? beside : folder).parent_path();
  return NamedArchive{path.empty() ? "." : path, *cluster};
}

Result<NamedArchive::End> NamedArchive::end() const {
  if (std::error_code code; !std::filesystem::is_directory(std::filesystem::path(path) / cluster.text(), code)) {
    return fail(Errc::not_found,
                fmt::format("its folder {} cannot be found{}", cluster.text(), code ? ": " + code.message() : ""));
  }
  const auto reader = ArchiveReader::open(path, cluster);
  if (!reader) return fail(reader.error());
  End end{{}, reader->last()};
  if (!end.index) return end;
  return reader->find(end.index).map([&](const ArchiveReader::Found& found) {
    found.volume.each([&](Index index, const state::EffectRecord& record, std::string_view) {
      end.term = record.term;
      return index < end.index;
    });
    return end;
  });
}

std::string NamedArchive::restore_command() const {
  return fmt::format("flotilla restore {} NEW --cluster-id {}", path, cluster.text());
}

bool switch_to_named_archive(std::string& path, ClusterId& cluster) {
  const auto archive = NamedArchive::of(path);
  if (!archive) return false;
  print(stderr, fmt::format("This uses {}, which is the archive of {}.\n", archive->path, path));
  path = archive->path;
  if (!cluster) cluster = archive->cluster;
  return true;
}

}  // namespace flotilla::cli

#include "datadir/skipped_file.hpp"

#include <sstream>

#include <fmt/format.h>

namespace flotilla::member {

std::string skipped_path(const std::filesystem::path& data_dir) {
  return data_dir / "skipped";
}

Result<state::SkippedEntries> read_skipped(files::FileSystem& files, const std::filesystem::path& data_dir) {
  auto text = files::read_file(files, skipped_path(data_dir));
  if (!text && text.error() == Errc::not_found) return state::SkippedEntries();
  if (!text) return fail(text.error());
  if (text->starts_with("\xEF\xBB\xBF")) text->erase(0, 3);  // some editors add a byte order mark
  state::SkippedEntries entries;
  std::istringstream words(*text);
  for (std::string word; words >> word;) {
    const auto id = state::parse_entry_id(word);
    if (!id) {
      return fail(Errc::damaged,
                  fmt::format("{}: {}. Nothing is lost: correct the file, or copy it from another member",
                              skipped_path(data_dir), id.error().message()));
    }
    entries.insert(*id);
  }
  return entries;
}

Result<void> write_skipped(files::FileSystem& files, const std::filesystem::path& data_dir,
                           const state::SkippedEntries& entries) {
  std::string text;
  for (const state::EntryId& id : entries) text += state::to_text(id) + "\n";
  return files::write_file_durably(files, skipped_path(data_dir), text);
}

}  // namespace flotilla::member

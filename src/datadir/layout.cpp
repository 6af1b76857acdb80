#include "datadir/layout.hpp"

#include <fmt/format.h>

namespace flotilla::member {

std::string unfinished_path(const std::filesystem::path& data_dir, std::string_view verb) {
  return data_dir / fmt::format("unfinished_{}", verb);
}

Result<void> begin_change(files::FileSystem& files, const std::filesystem::path& data_dir, std::string_view verb,
                          std::string_view advice) {
  return files::write_file_durably(
      files, unfinished_path(data_dir, verb),
      fmt::format("`flotilla {}` was interrupted, so no member can start here. {}", verb, advice));
}

Result<void> end_change(files::FileSystem& files, const std::filesystem::path& data_dir, std::string_view verb) {
  if (auto removed = files.remove(unfinished_path(data_dir, verb)); !removed) return removed;
  return files.sync_directory(data_dir);
}

Result<void> check_finished(files::FileSystem& files, const std::filesystem::path& data_dir, std::string_view verb) {
  const auto why = files::read_file(files, unfinished_path(data_dir, verb));
  if (why) return fail(Errc::damaged, fmt::format("{}: {}", data_dir.string(), *why));
  if (why.error() == Errc::not_found) return {};
  return fail(why.error());
}

}  // namespace flotilla::member

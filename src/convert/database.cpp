#include "convert/database.hpp"

#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/log_sink.hpp"
#include "convert/converted_copy.hpp"
#include "convert/earlier_content.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::convert {
namespace {

constexpr std::uint64_t copy_number = 1;  ///< see Directory::compacted()

/// Removes the copies that an interrupted conversion has named, but not put in force. They would take the room of the next one.
Result<void> remove_unpublished(const state::Directory& directory, Index index) {
  files::FileSystem& files = directory.files();
  for (const std::filesystem::path& other : directory.unused()) {
    const auto checkpoint = state::read_checkpoint(other, files);
    if (!checkpoint || checkpoint->index != index) continue;
    const auto pages = state::open_pages(other, *checkpoint, files);
    const auto format =
        pages.and_then([&](const auto& file) { return state::find_format_row(*file, checkpoint->meta); });
    if (!format || !state::check_format(*format)) continue;
    if (auto removed = state::Directory::remove_database(other, files); !removed) return removed;
  }
  return {};
}

/// What an earlier release has found out about the data also holds for its copy.
Result<void> copy_markers(files::FileSystem& files, const std::filesystem::path& from,
                          const std::filesystem::path& to) {
  for (const auto marker_of : {state::damage_marker, state::divergence_marker}) {
    const auto copied = files.exists(marker_of(from)).and_then([&](bool exists) {
      return exists ? files::write_file_durably(files, marker_of(to), "") : Result<void>();
    });
    if (!copied) return copied;
  }
  return {};
}

Error not_converted(const Error& why, const std::filesystem::path& database, std::uint32_t format) {
  std::string advice;
  if (why == Errc::disk_full) advice = ". The conversion needs room for a second copy of the database";
  if (why == Errc::damaged) {
    advice = detail::cause_of(why).has(detail::Cause::wrong_checksum)
                 ? fmt::format(
                       ". If another voter has the data, move the data directory away, and start this member with "
                       "an empty one. Otherwise, {}",
                       detail::row_of(detail::Cause::wrong_checksum).advice)
                 : fmt::format(". To continue, {}", replace_directory);
  }
  return {why.code(),
          fmt::format("{} has the format {}, and could not be converted: {}. Nothing was changed{}", database.string(),
                      format, why.message(), advice),
          why};
}

}  // namespace

Conversion::Conversion(state::Directory directory, std::uint64_t number, Index index)
    : directory_(std::move(directory)), original_{number, directory_.path()}, index_(index) {}

Result<std::optional<Conversion>> Conversion::prepare(files::FileSystem& files, const DatabaseOptions& options) {
  // If the database cannot be found or read, the rest of the start says why.
  const auto found = state::Directory::look(options.data_dir, files);
  const std::filesystem::path database = options.data_dir / fmt::format("state.{}", found ? found->number : 0);
  const auto checkpoint = found.and_then([&](const auto&) { return state::read_checkpoint(database, files); });
  const auto pages = checkpoint.and_then([&](const auto& read) { return state::open_pages(database, read, files); });
  const auto earlier = pages.and_then([&](const auto& file) { return earlier_format(*file, checkpoint->meta); });
  if (!earlier && earlier.error() != Errc::not_found && earlier.error() != Errc::damaged) return fail(earlier.error());
  const std::optional<std::uint32_t> format = earlier ? *earlier : std::nullopt;
  if (!format) return std::nullopt;

  auto directory = state::Directory::open(options.data_dir, true, files);
  if (!directory) return fail(directory.error());
  log_line(options.log_sink, LogLevel::warning,
           "converting {} from the format {} to {}, which earlier releases cannot open", database.string(), *format,
           state::format_version);
  const std::filesystem::path copy = directory->compacted(copy_number);
  const auto report = [&, logged = 0U](unsigned percent) mutable {
    if (options.progress) options.progress(percent);
    if (std::exchange(logged, percent / 10) != percent / 10)
      log_line(options.log_sink, LogLevel::info, "the conversion has done {} %", percent);
  };
  if (options.progress) options.progress(0);
  const auto copied = remove_unpublished(*directory, checkpoint->index)
                          .and_then([&] {
                            return copy_converted(**pages, checkpoint->meta, *format, files,
                                                  {copy, checkpoint->installed, options.accepts_damage, report});
                          })
                          .and_then([&](const state::Content& content) {
                            return state::check_taken_back(database, *checkpoint, content.txn_id, content.applied);
                          })
                          .and_then([&] { return copy_markers(files, database, copy); });
  if (!copied) {
    static_cast<void>(files.remove(copy));
    return fail(not_converted(copied.error(), database, *format));
  }
  if (options.progress) options.progress(100);
  return Conversion(std::move(*directory), found->number, checkpoint->index);
}

Result<void> Conversion::publish() {
  return directory_.stage(directory_.compacted(copy_number)).and_then([this](const state::Directory::Staged& staged) {
    return directory_.publish(staged);
  });
}

bool Conversion::undo() {
  files::FileSystem& files = directory_.files();
  const auto is_at_checkpoint = [&](const std::filesystem::path& database) {
    const auto checkpoint = state::read_checkpoint(database, files);
    return checkpoint && checkpoint->index == index_;
  };
  if (!is_at_checkpoint(directory_.path()) || !is_at_checkpoint(original_.path)) return false;
  if (!directory_.publish(original_)) return false;
  directory_.remove_replaced();
  return true;
}

void Conversion::remove_earlier_files() const {
  // The votes of release 1.3 are in the redo log too.
  for (const char* const name : {"votes", "abstained"})
    static_cast<void>(directory_.files().remove(original_.path.parent_path() / name));
}

Result<std::optional<Conversion>> convert_database(files::FileSystem& files, const DatabaseOptions& options) {
  auto conversion = Conversion::prepare(files, options);
  if (!conversion || !*conversion) return conversion;
  if (auto published = (*conversion)->publish(); !published) return fail(published.error());
  return conversion;
}

}  // namespace flotilla::convert

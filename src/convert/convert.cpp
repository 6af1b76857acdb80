#include "convert/convert.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "base/log_sink.hpp"
#include "convert/earlier_content.hpp"
#include "convert/old_log.hpp"
#include "convert/staged_files.hpp"
#include "flotilla/detail/cause.hpp"
#include "log/synced_position.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/checkpoints/loaded.hpp"

namespace flotilla::convert {
namespace {

constexpr std::uint32_t old_version = 1;
/// No release opens a directory whose identity has this version, except to finish its conversion.
constexpr std::uint32_t decided_version = 0;

std::string encode(const OldIdentity& identity) {
  std::string body;
  Encoder(body)
      .u64(identity.cluster_id.high)
      .u64(identity.cluster_id.low)
      .u64(identity.node_id.value)
      .u64(identity.incarnation);
  std::string bytes;
  Encoder out(bytes);
  out.raw("FLOTNODE").u32(identity.is_decided ? decided_version : old_version);
  out.u32(crc32c(body, crc32c(bytes))).raw(body);
  return bytes;
}

bool is_segment(const std::string& name) {
  return log::segment_id(name).has_value();
}

Result<void> discard_staged(files::FileSystem& files, const std::filesystem::path& data_dir) {
  StagedFiles staged(files);
  const auto names = staged.list(data_dir / "log");
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (auto removed = staged.remove(data_dir / "log" / name); !removed) return removed;
  }
  return {};
}

/// The part of step 1 in FORMAT.md that concerns the log. Wherever this fails or crashes, version 0.1.0 can still open the directory with all its data.
Result<void> stage(files::FileSystem& files, const Options& options, const Commands& commands) {
  const std::string log_directory = options.data_dir / "log";
  const auto chain = walk_old_log(files, log_directory);
  if (!chain) return fail(chain.error());
  // Converting an emptied log would give a valid new one, and so hide the loss.
  if (chain->number == 0) {
    return fail(Errc::damaged,
                fmt::format("{} is empty, although this member has written to it. Without its log, it "
                            "could vote twice. To continue, {}",
                            log_directory, replace_directory),
                detail::Cause::unusable_directory);
  }
  const auto found = state::Directory::look(options.data_dir, files);
  if (!found) return fail(found.error());
  const std::filesystem::path database = options.data_dir / fmt::format("state.{}", found->number);
  const auto checkpoint = state::checkpoint_of(database, files);
  if (!checkpoint) return fail(checkpoint.error());
  // The new log builds on this checkpoint, whose name version 0.1.0 may have left without a sync.
  if (auto synced = *checkpoint ? files.sync_directory(database) : Result<void>(); !synced) return synced;
  // The files of an earlier attempt may be outdated, because version 0.1.0 may have run since then.
  if (auto discarded = discard_staged(files, options.data_dir); !discarded) return discarded;
  // Opening the new log syncs the data directory, so a power loss cannot undo a change of the link `state` afterwards.
  const Index applied = *checkpoint ? (*checkpoint)->index : Index{};
  if (auto staged = stage_log(files, log_directory, *chain, options.segment_bytes, applied, commands); !staged) {
    return staged;
  }
  if (chain->torn) {
    log_line(options.log_sink, LogLevel::info,
             "the log ends with an incomplete write after entry {}, which is left out", chain->map.last_index().value);
  }
  if (!*checkpoint) return {};
  return state::open_pages(database, **checkpoint, files).and_then([&](const auto& pages) -> Result<void> {
    const auto format = earlier_format(*pages, (*checkpoint)->meta);
    if (!format) return fail(format.error());
    if (*format == first_format) return {};
    // If the database is damaged, this says where.
    return read_any_content(*pages, (*checkpoint)->meta).and_then([](const state::Content&) -> Result<void> {
      return fail(Errc::damaged, "the file `node` is of version 0.1.0, but the database is not");
    });
  });
}

/// Gives a staged file its final name, unless it has that already.
Result<void> publish(files::FileSystem& files, const std::string& path) {
  auto renamed = files.rename(StagedFiles::staged(path), path);
  return renamed || renamed.error() == Errc::not_found ? Result<void>() : renamed;
}

Result<void> remove_old_segments(files::FileSystem& files, const std::string& directory) {
  const auto names = files.list(directory);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (!is_segment(name)) continue;
    if (auto removed = files.remove(std::filesystem::path(directory) / name); !removed) return removed;
  }
  return files.sync_directory(directory);
}

/// Steps 3 and 4. Each may be repeated. Each also syncs what the step before it did, which may have been in a process
/// that was killed.
Result<void> finish(files::FileSystem& files, const std::filesystem::path& data_dir) {
  if (auto synced = files.sync_directory(data_dir); !synced) return synced;
  const std::filesystem::path directory = data_dir / "log";
  // Old and new segments have the same names. The segments in the directory are the old ones as long as the file
  // `synced` is still staged.
  const std::string synced_path = log::synced_position_path(directory);
  StagedFiles staged(files);
  const auto has_old_segments = staged.exists(synced_path);
  if (!has_old_segments) return fail(has_old_segments.error());
  if (*has_old_segments) {
    if (auto removed = remove_old_segments(files, directory); !removed) return removed;
    if (auto published = publish(files, synced_path); !published) return published;
  }
  if (auto synced = files.sync_directory(directory); !synced) return synced;
  const auto names = staged.list(directory);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (auto published = publish(files, directory / name); !published) return published;
  }
  return files.sync_directory(directory);
}

tl::unexpected<Error> not_converted(const std::filesystem::path& data_dir, const Error& why, std::string_view state) {
  return fail(Error(why.code(),
                    fmt::format("{} is of version 0.1.0, and could not be converted: {}. {}", data_dir.string(),
                                why.message(), state),
                    why));
}

}  // namespace

Result<std::optional<OldIdentity>> read_old_identity(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto bytes = files::read_file(files, data_dir / "node");
  if (!bytes && bytes.error() != Errc::not_found) return fail(bytes.error());
  if (!bytes) return std::nullopt;
  Decoder in(*bytes);
  OldIdentity identity;
  static_cast<void>(in.raw(8));
  identity.is_decided = in.u32() == decided_version;
  static_cast<void>(in.u32());
  identity.cluster_id.high = in.u64();
  identity.cluster_id.low = in.u64();
  identity.node_id.value = in.u64();
  identity.incarnation = in.u64();
  if (encode(identity) != *bytes) return std::nullopt;  // this checks the magic, the version and the checksum
  return identity;
}

Result<void> convert(files::FileSystem& files, const Options& options, const Commands& commands,
                     const OldIdentity& identity, const DatabaseOptions& database) {
  const std::filesystem::path& data_dir = options.data_dir;
  log_line(options.log_sink, LogLevel::warning, "converting {} from version 0.1.0, which cannot open it afterwards",
           data_dir.string());
  Result<void> done;
  Result<std::optional<Conversion>> staged;
  if (!identity.is_decided) {
    staged = stage(files, options, commands).and_then([&] { return Conversion::prepare(files, database); });
    if (!staged) {
      static_cast<void>(discard_staged(files, data_dir));  // the failure may be due to a full disk
      return not_converted(data_dir, staged.error(), "For version 0.1.0, the directory is as it was");
    }
    OldIdentity decided = identity;
    decided.is_decided = true;
    done = files::write_file_durably(files, data_dir / "node", encode(decided));  // step 2
  }
  if (done) done = finish(files, data_dir);
  if (done) done = *staged ? (*staged)->publish() : convert_database(files, database).map([](const auto&) {});
  if (done) return {};
  return not_converted(data_dir, done.error(), "Nothing is lost: remove the cause, and start this program again");
}

Result<void> clear_unfinished(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const std::filesystem::path directory = data_dir / "log";
  const auto names = files.list(directory);
  if (!names) return names.error() == Errc::not_found ? Result<void>() : fail(names.error());
  if (std::ranges::none_of(*names, is_segment) || std::ranges::count(*names, "synced") > 0) return {};
  // A first start writes only one entry, so any longer log is left to the usual checks of a start. So is a log in
  // today's format, which the reader of the old format reports as a torn tail.
  const auto chain = walk_old_log(files, directory);
  if (!chain || chain->torn || chain->map.last_index() > Index{1}) return {};
  if (!state::Directory::check_removable(data_dir, files)) return {};
  // The newest segment is removed first, so that a crash leaves a valid prefix of the log.
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    if (!is_segment(*name)) continue;
    if (auto removed = files.remove(directory / *name); !removed) return removed;
    if (auto synced = files.sync_directory(directory); !synced) return synced;
  }
  return {};
}

}  // namespace flotilla::convert

#include "datadir/redo_owner.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"

namespace flotilla::datadir {
namespace {

std::string owner_path(const std::filesystem::path& data_dir) {
  return redo_path(data_dir) + "/owner";
}

/// The line begins with the version of the segments' format, so a build ignores those that it cannot read.
std::string owner_line(const Identity& identity, std::size_t runs_ago) {
  if (runs_ago >= identity.sessions.size()) return {};
  return fmt::format("1 {:016x} {} {:016x}\n", identity.node_id.value, identity.incarnation - runs_ago,
                     identity.sessions[runs_ago]);
}

}  // namespace

bool owns_redo_log(files::FileSystem& files, const Options& options, const Identity& identity) {
  const std::string last_run = owner_line(identity, 0);
  const std::string owners = files::read_file(files, owner_path(options.data_dir)).value_or("");
  return !last_run.empty() && (owners.starts_with(last_run) || owners.ends_with("\n" + last_run));
}

std::shared_ptr<state::RedoLog> open_redo_log(files::FileSystem& files, const Options& options,
                                              const Identity& identity) {
  auto redo = std::make_shared<state::RedoLog>(files, redo_path(options.data_dir));
  if (!owns_redo_log(files, options, identity)) redo->remove_after(Index{});
  return redo;
}

void pass_on_redo_log(files::FileSystem& files, const Options& options, const Identity& identity) {
  const std::string owners = owner_line(identity, 0) + owner_line(identity, 1);
  const auto written = files.make_directory(redo_path(options.data_dir)).and_then([&] {
    return files::replace_file(files, owner_path(options.data_dir), owners, false);
  });
  if (written) return;
  log_line(options.log_sink, LogLevel::warning,
           "this run has no redo log: {}. Nothing is lost, but after a crash, the next start needs a program whose "
           "commands do the same as these",
           written.error().message());
}

Result<void> void_redo_log(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto exists = files.exists(owner_path(data_dir));
  if (!exists || !*exists) return exists.map([](bool) {});
  return files.remove(owner_path(data_dir)).and_then([&] { return files.sync_directory(redo_path(data_dir)); });
}

}  // namespace flotilla::datadir

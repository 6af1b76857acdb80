#include "datadir/layout.hpp"

#include <unistd.h>

#include <sstream>
#include <system_error>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/detail/unicode.hpp"
#include "log/format.hpp"
#include "log/synced_position.hpp"
#include "net/wire/address.hpp"

namespace flotilla::datadir {

std::string lock_path(const std::filesystem::path& data_dir) {
  return data_dir / lock_name;
}

std::string identity_path(const std::filesystem::path& data_dir) {
  return data_dir / identity_name;
}

std::string log_path(const std::filesystem::path& data_dir) {
  return data_dir / log_name;
}

std::string state_path(const std::filesystem::path& data_dir) {
  return data_dir / state_name;
}

std::string redo_path(const std::filesystem::path& data_dir) {
  return data_dir / "redo";
}

std::string journal_marker_path(const std::filesystem::path& data_dir) {
  return data_dir / "journaled";
}

std::filesystem::path test_copy_marker_path(const std::filesystem::path& data_dir) {
  return data_dir / "test_copy";
}

std::string set_aside_path(const std::filesystem::path& data_dir) {
  return data_dir / "damaged";
}

std::string trace_path(const std::filesystem::path& data_dir) {
  return data_dir / "running";
}

/// Creates the directory and the missing ones above it, and syncs each one's parent, because a power loss must not take
/// away a directory that held acknowledged commands. This includes the lowest existing one, because a killed start may
/// have created it without making it durable. It cannot have done so if this user cannot write to the parent.
Result<void> make_durably(files::FileSystem& files, const std::filesystem::path& data_dir) {
  std::error_code code;
  auto directory = std::filesystem::absolute(data_dir, code).lexically_normal();
  if (!directory.has_filename()) directory = directory.parent_path();  // "data/" is the same directory as "data"
  std::vector<std::filesystem::path> missing;
  auto lowest = directory;
  for (;; lowest = lowest.parent_path()) {
    const auto exists = files.exists(lowest);
    if (!exists) return fail(exists.error());
    if (*exists) break;
    missing.push_back(lowest);
  }
  if (const auto parent = lowest.parent_path(); parent != lowest && ::access(parent.c_str(), W_OK) == 0) {
    if (auto synced = files.sync_directory(parent.string()); !synced) return synced;
  }
  for (auto path = missing.rbegin(); path != missing.rend(); ++path) {
    if (auto made = files.make_directory(path->string()); !made) return made;
    if (auto synced = files.sync_directory(path->parent_path().string()); !synced) return synced;
  }
  return {};
}

Result<void> sync_inherited_files(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const std::filesystem::path log = log_path(data_dir);
  const std::filesystem::path state = state_path(data_dir);
  // The start writes the identity again. Of the markers, only the names matter.
  std::vector<std::string> paths{log::synced_position_path(log), state::checkpoint_path(state),
                                 former_members_path(data_dir), expected_path(data_dir), skipped_path(data_dir)};
  const auto names = files.list(log);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (log::segment_id(name)) paths.push_back(log / name);
  }
  // If the checkpoint has a copy of its pages, the data file is rebuilt at each start, and needs no sync.
  const auto checkpoint = state::read_checkpoint(state, files);
  if (checkpoint) {
    paths.push_back(state::pages_path(state, checkpoint->copy));
  } else if (checkpoint.error() != Errc::not_found && checkpoint.error() != Errc::damaged) {
    return fail(checkpoint.error());
  }
  for (const std::string& path : paths) {
    const auto file = files.open(path, files::FileSystem::Mode::read);
    if (!file && file.error() == Errc::not_found) continue;
    if (!file) return fail(file.error());
    if (auto synced = (*file)->sync(); !synced) return synced;
  }
  return files.sync_directory(log);  // opening the database syncs the other directories
}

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

Result<void> write_recovered(files::FileSystem& files, const std::filesystem::path& data_dir,
                             std::string_view decision) {
  return files::write_file_durably(files, data_dir / "recovered", decision);
}

Result<void> keep_rolled_back(files::FileSystem& files, const std::filesystem::path& data_dir, const std::string& why) {
  return files::write_file_durably(files, data_dir / "rolled_back", why);
}

Result<void> check_rolled_back(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto why = files::read_file(files, data_dir / "rolled_back");
  if (why)
    return fail(Errc::rolled_back, fmt::format("{}: {}", data_dir.string(),
                                               why->empty() ? "its file `rolled_back` forbids a start" : *why));
  if (why.error() == Errc::not_found) return {};
  return fail(why.error());
}

std::string expected_path(const std::filesystem::path& data_dir) {
  return data_dir / "expected";
}

Result<Address> read_expected(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto caller = files::read_file(files, expected_path(data_dir));
  if (!caller && caller.error() == Errc::not_found) return Address();
  return caller.map([](const std::string& text) { return printable(text.substr(0, text.find('\n'))); });
}

Result<void> write_expected(files::FileSystem& files, const std::filesystem::path& data_dir, const Address& caller) {
  return files::write_file_durably(files, expected_path(data_dir), caller + "\n");
}

std::string former_members_path(const std::filesystem::path& data_dir) {
  return data_dir / "former_members";
}

Result<void> write_former_members(files::FileSystem& files, const std::filesystem::path& data_dir,
                                  const raft::Configuration& configuration, NodeId self) {
  std::string lines;
  for (const MemberInfo& member : configuration.members) {
    if (member.id != self) lines += member.address + "\n";
  }
  if (lines.empty()) return {};  // a repeated recovery keeps what the interrupted one wrote
  return files::write_file_durably(files, former_members_path(data_dir), lines);
}

Result<std::vector<Address>> read_former_members(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto text = files::read_file(files, former_members_path(data_dir));
  if (!text && text.error() != Errc::not_found) return fail(text.error());
  std::vector<Address> addresses;
  std::istringstream lines(text.value_or(""));
  for (Address line; addresses.size() < raft::members_max && std::getline(lines, line);) {
    if (net::parse_address(line)) addresses.push_back(line);
  }
  return addresses;
}

std::string skipped_path(const std::filesystem::path& data_dir) {
  return data_dir / "skipped";
}

Result<state::SkippedEntries> read_skipped(files::FileSystem& files, const std::filesystem::path& data_dir) {
  auto text = files::read_file(files, skipped_path(data_dir));
  if (!text && text.error() == Errc::not_found) return state::SkippedEntries();
  if (!text) return fail(text.error());
  const auto damaged = [&](const Error& why) {
    return fail(Errc::damaged,
                fmt::format("{}: {}. Nothing is lost: correct the file, or copy it from another member",
                            skipped_path(data_dir), why.message()),
                why);
  };
  text = detail::utf8_text(*text);
  if (!text) return damaged(text.error());
  state::SkippedEntries entries;
  std::istringstream words(*text);
  for (std::string word; words >> word;) {
    const auto id = state::parse_entry_id(word);
    if (!id) return damaged(id.error());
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

}  // namespace flotilla::datadir

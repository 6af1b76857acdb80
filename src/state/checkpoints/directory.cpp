#include "state/checkpoints/directory.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "flotilla/detail/cause.hpp"
#include "state/checkpoints/loaded.hpp"

namespace flotilla::state {
namespace {

constexpr std::string_view link_name = "state";
constexpr std::string_view new_link_name = "state.link.tmp";
constexpr std::string_view quarantine_name = "quarantine";
constexpr std::string_view prefix = "state.";
constexpr std::string_view copy_prefix = "state.copy-";
constexpr std::string_view removed_prefix = "state.removed-";
constexpr std::string_view compacted_prefix = "state.compact-";

std::string name_of(std::uint64_t number) {
  return fmt::format("{}{}", prefix, number);
}

/// Returns N if the name is state.N.
std::optional<std::uint64_t> number_of(std::string_view name) {
  if (!name.starts_with(prefix)) return std::nullopt;
  name.remove_prefix(prefix.size());
  std::uint64_t number = 0;
  const auto [end, code] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (code != std::errc() || end != name.data() + name.size() || name.front() == '0') return std::nullopt;
  return number;
}

/// Recognises the names that this file makes. Any other name that begins with "state" may be the user's own.
bool is_ours(std::string_view name) {
  constexpr std::string_view end = ".tmp";
  if (name == new_link_name || number_of(name)) return true;
  if (!name.ends_with(end)) return false;
  name.remove_suffix(end.size());
  for (const std::string_view made : {copy_prefix, compacted_prefix, removed_prefix}) {
    if (name.starts_with(made)) return number_of(fmt::format("{}{}", prefix, name.substr(made.size()))).has_value();
  }
  return number_of(name).has_value();
}

/// Returns our names except `kept`, sorted.
Result<std::vector<std::string>> others(files::FileSystem& files, const std::string& data_dir, std::string_view kept) {
  auto names = files.list(data_dir);
  if (names) std::erase_if(*names, [&](const std::string& name) { return !is_ours(name) || name == kept; });
  return names;
}

/// The entry at which a start would find this database, or 0 if it has no sound checkpoint.
Result<Index> checkpointed(const std::filesystem::path& database, files::FileSystem& files) {
  const auto checkpoint = read_checkpoint(database, files);
  if (checkpoint) return checkpoint->index;
  if (checkpoint.error() == Errc::not_found || checkpoint.error() == Errc::damaged) return Index{};
  return fail(checkpoint.error());
}

struct Other {
  std::string name;
  Index index;  ///< 0 if there is no such database
};

/// The database with the newest checkpoint, apart from `linked`.
Result<Other> newest_other(const std::filesystem::path& data_dir, std::string_view linked, files::FileSystem& files) {
  const auto names = others(files, data_dir, linked);
  if (!names) return fail(names.error());
  Other newest;
  for (const std::string& name : *names) {
    if (!number_of(name)) continue;
    const auto index = checkpointed(data_dir / name, files);
    if (!index) return fail(index.error());
    if (*index > newest.index) newest = {name, *index};
  }
  return newest;
}

}  // namespace

std::filesystem::path Directory::numbered(std::uint64_t number) const {
  return data_dir_ / name_of(number);
}

std::filesystem::path Directory::incoming() const {
  return data_dir_ / fmt::format("{}{}.tmp", prefix, first_number_ + 1);
}

std::filesystem::path Directory::outgoing(std::uint64_t number) const {
  return data_dir_ / fmt::format("{}{}.tmp", copy_prefix, number);
}

std::filesystem::path Directory::compacted(std::uint64_t number) const {
  return data_dir_ / fmt::format("{}{}.tmp", compacted_prefix, number);
}

Result<Directory> Directory::create(const std::filesystem::path& data_dir, bool sync, files::FileSystem& files) {
  Directory directory(files, data_dir, sync, 1);
  if (auto made = files.make_directory(directory.path()); !made) return fail(made.error());
  if (auto linked = directory.link_to(1); !linked) return fail(linked.error());
  return directory;
}

bool Directory::is_database(std::string_view name) {
  return number_of(name).has_value();
}

Result<Directory::Found> Directory::look(const std::filesystem::path& data_dir, files::FileSystem& files) {
  const std::filesystem::path link = data_dir / link_name;
  const auto target = files.read_link(link);
  if (!target && target.error() == Errc::not_found) {
    const auto names = others(files, data_dir, {}).value_or(std::vector<std::string>());
    if (std::ranges::count_if(names, is_database) != 1)
      return fail(Errc::not_found, fmt::format("{} is missing", link.string()));
    return fail(Errc::not_found,
                fmt::format("only the link {0} is missing. Repair it with `ln -s {1} {0}`, and repeat this",
                            link.string(), *std::ranges::find_if(names, is_database)));
  }
  const auto number = target ? number_of(*target) : std::nullopt;
  if (!number) {
    const bool followed = !target && files.list(link).has_value();
    if (!target && !followed)
      return fail(
          Errc::damaged,
          fmt::format("{} is not a link to state.N, or cannot be read ({})", link.string(), target.error().message()),
          target.error());
    return fail(Errc::damaged,
                fmt::format("{} is not a link to state.N{}", link.string(),
                            followed ? ", but a directory: a copy was made that followed the link, as `cp -L` does. "
                                       "Copy the original again with `cp -a`, or replace the directory by "
                                       "the link (`ln -s state.N state`)"
                                     : ""));
  }
  const std::string kept = name_of(*number);
  if (const auto names = files.list(data_dir / kept); !names) {
    if (names.error() != Errc::not_found) return fail(names.error());
    return fail(Errc::damaged, fmt::format("{} leads to {}, which is missing", link.string(), *target));
  }
  auto leftovers = others(files, data_dir, kept);
  if (!leftovers) return fail(leftovers.error());
  return Found{*number, std::move(*leftovers)};
}

Result<Directory> Directory::open(const std::filesystem::path& data_dir, bool sync, files::FileSystem& files) {
  const auto found = look(data_dir, files);
  if (!found) return fail(found.error());
  // A killed process may have left the link visible, but not durable. The database that it led to before may only be
  // removed when the old link cannot come back.
  if (sync) {
    if (auto synced = files.sync_directory(data_dir); !synced) return fail(synced.error());
  }
  Directory directory(files, data_dir, sync, found->number);
  for (const std::string& name : found->leftovers) {
    if (const auto number = number_of(name)) directory.unused_.push_back(*number);
    if (is_database(name)) continue;
    if (auto removed = files.remove(data_dir / name); !removed) return fail(removed.error());
  }
  return directory;
}

std::vector<std::filesystem::path> Directory::unused() const {
  std::vector<std::filesystem::path> paths;
  for (const std::uint64_t number : unused_) {
    if (files_->exists(numbered(number)).value_or(true)) paths.push_back(numbered(number));
  }
  return paths;
}

std::vector<std::filesystem::path> Directory::kept(const std::filesystem::path& data_dir, files::FileSystem& files) {
  std::vector<std::filesystem::path> paths;
  for (const std::string& name : files.list(data_dir).value_or(std::vector<std::string>())) {
    if (name.starts_with(prefix) && name.ends_with(".kept")) paths.push_back(data_dir / name);
  }
  return paths;
}

Error Directory::with_unused(const Error& error, std::vector<std::filesystem::path> unused,
                             const std::filesystem::path& data_dir, files::FileSystem& files) {
  for (const auto& path : kept(data_dir, files)) unused.push_back(path);
  std::string text = error.message();
  for (const auto& path : unused)
    text += fmt::format(". {} is not in use. If you need its space, move it to another disk", path.string());
  return {error.code(), text, error};
}

Error Directory::with_other_database(const Error& error, const std::filesystem::path& data_dir,
                                     files::FileSystem& files) {
  const bool is_about_data = error == Errc::damaged || error == Errc::diverged || error == Errc::unknown_command;
  if (!is_about_data || detail::cause_of(error).has(detail::Cause::wrong_link)) return error;
  const std::filesystem::path link = data_dir / link_name;
  const auto target = files.read_link(link);
  if (!target) return error;
  const auto other = newest_other(data_dir, *target, files);
  if (!other || !other->index || other->index < checkpointed(link, files).value_or(Index{})) return error;
  return {error.code(),
          fmt::format("the link {0} leads to {1}, but there is also {2}, which ends at entry {3}. If the "
                      "link was changed or copied back, "
                      "select {2} with `ln -sfn {2} {0}`. Otherwise: {4}",
                      link.string(), *target, other->name, other->index.value, error.message()),
          error | detail::Cause::wrong_link};
}

Result<void> Directory::check_link(const std::filesystem::path& data_dir, std::optional<Index> first_index,
                                   files::FileSystem& files) {
  const auto found = look(data_dir, files);
  if (!found) return fail(found.error());
  if (std::ranges::none_of(found->leftovers, is_database)) return {};
  const auto linked = checkpointed(data_dir / link_name, files);
  if (!linked) return fail(linked.error());
  // The log only drops what the database in force has. So after an interrupted change, it continues that database.
  if (first_index && linked->next() >= *first_index) return {};
  const auto newest = newest_other(data_dir, name_of(found->number), files);
  if (!newest) return fail(newest.error());
  if (newest->index <= *linked) return {};
  return fail(Errc::damaged,
              fmt::format("the link {0} leads to {1}, which {2}, but {3} has the data up to entry {4}. Both were kept. "
                          "Use {3} with `ln -sfn {3} {0}`, and repeat this. If {3} does not belong to this member, "
                          "move it out of the directory instead",
                          (data_dir / link_name).string(), name_of(found->number),
                          *linked ? fmt::format("ends at entry {}", linked->value) : "has no usable data", newest->name,
                          newest->index.value),
              detail::Cause::wrong_link);
}

Result<void> Directory::check_removable(const std::filesystem::path& data_dir, files::FileSystem& files) {
  const auto refuse = [](const std::filesystem::path& path, std::string_view what) {
    return fail(Errc::damaged,
                fmt::format("{} {}, so nothing was changed. Choose an empty directory, or move this away. If this is "
                            "the data of a member whose file `node` is lost, {}",
                            path.string(), what, replace_directory),
                detail::Cause::unusable_directory);
  };
  const auto exists = files.exists(data_dir / link_name);
  if (!exists) return fail(exists.error());
  if (*exists && !files.read_link(data_dir / link_name))
    return refuse(data_dir / link_name, "is not a link of a member");
  const auto names = others(files, data_dir, {});
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (name == new_link_name) continue;
    const auto inside = files.list(data_dir / name);
    if (!inside) return refuse(data_dir / name, "is not a database of a member");
    for (const std::string& file : *inside) {
      constexpr std::array ours = {"data.mdb",       "lock.mdb",         "checkpoint",
                                   "checkpoint.tmp", "checkpoint.1.mdb", "checkpoint.2.mdb"};
      if (std::find(ours.begin(), ours.end(), file) == ours.end())
        return refuse(data_dir / name / file, "was not made by a member");
    }
    const auto unused = is_unused(data_dir / name, files);
    if (!unused) return fail(unused.error());
    if (!*unused)
      return refuse(data_dir / name, "is a database with data, but the file `node` of its member is missing");
  }
  return {};
}

Result<void> Directory::remove(const std::filesystem::path& data_dir, files::FileSystem& files) {
  if (auto removed = files::remove_if_exists(files, data_dir / link_name); !removed) return removed;
  const auto names = others(files, data_dir, {});
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (auto removed = files.remove(data_dir / name); !removed) return removed;
  }
  return {};
}

Result<void> Directory::link_to(std::uint64_t number) const {
  // Opened before the names change. Otherwise a lack of descriptors would leave it open whether the change is durable.
  auto names = files_->open(data_dir_, files::FileSystem::Mode::directory);
  if (!names) return fail(names.error());
  const std::filesystem::path fresh = data_dir_ / new_link_name;
  if (auto removed = files::remove_if_exists(*files_, fresh); !removed) return removed;
  if (auto made = files_->make_link(name_of(number), fresh); !made) return made;
  if (auto renamed = files_->rename(fresh, data_dir_ / link_name); !renamed) return renamed;
  return sync_ ? (*names)->sync() : Result<void>();
}

Result<Directory::Staged> Directory::stage(const std::filesystem::path& made) {
  // The operator may have been told that these can be deleted.
  while (std::ranges::count(unused_, staged_ + 1) > 0 || files_->exists(numbered(staged_ + 1)).value_or(false))
    ++staged_;
  const Staged staged{staged_ + 1, numbered(staged_ + 1)};
  auto names = files_->open(data_dir_, files::FileSystem::Mode::directory);
  if (!names) return fail(names.error());
  if (auto removed = files::remove_if_exists(*files_, staged.path); !removed) return fail(removed.error());
  if (auto renamed = files_->rename(made, staged.path); !renamed) return fail(renamed.error());
  staged_ = staged.number;
  if (sync_) {
    if (auto synced = (*names)->sync(); !synced) return fail(synced.error());
  }
  return staged;
}

Result<void> Directory::publish(const Staged& staged) {
  if (auto linked = link_to(staged.number); !linked) return linked;
  replaced_ = std::exchange(number_, staged.number);
  return {};
}

void Directory::remove_replaced() {
  discard(numbered(replaced_), *files_);
}

void Directory::quarantine_replaced() {
  const std::filesystem::path kept = data_dir_ / quarantine_name;
  const bool moved = files::remove_if_exists(*files_, kept) && files_->rename(numbered(replaced_), kept);
  if (!moved) remove_replaced();
}

bool Directory::remove_quarantine(const std::filesystem::path& data_dir, files::FileSystem& files) {
  const std::filesystem::path kept = data_dir / quarantine_name;
  return files.exists(kept).value_or(false) && files.remove(kept);
}

void Directory::discard(const std::filesystem::path& database, files::FileSystem& files) {
  if (!database.empty()) static_cast<void>(remove_database(database, files));
}

Result<void> Directory::remove_database(const std::filesystem::path& database, files::FileSystem& files) {
  const auto number = number_of(database.filename().string());
  const std::filesystem::path doomed =
      database.parent_path() / fmt::format("{}{}.tmp", removed_prefix, number.value_or(0));
  // On a full disk, even the new name may fail, and the space matters more.
  if (!number || !files.rename(database, doomed)) return files.remove(database);
  static_cast<void>(files.sync_directory(database.parent_path()));
  return files.remove(doomed);
}

}  // namespace flotilla::state

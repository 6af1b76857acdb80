#include "state/txn/environment.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lock_file.hpp"
#include "engine/lmdb/space.hpp"
#include "files/inode.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/txn.hpp"
#include "state/copies/content.hpp"
#include "state/rows/rows.hpp"

namespace flotilla::state {
namespace {

/// Slots of the reader table beyond those of the application. The member itself needs some, tools need some, and idle
/// read transactions keep theirs.
constexpr unsigned reserved_readers = 13 + idle_readers_max;
constexpr mode_t file_mode = 0600;
/// A commit takes several times as long as one attempt of pin_with_meta().
constexpr int pin_attempts = 10'000;
/// extend() keeps the file longer than needed by a quarter of its used size, but at most by this much.
constexpr std::uint64_t ahead_bytes_max = 1u << 20;
constexpr std::size_t extension_bytes = 16u << 10;

Error system_error(std::string_view doing, const std::filesystem::path& path, int code) {
  return lmdb::error_of(code, fmt::format("{} {}", doing, path.string()));
}

/// Creates the file if it is missing, because only an existing file can be claimed. LMDB treats an empty file as a new
/// database. LMDB locks only its lock file, so closing this file drops no locks.
Result<void> ensure_file(files::FileSystem& files, const std::filesystem::path& path) {
  return files::open_or_create(files, path).map([](auto&&) {});
}

/// Creates the directory, and those above it, if they are missing.
Result<void> ensure_directory(files::FileSystem& files, const std::filesystem::path& path) {
  auto made = files.make_directory(path);
  if (made || made.error() != Errc::not_found || !path.has_parent_path()) return made;
  if (auto above = ensure_directory(files, path.parent_path()); !above) return above;
  return files.make_directory(path);
}

std::size_t whole_pages(std::size_t bytes) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  return (bytes + page - 1) / page * page;
}

/// The size of the map: that of the options if it fits, or must fit. Otherwise the rest of the process gets half of what
/// is left.
std::size_t choose_map_size(const EnvironmentOptions& options) {
  if (!options.may_map_less) return options.map_size;
  constexpr std::size_t spare_bytes = std::size_t{1} << 30;
  const std::size_t left = free_address_space(options.map_size + spare_bytes);
  if (left == options.map_size + spare_bytes) return options.map_size;
  const std::size_t used =
      options.back_to ? (options.back_to->meta.last_page() + 1) * options.back_to->meta.page_bytes() : 0;
  return std::min(options.map_size, std::max(left / 2, least_map(used)));
}

Result<lmdb::Env> open_env(const EnvironmentOptions& options) {
  const std::size_t map_size = whole_pages(choose_map_size(options));
  MDB_env* raw = nullptr;
  if (const int code = mdb_env_create(&raw); code != 0) return fail(lmdb::error_of(code, "create an environment"));
  lmdb::Env env(raw);
  int code = mdb_env_set_mapsize(raw, map_size);
  if (code == 0) code = mdb_env_set_maxreaders(raw, options.readers_max + reserved_readers);
  if (code == 0) code = mdb_env_set_maxdbs(raw, named_tables_max);
  // MDB_NORDAHEAD: read-ahead would leave the file in large pieces in the page cache. Every later write of a page would
  // then take three times as long; see extend().
  constexpr unsigned flags = MDB_NOTLS | MDB_NORDAHEAD | MDB_NOSYNC;
  if (code == 0) code = lmdb::open(raw, options.directory, flags, file_mode);
  if (code == ENOMEM) {
    // With may_map_less, the shortage may pass, because the maps of replaced databases end with their readers.
    return fail(options.may_map_less ? Errc::disk_full : Errc::io_error,
                no_address_space("the database in " + options.directory.string(), map_size),
                detail::Cause::no_address_space);
  }
  if (code != 0) return fail(system_error("open the database in", options.directory, code));
  if (static_cast<std::size_t>(mdb_env_get_maxkeysize(raw)) < key_bytes_max) {
    return fail(Errc::version_unsupported,
                fmt::format("this build of LMDB allows keys of {} bytes only, not {}; nothing "
                            "was changed. Use the LMDB of the system's packages",
                            mdb_env_get_maxkeysize(raw), key_bytes_max));
  }
  return env;
}

/// Finds the memory to which LMDB has mapped the file, because LMDB does not tell. `row` is so small that it lies on a
/// page of its table, and each page begins with its page number.
std::string_view map_around(MDB_txn* txn, MDB_dbi dbi, std::string_view row) {
  MDB_val key = lmdb::to_val(row);
  MDB_val value{};
  MDB_stat stat{};
  MDB_envinfo info{};
  if (mdb_get(txn, dbi, &key, &value) != 0 || mdb_stat(txn, dbi, &stat) != 0) return {};
  if (mdb_env_info(mdb_txn_env(txn), &info) != 0) return {};
  // The address of a page is a multiple of its size, unless the file comes from a system with larger pages.
  if (stat.ms_psize > static_cast<std::size_t>(::sysconf(_SC_PAGESIZE))) return {};
  const char* const page =
      lmdb::to_view(value).data() - reinterpret_cast<std::uintptr_t>(value.mv_data) % stat.ms_psize;
  return {page - get_fixed<std::uint64_t>(page) * stat.ms_psize, info.me_mapsize};
}

/// Makes `checkpoint` the only transaction of the data file. It changes no page of the checkpoint, so after a crash it
/// can be done again. A wrong checksum is only noted in `damage`, because LMDB can still use the file.
Result<void> take_back(const EnvironmentOptions& options, const Checkpoint& checkpoint, std::optional<Error>& damage) {
  const MetaPage& meta = checkpoint.meta;
  const auto data = options.files->open(options.directory / "data.mdb", files::FileSystem::Mode::open);
  if (!data) return fail(data.error());
  const auto pages = open_pages(options.directory, checkpoint, *options.files);
  if (!pages) return fail(pages.error());
  const auto damaged_copy = [&](std::string_view what, detail::CauseSet causes = {}) {
    return fail(Errc::damaged,
                fmt::format("{}, the durable copy of data.mdb, is damaged: {}",
                            pages_path(options.directory, checkpoint.copy).string(), what),
                causes);
  };
  const auto marked = options.files->exists(damage_marker(options.directory));
  if (!marked) return fail(marked.error());
  if (*marked || (meta.last_page() + 1) * meta.page_bytes() <= options.verify_bytes_max) {
    const auto content = read_unchecked_content(**pages, meta);
    if (!content && content.error() == Errc::damaged && checkpoint.copy != 0)
      return damaged_copy(content.error().message(), content.error());
    if (!content) return fail(content.error());
    if (auto sound = check_pairs(*content); !sound) damage = sound.error();
    if (*marked && !damage) {
      if (auto removed = options.files->remove(damage_marker(options.directory)); !removed) return removed;
    }
  }
  if (checkpoint.copy != 0) {
    const auto complete = copy_pages(**pages, meta, **data);
    if (!complete) return fail(complete.error());
    if (!*complete) return damaged_copy("it ends before its last page");
  }
  return write_meta_pages(**data, meta);
}

}  // namespace

std::filesystem::path damage_marker(const std::filesystem::path& directory) {
  return directory / "damaged";
}

std::filesystem::path divergence_marker(const std::filesystem::path& directory) {
  return directory / "diverged";
}

std::optional<std::uint64_t> inode_of(const std::filesystem::path& path) {
  struct stat named {};
  if (::stat(path.c_str(), &named) == 0) return named.st_ino;
  return files::means_missing(errno) ? std::optional<std::uint64_t>(0) : std::nullopt;
}

Result<std::shared_ptr<Environment>> Environment::open(const EnvironmentOptions& options) {
  if (auto known = lmdb::check_library(); !known) return fail(known.error());
  const std::filesystem::path data = options.directory / "data.mdb";
  if (auto made = ensure_directory(*options.files, options.directory); !made) return fail(made.error());
  if (!options.back_to) {
    if (auto made = ensure_file(*options.files, data); !made) return fail(made.error());
  } else if (options.back_to->copy != 0 && inode_of(data) == 0) {  // the copy has all pages
    auto made = ensure_file(*options.files, data);
    if (made) made = options.files->sync_directory(options.directory);
    if (!made) return fail(made.error());
  }

  auto claim = FileClaim::of(data);
  if (!claim) return fail(claim.error());
  if (auto taken = renew_lock_file(options.directory, options.readers_max + reserved_readers); !taken) {
    return fail(taken.error());
  }
  std::optional<Error> damage;
  if (options.back_to) {
    if (auto taken_back = take_back(options, *options.back_to, damage); !taken_back) return fail(taken_back.error());
  }
  auto env = open_env(options);
  if (!env) return fail(env.error());
  std::shared_ptr<Environment> opened(new Environment(std::move(*env), std::move(*claim), options));
  opened->damage_ = damage;
  return opened;
}

void Environment::note_damage(const Error& damage) const {
  const std::lock_guard lock(damage_mutex_);
  if (!damage_) damage_ = damage;
}

void Environment::record_damage(const Error& damage) const {
  note_damage(damage);
  const std::filesystem::path marker = damage_marker(directory());
  if (files().exists(marker).value_or(false)) return;
  static_cast<void>(files::write_file_durably(files(), marker, ""));
}

std::optional<Error> Environment::damage() const {
  const std::lock_guard lock(damage_mutex_);
  return damage_;
}

Environment::Environment(lmdb::Env env, FileClaim claim, const EnvironmentOptions& options)
    : claim_(std::move(claim)),
      env_(std::move(env)),
      directory_(options.directory),
      files_(*options.files),
      freed_(env_.get()) {
  MDB_stat stat{};
  mdb_env_stat(env_.get(), &stat);  // fails only for null pointers
  page_bytes_ = stat.ms_psize;
}

Environment::~Environment() {
  if (!forked()) return;
  // The reader slots, locks and descriptors belong to the parent. Closing the environment would clear its slots.
  [[maybe_unused]] auto* const left_open = env_.release();
  claim_.forget();
}

void Environment::set_reserved(MDB_dbi dbi) noexcept {
  reserved_ = dbi;
  const auto reader = pin();
  map_ = reader ? map_around(reader->txn_, dbi, applied_key) : std::string_view();
  mdb_env_set_userctx(handle(), &map_);  // for CommittedTrees
}

Environment::Pin::~Pin() {
  if (txn_ != nullptr && !environment_->forked()) mdb_txn_abort(txn_);
}

std::size_t Environment::newest_txn_id() const noexcept {
  MDB_envinfo info{};
  mdb_env_info(env_.get(), &info);  // fails only for null pointers
  return info.me_last_txnid;
}

Result<Environment::Pin> Environment::pin() const {
  if (forked()) return fail(Error(Errc::forked));
  MDB_txn* txn = nullptr;
  const int code = lmdb::begin_reader(env_.get(), &txn);
  if (code != 0) return fail(lmdb::error_of(code, "begin a read transaction"));
  return Pin(*this, txn);
}

std::string Environment::readable_path() const {
  const std::filesystem::path path = directory_ / "data.mdb";
  if (inode_of(path) != 0) return path;
  mdb_filehandle_t descriptor = -1;
  mdb_env_get_fd(env_.get(), &descriptor);
  return fmt::format("/proc/self/fd/{}", descriptor);
}

Result<std::pair<Environment::Pin, MetaPage>> Environment::pin_with_meta() const {
  // Through the page cache. Otherwise, each read would wait for the disk, and commits would always be faster.
  const auto data_file = files_.open(readable_path(), files::FileSystem::Mode::read);
  if (!data_file) return fail(data_file.error());
  for (int attempt = 0; attempt < pin_attempts; ++attempt) {
    auto newest = pin();
    if (!newest) return fail(newest.error());
    auto meta = read_meta_page(**data_file);
    // If a commit has ended since, another one may have begun to write to the same place.
    const auto later = pin();
    if (!later) return fail(later.error());
    if (newest->txn_id() != later->txn_id()) continue;
    if (!meta) return fail(meta.error());
    if (newest->txn_id() == meta->txn_id()) return std::pair(std::move(*newest), std::move(*meta));
  }
  return fail(Errc::io_error, "commits followed each other too fast to begin a copy; try again");
}

void Environment::hold(Pin pin) {
  FLOTILLA_ASSERT(pin.environment_ == this);
  const std::lock_guard lock(held_mutex_);
  FLOTILLA_ASSERT(!held_ || held_->txn_id() <= pin.txn_id());
  held_txn_id_ = pin.txn_id();
  held_.emplace(std::move(pin));  // the previous one may end, because the state that `pin` keeps is durable
}

void Environment::let_go() {
  const std::lock_guard lock(held_mutex_);
  held_.reset();
}

bool Environment::holds() const {
  const std::lock_guard lock(held_mutex_);
  return held_.has_value();
}

std::uint64_t Environment::replaced_bytes() const {
  return freed_.bytes_since(held_txn_id_ + 1);
}

std::uint64_t Environment::held_bytes() const {
  const bool was_held = holds();
  const std::uint64_t replaced = replaced_bytes();
  return was_held ? replaced : 0;
}

std::uint64_t Environment::used_bytes() const noexcept {
  return forked() ? 0 : lmdb::used_bytes(env_.get());
}

std::uint64_t Environment::live_bytes() const {
  const std::uint64_t used = used_bytes();
  return used - std::min(used, freed_.bytes());
}

std::uint64_t Environment::map_bytes() const noexcept {
  MDB_envinfo info{};
  return !forked() && mdb_env_info(env_.get(), &info) == 0 ? info.me_mapsize : 0;
}

void Environment::extend() noexcept {
  const std::uint64_t used = used_bytes();
  const std::uint64_t wanted = used + std::min(used / 4, ahead_bytes_max);
  if (wanted < extended_bytes_ + extension_bytes) return;
  static constexpr std::array<char, extension_bytes> zeros{};
  mdb_filehandle_t file = -1;
  MDB_envinfo info{};
  struct stat status {};
  if (mdb_env_get_fd(env_.get(), &file) != 0 || mdb_env_info(env_.get(), &info) != 0) return;
  if (::fstat(file, &status) != 0) return;
  // Writes only behind the end of the file, where LMDB has no data.
  extended_bytes_ = static_cast<std::uint64_t>(status.st_size);
  for (; extended_bytes_ + zeros.size() <= std::min(wanted, info.me_mapsize); extended_bytes_ += zeros.size()) {
    const auto written = ::pwrite(file, zeros.data(), zeros.size(), static_cast<off_t>(extended_bytes_));
    if (written != static_cast<ssize_t>(zeros.size())) return;
  }
}

// A sync of any page reports all failed writes since LMDB opened the file.
Result<void> Environment::check_nothing_lost() const {
  mdb_filehandle_t file = -1;
  mdb_env_get_fd(env_.get(), &file);  // fails only for null pointers
  void* const page = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED, file, 0);
  if (page == MAP_FAILED) {
    const int code = errno;
    if (code == EIO) loss_ = code;  // the file system has shut down
    return fail(lmdb::error_of(code, "check data.mdb for failed writes"));
  }
  {
    const std::lock_guard lock(loss_mutex_);
    if (::msync(page, 1, MS_SYNC) != 0) loss_ = errno;
  }
  ::munmap(page, 1);
  return check_no_loss_found();
}

Result<void> Environment::check_no_loss_found() const {
  const std::lock_guard lock(loss_mutex_);  // a sync that is running may have taken the system's only report
  return known_loss();
}

Result<void> Environment::known_loss() const {
  const int code = loss_;
  if (code == 0) return {};
  return fail(Errc::io_error, fmt::format("write data.mdb to the disk: {}", std::generic_category().message(code)));
}

void Environment::sweep_readers() noexcept {
  int swept = 0;
  mdb_reader_check(env_.get(), &swept);  // an error is ignored, because the next sweep may succeed
}

}  // namespace flotilla::state

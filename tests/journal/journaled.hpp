// A store with a journal, which the test writes by hand.
#pragma once

#include <doctest/doctest.h>

#include "journal/journal.hpp"
#include "random_work.hpp"
#include "repair/archive_check.hpp"
#include "repair/archive_restore.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::test {

struct Journaled {
  static constexpr ClusterId cluster{1, 2};

  explicit Journaled(Options wanted = {}, std::size_t buffer_bytes = 0)
      : options(std::move(wanted)), work(directory / "state", buffer_bytes) {
    options.data_dir = directory / "data";
    options.journal_dir = directory / "archive";
    options.log_sink = [](LogLevel, std::string_view) {};
    start(NodeId{7});
  }
  void start(NodeId member, std::optional<Index> log_end = {}) {
    std::filesystem::create_directory(options.data_dir);
    const std::uint64_t time = work.clock_ahead + 10'000 * applied().value;
    journal = journal::Journal::open(files::posix_file_system(), options,
                                     {member, newest(), log_end.value_or(applied()), nullptr, time})
                  .value();
    work.store->machine().record_effects(journal->backlog());
  }
  Index applied() const { return work.store->applied_index(); }
  DigestAt newest() const { return {applied(), work.store->applied().digest}; }
  /// Applies, confirms and writes entries.
  DigestAt advance(unsigned entries) {
    work.apply(entries);
    journal->backlog().confirm(applied());
    write();
    return newest();
  }
  /// The entry at which a consumer stops that reads from the beginning.
  Index readable_through() const {
    DigestAt position;
    while (const auto found = journal->read(position.index).value_or(std::nullopt)) {
      REQUIRE(found->volume.has_digest(position));
      position = found->volume.truncated_after(found->through).last;
    }
    return position.index;
  }
  void write() const {
    REQUIRE(journal->write(cluster, journal->backlog().seal()));
    if (const auto path = journal->archiver().begin_backup())
      journal->archiver().backup_ended(work.store->disk().backup(*path, cluster, 0));
    REQUIRE(journal->write(cluster, 0));
  }
  Result<repair::RestoredMoment> restore(std::optional<Index> index, std::optional<std::uint64_t> time = {},
                                         std::string_view branch = {}) const {
    warnings.clear();
    std::filesystem::remove_all(directory / "restored");
    return repair::restore_moment({.files = files::posix_file_system(), .prepare_ahead = false},
                                  {.archive = options.journal_dir,
                                   .cluster = cluster,
                                   .index = index,
                                   .time = time,
                                   .on_unusable = [this](const Error& why) { warnings += why.message(); },
                                   .map_bytes = 64U << 20,
                                   .branch = std::string(branch)},
                                  directory / "restored");
  }
  repair::ArchiveReport check() const {
    return repair::check_archive(files::posix_file_system(), options.journal_dir, cluster).value();
  }
  std::vector<journal::Chain> chains() const {
    return journal::list_chains(files::posix_file_system(), options.journal_dir, cluster).value();
  }

  TempDir directory;
  Options options;
  std::unique_ptr<journal::Journal> journal;
  RandomWork work;
  mutable std::string warnings;  ///< of the last restore
};

}  // namespace flotilla::test

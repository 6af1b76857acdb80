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
    options.journal_dir = directory / "archive";
    options.log_sink = [](LogLevel, std::string_view) {};
    start(NodeId{7});
  }
  void start(NodeId member) {
    journal = std::make_unique<journal::Journal>(files::posix_file_system(), options, member, applied());
    work.store->record_effects(journal->backlog());
  }
  Index applied() const { return work.store->applied_index(); }
  void write() const {
    REQUIRE(journal->write(cluster, journal->backlog().seal()));
    if (const auto path = journal->begin_backup()) journal->backup_ended(work.store->backup(*path, cluster, 0));
    REQUIRE(journal->write(cluster, 0));
  }
  Result<repair::RestoredMoment> restore(Index index) const {
    std::filesystem::remove_all(directory / "restored");
    return repair::restore_moment(
        {.files = files::posix_file_system(), .prepare_ahead = false},
        {.archive = options.journal_dir, .cluster = cluster, .index = index, .map_bytes = 64U << 20},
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
};

}  // namespace flotilla::test

#include "journal_judge.hpp"

#include "flotilla/model.hpp"
#include "journal/journal.hpp"
#include "judge.hpp"
#include "repair/archive_check.hpp"
#include "repair/archive_restore.hpp"

namespace crash {

std::string judge_journal(const CrashMember& member, const Truth& truth, const std::filesystem::path& archive,
                          const std::filesystem::path& scratch, std::uint64_t seed) {
  flotilla::files::FileSystem& files = flotilla::files::posix_file_system();
  const flotilla::ClusterId cluster = member.started().identity().cluster_id;
  flotilla::journal::Journal& journal = *member.started().journal();
  if (const auto written = journal.write(cluster, journal.backlog().seal()); !written) return written.error().message();
  if (journal.report().gaps > 0) return journal.report().last_gap;
  const auto report = flotilla::repair::check_archive(files, archive, cluster);
  if (!report) return report.error().message();
  if (!report->problems.empty()) return report->problems.front();
  if (report->newest.value != member.applied()) return "the journal does not end with the database";
  if (report->spans.empty()) return {};  // the first backup was not finished
  const flotilla::Index first = report->spans.front().first.last;
  const flotilla::Index wanted = first + seed % (report->newest - first + 1);
  const auto restored = flotilla::repair::restore_moment(
      {.files = files, .prepare_ahead = false},
      {.archive = archive, .cluster = cluster, .index = wanted, .map_bytes = 64U << 20}, scratch);
  if (!restored) return restored.error().message();
  if (std::string wrong = check_contents(scratch, truth, wanted.value); !wrong.empty()) return wrong;
  const auto store = flotilla::state::Store::open({.directory = scratch / "state", .map_size = 64U << 20}, commands());
  const auto verified =
      store ? flotilla::model::verify((*store)->read().value(), commands()) : flotilla::fail(store.error());
  return verified ? "" : verified.error().message();
}

}  // namespace crash

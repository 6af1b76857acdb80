#include "datadir/program_check.hpp"

#include <limits>
#include <utility>

namespace flotilla::datadir {
namespace {

Result<void> with_advice_to_close(const Opened& started, Result<void> fits) {
  if (fits || fits.error() != Errc::version_unsupported || started.log->last_index() <= started.store->applied().index)
    return fits;
  return fail(
      Errc::version_unsupported,
      fits.error().message() +
          ". This member was not closed, and the last entries of its log may change that schema. If it has just "
          "migrated, start it once with the program that did so, and close it",
      fits.error());
}

/// The identity remembers only the newest runs, and a supervisor may repeat a refused start very often. So only the first of
/// these starts may run long enough to be counted.
bool was_last_run_recorded(const Opened& started) {
  const auto nodes = started.store->machine().nodes();
  const auto own = nodes->runs.find(started.identity.node_id);
  return own != nodes->runs.end() && own->second.incarnation == started.identity.incarnation;
}

}  // namespace

Result<void> check_program(const Opened& started, const Options& options, std::uint64_t deferred_rows_min) {
  const NodeId self = started.identity.node_id;
  if (!started.store->applied().configuration.has_other_voters(self) || !was_last_run_recorded(started))
    deferred_rows_min = std::numeric_limits<std::uint64_t>::max();
  return with_advice_to_close(started, started.program->check(self, options.accept_changed_schema, deferred_rows_min));
}

Result<void> finish_program_check(const Opened& started) {
  state::PassProgress& pass = started.program->pass();
  if (!pass.is_pending) return {};
  auto fits = started.program->verify_rows();
  pass.is_pending = false;
  return with_advice_to_close(started, std::move(fits));
}

Result<void> check_replayed(const Opened& started) {
  return with_advice_to_close(started, started.program->check_replayed());
}

}  // namespace flotilla::datadir

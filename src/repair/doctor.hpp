// Examines a data directory: what it contains, whether it is damaged, and what a start of its member would do.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "datadir/identity.hpp"
#include "datadir/interruption.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"
#include "log/log.hpp"
#include "log/recovery.hpp"
#include "raft/configuration.hpp"
#include "repair/indexes.hpp"
#include "state/copies/content.hpp"

namespace flotilla::repair {

struct Examination {
  /// Damage, or another reason why this member must not start.
  struct Problem {
    std::string_view part;  ///< such as "directory", "identity", "log", "database" or "library"
    Error error;
    bool refused = true;  ///< false if a start would not notice it; see ExamineOptions::verify_bytes_max
  };
  struct TornTail {
    std::string segment;  ///< name of the file
    std::uint64_t offset = 0;
  };

  std::filesystem::path directory;
  /// Process `holder` has the directory open. The rest then describes the running member at one moment, and neither the
  /// log nor the content is verified.
  bool live = false;
  pid_t holder = 0;
  /// data/LOCK was held during the examination, so that no member could start. If the directory is neither live nor
  /// locked, the file does not exist, and a member could have started.
  bool locked = false;

  std::optional<datadir::Identity> identity;
  std::vector<log::SegmentStart> segments;
  std::optional<log::Log::Recovered> log;  ///< set if the log is undamaged up to its last durable block
  /// Such a log, if it begins after the end of the database. A salvage cannot use it, but a replay with a backup can.
  std::optional<log::Log::Recovered> log_after_gap;
  /// The term and the index of the last entry that a damaged log still has, even if a salvage cannot reach it.
  std::pair<Term, Index> damaged_log_end;
  std::optional<TornTail> torn_tail;
  bool lacks_synced = false;    ///< log/synced is missing, and ExamineOptions::for_recovery allows that
  bool lacks_identity = false;  ///< the same for a lost or damaged file `node`; `identity` then has no ids
  bool needs_salvage = false;   ///< the same for a damaged log; `log` and `last` describe what can be saved
  bool repairs_itself = false;  ///< a table is damaged, but the member would start and ask another voter for the data
  bool diverged = false;        ///< the member had found that its data differs from a majority's, and was not repaired
  std::string database;         ///< "state.N", the target of the link data/state
  std::vector<std::string> leftovers;  ///< files of interrupted changes, which a start removes
  std::optional<state::Checkpoint> checkpoint;
  /// As of the checkpoint, except for its configuration, which is the newest one. For a live member, all is the newest.
  std::optional<state::Content> content;
  raft::Configuration checkpointed_configuration;  ///< empty without `content`
  std::vector<ExaminedIndex> indexes;              ///< as of the checkpoint; see ExamineOptions::commands
  std::string misfit;  ///< why the program of ExamineOptions::commands cannot use this database; empty if it can

  /// The last entry of this member. It may be uncommitted.
  struct Last {
    Term term;
    Index index;
    std::uint64_t time = 0;  ///< highest log time, in microseconds since the epoch
  };
  std::optional<Last> last;
  /// Checksums of the entries that are known to be committed, from the first one in the log. Only for a recovery.
  std::vector<std::uint32_t> committed_crcs;
  raft::Configuration configuration;  ///< the newest one that this member has
  std::map<NodeId, state::Run> runs;  ///< the newest run of each member that this one knows

  std::optional<datadir::Interruption> interruption;  ///< only for a member that does not run
  std::optional<state::UnfinishedCommand> running;    ///< only for a live member

  std::vector<std::string> start;  ///< steps of a start, in order; empty for a live member
  std::vector<Problem> problems;

  /// Returns the index and the term of the checkpoint, which are 0 without one.
  state::Applied checkpointed() const {
    if (!checkpoint) return {};
    return {.index = checkpoint->index, .term = checkpoint->term};
  }
  /// Whether a table does not match its checksum. With ExamineOptions::for_recovery, this is not among the problems.
  bool has_damaged_tables() const { return content && !content->damaged_tables.empty(); }
  /// Whether the data records a start of this member that its file `node` lacks.
  bool has_old_identity() const {
    const auto run = identity ? runs.find(identity->node_id) : runs.end();
    return run != runs.end() && run->second.incarnation > identity->incarnation;
  }
  /// Whether a recovery from this directory has to accept damage.
  bool is_damaged() const { return needs_salvage || has_damaged_tables() || diverged; }
  bool sound() const { return problems.empty(); }
  /// Whether the member would also keep running after its start.
  bool is_fit() const { return sound() && (live || !has_old_identity()); }
  /// Whether a command has ended several runs. The files are sound then, so this is not among the problems.
  bool has_fatal_entry() const { return interruption && interruption->is_repeated(); }
  /// Whether an index differs from its rows. A start rarely notices that, so it is not among the problems.
  bool has_wrong_index() const {
    return std::ranges::any_of(indexes, [](const ExaminedIndex& index) { return !index.problem.empty(); });
  }
  /// Whether `flotilla doctor` has found nothing.
  bool is_flawless() const { return is_fit() && !has_fatal_entry() && !has_wrong_index() && misfit.empty(); }
  /// Whether a start would fail.
  bool refused() const {
    return std::any_of(problems.begin(), problems.end(), [](const Problem& problem) { return problem.refused; });
  }
};

struct ExamineOptions {
  bool content = true;  ///< read and verify the whole database
  /// The member's Options::verify_bytes_max. A start does not verify a larger database file.
  std::uint64_t verify_bytes_max = Options().verify_bytes_max;
  /// A start requires a complete log and correct checksums. A recovery does not, because it saves whatever is left.
  bool for_recovery = false;
  /// If set, indexes are compared with their rows, and the stored schema with the tables that these declare.
  const Commands* commands = nullptr;
};

/// Examines `data_dir` without changing it. Blocks for as long as it takes to read the log and, with `content`, the
/// database. During this time it holds a shared lock on data/LOCK, so no member can start there, but several
/// examinations can run at the same time.
[[nodiscard]] Examination examine(const std::filesystem::path& data_dir, const ExamineOptions& options);

}  // namespace flotilla::repair

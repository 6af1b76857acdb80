// Opens a data directory, so that a member can run on it: locks it, reads the identity, recovers the log and the
// database, and applies the committed entries.
#pragma once

#include <filesystem>
#include <functional>

#include "datadir/data_dir.hpp"
#include "datadir/identity.hpp"
#include "engine/buffer/limits.hpp"
#include "files/file.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// What a start needs besides the options. The simulator passes virtual files and turns off the helper thread of the
/// log.
struct Surroundings {
  files::FileSystem& files;
  std::uint64_t random = 0;   ///< for new ids
  std::uint64_t session = 1;  ///< number of this start's session: random, not 0
  bool prepare_ahead = true;  ///< see log::LogOptions
  /// Where the state::CommandTrace is, if there is one. Its file is mapped, so this cannot be a simulated disk.
  files::FileSystem* trace_files = nullptr;
  std::uint64_t boot = 0;                        ///< see state::CommandTrace::Origin
  files::FileSystem* archive = nullptr;          ///< see journal::Journal::Start
  std::uint64_t wall_clock = UINT64_MAX;         ///< microseconds since the epoch; only a member that will run needs it
  std::uint64_t deferred_rows_min = UINT64_MAX;  ///< see check_program()
  state::buffer::Automatic buffer = {};
  std::function<void(unsigned percent)> conversion_progress = {};

  files::FileSystem& archive_files() const { return archive != nullptr ? *archive : files; }
};

/// Opens Options::data_dir and begins a new run of its member. If the directory holds no member yet, it creates one.
/// With `bootstrap` or without `listen`, the new member bootstraps a cluster of its own. With `join` or `cluster`, it
/// belongs to no cluster yet, unless it lists only itself at port 0. `data/node` is written last. If a crash interrupts
/// the first start, the next one therefore starts from the beginning.
Result<DataDir> start(const Surroundings& surroundings, const Options& options, const Commands& commands);

/// Makes the database in `data_dir` that of a member which belongs to no cluster yet. At its first start, it joins a cluster
/// with the same `origin`, or forms one. The origin is a hash of the data, and the first half of these clusters' ids.
/// Requires: no member can start in the directory.
Result<void> make_unformed(const Surroundings& surroundings, const std::filesystem::path& data_dir,
                           std::uint64_t origin);
/// Makes the member in `data_dir` the only voter of a new cluster, and keeps its data and log. First adds an entry with
/// the time `time` to the log. Then writes `identity` with a new cluster id and, if it has none, a new node id.
/// If `command` is not empty, a second entry runs it.
/// Requires: no member can start in the directory.
Result<void> make_only_voter(const Surroundings& surroundings, const std::filesystem::path& data_dir, Identity identity,
                             std::uint64_t time, std::string_view command = {});

}  // namespace flotilla::datadir

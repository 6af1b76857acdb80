// An abstention is a member's durable promise not to run an entry, because that has ended its process twice or because an
// operator has asked for it (docs/design.md, "Commands that crash or hang"). state/FORMAT.md#abstained describes the file.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "state/store.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::datadir {

struct Abstention {
  state::EntryId entry;
  std::uint64_t build = 0;  ///< the one that the entry has crashed or hung
};

/// Errors: damaged, or those of the file system.
Result<std::optional<Abstention>> read_abstention(files::FileSystem& files, const std::filesystem::path& data_dir);
[[nodiscard]] Result<void> write_abstention(files::FileSystem& files, const std::filesystem::path& data_dir,
                                            const Abstention& abstention);

/// Returns the entry that a starting member must not run: that of an earlier promise, or else `crashing`, which it then promises.
/// Requires: the store has redone the last run.
Result<std::optional<Abstention>> abstain_at_start(files::FileSystem& files, const Options& options,
                                                   state::Store& store, log::Log& log,
                                                   const std::optional<state::EntryId>& crashing);

}  // namespace flotilla::datadir

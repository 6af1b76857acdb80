// A file that names the running command, so that after a crash the operator can tell which command caused it. See
// FORMAT.md#running.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "raft/entry.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::state {

/// A command that has begun and has not returned.
struct UnfinishedCommand {
  EntryId entry;
  std::string label;       ///< see commands/command_label.hpp
  std::uint32_t runs = 0;  ///< how many runs of the member have ended in it

  friend bool operator==(const UnfinishedCommand&, const UnfinishedCommand&) = default;
};

/// The file is memory-mapped, so a command costs a few stores and no system call. The kernel keeps these stores however
/// the process ends. The file is never synced, and may be stale after a power loss, so it names the boot that wrote it.
/// Thread: apply.
class CommandTrace {
 public:
  /// For a stopped member, returns the command in which its last run ended. If that run ended outside of any command,
  /// it returns the command in which an earlier run ended, unless that has returned since. Returns nullopt if the file
  /// is missing or malformed.
  static std::optional<UnfinishedCommand> read_unfinished(files::FileSystem& files, const std::string& path);
  /// For a running member, returns the command that it is executing at this moment.
  static std::optional<UnfinishedCommand> read_running(files::FileSystem& files, const std::string& path);

  /// The circumstances in which the runs of a trace took place.
  struct Origin {
    std::uint64_t boot = 0;   ///< identifies a boot of the machine; 0 if that is unknown
    std::uint64_t build = 0;  ///< see build_id()
    Index inherited;          ///< the log had the entries up to here before that boot
  };
  /// All fields are 0 if the file is missing, or if only an earlier release has written it.
  static Origin read_origin(files::FileSystem& files, const std::string& path);

  /// Begins the trace of a new run, which remembers `unfinished` until that command returns. Creates the file if
  /// necessary. Requires: `files` is the real file system, because a simulated file cannot be mapped.
  static Result<std::shared_ptr<CommandTrace>> open(files::FileSystem& files, const std::string& path,
                                                    const std::optional<UnfinishedCommand>& unfinished,
                                                    const Origin& origin);
  ~CommandTrace();
  CommandTrace(const CommandTrace&) = delete;
  CommandTrace& operator=(const CommandTrace&) = delete;

  void begin(const raft::Entry& entry, std::string_view name) noexcept {
    slots_.running.set(id_of(entry), name, entry.revision);
  }
  void end() noexcept {
    Slot& earlier = slots_.earlier;
    const std::uint64_t index = slots_.running.index.load(std::memory_order_relaxed);
    if (earlier.index.load(std::memory_order_relaxed) == index) earlier.index.store(0, std::memory_order_relaxed);
    slots_.running.index.store(0, std::memory_order_release);
  }
  /// Ends a prefetch hint. Unlike end(), it does not clear the record of an earlier crash, because the command itself
  /// has yet to run.
  void end_hint() noexcept { slots_.running.index.store(0, std::memory_order_release); }

 private:
  struct Slot {
    std::atomic<std::uint64_t> index;  ///< 0 if the slot is empty
    std::uint32_t crc;
    std::uint16_t revision;
    std::uint16_t name_bytes;
    std::array<char, 128> name;

    void set(const EntryId& id, std::string_view command, std::uint16_t command_revision) noexcept {
      crc = id.crc;
      revision = command_revision;
      name_bytes = static_cast<std::uint16_t>(command.copy(name.data(), name.size()));
      index.store(id.index.value, std::memory_order_release);
    }
  };
  struct Slots {
    std::array<char, 8> magic;
    std::uint32_t version;
    std::uint32_t earlier_runs;
    Slot running;
    Slot earlier;  ///< the command in which an earlier run ended
  };
  explicit CommandTrace(Slots& slots) : slots_(slots) {}

  Slots& slots_;
};

}  // namespace flotilla::state

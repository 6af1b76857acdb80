// A queue of volumes in the data directory, where the journal waits for the archive. FORMAT.md#the-spool
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/options.hpp"
#include "journal/volume.hpp"

namespace flotilla::journal {

inline constexpr std::string_view spool_name = "journal_spool";

/// What goes to the archive in one step.
struct Parcel {
  enum class Kind : std::uint8_t {
    own,
    fetched,  ///< from another member, for a gap
    mark,     ///< has no records. Earlier parcels may be wrong after `volume.agreed`
    kept,     ///< the archive has it, but consumers have yet to read it
  };
  Kind kind = Kind::own;
  Volume volume = {};
  Index log_end = {};                  ///< at the start of the run that made it. Entries up to there may be repetitions
  std::uint64_t number = 0;            ///< in the backlog; 0 unless it comes from that of this run
  std::string_view break_before = {};  ///< why it may not continue the previous volume
  Index trusted = no_end;              ///< up to here, it has the history of the member's database
  std::uint64_t sequence = 0;          ///< its place in the spool
};

/// Thread: any. Only the functions that return a Result wait for the disk.
class Spool {
 public:
  Spool(files::FileSystem& files, const Options& options);

  /// Finds what earlier runs have left. The database is at `applied`.
  [[nodiscard]] Result<void> load(const DigestAt& applied);
  /// Makes the parcel durable. Beyond the limit, the oldest volumes are lost.
  [[nodiscard]] Result<void> add(Parcel parcel);
  /// The database has turned out to be wrong after this entry, or was replaced.
  void distrust_after(Index last_right);

  /// Returns the oldest parcel for the archive whose sequence is above `after`. It skips damaged ones.
  Result<std::optional<Parcel>> next(std::uint64_t after = 0);
  /// Removes a parcel, unless consumers need it, which have read the entries up to `consumed`.
  [[nodiscard]] Result<void> archived(std::uint64_t sequence, Index consumed);
  /// Removes kept parcels.
  [[nodiscard]] Result<void> release(Index consumed);

  Result<std::optional<Found>> read(Index position) const;
  std::vector<Span> spans() const;

  struct State {
    std::uint64_t bytes = 0;  ///< that wait for the archive
    bool has_room = true;     ///< for fetched volumes
    Index lost_through;
    Index marked = no_end;  ///< the archive has yet to learn that its records may be wrong after this entry
  };
  State state() const;

 private:
  struct File {
    Parcel parcel;  ///< without records
    std::uint64_t bytes = 0;
  };
  struct Queue {
    std::map<std::uint64_t, File> files;
    std::uint64_t bytes = 0;
    std::uint64_t weight = 0;
  };
  std::string path_of(const File& file) const;
  std::optional<File> parse(const std::string& name) const;
  std::optional<File> find(Index position) const;
  Result<void> judge(std::map<std::uint64_t, File>& found, DigestAt anchor) const;
  Result<void> make_room(std::uint64_t weight);
  Result<void> discard(Queue& queue, std::uint64_t sequence, std::string_view why = {});
  std::uint64_t weight_of(const File& file) const;
  void insert(const File& file);
  void erase(Queue& queue, std::uint64_t sequence);

  files::FileSystem& files_;
  const std::string folder_;
  const std::uint64_t bytes_max_;
  const std::uint64_t reserve_bytes_;
  std::mutex change_mutex_;  ///< is held while the files change
  bool has_folder_ = false;
  std::uint64_t sequence_ = 0;
  std::string_view last_loss_;  ///< why volumes are missing before the next one
  mutable std::mutex mutex_;
  // Changed under both:
  Queue waiting_;
  Queue kept_;
  std::map<std::uint64_t, Index> marks_;  ///< those of this run that wait
  std::uint64_t room_bytes_;
  Index lost_through_;
};

/// The file in which a member notes where it has its archive.
std::string archive_note_path(const std::filesystem::path& data_dir);

}  // namespace flotilla::journal

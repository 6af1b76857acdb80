// Reads records from a file and writes them through a client.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "catalog.hpp"
#include "flotilla/client.hpp"
#include "flotilla/error.hpp"

namespace catalog {

/// One record of the input.
struct Record {
  std::string key;
  std::string_view text;
};

/// A parsed input file. Of malformed records, it has only the reasons.
struct Input {
  std::shared_ptr<const std::string> text;  ///< the records refer to it, also after this object was moved
  Identity identity = Identity::archive;
  std::vector<Record> records;
  std::vector<std::string> malformed;  ///< "line N: why"
};
/// Reads a dpkg status file or a Packages index. It is a status file if any record has a Status field.
flotilla::Result<Input> read_input(const std::string& path);

/// Writes records with many calls in progress at the same time. If a member is killed, the client repeats the calls that
/// have no answer yet, and each of them still takes effect once. Any thread may call the functions without `load`.
class Loader {
 public:
  using Clock = std::chrono::steady_clock;

  Loader(flotilla::Client& client, Identity identity) : client_(client), identity_(identity) {}

  /// Returns when all these records are written, or with the first error.
  flotilla::Result<void> load(std::span<const Record> records);

  std::size_t acknowledged() const;
  std::size_t in_progress() const;
  /// Returns the longest time that load() has waited for the next acknowledgement.
  Clock::duration longest_pause() const;
  /// Returns how often each record was written. While load() runs, there may be more writes than these.
  Revisions written() const;

 private:
  void send(const Record& record);
  void ended(const std::string& key, const flotilla::Result<std::string>& result);
  void wait_until_below(std::size_t calls);

  flotilla::Client& client_;
  const Identity identity_;

  mutable std::mutex mutex_;  // guards the members below
  std::condition_variable changed_;
  Revisions written_;
  std::size_t acknowledged_ = 0;
  std::size_t in_progress_ = 0;
  Clock::time_point last_acknowledgement_;
  Clock::duration longest_pause_{};
  std::optional<flotilla::Error> failure_;
};

/// Returns the first difference between the writes that were acknowledged and those that took effect, if there is one.
std::optional<std::string> compare(const Revisions& acknowledged, const Revisions& found);

}  // namespace catalog

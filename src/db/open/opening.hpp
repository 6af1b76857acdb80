// Answers health probes and checks for cancellation while DB::open() runs. See Options::answer_probes_while_opening and
// Options::cancel_open.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "files/file.hpp"
#include "flotilla/options.hpp"
#include "flotilla/stream.hpp"
#include "net/tls/secrets.hpp"

namespace flotilla::db {

/// How many percent of a conversion are done. It is 100 while there is none. Thread: any.
using ConversionProgress = std::shared_ptr<std::atomic<unsigned>>;

/// Answers `GET /healthz` with 200, and all other HTTP requests with 503, until the result is destroyed. `port` must
/// outlive the result.
[[nodiscard]] std::shared_ptr<void> answer_probes(StreamMux& port, const ConversionProgress& progress = nullptr);

/// Listens at Options::listen, and answers probes there, until the result is destroyed. Members and clients get the
/// error of a closed port. Returns nullptr if it cannot listen; the member reports that when it tries.
[[nodiscard]] std::shared_ptr<void> listen_for_probes(const Options& options, std::shared_ptr<net::SecretFile> secrets,
                                                      const ConversionProgress& progress);

/// Polls Options::cancel_open until DB::open() returns. Thread: any.
class Cancellation {
 public:
  explicit Cancellation(CancelCheck check) : check_(std::move(check)) {}
  /// Once this has returned true, it does so until end().
  bool is_requested();
  bool has_happened() const { return happened_; }
  void end() { ended_ = true; }
  static Error error();

 private:
  const CancelCheck check_;
  std::atomic<bool> happened_ = false;
  std::atomic<bool> ended_ = false;
};

/// Wraps `inner`, so that reading a large read-only file fails once cancellation is requested. That interrupts the
/// verification of a database.
std::unique_ptr<files::FileSystem> with_cancellation(std::unique_ptr<files::FileSystem> inner,
                                                     std::shared_ptr<Cancellation> cancellation);

}  // namespace flotilla::db

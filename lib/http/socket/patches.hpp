// Sends a large live result as its difference from the one before. docs/http.md#large-messages describes the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/stream_limits.hpp"

namespace flotilla::http {

/// One step of a patch. It appends `text`, and then the bytes of the old text from `begin` up to `end`.
struct PatchStep {
  std::string_view text;
  std::size_t begin = 0;
  std::size_t end = 0;
};

/// Returns the steps that make `wanted` from `old`, in time that is linear in their sizes. Their texts are views of
/// `wanted`, and split none of its UTF-8 characters.
std::vector<PatchStep> difference(std::string_view old, std::string_view wanted);

/// Remembers the last large result of each live query of a socket. All sockets together keep at most `all_bytes_max`
/// for this, and send whole results beyond it, so that patches cost no client its connection.
/// Thread: that of the connection.
class SentResults {
 public:
  SentResults(const Stream& client, std::size_t all_bytes_max) : memory_(client), all_bytes_max_(all_bytes_max) {}
  SentResults(const SentResults&) = delete;
  SentResults& operator=(const SentResults&) = delete;
  ~SentResults() { clear(); }

  /// Returns what to send for the next message of a query, which is either that message or a patch.
  std::string shorten(std::uint64_t id, std::string message);
  void forget(std::uint64_t id);
  void clear();

 private:
  void remember(std::uint64_t id, std::string_view text);

  detail::HeldMemory memory_;
  const std::size_t all_bytes_max_;
  std::map<std::uint64_t, std::string> texts_;
  std::size_t bytes_ = 0;  ///< the size of texts_
};

}  // namespace flotilla::http

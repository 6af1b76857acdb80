// Sends a large live result as its difference from the one before. docs/http.md#large-messages describes the format.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/stream_limits.hpp"
#include "flotilla/types.hpp"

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

/// The part of a result's message between its id and its index, which is the same for all subscribers. Thread: any.
class ResultText {
 public:
  ResultText(Bytes source, std::string text) : source_(std::move(source)), text_(std::move(text)) {}
  ResultText(const ResultText&) = delete;
  ResultText& operator=(const ResultText&) = delete;
  ~ResultText();

  /// What the query has returned.
  const Bytes& source() const { return source_; }
  const std::string& text() const { return text_; }
  std::size_t bytes() const { return source_.size() + text_.size(); }
  /// Returns the difference(), and remembers it for other sockets that have sent the same `old` text.
  std::shared_ptr<const std::vector<PatchStep>> steps_from(const std::shared_ptr<const ResultText>& old) const;

 private:
  friend class SentResults;

  const Bytes source_;
  const std::string text_;
  mutable std::atomic<bool> is_remembered_ = false;  ///< so it counts for the limit of SentResults until it ends
  mutable std::mutex mutex_;
  mutable std::weak_ptr<const ResultText> compared_;
  mutable std::shared_ptr<const std::vector<PatchStep>> steps_;
};

/// Returns the whole message.
std::string result_message(std::uint64_t id, const ResultText& result, Index index);

/// Remembers the last large result of each live query of a socket. All sockets together keep at most `all_bytes_max`
/// for this, where a shared result counts once, and send whole results beyond it, so that patches cost no client its connection.
/// Thread: that of the connection.
class SentResults {
 public:
  SentResults(const Stream& client, std::size_t all_bytes_max) : memory_(client), all_bytes_max_(all_bytes_max) {}
  SentResults(const SentResults&) = delete;
  SentResults& operator=(const SentResults&) = delete;
  ~SentResults() { clear(); }

  /// Returns what to send for the next result of a query, which is either its message or a patch.
  std::string shorten(std::uint64_t id, const std::shared_ptr<const ResultText>& result, Index index);
  void forget(std::uint64_t id);
  void clear();

 private:
  struct Sent {
    std::shared_ptr<const ResultText> result;
    std::size_t charged_bytes = 0;  ///< 0 if another socket has remembered it first
  };

  void remember(std::uint64_t id, const std::shared_ptr<const ResultText>& result);

  detail::HeldMemory memory_;
  const std::size_t all_bytes_max_;
  std::map<std::uint64_t, Sent> texts_;
  std::size_t bytes_ = 0;  ///< charged for texts_
};

}  // namespace flotilla::http

// Reads the blocks of an open log again, to find damage before the next start does.
#pragma once

#include <cstddef>
#include <cstdint>

#include "log/format.hpp"
#include "log/read_buffer.hpp"
#include "log/segments.hpp"

namespace flotilla::log {

/// One pass, in steps between which the log may grow and be trimmed. Thread: that of the log.
class LogCheck {
 public:
  /// It ends with the block `last`.
  LogCheck(Segments& segments, const LogOptions& options, std::uint64_t stream, std::uint64_t last)
      : segments_(segments), options_(options), stream_(stream), last_(last) {}

  /// Reads whole blocks, until they have `bytes` or their segment ends. Returns their size.
  Result<std::uint64_t> step(std::size_t bytes);
  bool is_complete() const { return previous_.number >= last_; }
  /// The one that an error of step() is about.
  std::uint64_t last_opened() const { return opened_; }

 private:
  Result<std::uint64_t> last_of_segment();
  Result<BlockHeader> header_at(ReadBuffer& buffer, std::uint64_t offset) const;
  Result<BlockHeader> next_block(ReadBuffer& buffer) const;

  Segments& segments_;
  const LogOptions& options_;
  const std::uint64_t stream_;
  const std::uint64_t last_;
  std::uint64_t segment_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t opened_ = 0;
  BlockHeader previous_;  ///< its number is 0 before the oldest block
};

}  // namespace flotilla::log

// What a command such as BLPOP or XREAD waits for. Commands never wait in the log: the client's member runs them when
// there is something, and again when another client was faster.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/table/call.hpp"
#include "redis/types/stream_id.hpp"

namespace flotilla::redis {

class Wait {
 public:
  /// Requires: waits(command, words), and the words outlive this. `space` decides what "$" means. Throws a Refusal.
  Wait(const Command& command, std::span<const std::string_view> words, Space& space);

  /// The keys from which the command gets something.
  std::span<const std::string_view> keys() const { return keys_; }
  /// 0: the command waits for ever.
  std::int64_t timeout_ms() const { return timeout_ms_; }
  /// Clients with the same rivalry compete for the same elements of a key. It is empty if the command takes nothing.
  const std::string& rivalry() const { return rivalry_; }
  /// The first attempt may have removed a stream that had expired. "$" then stands for the beginning of the next one.
  void forget_removed_streams(Space& space);
  /// Whether no rival has waited longer for the key at this position.
  using IsFirst = std::function<bool(std::size_t key)>;
  /// Returns the command for the first key that has something for it, or no words. Refuses if no key ever will.
  std::vector<std::string> attempt(Space& space, const IsFirst& is_first) const;

 private:
  void of_streams(bool in_group, Space& space);
  bool is_ready(Space& space, std::size_t position) const;

  std::span<const std::string_view> words_, keys_;
  /// What stands before and after the key in an attempt.
  std::vector<std::string> before_, after_;
  Type type_ = Type::stream;
  std::int64_t timeout_ms_ = 0;
  std::string rivalry_;
  std::optional<std::string_view> group_;
  std::vector<StreamId> starts_;  ///< XREAD wants the entries after these
};

}  // namespace flotilla::redis

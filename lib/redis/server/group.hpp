// Commands of one client that run together.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "redis/table/call.hpp"
#include "redis/table/entry.hpp"

namespace flotilla::redis {

/// Keeps its memory for the next commands. The words are views.
class Group {
 public:
  /// Whether the command can run together with those before it.
  bool takes(const Command& command) const {
    if (empty()) return true;
    if (writes_ == 0) return command.kind < Command::writes;
    if (command.kind >= Command::writes && (command.runs_alone || runs_alone())) return false;
    return command.kind != Command::reads && (entry_ == common_entry || is_common(command) || entry_ == command.entry);
  }
  void add(const Command& command, const Words& words) {
    words_.insert(words_.end(), words.begin(), words.end());
    for (const std::string_view word : words) bytes_ += word.size();
    commands_.push_back({&command, words_.size()});
    if (command.kind == Command::writes) writes_ = size();
    if (!is_common(command)) entry_ = command.entry;
    reads_ = reads_ || command.kind != Command::answers;
  }
  void clear() {
    constexpr std::size_t words_kept = 1024;
    words_.clear();
    if (words_.capacity() > words_kept) words_.shrink_to_fit();
    commands_.clear();
    bytes_ = 0;
    writes_ = 0;
    reads_ = false;
    entry_ = common_entry;
  }
  /// The command of the database that can run the writes.
  std::string_view entry() const { return entry_; }
  /// The commands up to the last write. They belong into a log entry, and those after them read the database.
  std::size_t writes() const { return writes_; }
  /// Whether the group has a single write, which needs a log entry of its own. Requires: the group is not empty.
  bool runs_alone() const { return command(0).runs_alone; }
  /// Whether any command needs data.
  bool reads() const { return reads_; }
  bool empty() const { return commands_.empty(); }
  std::size_t size() const { return commands_.size(); }
  std::size_t bytes() const { return bytes_; }
  const Command& command(std::size_t position) const { return *commands_[position].command; }
  /// The name of the command and its arguments.
  std::span<const std::string_view> words(std::size_t position) const {
    const std::size_t begin = position == 0 ? 0 : commands_[position - 1].end;
    return std::span(words_).subspan(begin, commands_[position].end - begin);
  }

 private:
  static bool is_common(const Command& command) { return command.entry == common_entry; }
  struct One {
    const Command* command;
    std::size_t end;  ///< of its words
  };
  Words words_;
  std::vector<One> commands_;
  std::size_t bytes_ = 0;
  std::size_t writes_ = 0;
  bool reads_ = false;
  std::string_view entry_ = common_entry;
};

}  // namespace flotilla::redis

// What the clients of one thread ask the cluster for at the same time. However many they are, their writes are one log
// entry (but see Command::runs_alone), and their reads wait for one barrier.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/asio.hpp"
#include "redis/server/group.hpp"
#include "redis/table/entry.hpp"

namespace flotilla::redis {

/// Thread: the one that serves these clients. Completions run there, too, unless that thread ends before.
class SharedCalls {
 public:
  using Replied = std::function<void(Result<Bytes>)>;
  using Reached = std::function<void(const Result<void>&)>;

  SharedCalls(DB& db, boost::asio::any_io_executor thread) : db_(db), thread_(std::move(thread)) {}

  /// Passes on the replies to the writes of a group, as Writer::take() returns them. After an error, none of them has taken
  /// effect, unless it says that this is unknown. The reason may be the command of another client.
  void write(unsigned database, std::string caller, const Group& group, Replied replied);
  /// See DB::barrier().
  void barrier(Reached reached);

 private:
  struct Write {
    std::size_t commands;
    Replied replied;
  };
  /// Writes can share an entry if they agree in this.
  struct Kind {
    unsigned database;
    std::string_view command;  ///< of our database
    std::string caller;
    auto operator<=>(const Kind&) const = default;
  };
  /// They belong to a task of the thread, and are destroyed with it.
  struct Writes {
    Kind kind;
    Entry entry;
    std::vector<Write> all;
  };
  struct Barrier {
    std::vector<Reached> all;
    bool sent = false;
  };
  void send(const std::shared_ptr<Writes>& writes);
  void send(const std::shared_ptr<Barrier>& barrier);
  static void reply(DB& db, Writes& writes, Result<Bytes> replies);

  DB& db_;
  const boost::asio::any_io_executor thread_;
  /// Those that others may join.
  std::map<Kind, std::weak_ptr<Writes>> writes_;
  std::weak_ptr<Barrier> barrier_;
};

}  // namespace flotilla::redis

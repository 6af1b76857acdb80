// Decides when the commands of a client are sent, and gives them their turns (docs/design.md, "Sessions of clients").
//
// Commands are sent in their order, without waiting for answers. The cluster refuses one whose predecessor has not run. After such a
// refusal, the pipeline waits for all answers that are due, and then begins again with the first command that has none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "state/values/client_call.hpp"

namespace flotilla::client {

/// Times are log times. Thread: any, but one at a time.
class Pipeline {
 public:
  struct Next {
    std::uint64_t id = 0;
    state::ClientTurn turn;
  };

  /// The command may be repeated for `lifetime`. Requires: the id is above all earlier ones.
  void add(std::uint64_t id, std::uint64_t lifetime);
  /// Returns the command to send now, if there is one.
  std::optional<Next> take(std::uint64_t now);
  /// The command has its answer, or its caller has stopped waiting. Unknown ids are ignored, also by the next two functions.
  void remove(std::uint64_t id);
  /// The command was refused, and is to be sent again.
  void repeat(std::uint64_t id);
  /// The same, but in a new session, which should not expire before `expires`. Requires: no copy of the command can take effect twice
  /// for that.
  void move_to_new_session(std::uint64_t id, std::uint64_t expires);
  /// Nothing that was sent will be answered, because the connection is lost.
  void restart();

 private:
  struct Session {
    state::ClientSessionId id;
    std::uint64_t last_number = 0;
  };
  struct Command {
    std::uint64_t lifetime = 0;
    std::shared_ptr<const Session> session = {};  ///< nullptr until it is sent
    std::uint64_t number = 0;
    bool is_in_flight = false;
  };

  bool give_number(Command& command, const Command& first, std::uint64_t now);

  std::map<std::uint64_t, Command> commands_;
  std::shared_ptr<Session> session_;  ///< of the next new command
  std::uint64_t expires_min_ = 0;
  std::uint64_t next_id_ = 0;  ///< all lower ones have been sent
  std::size_t in_flight_ = 0;
  bool is_stalled_ = false;
};

}  // namespace flotilla::client

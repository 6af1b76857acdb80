// What happens to a member, such as a new leader or a full disk; see Options::on_event.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//
//   options.on_event = [](const flotilla::MemberEvent& event) {
//     std::clog << to_string(event.kind) << ": " << event.text << "\n";
//   };
//   auto db = flotilla::DB::open(options, {}).value();
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "flotilla/types.hpp"

namespace flotilla {

struct MemberEvent {
  enum class Kind : std::uint8_t {
    leader,              ///< `member` leads in `term`. If `member` is 0, this member no longer knows a leader.
    members,             ///< The members of the cluster, their roles or their addresses have changed.
    snapshot_sent,       ///< `member` has received a copy of the database from this one. It ends at `index`.
    snapshot_installed,  ///< This member has replaced its database with a copy that ends at `index`.
    refusing,            ///< This member refuses new commands. Status::refusing has the reason.
    accepting,           ///< It accepts them again.
    diverged,            ///< Members have different data. Status::diverged says which ones.
    fault,               ///< This member has stopped itself. Status::fault has the reason.
  };
  Kind kind = Kind::leader;
  std::string text;  ///< a description for people
  // These fields are 0, unless the comment on the kind mentions them.
  NodeId member;
  Term term;
  Index index;
};

/// The name of the enumerator, such as "snapshot_sent".
std::string_view to_string(MemberEvent::Kind kind) noexcept;

/// Receives the events of a member, one call at a time and in order. It shares a thread with the handlers of the change
/// feed (feed.hpp), so a slow event handler delays the feed. It never delays commands or reads.
///
/// It may use the database, and wait for the results of commands. It must not close the database. The first events may
/// come before DB::open() has returned, and the last ones during DB::close(). If it throws, the exception is logged. If
/// it falls 1,000 events behind, further events are dropped, but their text is still logged.
using EventHandler = std::function<void(const MemberEvent&)>;

}  // namespace flotilla

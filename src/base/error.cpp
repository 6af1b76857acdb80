#include "flotilla/error.hpp"

#include <ostream>

#include "base/advice.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/event.hpp"
#include "flotilla/metrics.hpp"
#include "flotilla/selection.hpp"
#include "flotilla/status.hpp"

namespace flotilla {
namespace {

class Category final : public std::error_category {
 public:
  const char* name() const noexcept override { return "flotilla"; }
  std::string message(int code) const override {
    switch (static_cast<Errc>(code)) {
      case Errc::not_leader: return "this member does not lead. Nothing was changed. Ask the leader";
      case Errc::no_leader:
        return "no leader was found before the deadline. Nothing was sent. Check that a majority of the voters is "
               "running and reachable";
      case Errc::overloaded:
        return "too many calls are waiting for their result. This one was not sent. Try again later";
      case Errc::timeout:
        return "the deadline passed before the call was accepted. It took no effect. Try again, or allow more time";
      case Errc::proposal_dropped: return "the call was dropped before it was committed. It took no effect";
      case Errc::unknown_command:
        return "no command of this name is registered. Nothing was sent. Add it to the Commands of every member";
      case Errc::entry_too_large:
        return "the command is larger than Options::entry_bytes_max. Nothing was sent. Split it into several commands";
      case Errc::shutting_down: return "the database is closed, or is being closed. The call took no effect";
      case Errc::would_deadlock:
        return "this call would wait for the thread that it is made on, so it was refused. Use the form with a "
               "completion, or another thread";
      case Errc::invalid_argument: return "an argument is not allowed. Nothing was changed";
      case Errc::command_failed: return "the command failed. Its writes were rolled back on every member";
      case Errc::outcome_unknown:
        return "the command was sent, but its result did not arrive in time, so it may still take effect. "
               "Repeat the call only if you had set CallOptions::request_id";
      case Errc::in_use:
        return "the data directory is in use. Nothing was changed. Close the other DB, or end the process that has it "
               "open";
      case Errc::io_error: return "the operating system refused a file or network operation";
      case Errc::disk_full:
        return "the disk is full, or the system is short of memory or file descriptors. Nothing acknowledged is lost. "
               "Free some space, then try again";
      case Errc::damaged:
        return "the data directory is damaged. Nothing was changed. To continue, " + std::string(replace_directory);
      case Errc::address_in_use: return "another program uses this address. End it, or choose another Options::listen";
      case Errc::not_bootstrapped:
        return "the data directory is new, and no cluster is named. Set Options::cluster or Options::join";
      case Errc::wrong_cluster:
        return "the other member belongs to another cluster, or is not the expected one. Check addresses and data "
               "directories";
      case Errc::version_unsupported:
        return "a file or another member has a format that this version does not know. Use the version that wrote it";
      case Errc::map_full:
        return "the database has reached Options::map_size. Nothing acknowledged is lost. Remove data, or reopen it "
               "with a larger value";
      case Errc::too_many_readers:
        return "Options::readers_max read transactions are open. End some of them, or raise the limit";
      case Errc::stopped: return "this member stopped because of a local fault; DB::status() has the reason";
      case Errc::forked:
        return "the database was opened before a fork, so only the parent process can use it. Fork first, then open";
      case Errc::session_full:
        return "too many results are unanswered (limit: 16,384 results, or 4 MiB), so this attempt took no effect. "
               "Wait for some results, then try again";
      case Errc::too_many_tables:
        return "the database already has 1,000 tables. Nothing was changed. Put several kinds of keys into one table";
      case Errc::closed: return "the stream, service or database is closed";
      case Errc::not_found: return "it does not exist";
      case Errc::removed: return "this member was removed from its cluster";
      case Errc::already_applied:
        return "this request took effect before, but its result was too large to be remembered. Read the tables "
               "instead";
      case Errc::rolled_back:
        return "this member's directory is an older or incomplete copy of itself, or a copy of it runs elsewhere. If a "
               "majority of the voters works, move it away and start the member with an empty one";
      case Errc::diverged:
        return "the data of this member is wrong, because a command had a different effect than before, or than on "
               "the other members";
    }
    return "unknown error";
  }
};

/// The causes that the messages above state.
detail::CauseSet usual_causes(Errc code) {
  switch (code) {
    case Errc::not_leader:
    case Errc::invalid_argument: return detail::Cause::unchanged;
    case Errc::unknown_command: return detail::Cause::unregistered;
    case Errc::outcome_unknown: return detail::Cause::needs_request_id;
    case Errc::damaged: return detail::Cause::unusable_directory;
    default: return {};
  }
}

}  // namespace

// These are not inline, because every source of a program would have to compile them.
Error::Error(Errc code, std::string message) : code_(make_error_code(code)), message_(std::move(message)) {}
Error::Error(std::error_code code, std::string message) : code_(code), message_(std::move(message)) {}
Error::Error(std::error_code code, std::string message, detail::CauseSet causes)
    : code_(code), message_(std::move(message)), causes_(causes) {}
Error::Error(const Error& other) = default;
Error::Error(Error&& other) noexcept = default;
Error& Error::operator=(const Error& other) = default;
Error& Error::operator=(Error&& other) noexcept = default;
Error::~Error() = default;

Error::Error(Errc code) : Error(code, category().message(static_cast<int>(code)), usual_causes(code)) {}

Error model::Rejected::error() const {
  return {code_, what(), may_quote_data_ ? detail::CauseSet(detail::Cause::quotes_data) : detail::CauseSet()};
}

const std::error_category& category() noexcept {
  static const auto& instance = *new Category;  // never destroyed, because threads may outlive static objects
  return instance;
}

std::error_code make_error_code(Errc code) noexcept {
  return {static_cast<int>(code), category()};
}

std::ostream& operator<<(std::ostream& out, const Error& error) {
  return out << to_string(error.errc()) << ": " << error.message();
}

std::string_view to_string(Errc code) noexcept {
  switch (code) {
    case Errc::not_leader: return "not_leader";
    case Errc::no_leader: return "no_leader";
    case Errc::overloaded: return "overloaded";
    case Errc::timeout: return "timeout";
    case Errc::proposal_dropped: return "proposal_dropped";
    case Errc::unknown_command: return "unknown_command";
    case Errc::entry_too_large: return "entry_too_large";
    case Errc::shutting_down: return "shutting_down";
    case Errc::would_deadlock: return "would_deadlock";
    case Errc::invalid_argument: return "invalid_argument";
    case Errc::command_failed: return "command_failed";
    case Errc::outcome_unknown: return "outcome_unknown";
    case Errc::in_use: return "in_use";
    case Errc::io_error: return "io_error";
    case Errc::disk_full: return "disk_full";
    case Errc::damaged: return "damaged";
    case Errc::address_in_use: return "address_in_use";
    case Errc::not_bootstrapped: return "not_bootstrapped";
    case Errc::wrong_cluster: return "wrong_cluster";
    case Errc::version_unsupported: return "version_unsupported";
    case Errc::map_full: return "map_full";
    case Errc::too_many_readers: return "too_many_readers";
    case Errc::stopped: return "stopped";
    case Errc::forked: return "forked";
    case Errc::session_full: return "session_full";
    case Errc::too_many_tables: return "too_many_tables";
    case Errc::closed: return "closed";
    case Errc::not_found: return "not_found";
    case Errc::removed: return "removed";
    case Errc::already_applied: return "already_applied";
    case Errc::rolled_back: return "rolled_back";
    case Errc::diverged: return "diverged";
  }
  return "?";
}

std::string_view to_string(MemberEvent::Kind kind) noexcept {
  using Kind = MemberEvent::Kind;
  switch (kind) {
    case Kind::leader: return "leader";
    case Kind::members: return "members";
    case Kind::snapshot_sent: return "snapshot_sent";
    case Kind::snapshot_installed: return "snapshot_installed";
    case Kind::refusing: return "refusing";
    case Kind::accepting: return "accepting";
    case Kind::diverged: return "diverged";
    case Kind::fault: return "fault";
  }
  return "?";
}

std::string_view to_string(Status::Step::Kind kind) noexcept {
  using enum Status::Step::Kind;
  switch (kind) {
    case record: return "record";
    case layout: return "layout";
    case index: return "index";
    case drop_index: return "drop_index";
    case drop_table: return "drop_table";
    case rebuild: return "rebuild";
    case move: return "move";
    case rule: return "rule";
    case drop_rule: return "drop_rule";
    case recheck: return "recheck";
  }
  return "unknown";
}

std::string_view to_string(Status::Step::State state) noexcept {
  using enum Status::Step::State;
  return state == pending ? "pending" : state == running ? "running" : state == failed ? "failed" : "unknown";
}

std::string Status::Step::description() const {
  switch (kind) {
    case Kind::record: return "record the types of " + table;
    case Kind::layout: return "convert " + table + " to the layout " + name;
    case Kind::index: return "build the index " + table + "." + name;
    case Kind::drop_index: return "drop the index " + table + "." + name;
    case Kind::drop_table: return "drop the table " + table;
    case Kind::rebuild: return "rebuild the index " + table + "." + name;
    case Kind::move: return "move the table " + table + " to " + name;
    case Kind::rule: return "add the rule " + table + "." + name;
    case Kind::drop_rule: return "drop the rule " + table + "." + name;
    case Kind::recheck: return "apply the rule " + table + "." + name + " again";
  }
  return "change the table " + table;
}

std::string_view to_string(Metrics::Event::Kind kind) noexcept {
  using enum Metrics::Event::Kind;
  switch (kind) {
    case started: return "started";
    case leads: return "leads";
    case leaderless: return "leaderless";
    case silent: return "silent";
    case answers: return "answers";
    case joined: return "joined";
    case removed: return "removed";
    case snapshot: return "snapshot";
  }
  return "?";
}

std::string_view to_string(Unwritten unwritten) noexcept {
  switch (unwritten) {
    case Unwritten::nothing: return "nothing";
    case Unwritten::database: return "database";
    case Unwritten::log: return "log";
    case Unwritten::snapshot: return "snapshot";
  }
  return "?";
}

std::string_view to_string(Role role) noexcept {
  switch (role) {
    case Role::follower: return "follower";
    case Role::pre_candidate: return "pre_candidate";
    case Role::candidate: return "candidate";
    case Role::leader: return "leader";
  }
  return "?";
}

}  // namespace flotilla

// Causes of errors that share their code with others. Only for `src` and `lib`: applications must not use this.
//
// An Error carries its causes as data. The library passes a Cause where it makes an error, and the inner error where it adds
// context: `fail(code, "cannot start: " + why.message(), why)`. An error that an application makes has no cause.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"

namespace flotilla::detail {

/// The numbers travel between processes, so a new cause goes at the end. There is room for 64.
enum class Cause : std::uint8_t {
  another_cluster,  ///< the other side has data of another cluster, whereas a member without one has none
  credentials,      ///< the secrets or certificates of both sides do not fit
  dispute,          ///< members have different data, and no majority has decided which is right
  low_memory,       ///< this and the next three are shortages, which all have the code disk_full
  no_address_space,
  file_limit,
  no_disk_space,       ///< the disk lacks space or inodes
  unregistered,        ///< the member itself lacks the command, rather than another voter
  not_text,            ///< an argument of a typed command is no text
  unsent,              ///< this copy of a command has not left the member
  unchanged,           ///< the last attempt at a change of the members had no effect
  needs_request_id,    ///< a command may have taken effect, so it must not simply be repeated
  wrong_checksum,      ///< the pages of a database are sound, but a pair is not
  wrong_link,          ///< the link `state` should lead to another database
  unusable_directory,  ///< no member may start from the data directory
  unknown_token,       ///< a named token or a sign-in is unknown, revoked or expired
  missing_right,       ///< a named token lacks a permission
  another_branch,      ///< a consumer's position belongs to a history that the database has left
  skipped_entry,       ///< the command did not run, because it has crashed or hung the members
  quotes_data,         ///< the message may have keys, values or the text of an exception, which no end user may see
  withheld,            ///< the error is meant for an end user, and the member's log has its details
  other_types,   ///< the caller has declared types that the member's program cannot convert, so the call was not logged
  newer_caller,  ///< together with other_types: the caller has something that the program of another member may have
  missed_changes,  ///< the member no longer has the changes with which a subscription wants to continue
};

inline CauseSet operator|(CauseSet some, CauseSet others) {
  some.bits |= others.bits;
  return some;
}

/// Optional facts about a cause. Only causes with a required code, a shared phrase or an advice have a row in `cause_rows`.
struct CauseRow {
  Cause cause;
  std::optional<Errc> code;      ///< the cause counts only while the error has this code; nullopt: any
  std::string_view phrase = {};  ///< words that several messages share, or that a caller replaces
  std::string_view advice = {};  ///< for an operator, unless the message has its own
};

inline constexpr std::array cause_rows{
    CauseRow{Cause::another_cluster, Errc::wrong_cluster},
    CauseRow{Cause::low_memory, std::nullopt, {}, "Give it more memory."},
    CauseRow{Cause::no_address_space, std::nullopt, {}, "Restart it with one of these changes."},
    CauseRow{Cause::file_limit, std::nullopt, {}, "Raise its limit of open files."},
    CauseRow{Cause::no_disk_space, std::nullopt, {}, "Make room on its disk."},
    CauseRow{Cause::unregistered, Errc::unknown_command, {}, "Writes to tables need standard_commands()"},
    CauseRow{Cause::not_text, std::nullopt, {}, R"(Arguments are read as JSON. To pass 123 as text, write '"123"'.)"},
    CauseRow{Cause::unsent, std::nullopt, "the command was not sent"},
    CauseRow{Cause::unchanged, std::nullopt, ". Nothing was changed"},
    CauseRow{Cause::needs_request_id, Errc::outcome_unknown,
             "Repeat the call only if you had set CallOptions::request_id"},
    CauseRow{
        Cause::wrong_checksum, Errc::damaged, "a checksum shows that a key or value has changed on the disk,",
        "rebuild the data with `flotilla replay DIR NEW`, adding `--backup FILE` if the log was trimmed. If that is "
        "impossible, `flotilla recover --salvage DIR` keeps the damaged data"},
    CauseRow{Cause::unknown_token, Errc::invalid_argument, "the named token is unknown or revoked"},
    CauseRow{Cause::missing_right, Errc::invalid_argument, "the named token lacks a right"},
    // This text names only `flotilla recover`, because the best repair depends on what the other members have.
    CauseRow{
        Cause::unusable_directory, std::nullopt,
        "move the data directory away. If a majority of the voters works or can be started, start this one again with "
        "an "
        "empty directory. Otherwise, stop all members that are left, and run `flotilla recover` with their directories "
        "and the moved one. It shows how to save the most data"},
};

/// Requires: the cause has a row.
constexpr const CauseRow& row_of(Cause cause) {
  return *std::ranges::find(cause_rows, cause, &CauseRow::cause);
}

/// What cause_of() has found. It refers to the error, which must outlive it.
class Causes {
 public:
  bool has(Cause cause) const {
    const auto excludes = [&](const CauseRow& row) { return row.cause == cause && row.code && error_ != *row.code; };
    return (CauseSet(error_).bits & CauseSet(cause).bits) != 0 && std::ranges::none_of(cause_rows, excludes);
  }

  // The following functions only help to compose messages for people. Code must not base a decision on them.

  /// Whether the message already names this path or address.
  bool names(std::string_view place) const { return message().find(place) != std::string_view::npos; }
  /// Returns the reason that a client gives for `address` in a list of addresses, or else the whole message.
  std::string_view reason_at(const std::string& address) const {
    const std::size_t at = message().rfind(address + ": ");
    if (at == std::string_view::npos) return message();
    const std::string_view reason = message().substr(at + address.size() + 2);
    return reason.substr(0, reason.size() - (reason.ends_with(')') ? 1 : 0));
  }
  /// Returns the first sentence, which says what is wrong, without the advice that follows.
  std::string_view finding() const { return message().substr(0, message().find(". ")); }
  /// Returns the sentences before the one about `cause`; all of them if there is none.
  std::string_view before(Cause cause) const {
    const std::size_t at = phrase_position(cause);
    return at == std::string_view::npos ? message() : message().substr(0, message().rfind(". ", at));
  }
  /// Returns the message with `words` in place of the phrase of `cause`, if it has that.
  std::string reworded(Cause cause, std::string_view words) const {
    std::string text(message());
    const std::size_t at = phrase_position(cause);
    return at == std::string_view::npos ? text : text.replace(at, row_of(cause).phrase.size(), words);
  }

 private:
  friend inline Causes cause_of(const Error& error);
  explicit Causes(const Error& error) : error_(error) {}
  std::string_view message() const { return error_.message(); }
  std::size_t phrase_position(Cause cause) const {
    return has(cause) ? message().find(row_of(cause).phrase) : std::string_view::npos;
  }

  const Error& error_;
};

inline Causes cause_of(const Error& error) {
  return Causes(error);
}
Causes cause_of(Error&& error) = delete;

/// A typed error that is filtered for an end user keeps the original for model::error_as(), because the member's own program may
/// need the keys. Only messages are sent or stored, so the original never leaves the process.
struct Unfiltered {
  static void keep(Error& filtered, const Error& original) { filtered.unfiltered_ = std::make_shared<Error>(original); }
  static const Error& of(const Error& error) { return error.unfiltered_ ? *error.unfiltered_ : error; }
};

}  // namespace flotilla::detail

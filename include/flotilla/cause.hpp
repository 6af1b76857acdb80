// Causes of errors that share their code with others. Only for `src` and `lib`: applications must not use this.
//
// An error of another process arrives as a code and a text, perhaps within a sentence about its consequence. So each cause
// has a phrase by which cause_of() recognises it, and no other code searches a message. Older members send these phrases,
// so none of them may change.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"

namespace flotilla::detail {

enum class Cause : std::uint8_t {
  another_cluster,  ///< the other side has data of another cluster, whereas a member without one has none
  credentials,      ///< the secrets or certificates of both sides do not fit
  dispute,          ///< members have different data, and no majority has decided which is right
  low_memory,       ///< this and the next three are shortages, which all have the code disk_full
  no_address_space,
  file_limit,
  no_disk_space,       ///< or no inodes
  unregistered,        ///< the member itself lacks the command, rather than another voter
  not_text,            ///< an argument of a typed command is no text
  unsent,              ///< this copy of a command has not left the member
  unchanged,           ///< the last attempt at a change of the members had no effect
  needs_request_id,    ///< a command may have taken effect, so it must not simply be repeated
  wrong_checksum,      ///< the pages of a database are sound, but a pair is not
  wrong_link,          ///< the link `state` should lead to another database
  unusable_directory,  ///< no member may start from the data directory
  unknown_token,       ///< a named token does not exist, or no longer
  missing_right,       ///< of a named token
};

struct CauseRow {
  Cause cause;
  std::optional<Errc> code;  ///< nullopt: any
  std::string_view phrase;
  std::string_view advice = {};  ///< for an operator, unless the message has its own
};

/// The first row of a cause has our own phrase. Further ones have those of glibc and musl.
inline constexpr std::array cause_rows{
    CauseRow{Cause::another_cluster, Errc::wrong_cluster, "another cluster"},
    CauseRow{Cause::credentials, std::nullopt, "Options::secret_file"},
    CauseRow{Cause::dispute, std::nullopt, "no majority of the voters agrees"},
    CauseRow{Cause::low_memory, std::nullopt, "too little memory", "Give it more memory."},
    CauseRow{Cause::low_memory, std::nullopt, "Cannot allocate memory"},
    CauseRow{Cause::low_memory, std::nullopt, "Out of memory"},
    CauseRow{Cause::no_address_space, std::nullopt, "too little address space",
             "Restart it with one of these changes."},
    CauseRow{Cause::file_limit, std::nullopt, "Too many open files", "Raise its limit of open files."},
    CauseRow{Cause::file_limit, std::nullopt, "No file descriptors available"},
    CauseRow{Cause::no_disk_space, std::nullopt, "No space left on device", "Make room on its disk."},
    CauseRow{Cause::unregistered, Errc::unknown_command, "is registered", "Writes to tables need standard_commands()"},
    CauseRow{Cause::not_text, std::nullopt, "must be text",
             R"(Arguments are read as JSON. To pass 123 as text, write '"123"'.)"},
    CauseRow{Cause::unsent, std::nullopt, "the command was not sent"},
    CauseRow{Cause::unchanged, std::nullopt, ". Nothing was changed"},
    CauseRow{Cause::needs_request_id, Errc::outcome_unknown,
             "Repeat the call only if you had set CallOptions::request_id"},
    CauseRow{
        Cause::wrong_checksum, Errc::damaged, "a checksum shows that a key or value has changed on the disk,",
        "rebuild the data with `flotilla replay DIR NEW`, adding `--backup FILE` if the log was trimmed. If that is "
        "impossible, `flotilla recover --salvage DIR` keeps the damaged data"},
    CauseRow{Cause::wrong_link, std::nullopt, "`ln -sfn "},
    CauseRow{Cause::unknown_token, Errc::invalid_argument, "the named token is unknown or revoked"},
    CauseRow{Cause::missing_right, Errc::invalid_argument, "the named token lacks a right"},
    // It names only `flotilla recover`, because the right way depends on what the other members have.
    CauseRow{
        Cause::unusable_directory, std::nullopt,
        "move the data directory away. If a majority of the voters works or can be started, start this one again with "
        "an "
        "empty directory. Otherwise, stop all members that are left, and run `flotilla recover` with their directories "
        "and the moved one. It shows how to save the most data"},
};

constexpr const CauseRow& row_of(Cause cause) {
  return *std::ranges::find(cause_rows, cause, &CauseRow::cause);
}

/// What cause_of() has found. It refers to the error, which must outlive it.
class Causes {
 public:
  bool has(Cause cause) const { return place_of(cause).begin != nowhere; }
  /// Whether the message already names this path or address.
  bool names(std::string_view place) const { return message().find(place) != nowhere; }
  /// Returns the reason that a client gives for `address` in a list of addresses, or else the whole message.
  std::string_view reason_at(const std::string& address) const {
    const std::size_t at = message().rfind(address + ": ");
    if (at == nowhere) return message();
    const std::string_view reason = message().substr(at + address.size() + 2);
    return reason.substr(0, reason.size() - (reason.ends_with(')') ? 1 : 0));
  }
  /// Returns the first sentence, which says what is wrong, without the advice that follows.
  std::string_view finding() const { return message().substr(0, message().find(". ")); }
  /// Returns the sentences before the one about `cause`; all of them if there is none.
  std::string_view before(Cause cause) const {
    return has(cause) ? message().substr(0, message().rfind(". ", place_of(cause).begin)) : message();
  }
  /// Returns the message with `words` in place of the phrase of `cause`, if it has that.
  std::string reworded(Cause cause, std::string_view words) const {
    std::string text(message());
    const Place place = place_of(cause);
    return has(cause) ? text.replace(place.begin, place.size, words) : text;
  }

 private:
  friend inline Causes cause_of(const Error& error);
  static constexpr std::size_t nowhere = std::string_view::npos;
  struct Place {
    std::size_t begin = nowhere;
    std::size_t size = 0;
  };
  explicit Causes(const Error& error) : error_(error) {}
  std::string_view message() const { return error_.message(); }
  Place place_of(Cause cause) const {
    for (const CauseRow& row : cause_rows) {
      if (row.cause != cause || (row.code && error_ != *row.code)) continue;
      if (const std::size_t begin = message().find(row.phrase); begin != nowhere) return {begin, row.phrase.size()};
    }
    return {};
  }

  const Error& error_;
};

inline Causes cause_of(const Error& error) {
  return Causes(error);
}
Causes cause_of(Error&& error) = delete;

}  // namespace flotilla::detail

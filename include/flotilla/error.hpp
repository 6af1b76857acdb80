// Errors as values: Errc says what is certain about a call, Error adds a message, and Result<T> holds a value or an
// Error.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/standard.hpp>
//
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   flotilla::Result<flotilla::Bytes> done = db.command("put", {"", "key", "value"}).get();  // no table has this name
//   if (!done && done.error() == flotilla::Errc::outcome_unknown) {
//     // It may still take effect. Repeat it under the same CallOptions::request_id.
//   } else if (!done) {
//     std::cout << "not done: " << done.error().message() << "\n";
//   }
//
// Most functions of this library return their errors. Those that throw say so: see Args, txn.hpp, typed.hpp, encoding.hpp
// and testing.hpp. In addition, any function may throw std::bad_alloc in the caller's thread.
//
// An exception in a command fails that command. An exception in a completion is logged as an error and has no other
// effect.
#pragma once

#include <cstdint>
#include <exception>
#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

#include "flotilla/version.h"

#include <tl/expected.hpp>

#include "flotilla/types.hpp"

namespace flotilla {

/// What happened to a call, as a code for programs. It says what is certain, so that the program can decide what to do
/// next.
///
/// The numbers are part of the file format, because the members store how a command ended. They never change.
enum class Errc {
  // ---- The call took no effect and never will.

  /// Another member leads. Only members report this, to each other. The calls of a DB are forwarded to the leader
  /// instead.
  not_leader = 1,
  /// No leader was found before the deadline, so nothing was sent. Status::no_leader gives the reason.
  no_leader = 2,
  /// Too many calls are waiting for their result. Try again later.
  overloaded = 3,
  /// The deadline passed before the call was accepted. For streams, the message says what was not read or written.
  timeout = 4,
  /// This member was removed from its cluster before the command was applied.
  proposal_dropped = 5,
  /// The command is not registered on this member, or not yet on every voter.
  unknown_command = 6,
  /// The name, the arguments and the request id of the call exceed Options::entry_bytes_max.
  entry_too_large = 7,
  /// The database is closed, or is being closed.
  shutting_down = 8,
  /// The call would wait for the thread that it is made on. Use the form with a completion, or another thread.
  would_deadlock = 9,
  /// An argument or option is not allowed, for example a key that is too long. The message says which one and why.
  invalid_argument = 10,
  /// The command returned an error or threw an exception. Its writes were rolled back on every member.
  command_failed = 11,

  // ---- The call may still take effect.

  /// The command was sent, but its result did not arrive before the deadline, or before this member stopped. Repeat the
  /// call under the same CallOptions::request_id: the command then takes effect once, and you get its result. Without a
  /// request id, a repeated call counts as a new call.
  outcome_unknown = 20,

  // ---- Opening a database, reading, and the state of this member.
  //
  // If a command ends with one of these codes, it took no effect. The exception is already_applied.

  /// Another process or another DB of this process has the data directory open. The message names the process.
  in_use = 30,
  /// The operating system refused a file or network operation. The message gives the reason.
  io_error = 31,
  /// The disk is full, or the system is short of memory or file descriptors. Nothing that was acknowledged is lost.
  disk_full = 32,
  /// Data of this member fails its checksums, or its files contradict each other. After a read, read on another member, while this one
  /// repairs itself. If the member does not start and a majority of the voters works, move its directory away and start it with an
  /// empty one. Restore a one-member database from a backup, or save what is left with `flotilla recover --salvage`.
  damaged = 33,
  /// Another program uses the address Options::listen.
  address_in_use = 34,
  /// The directory is new, and Options has neither `cluster` nor `join` nor `bootstrap`.
  not_bootstrapped = 35,
  /// The member at the other end belongs to another cluster, or is not the expected one; see Options::cluster_id. A
  /// command also fails with this, and has no effect, while there are two clusters; see Status::second_cluster.
  wrong_cluster = 36,
  /// A file or another member has a format that this version of the library does not know.
  version_unsupported = 37,
  /// The database has reached Options::map_size or state_bytes_max. Remove data, or reopen it with a larger value.
  map_full = 38,
  /// Options::readers_max ReadTxns are open.
  too_many_readers = 39,
  /// This member stopped because of a local fault, or because it was removed. Status::fault has the reason.
  stopped = 40,
  /// The process was forked after open(). Only the parent may use the database.
  forked = 41,
  /// The results of this member's unanswered commands would exceed 4 MiB, or 16,384 results. Results over 64 KiB do not
  /// count. Wait until some of these commands have ended.
  session_full = 42,
  /// The database already has 1,000 tables.
  too_many_tables = 43,
  /// The stream, the service or the database is closed.
  closed = 44,
  /// Something that the call needs does not exist, such as a key or a file.
  not_found = 45,
  /// This member was removed from its cluster, and its id is never used again. With an empty directory it can join
  /// again.
  removed = 46,
  /// The command took effect, but its result exceeded 64 KiB and was not kept. This happens if a request is repeated,
  /// or if this member received a copy of the database that already included the command. A typed call also gets this
  /// code if its result is not of the declared type. While only some voters have a new row type, it can also mean that
  /// the command stored a row without a value that the old type cannot hold. The message then names the row.
  already_applied = 47,
  /// This member's directory is an older copy of itself, or a copy of it runs elsewhere. It lacks entries that the
  /// member acknowledged, so the member does not take part in the cluster. If a majority of the voters works, move the
  /// directory away and start the member with an empty one.
  rolled_back = 48,
  /// The data of this member is wrong, because one of its commands behaved differently than it did on the other members
  /// or before a restart. In a cluster, the member gets the majority's data and then continues, so try
  /// again later or read on another member. Status::diverged names the entry at which the difference begins. To find
  /// the cause, check that commands depend only on their arguments and their transaction, and that all members run the
  /// same program.
  diverged = 49,

};

const std::error_category& category() noexcept;
std::error_code make_error_code(Errc code) noexcept;
/// The name of the enumerator, such as "overloaded".
std::string_view to_string(Errc code) noexcept;

}  // namespace flotilla

template <>
struct std::is_error_code_enum<flotilla::Errc> : std::true_type {};

namespace flotilla {

/// What is certain about a call that ended with an error.
enum class Outcome : std::uint8_t {
  refused,    ///< it took no effect, and never will
  failed,     ///< the command ran, and its writes were rolled back on every member; see Errc::command_failed
  unknown,    ///< it may still take effect; see Errc::outcome_unknown
  succeeded,  ///< it took effect, but its result is lost; see Errc::already_applied
};

class Error;

namespace detail {

enum class Cause : std::uint8_t;  // see detail/cause.hpp

/// Why the library has made an error. It is no part of the API.
struct CauseSet {
  CauseSet() = default;
  CauseSet(Cause one) : bits(std::uint64_t{1} << static_cast<unsigned>(one)) {}
  /// Those of an error to which another one adds context.
  inline CauseSet(const Error& inner);

  std::uint64_t bits = 0;
};

struct Unfiltered;  // see detail/cause.hpp

}  // namespace detail

/// A code for programs and a message for people. The message says what happened, what is still true and what to do
/// next.
class Error {
 public:
  Error(Errc code, std::string message);
  Error(std::error_code code, std::string message);
  explicit Error(Errc code);
  /// For the library.
  Error(std::error_code code, std::string message, detail::CauseSet causes);
  Error(const Error& other);
  Error(Error&& other) noexcept;
  Error& operator=(const Error& other);
  Error& operator=(Error&& other) noexcept;
  ~Error();

  /// Returns the code as an Errc, for use in a `switch`. An error from the operating system becomes io_error.
  Errc errc() const noexcept {
    return code_.category() == category() ? static_cast<Errc>(code_.value()) : Errc::io_error;
  }
  /// Returns the outcome of the call that ended with this error. The outcome follows from the code alone. If a command
  /// function returns a code such as not_found, the outcome is `refused`, and the command's writes were rolled back.
  Outcome outcome() const noexcept {
    switch (errc()) {
      case Errc::outcome_unknown: return Outcome::unknown;
      case Errc::already_applied: return Outcome::succeeded;
      case Errc::command_failed: return Outcome::failed;
      default: return Outcome::refused;
    }
  }
  const std::error_code& code() const noexcept { return code_; }
  const std::string& message() const noexcept { return message_; }

  friend bool operator==(const Error& error, Errc code) { return error.code_ == make_error_code(code); }

 private:
  friend struct detail::CauseSet;
  friend struct detail::Unfiltered;
  std::error_code code_;
  std::string message_;
  detail::CauseSet causes_;
  std::shared_ptr<const Error> unfiltered_;
};

namespace detail {
inline CauseSet::CauseSet(const Error& inner) : bits(inner.causes_.bits) {}
}  // namespace detail

/// Prints the name of the code and the message.
std::ostream& operator<<(std::ostream& out, const Error& error);

/// A value or an Error. Test it with `if (result)`, then use `*result` or result.error(). value() throws if there is no
/// value; a Result<void> has no value(). A temporary Result gives its value away instead of referring to it, so a loop
/// such as `for (auto& one : db.call(list).value())` is safe. In all else it is a tl::expected.
template <class T>
class [[nodiscard]] Result : public tl::expected<T, Error> {
  using Expected = tl::expected<T, Error>;

 public:
  using Expected::Expected;
  Result() = default;
  Result(const Expected& other) : Expected(other) {}        // NOLINT: meant to be implicit
  Result(Expected&& other) : Expected(std::move(other)) {}  // NOLINT: meant to be implicit

  auto& value() & { return Expected::value(); }
  auto& value() const& { return Expected::value(); }
  T value() && { return std::move(Expected::value()); }
  T value() const&& { return Expected::value(); }
  auto& operator*() & { return Expected::operator*(); }
  auto& operator*() const& { return Expected::operator*(); }
  T operator*() && { return std::move(Expected::value()); }
  T operator*() const&& { return Expected::value(); }
  T* operator->() & { return Expected::operator->(); }
  const T* operator->() const& { return Expected::operator->(); }
  __attribute__((unavailable("in a loop, this would refer to a Result that is gone: write value().field"))) T*
  operator->() const&&;

  /// These three are those of tl::expected, but take and return a Result.
  template <class F>
  auto map(F&& function) & {
    return of(Expected::map(static_cast<F&&>(function)));
  }
  template <class F>
  auto map(F&& function) const& {
    return of(Expected::map(static_cast<F&&>(function)));
  }
  template <class F>
  auto map(F&& function) && {
    return of(static_cast<Expected&&>(*this).map(static_cast<F&&>(function)));
  }
  template <class F>
  Result map_error(F&& function) const& {
    return Expected::map_error(static_cast<F&&>(function));
  }
  template <class F>
  Result map_error(F&& function) && {
    return static_cast<Expected&&>(*this).map_error(static_cast<F&&>(function));
  }
  template <class F>
  auto and_then(F&& function) & {
    return chain(static_cast<Expected&>(*this), function);
  }
  template <class F>
  auto and_then(F&& function) const& {
    return chain(static_cast<const Expected&>(*this), function);
  }
  template <class F>
  auto and_then(F&& function) && {
    return chain(static_cast<Expected&&>(*this), function);
  }

 private:
  template <class U>
  static Result<U> of(tl::expected<U, Error>&& mapped) {
    return std::move(mapped);
  }
  template <class Self, class F>
  static auto chain(Self&& self, F& function) {
    if constexpr (std::is_void_v<T>) {
      using Next = std::invoke_result_t<F&>;
      return self ? function() : Next(tl::unexpect, static_cast<Self&&>(self).error());
    } else {
      using Next = std::invoke_result_t<F&, decltype(*static_cast<Self&&>(self))>;
      return self ? function(*static_cast<Self&&>(self)) : Next(tl::unexpect, static_cast<Self&&>(self).error());
    }
  }
};

template <class T, class U>
bool operator==(const Result<T>& one, const Result<U>& other) {
  return static_cast<const tl::expected<T, Error>&>(one) == static_cast<const tl::expected<U, Error>&>(other);
}

/// Makes an error to return from a function that returns a Result: `return fail(Errc::invalid_argument, "...");`.
[[nodiscard]] inline tl::unexpected<Error> fail(Errc code, std::string message) {
  return tl::unexpected<Error>(Error(code, std::move(message)));
}
/// For the library.
[[nodiscard]] inline tl::unexpected<Error> fail(Errc code, std::string message, detail::CauseSet causes) {
  return tl::unexpected<Error>(Error(code, std::move(message), causes));
}
[[nodiscard]] inline tl::unexpected<Error> fail(Error error) {
  return tl::unexpected<Error>(std::move(error));
}

}  // namespace flotilla

/// What Result::value() throws if there is no value. A program that does not catch it ends with the error's message.
template <>
class tl::bad_expected_access<flotilla::Error> : public std::exception {
 public:
  explicit bad_expected_access(flotilla::Error error) : error_(std::move(error)) {}
  const char* what() const noexcept override { return error_.message().c_str(); }
  const flotilla::Error& error() const noexcept { return error_; }

 private:
  flotilla::Error error_;
};

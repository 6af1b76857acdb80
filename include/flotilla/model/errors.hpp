// Errors with fields, which a caller can tell apart and read.
//
//   struct SoldOut {
//     int item = 0;
//     static constexpr std::string_view error_name = "sold_out";
//   };
//   if (left == 0) return model::reject(SoldOut{item});                      // in a command that returns a Result
//   if (auto sold_out = model::error_as<SoldOut>(result.error())) show(sold_out->item);  // in its caller
//
// Such an error is a command_failed whose message is the name and the fields as JSON: `sold_out [7]`. So the command is
// rolled back, and a repeated request gets the same error. The message may have at most 4 KiB, and its numbers must be
// finite. If the structure has a function `std::string message() const`, its result follows after a colon.
#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/member_names.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"
#include "flotilla/selection.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {

/// Makes the error whose message is `name`, the fields as JSON, and `sentence`. `fields` is an encoded value.
Error typed_error(std::string_view name, const Bytes& fields, std::string_view sentence);
/// Returns the encoded fields if the error has this name.
std::optional<Bytes> fields_of_error(const Error& error, std::string_view name);

struct ErrorParts {
  std::string_view name;
  std::string_view json;
};
/// Returns parts of the message; nullopt if it is not a typed error.
std::optional<ErrorParts> parts_of_error(const Error& error);

/// A message has only the stored values of the fields. Their names and meanings are registered when the program starts, because a
/// repeated request returns its error without running the command.
bool register_error_type(std::string_view name, const std::string& meaning);
template <class E>
inline const bool is_error_type_registered = register_error_type(E::error_name, meaning_text<E>());

constexpr bool is_error_name(std::string_view name) {
  return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.") == std::string_view::npos;
}

template <class E>
constexpr void check_error_type() {
  static_assert(IsStructure<E> && is_allowed_or_explained<E>(),
                "an error must be a plain structure that can be encoded");
  static_assert(is_error_name(E::error_name), "error_name consists of lower-case letters, digits, '_' and '.'");
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// Makes an error for a command to return.
template <class E>
[[nodiscard]] tl::unexpected<Error> reject(const E& why) {
  detail::check_error_type<E>();
  if constexpr (detail::IsStructure<E> && detail::is_value<E>())
    static_cast<void>(&detail::is_error_type_registered<E>);
  std::string sentence;
  if constexpr (requires {
                  { why.message() } -> std::convertible_to<std::string>;
                })
    sentence = why.message();
  return fail(detail::typed_error(E::error_name, encode_value(why), sentence));
}

/// Throws that error, so it also works in a nested function, and in a lambda that returns a plain value.
template <class E>
[[noreturn]] void raise(const E& why) {
  throw model::Rejected::without_data(Errc::command_failed, model::reject(why).value().message());
}

/// Returns the fields of an error of this type; nullopt for any other error. In the member's process, they are complete even if
/// the message is filtered for an end user.
template <class E>
std::optional<E> error_as(const Error& error) {
  detail::check_error_type<E>();
  const std::optional<Bytes> fields = detail::fields_of_error(error, E::error_name);
  auto why = E();
  if (!fields || !decode_value(*fields, why)) return std::nullopt;
  return why;
}

// Tables throw the following errors as Rejected, before they have changed anything. A command need not catch that.
// Their keys are written for people, such as `(1, "alice")`. End users receive them with empty keys.

/// at(), update() or value() has found no row.
struct Missing {
  std::string table;
  std::string key;  ///< empty if a selection has no row
  static constexpr std::string_view error_name = "missing";
};

/// Two rows would have the same key in a unique index.
struct Duplicate {
  std::string table;
  std::string index;
  std::string key;    ///< of the row that was refused
  std::string other;  ///< the key of the row that is in the index
  static constexpr std::string_view error_name = "duplicate";
};

/// A row refers to one that does not exist. References are checked after the command has returned, so the command cannot catch this.
struct Dangling {
  std::string table;
  std::string rule;
  std::string key;     ///< of the row that has the reference
  std::string target;  ///< the key that is missing
  static constexpr std::string_view error_name = "dangling";
};

/// A row does not pass a check.
struct Violated {
  std::string table;
  std::string rule;
  std::string key;
  static constexpr std::string_view error_name = "violated";
};

/// An index or a total was read before DB::migrate() had built it, or after it was dropped. Or a table is being dropped, or
/// cannot do what was asked before its migration. A timer whose command fails with this waits, and runs again.
struct NotReady {
  std::string table;
  std::string index;
  static constexpr std::string_view error_name = "not_ready";
};

}  // namespace flotilla::model

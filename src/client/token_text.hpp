// The text of a named token: "flt_", its name, "_", and 64 random hexadecimal digits.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "flotilla/txn.hpp"

namespace flotilla::client {

std::string new_token_digits();
std::string new_token(std::string_view name);
/// Returns nullopt if the text is no such token.
std::optional<std::string_view> name_of_token(std::string_view text);

/// In place of a name, the text of a sign-in has its issuer, "~", its user, "~" and its end. The last two are hexadecimal.
struct SignInText {
  std::string issuer;
  std::string user = {};
  LogTime end = {};  ///< lets a member say that it has expired, even after its row is gone
  std::string digits = {};

  static std::optional<SignInText> parse(std::string_view text);
  std::string text() const;
};

}  // namespace flotilla::client

// The text of a named token: "flt_", its name, "_", and 64 random hexadecimal digits.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/txn.hpp"

namespace flotilla::client {

std::string new_token_digits();
std::string new_token(std::string_view name);
/// Returns nullopt if the text is not a named token.
std::optional<std::string_view> name_of_token(std::string_view text);

/// Reads a named token or a sign-in from a regular file, and ignores the white space around it.
Result<std::string> read_token_file(const std::filesystem::path& path);

/// In place of a name, the text of a sign-in has its issuer, "~", its user, "~" and its expiry time. The user and the time are
/// hexadecimal.
struct SignInText {
  std::string issuer;
  std::string user = {};
  LogTime end = {};  ///< with this, a member can report that the sign-in has expired even after its row is gone
  std::string digits = {};

  static std::optional<SignInText> parse(std::string_view text);
  std::string text() const;
};

}  // namespace flotilla::client

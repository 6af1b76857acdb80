#include "client/token_text.hpp"

#include <charconv>
#include <cstdint>
#include <fstream>

#include <fmt/format.h>

#include "base/file_access.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/unicode.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/tokens.hpp"
#include "net/tls/secrets.hpp"
#include "state/access/sign_in_rows.hpp"

namespace flotilla::client {
namespace {

constexpr std::string_view token_prefix = "flt_";
constexpr std::size_t token_digits = 64;

/// Returns what stands between the prefix and the digits. It is empty if the text lacks either.
std::string_view middle_of_token(std::string_view text) {
  if (!text.starts_with(token_prefix)) return {};
  text.remove_prefix(token_prefix.size());
  const std::size_t end = text.rfind('_');
  if (end == std::string_view::npos || text.size() != end + 1 + token_digits) return {};
  return text.substr(0, end);
}

/// Reads the hexadecimal digits at the start. SignInText::parse() detects malformed input by formatting the result again.
std::int64_t leading_hex(std::string_view text) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, 16);
  return number;
}

}  // namespace

std::string new_token_digits() {
  return net::new_secret().substr(0, token_digits);
}

std::string new_token(std::string_view name) {
  return fmt::format("{}{}_{}", token_prefix, name, new_token_digits());
}

std::optional<std::string_view> name_of_token(std::string_view text) {
  const std::string_view name = middle_of_token(text);
  return state::is_token_name(name) ? std::optional(name) : std::nullopt;
}

std::optional<SignInText> SignInText::parse(std::string_view text) {
  const std::string_view middle = middle_of_token(text);
  const std::size_t first = middle.find('~');
  const std::size_t last = middle.rfind('~');
  if (first == last) return std::nullopt;
  SignInText found{.issuer = std::string(middle.substr(0, first)),
                   .end = LogTime(std::chrono::microseconds(leading_hex(middle.substr(last + 1)))),
                   .digits = std::string(text.substr(text.size() - token_digits))};
  found.user = detail::bytes_of_hex(middle.substr(first + 1, last - first - 1)).value_or("");
  if (!state::is_token_name(found.issuer) || !state::is_user_name(found.user) || found.text() != text)
    return std::nullopt;
  return found;
}

std::string SignInText::text() const {
  return fmt::format("{}{}~{}~{:x}_{}", token_prefix, issuer, detail::hex_of(user), end.time_since_epoch().count(),
                     digits);
}

Result<std::string> read_token_file(const std::filesystem::path& path) {
  // A pipe could be read only once, and would block the thread of the client.
  std::error_code ignored;
  std::ifstream file;
  if (std::filesystem::is_regular_file(path, ignored)) file.open(path, std::ios::binary);
  if (!file.is_open()) return fail(Errc::io_error, fmt::format("{} is no file that can be read", path.string()));
  if (const std::string why = why_exposed(path); !why.empty())
    return fail(Errc::invalid_argument, fmt::format("the token in {} is not secret: {}", path.string(), why));
  std::string text(std::size_t{1} << 12, '\0');
  text.resize(static_cast<std::size_t>(file.read(text.data(), std::ssize(text)).gcount()));
  const auto line = detail::utf8_text(text.substr(0, text.find('\n')));
  if (!line) return fail(Errc::invalid_argument, fmt::format("{}, {}", path.string(), line.error().message()));
  std::string token(detail::trimmed(*line));
  if (name_of_token(token) || SignInText::parse(token)) return token;
  return fail(Errc::invalid_argument,
              fmt::format("{} has no named token. `flotilla token create` makes one", path.string()));
}

}  // namespace flotilla::client

bool flotilla::detail::is_named_token(std::string_view text) {
  return text.starts_with(
      client::token_prefix);  // a truncated token must be refused, and not be taken for no token at all
}

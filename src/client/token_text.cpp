#include "client/token_text.hpp"

#include <fmt/format.h>

#include "flotilla/model/tokens.hpp"
#include "net/tls/secrets.hpp"
#include "state/values/rights.hpp"

namespace flotilla::client {
namespace {

constexpr std::string_view token_prefix = "flt_";
constexpr std::size_t token_digits = 64;

}  // namespace

std::string new_token(std::string_view name) {
  return fmt::format("{}{}_{}", token_prefix, name, net::new_secret().substr(0, token_digits));
}

std::optional<std::string_view> name_of_token(std::string_view text) {
  if (!text.starts_with(token_prefix)) return std::nullopt;
  text.remove_prefix(token_prefix.size());
  const std::size_t end = text.rfind('_');
  if (end == std::string_view::npos || text.size() != end + 1 + token_digits ||
      !state::is_token_name(text.substr(0, end)))
    return std::nullopt;
  return text.substr(0, end);
}

}  // namespace flotilla::client

bool flotilla::detail::is_named_token(std::string_view text) {
  return text.starts_with(client::token_prefix);  // one that was cut off must not count as no token at all
}

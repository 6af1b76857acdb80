#include "cli/common/connection.hpp"

#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "base/file_access.hpp"
#include "cli/common/values.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::cli {

bool ConnectionWords::load_token() {
  const char* const variable = std::getenv("FLOTILLA_TOKEN");
  if (token_file.empty() && (variable == nullptr || *variable == '\0')) return true;
  const auto text = token_file.empty() ? std::string(variable) : read_secret(token_file, "token");
  if (!text) return refuse(text.error()), false;
  if (const std::string why = why_exposed(token_file); !why.empty())
    return refuse(Error(Errc::invalid_argument, fmt::format("the token in {} is not secret: {}", token_file, why))),
           false;
  token = detail::trimmed(*text);
  if (detail::is_named_token(token)) return true;
  refuse(Error(Errc::invalid_argument, fmt::format("{} has no named token. `flotilla token create` makes one",
                                                   token_file.empty() ? "FLOTILLA_TOKEN" : token_file)));
  return false;
}

bool ConnectionWords::may_administer() const {
  if (token.empty()) return true;
  const auto status =
      connect(*this).and_then([](Client client) { return client.status({.timeout = std::chrono::seconds(2)}); });
  if (status || !model::is_denied(status.error())) return true;
  return refuse(status.error()), false;
}

CLI::Option* add_cluster_id(CLI::App& verb, ClusterId& id, const std::string& description) {
  // No validator, because some versions of the parser ignore a variable that fails one.
  const auto set = [&id](const std::string& text) {
    id = ClusterId::parse(detail::trimmed(text)).value_or(ClusterId());
    if (!id) throw CLI::ValidationError("--cluster-id", "it must be the 32 digits that `flotilla status` shows");
  };
  return verb.add_option_function<std::string>("--cluster-id", set, description)->option_text("ID");
}

void add_connection(CLI::App& verb, ConnectionWords& words) {
  add_list(verb, "-c,--connect", words.addresses,
           fmt::format("address of any member; several with commas between them. Default: the variable FLOTILLA, "
                       "or {}",
                       default_address),
           check_address)
      ->option_text("HOST:PORT")
      ->envname("FLOTILLA");
  add_cluster_id(verb, words.cluster_id, "use no other cluster than this one. Default: FLOTILLA_CLUSTER_ID, or any")
      ->envname("FLOTILLA_CLUSTER_ID");
  verb.add_option("--secret", words.secret,
                  "file with the secret of the cluster. Default: the file that FLOTILLA_SECRET names")
      ->option_text("FILE")
      ->envname("FLOTILLA_SECRET");
  const auto file = [&verb](const char* name, std::string& path, std::string_view what, const char* variable) {
    verb.add_option(name, path, fmt::format("{}. Default: {}", what, variable))->option_text("FILE")->envname(variable);
  };
  file("--certificate", words.certificate, "instead of a secret", "FLOTILLA_CERTIFICATE");
  file("--key", words.key, "the private key of the certificate", "FLOTILLA_KEY");
  file("--authority", words.authority, "the authority of the cluster", "FLOTILLA_AUTHORITY");
  // With a check, an empty list is refused.
  add_list(
      verb, "--server-name", words.server_names,
      "with --authority: a member's certificate must be valid for one of these names. Default: FLOTILLA_SERVER_NAME",
      [](const std::string&) { return Result<void>(); })
      ->envname("FLOTILLA_SERVER_NAME");
  verb.add_option(
          "--token", words.token_file,
          "file with a named token, to act with its permissions. It needs no secret, and --authority alone for TLS. "
          "Default: the file that FLOTILLA_TOKEN_FILE names, or the token itself in FLOTILLA_TOKEN")
      ->option_text("FILE")
      ->envname("FLOTILLA_TOKEN_FILE");
}

ClientOptions client_options(const ConnectionWords& words) {
  ClientOptions options;
  options.addresses = words.addresses;
  options.secret_file = words.secret;
  options.certificate_file = words.certificate;
  options.key_file = words.key;
  options.authority_file = words.authority;
  options.cluster_id = words.cluster_id;
  options.token = words.token;
  options.token_file = words.token_file;
  options.server_names = words.server_names;
  return options;
}

Result<Client> connect(const ConnectionWords& words, bool only_these) {
  ClientOptions options = client_options(words);
  options.only_these = only_these;
  return Client::open(std::move(options));
}

Result<Client> connect_to_one(const ConnectionWords& words) {
  ClientOptions options = client_options(words);
  options.addresses.resize(1);
  options.only_these = true;
  return Client::open(std::move(options));
}

Result<Client> reach_member(const ConnectionWords& words, const Address& address) {
  const auto attempt = [&](const Address& through) -> Result<Client> {
    ClientOptions options = client_options(words.at(address));
    options.only_these = true;
    options.through = through;
    auto client = Client::open(std::move(options));
    if (!client) return client;
    const auto status = client->status({.timeout = std::chrono::seconds(2)});
    return status ? std::move(client) : fail(status.error());
  };
  auto direct = attempt({});
  for (const Address& through : words.addresses) {
    if (direct || through == address) continue;
    if (auto relayed = attempt(through)) return relayed;
  }
  return direct;
}

int keep_following(const std::function<Result<void>()>& connected) {
  constexpr int failover_seconds = 3;
  for (int away = 0; std::ferror(stdout) == 0; ::sleep(1)) {
    const Result<void> now = connected();
    if (!now && model::is_denied(now.error())) return refuse(now.error());
    if (now && std::exchange(away, 0) >= failover_seconds) print(stderr, "A member answers again.\n");
    if (!now && ++away % 10 == failover_seconds) print(stderr, now.error().message() + "\n");
  }
  return Exit::output_failed;
}

}  // namespace flotilla::cli

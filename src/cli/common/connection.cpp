#include "cli/common/connection.hpp"

#include <utility>

#include <fmt/format.h>

namespace flotilla::cli {

void add_connection(CLI::App& verb, ConnectionWords& words) {
  verb.add_option(
          "-c,--connect", words.addresses,
          fmt::format("address of any member; several with commas between them. Default: the variable FLOTILLA, "
                      "or {}",
                      default_address))
      ->option_text("HOST:PORT")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->envname("FLOTILLA");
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
}

ClientOptions client_options(const ConnectionWords& words) {
  ClientOptions options;
  options.addresses = words.addresses;
  options.secret_file = words.secret;
  options.certificate_file = words.certificate;
  options.key_file = words.key;
  options.authority_file = words.authority;
  return options;
}

Result<Client> connect(const ConnectionWords& words) {
  return Client::open(client_options(words));
}

Result<Client> connect_to_one(const ConnectionWords& words) {
  ClientOptions options = client_options(words);
  options.addresses.resize(1);
  options.only_these = true;
  return Client::open(std::move(options));
}

}  // namespace flotilla::cli

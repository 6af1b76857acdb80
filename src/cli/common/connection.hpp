// How the verbs reach a running cluster. The address of any member is enough.
#pragma once

#include <string>
#include <vector>

#include "cli/common/verb.hpp"
#include "flotilla/client.hpp"
#include "flotilla/survey.hpp"

namespace flotilla::cli {

/// Where `flotilla serve` listens, and where all other verbs look for a member.
inline constexpr auto default_address = "127.0.0.1:7481";

struct ConnectionWords {
  std::vector<std::string> addresses = {default_address};
  std::string secret;
  std::string certificate = {};
  std::string key = {};
  std::string authority = {};
  ClusterId cluster_id = {};

  /// The same credentials and cluster for another member.
  ConnectionWords at(const std::string& address) const {
    return {{address}, secret, certificate, key, authority, cluster_id};
  }
};

/// Adds --cluster-id.
CLI::Option* add_cluster_id(CLI::App& verb, ClusterId& id, const std::string& description);
/// Adds -c, --cluster-id, and the options for a secret or a certificate.
void add_connection(CLI::App& verb, ConnectionWords& words);

ClientOptions client_options(const ConnectionWords& words);
/// Talks to any member of the cluster.
Result<Client> connect(const ConnectionWords& words);
/// Talks to the first member in `words` only.
Result<Client> connect_to_one(const ConnectionWords& words);
/// Talks to the member at `address`. If this program cannot reach it, a member in `words` relays. Fails if it answers in
/// neither way.
Result<Client> reach_member(const ConnectionWords& words, const Address& address);

}  // namespace flotilla::cli

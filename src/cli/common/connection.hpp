// How the verbs reach a running cluster. The address of any member is enough.
#pragma once

#include <functional>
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
  std::string token_file = {};
  std::string token = {};
  std::vector<std::string> server_names = {};

  /// Sets `token` from its file, or else from the variable FLOTILLA_TOKEN. If it returns false, it has printed why.
  [[nodiscard]] bool load_token();
  /// Returns false if a member says that the token may not, and has then printed why.
  [[nodiscard]] bool may_administer() const;
  /// The same credentials and cluster for another member.
  ConnectionWords at(const std::string& address) const {
    return {{address}, secret, certificate, key, authority, cluster_id, token_file, token, server_names};
  }
};

/// Adds --cluster-id.
CLI::Option* add_cluster_id(CLI::App& verb, ClusterId& id, const std::string& description);
/// Adds -c, --cluster-id, and the options for a secret, a certificate or a token.
void add_connection(CLI::App& verb, ConnectionWords& words);

ClientOptions client_options(const ConnectionWords& words);
/// Talks to any member of the cluster. A local read must not move on to a member that was not named, so it needs `only_these`.
Result<Client> connect(const ConnectionWords& words, bool only_these = false);
/// Talks to the first member in `words` only.
Result<Client> connect_to_one(const ConnectionWords& words);
/// Talks to the member at `address`. If this program cannot reach it, a member in `words` relays. Fails if it answers in
/// neither way.
Result<Client> reach_member(const ConnectionWords& words, const Address& address);

/// Waits until a signal ends the process, the output fails, or `connected` says that the token is refused. Meanwhile, it says when no
/// member answers, because silence must mean that nothing changes. Returns the exit status.
int keep_following(const std::function<Result<void>()>& connected);

}  // namespace flotilla::cli

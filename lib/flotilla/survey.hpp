// Asks all members of a cluster how they are.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/survey.hpp>
//
//   options.listen = "127.0.0.1:0";
//   options.bootstrap = true;
//   auto db = flotilla::DB::open(options, {}).value();
//   db.barrier().get().value();  // now there is a leader
//   flotilla::Survey survey(db.client_options());
//   std::cout << flotilla::summary(survey.ask().health) << "\n";
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "flotilla/client.hpp"
#include "flotilla/health.hpp"

namespace flotilla {

/// Use it in one thread at a time.
class Survey {
 public:
  /// `options` name at least one member.
  explicit Survey(ClientOptions options) : options_(std::move(options)) {}

  struct Result {
    Health health;
    std::map<Address, Metrics> metrics;  ///< of the members that have answered
  };
  /// Takes up to two seconds if a member does not answer, or four if it also tries a relay. Slow lookups and long round
  /// trips extend that, up to ClientOptions::timeout for each address.
  Result ask();

 private:
  struct Asked {
    MemberAnswer answer;
    std::optional<Metrics> metrics;
  };
  Asked ask(const Address& address);

  const ClientOptions options_;
  std::vector<Address> last_members_;  ///< asked if none of the named members runs any more
  std::map<Address, Client> clients_;  ///< one for each member
};

}  // namespace flotilla

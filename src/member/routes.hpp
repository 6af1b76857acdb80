// Opens the services for other members, and passes what they receive to the part that it concerns.
#pragma once

#include "member/apply/applying.hpp"
#include "member/cluster/cluster_discovery.hpp"
#include "member/faults/faults.hpp"
#include "member/leader/leading.hpp"
#include "member/requests/requests.hpp"
#include "member/storage/storage.hpp"

namespace flotilla::member {

struct Receivers {
  Driver& driver;
  Applying& applying;
  ClusterDiscovery& discovery;
  Storage& storage;
  Leading& leading;
  Requests& requests;
  Faults& faults;
};

/// Requires: this member has a port. Thread: loop.
void open_services(const Context& context, const Receivers& to);

}  // namespace flotilla::member

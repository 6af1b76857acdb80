// How the traces of scenarios show configurations, entries and messages.
#pragma once

#include <string>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/entry.hpp"
#include "raft/message.hpp"

namespace flotilla::raft::testing {

std::string to_text(const Configuration& configuration);
std::string to_text(const Entry& entry);
std::string to_text(const std::vector<Entry>& entries);
/// Returns a message as text, for example "append after 3/1 [4/2 x] commit 3".
std::string to_text(const Message& message);

}  // namespace flotilla::raft::testing

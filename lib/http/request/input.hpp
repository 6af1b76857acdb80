// Reads the bodies and ids that clients send. It needs no connection, so tests/fuzz/http_fuzz.cpp can call it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/answer.hpp"
#include "flotilla/error.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/status.hpp"
#include "http/request/text.hpp"

namespace flotilla::http {

/// The steps of a batch, as a call of a standard command.
struct Steps {
  std::string_view command = "remove_batch";
  std::vector<std::string> args;
  std::map<std::string, bool> tables;  ///< those that the steps name, and whether one of them changes it
};
Result<Steps> parse_batch(std::string_view body);

/// Reads ?consistency=local, linearizable or at_least:INDEX.
Result<model::QueryOptions> consistency_of(const Target& target);

std::optional<NodeId> parse_node_id(std::string_view text);
/// Reads a member as GET /members writes it. The field `joining` has no effect, because the leader decides it.
Result<MemberInfo> parse_member(std::string_view body);
Result<std::vector<MemberInfo>> parse_members(std::string_view body);

/// The id of an event is the position of its subscriber: cluster, log entry and run.
std::string id_of(const FeedPosition& position);
std::optional<FeedPosition> parse_id(std::string_view id);

}  // namespace flotilla::http

#include "raft/scenario_text.hpp"

#include <fmt/format.h>

namespace flotilla::raft::testing {

std::string to_text(const Configuration& configuration) {
  const auto list = [](const std::vector<MemberInfo>& members) {
    std::string ids;
    for (const MemberInfo& member : members) {
      ids += (ids.empty() ? "" : " ") + std::to_string(member.id.value) + (member.voter ? "" : "L");
    }
    return ids;
  };
  std::string all = list(configuration.members);
  if (configuration.joint()) all += " & " + list(configuration.outgoing);
  return "{" + all + "}";
}

std::string to_text(const Entry& entry) {
  std::string what;
  switch (entry.type) {
    case EntryType::noop: what = "noop"; break;
    case EntryType::command: what = std::string(entry.payload.view()); break;
    case EntryType::session: what = "session"; break;
    case EntryType::configuration:
      what = to_text(decode_configuration(entry.payload.view()).value_or(Configuration{}));
      break;
  }
  return fmt::format("{}/{}{}{}", entry.index.value, entry.term.value, what.empty() ? "" : " ", what);
}

std::string to_text(const std::vector<Entry>& entries) {
  std::string all;
  for (const Entry& entry : entries) all += (all.empty() ? "" : ", ") + to_text(entry);
  return "[" + all + "]";
}

namespace {

struct BodyText {
  std::string operator()(const VoteRequest& body) const {
    return fmt::format("{}vote?{} last {}/{}", body.pre ? "pre" : "", body.transfer ? " (ordered)" : "",
                       body.last_index.value, body.last_term.value);
  }
  std::string operator()(const VoteReply& body) const {
    return fmt::format("{}vote {}", body.pre ? "pre" : "", body.granted ? "yes" : "no");
  }
  std::string operator()(const AppendRequest& body) const {
    return fmt::format("append after {}/{} {} commit {}", body.prev_index.value, body.prev_term.value,
                       to_text(body.entries), body.commit_index.value);
  }
  std::string operator()(const AppendReply& body) const {
    if (body.accepted)
      return fmt::format("appended up to {}{}", body.match_index.value, body.rejected_index ? " full" : "");
    return fmt::format("rejected after {} conflict {}/{} last {}", body.rejected_index.value, body.conflict_index.value,
                       body.conflict_term.value, body.last_index.value);
  }
  std::string operator()(const Heartbeat& body) const {
    return fmt::format("heartbeat commit {} round {}", body.commit_index.value, body.read_round);
  }
  std::string operator()(const HeartbeatReply& body) const { return fmt::format("alive round {}", body.read_round); }
  std::string operator()(const ReadIndexRequest& body) const { return fmt::format("read? {}", body.id); }
  std::string operator()(const ReadIndexReply& body) const {
    if (!body.accepted) return fmt::format("read {} refused", body.id);
    return fmt::format("read {} at {}", body.id, body.read_index.value);
  }
  std::string operator()(const TimeoutNow&) const { return "timeout now"; }
  std::string operator()(const SnapshotRequest& body) const {
    return fmt::format("snapshot {}/{} {}", body.index.value, body.index_term.value, to_text(body.configuration));
  }
  std::string operator()(const SnapshotReply& body) const {
    return body.accepted ? fmt::format("installed up to {}", body.match_index.value) : "not installed";
  }
};

}  // namespace

std::string to_text(const Message& message) {
  return fmt::format("{} -> {} t{} {}", message.from.value, message.to.value, message.term.value,
                     std::visit(BodyText{}, message.body));
}

}  // namespace flotilla::raft::testing

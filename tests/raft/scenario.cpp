#include "raft/scenario.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <sstream>
#include <tuple>

#include <fmt/format.h>

#include "raft/scenario_text.hpp"

namespace flotilla::raft::testing {
namespace {

std::uint64_t number(const std::string& word) {
  char* end = nullptr;
  const std::uint64_t value = std::strtoull(word.c_str(), &end, 10);
  if (word.empty() || *end != '\0') FAIL("not a number: ", word);
  return value;
}

/// Reads "3/2" as index 3 of term 2.
std::pair<Index, Term> position(const std::string& word) {
  const auto slash = word.find('/');
  if (slash == std::string::npos) FAIL("not index/term: ", word);
  return {Index{number(word.substr(0, slash))}, Term{number(word.substr(slash + 1))}};
}

/// The word that selects this kind of message.
struct BodyKind {
  std::string operator()(const VoteRequest& body) const { return body.pre ? "prevote?" : "vote?"; }
  std::string operator()(const VoteReply& body) const { return body.pre ? "prevote" : "vote"; }
  std::string operator()(const AppendRequest&) const { return "append"; }
  std::string operator()(const AppendReply& body) const { return body.accepted ? "appended" : "rejected"; }
  std::string operator()(const Heartbeat&) const { return "heartbeat"; }
  std::string operator()(const HeartbeatReply&) const { return "alive"; }
  std::string operator()(const ReadIndexRequest&) const { return "read?"; }
  std::string operator()(const ReadIndexReply&) const { return "read"; }
  std::string operator()(const TimeoutNow&) const { return "timeout"; }
  std::string operator()(const SnapshotRequest&) const { return "snapshot"; }
  std::string operator()(const SnapshotReply&) const { return "installed"; }
};

/// Reads "1 2 L3" as voters 1 and 2 and learner 3.
Configuration members_of(const std::vector<std::string>& words, std::size_t from) {
  Configuration configuration;
  for (std::size_t i = from; i < words.size() && words[i] != "empty"; ++i) {
    const bool is_learner = words[i][0] == 'L';
    const std::uint64_t id = number(is_learner ? words[i].substr(1) : words[i]);
    configuration.members.push_back(is_learner ? learner(id) : voter(id));
  }
  std::sort(configuration.members.begin(), configuration.members.end(),
            [](const MemberInfo& left, const MemberInfo& right) { return left.id < right.id; });
  return configuration;
}

std::vector<std::string> split(std::string list) {
  std::replace(list.begin(), list.end(), ',', ' ');
  std::istringstream in(list);
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

/// Reads "4/2:text", "4/2:noop" or "4/2:{1,2,L3&4,5}" as entry 4 of term 2.
Entry entry_of(const std::string& word) {
  const auto colon = word.find(':');
  const auto [index, term] = position(word.substr(0, colon));
  const std::string what = colon == std::string::npos ? "" : word.substr(colon + 1);
  Entry made{term, index, EntryType::command, 0, 0, SharedBytes(what)};
  if (what == "noop") made = Entry{term, index, EntryType::noop, 0, 0, {}};
  if (!what.empty() && what[0] == '{') {
    const std::string ids = what.substr(1, what.size() - 2);
    const auto bar = ids.find('&');
    Configuration configuration = members_of(split(ids.substr(0, bar)), 0);
    if (bar != std::string::npos) configuration.outgoing = members_of(split(ids.substr(bar + 1)), 0).members;
    made.type = EntryType::configuration;
    made.payload = SharedBytes(encode(configuration));
  }
  seal(made);
  return made;
}

}  // namespace

// --- The file

std::string Scenario::run(std::string_view file) {
  std::string result;
  std::istringstream in{std::string(file)};
  for (std::string line; std::getline(in, line);) {
    if (line.rfind("    ", 0) == 0) continue;
    result += line + "\n";
    if (line.empty() || line[0] == '#') continue;
    trace_.clear();
    std::istringstream words_in(line);
    Words words;
    for (std::string word; words_in >> word;) words.push_back(word);
    INFO("command: " << line);
    execute(words);
    result += trace_;
  }
  return result;
}

void Scenario::say(std::string line) {
  if (!quiet_) trace_ += "    " + std::move(line) + "\n";
}

std::vector<std::uint64_t> Scenario::all_members() const {
  std::vector<std::uint64_t> ids;
  for (std::uint64_t id = 1; id <= count_; ++id) ids.push_back(id);
  return ids;
}

void Scenario::execute(const Words& all) {
  Words words = all;
  quiet_ = words[0] == "quiet";
  if (quiet_) words.erase(words.begin());
  const bool known = execute_setup(words) || execute_time(words) || execute_disk(words) || execute_network(words) ||
                     execute_request(words) || execute_snapshot(words);
  if (!known) FAIL("unknown command: ", words[0]);
  quiet_ = false;
}

// --- Commands

bool Scenario::execute_setup(const Words& words) {
  const std::string& verb = words[0];
  if (verb == "members") {
    make_cluster(words);
  } else if (verb == "option") {
    set_option(words);
  } else if (verb == "log") {
    set_log(words);
  } else if (verb == "add") {
    for (std::size_t i = 1; i < words.size(); ++i) {
      cluster_->add(number(words[i]));
      count_ = std::max(count_, number(words[i]));
    }
  } else if (verb == "state") {
    show_state(words);
  } else if (verb == "logs") {
    show_log(words);
  } else if (verb == "progress") {
    show_progress(words);
  } else if (verb == "network") {
    show_network();
  } else {
    return false;
  }
  return true;
}

void Scenario::make_cluster(const Words& words) {
  count_ = number(words[1]);
  Configuration configuration = members_of(words, 2);
  if (words.size() == 2) {
    for (std::uint64_t id = 1; id <= count_; ++id) configuration.members.push_back(voter(id));
  }
  const auto adjustments = adjustments_;
  cluster_ = std::make_unique<Cluster>(count_, configuration, [adjustments](CoreOptions& options) {
    for (const auto& adjust : adjustments) adjust(options);
  });
  cluster_->serve = false;
  observe();
}

void Scenario::set_option(const Words& words) {
  static const std::map<std::string, std::size_t CoreOptions::*> sizes{
      {"append_bytes_max", &CoreOptions::append_bytes_max},
      {"inflight_bytes_max", &CoreOptions::inflight_bytes_max},
      {"inflight_messages_max", &CoreOptions::inflight_messages_max},
      {"uncommitted_bytes_max", &CoreOptions::uncommitted_bytes_max},
      {"tail_bytes_max", &CoreOptions::tail_bytes_max},
      {"committed_bytes_max", &CoreOptions::committed_bytes_max},
      {"unapplied_bytes_max", &CoreOptions::unapplied_bytes_max},
      {"payload_bytes_max", &CoreOptions::payload_bytes_max},
  };
  const std::uint64_t value = number(words.at(2));
  if (words[1] == "storage_stall_ticks") {
    adjustments_.push_back(
        [value](CoreOptions& options) { options.storage_stall_ticks = static_cast<unsigned>(value); });
    return;
  }
  const auto member = sizes.at(words[1]);
  adjustments_.push_back([member, value](CoreOptions& options) { options.*member = value; });
}

/// log ID TERM... [term T] [vote V] [commit C]: the log on disk before the member starts. "2:{1,2}" is a configuration.
void Scenario::set_log(const Words& words) {
  const std::uint64_t id = number(words[1]);
  std::vector<Entry> entries;
  HardState hard_state;
  Index commit_index;
  for (std::size_t i = 2; i < words.size(); ++i) {
    if (words[i] == "term") {
      hard_state.term = Term{number(words.at(++i))};
    } else if (words[i] == "vote") {
      hard_state.voted_for = node_id(number(words.at(++i)));
    } else if (words[i] == "commit") {
      commit_index = Index{number(words.at(++i))};
    } else {
      const auto colon = words[i].find(':');
      const std::string what = colon == std::string::npos ? "" : words[i].substr(colon);
      entries.push_back(entry_of(fmt::format("{}/{}{}", entries.size() + 1, words[i].substr(0, colon), what)));
      hard_state.term = std::max(hard_state.term, entries.back().term);
    }
  }
  cluster_->replace_log(id, std::move(entries), hard_state, commit_index);
}

bool Scenario::execute_time(const Words& words) {
  const std::string& verb = words[0];
  const auto times = [&](std::size_t at) { return words.size() > at ? number(words[at]) : 1; };
  if (verb == "tick") {
    for (std::uint64_t i = 0; i < times(2); ++i) cluster_->tick(number(words[1]));
  } else if (verb == "ticks") {
    // Advances the clocks of all members, and runs everything that follows.
    cluster_->tick_all(static_cast<unsigned>(times(1)));
  } else if (verb == "settle") {
    cluster_->settle();
  } else if (verb == "campaign") {
    cluster_->core(number(words[1])).campaign();
    cluster_->take(number(words[1]));
  } else if (verb == "elect") {
    quiet_ = true;
    cluster_->elect(number(words[1]));
    cluster_->settle();
  } else if (verb == "forget_leader") {
    quiet_ = true;
    cluster_->forget_leader();
    cluster_->network.clear();
  } else {
    return false;
  }
  return true;
}

bool Scenario::execute_disk(const Words& words) {
  const std::string& verb = words[0];
  if (verb == "hold") {
    for (std::size_t i = 1; i < words.size(); ++i) cluster_->hold_writes(number(words[i]));
  } else if (verb == "release") {
    for (std::size_t i = 1; i < words.size(); ++i) {
      cluster_->release_writes(number(words[i]));
      cluster_->take(number(words[i]));
    }
  } else if (verb == "sync") {
    if (!cluster_->sync_one(number(words[1]))) say("nothing to write");
    cluster_->take(number(words[1]));
  } else if (verb == "crash") {
    for (std::size_t i = 1; i < words.size(); ++i) cluster_->crash(number(words[i]));
  } else if (verb == "start") {
    for (std::size_t i = 1; i < words.size(); ++i) cluster_->start(number(words[i]));
  } else if (verb == "restart") {
    for (std::size_t i = 1; i < words.size(); ++i) cluster_->restart(number(words[i]));
  } else if (verb == "trim") {
    cluster_->trim(number(words[1]), Index{number(words.at(2))});
  } else {
    return false;
  }
  return true;
}

bool Scenario::execute_network(const Words& words) {
  const std::string& verb = words[0];
  if (verb == "deliver") {
    deliver(words, false);
  } else if (verb == "repeat") {
    deliver(words, true);
  } else if (verb == "drop") {
    drop(words);
  } else if (verb == "cut") {
    cluster_->cut(number(words[1]), number(words.at(2)));
  } else if (verb == "isolate") {
    cluster_->isolate(number(words[1]));
  } else if (verb == "split") {
    std::vector<std::uint64_t> left, right;
    const auto bar = std::find(words.begin() + 1, words.end(), "|");
    for (auto word = words.begin() + 1; word != words.end(); ++word) {
      if (word != bar) (word < bar ? left : right).push_back(number(*word));
    }
    cluster_->split(left, right);
  } else if (verb == "heal") {
    cluster_->heal();
    cluster_->filter = nullptr;
  } else if (verb == "lose") {
    // All messages that match are lost from now on.
    const Words selection(words.begin() + 1, words.end());
    cluster_->filter = [this, selection](const Message& message) { return !selected(message, selection, 0); };
  } else if (verb == "unreachable") {
    cluster_->core(number(words[1])).unreachable(node_id(number(words.at(2))), words.size() > 3);
    cluster_->take(number(words[1]));
  } else if (verb == "message") {
    inject(words);
  } else {
    return false;
  }
  return true;
}

/// [from F] [to T] [kind K]. Without words, every message matches.
bool Scenario::selected(const Message& message, const Words& words, std::size_t from) const {
  for (std::size_t i = from; i + 1 < words.size(); i += 2) {
    const std::string& wanted = words[i + 1];
    if (words[i] == "from" && message.from != node_id(number(wanted))) return false;
    if (words[i] == "to" && message.to != node_id(number(wanted))) return false;
    if (words[i] == "kind" && std::visit(BodyKind{}, message.body) != wanted) return false;
  }
  return true;
}

/// Delivers the matching messages that are in the network now, but not those that they cause.
void Scenario::deliver(const Words& words, bool twice) {
  std::deque<Message> all;
  all.swap(cluster_->network);
  std::deque<Message> chosen;
  for (Message& message : all) (selected(message, words, 1) ? chosen : cluster_->network).push_back(message);
  for (const Message& message : chosen) {
    if (!cluster_->passes(message)) {
      say("lost: " + to_text(message));
      continue;
    }
    for (int i = 0; i < (twice ? 2 : 1); ++i) {
      say("to " + std::to_string(message.to.value) + ": " + to_text(message));
      cluster_->core(message.to.value).step(message);
      cluster_->take(message.to.value);
    }
  }
}

void Scenario::drop(const Words& words) {
  std::erase_if(cluster_->network, [&](const Message& message) {
    if (!selected(message, words, 1)) return false;
    say("dropped: " + to_text(message));
    return true;
  });
}

/// message F T TERM KIND ...: delivers a message as if F had sent it.
void Scenario::inject(const Words& words) {
  const std::uint64_t from = number(words.at(1));
  const std::uint64_t to = number(words.at(2));
  const std::uint64_t term = number(words.at(3));
  const std::string& kind = words.at(4);
  const auto has = [&](const char* word) { return std::find(words.begin(), words.end(), word) != words.end(); };
  const auto value = [&](std::size_t at) { return words.size() > at ? number(words[at]) : 0; };
  Body body = [&]() -> Body {
    if (kind == "vote?" || kind == "prevote?") {
      const auto [index, last_term] = position(words.at(5));
      return VoteRequest{kind == "prevote?", has("ordered"), index, last_term};
    }
    if (kind == "vote" || kind == "prevote") {
      return VoteReply{kind == "prevote", words.at(5) == "yes"};
    }
    if (kind == "append") {
      const auto [prev, prev_term] = position(words.at(5));
      AppendRequest request{prev, prev_term, Index{value(6)}, {}};
      for (std::size_t i = 7; i < words.size(); ++i) request.entries.push_back(entry_of(words[i]));
      return request;
    }
    if (kind == "appended") {
      return AppendReply{.accepted = true, .match_index = Index{value(5)}};
    }
    if (kind == "rejected") {
      AppendReply reply{.accepted = false, .rejected_index = Index{value(5)}, .last_index = Index{value(6)}};
      if (words.size() > 7) std::tie(reply.conflict_index, reply.conflict_term) = position(words[7]);
      return reply;
    }
    if (kind == "heartbeat") {
      return Heartbeat{Index{value(5)}, value(6)};
    }
    if (kind == "alive") {
      return HeartbeatReply{value(5)};
    }
    if (kind == "read?") {
      return ReadIndexRequest{value(5)};
    }
    if (kind == "read") {
      return ReadIndexReply{value(5), words.size() > 6, Index{value(6)}};
    }
    if (kind == "timeout") {
      return TimeoutNow{};
    }
    if (kind == "snapshot") {
      const auto [index, index_term] = position(words.at(5));
      return SnapshotRequest{index, index_term, members_of(words, 6)};
    }
    if (kind == "installed") {
      return SnapshotReply{words.size() > 5, Index{value(5)}};
    }
    FAIL("unknown message: ", kind);
    return {};
  }();
  const std::uint64_t before = cluster_->core(to).ignored_messages();
  cluster_->send(from, to, term, std::move(body));
  if (cluster_->core(to).ignored_messages() > before) say(fmt::format("{} ignores it", to));
}

bool Scenario::execute_request(const Words& words) {
  const std::string& verb = words[0];
  if (verb == "propose") {
    const std::uint64_t id = number(words[1]);
    for (std::size_t i = 2; i < words.size(); ++i) {
      const auto position = cluster_->core(id).propose(EntryType::command, SharedBytes(words[i]), 0);
      if (!position.has_value()) say(fmt::format("{} refuses: {}", words[i], position.error().message()));
    }
    cluster_->take(id);
  } else if (verb == "change") {
    change(words);
  } else if (verb == "read") {
    for (std::size_t i = 2; i < words.size(); ++i) cluster_->core(number(words[1])).request_read(number(words[i]));
    cluster_->take(number(words[1]));
  } else if (verb == "transfer") {
    const auto begun = cluster_->core(number(words[1])).transfer_leadership(node_id(number(words.at(2))));
    if (!begun.has_value()) say("refused: " + begun.error().message());
    cluster_->take(number(words[1]));
  } else {
    return false;
  }
  return true;
}

void Scenario::change(const Words& words) {
  const std::uint64_t id = number(words[1]);
  const auto position = cluster_->core(id).propose_configuration(members_of(words, 2), 0);
  if (!position.has_value()) say("refused: " + position.error().message());
  cluster_->take(id);
}

bool Scenario::execute_snapshot(const Words& words) {
  const std::string& verb = words[0];
  if (verb == "answer_log_reads") {
    cluster_->serve_log_reads(number(words[1]));
  } else if (verb == "serve") {
    cluster_->serve = true;
  } else if (verb == "send_snapshots") {
    cluster_->serve_snapshots(number(words[1]));
  } else if (verb == "snapshot_failed") {
    cluster_->member(number(words[1])).snapshot_sends.clear();
    cluster_->core(number(words[1])).snapshot_failed(node_id(number(words.at(2))));
    cluster_->take(number(words[1]));
  } else if (verb == "install") {
    const std::uint64_t id = number(words[1]);
    if (words.size() > 2) {
      // Installs a snapshot whose file says this. The trace does not show what is written.
      const auto [index, index_term] = position(words[2]);
      const Index configuration_index{words.size() > 3 ? number(words[3]) : 0};
      cluster_->core(id).snapshot_installed({index, index_term, members_of(words, 4), configuration_index, 0});
      const Facts facts = cluster_->core(id).facts();
      say(fmt::format("{} commit {} last {}/{}", id, facts.commit_index.value, facts.last_index.value,
                      facts.last_term.value));
      for (const Message& message : cluster_->core(id).take_ready().messages) say(to_text(message));
    } else if (!cluster_->member(id).offer.has_value() || !cluster_->member(id).received.has_value()) {
      say("nothing to install");
    } else {
      cluster_->install(id);
    }
  } else if (verb == "refuse") {
    cluster_->member(number(words[1])).offer.reset();
    cluster_->core(number(words[1])).snapshot_refused();
    cluster_->take(number(words[1]));
  } else {
    return false;
  }
  return true;
}

// --- The trace

void Scenario::observe() {
  cluster_->on_ready = [this](std::uint64_t id, const Ready& ready) { trace_ready(id, ready); };
  cluster_->on_sync = [this](std::uint64_t id, const Ready& ready) {
    if (ready.must_write() && !cluster_->member(id).auto_sync)
      say(fmt::format("{} is durable up to Ready {}", id, ready.sequence));
    for (const Message& message : ready.messages_after_sync) say(to_text(message));
  };
}

void Scenario::trace_ready(std::uint64_t id, const Ready& ready) {
  const Core& core = cluster_->core(id);
  if (ready.role_changed) {
    const NodeId leader = core.leader_id();
    say(fmt::format("{} is {} in term {}{}", id, to_string(core.role()), core.term().value,
                    leader && leader != node_id(id) ? fmt::format(" of {}", leader.value) : ""));
  }
  if (ready.configuration_changed) say(fmt::format("{} is in {}", id, to_text(core.configuration())));
  for (const Message& message : ready.messages) say(to_text(message));
  if (ready.hard_state.has_value()) {
    say(fmt::format("{} writes term {} vote {}", id, ready.hard_state->term.value, ready.hard_state->voted_for.value));
  }
  if (ready.log_restart.has_value()) say(fmt::format("{} resets its log after {}", id, ready.log_restart->index.value));
  if (!ready.entries.empty()) say(fmt::format("{} writes {}", id, to_text(ready.entries)));
  if (!ready.committed.empty()) say(fmt::format("{} applies {}", id, to_text(ready.committed)));
  for (const ReadState& read : ready.reads) {
    say(read.read_index.has_value() ? fmt::format("{} reads {} at {}", id, read.id, read.read_index->value)
                                    : fmt::format("{} cannot read {}", id, read.id));
  }
  for (const LogRead& read : ready.log_reads)
    say(fmt::format("{} needs its log from {} for {}", id, read.first_index.value, read.follower.value));
  for (const SnapshotSend& send : ready.snapshot_sends)
    say(fmt::format("{} needs a snapshot for {}", id, send.receiver.value));
  if (ready.snapshot_offer.has_value())
    say(fmt::format("{} is offered a snapshot at {}", id, ready.snapshot_offer->index.value));
}

void Scenario::show_state(const Words& words) {
  std::vector<std::uint64_t> ids;
  for (std::size_t i = 1; i < words.size(); ++i) ids.push_back(number(words[i]));
  for (std::uint64_t id : ids.empty() ? all_members() : ids) {
    if (!cluster_->up(id)) {
      say(fmt::format("{} is down", id));
      continue;
    }
    const Facts facts = cluster_->core(id).facts();
    say(fmt::format("{} {} term {} vote {} leader {} commit {} stable {} last {}/{} {}", id, to_string(facts.role),
                    facts.term.value, facts.voted_for.value, facts.leader_id.value, facts.commit_index.value,
                    facts.stable_index.value, facts.last_index.value, facts.last_term.value,
                    to_text(cluster_->core(id).configuration())));
  }
}

void Scenario::show_log(const Words& words) {
  std::vector<std::uint64_t> ids;
  for (std::size_t i = 1; i < words.size(); ++i) ids.push_back(number(words[i]));
  for (std::uint64_t id : ids.empty() ? all_members() : ids) {
    const Disk& disk = cluster_->disk(id);
    const std::string base =
        disk.base.index ? fmt::format("after {}/{} ", disk.base.index.value, disk.base.term.value) : "";
    say(fmt::format("{} term {} vote {} {}{}", id, disk.hard_state.term.value, disk.hard_state.voted_for.value, base,
                    to_text(disk.entries)));
  }
}

void Scenario::show_progress(const Words& words) {
  const std::uint64_t id = number(words[1]);
  for (std::uint64_t other : all_members()) {
    const Progress* progress = cluster_->core(id).progress(node_id(other));
    if (progress == nullptr) continue;
    static const char* const modes[] = {"probe", "replicate", "snapshot"};
    say(fmt::format("{} {} match {} next {} in flight {}{}{}{}", other, modes[static_cast<int>(progress->mode())],
                    progress->match_index().value, progress->next_index().value, progress->inflight_messages(),
                    progress->paused() ? " paused" : "", progress->leaving ? " leaving" : "",
                    cluster_->core(id).caught_up(node_id(other)) ? "" : " behind"));
  }
}

void Scenario::show_network() {
  if (cluster_->network.empty()) say("nothing");
  for (const Message& message : cluster_->network) say(to_text(message));
}

}  // namespace flotilla::raft::testing

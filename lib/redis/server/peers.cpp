#include "redis/server/peers.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "flotilla/detail/host.hpp"
#include "flotilla/encoding.hpp"
#include "redis/resp/writer.hpp"

namespace flotilla::redis {
namespace {

constexpr auto peers_query = "__redis";

Channel::Kind kind_of_name(std::string_view name) {
  const auto kind = static_cast<unsigned char>(name.at(0));
  if (kind >= Channel::kinds) throw std::out_of_range("this kind of channel is not known");
  return static_cast<Channel::Kind>(kind);
}

}  // namespace

Peers::Peers(DB& db, Channels& channels)
    : db_(db),
      channels_(channels),
      offer_(detail::Host(db).offer_query(peers_query, [this](const ReadTxn&, const Args& question) {
        return Result<Bytes>(encode_value(answer(question)));
      })) {}

NameCounts Peers::answer(const Args& question) {
  NameCounts counts;
  if (question[0] == "masters") {
    for (const std::string& name : master_names()) counts[name] = 1;
  }
  for (std::size_t i = 1; i < question.size(); ++i) {
    const Channel::Kind kind = kind_of_name(question[i]);
    const std::string_view name = question[i].substr(1);
    if (question[0] == "names") {
      for (std::string& found : channels_.names(kind, name)) counts.emplace(std::move(found), 1);
      continue;
    }
    const std::size_t count =
        question[0] == "receivers" ? channels_.receivers(kind, name) : channels_.subscribers(kind, name);
    if (count > 0) counts.emplace(question[i], count);
  }
  return counts;
}

void Peers::send(Peer& peer, const std::vector<Bytes>& question,
                 const std::function<void(const Result<NameCounts>&)>& done) {
  const auto on_answer = [health = peer.health, done](const Result<model::Answer<Bytes>>& answer) {
    NameCounts counts;
    const Errc code = answer ? Errc{} : answer.error().errc();
    const bool has_failed =
        answer ? !decode_value(answer->value, counts) : code == Errc::command_failed || code == Errc::entry_too_large;
    // A member without a Redis server counts as down, because it is of no use to a client.
    health->is_down = !answer && !has_failed;
    health->is_known = true;
    if (has_failed) return done(fail(answer ? Error(Errc::version_unsupported) : answer.error()));
    const Result<NameCounts> decoded(std::move(counts));
    done(decoded);
  };
  peer.client.query(peers_query, question, on_answer, {.consistency = Consistency::local, .timeout = answer_timeout});
}

std::shared_ptr<PeerAnswers> Peers::ask(const std::vector<Bytes>& question, const std::shared_ptr<Mailbox>& mailbox) {
  auto poll = std::make_shared<PeerAnswers>();
  const std::lock_guard lock(mutex_);
  for (auto& [address, peer] : peers_) {
    if (peer.health->is_down) continue;
    ++poll->awaited;
    send(peer, question, [poll, mailbox](const Result<NameCounts>& counts) {
      const std::lock_guard adding(poll->mutex);
      if (!counts) poll->failure = counts.error().message();
      for (const auto& [name, count] : counts.value_or(NameCounts())) poll->sum[name] += count;
      if (--poll->awaited == 0) mailbox->ring();
    });
  }
  return poll;
}

void Peers::refresh() {
  Status status = db_.status();
  std::erase_if(status.members, [&](const MemberInfo& member) { return member.id == status.node_id; });
  const std::lock_guard lock(mutex_);
  std::erase_if(peers_, [&](const auto& peer) {
    return std::ranges::count(status.members, peer.first, &MemberInfo::address) == 0;
  });
  for (const MemberInfo& member : status.members) {
    if (peers_.contains(member.address)) continue;
    ClientOptions options = db_.client_options();
    options.addresses = {member.address};
    options.only_these = true;
    options.cluster_id = status.cluster_id;
    if (auto client = Client::open(std::move(options))) peers_.emplace(member.address, Peer{std::move(*client)});
  }
  for (auto& [address, peer] : peers_) {
    if (peer.health->is_asked.exchange(true)) continue;
    send(peer, {"masters"}, [this, health = peer.health](const Result<NameCounts>& names) {
      for (const auto& name : names.value_or(NameCounts())) add_master_name(name.first);
      health->is_asked = false;
    });
  }
}

bool Peers::knows_all() const {
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(peers_, [](const auto& peer) { return peer.second.health->is_known.load(); });
}

bool Peers::is_down(const Address& address) const {
  const std::lock_guard lock(mutex_);
  const auto peer = peers_.find(address);
  return peer != peers_.end() && peer->second.health->is_down;
}

std::set<std::string> Peers::master_names() const {
  const std::lock_guard lock(names_mutex_);
  return master_names_;
}

void Peers::add_master_name(std::string_view name) {
  constexpr std::size_t names_max = 64;
  constexpr std::size_t name_bytes_max = 256;
  // Clients split a Sentinel event at spaces, so a name that contains one could redirect them to any address.
  if (name.empty() || name.size() > name_bytes_max ||
      std::ranges::any_of(name, [](unsigned char byte) { return byte <= ' '; }))
    return;
  const std::lock_guard lock(names_mutex_);
  if (master_names_.size() < names_max) master_names_.emplace(name);
}

}  // namespace flotilla::redis

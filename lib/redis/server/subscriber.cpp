// SUBSCRIBE and its relatives, and how messages reach the client.
#include "redis/server/subscriber.hpp"
#include "flotilla/detail/host.hpp"

#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"

namespace flotilla::redis {
namespace {

/// `name` is in small letters.
Channel::Kind kind_of_subscription(std::string_view name) {
  return name[0] == 'p'                                   ? Channel::pattern
         : name == "ssubscribe" || name == "sunsubscribe" ? Channel::shard
                                                          : Channel::plain;
}

Index newest_index(DB& db) {
  const ReadResult txn = detail::Host(db).read();
  if (!txn) refuse(text_of(txn.error()));
  return txn->index();
}

}  // namespace

void Subscriber::deliver_messages() {
  const std::vector<Letter> letters = connection_.mailbox()->take();
  if (letters.empty() || !sign_in_.refresh_user()) return;
  for (const Letter& letter : letters) {
    if (letter.kind != Letter::invalidation) {
      if (letter.kind == Letter::message || connection_.protocol() == 3) connection_.push(*letter.reply);
    } else if (connection_.protocol() == 3 || is_subscribed()) {
      Writer out;
      out.array(connection_.protocol() == 3 ? 2 : 3);
      if (connection_.protocol() == 2) out.bulk("message");
      out.bulk(connection_.protocol() == 3 ? "invalidate" : "__redis__:invalidate");
      out.append(*letter.reply);
      connection_.push(out.take());
    }
  }
}

/// Waits until the feed has passed on everything that this member has applied. A new subscription tells when that is,
/// because the feed's thread makes its first call after all calls that were due before.
asio::awaitable<bool> Subscriber::catch_up(const LazyFeed& feed) {
  if (const ReadResult txn = detail::Host(server_.db).read(); !txn || !feed.is_behind(txn->index()))
    co_return txn.has_value();
  const auto reached = std::make_shared<std::atomic<bool>>(false);
  Subscribe nothing;
  nothing.topic = "redis:nothing";
  const Result<Subscription> marker =
      server_.db.subscribe(nothing, [reached, mailbox = connection_.mailbox()](const News&) {
        *reached = true;
        mailbox->ring();
      });
  const auto deadline = Clock::now() + std::chrono::seconds(30);
  while (marker && connection_.is_open() && !*reached && Clock::now() < deadline)
    co_await connection_.sleep_until(deadline);
  co_return reached->load();
}

asio::awaitable<void> Subscriber::await(const PeerAnswers& poll) {
  while (poll.awaited > 0) co_await connection_.sleep_until(Clock::now() + Peers::answer_timeout);
}

/// What happens after the reply to the client must not be missed.
asio::awaitable<void> Subscriber::begin_feed(LazyFeed& feed) {
  feed.begin();
  const bool begun = co_await catch_up(feed);
  if (!begun)
    throw Refusal{"TRYAGAIN this member cannot follow the changes now. The command had no effect. Use another member"};
}

void Subscriber::join(Channel::Kind kind, std::string_view name, Index since) {
  if (!channels_[kind].emplace(name).second) return;
  server_.channels.subscribe(kind, name, connection_.mailbox(), since);
  connection_.mailbox()->hold_more(Held::subscriptions, indexed_bytes(name));
  route_events(kind, name);
}

void Subscriber::confirm(const std::string& what, std::optional<std::string_view> name) {
  const bool shard = kind_of_subscription(what) == Channel::shard;
  Writer out;
  out.array(3);
  out.bulk(what);
  name ? out.bulk(*name) : out.null();
  out.integer(shard ? std::ssize(channels_[Channel::shard])
                    : std::ssize(channels_[Channel::plain]) + std::ssize(channels_[Channel::pattern]));
  connection_.push(out.take());
}

asio::awaitable<void> Subscriber::subscribe(const Words& words) {
  co_await begin_feed(server_.channels.feed());
  sign_in_.require_rights(words);
  const std::string what = lower(words[0]);
  const Index since = newest_index(server_.db);
  for (std::size_t i = 1; i < words.size() && !connection_.mailbox()->is_expelled(); ++i) {
    join(kind_of_subscription(what), words[i], since);
    confirm(what, words[i]);
  }
  watch_leader();
}

/// An application that listens to all its own channels does not expect those of Sentinel.
void Subscriber::route_events(Channel::Kind kind, std::string_view name) {
  const bool is_pattern = kind == Channel::pattern && (has_asked_sentinel_ || name.find_first_of("*?") != 0);
  for (const std::string_view channel : sentinel_channels) {
    if (is_pattern ? Matcher().try_match(name, channel).value_or(false) : kind == Channel::plain && name == channel) {
      sentinel_routes_.emplace(kind, name, channel);
      connection_.mailbox()->hold_more(Held::subscriptions, indexed_bytes(name));
    }
  }
}

void Subscriber::forget_routes(Channel::Kind kind, const std::string& name) {
  for (const std::string_view channel : sentinel_channels) {
    if (sentinel_routes_.erase({kind, name, channel}) > 0)
      connection_.mailbox()->hold_less(Held::subscriptions, indexed_bytes(name));
  }
}

void Subscriber::watch_leader() {
  if (sentinel_routes_.empty()) return;
  const Peers& peers = server_.peers(connection_.executor());
  const Topology now = server_.topology();
  const Topology before = std::exchange(known_topology_, now).value_or(now);
  // A member that is cut off hears of no successor, so its clients must ask another one.
  if (now.master.empty() && !before.master.empty()) return connection_.mailbox()->expel();
  for (const auto& change :
       now.master.empty() ? std::vector<Topology::Change>() : now.changes_since(before, peers.master_names())) {
    for (const auto& [kind, name, channel] : sentinel_routes_) {
      if (channel != change.channel) continue;
      Writer out;
      write_all(out, kind == Channel::pattern ? Words{"pmessage", name, channel, change.message}
                                              : Words{"message", channel, change.message});
      connection_.mailbox()->post({Letter::message, out.take()});
    }
  }
  leader_check_.expires_after(peer_refresh_interval);
  leader_check_.async_wait(connection_.guarded([this](const boost::system::error_code& error) {
    if (!error) watch_leader();
  }));
}

asio::awaitable<void> Subscriber::monitor(const Words& words) {
  co_await begin_feed(server_.channels.feed());
  sign_in_.require_rights(words);
  join(Channel::monitor, "", newest_index(server_.db));
  connection_.status("OK");
}

asio::awaitable<void> Subscriber::unsubscribe(const Words& words) {
  co_await catch_up(server_.channels.feed());  // the client first gets all messages that were sent before
  const std::string what = lower(words[0]);
  const Channel::Kind kind = kind_of_subscription(what);
  std::vector<std::string> wanted(words.begin() + 1, words.end());
  if (wanted.empty()) wanted.assign(channels_[kind].begin(), channels_[kind].end());
  for (const std::string& name : wanted) server_.channels.unsubscribe(kind, name, connection_.mailbox());
  deliver_messages();  // after the confirmation, the client would take a message for a reply
  if (wanted.empty()) confirm(what, std::nullopt);
  for (const std::string& name : wanted) {
    if (channels_[kind].erase(name) > 0) connection_.mailbox()->hold_less(Held::subscriptions, indexed_bytes(name));
    forget_routes(kind, name);
    confirm(what, name);
  }
}

void Subscriber::unsubscribe_all() {
  sentinel_routes_.clear();
  for (unsigned char kind = 0; kind < Channel::kinds; ++kind) {
    for (const std::string& name : channels_[kind])
      server_.channels.unsubscribe(Channel::Kind(kind), name, connection_.mailbox());
    channels_[kind].clear();
  }
  if (connection_.mailbox()) connection_.mailbox()->hold(Held::subscriptions, 0);
}

bool Subscriber::is_allowed_by(const User& rights) const {
  constexpr std::array<std::string_view, Channel::kinds> commands = {"subscribe", "ssubscribe", "monitor",
                                                                     "psubscribe"};
  for (std::size_t kind = 0; kind < commands.size(); ++kind) {
    Words words{commands[kind]};
    words.insert(words.end(), channels_[kind].begin(), channels_[kind].end());
    if (words.size() > 1 && rights.objection(words, *server_.table)) return false;
  }
  return true;
}

asio::awaitable<void> handlers::subscribe(Session& session, const Words& words) {
  return session.subscriber.subscribe(words);
}

asio::awaitable<void> handlers::unsubscribe(Session& session, const Words& words) {
  return session.subscriber.unsubscribe(words);
}

asio::awaitable<void> handlers::monitor(Session& session, const Words& words) {
  return session.subscriber.monitor(words);
}

/// `what` is the subcommand of PUBSUB.
static std::vector<Bytes> question_for(std::string_view what, const Words& words) {
  const char kind = what == "numpat" ? Channel::pattern : what.starts_with("shard") ? Channel::shard : Channel::plain;
  const bool counts = what.ends_with("numsub");
  if (!counts && words.size() > 3) throw Refusal{std::string(syntax_error)};
  std::vector<Bytes> question{counts ? "subscribers" : "names"};
  for (std::size_t i = 2; i < words.size(); ++i) question.push_back(kind + Bytes(words[i]));
  if (!counts && words.size() == 2) question.push_back(kind + Bytes("*"));
  return question;
}

asio::awaitable<void> handlers::pubsub(Session& session, const Words& words) {
  const std::string what = lower(words[1]);
  const std::vector<Bytes> question = question_for(what, words);
  Peers& peers = session.server->peers(session.connection.executor());
  NameCounts all = peers.answer(Args(Words(question.begin(), question.end())));
  const std::shared_ptr<PeerAnswers> poll = peers.ask(question, session.connection.mailbox());
  co_await session.subscriber.await(*poll);
  if (!poll->failure.empty()) refuse("ERR another member cannot answer this: " + poll->failure);
  for (const auto& other : poll->sum) all[other.first] += other.second;
  Writer out;
  if (what == "numpat") {
    out.integer(std::ssize(all));
  } else if (what.ends_with("channels")) {
    out.array(all.size());
    for (const auto& channel : all) out.bulk(channel.first);
  } else {
    out.array(2 * (words.size() - 2));
    for (std::size_t i = 2; i < words.size(); ++i) {
      out.bulk(words[i]);
      out.integer(static_cast<std::int64_t>(all[question[i - 1]]));
    }
  }
  session.connection.append(out);
}

}  // namespace flotilla::redis

// A client uses a database from a program that is not a member of the cluster.
//
//   #include <iostream>
//   #include <flotilla/client.hpp>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/standard.hpp>
//
//   flotilla::Options member = options;  // usually, the members are other processes on other machines
//   member.listen = "127.0.0.1:0";
//   member.bootstrap = true;
//   auto db = flotilla::DB::open(member, flotilla::standard_commands()).value();
//
//   auto client = flotilla::Client::open({.addresses = {db.status().listen}}).value();
//   client.command("put", {"accounts", "alice", "90"}).get().value();
//   std::cout << "alice has " << client.get("accounts", "alice").value().value_or("no account") << "\n";
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <future>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/db.hpp"

namespace flotilla {

namespace detail {
class ClientImpl;
class RemoteFeed;
struct ClientAccess;
struct SchemaRows;  // model/recorded.hpp
}  // namespace detail

struct ClientOptions {
  /// Addresses of some members. It is enough if one answers, because the client learns the others from it. Required.
  std::vector<Address> addresses = {};
  /// If true, the client talks only to the members in `addresses`. If false, it talks to any member of their cluster.
  bool only_these = false;
  /// A client authenticates in the same way as a member; see Options. If the members have neither a secret nor an
  /// authority, they accept the programs of their own user and of root.
  std::filesystem::path secret_file = {};
  std::filesystem::path certificate_file = {};
  std::filesystem::path key_file = {};
  std::filesystem::path authority_file = {};
  /// Timeout of a call that sets none in its CallOptions.
  std::chrono::milliseconds timeout{10'000};
  Dial dial = {};         ///< see Options::dial
  LogSink log_sink = {};  ///< see Options::log_sink
  /// The client talks only to members of this cluster; see Status::cluster_id. Default: the first cluster that answers.
  ClusterId cluster_id = {};
  /// If this is set, the client connects only to this address, and the member there relays to the ones in `addresses`. It
  /// does so only for members of its own cluster. Use it if you reach one member, for example through a forwarded port.
  Address through = {};
  /// A named token (model/tokens.hpp). The client then needs no secret, and has only the rights of the token. With
  /// `authority_file` alone, it uses TLS, and checks the member's certificate as `server_names` says. Without any of the
  /// files above, the token travels unencrypted. A token cannot be used with `through`.
  std::string token = {};
  /// A member's certificate must be valid for one of these host names or IP addresses. It needs `authority_file`. Default for a
  /// client with a token: the hosts in `addresses`, and the host at which it reaches that member.
  std::vector<std::string> server_names = {};
  /// A file with the named token, which other users must not be able to read. If it can be used, it overrides `token`. The client reads it again for each connection, and when
  /// a member refuses the token. So it keeps working after a rotation, if the file is replaced before the old token ends.
  std::filesystem::path token_file = {};
};

/// Which pairs of a table to read: those with low <= key < high, in order.
struct Rows {
  std::string low = {};
  std::optional<std::string> high = {};  ///< nullopt: to the end of the table
  bool backward = false;                 ///< begin with the last pair
  std::size_t count_max = 1000;          ///< with 0, a page only tells whether there are pairs
  Consistency consistency = Consistency::linearizable;
  std::optional<std::pair<Bytes, Bytes>> after = {};  ///< only the pairs after this one; set by Page::next
};

/// Some pairs of a table, from one view of the database.
struct Page {
  std::vector<std::pair<Bytes, Bytes>> rows;
  Index index;        ///< the view includes all log entries up to this one
  bool more = false;  ///< there are more pairs: `count_max` was reached, or the page has 1 MiB
  Rows next = {};     ///< pass this to read() to get the next pairs, which come from a new view
};

/// A summary of the data of one member. Members with equal data have equal summaries.
struct TableContent {
  std::string name;
  std::uint64_t pairs = 0;
  std::uint64_t hash = 0;

  friend bool operator==(const TableContent&, const TableContent&) = default;
};
struct Content {
  Index index;  ///< the data include all log entries up to this one
  std::vector<TableContent> tables;

  friend bool operator==(const Content&, const Content&) = default;
};

/// The argument of a client's subscription handler.
struct ClientNews {
  /// See News::position. Its index is 0 while more of the contents of a reset follow, so your copy is incomplete.
  FeedPosition position;
  /// If true, discard your copy. The tables' contents follow as `put` events, possibly in several calls. With Subscribe::from_now or
  /// `after`, none follow, and this says that changes were missed.
  bool reset = false;
  /// The changes, in log order. None is missing, and none is delivered twice.
  std::span<const Event> events;
};
using ClientFeedHandler = std::function<void(const ClientNews&)>;

/// The subscription of a client, which ends when this object is destroyed. Move-only.
class [[nodiscard]] ClientSubscription {
 public:
  /// For the library. Use Client::subscribe().
  explicit ClientSubscription(std::shared_ptr<detail::RemoteFeed> feed);
  ClientSubscription(ClientSubscription&&) noexcept = default;
  ClientSubscription& operator=(ClientSubscription&& other) noexcept;
  /// Waits until the handler is not running, unless the handler itself is the caller. The handler is not called again.
  ~ClientSubscription();

  /// Succeeds if a member that knows a leader serves this subscription. Otherwise the handler's data may be stale, and the error
  /// says why each address failed. The subscription keeps trying. Any thread may call it. While a handler of this client
  /// runs, the answer does not change, even if the member is lost. If model::is_denied() is true for the error, the subscription
  /// has ended.
  [[nodiscard]] Result<void> connected() const;

 private:
  std::shared_ptr<detail::RemoteFeed> feed_;
};

/// Talks to one member, and fails over to another one if that member stops, is cut off, or knows no leader. Calls that
/// have no answer yet are then repeated. Move-only. Any thread may call any function.
///
/// Each function has the same errors as its counterpart in DB. If no member answers before the deadline, calls end with
/// `no_leader`, and the message says why each address failed. A command whose outcome is not known ends with
/// `outcome_unknown`.
class Client : public TypedCalls<Client> {
 public:
  using TypedCalls::command;
  using TypedCalls::get;
  using TypedCalls::live_query;
  using TypedCalls::query;

  /// Starts to connect, but does not wait for a member. Errors: invalid_argument; io_error, if descriptors or threads are short.
  [[nodiscard]] static Result<Client> open(ClientOptions options);
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  /// Ends all outstanding calls, and all subscriptions of this client. Assigning another client does the same.
  ~Client();

  /// Run a command as DB::command() does. The command takes effect at most once, even if the client has to repeat it,
  /// because the client generates a request id if CallOptions::request_id is empty. Inside a completion of this client,
  /// the forms with a future fail with would_deadlock, and send nothing.
  [[nodiscard]] std::future<Result<Bytes>> command(std::string_view name, std::initializer_list<std::string_view> args,
                                                   CallOptions call = CallOptions());
  [[nodiscard]] std::future<Result<Bytes>> command(std::string_view name, std::span<const std::string_view> args,
                                                   CallOptions call = CallOptions());
  template <std::same_as<std::string> S>
  [[nodiscard]] std::future<Result<Bytes>> command(std::string_view name, const std::vector<S>& args,
                                                   CallOptions call = CallOptions()) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    return command(name, std::span<const std::string_view>(views), std::move(call));
  }
  /// `done` runs on one of the client's threads, or inside this call if it fails at once. It must not wait for other calls
  /// on this client.
  void command(std::string_view name, std::initializer_list<std::string_view> args, Completion done,
               CallOptions call = CallOptions());
  void command(std::string_view name, std::span<const std::string_view> args, Completion done,
               CallOptions call = CallOptions());
  /// See DB.
  [[nodiscard]] Result<Bytes> command_until_known(std::string_view name, const std::vector<std::string>& args,
                                                  CallOptions call = CallOptions(),
                                                  std::chrono::milliseconds patience = std::chrono::minutes(5));
  /// Runs the steps that the members' program declares; see DB::migrate().
  [[nodiscard]] Result<void> migrate(const MigrateOptions& options = {});

  /// Reads one value, as DB::get() does. With `local`, it returns what the member has applied, which may be stale.
  [[nodiscard]] Result<std::optional<Bytes>> get(std::string_view table, std::string_view key,
                                                 Consistency consistency = Consistency::linearizable,
                                                 CallOptions call = CallOptions());
  /// Reads pairs of a table. While Page::more is true, read(table, page.next) returns the next ones.
  [[nodiscard]] Result<Page> read(std::string_view table, Rows rows = Rows(), CallOptions call = CallOptions());
  /// Returns the names of all tables.
  [[nodiscard]] Result<std::vector<std::string>> tables(Consistency consistency = Consistency::linearizable,
                                                        CallOptions call = CallOptions());
  /// Run a query on the member, as DB::query() does.
  [[nodiscard]] Result<model::Answer<Bytes>> query(std::string_view name, const std::vector<Bytes>& args,
                                                   const model::QueryOptions& options = {});
  void query(std::string_view name, const std::vector<Bytes>& args, CompletionOf<model::Answer<Bytes>> done,
             const model::QueryOptions& options = {});
  /// Follows a query, as DB::live_query() does. If the member is lost, the query continues on another one, and its results stay in
  /// log order. The handler shares its thread with those of subscribe(). If a member lacks the query, the handler gets that
  /// error, and the client tries the others. A refused token ends the query. LiveQuery::connected() tells if no member answers.
  [[nodiscard]] Result<model::LiveQuery> live_query(std::string_view name, std::vector<Bytes> args,
                                                    model::AnswerHandler<Bytes> handler,
                                                    const model::QueryOptions& options = {});
  /// Calls `handler` with the changes that commands make, as DB::subscribe() does. The subscription can use any member,
  /// and continues on another one if the current member is lost. The handler runs on a thread of the client. If it
  /// throws, the subscription continues with a reset. This call does not wait for a member; see
  /// ClientSubscription::connected(). The first content is a linearizable read, so it needs a majority. So does Subscribe::from_now,
  /// whose first call has no events, and marks the beginning. If no member has the changes since the last call, a reset follows.
  ///
  /// All subscriptions and backups of a client share one thread. A slow handler or `progress` function delays the others,
  /// and a backup that cannot begin in time fails with no_leader. So give a slow handler a Client of its own.
  [[nodiscard]] Result<ClientSubscription> subscribe(Subscribe what, ClientFeedHandler handler);
  /// See DB::keep_alive(). With a token, it is also not_found if another caller has got the lease.
  [[nodiscard]] Result<model::KeptLease> keep_alive(model::LeaseId lease, model::LeaseHandler handler = {});
  /// Returns a log entry that includes all commands for which this client has got a result. With it as QueryOptions::at_least, a query
  /// sees those writes on any member.
  Index index() const;

  // ---- The member that the client talks to. With `only_these` and one address, this is always the same one.

  [[nodiscard]] Result<Status> status(CallOptions call = CallOptions());
  [[nodiscard]] Result<Metrics> metrics(CallOptions call = CallOptions());
  /// See DB. These wait for as long as the work takes, unless `call` has a timeout.
  [[nodiscard]] Result<void> compact(CallOptions call = CallOptions());
  [[nodiscard]] Result<void> checkpoint(CallOptions call = CallOptions());
  /// Reads all data of the member, as of now, or as of exactly the entry `at`. To compare several members while
  /// commands run, ask them all for the same entry, a little ahead of the newest one. Errors: invalid_argument, if the
  /// member has already applied later entries; damaged, if a table does not match its checksum. The member then repairs
  /// itself. Without a timeout in `call`, this waits for as long as it takes.
  [[nodiscard]] Result<Content> content(Index at = Index(), CallOptions call = CallOptions());
  /// Makes a backup on the member and copies it into the new file `path` on this machine. Calls `progress` with the
  /// bytes that have arrived, and the size of the file. By default, the backup contains every command that completed
  /// before this call, so it needs a majority. With Consistency::local, it contains what the member has, however old.
  /// If the member is lost during the transfer, the call fails and leaves no file. The error is that of the connection,
  /// usually closed or io_error. The client does not repeat the call, but you may.
  /// If `progress` throws, the backup is cancelled and leaves no file, and this call throws the same exception.
  /// It waits for earlier backups, and fails if the member is silent for ClientOptions::timeout, but at least 1.5 s and
  /// at most 30 s. In a handler or a completion, the call fails with would_deadlock.
  [[nodiscard]] Result<void> backup(const std::filesystem::path& path,
                                    std::function<void(std::uint64_t, std::uint64_t)> progress = {},
                                    Consistency consistency = Consistency::linearizable);

  // ---- Members. See DB. A member takes no further step of a change once it notices that the client has gone.

  [[nodiscard]] Result<void> add_learner(NodeId id, Address address, CallOptions call = CallOptions());
  [[nodiscard]] Result<void> promote(NodeId id, CallOptions call = CallOptions());
  [[nodiscard]] Result<void> remove(NodeId id, CallOptions call = CallOptions());
  [[nodiscard]] Result<void> replace(NodeId old, MemberInfo replacement, CallOptions call = CallOptions());
  [[nodiscard]] Result<void> change_members(std::vector<MemberInfo> members, CallOptions call = CallOptions());
  [[nodiscard]] Result<void> transfer_leadership(std::optional<NodeId> to = std::nullopt,
                                                 CallOptions call = CallOptions());

 private:
  friend struct detail::ClientAccess;
  friend struct detail::SchemaRows;
  explicit Client(std::shared_ptr<detail::ClientImpl> impl);
  std::shared_ptr<detail::ClientImpl> impl_;
};

}  // namespace flotilla

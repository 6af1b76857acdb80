#include "db/clients/client_session.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/frame_stream.hpp"
#include "client/protocol.hpp"
#include "client/record.hpp"
#include "db/clients/client_backup.hpp"
#include "db/clients/client_feed.hpp"
#include "db/clients/client_query.hpp"
#include "db/clients/client_relay.hpp"
#include "db/db_impl.hpp"
#include "db/tokens/client_permissions.hpp"
#include "flotilla/detail/catalog_view.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/function_json.hpp"
#include "flotilla/model/recorded.hpp"
#include "flotilla/model/tokens.hpp"
#include "services/change.hpp"
#include "state/txn/read_value.hpp"
#include "state/txn/verification.hpp"

namespace flotilla::db {
namespace {

using client::Ask;
using Right = model::Permission::Kind;

// A session with more than this is not read any more until it has less.
constexpr std::size_t outstanding_max = 1024;
constexpr std::size_t unsent_bytes_max = 4u << 20;
/// A larger request counts as held memory until it is answered.
constexpr std::size_t uncounted_bytes_max = 4096;
/// A connection is closed if its first request takes longer.
constexpr std::chrono::seconds first_request_max{5};
constexpr std::size_t page_bytes_max = 1u << 20;  ///< of an answer with several pairs
constexpr std::size_t signature_bytes_max = 256u << 10;

/// Returns whether the client has this pair already, from an earlier page.
bool was_read(const KeyValue& pair, const Rows& rows, TableKind kind) {
  if (!rows.after || pair.first != rows.after->first) return false;
  if (kind == TableKind::plain) return true;
  return rows.backward ? pair.second >= rows.after->second : pair.second <= rows.after->second;
}

/// Returns the answer, or nullopt if it needs another turn.
using Read = std::function<std::optional<Result<std::string>>(const Turn&)>;

/// Reads one page from one transaction.
class PageReader {
 public:
  PageReader(ReadTxn txn, const client::WantedRows& wanted, const Stream& stream)
      : memory_(stream),
        txn_(std::move(txn)),
        rows_(wanted.rows),
        table_(txn_.table(wanted.table)),
        range_(rows_.backward ? table_.range_backward(rows_.low, rows_.high) : table_.range(rows_.low, rows_.high)) {}

  std::optional<Result<std::string>> read(const Turn& turn) {
    while (at_ != std::default_sentinel && take(*at_)) {
      ++at_;
      if (!turn.is_over()) continue;
      memory_.set(bytes_ + page_.rows.capacity() * sizeof page_.rows.front());
      return std::nullopt;
    }
    if (txn_.error()) return fail(*txn_.error());
    return client::encode(page_);
  }

 private:
  /// Returns false if the page is full.
  bool take(const KeyValue& pair) {
    if (was_read(pair, rows_, table_.kind())) return true;
    const auto& [key, value] = pair;
    page_.more =
        page_.rows.size() == rows_.count_max || (bytes_ + value.size() > page_bytes_max && !page_.rows.empty());
    if (page_.more) return false;
    bytes_ += key.size() + value.size();
    page_.rows.emplace_back(key, value);
    return true;
  }

  detail::HeldMemory memory_;  ///< of the page, between turns
  const ReadTxn txn_;
  const Rows rows_;
  const Table table_;
  Range range_;
  Range::Iterator at_ = range_.begin();
  Page page_{.rows = {}, .index = txn_.index()};
  std::size_t bytes_ = 0;
};

/// Opens a read transaction, in which the caller has this right.
Result<ReadTxn> read_as(detail::DbImpl& db, const model::Caller& caller, const model::Permission& wanted) {
  auto txn = db.read_local();
  if (!txn) return txn;
  const auto allowed = caller.check(*txn, wanted);
  return allowed ? std::move(txn) : fail(allowed.error());
}

Read read_page(detail::DbImpl& db, const model::Caller& caller, client::WantedRows wanted, const Stream& stream) {
  return [&db, &caller, &stream, wanted = std::move(wanted),
          reader = std::shared_ptr<PageReader>()](const Turn& turn) mutable -> Read::result_type {
    if (!reader) {
      auto txn = read_as(db, caller, {Right::read, wanted.table});
      if (!txn) return fail(txn.error());
      reader = std::make_shared<PageReader>(std::move(*txn), wanted, stream);
    }
    return reader->read(turn);
  };
}

std::uint64_t request_bytes_max(const detail::DbImpl& db) {
  return db.options().entry_bytes_max + (64u << 10);
}

Result<std::string> content_of(const ReadTxn& txn, const JobLimits& terms) {
  const auto tables = state::verify_tables(txn, [&] { return terms.stop_reason().has_value(); });
  if (!tables)
    return fail(tables.error() == Errc::closed ? terms.stop_reason().value_or(tables.error()) : tables.error());
  Content content{.index = txn.index(), .tables = {}};
  for (const state::VerifiedTable& table : *tables) content.tables.push_back({table.name, table.pairs, table.hash});
  return client::encode_record(content);
}

/// While this lives, the calling thread does not wake the loop. Afterwards it does the loop's work itself, if the loop sleeps.
class TakeTurn {
 public:
  explicit TakeTurn(Loop& loop) : loop_(loop) { loop_.hold_wakes(); }
  ~TakeTurn() { loop_.take_turn(); }
  TakeTurn(const TakeTurn&) = delete;
  TakeTurn& operator=(const TakeTurn&) = delete;

 private:
  Loop& loop_;
};

/// Thread: that of the stream, unless a function says otherwise.
class ClientSession : public std::enable_shared_from_this<ClientSession> {
 public:
  ClientSession(detail::DbImpl& db, bool needs_token) : db_(db), needs_token_(needs_token) {}

  void start(Stream stream) {
    if (needs_token_) detail::set_stranger(stream, true);
    // The events own this session, and end with the connection.
    frames_ = client::FrameStream::start(
        std::move(stream), request_bytes_max(db_) + (1u << 10),
        {.frame = [self = shared_from_this()](const net::ReceivedFrame& frame) { self->receive(frame); },
         .drained =
             [self = shared_from_this()] {
               if (self->flow_) self->flow_->go_on();
               self->read_on();
               self->release();
             },
         .closed =
             [self = shared_from_this()](const Error&) {
               if (self->flow_) self->flow_->end();
               self->reads_.clear();
               self->revocation_ = {};
             }},
        client::FrameStream::Side::member);
    db_.later(first_request_max, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self && !self->known_) self->frames_->close();
    });
  }

 private:
  struct Request {
    std::uint64_t id = 0;
    CallOptions call;
    std::shared_ptr<detail::HeldMemory> memory = {};
  };

  void receive(const net::ReceivedFrame& frame);
  SharedSignature signature_of(const client::SignatureHead& head);
  Result<std::string> get(std::string_view table, std::string_view key, const TypeSignature* signature);
  void sign_in(const Request& request, Ask ask, std::string_view token);
  Result<void> permit(Ask ask);
  void serve(const Request& request, Ask ask, Decoder& in);
  void greet(const Request& request);
  void run_query(const Request& request, Decoder& in, Ask ask);
  Result<std::string> list_tables(std::optional<TableKind> only = {});
  Result<std::string> list_schema(std::string_view only);
  Result<std::string> encode_words(std::string_view request);
  bool ends_with_token();
  void run_command(const Request& request, Decoder& in);
  void read(const Request& request, Consistency consistency, Read make);
  void read_on();
  void consume(const Request& request, Decoder& in);
  void change(const Request& request, Decoder& in);
  void subscribe(const Request& request, Decoder& in);
  void begin_feed(const Request& request, Subscribe wanted, bool must_continue);
  void backup(const Request& request, Consistency consistency);
  void begin_backup(const Request& request);
  void summarize(const Request& request, Index at);
  void relay(const Request& request, Decoder& in);

  /// Thread: any.
  void answer(const Request& request, const Result<std::string>& result, bool is_lone = false);
  void answer_done(const Request& request, const Result<void>& result) {
    answer(request, result ? Result<std::string>(std::string()) : fail(result.error()));
  }
  /// Whether the member has no other command than the present request. Waking threads then takes most of a command's time. With more
  /// of them, it pays to let each thread gather its work.
  bool is_alone() const { return outstanding_ == 1 && !db_.has_calls(); }
  bool is_busy() const { return outstanding_ >= outstanding_max || frames_->unsent_bytes() >= unsent_bytes_max; }
  void release() {
    if (!is_busy() && held_.exchange(false)) frames_->release();
  }

  detail::DbImpl& db_;
  std::shared_ptr<client::FrameStream> frames_;
  bool needs_token_;  ///< and has not signed in yet
  bool signs_in_ = false;
  bool is_earlier_client_ = false;
  model::Caller caller_;
  Subscription revocation_;
  std::unordered_map<std::uint64_t, SharedSignature> signatures_;  ///< those that the program lacks, by their hashes
  std::size_t signature_bytes_ = 0;
  std::optional<detail::HeldMemory> signature_memory_;
  bool has_subscribed_ = false;
  std::shared_ptr<ClientFlow> flow_;
  std::shared_ptr<ClientRelay> relay_;          ///< if it is set, it is also the flow
  std::deque<std::pair<Request, Read>> reads_;  ///< that wait until earlier answers are sent
  bool is_reading_ = false;  ///< the first of them holds a transaction, so it must not wait for the client
  bool awaits_turn_ = false;
  std::atomic<std::size_t> outstanding_ = 0;  ///< requests without an answer
  std::atomic<bool> held_ = false;
  std::atomic<bool> known_ = false;  ///< a request has arrived
};

void ClientSession::receive(const net::ReceivedFrame& frame) {
  if (relay_ && relay_->is_connected()) return relay_->forward_to_member(frame);
  Decoder in(frame.body.view());
  const client::RequestHead head = client::decode_head(in);
  if (!in.ok()) return frames_->close();
  auto ask = static_cast<Ask>(frame.type);
  // Such a client would not show why its hello was refused, so it gets the reason with each later request.
  if (ask == Ask::hello && client::lacks_version(head)) is_earlier_client_ = true;
  if (ask != Ask::hello && is_earlier_client_) return client::refuse_earlier_client(*frames_, head.id);
  Request request{.id = head.id, .call = {.caller = caller_}};
  if (needs_token_) return sign_in(request, ask, in.rest());
  known_ = true;
  if (ask == Ask::with_signature) {
    const client::SignatureHead inner = client::decode_signature_head(in);
    request.call.signature = signature_of(inner);
    ask = inner.ask;
    if (!in.ok() || !request.call.signature) return frames_->close();
  }
  if (head.timeout != client::RequestHead::no_timeout) request.call.timeout = std::chrono::milliseconds(head.timeout);
  // The database has a limit of its own for commands that wait.
  if (frame.body.size() > uncounted_bytes_max && ask != Ask::command) {
    request.memory = std::make_shared<detail::HeldMemory>(frames_->stream());
    request.memory->set(frame.body.size());
  }
  ++outstanding_;
  if (const auto allowed = permit(ask); !allowed) {
    answer(request, fail(allowed.error()));
  } else {
    serve(request, ask, in);
  }
  if (!in.ok()) return frames_->close();
  if (is_busy()) {
    frames_->hold();
    held_ = true;
    release();  // the last answer may have been sent in between
  }
}

/// Returns nullptr if the client has never sent the text.
SharedSignature ClientSession::signature_of(const client::SignatureHead& head) {
  if (SharedSignature own = db_.interface().own_with(head.hash)) return own;
  if (const auto known = signatures_.find(head.hash); known != signatures_.end()) return known->second;
  auto signature = std::make_shared<const TypeSignature>(std::string(head.text));
  if (signature->hash != head.hash || head.text.size() > signature_bytes_max) return nullptr;
  constexpr std::size_t overhead_bytes = 128;
  if (!signature_memory_) signature_memory_.emplace(frames_->stream());
  signature_memory_->set(signature_bytes_ += overhead_bytes + head.text.size());
  return signatures_[head.hash] = std::move(signature);
}

/// The first request must be a hello with the token, and the client must wait for its answer.
void ClientSession::sign_in(const Request& request, Ask ask, std::string_view token) {
  if (ask != Ask::hello || std::exchange(signs_in_, true)) return frames_->close();
  ++outstanding_;
  model::authenticate_token(db_.pinned(), token,
                            [self = shared_from_this(), request](const Result<model::Caller>& caller) {
                              self->frames_->post([self, request, caller] {
                                if (!caller) return self->answer(request, fail(caller.error()));
                                self->caller_ = *caller;
                                self->needs_token_ = false;
                                self->known_ = true;
                                detail::set_stranger(self->frames_->stream(), false);
                                self->greet(request);
                              });
                            });
}

Result<void> ClientSession::permit(Ask ask) {
  if (caller_.name().empty()) return {};
  const auto txn = read_as(db_, caller_, permission_for(ask));
  // A member that cannot read must still greet, because that tells the client to leave.
  if (!txn && (ask != Ask::hello || model::is_denied(txn.error()))) return fail(txn.error());
  // The other member would take the client for this member.
  return ask == Ask::relay ? fail(Errc::invalid_argument, "a member does not relay for a named token") : Result<void>();
}

/// Closes the connection when the token is revoked. Returns false if it is closed already.
bool ClientSession::ends_with_token() {
  auto begun = model::on_revocation(db_.pinned(), caller_, [frames = frames_] { frames->close(); });
  begun ? void(revocation_ = std::move(*begun)) : frames_->close();
  return begun.has_value();
}

Result<std::string> ClientSession::get(std::string_view table, std::string_view key, const TypeSignature* signature) {
  const auto found = state::read_value(ReadResult(read_as(db_, caller_, {Right::read, table})), table, key);
  if (!found) return fail(found.error());
  const auto rows = db_.interface().rows_of(table, signature);
  if (!rows) return fail(rows.error());
  if (!*found) return std::string(1, '\0');
  if (!*rows) return '\1' + **found;
  return Interface::row(**rows, **found).map([](const Bytes& row) { return '\1' + row; });
}

Result<std::string> ClientSession::list_tables(std::optional<TableKind> only) {
  const auto txn = read_as(db_, caller_, {Right::nothing});
  if (!txn) return fail(txn.error());
  std::vector<std::string> names = txn->tables();
  std::erase_if(names, [&](const std::string& name) {
    return !caller_.check(*txn, {Right::read, name}) || (only && txn->table(name).kind() != only);
  });
  return client::encode_record(names);
}

Result<std::string> ClientSession::list_schema(std::string_view only) {
  const auto txn = read_as(db_, caller_, {only.empty() ? Right::nothing : Right::read, only});
  if (!txn) return fail(txn.error());
  if (auto named = detail::CatalogView(*txn).check_name(only); !named) return fail(named.error());
  const std::vector<std::string> all = detail::SchemaRows::of(*txn, only);
  std::vector<std::string> rows;
  for (std::size_t at = 0; at < all.size(); at += 2) {
    if (caller_.check(*txn, {Right::read, all[at]})) rows.insert(rows.end(), {all[at], all[at + 1]});
  }
  return client::encode_record(rows);
}

Result<std::string> ClientSession::encode_words(std::string_view request) {
  const auto call = client::decode_record<client::Words>(request);
  if (!call) return fail(Errc::invalid_argument, "the request is malformed");
  if (!caller_.name().empty()) {
    const auto allowed = read_as(db_, caller_, {call->is_query ? Right::query : Right::command, call->name});
    if (!allowed) return fail(allowed.error());
  }
  const auto all = db_.queries().describe({});
  if (!all) return fail(all.error());
  const std::vector<model::Function>& listed = call->is_query ? all->queries : all->commands;
  const auto function = std::ranges::find(listed, call->name, &model::Function::name);
  if (function == listed.end()) return client::encode_record(client::EncodedWords{call->words});
  const auto parse = [&](const model::Function& types) { return model::arguments_from_words(types, call->words); };
  return db_.json_callers()
      .read(call->is_query ? FunctionKind::query : FunctionKind::command, *function, parse, {}, db_.nodes()->signatures)
      .map([](const detail::JsonCall& read) {
        return client::encode_record(client::EncodedWords{read.args, read.signature ? read.signature->text : ""});
      });
}

void ClientSession::run_query(const Request& request, Decoder& in, Ask ask) {
  const bool is_live = ask == Ask::live_query;
  client::WantedQuery wanted = client::decode_query(in);
  if (!in.done() || (is_live && flow_)) return frames_->close();
  wanted.options.timeout = request.call.timeout;
  wanted.options.caller = caller_;
  wanted.options.signature = request.call.signature;
  if (is_live) {
    const auto live = std::make_shared<ClientQuery>(frames_, request.id);
    flow_ = live;
    return live->start(db_.live_queries(), std::move(wanted));
  }
  Queries::OfferPart offer_part;
  if (ask == Ask::query_in_parts) {
    if (!ends_with_token()) return;
    offer_part = [frames = frames_](std::string_view part) {
      return frames->unsent_bytes() < page_bytes_max && (frames->send(client::data_frame, part), true);
    };
  }
  db_.queries().start(
      std::move(wanted),
      [self = shared_from_this(), request](const Result<Queries::Answer>& found) {
        self->answer(request, found.map([](const Queries::Answer& one) { return client::encode(one); }));
      },
      [frames = frames_] { return !frames->is_open(); }, std::move(offer_part));
}

void ClientSession::serve(const Request& request, Ask ask, Decoder& in) {
  if (ask == Ask::command) return run_command(request, in);
  const auto done = [self = shared_from_this(), request](const Result<void>& result) {
    self->answer_done(request, result);
  };
  switch (ask) {
    case Ask::hello: greet(request); break;
    case Ask::get: {
      const auto consistency = static_cast<Consistency>(in.u8());
      std::string table(in.bytes());
      std::string key(in.bytes());
      read(request, consistency,
           [this, table = std::move(table), key = std::move(key), signature = request.call.signature](const Turn&) {
             return get(table, key, signature.get());
           });
      break;
    }
    case Ask::read: {
      const client::WantedRows wanted = client::decode_rows(in);
      read(request, wanted.rows.consistency, read_page(db_, caller_, wanted, frames_->stream()));
      break;
    }
    case Ask::tables:
      read(request, in.done() ? Consistency::linearizable : static_cast<Consistency>(in.u8()),
           [this](const Turn&) { return list_tables(); });
      break;
    case Ask::duplicates:
      read(request, Consistency::linearizable,
           [this](const Turn&) { return list_tables(TableKind::sorted_duplicates); });
      break;
    case Ask::schema: {
      const auto consistency = static_cast<Consistency>(in.u8());
      read(request, consistency, [this, only = std::string(in.bytes())](const Turn&) { return list_schema(only); });
      break;
    }
    case Ask::query:
    case Ask::query_in_parts:
    case Ask::live_query: run_query(request, in, ask); break;
    case Ask::functions:
      answer(request, db_.queries().describe(caller_).map(
                          [](const model::Functions& all) { return client::encode_record(all); }));
      break;
    case Ask::arguments: answer(request, encode_words(in.rest())); break;
    case Ask::events: consume(request, in); break;
    case Ask::status: answer(request, client::encode_record(db_.status())); break;
    case Ask::metrics: answer(request, client::encode_record(db_.metrics())); break;
    case Ask::change: change(request, in); break;
    case Ask::compact: db_.compact(done); break;
    case Ask::checkpoint: db_.checkpoint(done); break;
    case Ask::announce_stop: done(db_.stop_notice().set(static_cast<client::StopIntent>(in.u8()))); break;
    case Ask::subscribe: subscribe(request, in); break;
    case Ask::backup: backup(request, in.done() ? Consistency::local : static_cast<Consistency>(in.u8())); break;
    case Ask::content: summarize(request, Index{in.u64()}); break;
    case Ask::relay: relay(request, in); break;
    default:
      answer(request, fail(Errc::version_unsupported, "this member does not know the request; update it"));
      break;
  }
}

void ClientSession::greet(const Request& request) {
  const Status status = db_.status();
  client::Greeting greeting{.cluster_id = status.cluster_id,
                            .node_id = status.node_id,
                            .has_leader = status.leader.has_value() && !status.fault,
                            .is_formed = !status.members.empty(),
                            .request_bytes_max = request_bytes_max(db_)};
  greeting.obstacle = status.obstacle;
  if (!greeting.obstacle.empty()) greeting.has_leader = false;  // its calls would time out, so clients prefer others
  // The log's time follows the median of the members' clocks, but it never goes back.
  const auto clocks = (std::chrono::system_clock::now() - status.clock_ahead).time_since_epoch();
  greeting.time =
      std::max<std::uint64_t>(std::max<std::int64_t>(clocks / std::chrono::microseconds(1), 1), db_.applied_time());
  for (const MemberInfo& member : status.members) greeting.addresses.push_back(member.address);
  if (status.members.empty()) greeting.addresses = db_.options().cluster;  // the cluster has not formed yet
  answer(request, client::encode_record(greeting));
}

void ClientSession::run_command(const Request& request, Decoder& in) {
  CallOptions call = request.call;
  call.request_id = in.bytes();
  if (const std::uint64_t memory = in.u64(); memory != 0) call.request_memory = std::chrono::milliseconds(memory);
  const std::string_view name = in.bytes();
  std::vector<std::string_view> args;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) args.push_back(in.bytes());
  const std::uint64_t until = in.done() ? 0 : in.u64();
  if (!in.done()) return frames_->close();
  std::optional<TakeTurn> turn;
  if (is_alone()) turn.emplace(db_.loop());
  db_.command(name, args, member::Done(Completion([self = shared_from_this(), request](Result<Bytes> result) {
                if (result) Encoder(*result).u64(self->db_.applied_index().value);
                self->answer(request, result, self->is_alone());
              })),
              call, until);
}

/// Runs `make` on the thread of the stream, because it may have to wait for the disk.
void ClientSession::read(const Request& request, Consistency consistency, Read make) {
  const auto begin = [self = shared_from_this(), request, make = std::move(make)] {
    self->reads_.emplace_back(request, make);
    self->read_on();
  };
  if (consistency == Consistency::local) return begin();
  db_.barrier(
      [self = shared_from_this(), request, begin](const Result<Index>& reached) {
        reached ? self->frames_->post(begin) : self->answer(request, fail(reached.error()));
      },
      request.call);
}

/// Answers the next reads, as far as the client takes the answers.
void ClientSession::read_on() {
  if (!frames_->is_open()) reads_.clear();
  if (reads_.empty() || awaits_turn_) return;
  const Turn turn;
  while (!reads_.empty() && frames_->is_open() && (is_reading_ || frames_->unsent_bytes() < unsent_bytes_max)) {
    auto [request, make] = std::move(reads_.front());
    reads_.pop_front();
    auto result = make(turn);
    is_reading_ = !result;
    if (result) {
      answer(request, *result);
    } else {
      reads_.emplace_front(std::move(request), std::move(make));
    }
    if (!turn.is_over()) continue;
    awaits_turn_ = true;
    return frames_->post([self = shared_from_this()] {
      self->awaits_turn_ = false;
      self->read_on();
    });
  }
}

void ClientSession::consume(const Request& request, Decoder& in) {
  detail::ConsumerRequest wanted;
  if (!decode_value(in.rest(), wanted))
    return answer(request, fail(Errc::version_unsupported, "this member does not understand the request; update it"));
  ask_consumers(db_.pinned(), wanted, caller_,
                [self = shared_from_this(), request](const Result<Bytes>& result) { self->answer(request, result); });
}

void ClientSession::change(const Request& request, Decoder& in) {
  auto change = services::decode_change(in.bytes());
  if (!change) return answer(request, fail(Errc::invalid_argument, "this member does not understand the change"));
  db_.change(
      std::move(*change),
      [self = shared_from_this(), request](const Result<void>& result) { self->answer_done(request, result); },
      request.call, [frames = frames_] { return !frames->is_open(); });
}

void ClientSession::subscribe(const Request& request, Decoder& in) {
  bool must_continue = false;
  Subscribe wanted = client::decode_subscribe(in, must_continue);
  if (!in.done() || flow_) return frames_->close();
  wanted.signature = request.call.signature;
  if (const auto valid = client::check(wanted); !valid) return answer_done(request, valid);
  if (std::exchange(has_subscribed_, true)) return frames_->close();
  if (wanted.from || wanted.after) return begin_feed(request, std::move(wanted), must_continue);
  // The first content must include every command that has been acknowledged.
  db_.barrier(
      [self = shared_from_this(), request, wanted](const Result<Index>& reached) {
        self->frames_->post([self, request, wanted, is_current = reached.has_value()] {
          is_current ? self->begin_feed(request, wanted, false) : self->frames_->close();  // the client tries again
        });
      },
      request.call);
}

void ClientSession::begin_feed(const Request& request, Subscribe wanted, bool must_continue) {
  if (flow_ || !frames_->is_open()) return frames_->close();
  if (!caller_.name().empty()) {
    const auto allowed =
        db_.read_local().and_then([&](const ReadTxn& txn) { return check_subscription(caller_, txn, wanted); });
    if (!allowed) return model::is_denied(allowed.error()) ? answer(request, fail(allowed.error())) : frames_->close();
  }
  auto conversion = ClientFeed::conversion_for(db_.interface(), wanted);
  if (!conversion) return answer(request, fail(conversion.error()));
  if (!ends_with_token()) return;
  answer(request, std::string());
  flow_ = std::make_shared<ClientFeed>(db_, frames_, request.id, std::move(wanted), must_continue, caller_,
                                       std::move(*conversion));
  flow_->go_on();
}

void ClientSession::backup(const Request& request, Consistency consistency) {
  if (flow_ || !frames_->is_open()) return frames_->close();
  // A member that was cut off from its cluster long ago would make an old backup.
  if (consistency != Consistency::local) {
    return db_.barrier(
        [self = shared_from_this(), request](const Result<Index>& reached) {
          if (!reached) return self->answer(request, fail(reached.error()));
          self->frames_->post([self, request] { self->begin_backup(request); });
        },
        request.call);
  }
  begin_backup(request);
}

void ClientSession::begin_backup(const Request& request) {
  if (flow_ || !frames_->is_open()) return frames_->close();
  if (!ends_with_token()) return;
  const auto backup = std::make_shared<ClientBackup>(db_, frames_, request.id);
  flow_ = backup;
  backup->start();
}

void ClientSession::summarize(const Request& request, Index at) {
  JobLimits terms{.abandoned = [frames = frames_] { return !frames->is_open(); }};
  if (request.call.timeout) terms.deadline = std::chrono::steady_clock::now() + *request.call.timeout;
  const auto seen = [self = shared_from_this(), request, terms](Result<ReadTxn> txn) {
    if (!txn) return self->answer(request, fail(txn.error()));
    const auto run = [self, request, txn = std::make_shared<ReadTxn>(std::move(*txn))](const JobLimits& given,
                                                                                       const Job::CopyPermit&) {
      self->answer(request, content_of(*txn, given));
    };
    self->db_.jobs().submit(
        {.kind = Job::Kind::scan, .limits = terms, .run = run, .fail = [self, request](const Error& why) {
           self->answer(request, fail(why));
         }});
  };
  at ? db_.read_at(at, seen) : seen(db_.read_local());
}

/// The port has authenticated the client, as for any other request.
void ClientSession::relay(const Request& request, Decoder& in) {
  const Address address(in.bytes());
  if (!in.done() || flow_) return frames_->close();
  flow_ = relay_ = std::make_shared<ClientRelay>(frames_);
  relay_->start(
      db_, address, request.call.timeout.value_or(db_.options().command_timeout),
      [self = shared_from_this(), request](const Result<void>& result) { self->answer_done(request, result); });
}

void ClientSession::answer(const Request& request, const Result<std::string>& result, bool is_lone) {
  result ? client::send_answer(*frames_, request.id, result, is_lone)
         : client::send_answer(*frames_, request.id, shown_to(request.call.caller, result, db_.options().log_sink));
  --outstanding_;
  release();
}

}  // namespace

void serve_client(detail::DbImpl& db, Stream stream, bool needs_token) {
  std::make_shared<ClientSession>(db, needs_token)->start(std::move(stream));
}

}  // namespace flotilla::db

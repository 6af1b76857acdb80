// The functions of flotilla/model/consumers.hpp.
#include "flotilla/model/consumers.hpp"

#include <algorithm>
#include <array>
#include <future>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "client/internal_calls.hpp"
#include "commands/command_label.hpp"
#include "db/consumers/event_pages.hpp"
#include "db/consumers/event_reads.hpp"
#include "db/db_impl.hpp"
#include "db/tokens/consumer_permissions.hpp"
#include "flotilla/encoding.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla {
namespace {

using ConsumerAction = detail::ConsumerRequest::Action;

/// follow() acknowledges entries without events only when there are this many, because an acknowledgement is an entry
/// too.
constexpr std::uint64_t unacknowledged_entries_max = 1024;
/// It also acknowledges them after this time. Otherwise, the consumer would seem to lag, and would keep expired files.
constexpr std::chrono::minutes unacknowledged_time_max{10};

Result<Bytes> all_consumers(const ReadTxn& txn) {
  std::vector<model::ConsumerInfo> all;
  for (const auto [name, row] : txn.table(state::consumers_table).all()) {
    if (const auto one = state::decode_consumer(row))
      all.push_back(
          {std::string(name), one->interest, one->position, txn.index().value - one->position, one->acknowledged});
  }
  return encode_value(all);
}

/// Returns the arguments of the command that carries the request out. The command runs with the member's own
/// permissions, so those of the caller are checked before: here for an acknowledgement, and otherwise in
/// serve_consumer().
Result<std::vector<std::string>> command_args_for(detail::DbImpl& db, const detail::ConsumerRequest& request,
                                                  const model::Caller& caller) {
  if (request.action == ConsumerAction::remove) return state::consumer_removal_args(request.name);
  if (request.action == ConsumerAction::reset) return state::consumer_reset_args(request.name);
  if (request.action == ConsumerAction::create) {
    if (db.journal() != nullptr) return state::consumer_creation_args(request.name, request.interest);
    return fail(Errc::invalid_argument,
                "this member writes no journal, so no consumer was created. Start the members with "
                "Options::journal_dir (--journal), or ask one that has it");
  }
  if (request.action != ConsumerAction::acknowledge)
    return fail(Errc::version_unsupported, "this member does not know the request; update it");
  return db::consumer_for(db, caller, request.name)
      .and_then([&](const auto&) { return db::parse_position(request.read.after, db.cluster_id()); })
      .map(
          [&](const db::EventPosition& position) { return state::acknowledgement_args(request.name, position.index); });
}

void call_consumers(detail::DbImpl& db, const std::vector<std::string>& args, const Completion& done) {
  const auto changed = [done](Result<Bytes> result) {
    if (result || result.error() != Errc::unknown_command) return done(std::move(result));
    done(fail(Errc::unknown_command,
              "consumers work only once every voter has model::consumers: " + result.error().message(),
              result.error()));
  };
  db.command(consumers_command, std::vector<std::string_view>(args.begin(), args.end()),
             member::Done(Completion(changed)), {});
}

void serve_consumer(detail::DbImpl& db, const detail::ConsumerRequest& request, const model::Caller& caller,
                    const Completion& done) {
  using Kind = model::Permission::Kind;
  if (request.action != ConsumerAction::acknowledge) {
    const bool lists = request.action == ConsumerAction::list;
    const auto txn = db.read_local();
    if (!txn) return done(fail(txn.error()));
    const auto allowed = lists ? caller.check(*txn, {Kind::monitor, "list the consumers"})
                               : caller.check(*txn, {Kind::administer, "create, reset or remove a consumer"});
    if (!allowed) return done(fail(allowed.error()));
    if (lists) return done(all_consumers(*txn));
  }
  const auto args = command_args_for(db, request, caller);
  args ? call_consumers(db, *args, done) : done(fail(args.error()));
}

/// Wraps `done` with a check of the caller's permissions for the events of the page. A caller with a token can name any
/// position, and the page may come from another member, so the check is made on the finished page.
Completion with_page_check(detail::DbImpl& db, const detail::ConsumerRequest& request, const model::Caller& caller,
                           const Completion& done) {
  if (caller.name().empty() || request.read.after.empty()) return done;
  return [&db, name = request.name, caller, done](Result<Bytes> answer) {
    const auto allowed = answer.and_then(detail::decode_event_page).and_then([&](const model::EventPage& page) {
      return db.read_local().and_then([&](const ReadTxn& txn) { return db::permit_page(caller, txn, name, page); });
    });
    done(allowed ? std::move(answer) : fail(allowed.error()));
  };
}

Result<Bytes> ask_member(DB& db, const detail::ConsumerRequest& request) {
  const detail::DbImpl* const impl = detail::DbAccess::impl_of(db);
  if (impl != nullptr && impl->would_block_itself()) return fail(Error(Errc::would_deadlock));
  const auto promise = std::make_shared<std::promise<Result<Bytes>>>();
  auto answer = promise->get_future();
  ask_consumers(db, request, {}, [promise](Result<Bytes> result) { promise->set_value(std::move(result)); });
  return answer.get();
}

Result<Bytes> ask_member(Client& client, const detail::ConsumerRequest& request) {
  return client::ask_about_consumer(client, encode_value(request), request.read.wait);
}

/// Whether a retry may succeed.
bool is_transient(const Error& error) {
  constexpr std::array permanent{
      Errc::invalid_argument, Errc::not_found, Errc::damaged,        Errc::wrong_cluster, Errc::shutting_down,
      Errc::closed,           Errc::stopped,   Errc::would_deadlock, Errc::forked,        Errc::version_unsupported};
  return std::ranges::none_of(permanent, [&](Errc code) { return error == code; });
}

}  // namespace

void detail::ConsumersDeclaration::add_to(Commands& commands) const {
  Declarations::to_change(commands).has_consumers = true;
  // A consumer must get ahead even if the database is full.
  commands.add_removing(std::string(consumers_command), [](WriteTxn& txn, const Args& args) {
    return state::change_consumers(txn, args, rules_in_force());
  });
}

void detail::ask_consumers(DB& db, const ConsumerRequest& request, const model::Caller& caller, Completion done) {
  DbImpl* const impl = DbAccess::impl_of(db);
  if (impl == nullptr) return done(fail(Errc::closed, "this DB was moved from"));
  const auto caught_up = [impl, request, caller, done = std::move(done)](const Result<Index>& committed) {
    if (!committed) return done(fail(committed.error()));
    if (request.action == ConsumerAction::read || request.action == ConsumerAction::read_here)
      return impl->event_reads().begin(request, caller, *committed, with_page_check(*impl, request, caller, done));
    const auto serve = [=](const Result<Bytes>& checked) {
      if (!checked) return done(fail(checked.error()));
      impl->jobs().submit({.run = [=](const db::JobLimits&,
                                      const db::Job::CopyPermit&) { serve_consumer(*impl, request, caller, done); },
                           .fail = [done](const Error& why) { done(fail(why)); }});
    };
    if (request.action != ConsumerAction::acknowledge) return serve(Bytes());
    impl->event_reads().begin(request, caller, *committed, serve);
  };
  impl->barrier(caught_up, {});
}

Result<std::vector<model::ConsumerInfo>> detail::decode_consumers(const Bytes& answer) {
  std::vector<model::ConsumerInfo> all;
  if (decode_value(answer, all)) return all;
  return fail(Errc::version_unsupported, "this program does not understand the consumers; update it");
}

namespace model {

std::string DurableEvent::id() const {
  return fmt::format("{}.{}.{:016x}", index.value, number, digest);
}

Consumer::Consumer(DB& db, std::string name)
    : ask_([&db](const auto& request) { return ask_member(db, request); }), name_(std::move(name)) {}
Consumer::Consumer(Client& client, std::string name)
    : ask_([&client](const auto& request) { return ask_member(client, request); }), name_(std::move(name)) {}

Result<void> Consumer::create(const Interest& interest) const {
  return ask_({ConsumerAction::create, name_, interest}).map([](const Bytes&) {});
}

Result<void> Consumer::remove() const {
  return ask_({ConsumerAction::remove, name_}).map([](const Bytes&) {});
}

Result<void> Consumer::reset() const {
  return ask_({ConsumerAction::reset, name_}).map([](const Bytes&) {});
}

Result<EventPage> Consumer::read(const ReadEvents& options) const {
  return ask_({ConsumerAction::read, name_, {}, options}).and_then(detail::decode_event_page);
}

Result<void> Consumer::acknowledge(std::string_view position) const {
  return ask_({ConsumerAction::acknowledge, name_, {}, {.after = std::string(position)}}).map([](const Bytes&) {});
}

Result<void> Consumer::follow(const std::function<Result<void>(const EventPage&)>& handler,
                              const FollowEvents& options) const {
  ReadEvents next{options.events_max, std::chrono::seconds(options.until_last ? 0 : 1)};
  Index acknowledged;
  auto acknowledged_at = std::chrono::steady_clock::now();
  bool needs_acknowledgement = false;  // the handler has had events that are not acknowledged
  while (!options.stop || !options.stop()) {
    const auto page = read(next);
    Result<void> done = page.map([](const EventPage&) {});
    if (page) {
      if (auto handled = page->events.empty() ? Result<void>() : handler(*page); !handled) return handled;
      next.after = page->position;
      const auto now = std::chrono::steady_clock::now();
      const bool is_overdue = now - acknowledged_at > unacknowledged_time_max && page->index > acknowledged.next();
      const bool is_due = needs_acknowledgement || is_overdue || !page->events.empty() ||
                          page->index - acknowledged > unacknowledged_entries_max;
      if (is_due && options.acknowledges) {
        done = acknowledge(page->position);
        needs_acknowledgement = !done;
        acknowledged = page->index;
        acknowledged_at = now;
      }
    }
    if (done && page->is_last && options.until_last) break;
    if (done) continue;
    if (!is_transient(done.error())) return done;
    if (options.on_retry) options.on_retry(done.error());
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
  return {};
}

Result<std::vector<ConsumerInfo>> list_consumers(DB& db) {
  return ask_member(db, {}).and_then(detail::decode_consumers);
}

Result<std::vector<ConsumerInfo>> list_consumers(Client& client) {
  return ask_member(client, {}).and_then(detail::decode_consumers);
}

}  // namespace model
}  // namespace flotilla

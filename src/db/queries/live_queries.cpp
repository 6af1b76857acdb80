#include "db/queries/live_queries.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/fork.hpp"
#include "client/answer_slot.hpp"
#include "db/db_impl.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::db {
namespace {

/// The least time from the end of one run of a query to the next. Changes within it yield one result.
constexpr std::chrono::milliseconds run_gap{10};
/// The time until a query runs again if it could not run, or if the feed cannot tell when it must.
constexpr std::chrono::milliseconds poll_gap{500};
/// The feed does not report changes of the schema, so one timer looks for them this often.
constexpr std::chrono::milliseconds schema_gap{100};

}  // namespace

class LiveQueries::Live final : public detail::LiveQuery::State, public std::enable_shared_from_this<Live> {
 public:
  Live(std::shared_ptr<LiveQueries> owner, client::WantedQuery query, detail::AnswerHandler<Bytes> handler)
      : wanted(std::move(query)), slot(std::move(handler)), owner_(std::move(owner)) {}

  void end() override {
    if (forked_since(fork_generation_)) return abandon(shared_from_this());
    owner_->remove(shared_from_this());
    slot.close();
  }
  Result<void> connected() const override {
    if (forked_since(fork_generation_)) return fail(Error(Errc::forked));
    if (ended)
      return fail(Errc::shutting_down,
                  "the live query has ended, because its token was refused or the database was closed");
    return owner_->is_served();
  }

  const client::WantedQuery wanted;
  client::AnswerSlot slot;
  std::atomic<bool> ended = false;
  bool is_current = false;  ///< the member has caught up as the options demand; belongs to the present run
  // Guarded by the owner's mutex:
  std::shared_ptr<Subscription> feed;
  std::vector<state::KeySpan> spans;
  Index index;               ///< of the last run
  Index touched;             ///< the newest change within `spans`
  bool is_in_doubt = false;  ///< the feed has missed changes since the present run began
  bool is_running = false;   ///< or waits for a thread
  Clock::time_point rested;  ///< when it may run again
  std::optional<Clock::time_point> due;

 private:
  const std::shared_ptr<LiveQueries> owner_;
  const std::uint64_t fork_generation_ = fork_generation();
};

Result<detail::LiveQuery> LiveQueries::add(client::WantedQuery wanted, detail::AnswerHandler<Bytes> handler) {
  if (auto refused = db_.refuse()) return fail(std::move(*refused));
  if (!handler) return fail(Errc::invalid_argument, "a live query needs a handler");
  if (const auto txn = db_.read_local()) {
    if (auto admitted = db_.queries().admit(*txn, wanted.name, wanted.options.caller); !admitted)
      return fail(admitted.error());
  }
  auto feed = follow_feed();
  if (!feed) return fail(feed.error());
  const auto live = std::make_shared<Live>(shared_from_this(), std::move(wanted), std::move(handler));
  {
    const std::lock_guard lock(mutex_);
    if (stopped_) return fail(Errc::shutting_down, "the database was closed");
    live->feed = std::move(*feed);
    live->is_running = true;
    all_.insert(live);
    if (!schema_revision_ && !db_.declarations().tables.empty()) {
      schema_revision_ = db_.schema_revision();
      db_.later(schema_gap, [self = shared_from_this()] { self->watch_schema(); });
    }
  }
  begin({live});
  return detail::LiveQuery(live);
}

/// A new subscription begins with a view. That makes all queries run again, so none misses a change from before it.
Result<std::shared_ptr<Subscription>> LiveQueries::follow_feed() {
  const std::lock_guard lock(feed_mutex_);
  if (auto feed = feed_.lock()) return feed;
  auto begun = db_.subscribe({}, [this](const News& news) { hear(news); });
  if (!begun) return fail(begun.error());
  auto feed = std::make_shared<Subscription>(std::move(*begun));
  feed_ = feed;
  return feed;
}

void LiveQueries::hear(const News& news) {
  Lives now;
  {
    const std::lock_guard lock(mutex_);
    if (news.view != nullptr) doubt_all(now);
    for (const Event& event : news.events) {
      if (event.operation == Write::Operation::notify) continue;
      newest_ = event.index;
      const auto touch = [&](Live& live) {
        live.touched = event.index;
        if (event.index > live.index) plan(live, live.rested, now);
      };
      event.operation == Write::Operation::clear ? readers_.find_all(event.table, touch)
                                                 : readers_.find(event.table, event.key, touch);
    }
  }
  begin(now);
}

void LiveQueries::doubt_all(Lives& now) {
  for (const auto& live : all_) {
    live->is_in_doubt = true;
    plan(*live, live->rested, now);
  }
}

void LiveQueries::watch_schema() {
  Lives now;
  {
    const std::lock_guard lock(mutex_);
    if (stopped_ || all_.empty()) return schema_revision_.reset();
    const std::uint64_t revision = db_.schema_revision();
    if (std::exchange(schema_revision_, revision) != revision) doubt_all(now);
    db_.later(schema_gap, [self = shared_from_this()] { self->watch_schema(); });
  }
  begin(now);
}

/// Lets the query run at `due`, unless it runs earlier. If that time has come, the caller must begin() it.
void LiveQueries::plan(Live& live, Clock::time_point due, Lives& now) {
  if (live.is_running || (live.due && *live.due <= due)) return;
  unplan(live);
  if (due <= Clock::now()) {
    live.is_running = true;
    return now.push_back(live.shared_from_this());
  }
  live.due = due;
  planned_.emplace(due, &live);
  look_later();
}

void LiveQueries::unplan(Live& live) {
  if (const auto due = std::exchange(live.due, std::nullopt)) planned_.erase({*due, &live});
}

/// All queries share one timer, because timers cost the time of the member's loop.
void LiveQueries::look_later() {
  if (planned_.empty() || std::exchange(looks_, true)) return;
  db_.later(run_gap, [self = shared_from_this()] { self->begin_due(); });
}

void LiveQueries::begin_due() {
  Lives now;
  {
    const std::lock_guard lock(mutex_);
    looks_ = false;
    for (const auto time = Clock::now(); !planned_.empty() && planned_.begin()->first <= time;) {
      Live& live = *planned_.begin()->second;
      unplan(live);
      plan(live, time, now);
    }
    look_later();
  }
  begin(now);
}

void LiveQueries::begin(const Lives& lives) {
  for (const auto& live : lives) {
    // Even an error goes to the pool, because only its threads run handlers.
    const auto submit = [this, live](const Result<void>& current) {
      db_.queries().submit(live->wanted.name, Clock::time_point::max(), [this, live, current](const Error* refusal) {
        if (refusal != nullptr) return finish(live, {});
        current ? run(live) : failed(live, current.error());
      });
    };
    live->is_current ? submit({}) : db_.queries().catch_up(live->wanted.options, submit);
  }
}

void LiveQueries::run(const std::shared_ptr<Live>& live) {
  if (live->ended) return;
  live->is_current = true;
  {
    const std::lock_guard lock(mutex_);
    live->is_in_doubt = false;
  }
  Run ran{.reads = state::ReadSet()};
  const auto answer = db_.read_local().and_then([&](const ReadTxn& txn) {
    const auto& [name, args, options] = live->wanted;
    ran.index = txn.index();
    return db_.queries().run_in(
        txn, {name, args, options, db_.queries().deadline_of(options), [&] { return live->ended.load(); }},
        &*ran.reads);
  });
  const auto is_of_query = [](const Error& error) {
    return error == Errc::invalid_argument || error == Errc::not_found || error == Errc::command_failed;
  };
  if (!answer && !is_of_query(answer.error())) return failed(live, answer.error());
  // A member whose database was replaced can be behind what it had before.
  if (ran.index < live->index) return finish(live, {});
  live->slot.tell(answer, db_.options().log_sink);
  if (!answer && model::is_denied(answer.error())) return remove(live);
  finish(live, std::move(ran));
}

void LiveQueries::failed(const std::shared_ptr<Live>& live, const Error& why) {
  if (why != Errc::shutting_down && why != Errc::closed) live->slot.tell(fail(why), db_.options().log_sink);
  finish(live, {});
}

void LiveQueries::finish(const std::shared_ptr<Live>& live, Run run) {
  Lives now;
  {
    const std::lock_guard lock(mutex_);
    if (live->ended) return;
    live->is_running = false;
    live->rested = Clock::now() + (run.reads ? run_gap : poll_gap);
    if (run.reads) live->index = run.index;
    if (run.reads && run.reads->spans != live->spans) {
      for (const state::KeySpan& span : live->spans) readers_.remove(span);
      live->spans = std::move(run.reads->spans);
      for (const state::KeySpan& span : live->spans) readers_.add(span, *live);
      // The changes that were reported during the run were compared with the old spans.
      live->touched = newest_;
    }
    if (!run.reads || live->is_in_doubt || live->touched > live->index) {
      plan(*live, live->rested, now);
    } else if (run.reads->is_incomplete) {
      plan(*live, Clock::now() + poll_gap, now);
    }
  }
  begin(now);
}

void LiveQueries::remove(const std::shared_ptr<Live>& live) {
  std::shared_ptr<Subscription> feed;  // ends after the lock is released, because it waits for hear()
  const std::lock_guard lock(mutex_);
  if (live->ended.exchange(true)) return;
  for (const state::KeySpan& span : live->spans) readers_.remove(span);
  unplan(*live);
  feed = std::move(live->feed);
  all_.erase(live);
}

void LiveQueries::stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  const Lives all(all_.begin(), all_.end());
  lock.unlock();
  for (const auto& live : all) live->end();
}

Result<void> LiveQueries::is_served() const {
  const std::lock_guard lock(mutex_);
  if (stopped_) return fail(Errc::shutting_down, "the database was closed");
  return db_.leader() ? Result<void>()
                      : fail(Errc::no_leader, "this member knows no leader, so it learns of no changes");
}

}  // namespace flotilla::db

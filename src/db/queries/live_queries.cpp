#include "db/queries/live_queries.hpp"

#include <algorithm>
#include <atomic>
#include <ctime>
#include <exception>
#include <list>
#include <tuple>
#include <utility>

#include "base/assert.hpp"
#include "base/fork.hpp"
#include "client/answer_slot.hpp"
#include "commands/command_label.hpp"
#include "db/db_impl.hpp"
#include "db/queries/run_pacing.hpp"
#include "db/tokens/callers.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::db {
namespace {

constexpr std::chrono::milliseconds poll_interval = RunPacing::poll_interval;
/// The feed does not report changes of the schema, so one timer polls for them at this interval.
constexpr std::chrono::milliseconds schema_poll_interval{100};
/// After this time, a job gives its thread back to the pool, where one-off queries may be waiting.
constexpr std::chrono::milliseconds time_slice{1};

Duration processor_time_of_thread() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

/// What the handlers get from one run.
struct LiveQueries::Outcome {
  /// Returns nullptr, which means nothing to deliver, if the run was aborted because the query or the database ended.
  static std::shared_ptr<const Outcome> of(Result<Queries::Answer> result) {
    if (!result && (result.error() == Errc::shutting_down || result.error() == Errc::closed)) return nullptr;
    return std::make_shared<const Outcome>(Outcome{std::move(result)});
  }

  Result<Queries::Answer> answer;
  client::AnswerSlot::Hash hash = client::AnswerSlot::hash_of(answer);
  /// The token was refused, so the subscriber ends once it has this result.
  bool is_final = !answer && model::is_denied(answer.error());
};

/// What one run has found.
struct LiveQueries::Run {
  std::shared_ptr<const Outcome> outcome;
  std::optional<state::ReadSet> reads = {};  ///< empty if the member could not run the query, so that it is retried
};

struct LiveQueries::SharedQuery : WatchedReads::Reads, std::enable_shared_from_this<SharedQuery> {
  explicit SharedQuery(client::WantedQuery call) : wanted(std::move(call)) {}

  const client::WantedQuery wanted;
  std::atomic<bool> ended = false;
  // Only the thread that runs the query uses these:
  Index index;                ///< of the last result
  Duration processor_time{};  ///< of the last run
  // Guarded by the owner's mutex:
  std::list<Subscriber*> subscribers;
  std::uint64_t runs = 0;       ///< how many runs have begun
  bool is_invalidated = false;  ///< since the last run began
  bool is_running = false;      ///< also while it waits in a run queue
  RunPacing pacing;
  std::optional<Clock::time_point> due;  ///< set while it is in `scheduled_`
};

class LiveQueries::Subscriber final : public model::LiveQuery::State, public std::enable_shared_from_this<Subscriber> {
 public:
  Subscriber(std::shared_ptr<LiveQueries> owner, client::WantedQuery call, model::AnswerHandler<Bytes> handler)
      : wanted(std::move(call)), slot(std::move(handler)), owner_(std::move(owner)) {}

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
    return owner_->check_connected();
  }

  const client::WantedQuery wanted;
  client::AnswerSlot slot;
  std::atomic<bool> ended = false;
  // Guarded by the owner's mutex:
  std::shared_ptr<Subscription> feed;
  SharedQuery* query = nullptr;               ///< set once the member is as current as the options demand
  std::list<Subscriber*>::iterator position;  ///< in the list of `query`
  std::uint64_t runs_before_attach = 0;  ///< the runs that began before it was attached, whose results may be too old
  std::shared_ptr<const Outcome> undelivered;
  bool is_delivering = false;  ///< it is in `deliveries_`, or its handler is running

 private:
  const std::shared_ptr<LiveQueries> owner_;
  const std::uint64_t fork_generation_ = fork_generation();
};

bool LiveQueries::CallOrder::operator()(const client::WantedQuery* left, const client::WantedQuery* right) const {
  const auto parts = [](const client::WantedQuery* call) {
    static const std::string untyped;
    const std::string& signature = call->options.signature ? call->options.signature->text : untyped;
    return std::tuple_cat(std::tie(call->args, call->name, call->options.timeout, signature),
                          detail::Callers::identity_of(call->options.caller));
  };
  return parts(left) < parts(right);
}

/// The pool and the feed catch all exceptions. So that a failed assertion still stops the member, this function throws
/// it again on the member's loop.
template <class Work>
void LiveQueries::forward_assertion_failure(const Work& work) {
  const auto failures = assertion_failures();
  try {
    work();
  } catch (...) {
    if (assertion_failures() == failures) throw;
    db_.later(Duration::zero(), [failure = std::current_exception()] { std::rethrow_exception(failure); });
  }
}

/// Runs `work` in the query pool. If the pool is full or `work` throws, it is submitted again later. DB::close() waits
/// for the pool, so `work` may use this object and the database.
void LiveQueries::submit(const std::function<void()>& work, Job::Kind kind) {
  const auto refused = [this, work, kind](const Error& why) {
    if (why == Errc::shutting_down) return;
    db_.later(poll_interval, [self = shared_from_this(), work, kind] { self->submit(work, kind); });
  };
  const auto run = [this, work](const JobLimits&, const Job::CopyPermit&) { forward_assertion_failure(work); };
  db_.queries().pool().submit({.kind = kind, .run = run, .fail = refused});
}

void LiveQueries::submit_after(std::chrono::milliseconds delay, std::function<void()> work) {
  db_.later(delay, [self = shared_from_this(), work = std::move(work)] { self->submit(work); });
}

Result<model::LiveQuery> LiveQueries::add(client::WantedQuery wanted, model::AnswerHandler<Bytes> handler) {
  if (auto refused = db_.refuse()) return fail(std::move(*refused));
  if (!handler) return fail(Errc::invalid_argument, "a live query needs a handler");
  if (const auto txn = db_.read_local()) {
    if (auto admitted = db_.queries().admit(*txn, wanted.name, wanted.options.caller); !admitted)
      return fail(admitted.error());
  }
  if (detail::is_end_user(wanted.options.caller)) {
    // This comes after the check for a repeated result, because each filtered error has a new id.
    handler = [this, handler = std::move(handler)](const Result<Queries::Answer>& answer) {
      answer ? handler(answer) : handler(fail(without_details(answer.error(), db_.options().log_sink)));
    };
  }
  auto feed = subscribe_to_feed();
  if (!feed) return fail(feed.error());
  const auto subscriber = std::make_shared<Subscriber>(shared_from_this(), std::move(wanted), std::move(handler));
  {
    const std::lock_guard lock(mutex_);
    if (stopped_) return fail(Errc::shutting_down, "the database was closed");
    subscriber->feed = std::move(*feed);
    subscribers_.insert(subscriber);
    if (!schema_revision_ && !db_.declarations().tables.empty()) {
      schema_revision_ = db_.schema_revision();
      submit_after(schema_poll_interval, [this] { poll_schema(); });
    }
  }
  catch_up(subscriber);
  return model::LiveQuery(subscriber);
}

/// Waits, without blocking, until the member is as current as the subscriber's options demand.
void LiveQueries::catch_up(const std::shared_ptr<Subscriber>& subscriber) {
  if (!subscriber || subscriber->ended) return;
  db_.queries().catch_up(subscriber->wanted.options,
                         [this, weak = std::weak_ptr(subscriber)](const Result<void>& current) {
                           submit([this, weak, current] { on_caught_up(weak.lock(), current); });
                         });
}

void LiveQueries::on_caught_up(const std::shared_ptr<Subscriber>& subscriber, const Result<void>& current) {
  const std::lock_guard lock(mutex_);
  if (!subscriber || subscriber->ended) return;
  if (current) {
    invalidate(attach(*subscriber));
  } else {
    queue_delivery(*subscriber, Outcome::of(fail(current.error())));
    submit_after(poll_interval, [this, weak = std::weak_ptr(subscriber)] { catch_up(weak.lock()); });
  }
  request_work();
}

/// Attaches the subscriber to the shared query for its call, which is created if necessary.
LiveQueries::SharedQuery& LiveQueries::attach(Subscriber& subscriber) {
  if (subscriber.query != nullptr) return *subscriber.query;  // this job has thrown before, and is being repeated
  auto at = queries_.find(&subscriber.wanted);
  if (at == queries_.end()) {
    const auto created = std::make_shared<SharedQuery>(subscriber.wanted);
    at = queries_.emplace(&created->wanted, created).first;
  }
  SharedQuery& query = *at->second;
  subscriber.position = query.subscribers.insert(query.subscribers.end(), &subscriber);
  subscriber.query = &query;
  subscriber.runs_before_attach = query.runs;
  query.pacing.add_subscriber();
  return query;
}

/// All subscribers share one subscription to the change feed. A new subscription begins with a view, which invalidates
/// all queries, so none of them misses an earlier change.
Result<std::shared_ptr<Subscription>> LiveQueries::subscribe_to_feed() {
  const std::lock_guard lock(feed_mutex_);
  if (auto feed = feed_.lock()) return feed;
  auto begun = db_.subscribe({}, [this](const News& news) { forward_assertion_failure([&] { on_news(news); }); });
  if (!begun) return fail(begun.error());
  auto feed = std::make_shared<Subscription>(std::move(*begun));
  feed_ = feed;
  return feed;
}

void LiveQueries::on_news(const News& news) {
  const std::lock_guard lock(mutex_);
  if (news.view != nullptr) invalidate_all();
  for (const Event& event : news.events)
    watched_.on_change(event, [this](WatchedReads::Reads& reads) { invalidate(static_cast<SharedQuery&>(reads)); });
  request_work();
}

void LiveQueries::poll_schema() {
  const std::lock_guard lock(mutex_);
  if (stopped_ || subscribers_.empty()) return schema_revision_.reset();
  const std::uint64_t revision = db_.schema_revision();
  if (std::exchange(schema_revision_, revision) != revision) invalidate_all();
  request_work();
  submit_after(schema_poll_interval, [this] { poll_schema(); });
}

void LiveQueries::invalidate(SharedQuery& query) {
  query.is_invalidated = true;
  schedule(query, query.pacing.earliest_run());
}

void LiveQueries::invalidate_all() {
  for (const auto& [call, query] : queries_) invalidate(*query);
}

/// Schedules a run at `due`, unless the query is running or is scheduled earlier. The caller must call request_work().
void LiveQueries::schedule(SharedQuery& query, Clock::time_point due) {
  FLOTILLA_ASSERT(!query.ended);
  if (query.is_running || (query.due && *query.due <= due)) return;
  unschedule(query);
  if (due <= Clock::now()) {
    (query.wanted.name == sql_query ? sql_queue_ : plain_queue_).ready.push_back(query.weak_from_this());
    query.is_running = true;
  } else {
    scheduled_.emplace(due, &query);
    query.due = due;
  }
}

void LiveQueries::unschedule(SharedQuery& query) {
  const auto due = std::exchange(query.due, std::nullopt);
  if (!due) return;
  const bool was_scheduled = scheduled_.erase({*due, &query}) == 1;
  FLOTILLA_ASSERT(was_scheduled);
}

/// Submits one more job for each run queue that has work, and starts the timer for the scheduled queries. They all
/// share one timer, because each timer costs time on the member's loop.
void LiveQueries::request_work() {
  if (stopped_) return;
  for (RunQueue* const queue : {&plain_queue_, &sql_queue_}) {
    const bool has_work = !queue->ready.empty() || (queue == &plain_queue_ && !deliveries_.empty());
    if (!has_work || queue->awaits_thread) continue;
    submit([this, queue] { run_time_slice(*queue); }, queue->kind);
    queue->awaits_thread = true;
  }
  if (scheduled_.empty() || is_timer_set_) return;
  submit_after(RunPacing::pause_min, [this] { enqueue_due(); });
  is_timer_set_ = true;
}

/// Lets another thread take the next item while this one works. That must not fail, because this thread's item has left its
/// queue and would be lost. Without memory, the next item only waits for this thread.
void LiveQueries::invite_another_thread() {
  try {
    request_work();
  } catch (const std::bad_alloc&) {
    return;
  }
}

/// Moves the queries whose time has come to their run queues.
void LiveQueries::enqueue_due() {
  const std::lock_guard lock(mutex_);
  is_timer_set_ = false;
  for (const auto time = Clock::now(); !scheduled_.empty() && scheduled_.begin()->first <= time;) {
    SharedQuery& query = *scheduled_.begin()->second;
    FLOTILLA_ASSERT(!query.is_running && query.due == scheduled_.begin()->first);
    unschedule(query);
    schedule(query, time);
  }
  request_work();
}

/// Deliveries go first, so that finished results do not wait behind further runs.
void LiveQueries::run_time_slice(RunQueue& queue) {
  Lock lock(mutex_);
  queue.awaits_thread = false;
  const auto has_results = [&] { return &queue == &plain_queue_ && !deliveries_.empty(); };
  const auto end = Clock::now() + time_slice;
  while (has_results() || !queue.ready.empty()) {
    has_results() ? deliver_next(lock) : run_next(queue, lock);
    if (Clock::now() >= end) break;
  }
  request_work();
}

void LiveQueries::run_next(RunQueue& queue, Lock& lock) {
  const std::shared_ptr<SharedQuery> query = queue.ready.front().lock();
  if (query) watched_.begin_run(*query);
  queue.ready.pop_front();
  if (!query) return;  // it has ended while it waited
  FLOTILLA_ASSERT(query->is_running && !query->due && !query->ended);
  query->is_invalidated = false;
  ++query->runs;
  query->pacing.begin_run();
  invite_another_thread();
  lock.unlock();
  Run run;
  static_cast<void>(net::thrown_by([&] {
    const Duration before = processor_time_of_thread();
    run = execute(*query);
    query->processor_time = processor_time_of_thread() - before;
  }));
  lock.lock();
  publish(*query, std::move(run));
}

void LiveQueries::publish(SharedQuery& query, Run run) {
  if (query.ended) return;
  for (Subscriber* const subscriber : query.subscribers) {
    if (subscriber->runs_before_attach < query.runs) queue_delivery(*subscriber, run.outcome);
  }
  finish_run(query, std::move(run.reads));
}

/// Runs the query once, without the lock.
LiveQueries::Run LiveQueries::execute(SharedQuery& query) {
  const auto txn = db_.read_local();
  if (!txn) return {Outcome::of(fail(txn.error()))};
  // After the member's database was replaced, it can be behind the last result for a while.
  if (txn->index() < query.index) return {};
  query.index = txn->index();
  const auto& [name, args, options] = query.wanted;
  std::optional<state::ReadSet> reads;
  auto answer = db_.queries().run_in(
      *txn, {name, args, options, db_.queries().deadline_of(options), [&] { return query.ended.load(); }},
      &reads.emplace());
  if (!Queries::follows_from_data(answer)) reads.reset();
  return {Outcome::of(std::move(answer)), std::move(reads)};
}

/// Ends a run. The query becomes idle if its result is still valid and the feed can tell when that changes. Otherwise
/// it is scheduled again.
void LiveQueries::finish_run(SharedQuery& query, std::optional<state::ReadSet> reads) {
  FLOTILLA_ASSERT(query.is_running && !query.due);
  query.is_running = false;
  const auto waiting = std::ssize(scheduled_) + std::ssize(plain_queue_.ready) + std::ssize(sql_queue_.ready);
  query.pacing.end_run(Clock::now(), {.processor_time = query.processor_time,
                                      .must_be_retried = !reads,
                                      .waiting_queries = waiting,
                                      .subscribers = std::ssize(query.subscribers)});
  if (!reads) watched_.unwatch(query);
  if (!reads || !watched_.end_run(query, query.index, std::move(reads->spans)) || query.is_invalidated) {
    schedule(query, query.pacing.earliest_run());
  } else if (reads->is_incomplete) {
    schedule(query, std::max(query.pacing.earliest_run(), Clock::now() + poll_interval));
  }
}

/// Queues an outcome for the subscriber's handler. It replaces an undelivered one, unless that is final. So a slow
/// handler skips to the newest result, and holds up neither its query nor the other subscribers.
void LiveQueries::queue_delivery(Subscriber& subscriber, std::shared_ptr<const Outcome> outcome) {
  if (!outcome || (subscriber.undelivered && subscriber.undelivered->is_final)) return;
  if (!subscriber.is_delivering) deliveries_.push_back(subscriber.weak_from_this());
  subscriber.is_delivering = true;
  subscriber.undelivered = std::move(outcome);
}

void LiveQueries::deliver_next(Lock& lock) {
  const std::weak_ptr<Subscriber> next = std::move(deliveries_.front());
  deliveries_.pop_front();
  invite_another_thread();
  std::shared_ptr<Subscriber> subscriber = next.lock();
  if (!subscriber) return;
  FLOTILLA_ASSERT(subscriber->is_delivering);
  const auto outcome = std::exchange(subscriber->undelivered, nullptr);
  lock.unlock();
  if (outcome) subscriber->slot.deliver(outcome->answer, outcome->hash, db_.options().log_sink);
  if (outcome && outcome->is_final) remove(subscriber);
  lock.lock();
  if (subscriber->ended) {
    // This may be the last reference, and a subscriber must not be destroyed under the lock.
    lock.unlock();
    subscriber.reset();
    return lock.lock();
  }
  subscriber->is_delivering = false;
  queue_delivery(*subscriber, std::exchange(subscriber->undelivered, nullptr));
}

void LiveQueries::remove(const std::shared_ptr<Subscriber>& subscriber) {
  // The subscription must end after the lock is released, because its end waits for on_news().
  std::shared_ptr<Subscription> feed;
  const std::lock_guard lock(mutex_);
  if (subscriber->ended.exchange(true)) return;
  feed = std::move(subscriber->feed);
  subscriber->undelivered.reset();
  subscribers_.erase(subscriber);
  SharedQuery* const query = std::exchange(subscriber->query, nullptr);
  if (query == nullptr) return;
  query->subscribers.erase(subscriber->position);
  if (!query->subscribers.empty()) return;
  query->ended = true;
  watched_.unwatch(*query);
  unschedule(*query);
  const auto at = queries_.find(&query->wanted);
  FLOTILLA_ASSERT(at != queries_.end() && at->second.get() == query);
  queries_.erase(at);
}

void LiveQueries::stop() {
  Lock lock(mutex_);
  stopped_ = true;
  const std::vector<std::shared_ptr<Subscriber>> all(subscribers_.begin(), subscribers_.end());
  lock.unlock();
  for (const auto& subscriber : all) subscriber->end();
}

Result<void> LiveQueries::check_connected() const {
  const std::lock_guard lock(mutex_);
  if (stopped_) return fail(Errc::shutting_down, "the database was closed");
  return db_.leader() ? Result<void>()
                      : fail(Errc::no_leader, "this member knows no leader, so it learns of no changes");
}

}  // namespace flotilla::db

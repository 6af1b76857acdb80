#include "http/page/page.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "flotilla/detail/host.hpp"

namespace flotilla::http {
namespace {

constexpr std::size_t samples_max = 600;
constexpr std::size_t measured_seconds = 10;

std::int64_t unix_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

std::int64_t microseconds(std::chrono::nanoseconds time) {
  return std::chrono::duration_cast<std::chrono::microseconds>(time).count();
}

/// Removes the command with which `text` ends after a colon, if any, and returns it. A button copies it, so advice that can
/// lose data must name its command in another way.
std::string take_command(std::string& text) {
  const std::size_t colon = text.rfind(": flotilla ");
  if (colon == std::string::npos || text.find_first_of("`,;", colon) != std::string::npos) return {};
  std::string command = text.substr(colon + 2);
  text.erase(colon + 2);
  return command;
}

/// A period is longer than a second if the member has stood still.
std::uint64_t per_second(const Recent& recent, std::uint64_t Recent::*count) {
  return recent.*count * 1000 / static_cast<std::uint64_t>(std::max<std::int64_t>(recent.time.count(), 1000));
}

/// `calls`: the commands whose latency counts, if there are any.
std::string sample_json(std::int64_t time_ms, std::uint64_t writes, std::uint64_t reads, const Recent* calls) {
  const auto latency = [&](std::chrono::nanoseconds Recent::*of) {
    return calls == nullptr || calls->commands == 0 ? std::string("null") : fmt::to_string(microseconds(calls->*of));
  };
  return fmt::format(R"({{"time_ms":{},"writes":{},"reads":{},"p50_us":{},"p99_us":{}}})", time_ms, writes, reads,
                     latency(&Recent::p50), latency(&Recent::p99));
}

std::string verdict(const Health& health, std::uint64_t entries) {
  std::string state(to_string(health.condition));
  std::string lead = health.condition == Condition::healthy    ? "Healthy."
                     : health.condition == Condition::degraded ? "Degraded."
                                                               : "Unavailable.";
  std::string sentence = fmt::format("{} of {} voters work; {} may fail.", health.working, health.voters,
                                     health.may_fail == 0 ? std::string("none") : std::to_string(health.may_fail));
  std::string next = "Nothing to do.";
  std::string command;
  std::string more;
  if (!health.problems.empty()) {
    more = json(std::exchange(sentence, health.problems.front().what));
    for (std::size_t i = 1; i < health.problems.size(); ++i) {
      more += "," + json(health.problems[i].what + " " + health.problems[i].next);
    }
    next = health.problems.front().next;
    command = take_command(next);
  } else if (!health.notes.empty()) {
    next = health.notes.front().what + " " + health.notes.front().next;
    command = take_command(next);
  } else if (health.members.size() == 1) {
    sentence = "There is one member, so there is no second copy.";
    next = fmt::format("To survive the loss of a machine, start two more members with `--join {}`.",
                       health.members.front().info.address);
    if (entries == 0) state = "empty";
  }
  for (std::size_t i = health.problems.empty() ? 1 : 0; i < health.notes.size(); ++i)
    more += (more.empty() ? "" : ",") + json(health.notes[i].what + " " + health.notes[i].next);
  return fmt::format(R"({{"state":{},"lead":{},"sentence":{},"next":{},"command":{},"more":[{}]}})", json(state),
                     json(lead), json(sentence), json(next), command.empty() ? "null" : json(command), more);
}

std::string member_json(const MemberHealth& member, const Survey::Result& result, const Health& health) {
  const auto metrics = result.metrics.find(member.info.address);
  const auto number = [](bool known, auto value) { return known ? fmt::to_string(value) : std::string("null"); };
  const bool known = member.status.has_value();
  const Metrics none;
  const Metrics& measured = metrics == result.metrics.end() ? none : metrics->second;
  std::vector<std::int64_t> syncs;
  for (const std::chrono::nanoseconds sync : measured.sync_history) syncs.push_back(microseconds(sync));
  std::string snapshot = "null";
  for (const MemberHealth& other : health.members) {
    if (!other.status) continue;
    for (const SnapshotTransfer& transfer : other.status->snapshots) {
      if (!transfer.sending || transfer.member != member.info.id || transfer.total_bytes == 0) continue;
      snapshot = fmt::format(R"({{"bytes":{},"total_bytes":{}}})", transfer.bytes, transfer.total_bytes);
    }
  }
  return fmt::format(R"({{"address":{},"role":{},"works":{},"behind_entries":{},"sync_p99_us":{},"syncs_us":[{}],)"
                     R"("disk_free_bytes":{},"memory_bytes":{},"snapshot":{},"release":{}}})",
                     json(member.info.address), json(role_of(member)), member.works,
                     number(member.behind.has_value() && role_of(member) != "leader", member.behind.value_or(0)),
                     number(measured.log_sync.recent_count > 0, microseconds(measured.log_sync.p99)),
                     fmt::join(syncs, ","), number(known, known ? member.status->free_disk_bytes : 0),
                     number(known, known ? member.status->memory_bytes : 0), snapshot,
                     known ? json(member.status->release) : "null");
}

}  // namespace

Address own_address(const Status& status) {
  const auto self = std::ranges::find(status.members, status.node_id, &MemberInfo::id);
  return self == status.members.end() ? status.listen : self->address;
}

Observer::Observer(DB& db) : db_(db), survey_(std::in_place, db.client_options()) {
  const std::vector<Recent> history = db.history();
  std::int64_t time_ms = unix_ms();
  for (const Recent& recent : history) time_ms -= recent.time.count();
  // A member that has started or stood still applies older entries, which are no writes of that moment.
  constexpr std::size_t catch_up_periods = 3;
  std::size_t steady_periods = 0;
  for (const Recent& recent : history) {
    time_ms += recent.time.count();
    steady_periods = recent.time > std::chrono::seconds(3) ? 0 : steady_periods + 1;
    if (steady_periods <= catch_up_periods) continue;
    samples_.push_back(sample_json(time_ms, per_second(recent, &Recent::applied_entries),
                                   per_second(recent, &Recent::reads), &recent));
  }
  thread_ = detail::Thread("flotilla-page", [this] { run(); });
}

Observer::~Observer() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  stop_.notify_all();
  thread_.join();
}

std::shared_ptr<const Observer> Observer::hold() {
  const std::lock_guard lock(mutex_);
  if (stopped_) return nullptr;
  std::shared_ptr<const Observer> held = held_.lock();
  if (!held) held_ = held = std::shared_ptr<const Observer>(this, [](const Observer*) {});
  return held;
}

void Observer::run() {
  for (auto next = std::chrono::steady_clock::now();;) {
    try {
      look();
    } catch (const std::exception&) {  // a lack of memory or threads must not end the member; the next look tries again
    }
    next = std::max(next + std::chrono::seconds(1), std::chrono::steady_clock::now());
    std::unique_lock lock(mutex_);
    stopped_ = stop_.wait_until(lock, next, [this] { return stopped_; }) || held_.expired();
    if (stopped_) break;
  }
  survey_.reset();  // closes its connections
}

void Observer::look() {
  const Survey::Result result = survey_->ask();
  const std::int64_t time_ms = unix_ms();
  for (const auto& [address, metrics] : result.metrics) timeline_.take(address, metrics.events, time_ms);
  std::string newest = sample(result, time_ms);
  std::string message = status(result, time_ms, newest);
  const std::lock_guard lock(mutex_);
  samples_.push_back(std::move(newest));
  if (samples_.size() > samples_max) samples_.pop_front();
  newest_ = {newest_.number + 1, std::move(message), std::make_shared<const Health>(result.health)};
}

std::string Observer::sample(const Survey::Result& result, std::int64_t time_ms) const {
  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  const Recent* busiest = nullptr;
  for (const auto& [address, metrics] : result.metrics) {
    const Recent& recent = metrics.last_second;
    // Each member applies the commands of all, but one that has just started also applies older ones.
    const bool leads = result.health.leader && result.health.leader->address == address;
    if (leads) writes = per_second(recent, &Recent::applied_entries);
    reads += per_second(recent, &Recent::reads);
    if (recent.commands > 0 && (busiest == nullptr || recent.commands > busiest->commands)) busiest = &recent;
  }
  return sample_json(time_ms, writes, reads, busiest);
}

/// The mean time of each stage on the leader, over ten seconds. The commit needs a majority, of which the leader's own log
/// is a part, so that part is taken from `quorum`.
std::string Observer::stages(const Survey::Result& result) {
  const auto found = result.health.leader ? result.metrics.find(result.health.leader->address) : result.metrics.end();
  if (found == result.metrics.end()) return "[]";
  if (measured_ != found->first) leader_metrics_.clear();
  measured_ = found->first;
  leader_metrics_.push_back(found->second);
  if (leader_metrics_.size() > measured_seconds + 1) leader_metrics_.pop_front();
  const Metrics& first = leader_metrics_.front();
  const Metrics& last = leader_metrics_.back();
  const auto mean = [&](Distribution Metrics::*stage) {
    const auto count = static_cast<std::int64_t>((last.*stage).count - (first.*stage).count);
    return count <= 0 ? std::int64_t{0} : microseconds(((last.*stage).sum - (first.*stage).sum) / count);
  };
  const std::int64_t log = mean(&Metrics::log_wait) + mean(&Metrics::log_write);
  const std::int64_t sync = mean(&Metrics::log_sync);
  const std::int64_t quorum = std::max<std::int64_t>(0, mean(&Metrics::quorum) - log - sync);
  const std::int64_t apply = mean(&Metrics::apply_wait) + mean(&Metrics::apply);
  return fmt::format(R"([{{"name":"queue","us":{}}},{{"name":"log","us":{}}},{{"name":"sync","us":{}}},)"
                     R"({{"name":"quorum","us":{}}},{{"name":"apply","us":{}}},{{"name":"reply","us":{}}}])",
                     mean(&Metrics::queue), log, sync, quorum, apply, mean(&Metrics::completion));
}

std::string Observer::status(const Survey::Result& result, std::int64_t time_ms, const std::string& sample) {
  const Health& health = result.health;
  std::string members;
  for (const MemberHealth& member : health.members) {
    members += (members.empty() ? "" : ",") + member_json(member, result, health);
  }
  const auto txn = detail::Host(db_).read();
  const std::uint64_t tables = txn ? txn->tables().size() : 1;
  return fmt::format(
      R"({{"time_ms":{},"cluster":{},"here":{},"verdict":{},"sample":{},"members":[{}],"stages":{},"events":{}}})",
      time_ms, json(fmt::format("cluster {:04x}", health.cluster_id.low & 0xffff)), json(own_address(db_.status())),
      verdict(health, tables), sample, members, stages(result), timeline_.to_json());
}

Observer::Message Observer::newest() const {
  const std::lock_guard lock(mutex_);
  return newest_;
}

std::string Observer::history() const {
  const std::lock_guard lock(mutex_);
  std::string all = "[";
  for (const std::string& sample : samples_) all += (all.size() > 1 ? "," : "") + sample;
  return all + "]";
}

asio::awaitable<std::shared_ptr<const Health>> observe_health(Exchange& exchange, std::chrono::seconds patience) {
  const std::shared_ptr<const Observer> observer = exchange.page.observe(exchange.db);
  const auto deadline = std::chrono::steady_clock::now() + patience;
  asio::steady_timer pause(exchange.client.get_executor());
  while (!observer->newest().health && std::chrono::steady_clock::now() < deadline) {
    pause.expires_after(std::chrono::milliseconds(10));
    co_await pause.async_wait(use_awaitable);
  }
  co_return observer->newest().health;
}

asio::awaitable<void> answer_page_events(Exchange& exchange) {
  if (exchange.is(beast::verb::head)) co_return co_await exchange.begin_stream("text/event-stream");
  const std::shared_ptr<const Observer> observer = exchange.page.observe(exchange.db);
  co_await exchange.begin_stream("text/event-stream");
  std::string text = fmt::format("event: history\ndata: {}\n\n", observer->history());
  co_await exchange.write(std::move(text));
  std::uint64_t sent = 0;
  asio::steady_timer pause(exchange.client.get_executor());
  for (unsigned turn = 0;; ++turn) {  // until the client goes
    const Observer::Message newest = observer->newest();
    // A survey waits for silent members. The pulse tells the page that this member is not the silent one, and how old the status is.
    text = turn % 5 == 0 ? fmt::format("event: pulse\ndata: {{\"time_ms\":{}}}\n\n", unix_ms()) : "";
    if (std::exchange(sent, newest.number) != newest.number)
      text += fmt::format("event: status\ndata: {}\n\n", newest.status);
    if (!text.empty()) co_await exchange.write(std::move(text));
    pause.expires_after(std::chrono::milliseconds(200));
    co_await pause.async_wait(use_awaitable);
  }
}

std::shared_ptr<const Observer> Page::observe(DB& db) {
  const std::lock_guard lock(mutex_);
  for (;;) {
    if (auto held = observer_ ? observer_->hold() : nullptr) return held;
    observer_ = std::make_unique<Observer>(db);
  }
}

}  // namespace flotilla::http

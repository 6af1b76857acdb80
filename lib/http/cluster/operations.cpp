// What an operator or a program that watches members asks: /status, /metrics, /healthz, /readyz.
#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "flotilla/health.hpp"
#include "flotilla/json.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

/// The text format of Prometheus.
class Exposition {
 public:
  void counter(std::string_view name, std::string_view help, std::uint64_t value) { add(name, "counter", help, value); }
  void gauge(std::string_view name, std::string_view help, std::uint64_t value) { add(name, "gauge", help, value); }
  void begin_summary(std::string_view name, std::string_view help) { head(name, "summary", help); }
  void summary(std::string_view name, std::string_view stage, const Distribution& measured) {
    quantiles(name, fmt::format("stage=\"{}\"", stage), measured);
  }
  void call_times(std::string_view name, std::string_view help, const Metrics& metrics) {
    if (!metrics.calls.empty()) head(name, "summary", help);
    for (const Metrics::Calls& calls : metrics.calls) quantiles(name, labels_of(calls), calls.time);
  }
  void call_failures(std::string_view name, std::string_view help, const Metrics& metrics) {
    if (!metrics.calls.empty()) head(name, "counter", help);
    for (const Metrics::Calls& calls : metrics.calls)
      text_ += fmt::format("{}{{{}}} {}\n", name, labels_of(calls), calls.failures);
  }
  void quantiles(std::string_view name, std::string_view labels, const Distribution& measured) {
    const auto seconds = [](std::chrono::nanoseconds time) { return std::chrono::duration<double>(time).count(); };
    for (const auto& [quantile, time] :
         {std::pair("0.5", measured.p50), std::pair("0.99", measured.p99), std::pair("0.999", measured.p999)}) {
      const std::string value = measured.recent_count == 0 ? "NaN" : fmt::to_string(seconds(time));
      text_ += fmt::format("{}{{{},quantile=\"{}\"}} {}\n", name, labels, quantile, value);
    }
    text_ +=
        fmt::format("{0}_sum{{{1}}} {2}\n{0}_count{{{1}}} {3}\n", name, labels, seconds(measured.sum), measured.count);
  }
  template <class Value>
  void consumers(const Status& status, std::string_view name, std::string_view help, Value value_of) {
    if (!status.consumers.empty()) head(name, "gauge", help);
    for (const Status::Consumer& one : status.consumers)
      text_ += fmt::format("{}{{consumer={}}} {}\n", name, json(one.name), static_cast<std::uint64_t>(value_of(one)));
  }
  void differences(const Status& status, std::string_view name, std::string_view help,
                   std::uint64_t Status::DifferingCommand::*calls) {
    if (!status.differing_commands.empty()) head(name, "counter", help);
    for (const Status::DifferingCommand& one : status.differing_commands)
      text_ += fmt::format("{}{{command=\"{}\"}} {}\n", name, label_of(one.command), one.*calls);
  }
  /// Has one line for each kind and member, whose value counts the problems.
  void problems(std::string_view name, std::string_view help, const std::vector<Problem>& found) {
    std::map<std::string, unsigned> counts;
    for (const Problem& one : found) ++counts[fmt::format("kind={},member={}", json(one.kind), json(one.member))];
    head(name, "gauge", help);
    for (const auto& [labels, count] : counts) text_ += fmt::format("{}{{{}}} {}\n", name, labels, count);
  }
  std::string take() { return std::move(text_); }

 private:
  /// A label must be UTF-8, and has fewer escapes than JSON.
  static std::string label_of(std::string_view bytes) {
    const bool is_text = is_utf8(bytes);
    std::string name;
    for (const char byte : bytes) {
      const auto number = static_cast<unsigned char>(byte);
      if (byte == '"' || byte == '\\') name += '\\';
      name += number < ' ' || (number >= 0x80 && !is_text) ? fmt::format("\\\\x{:02x}", number) : std::string(1, byte);
    }
    return name;
  }
  static std::string labels_of(const Metrics::Calls& calls) {
    return fmt::format(R"(kind="{}",name="{}")", calls.kind, label_of(calls.name));
  }
  void head(std::string_view name, std::string_view type, std::string_view help) {
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type);
  }
  void add(std::string_view name, std::string_view type, std::string_view help, std::uint64_t value) {
    head(name, type, help);
    text_ += fmt::format("{} {}\n", name, value);
  }
  std::string text_;
};

/// Empty if the member can serve clients, and can stand in for another one.
/// Anybody can read this, and the message of a fault may have paths or data.
std::string why_not_ready(const Status& status) {
  return status.fault ? fmt::format("this member has stopped ({})", to_string(status.fault->errc())) : status.not_ready;
}

/// What `flotilla status` would say if it asked this member. The rules in docs/monitoring/alerts.yml build on it.
std::string verdict_metrics(const Health& health) {
  Exposition out;
  out.gauge("flotilla_condition", "The verdict of the status: 0 healthy, 1 degraded, 2 unavailable.",
            static_cast<std::uint64_t>(health.condition));
  out.gauge("flotilla_voters", "Voters of the cluster.", health.voters);
  out.gauge("flotilla_voters_working", "Voters that work.", health.working);
  out.gauge("flotilla_may_fail", "How many more voters may fail.", health.may_fail);
  out.problems("flotilla_problem", "Problems that the status reports.", health.problems);
  out.problems("flotilla_note", "Notes of the status, which do not affect its verdict.", health.notes);
  return out.take();
}

/// An idle database needs no new backup, so the age counts only while the archive has later entries.
std::uint64_t backup_age_seconds(const Status& status, const Status::Journal& journal) {
  if (journal.last_index <= journal.backup_index) return 0;
  const auto now = std::chrono::system_clock::now().time_since_epoch() - status.clock_ahead;
  return static_cast<std::uint64_t>(std::max<std::int64_t>((now - journal.backup_time) / std::chrono::seconds(1), 0));
}

std::string prometheus(const Status& status, const Metrics& metrics) {
  Exposition out;
  out.gauge("flotilla_is_leader", "Whether this member leads.", status.role == Role::leader);
  out.gauge("flotilla_has_leader", "Whether this member knows a leader.", status.leader.has_value());
  out.gauge("flotilla_cannot_forward", "Whether this member cannot pass calls on to the leader.",
            status.cannot_forward.has_value());
  out.gauge("flotilla_cannot_checkpoint", "Whether a shortage has made the last checkpoint fail.",
            status.cannot_checkpoint.has_value());
  out.gauge("flotilla_stopped", "Whether this member has stopped because of a fault.", status.fault.has_value());
  out.gauge("flotilla_not_ready", "Whether /readyz fails.", !why_not_ready(status).empty());
  out.gauge("flotilla_second_cluster", "Whether this member refuses commands because it has found a second cluster.",
            status.second_cluster.has_value());
  out.gauge("flotilla_unfit_to_lead", "Whether the disk or the network of this member is too poor for a leader.",
            !status.unfit_to_lead.empty());
  out.gauge("flotilla_only_on_loopback", "Whether this member listens only on loopback, unlike the others.",
            !status.only_on_loopback.empty());
  out.gauge("flotilla_buffered_bytes", "The part of the write buffer that waits to be stored in LMDB.",
            status.buffered_bytes);
  out.gauge("flotilla_refusing", "Whether this member refuses new commands.", status.refusing.has_value());
  out.gauge("flotilla_diverged", "Whether this member knows of damaged or differing data.",
            status.diverged.has_value());
  out.gauge("flotilla_confirmed_index", "Newest log entry for which a majority has computed the same writes.",
            status.confirmed_index.value);
  out.gauge("flotilla_unconfirmed", "Whether answers are held up because no majority confirms them.",
            status.unconfirmed.has_value());
  out.gauge("flotilla_abstains", "Whether this member holds back an entry, or waits for the majority's writes.",
            status.abstains);
  out.gauge("flotilla_suspended_commands", "Commands that are suspended for all callers, or for one.",
            status.suspended_commands.size());
  out.gauge("flotilla_recent_decision", "Whether a command has lately crashed the members, or made them differ.",
            !status.decision.empty());
  out.differences(status, "flotilla_outvoted_calls_total",
                  "Calls for which this member has computed something else than the majority.",
                  &Status::DifferingCommand::outvoted);
  out.differences(status, "flotilla_disputed_calls_total",
                  "Calls that this member has run, and that have failed because no majority agreed.",
                  &Status::DifferingCommand::failed);
  out.gauge("flotilla_credentials_at_risk", "Whether a certificate expires soon, or a changed file cannot be used.",
            status.bad_credentials || !status.expiring_certificate.empty());
  out.gauge("flotilla_timers_overdue_seconds", "On the leader, for how long the oldest timer has been due.",
            static_cast<std::uint64_t>(status.timers_overdue / std::chrono::seconds(1)));
  std::uint64_t failed_timers = 0;
  for (const Status::FailedTimers& timers : status.failed_timers) failed_timers += timers.count;
  out.gauge("flotilla_failed_timers", "Timers that have failed, and wait for a retry or a drop.", failed_timers);
  out.gauge("flotilla_command_running_seconds", "For how long running commands have held up the log.",
            static_cast<std::uint64_t>(status.command_running / std::chrono::seconds(1)));
  out.gauge("flotilla_log_waiting_seconds", "For how long the oldest unfinished write to the log has been waiting.",
            static_cast<std::uint64_t>(status.log_waiting / std::chrono::seconds(1)));
  const auto steps = [&](Status::Step::State state) {
    return std::ranges::count(status.steps, state, &Status::Step::state);
  };
  out.gauge("flotilla_steps_pending", "Steps of the stored schema that have not begun.",
            steps(Status::Step::State::pending));
  out.gauge("flotilla_steps_running", "Steps of the stored schema that run.", steps(Status::Step::State::running));
  out.gauge("flotilla_steps_failed", "Steps of the stored schema that have failed.",
            steps(Status::Step::State::failed));
  const Status::Journal journal = status.journal.value_or(Status::Journal());
  out.gauge("flotilla_journal_failing", "Whether the archive fails, is late, or takes no backup.",
            journal.failure.has_value());
  out.gauge("flotilla_journal_behind_seconds", "For how long the oldest entry has been waiting for the archive.",
            static_cast<std::uint64_t>(journal.behind / std::chrono::seconds(1)));
  out.gauge("flotilla_journal_behind_entries", "Applied entries that are not in the archive.", journal.entries_behind);
  out.gauge("flotilla_journal_bytes", "Size of this member's files in the archive.", journal.bytes);
  out.counter("flotilla_journal_gaps_total", "Gaps in the journal of this member.", journal.gaps);
  out.gauge("flotilla_journal_missing_entries", "Entries in gaps that no other member has filled.",
            journal.missing_entries);
  out.gauge("flotilla_journal_spool_bytes", "The part of the journal that waits in the data directory.",
            journal.spool_bytes);
  out.gauge("flotilla_journal_unrestorable", "Whether no backup leads to the newest entry of the archive.",
            status.journal && !journal.first_index);
  if (journal.backup_index) {
    out.gauge("flotilla_backup_age_seconds",
              "Age of this member's newest backup in the archive; 0 if it has all entries.",
              backup_age_seconds(status, journal));
  }
  out.consumers(status, "flotilla_consumer_behind_entries",
                "Entries after the last one that a consumer has acknowledged.",
                [&](const auto& one) { return std::max(status.applied_index, one.position) - one.position; });
  out.consumers(status, "flotilla_consumer_behind_seconds", "Log time since a consumer's last acknowledgement.",
                [](const auto& one) { return one.behind / std::chrono::seconds(1); });
  out.consumers(status, "flotilla_consumer_holds_expired_files",
                "Whether a consumer keeps expired files in the archive.",
                [](const auto& one) { return one.holds_expired_files; });
  out.consumers(status, "flotilla_consumer_failing", "Whether a consumer has lost events, and cannot go on.",
                [](const auto& one) { return one.failure.has_value(); });
  out.gauge("flotilla_log_damaged", "Whether the log has a damaged part that is not dropped yet.",
            status.damaged_log.has_value());
  out.counter("flotilla_checks_total", "Complete background checks of the database and the log.", status.checks_done);
  out.counter("flotilla_checked_bytes_total", "Bytes that background checks have read.", status.checked_bytes);
  out.gauge("flotilla_members", "Members of the cluster.", status.members.size());
  out.gauge("flotilla_term", "The term of this member.", status.term.value);
  out.gauge("flotilla_commit_index", "Newest log entry that is known to be committed.", status.commit_index.value);
  out.gauge("flotilla_applied_index", "Newest log entry that this member has applied.", status.applied_index.value);
  out.gauge("flotilla_log_bytes", "Disk space of the log.", status.log_bytes);
  out.gauge("flotilla_state_bytes", "Size of the database file.", status.state_bytes);
  out.gauge("flotilla_pinned_bytes", "Old data that open read transactions keep in use.", status.pinned_bytes);
  out.gauge("flotilla_readers", "Open read transactions.", status.readers);
  out.gauge("flotilla_pending_calls", "Commands that wait for their result.", status.pending_calls);
  out.counter("flotilla_snapshots_installed_total", "Snapshots that this member has installed.",
              status.snapshots_installed);
  out.counter("flotilla_logged_entries_total", "Entries written to the log.", metrics.logged_entries);
  out.counter("flotilla_applied_entries_total", "Entries applied to the database.", metrics.applied_entries);
  out.gauge("flotilla_free_disk_bytes", "Free space on the disk of the data directory.", status.free_disk_bytes);
  out.gauge("flotilla_memory_bytes", "Memory of the process, without files.", status.memory_bytes);
  out.gauge("flotilla_connections", "Open connections on the port.", status.connections.open);
  out.counter("flotilla_connections_refused_total", "Refused connections.", status.connections.refused);
  out.counter("flotilla_leader_changes_total", "Elections whose winner this member has learned.",
              status.leader_changes);
  out.counter("flotilla_reads_total", "Read transactions.", metrics.reads);
  out.counter("flotilla_linearizable_reads_total", "Linearizable reads.", metrics.linearizable_reads);
  out.counter("flotilla_slow_commands_total", "Commands that ran for a second or longer.", metrics.slow_commands);
  constexpr std::string_view stages = "flotilla_stage_seconds";
  out.begin_summary(stages, "Time that commands take on this member, stage by stage. Quantiles cover the last minute.");
  out.summary(stages, "queue", metrics.queue);
  out.summary(stages, "log_wait", metrics.log_wait);
  out.summary(stages, "log_write", metrics.log_write);
  out.summary(stages, "log_sync", metrics.log_sync);
  out.summary(stages, "quorum", metrics.quorum);
  out.summary(stages, "apply_wait", metrics.apply_wait);
  out.summary(stages, "apply", metrics.apply);
  out.summary(stages, "completion", metrics.completion);
  out.summary(stages, "command", metrics.command);
  out.call_times("flotilla_call_seconds",
                 "Time of each command, query and route on this member. Quantiles cover the last minute.", metrics);
  out.call_failures("flotilla_call_failures_total", "Failures of each command, query and route on this member.",
                    metrics);
  return out.take();
}

}  // namespace

/// Takes any parameters, because some load balancers add their own.
asio::awaitable<void> answer_probe(Exchange& exchange) {
  const Status status = exchange.db.status();
  // Alive: restarting the process would not help. Ready: it can serve clients.
  std::string text = exchange.target.first == "readyz" || status.fault ? why_not_ready(status) : "";
  const bool good = text.empty();
  text += good ? "ok\n" : "\n";
  const auto code = good ? beast::status::ok : beast::status::service_unavailable;
  co_await exchange.send(code, "text/plain", std::move(text));
}

asio::awaitable<void> answer_metrics(Exchange& exchange) {
  if (const auto wrong = exchange.check_parameters("")) co_return co_await exchange.send(*wrong);
  std::string text = prometheus(exchange.db.status(), exchange.db.metrics());
  // If the verdict takes too long, the other metrics must still arrive within the usual timeout of a scrape.
  const std::shared_ptr<const Health> health = co_await observe_health(exchange, std::chrono::seconds(8));
  if (health) text += verdict_metrics(*health);
  co_await exchange.send(beast::status::ok, "text/plain; version=0.0.4", std::move(text));
}

asio::awaitable<void> answer_status(Exchange& exchange) {
  if (const auto wrong = exchange.check_parameters("")) co_return co_await exchange.send(*wrong);
  std::string body = to_json(exchange.db.status()) + "\n";
  co_await exchange.send(beast::status::ok, "application/json", std::move(body));
}

}  // namespace flotilla::http

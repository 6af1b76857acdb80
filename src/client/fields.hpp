// The fields of the public structures, listed once. What a member sends to clients (record.hpp) and its JSON (json.hpp)
// are made from this list. A new field needs one line here.
#pragma once

#include <type_traits>

#include "flotilla/client.hpp"
#include "flotilla/metrics.hpp"
#include "flotilla/model/functions.hpp"
#include "flotilla/status.hpp"

namespace flotilla::client {

template <class T, class Wanted>
concept Is = std::is_same_v<std::remove_const_t<T>, Wanted>;

template <Is<MemberInfo> T, class Visit>
void visit_fields(T& member, Visit&& visit) {
  visit("id", member.id);
  visit("address", member.address);
  visit("voter", member.voter);
  visit("joining", member.joining);
}

template <Is<MemberProgress> T, class Visit>
void visit_fields(T& progress, Visit&& visit) {
  visit("id", progress.id);
  visit("match_index", progress.match_index);
  visit("caught_up", progress.caught_up);
  visit("rolled_back", progress.rolled_back);
  visit("silent", progress.silent);
  visit("short_of", progress.short_of);
  visit("lacks", progress.lacks);
  visit("snapshot_failure", progress.snapshot_failure);
  visit("stalled", progress.stalled);
}

template <Is<OldVersion> T, class Visit>
void visit_fields(T& old, Visit&& visit) {
  visit("command", old.command);
  visit("version", old.version);
  visit("needed", old.needed);
}

template <Is<FeatureStatus> T, class Visit>
void visit_fields(T& feature, Visit&& visit) {
  visit("name", feature.name);
  visit("is_on", feature.is_on);
  visit("waits_for", feature.waits_for);
  visit("has_old_branches", feature.has_old_branches);
  visit("needs_old_branches", feature.needs_old_branches);
}

template <Is<SnapshotTransfer> T, class Visit>
void visit_fields(T& snapshot, Visit&& visit) {
  visit("member", snapshot.member);
  visit("sending", snapshot.sending);
  visit("bytes", snapshot.bytes);
  visit("total_bytes", snapshot.total_bytes);
}

template <Is<Connections> T, class Visit>
void visit_fields(T& connections, Visit&& visit) {
  visit("open", connections.open);
  visit("members", connections.members);
  visit("refused", connections.refused);
}

template <Is<model::Function> T, class Visit>
void visit_fields(T& function, Visit&& visit) {
  visit("name", function.name);
  visit("is_typed", function.is_typed);
  visit("parameters", function.parameters);
  visit("result", function.result);
  visit("shape", function.shape);
  visit("parameter_meanings", function.parameter_meanings);
  visit("result_meaning", function.result_meaning);
  visit("parameter_names", function.parameter_names);
}

template <Is<model::Functions> T, class Visit>
void visit_fields(T& functions, Visit&& visit) {
  visit("commands", functions.commands);
  visit("queries", functions.queries);
  if (!std::is_const_v<T> || functions.entry_bytes_max != 0) visit("entry_bytes_max", functions.entry_bytes_max);
}

template <Is<Status::Step> T, class Visit>
void visit_fields(T& step, Visit&& visit) {
  visit("kind", step.kind);
  visit("table", step.table);
  visit("name", step.name);
  visit("state", step.state);
  visit("rows_done", step.rows_done);
  visit("rows_total", step.rows_total);
  visit("failure", step.failure);
  visit("note", step.note);
  visit("is_destructive", step.is_destructive);
}

template <Is<Status::Journal> T, class Visit>
void visit_fields(T& journal, Visit&& visit) {
  visit("first_index", journal.first_index);
  visit("last_index", journal.last_index);
  visit("backup_index", journal.backup_index);
  visit("entries_behind", journal.entries_behind);
  visit("behind", journal.behind);
  visit("bytes", journal.bytes);
  visit("gaps", journal.gaps);
  visit("last_gap", journal.last_gap);
  visit("failure", journal.failure);
  visit("spool_bytes", journal.spool_bytes);
  visit("missing_entries", journal.missing_entries);
  visit("events_after", journal.events_after);
  visit("backup_time", journal.backup_time);
}

template <Is<Status::Job> T, class Visit>
void visit_fields(T& job, Visit&& visit) {
  visit("id", job.id);
  visit("command", job.command);
  visit("rows_done", job.rows_done);
  visit("timer", job.timer);
  visit("failure", job.failure);
}

template <Is<Status::Consumer> T, class Visit>
void visit_fields(T& consumer, Visit&& visit) {
  visit("name", consumer.name);
  visit("position", consumer.position);
  visit("behind", consumer.behind);
  visit("holds_expired_files", consumer.holds_expired_files);
  visit("failure", consumer.failure);
}

template <Is<Status::DifferingCommand> T, class Visit>
void visit_fields(T& differing, Visit&& visit) {
  visit("command", differing.command);
  visit("outvoted", differing.outvoted);
  visit("failed", differing.failed);
}

template <Is<Status::SuspendedCommand> T, class Visit>
void visit_fields(T& suspended, Visit&& visit) {
  visit("command", suspended.command);
  visit("caller", suspended.caller);
  visit("is_by_operator", suspended.is_by_operator);
}

template <Is<Status::FailedTimers> T, class Visit>
void visit_fields(T& timers, Visit&& visit) {
  visit("command", timers.command);
  visit("count", timers.count);
}

template <Is<Status::ExpiringToken> T, class Visit>
void visit_fields(T& token, Visit&& visit) {
  visit("name", token.name);
  visit("left", token.left);
}

template <Is<Status> T, class Visit>
void visit_fields(T& status, Visit&& visit) {
  visit("cluster_id", status.cluster_id);
  visit("node_id", status.node_id);
  visit("incarnation", status.incarnation);
  visit("listen", status.listen);
  visit("role", status.role);
  visit("term", status.term);
  visit("leader", status.leader);
  visit("leader_known_for", status.leader_known_for);
  visit("leader_changes", status.leader_changes);
  visit("uptime", status.uptime);
  visit("members", status.members);
  visit("next_members", status.next_members);
  visit("progress", status.progress);
  visit("silent_voters", status.silent_voters);
  visit("unreachable", status.unreachable);
  visit("cannot_forward", status.cannot_forward);
  visit("cannot_checkpoint", status.cannot_checkpoint);
  visit("bad_credentials", status.bad_credentials);
  visit("expiring_certificate", status.expiring_certificate);
  visit("commands_without_version", status.commands_without_version);
  visit("foreign_caller", status.foreign_caller);
  visit("commit_index", status.commit_index);
  visit("applied_index", status.applied_index);
  visit("last_index", status.last_index);
  visit("stable_index", status.stable_index);
  visit("first_index", status.first_index);
  visit("checkpoint_index", status.checkpoint_index);
  visit("time_ahead", status.time_ahead);
  visit("clock_ahead", status.clock_ahead);
  visit("timers_overdue", status.timers_overdue);
  visit("log_waiting", status.log_waiting);
  visit("command_running", status.command_running);
  visit("snapshots_installed", status.snapshots_installed);
  visit("snapshots_sent", status.snapshots_sent);
  visit("snapshots", status.snapshots);
  visit("connections", status.connections);
  visit("pending_calls", status.pending_calls);
  visit("log_bytes", status.log_bytes);
  visit("state_bytes", status.state_bytes);
  visit("free_disk_bytes", status.free_disk_bytes);
  visit("disk_full_in", status.disk_full_in);
  visit("memory_bytes", status.memory_bytes);
  visit("mapped_bytes", status.mapped_bytes);
  visit("compacting", status.compacting);
  visit("readers", status.readers);
  visit("oldest_reader_age", status.oldest_reader_age);
  visit("pinned_bytes", status.pinned_bytes);
  visit("refusing", status.refusing);
  visit("unwritten", status.unwritten);
  visit("diverged", status.diverged);
  visit("fenced", status.fenced);
  visit("old_versions", status.old_versions);
  visit("features", status.features);
  visit("typed_commands", status.typed_commands);
  visit("no_leader", status.no_leader);
  visit("fault", status.fault);
  visit("not_ready", status.not_ready);
  visit("second_cluster", status.second_cluster);
  visit("unfit_to_lead", status.unfit_to_lead);
  visit("priority", status.priority);
  visit("only_on_loopback", status.only_on_loopback);
  visit("steps", status.steps);
  visit("buffered_bytes", status.buffered_bytes);
  visit("journal", status.journal);
  visit("consumers", status.consumers);
  visit("checks_done", status.checks_done);
  visit("checked_bytes", status.checked_bytes);
  visit("release", status.release);
  visit("damaged_log", status.damaged_log);
  visit("fragmented", status.fragmented);
  visit("confirmed_index", status.confirmed_index);
  visit("unconfirmed", status.unconfirmed);
  visit("abstains", status.abstains);
  visit("decision", status.decision);
  visit("differing_commands", status.differing_commands);
  visit("failed_timers", status.failed_timers);
  visit("expiring_tokens", status.expiring_tokens);
  visit("waits_to_stop", status.waits_to_stop);
  visit("obstacle", status.obstacle);
  visit("slow_command", status.slow_command);
  visit("slow_entry", status.slow_entry);
  visit("suspended_commands", status.suspended_commands);
  visit("jobs", status.jobs);
  visit("job_count", status.job_count);
  visit("lease_count", status.lease_count);
}

template <Is<Distribution> T, class Visit>
void visit_fields(T& distribution, Visit&& visit) {
  visit("count", distribution.count);
  visit("sum", distribution.sum);
  visit("p50", distribution.p50);
  visit("p99", distribution.p99);
  visit("p999", distribution.p999);
  visit("longest", distribution.longest);
  visit("recent_count", distribution.recent_count);
}

template <Is<Sizes> T, class Visit>
void visit_fields(T& sizes, Visit&& visit) {
  visit("count", sizes.count);
  visit("sum", sizes.sum);
  visit("p50", sizes.p50);
  visit("p99", sizes.p99);
  visit("largest", sizes.largest);
}

template <Is<Recent> T, class Visit>
void visit_fields(T& recent, Visit&& visit) {
  visit("time", recent.time);
  visit("commands", recent.commands);
  visit("p50", recent.p50);
  visit("p99", recent.p99);
  visit("applied_entries", recent.applied_entries);
  visit("reads", recent.reads);
  visit("linearizable_reads", recent.linearizable_reads);
  visit("sync_p99", recent.sync_p99);
}

template <Is<FailedCalls> T, class Visit>
void visit_fields(T& failed, Visit&& visit) {
  visit("reason", failed.reason);
  visit("count", failed.count);
}

template <Is<Metrics::Calls> T, class Visit>
void visit_fields(T& calls, Visit&& visit) {
  visit("kind", calls.kind);
  visit("name", calls.name);
  visit("failures", calls.failures);
  visit("time", calls.time);
}

template <Is<Metrics::Failure> T, class Visit>
void visit_fields(T& failure, Visit&& visit) {
  visit("kind", failure.kind);
  visit("name", failure.name);
  visit("time", failure.time);
  visit("error", failure.error);
  visit("index", failure.index);
}

template <Is<Metrics::Event> T, class Visit>
void visit_fields(T& event, Visit&& visit) {
  visit("kind", event.kind);
  visit("member", event.member);
  visit("number", event.number);
  visit("age", event.age);
}

template <Is<Metrics> T, class Visit>
void visit_fields(T& metrics, Visit&& visit) {
  visit("queue", metrics.queue);
  visit("log_wait", metrics.log_wait);
  visit("log_write", metrics.log_write);
  visit("log_sync", metrics.log_sync);
  visit("quorum", metrics.quorum);
  visit("apply_wait", metrics.apply_wait);
  visit("apply", metrics.apply);
  visit("completion", metrics.completion);
  visit("command", metrics.command);
  visit("logged_entries", metrics.logged_entries);
  visit("applied_entries", metrics.applied_entries);
  visit("batch_entries", metrics.batch_entries);
  visit("slow_commands", metrics.slow_commands);
  visit("reads", metrics.reads);
  visit("linearizable_reads", metrics.linearizable_reads);
  visit("failed_calls", metrics.failed_calls);
  visit("last_second", metrics.last_second);
  visit("last_ten_seconds", metrics.last_ten_seconds);
  visit("calls", metrics.calls);
  visit("recent_failures", metrics.recent_failures);
  visit("events", metrics.events);
  visit("sync_history", metrics.sync_history);
}

template <Is<TableContent> T, class Visit>
void visit_fields(T& table, Visit&& visit) {
  visit("name", table.name);
  visit("pairs", table.pairs);
  visit("hash", table.hash);
}

template <Is<Content> T, class Visit>
void visit_fields(T& content, Visit&& visit) {
  visit("index", content.index);
  visit("tables", content.tables);
}

struct AnyVisitor {
  template <class T>
  void operator()(const char*, T&) const {}
};
template <class T>
concept HasFields = requires(T& value) {
  visit_fields(value, AnyVisitor());
};

}  // namespace flotilla::client

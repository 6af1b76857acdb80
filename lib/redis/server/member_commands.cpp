// Commands about this member and its cluster.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "flotilla/detail/thread.hpp"
#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {

std::pair<std::string, std::string> host_and_port(const Address& address) {
  const std::size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return {host, colon == std::string::npos ? "0" : address.substr(colon + 1)};
}

void write_map(Writer& out, std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  out.map(fields.size());
  for (const auto& [name, value] : fields) {
    out.bulk(name);
    out.bulk(value);
  }
}

void handlers::command(Session& session, const Words& words, Writer& out) {
  std::map<std::string_view, int> arities;
  for (const auto& [name, one] : session.server->table->all()) arities.emplace(name, one.arity);
  for (const SessionCommand& one : session_rows::all) arities.emplace(one.name, one.arity);
  answer_command(out, words, arities);
}

namespace {

/// Only the leader knows which members are silent.
bool is_silent(const Status& status, const MemberInfo& member) {
  return std::any_of(status.progress.begin(), status.progress.end(), [&](const MemberProgress& one) {
    return one.id == member.id && one.silent > std::chrono::seconds(2);
  });
}

/// Every member that knows a leader answers all commands, as a master does.
std::string replication(const Status& status) {
  const std::uint64_t offset = status.applied_index.value;
  if (!status.leader) {
    return fmt::format(
        "role:slave\r\nmaster_host:\r\nmaster_port:0\r\nmaster_link_status:down\r\nslave_repl_offset:{}\r\n"
        "connected_slaves:0\r\n",
        offset);
  }
  std::string slaves;
  int count = 0;
  for (const MemberInfo& member : status.members) {
    if (member.id == status.node_id || is_silent(status, member)) continue;
    const auto [host, port] = host_and_port(member.address);
    slaves += fmt::format("slave{}:ip={},port={},state=online,offset={},lag=0\r\n", count++, host, port, offset);
  }
  return fmt::format("role:master\r\nconnected_slaves:{}\r\n{}master_repl_offset:{}\r\n", count, slaves, offset);
}

}  // namespace

asio::awaitable<void> handlers::info(Session& session, const Words& words) {
  co_await session.subscriber.catch_up(session.server->tracking.feed());
  const Status status = session.server->db.status();
  const ReadResult txn = detail::Host(session.server->db).read();
  std::string text;
  const auto section = [&](std::string_view title, const std::string& lines, bool by_default = true) {
    const bool all =
        words.size() == 1 || is(words[1], "DEFAULT") ? by_default : is(words[1], "ALL") || is(words[1], "EVERYTHING");
    const auto asked = [&](std::string_view word) { return lower(word) == lower(title); };
    if (!all && std::none_of(words.begin() + 1, words.end(), asked)) return;
    if (!text.empty()) text += "\r\n";
    text += fmt::format("# {}\r\n{}", title, lines);
  };
  section("Server",
          fmt::format("redis_version:{}\r\nredis_mode:standalone\r\nos:Linux\r\narch_bits:64\r\nprocess_id:{}\r\n"
                      "tcp_port:{}\r\nuptime_in_seconds:{}\r\nflotilla_cluster_id:{:016x}{:016x}\r\n",
                      redis_version, ::getpid(), host_and_port(status.listen).second,
                      (local_time() - session.server->since) / 1000, status.cluster_id.high, status.cluster_id.low));
  section("Clients", fmt::format("connected_clients:{}\r\nblocked_clients:{}\r\ntracking_clients:{}\r\n",
                                 session.server->clients().size(), session.server->blocked.load(),
                                 session.server->tracking.clients()));
  section("Memory", fmt::format("used_memory:{}\r\nused_memory_human:{:.2f}M\r\nused_memory_rss:{}\r\nmaxmemory:0\r\n"
                                "maxmemory_policy:noeviction\r\nused_memory_lua:{}\r\nnumber_of_cached_scripts:{}\r\n",
                                status.memory_bytes, static_cast<double>(status.memory_bytes) / (1 << 20),
                                status.memory_bytes + status.mapped_bytes, script_memory_bytes(),
                                txn ? txn->table(scripts_table).size() : 0));
  section("Persistence",
          "loading:0\r\nrdb_changes_since_last_save:0\r\nrdb_bgsave_in_progress:0\r\n"
          "rdb_last_bgsave_status:ok\r\naof_enabled:1\r\naof_rewrite_in_progress:0\r\n"
          "aof_last_write_status:ok\r\n");
  section("Stats", fmt::format("total_connections_received:{}\r\ntotal_commands_processed:{}\r\n"
                               "instantaneous_ops_per_sec:{}\r\nevicted_keys:0\r\ntotal_error_replies:{}\r\n{}",
                               session.server->connections.load(), session.server->commands.load(),
                               session.server->commands_per_second(), session.server->counts.errors(),
                               session.server->tracking.info()));
  section("Replication", replication(status));
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  section("CPU", fmt::format("used_cpu_sys:{:.6f}\r\nused_cpu_user:{:.6f}\r\n", seconds(used.ru_stime),
                             seconds(used.ru_utime)));
  section("Commandstats", session.server->counts.command_lines(), false);
  section("Errorstats", session.server->counts.error_lines());
  section("Cluster", "cluster_enabled:0\r\n");
  std::string databases;
  if (txn) {
    for (unsigned database = 0; database < databases_max; ++database) {
      const Space space(*txn, database);
      if (space.size() == 0) continue;
      databases += fmt::format("db{}:keys={},expires={},avg_ttl=0\r\n", database, space.size(), space.expiring());
    }
  }
  section("Keyspace", databases);
  Writer out;
  out.verbatim(text);
  session.connection.append(out);
  co_return;
}

void handlers::role(Session& session, const Words&, Writer& out) {
  const Status status = session.server->db.status();
  if (status.leader) {
    out.array(3);
    out.bulk("master");
    out.integer(static_cast<std::int64_t>(status.applied_index.value));
    out.array(0);
  } else {
    out.array(5);
    out.bulk("slave");
    out.bulk("");
    out.integer(0);
    out.bulk("connect");
    out.integer(-1);
  }
}

void handlers::save(Session& session, const Words& words, Writer& out) {
  if (is(words[0], "LASTSAVE")) {
    out.integer(local_time() / 1000);  // everything that was acknowledged is on disk
  } else if (is(words[0], "BGREWRITEAOF") || is(words[0], "RAFTSNAPSHOT")) {
    // All writes are durable already. This only shortens the next start, so nobody has to wait for it.
    (void)session.server->db.checkpoint();
    out.status(is(words[0], "RAFTSNAPSHOT") ? "OK" : "Background append only file rewriting started");
  } else {
    refuse(
        "ERR this server writes no RDB file, and every write is durable already. For a backup, run `flotilla backup`");
  }
}

/// Each write was acknowledged by a majority before its client got the reply.
void handlers::wait(Session& session, const Words&, Writer& out) {
  const Status status = session.server->db.status();
  const auto voters =
      std::count_if(status.members.begin(), status.members.end(), [](const MemberInfo& one) { return one.voter; });
  out.integer(voters / 2);
}

void handlers::refuse_to(Session&, const Words& words, Writer& out) {
  if (is(words[0], "CLUSTER")) {
    out.error("ERR This instance has cluster support disabled");
  } else {
    out.error(fmt::format("ERR {} is not supported: `flotilla` operates the cluster", lower(words[0])));
  }
}

void handlers::slow_log(Session& session, const Words& words, Writer& out) {
  session.server->slow_log.answer(words, out);
}

void handlers::latency(Session& session, const Words& words, Writer& out) {
  if (is(words[1], "HISTOGRAM")) return session.server->counts.write_histograms(std::span(words).subspan(2), out);
  session.server->latencies.answer(words, out);
}

/// The change may take a while, and only this connection waits for it. Its result is a future, which needs a thread.
static asio::awaitable<Result<void>> remove_member(Session& session, NodeId id) {
  const std::shared_future<Result<void>> removed = session.server->db.remove(id).share();
  detail::Thread("flotilla-remove", [removed, mailbox = session.connection.mailbox()] {
    removed.wait();
    mailbox->ring();
  }).detach();
  while (removed.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    co_await session.connection.sleep_until(Clock::time_point::max());
  co_return removed.get();
}

asio::awaitable<void> handlers::raft(Session& session, const Words& words) {
  const Status status = session.server->db.status();
  const auto leader = session.server->db.leader();
  Writer out;
  if (is(words[0], "RAFTLEADER")) {
    leader ? out.bulk(leader->address) : out.null();
  } else if (is(words[0], "RAFTPEERS")) {
    out.array(status.members.size() * 2);
    for (const MemberInfo& member : status.members) {
      out.bulk(member.address);
      out.bulk(leader && leader->id == member.id ? "Leader" : member.voter ? "Follower" : "Learner");
    }
  } else if (is(words[0], "RAFTSTATE")) {
    out.bulk(session.server->db.is_leader() ? "Leader" : "Follower");
  } else if (is(words[0], "RAFTSTATS")) {
    write_map(out, {{"term", std::to_string(status.term.value)},
                    {"commit_index", std::to_string(status.commit_index.value)},
                    {"applied_index", std::to_string(status.applied_index.value)}});
  } else if (is(words[0], "RAFTADDPEER")) {
    out.error(
        "ERR start the new member with this cluster's address in Options::join, or `flotilla serve --join`; it "
        "then adds itself");
  } else {
    const auto member = std::find_if(status.members.begin(), status.members.end(),
                                     [&](const MemberInfo& one) { return one.address == words[1]; });
    if (member == status.members.end()) {
      out.error("ERR no member has this address");
    } else {
      co_await session.sign_in.confirm_rights(words);
      const Result<void> done = co_await remove_member(session, member->id);
      done ? out.status("OK") : out.error("ERR " + done.error().message());
    }
  }
  session.connection.append(out);
}

}  // namespace flotilla::redis

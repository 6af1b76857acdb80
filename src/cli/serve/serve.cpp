#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <sys/resource.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/file_access.hpp"
#include "base/output.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "cli/serve/cluster_file.hpp"
#include "cli/serve/config_file.hpp"
#include "cli/serve/log_output.hpp"
#include "cli/serve/service_manager.hpp"
#include "cli/serve/settings.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/layout.hpp"
#include "flotilla/db.hpp"
#include "flotilla/http.hpp"
#include "flotilla/redis.hpp"
#include "flotilla/routes.hpp"
#include "net/wire/address.hpp"
#include "repair/test_copy.hpp"

namespace flotilla::cli {
namespace {

constexpr auto serve_details = R"(A cluster of one member, for a first try:
  flotilla serve DIR

A cluster of three, on three machines. All of them get the same list, and keep it for every start:
  flotilla serve DIR --listen 10.0.0.1:7481 --cluster 10.0.0.1:7481,10.0.0.2:7481,10.0.0.3:7481 --secret FILE

One more member for a running cluster. The address of any member is enough:
  flotilla serve DIR --listen 10.0.0.4:7481 --join 10.0.0.1:7481 --secret FILE

If a disk is lost, start the member again with the same words and an empty directory. It takes its old place.
That needs --cluster or --join. Without them, it refuses to work, or forms a second cluster if no other member reaches it.

All members need the same commands. The program `flotilla` has the standard ones (put, remove, batch and others) and, even
without --redis, those of redis::data_types(). Another program has only those that it passes to run_command_line().
Both accept named tokens; see `flotilla token`.
--tables adds the tables of a file. Migration steps that lose nothing start by themselves. The member logs the others, and
leaves them to `flotilla migrate`.
SIGINT and SIGTERM end the member cleanly, and a second signal does not hurry it. Closing its terminal ends it too.
Without a terminal, it ignores SIGHUP. Log lines go to standard error. The token, the password and the configuration may
come from a pipe, and the start then waits for its writer.

A file for --config is in the TOML format, with a line for each option:
  http = true
  listen = "10.0.0.1:7481"
  cluster = ["10.0.0.1:7481", "10.0.0.2:7481", "10.0.0.3:7481"]

Exit status: 0 ended by a signal; 1 the member cannot start or has stopped, and the output says why; 64 wrong
usage.)";

struct ServeWords {
  std::string directory;
  std::string listen = default_address;
  std::string advertise;
  std::vector<std::string> cluster;
  std::vector<std::string> join;
  std::string tables;
  bool learner = false;
  std::optional<bool> auto_migrate;
  bool test_copy = false;
  std::string secret;
  std::string certificate;
  std::string key;
  std::string authority;
  bool plain_text = false;
  bool http = false;
  std::string http_token;
  std::vector<std::string> http_hosts;
  std::vector<std::string> http_origins;
  bool redis = false;
  std::string redis_password;
  unsigned connections = 10'000;
  ClusterId cluster_id;
  std::string cluster_file;
  Settings settings;
  std::string config;
  std::vector<std::string> overridden;  ///< what the file sets in vain
  const web::Routes* routes = nullptr;
  detail::StartServices services;
  std::string log_format = "text";
  bool log_requests = false;

  bool serves_http() const { return http || !http_token.empty() || routes != nullptr; }
  bool has_credentials() const { return !(secret + authority + http_token + redis_password).empty(); }
};

/// Many systems let a process open 1,024 files, and more if it asks.
void allow_files(unsigned wanted) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= wanted) return;
  limit.rlim_cur = std::min<rlim_t>(limit.rlim_max, wanted);
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

Options options_of(const ServeWords& words) {
  Options options;
  options.cluster_id = words.cluster_id;
  options.data_dir = words.directory;
  options.listen = words.listen;
  options.advertise = words.advertise;
  options.cluster = words.cluster;
  options.join = words.join;
  if (words.cluster.empty() && words.join.empty()) {
    options.cluster = {words.advertise.empty() ? words.listen : words.advertise};
  }
  options.join_as_learner = words.learner;
  options.auto_migrate = words.auto_migrate;
  options.secret_file = words.secret;
  options.certificate_file = words.certificate;
  options.key_file = words.key;
  options.authority_file = words.authority;
  options.plain_text = words.plain_text;
  // The member needs the other processors for itself. With fewer threads, more clients share a log entry.
  options.service_threads = std::clamp(std::thread::hardware_concurrency() / 2, 1U, 8U);
  options.connections_max = words.connections + 64;         // places that only members can take
  options.connections_per_address_max = words.connections;  // all clients may be on one machine, or behind a proxy
  return options;
}

/// Whoever points this program at an LMDB environment expects to find its data.
Result<void> check_no_lmdb(const std::filesystem::path& directory) {
  if (auto apart = datadir::check_not_nested(directory); !apart) return apart;  // a member has one, too
  std::error_code ignored;
  if (!std::filesystem::exists(directory / "data.mdb", ignored) ||
      std::filesystem::exists(datadir::identity_path(directory), ignored))
    return {};
  return fail(
      Errc::invalid_argument,
      fmt::format("{0} holds an LMDB environment (data.mdb) and no member, so nothing was started or changed. Serve "
                  "another directory. To copy the data there, run `flotilla import {0}`",
                  directory.string()));
}

/// Port 0 in --advertise stands for the port on which the member listens.
Address advertised(const ServeWords& words, const Status& status) {
  const auto wanted = net::parse_address(words.advertise);
  const auto bound = net::parse_address(status.listen);
  if (!wanted || !bound) return status.listen;
  return net::format_address(wanted->host, wanted->port == 0 ? bound->port : wanted->port);
}

std::string greeting(const ServeWords& words, const Status& status, const Commands& commands) {
  const std::string address = advertised(words, status);
  const std::string connect = address == default_address ? "" : " -c " + address;
  std::string secret = words.secret.empty() ? "" : " --secret " + words.secret;
  if (secret.empty() && !words.authority.empty())
    secret = fmt::format(" --authority {} --certificate {} --key {}", words.authority, words.certificate, words.key);
  // Clients may use any member, so all of them need the same services.
  std::string services = secret;
  if (!words.tables.empty()) services += " --tables " + words.tables;
  if (words.http) services += " --http";
  if (!words.http_token.empty()) services += " --http-token " + words.http_token;
  if (!words.http_origins.empty()) services += fmt::format(" --http-origins {}", fmt::join(words.http_origins, ","));
  if (words.redis && words.redis_password.empty()) services += " --redis";
  if (!words.redis_password.empty()) services += " --redis-password " + words.redis_password;
  const bool http = (words.http && words.routes == nullptr && !words.has_credentials()) || !words.http_token.empty();
  std::string page = http ? fmt::format("  look at it:         http://{}/\n", address) : std::string();
  if (!http && words.routes != nullptr)
    page = fmt::format("  call its routes:    http://{} (the built-in ones need a token; see --http-token)\n", address);
  const auto parts = net::parse_address(address);
  const std::string redis = parts && ((words.redis && !words.has_credentials()) || !words.redis_password.empty())
                                ? fmt::format("  use it as Redis:    redis-cli -h {} -p {}{}\n", parts->host,
                                              parts->port, words.redis_password.empty() ? "" : " --askpass")
                                : std::string();
  const std::string use = commands.all().contains("put")
                              ? fmt::format("store a value:      flotilla put{}{} TABLE KEY VALUE", connect, secret)
                              : fmt::format("run a command:      flotilla call{}{} NAME ARGUMENT...", connect, secret);
  // Another member needs the same commands, and so the same program.
  const std::string_view this_program = program_invocation_short_name;
  return fmt::format(
      "This member listens at {0}, and has its data in {1}.\n"
      "{4}{5}"
      "  watch the cluster:  flotilla status{2}{3}\n"
      "  {7}\n"
      "  add a member:       {8} serve DIR --listen HOST:PORT --join {0}{6}\n",
      address, words.directory, connect, secret, page, redis, services, use, this_program);
}

/// Reads the token or the password that clients must send. An empty `path` gives an empty one.
Result<std::string> read_client_secret(const ServeWords& words, const std::string& path, std::string_view kind) {
  auto secret = read_secret(path, kind);
  if (!secret || secret->empty()) return secret;
  if (*secret == read_secret(words.secret, "secret").value_or("")) {
    return fail(
        Errc::invalid_argument,
        fmt::format("{} holds the secret of the cluster, so every client would get the permissions of a member. "
                    "Make a separate {}, for example with `flotilla secret FILE`",
                    path, kind));
  }
  if (const std::string why = why_exposed(path); !why.empty())
    return fail(Errc::invalid_argument, fmt::format("the {} in {} is not secret: {}", kind, path, why));
  return secret;
}

bool arrives(const sigset_t& signals, std::chrono::milliseconds within) {
  const timespec time{.tv_sec = within.count() / 1000, .tv_nsec = within.count() % 1000 * 1'000'000};
  return ::sigtimedwait(&signals, nullptr, &time) >= 0;
}

/// Unlike arrives(), this leaves the signal for a later wait.
bool is_pending(const sigset_t& signals) {
  sigset_t pending;
  if (::sigpending(&pending) != 0) return false;
  const auto is_among = [&](int number) {
    return sigismember(&signals, number) == 1 && sigismember(&pending, number) == 1;
  };
  return is_among(SIGINT) || is_among(SIGTERM) || is_among(SIGHUP);
}

/// A member that lists only itself forms its cluster after a moment, unless another cluster expects it. Returns false if
/// a signal of `end` arrives first. The operator may have forgotten --cluster, so the member must then close at once.
bool wait_for_own_cluster(DB& db, const sigset_t& end) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  while (std::chrono::steady_clock::now() < deadline) {
    const Status now = db.status();
    if (!now.members.empty() || now.fault || !now.foreign_caller.empty()) break;
    if (arrives(end, std::chrono::milliseconds(10))) return false;
  }
  return true;
}

/// Names the steps that do not start by themselves.
void log_waiting_steps(const Status& status, std::optional<bool> auto_migrate) {
  for (const Status::Step& step : status.steps) {
    if (step.state == Status::Step::State::running || auto_migrate.value_or(!step.is_destructive)) continue;
    log_to_stderr(LogLevel::warning,
                  fmt::format("the step to {} {}. When all voters have this program, run `flotilla migrate`",
                              step_text(step), step.failure.empty() ? "is pending" : "has failed: " + step.failure));
  }
}

/// Returns when a signal of `end` arrives, or the member has stopped.
void wait_for_end(DB& db, const sigset_t& end, const ServeWords& words) {
  ServiceManager manager;
  ClusterFile cluster_file(words.cluster_file);
  cluster_file.update(db.status());
  for (bool was_ready = false; !arrives(end, std::chrono::seconds(1));) {
    const Status status = db.status();
    if (status.fault) return;
    cluster_file.update(status);
    manager.report(status);
    // Before that, the member may lack the entries of steps that are done.
    if (status.not_ready.empty() && !std::exchange(was_ready, true)) log_waiting_steps(status, words.auto_migrate);
  }
}

/// Waits until the member is ready, and starts the application's services. Returns without them if a signal of `end` arrives
/// first, or the member has stopped. The signal is left for wait_for_end().
Result<std::shared_ptr<void>> start_services(DB& db, const detail::StartServices& start, const sigset_t& end) {
  constexpr std::chrono::milliseconds pause{20};
  ServiceManager manager;
  while (!db.status().not_ready.empty() || !db.wait_ready(1, {.timeout = 50 * pause})) {
    if (is_pending(end) || db.status().fault) return nullptr;
    if (const Status status = db.status(); !status.not_ready.empty()) manager.report(status);
    std::this_thread::sleep_for(pause);
  }
  try {
    return start(db);
  } catch (const std::exception& thrown) {
    return fail(Errc::stopped, fmt::format("the services of this program have not started: {}", thrown.what()));
  }
}

void print_welcome(const ServeWords& words, const Status& status, const Commands& commands) {
  if (!status.fault) announce(stdout, greeting(words, status, commands));
  if (status.members.size() > 1 && words.cluster.empty() && words.join.empty()) {
    announce(stderr,
             fmt::format("This cluster has {} members. Start this one with --cluster or --join from now on. Without "
                         "them, it cannot find its cluster if it loses its disk.\n",
                         status.members.size()));
  }
}

int run_serve(const ServeWords& words, const Commands& commands) {
  log_as_json(words.log_format == "json");
  // Everything that can be wrong is checked before there is a member.
  if (words.learner && words.join.empty()) {
    return end_with(Error(Errc::invalid_argument, "--learner needs --join with the addresses of the cluster"));
  }
  if (const auto valid = words.routes != nullptr ? words.routes->check() : Result<void>(); !valid)
    return end_with(valid.error());
  if (const auto apart = check_no_lmdb(words.directory); !apart) return end_with(apart.error());
  const auto token = read_client_secret(words, words.http_token, "token for HTTP");
  if (!token) return end_with(token.error());
  const auto password = read_client_secret(words, words.redis_password, "password");
  if (!password) return end_with(password.error());
  if (const auto made = words.test_copy ? repair::make_test_copy(words.directory) : Result<void>(); !made)
    return end_with(made.error());
  allow_files(words.connections + 512);
  Options options = options_of(words);
  for (const std::string& warning : words.settings.apply(options)) log_to_stderr(LogLevel::warning, warning);
  if (const auto kept = keep_from_forming(words.cluster_file, options); !kept) return end_with(kept.error());
  for (const std::string& warning : words.overridden) log_to_stderr(LogLevel::warning, warning);
  if (words.log_requests && !words.serves_http())
    log_to_stderr(LogLevel::warning, "--log-requests has no effect without --http or --http-token");
  if (!words.http_hosts.empty() && !words.serves_http())
    log_to_stderr(LogLevel::warning, "--http-hosts has no effect without --http or --http-token");
  for (const std::string& host : words.http_hosts) {
    if (host.find('*') != std::string::npos)
      log_to_stderr(LogLevel::warning,
                    fmt::format("--http-hosts has no wildcards, so {} has no effect. List each name", host));
  }
  // Operators send SIGHUP to make a service read its certificates again, which a member does by itself.
  if (!std::ifstream("/dev/tty")) std::signal(SIGHUP, SIG_IGN);
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // a write beyond `ulimit -f` then fails with a message
  // The threads of the member block these too, so only sigwait() receives the signals.
  sigset_t end;
  sigemptyset(&end);
  sigaddset(&end, SIGINT);
  sigaddset(&end, SIGTERM);
  if (std::signal(SIGHUP, SIG_IGN) != SIG_IGN)
    sigaddset(&end, SIGHUP);  // a blocked signal arrives even if it is ignored
  ::pthread_sigmask(SIG_BLOCK, &end, nullptr);
  options.answer_probes_while_opening = options.answer_probes_while_opening || words.serves_http();
  options.hold_early_connections = true;  // the port opens before the servers below are added
  options.cancel_open = [&end] { return is_pending(end); };
  const auto is_opening = std::make_shared<std::atomic<bool>>(true);
  options.log_sink = [is_opening](LogLevel level, std::string_view line) {
    log_to_stderr(level, line);
    // A start names the command that has ended the last run, and then runs it again. The line must be out by then.
    if (level >= LogLevel::warning && *is_opening) finish_printing(stderr);
  };
  auto db = DB::open(options, commands);
  *is_opening = false;
  if (!db && db.error() == Errc::shutting_down) {
    announce(stderr, "The member has ended before it was open. Nothing is lost.\n");
    finish_printing();
    return Exit::done;
  }
  if (!db) return end_with(db.error());
  if (words.serves_http()) {
    HttpOptions http{.token = *token, .hosts = words.http_hosts, .origins = words.http_origins};
    http.body_bytes_max = std::max<std::size_t>(http.body_bytes_max, options.entry_bytes_max);
    http.log_requests = words.log_requests;
    const auto served = words.routes != nullptr ? serve_http(*db, http, *words.routes) : serve_http(*db, http);
    if (!served) return end_with(served.error());
  }
  if (words.redis || !password->empty()) {
    const auto warn = [](std::string_view name) {
      log_to_stderr(LogLevel::warning,
                    fmt::format("Redis clients that call '{}' get the command of Redis. Other clients get that of this "
                                "program. To offer it to Redis clients, add it under a second name",
                                name));
    };
    const auto redis = redis::serve(*db, redis::data_types(), redis::Options{.password = *password, .on_hidden = warn});
    if (!redis) return end_with(redis.error());
    if (std::ranges::any_of(commands.all(), [](const auto& one) { return one.first.starts_with("redis:"); })) {
      log_to_stderr(LogLevel::warning,
                    "with --redis, the Redis commands that this program adds work only in part, and replace no "
                    "built-in ones. Call redis::serve() instead, as docs/redis.md describes");
    }
  }
  if (!words.services) db->streams().release_early_connections();
  Result<std::shared_ptr<void>> services;  // ends after close(), because their handlers may run until then
  if (options.cluster.size() != 1 || wait_for_own_cluster(*db, end)) {
    print_welcome(words, db->status(), commands);
    if (words.services) services = start_services(*db, words.services, end);
    if (services) db->streams().release_early_connections();
    if (services) wait_for_end(*db, end, words);
  }
  const auto fault = db->status().fault;  // the log has it already
  announce(stderr, fault
                       ? "The member has stopped. This program ends once it has saved what it can, so do not kill it.\n"
                       : "The member is closing.\n");
  // The signals stay blocked, because close() may have the only copy of a file that was removed.
  const auto closed = db->close();
  if (fault) announce(stderr, "This program ends now. The lines above say why.\n");
  finish_printing();
  if (!services) return end_with(services.error());
  if (!closed) return end_with(closed.error());
  return db->status().fault ? Exit::refused : Exit::done;
}

}  // namespace

void add_serve(Program& program) {
  const auto run = [&commands = program.commands](const ServeWords& words) { return run_serve(words, commands); };
  auto [verb, words] = program.add<ServeWords>("serve", "run a member", serve_details, run);
  words.routes = program.routes;
  words.services = program.services;
  add_path(verb, "DIR", words.directory, "the data directory of this member; it is created if it does not exist");
  const auto text = [&verb = verb](const char* name, std::string& value, const char* kind, const char* description) {
    // An empty value in the configuration file must not turn off --secret.
    const auto is_empty = [](const std::string& word) { return word.empty() ? "the value is empty" : ""; };
    verb.add_option(name, value, description)->option_text(kind)->check(is_empty);
  };
  text("--listen", words.listen, "HOST:PORT", "the address of this member. Default: 127.0.0.1:7481");
  text("--advertise", words.advertise, "HOST:PORT", "the address at which others reach it. Default: that of --listen");
  add_list(verb, "--cluster", words.cluster, "the addresses of all members of a cluster, including this one",
           check_address);
  add_list(verb, "--join", words.join, "the addresses of some members of the cluster that this member joins",
           check_address);
  verb.add_flag("--test-copy", words.test_copy,
                "DIR is a copy of a one-member database: from now on, ignore --journal, --cluster and --join there");
  verb.add_flag("--learner", words.learner, "with --join: hold all data, but do not vote until `flotilla promote`");
  program.add_tables_option(verb);
  verb.add_flag_function(
      "--auto-migrate", [&words = words](std::int64_t count) { words.auto_migrate = count > 0; },
      "also start the migration steps that drop or discard data. With =false, start no step");
  add_cluster_id(verb, words.cluster_id, "belong to no other cluster than this one; see Options::cluster_id");
  text("--cluster-file", words.cluster_file, "FILE",
       "remember the cluster in this file, on another disk than DIR. While it exists, an empty DIR forms no new "
       "cluster");
  text("--secret", words.secret, "FILE", "the secret of the cluster, which `flotilla secret` makes");
  text("--certificate", words.certificate, "FILE", "see Options::certificate_file");
  text("--key", words.key, "FILE", "see Options::key_file");
  text("--authority", words.authority, "FILE", "see Options::authority_file");
  verb.add_flag("--plain-text", words.plain_text,
                "trust the network, and allow other addresses than loopback without a secret. Everybody who reaches "
                "the port can then read and "
                "change all data");
  verb.add_flag("--http", words.http, "also answer HTTP requests on the same port; see docs/http.md");
  add_list(verb, "--http-hosts", words.http_hosts,
           "the DNS names under which HTTP clients may address this member, without ports");
  add_list(
      verb, "--http-origins", words.http_origins,
      "like --http. Pages of these web origins, such as https://shop.example.com, may call this member with a token");
  text("--http-token", words.http_token, "FILE",
       "like --http. Requests need the token in the first line of this file, and may come from other machines");
  verb.add_flag("--redis", words.redis, "also serve Redis clients on the same port; see docs/redis.md");
  text("--redis-password", words.redis_password, "FILE",
       "like --redis. Clients need the password in the first line of this file, and may come from other machines");
  verb.add_option("--connections", words.connections, "how many clients may be connected. Default: 10000")
      ->option_text("N")
      ->transform(whole_number(16, 1'000'000));
  verb.add_option("--log-format", words.log_format, "json prints each line as an object with time, level and message")
      ->option_text("text|json")
      ->check(CLI::IsMember({"text", "json"}));
  verb.add_flag("--log-requests", words.log_requests, "log the route, status, time and client of each HTTP request");
  words.settings.add_to(verb);
  text("--config", words.config, "FILE", "a TOML file with these options. The command line overrides it");
  verb.parse_complete_callback([&verb = verb, &words = words, &program] {
    words.settings.begin_file();
    if (!words.config.empty()) words.overridden = read_config(verb, words.config);
    words.tables = program.tables;
    words.http = words.http || !words.http_origins.empty();
  });
}

}  // namespace flotilla::cli

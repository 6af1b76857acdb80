// A member that clients and ./dev chaos send requests to.
//
//   member --data DIR --listen HOST:PORT --control SOCKET (--cluster HOST:PORT... | --join HOST:PORT...)
//          [--learner] [--election MILLISECONDS] [--version N] [--proxy] [--weakened]
//
// A request is a line, and so is its answer:
//
//   command MILLISECONDS ID NAME ARGUMENT...     -> ok RUN INDEX RESULT     ID may be "-"; commands.hpp lists the commands
//   read local|linearizable TABLE KEY            -> ok RUN INDEX VALUE      0 if there is no value; of a bank, all balances
//   contents                                     -> ok RUN INDEX HASH       of all tables
//   status                                       -> ok RUN INDEX NAME=VALUE...
//   remove ID | replace ID ID ADDRESS | transfer [ID] | compact | checkpoint | backup FILE | proxy HOW
//   delay MILLISECONDS                           makes each command on this member wait
//
// RUN is a number that names the life of this process, and INDEX is the log entry that the answer belongs to. If a request
// fails, the answer is "refused CODE MESSAGE" if it had no effect, or "unknown CODE MESSAGE".
//
// --weakened answers linearizable reads from what this member has applied, which is a bug that must be found.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <future>
#include <memory>
#include <mutex>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <pthread.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <flotilla/flotilla.hpp>

#include "commands.hpp"
#include "proxy.hpp"
#include "wire.hpp"

using namespace flotilla;
using chaos::Words;

namespace {

std::string failure(const Error& error) {
  return fmt::format("{} {} {}", chaos::had_no_effect(error) ? "refused" : "unknown", error.code().value(),
                     error.message());
}

std::string value(const ReadTxn& txn, const std::string& table, const std::string& key) {
  if (table == "bank") return std::to_string(chaos::balances(txn, key));
  return std::string(txn.table(table).get(key).value_or("0"));
}

/// FNV-1a over all tables.
std::uint64_t hash(const ReadTxn& txn) {
  std::uint64_t hash = 14695981039346656037u;
  const auto add = [&](std::string_view text) {
    for (const char byte : text) hash = (hash ^ static_cast<unsigned char>(byte)) * 1099511628211u;
    hash = (hash ^ 256) * 1099511628211u;  // where the text ends
  };
  for (const std::string& name : txn.tables()) {
    add(name);
    for (const auto& [key, value] : txn.table(name).all()) {
      add(key);
      add(value);
    }
  }
  return hash;
}

std::string describe(const Status& status) {
  std::string members;
  for (const MemberInfo& one : status.members) {
    members += fmt::format("{}{}@{}@{}", members.empty() ? "" : ",", one.id.value, one.address, one.voter ? 1 : 0);
  }
  return fmt::format(
      "id={} role={} term={} leader={} first={} last={} applied={} snapshots={} fault={} diverged={} members={} "
      "checks={}",
      status.node_id.value, to_string(status.role), status.term.value, status.leader ? status.leader->id.value : 0,
      status.first_index.value, status.last_index.value, status.applied_index.value, status.snapshots_installed,
      status.fault ? status.fault->code().value() : 0, status.diverged ? status.diverged->code().value() : 0, members,
      status.checks_done);
}

class Service {
 public:
  Service(DB& db, bool is_weakened) : db_(db), is_weakened_(is_weakened) {}
  ~Service() {
    for (std::thread& one : operations_) one.join();
  }
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  using Answer = std::function<void(std::string)>;

  void serve(const Words& words, Answer answer) {
    const std::string verb = words.empty() ? "" : words[0];
    if (verb == "status") return answer(ok(0, describe(db_.status())));
    if (verb == "command" && words.size() > 4) return command(words, std::move(answer));
    if (verb == "read" && words.size() == 4) return read(words, std::move(answer));
    if (verb == "delay") {
      chaos::command_delay = std::stoll(words.at(1));
      return answer(ok(0));
    }
    if (verb == "contents") {
      const ReadResult txn = db_.read();
      return answer(txn ? ok(txn->index().value, std::to_string(hash(*txn))) : failure(txn.error()));
    }
    const std::scoped_lock lock(mutex_);
    operations_.emplace_back([this, words, answer = std::move(answer)] {
      const Result<void> done = operate(words);
      answer(done ? ok(0) : failure(done.error()));
    });
  }

 private:
  std::string ok(std::uint64_t index, const std::string& value = "") const {
    return fmt::format("ok {} {} {}", run_, index, value);
  }

  void command(const Words& words, Answer answer) {
    const std::vector<std::string_view> arguments(words.begin() + 4, words.end());
    db_.command(
        words[3], arguments,
        [this, answer = std::move(answer)](const Result<Bytes>& done) {
          answer(done ? fmt::format("ok {} {}", run_, *done) : failure(done.error()));
        },
        {.timeout = std::chrono::milliseconds(std::stoll(words[1])), .request_id = words[2] == "-" ? "" : words[2]});
  }

  void read(const Words& words, Answer answer) {
    const bool is_local = words[1] == "local" || is_weakened_;
    const auto look = [this, table = words[2], key = words[3], answer] {
      const ReadResult txn = db_.read();
      if (!txn) return answer(failure(txn.error()));
      answer(ok(txn->index().value, value(*txn, table, key)));
    };
    if (is_local) return look();
    db_.barrier([look, answer](const Result<Index>& reached) { reached ? look() : answer(failure(reached.error())); },
                {.timeout = std::chrono::seconds(2)});
  }

  /// What an operator does. It waits, and so it has a thread of its own.
  Result<void> operate(const Words& words) {
    const auto id = [&](std::size_t at) { return NodeId{std::stoull(words.at(at))}; };
    const std::string& verb = words[0];
    if (verb == "remove") return db_.remove(id(1)).get();
    if (verb == "replace") return db_.replace(id(1), {.id = id(2), .address = words.at(3), .voter = true}).get();
    if (verb == "transfer")
      return db_.transfer_leadership(words.size() > 1 ? std::optional(id(1)) : std::nullopt).get();
    if (verb == "compact") return db_.compact().get();
    if (verb == "checkpoint") return db_.checkpoint().get();
    if (verb == "backup") return db_.backup(words.at(1), flotilla::Consistency::local).get();
    if (verb == "proxy" && chaos::change_proxy(words.at(1))) return {};
    return fail(Errc::invalid_argument, "there is no request " + verb);
  }

  DB& db_;
  const bool is_weakened_;
  const std::uint64_t run_ = std::random_device()() | std::uint64_t{std::random_device()()} << 32;
  std::mutex mutex_;
  std::vector<std::thread> operations_;
};

/// Reads a request, answers it, and reads the next one.
class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(Service& service, Stream stream) : service_(service), stream_(std::move(stream)) {}

  void read() {
    stream_.async_read(65536, [self = shared_from_this()](const Result<Bytes>& got) {
      if (!got || got->empty()) return;
      self->line_ += *got;
      if (!self->line_.ends_with('\n')) return self->read();
      self->line_.pop_back();
      self->service_.serve(chaos::split(std::exchange(self->line_, {})), [self](std::string answer) {
        self->stream_.async_write(std::move(answer) + '\n', [self](const Result<void>& sent) {
          if (sent) self->read();
        });
      });
    });
  }

 private:
  Service& service_;
  Stream stream_;
  std::string line_;
};

}  // namespace

int main(int count, char** words) {
  sigset_t stops;
  sigemptyset(&stops);
  sigaddset(&stops, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stops, nullptr);  // before any thread starts, so that only sigtimedwait() receives it

  Options options;
  options.plain_text = true;  // nobody else reaches the network of the members
  options.command_timeout = std::chrono::seconds(20);
  // A short log, so that members that were away for some seconds need a snapshot.
  options.trailing_entries = 2000;
  options.checkpoint_interval = std::chrono::milliseconds(200);
  options.log_cache_bytes = 64u << 10;
  options.segment_bytes = 128u << 10;
  options.check_interval = std::chrono::milliseconds(500);
  options.journal_bytes_max = 256u << 20;
  std::string control;
  unsigned version = 1;
  bool is_weakened = false;
  const std::span<char*> arguments(words + 1, words + count);
  for (auto at = arguments.begin(); at != arguments.end(); ++at) {
    const std::string_view word = *at;
    if (word == "--learner") {
      options.join_as_learner = true;
    } else if (word == "--proxy") {
      options.dial = chaos::dial;
    } else if (word == "--rejoin") {
      options.rejoin_if_damaged = true;
    } else if (word == "--weakened") {
      is_weakened = true;
    } else if (++at == arguments.end()) {
      return 2;
    } else if (word == "--data") {
      options.data_dir = *at;
    } else if (word == "--journal") {
      options.journal_dir = *at;
    } else if (word == "--listen") {
      options.listen = *at;
    } else if (word == "--control") {
      control = *at;
    } else if (word == "--cluster") {
      options.cluster.emplace_back(*at);
    } else if (word == "--join") {
      options.join.emplace_back(*at);
    } else if (word == "--version") {
      version = static_cast<unsigned>(std::stoul(*at));
    } else if (word == "--write-buffer") {
      options.write_buffer_bytes = std::stoull(*at);
    } else if (word == "--election") {
      options.election_timeout = std::chrono::milliseconds(std::stoll(*at));
      options.heartbeat_interval = options.election_timeout / 10;
    } else {
      return 2;
    }
  }
  Result<DB> db = DB::open(options, chaos::commands(version));
  if (!db) {
    fmt::print("failed {} {}\n", db.error().code().value(), db.error().message());
    return 1;
  }
  Service service(*db, is_weakened);
  const auto serving = db->service(
      chaos::service_tag, [&](Stream stream) { std::make_shared<Session>(service, std::move(stream))->read(); });
  const auto listening = db->streams().also_listen("unix:" + control);
  if (!serving || !listening) {
    fmt::print("failed 0 {}\n", (serving ? listening : serving).error().message());
    return 1;
  }
  fmt::print("ready\n");
  std::fflush(stdout);

  constexpr timespec second{.tv_sec = 1, .tv_nsec = 0};
  while (sigtimedwait(&stops, nullptr, &second) < 0) {
  }
  return db->close() ? 0 : 1;
}

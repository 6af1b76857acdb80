// The verb `import-redis`: copies the data of a running Redis server.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/import/redis_client.hpp"
#include "cli/import/redis_stream.hpp"

namespace flotilla::cli {
namespace {

constexpr auto import_details =
    R"(The cluster must run with `flotilla serve --redis`. The other server goes on to work, and loses nothing. Keys that clients
change there in the meantime may be copied before or after the change. So copy once while they work, then stop them, and copy
again with --delete: then both have the same data.

Keys that exist here are replaced. An interrupted copy begins again, unless you use --continue. A copy with --delete
always reads all keys. Only such a copy removes a half-copied key that the source no longer has.
Connections are not encrypted.
Function libraries are copied too, but ACL users and cached scripts are not.
Streams need Redis 6 or newer. Keys of the types that modules add are left out, and counted at the end.

Exit status: 0 done; 1 not complete, the output says why; 64 wrong usage.)";

struct ImportWords {
  std::string source;
  std::string target = default_address;
  std::string source_password;
  std::string password;
  bool goes_on = false;
  bool removes = false;
};

using Words = RedisClient::Words;

constexpr int database_count = 16;
constexpr auto page_size = "1000";
/// How many elements are written by one command, and how many bytes at once.
constexpr std::size_t elements_max = 1000;
constexpr std::size_t write_bytes = 256 * 1024;
/// A longer string is written in parts. A command may have at most 8 MiB.
constexpr std::size_t part_bytes = std::size_t{4} << 20;
/// How often a key is read again whose type changes at the same time.
constexpr int attempts_max = 20;

std::int64_t steady_ms() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

/// Turns a reply to PTTL into a time for PEXPIREAT; nullopt if the key does not expire. Some clients use the largest time
/// for "never", so the sum must not overflow.
std::optional<std::int64_t> expiry_of(const std::string& time_left, std::int64_t now) {
  if (time_left.starts_with('-')) return std::nullopt;
  return now + std::min<std::int64_t>(std::atoll(time_left.c_str()), INT64_MAX - now);
}

/// Asks questions whose answers decide what is copied or removed. An error, such as BUSY, must not count as an answer.
Result<std::vector<RedisReply>> ask_about_keys(RedisClient& source, const std::vector<Words>& questions) {
  auto answers = source.ask(questions);
  for (std::size_t i = 0; answers && i < questions.size(); ++i) {
    if ((*answers)[i].kind == RedisReply::text) continue;
    return fail(Errc::command_failed, fmt::format("the Redis server refused {} {}: {}", questions[i][0],
                                                  in_quotes(questions[i][1]), (*answers)[i].bytes));
  }
  return answers;
}

using Libraries = std::map<std::string, std::string>;

/// Returns the code of all function libraries by their names. Before Redis 7, a server has none.
Result<Libraries> libraries_of(RedisClient& server) {
  const auto replies = server.ask(std::vector<Words>{{"FUNCTION", "LIST", "WITHCODE"}});
  if (!replies) return fail(replies.error());
  const RedisReply& all = replies->front();
  if (all.kind == RedisReply::error && !all.bytes.starts_with("ERR unknown command")) {
    return fail(Errc::command_failed, "the function libraries cannot be listed: " + all.bytes);
  }
  Libraries libraries;
  for (const RedisReply& library : all.elements) {
    std::map<std::string, std::string> fields;
    const std::vector<RedisReply>& pairs = library.elements;
    for (std::size_t i = 0; i + 1 < pairs.size(); i += 2) fields[pairs[i].bytes] = pairs[i + 1].bytes;
    libraries[fields["library_name"]] = fields["library_code"];
  }
  return libraries;
}

class Import {
 public:
  /// `source_id`: a restarted Redis server has another one, and its cursors mean something else.
  Import(RedisClient& source, RedisClient& target, const std::string& name, std::string source_id)
      : source_(source), target_(target), place_("flotilla:import:" + name), source_id_(std::move(source_id)) {}

  Result<void> copy_database(const std::string& database, std::uint64_t keys, std::string cursor) {
    if (const auto selected = select(database); !selected) return selected;
    if (const auto read = read_clock(); !read) return read;
    keys_ = keys;
    copied_ = 0;
    do {
      const auto page = source_.ask(Words{"SCAN", cursor, "COUNT", page_size});
      if (!page) return fail(page.error());
      if (page->elements.size() != 2) return fail(Errc::invalid_argument, "SCAN has an answer that is not known");
      if (const auto copied = copy(page->elements[1].elements); !copied) return copied;
      cursor = page->elements[0].bytes;
      // A pipeline goes on after an error, so the place must wait for the replies to the data.
      if (const auto written = flush(); !written) return written;
      if (const auto noted = note_place(cursor); !noted) return noted;
      show(database);
    } while (cursor != "0");
    return {};
  }

  /// Forgets how far the copy of each database is.
  Result<void> forget_places() {
    for (int database = 0; database < database_count; ++database) {
      for (const Words& command : {Words{"SELECT", std::to_string(database)}, Words{"DEL", place_}}) {
        if (const auto done = target_.ask(command); !done) return fail(done.error());
      }
    }
    return {};
  }

  /// The cursor at which an interrupted copy of this database can go on; "0": at its beginning; "done": nowhere.
  Result<std::string> place(const std::string& database) {
    if (const auto selected = select(database); !selected) return fail(selected.error());
    const auto known = target_.ask(Words{"GET", place_});
    if (!known) return fail(known.error());
    const std::string begin = source_id_ + " ";
    return known->bytes.starts_with(begin) ? known->bytes.substr(begin.size()) : "0";
  }

  /// Looks at all keys here, and counts those that the source does not have. Removes them if `removes` is set.
  Result<std::uint64_t> compare_database(const std::string& database, bool removes) {
    const auto size =
        target_.ask(Words{"SELECT", database}).and_then([&](const auto&) { return target_.ask(Words{"DBSIZE"}); });
    if (!size) return fail(size.error());
    if (size->bytes == "0") return 0;  // the source may not have this database at all
    if (const auto selected = select(database); !selected) return fail(selected.error());
    std::uint64_t more = 0;
    std::string cursor = "0";
    do {
      const auto page = target_.ask(Words{"SCAN", cursor, "COUNT", page_size});
      if (!page) return fail(page.error());
      const std::vector<RedisReply>& keys = page->elements.at(1).elements;
      std::vector<Words> questions;
      for (const RedisReply& key : keys) questions.push_back({"EXISTS", key.bytes});
      const auto answers = ask_about_keys(source_, questions);
      if (!answers) return fail(answers.error());
      for (std::size_t i = 0; i < keys.size(); ++i) {
        if ((*answers)[i].bytes != "0") continue;
        ++more;
        if (removes) write({"DEL", keys[i].bytes});
      }
      if (const auto written = flush(); !written) return fail(written.error());
      cursor = page->elements[0].bytes;
    } while (cursor != "0");
    return more;
  }

  /// Copies the function libraries. If `removes` is set, it also removes those that the source does not have.
  Result<void> copy_functions(bool removes) {
    const auto wanted = libraries_of(source_);
    if (!wanted) return fail(wanted.error());
    const auto known = removes ? libraries_of(target_) : Libraries();
    if (!known) return fail(known.error());
    // A function may have moved to another library, so changed libraries go first.
    for (const auto& [name, code] : *known) {
      if (wanted->contains(name) && wanted->at(name) == code) continue;
      if (const auto done = target_.ask(Words{"FUNCTION", "DELETE", name}); !done) return fail(done.error());
    }
    for (const auto& [name, code] : *wanted) {
      if (const auto done = target_.ask(Words{"FUNCTION", "LOAD", "REPLACE", code}); !done) {
        return fail(Errc::command_failed,
                    fmt::format("the function library {} and those after it in the alphabet were not copied: {}", name,
                                done.error().message()));
      }
    }
    return {};
  }

  std::uint64_t total() const { return total_; }
  std::uint64_t left_out() const { return left_out_; }
  /// The first keys that the cluster did not accept, each with the reason, and how many there are.
  const std::vector<std::string>& refused() const { return refused_; }
  std::uint64_t refused_count() const { return refused_count_; }

 private:
  /// The clock of this machine or of one member may be wrong. Keys expire by the log's time, which a transaction sees.
  Result<void> read_clock() {
    const std::int64_t asked = steady_ms();  // so that a slow answer never makes keys expire early
    const auto replies = target_.ask(std::vector<Words>{{"MULTI"}, {"TIME"}, {"EXEC"}});
    if (!replies) return fail(replies.error());
    const std::vector<RedisReply>& results = replies->back().elements;
    if (results.size() != 1 || results[0].elements.size() != 2)
      return fail(Errc::command_failed, "this cluster refused a transaction: " + replies->back().bytes);
    const auto part = [&](std::size_t i) { return std::atoll(results[0].elements[i].bytes.c_str()); };
    target_ahead_ms_ = part(0) * 1000 + part(1) / 1000 - asked;
    return {};
  }

  /// The place is a key among the others, so that it goes when somebody empties the database. It stays before the first
  /// key that was not copied, so that a continued copy reports that key too.
  Result<void> note_place(const std::string& cursor) {
    if (refused_count_ > 0 || left_out_ > 0) return {};
    write({"SET", place_, fmt::format("{} {}", source_id_, cursor == "0" ? "done" : cursor)});
    return flush();
  }

  Result<void> select(const std::string& database) {
    for (RedisClient* const side : {&source_, &target_}) {
      if (const auto selected = side->ask(Words{"SELECT", database}); !selected) return fail(selected.error());
    }
    return {};
  }

  Result<void> copy(const std::vector<RedisReply>& keys) {
    for (const RedisReply& key : keys) {
      if (const auto copied = copy(key.bytes); !copied) return copied;
    }
    return {};
  }

  /// Reads a key as a whole, so that the copy is as it was at one moment.
  Result<void> copy(const std::string& key) {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      const auto known = ask_about_keys(source_, {{"TYPE", key}, {"PTTL", key}});
      if (!known) return fail(known.error());
      const std::string& type = (*known)[0].bytes;
      const std::string& time_left = (*known)[1].bytes;
      const auto expiry = expiry_of(time_left, steady_ms() + target_ahead_ms_);  // a large key takes long to copy
      const Words question = type == "string"   ? Words{"GET", key}
                             : type == "list"   ? Words{"LRANGE", key, "0", "-1"}
                             : type == "set"    ? Words{"SMEMBERS", key}
                             : type == "hash"   ? Words{"HGETALL", key}
                             : type == "zset"   ? Words{"ZRANGE", key, "0", "-1", "WITHSCORES"}
                             : type == "stream" ? Words{"XINFO", "STREAM", key, "FULL", "COUNT", "0"}
                                                : Words();
      if (type == "none" || time_left == "-2") return {};  // it has just been removed
      if (question.empty()) {
        ++total_;
        ++left_out_;
        return {};
      }
      const auto value = source_.ask(std::vector<Words>{question});
      if (!value) return fail(value.error());
      const RedisReply& found = value->front();
      if (found.kind == RedisReply::error && found.bytes.starts_with("WRONGTYPE")) continue;  // it has just changed
      if (found.kind == RedisReply::error && found.bytes == "ERR no such key") return {};
      if (found.kind == RedisReply::error)
        return fail(Errc::command_failed, fmt::format("{} of the key {}: {}", question[0], key, found.bytes));
      if (found.kind == RedisReply::nothing || (type != "string" && found.elements.empty())) return {};
      ++copied_;
      ++total_;
      if (const auto written = write_value(key, type, found); !written) return written;
      if (expiry) write({"PEXPIREAT", key, std::to_string(*expiry)});
      return bytes_ > write_bytes ? flush() : Result<void>();
    }
    return fail(Errc::command_failed, fmt::format("the key {} changes its type all the time", key));
  }

  Result<void> write_value(const std::string& key, const std::string& type, const RedisReply& value) {
    write({"DEL", key});
    if (type == "stream") return write_all(commands_for_stream(key, value));
    if (type == "string") {
      write({"SET", key, value.bytes.substr(0, part_bytes)});
      for (std::size_t at = part_bytes; at < value.bytes.size(); at += part_bytes) {
        if (const auto written = flush(); !written) return written;
        write({"APPEND", key, value.bytes.substr(at, part_bytes)});
      }
      return {};
    }
    const char* const add = type == "list" ? "RPUSH" : type == "set" ? "SADD" : type == "hash" ? "HSET" : "ZADD";
    if ((type == "hash" || type == "zset") && value.elements.size() % 2 != 0) {
      return fail(Errc::invalid_argument, fmt::format("the Redis server sent only half a pair of {}", in_quotes(key)));
    }
    std::size_t bytes = 0;
    Words adds;
    for (std::size_t i = 0; i < value.elements.size(); ++i) {
      if (adds.empty()) adds = {add, key};
      // ZRANGE has the member first, ZADD the score.
      adds.push_back(value.elements[type == "zset" ? i ^ 1 : i].bytes);
      bytes += adds.back().size();
      const bool whole = type == "list" || type == "set" || i % 2 == 1;
      // A large element, or its pair, begins a new command.
      const std::size_t last = value.elements.size() - 1;
      const auto size_of = [&](std::size_t at) { return value.elements[std::min(at, last)].bytes.size(); };
      const bool has_room = adds.size() < elements_max && bytes + size_of(i + 1) + size_of(i + 2) < write_bytes;
      if (!whole || (has_room && i < last)) continue;
      bytes = 0;
      write(std::exchange(adds, {}));
      if (bytes_ <= write_bytes) continue;
      if (const auto written = flush(); !written) return written;
    }
    return {};
  }

  Result<void> write_all(std::vector<Words> commands) {
    for (Words& command : commands) {
      write(std::move(command));
      if (bytes_ <= write_bytes) continue;
      if (const auto written = flush(); !written) return written;
    }
    return {};
  }

  void write(Words command) {
    std::size_t bytes = 0;
    for (const std::string& word : command) bytes += word.size();
    // The member would close the connection instead of refusing it.
    if (bytes > value_bytes_max - (1u << 20)) return note_refusal(command, "one of its elements is too large");
    bytes_ += bytes;
    writes_.push_back(std::move(command));
  }

  void note_refusal(const Words& command, std::string_view why) {
    const std::string& key = command[command[0] == "XGROUP" ? 2 : 1];
    if (++refused_count_ <= 10) refused_.push_back(fmt::format("{}: {}", printable(key), why));
  }

  Result<void> flush() {
    bytes_ = 0;
    const std::vector<Words> writes = std::exchange(writes_, {});
    const auto replies = target_.ask(writes);
    if (!replies) return fail(replies.error());
    for (std::size_t i = 0; i < writes.size(); ++i) {
      const RedisReply& reply = (*replies)[i];
      if (reply.kind != RedisReply::error) continue;
      // Other errors than these concern one key.
      const bool stops = reply.bytes.starts_with("TRYAGAIN") || reply.bytes.starts_with("UNKNOWN") ||
                         reply.bytes.starts_with("OOM") || reply.bytes.starts_with("NOAUTH");
      if (stops) return fail(Errc::command_failed, "this cluster refused a write: " + reply.bytes);
      note_refusal(writes[i], reply.bytes);
    }
    return {};
  }

  void show(const std::string& database) const {
    if (::isatty(STDERR_FILENO) == 0) return;
    print(stderr, fmt::format("\rdatabase {}: {} of about {} keys", database, copied_, keys_));
  }

  RedisClient& source_;
  RedisClient& target_;
  const std::string place_;
  const std::string source_id_;
  std::int64_t target_ahead_ms_ = 0;  ///< of steady_ms()
  std::vector<Words> writes_;
  std::size_t bytes_ = 0;
  std::uint64_t keys_ = 0, copied_ = 0, total_ = 0, left_out_ = 0, refused_count_ = 0;
  std::vector<std::string> refused_;
};

/// The databases that have keys, and how many.
Result<std::map<std::string, std::uint64_t>> databases(RedisClient& source) {
  const auto info = source.ask(Words{"INFO", "keyspace"});
  if (!info) return fail(info.error());
  std::map<std::string, std::uint64_t> all;
  for (std::size_t at = 0; (at = info->bytes.find("\ndb", at)) != std::string::npos; ++at) {
    const std::size_t colon = info->bytes.find(":keys=", at);
    if (colon == std::string::npos) break;
    all[info->bytes.substr(at + 3, colon - at - 3)] = std::strtoull(info->bytes.c_str() + colon + 6, nullptr, 10);
  }
  return all;
}

/// Newer servers can expire single fields of a hash. Here, such a field would stay for ever.
Result<void> check_no_field_expires(RedisClient& source) {
  const auto info = source.ask(Words{"INFO", "keyspace"});
  if (!info) return fail(info.error());
  // Redis and Valkey use different names for this count.
  for (const std::string_view count : {"subexpiry=", "keys_with_volatile_items="}) {
    for (std::size_t at = 0; (at = info->bytes.find(count, at)) != std::string::npos; ++at) {
      if (info->bytes[at + count.size()] == '0') continue;
      return fail(Errc::invalid_argument,
                  "the source has hash fields that expire (HEXPIRE), which Flotilla does not support. Nothing was "
                  "written. First remove those fields, or make them permanent with HPERSIST");
    }
  }
  return {};
}

/// Checks that the target is a cluster of ours, so that exchanged addresses do no harm.
Result<void> check_target(RedisClient& target, const std::string& address) {
  const auto state = target.ask(std::vector<Words>(1, {"RAFTSTATE"}));
  if (state && state->front().kind != RedisReply::error) return {};
  if (state && state->front().bytes.starts_with("NOAUTH"))  // the first word of a Redis error is its code
    return fail(Errc::invalid_argument, fmt::format("the member at {} needs --redis-password", address));
  return fail(Errc::invalid_argument,
              fmt::format("{} is no member of a Flotilla cluster that serves Redis clients. Nothing was written. The "
                          "order is: import-redis SOURCE -c MEMBER",
                          address));
}

/// Returns "unknown" if INFO does not have the field. `name` includes the colon.
Result<std::string> field_of(RedisClient& server, std::string_view name) {
  const auto info = server.ask(Words{"INFO"});
  if (!info) return fail(info.error());
  const std::size_t at = info->bytes.find(name);
  if (at == std::string::npos) return "unknown";
  return info->bytes.substr(at + name.size(), info->bytes.find('\r', at) - at - name.size());
}

/// A copy within one cluster would overwrite what its clients write meanwhile.
Result<void> check_apart(RedisClient& source, RedisClient& target) {
  const auto from = field_of(source, "flotilla_cluster_id:");
  const auto to = field_of(target, "flotilla_cluster_id:");
  if (!from || !to) return fail((from ? to : from).error());
  if (*from == "unknown" || *from != *to) return {};
  return fail(Errc::invalid_argument,
              "SOURCE is a member of the same cluster. Nothing was written. Name the old Redis server instead");
}

Result<std::string> import_all(const ImportWords& words) {
  const auto source_password = read_secret(words.source_password, "password");
  if (!source_password) return fail(source_password.error());
  const auto password = read_secret(words.password, "password");
  if (!password) return fail(password.error());
  auto source = RedisClient::connect("the Redis server", words.source, *source_password);
  if (!source) return fail(source.error());
  auto target = RedisClient::connect("the member", words.target, *password);
  if (!target) return fail(target.error());
  if (const auto checked = check_target(*target, words.target); !checked) return fail(checked.error());
  if (const auto apart = check_apart(*source, *target); !apart) return fail(apart.error());
  if (const auto known = check_no_field_expires(*source); !known) return fail(known.error());
  const auto id = field_of(*source, "run_id:");
  if (!id) return fail(id.error());
  const auto all = databases(*source);
  if (!all) return fail(all.error());
  for (const auto& [database, keys] : *all) {
    if (std::atoi(database.c_str()) >= database_count)
      return fail(Errc::invalid_argument,
                  fmt::format("the source has keys in database {}, and this cluster has only 0 to 15", database));
  }
  if (words.removes && field_of(*source, "master_link_status:") == "down") {
    return fail(Errc::invalid_argument,
                "the source is a replica that has lost its master, so --delete could remove keys that it merely lacks. "
                "Nothing was written. If it has all data, first run REPLICAOF NO ONE there");
  }
  Import import(*source, *target, words.source, *id);
  if (const auto begun = words.goes_on ? Result<void>() : import.forget_places(); !begun) return fail(begun.error());
  std::uint64_t more = 0;
  bool has_skipped = false;
  for (const auto& [database, keys] : *all) {
    const auto place = words.goes_on ? import.place(database) : Result<std::string>("0");
    if (!place) return fail(place.error());
    has_skipped = has_skipped || *place != "0";
    if (*place == "done") continue;
    const auto done = import.copy_database(database, keys, *place);
    if (::isatty(STDERR_FILENO) != 0) print(stderr, "\n");
    if (!done)
      return fail(Errc::command_failed,
                  fmt::format("{}\nThe copy is not complete. Remove the cause. If the cluster is full, it needs room "
                              "for the old keys and the new ones.\nRun the same command again{}.",
                              done.error().message(),
                              words.removes || words.goes_on ? "" : ", or add --continue to copy only the rest"));
  }
  if (const auto finished = import.forget_places(); !finished) return fail(finished.error());
  // A server of a Redis Cluster refuses questions about the keys of the others.
  const bool is_shard = field_of(*source, "redis_mode:") == "cluster";
  for (int database = 0; database < database_count && (words.removes || !is_shard); ++database) {
    const auto compared = import.compare_database(std::to_string(database), words.removes);
    if (!compared) return fail(compared.error());
    more += *compared;
  }
  std::string said = fmt::format("Keys copied from {}: {}.\n", words.source, import.total() - import.left_out());
  if (has_skipped) said += "Keys that were copied before the interruption were not read again.\n";
  if (field_of(*source, "master_link_status:") == "down")
    said += "That server is a replica that has lost its master, so it may lack recent writes.\n";
  if (is_shard) said += "That server is part of a Redis Cluster. The keys of the other servers were not copied.\n";
  if (import.left_out() > 0)
    said += fmt::format("{} were left out, because their types belong to modules or are newer than Redis 7.0.\n",
                        import.left_out());
  if (more > 0)
    said +=
        words.removes
            ? fmt::format("Keys that only this cluster had, and that were removed: {}.\n", more)
            : fmt::format(
                  "Keys that are only in this cluster: {}. --delete removes them, and likewise function libraries.\n",
                  more);
  const auto functions = import.copy_functions(words.removes);
  if (!functions) said += "However, " + functions.error().message() + "\n";
  if (import.refused_count() == 0) return functions ? Result<std::string>(said) : fail(Errc::command_failed, said);
  said += fmt::format("Refused writes: {}. Their keys are missing or incomplete here, including:\n",
                      import.refused_count());
  for (const std::string& key : import.refused()) said += "  " + key + "\n";
  return fail(Errc::command_failed, said);
}

int run_import(const ImportWords& words) {
  const auto done = import_all(words);
  if (!done) return refuse(done.error());
  print(stdout, *done);
  return Exit::done;
}

}  // namespace

void add_import(Program& program) {
  auto [verb, words] =
      program.add<ImportWords>("import-redis", "copy the data of a Redis server", import_details, run_import);
  verb.add_option("SOURCE", words.source, "HOST:PORT of the Redis server")->required();
  verb.add_option("-c", words.target, "HOST:PORT of any member. Default: the variable FLOTILLA, or 127.0.0.1:7481")
      ->option_text("ADDRESS")
      ->envname("FLOTILLA")
      ->transform([](const std::string& list) { return list.substr(0, list.find(',')); });
  verb.add_option("--source-password", words.source_password, "the password of the Redis server")->option_text("FILE");
  verb.add_flag("--delete", words.removes,
                "then remove the keys and function libraries that the Redis server does not have");
  verb.add_flag("--continue", words.goes_on,
                "copy only the rest after an interruption. It misses changes to keys that were already copied")
      ->excludes("--delete");
  verb.add_option("--redis-password", words.password, "the password of this cluster; see flotilla serve")
      ->option_text("FILE");
}

}  // namespace flotilla::cli

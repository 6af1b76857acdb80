// Copies the keys and functions of one Redis server, for `import-redis`.
#pragma once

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
#include "cli/common/verb.hpp"
#include "cli/import/redis_client.hpp"
#include "cli/import/redis_stream.hpp"

namespace flotilla::cli::redis_copy {

using Words = RedisClient::Words;

inline constexpr int database_count = 16;
inline constexpr auto page_size = "1000";
/// How many elements are written by one command, and how many bytes at once.
inline constexpr std::size_t elements_max = 1000;
inline constexpr std::size_t write_bytes = std::size_t{256} << 10;
/// A longer string is written in parts. A command may have at most 8 MiB.
inline constexpr std::size_t part_bytes = std::size_t{4} << 20;
/// How often a key is read again whose type changes at the same time.
inline constexpr int attempts_max = 20;

inline std::int64_t steady_ms() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

/// Turns a reply to PTTL into a time for PEXPIREAT; nullopt if the key does not expire. Some clients use the largest time
/// for "never", so the sum must not overflow.
inline std::optional<std::int64_t> expiry_of(const std::string& time_left, std::int64_t now) {
  if (time_left.starts_with('-')) return std::nullopt;
  return now + std::min<std::int64_t>(std::strtoll(time_left.c_str(), nullptr, 10), INT64_MAX - now);
}

/// Asks questions whose answers decide what is copied or removed. An error, such as BUSY, must not count as an answer. If
/// `may_be_elsewhere`, a server may say that a key belongs to another one of its cluster.
inline Result<std::vector<RedisReply>> ask_about_keys(RedisClient& source, const std::vector<Words>& questions,
                                                      bool may_be_elsewhere = false) {
  auto answers = source.ask(questions);
  for (std::size_t i = 0; answers && i < questions.size(); ++i) {
    if ((*answers)[i].kind == RedisReply::text || (may_be_elsewhere && (*answers)[i].bytes.starts_with("MOVED ")))
      continue;
    return fail(Errc::command_failed, fmt::format("the Redis server refused {} {}: {}", questions[i][0],
                                                  in_quotes(questions[i][1]), (*answers)[i].bytes));
  }
  return answers;
}

/// Asks the servers whether they have these keys. Each answer is "1", "0", or empty if the key belongs to none of them.
inline Result<std::vector<std::string>> find_keys(const std::vector<RedisClient*>& servers,
                                                  const std::vector<RedisReply>& keys) {
  std::vector<Words> questions;
  for (const RedisReply& key : keys) questions.push_back({"EXISTS", key.bytes});
  std::vector<std::string> found(keys.size());
  for (RedisClient* const server : servers) {
    const auto answers = ask_about_keys(*server, questions, true);
    if (!answers) return fail(answers.error());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if ((*answers)[i].kind == RedisReply::text) found[i] = std::max(found[i], (*answers)[i].bytes);
    }
  }
  return found;
}

/// What the copies from all servers have done.
struct CopyCounts {
  std::uint64_t copied = 0, left_out = 0, refused = 0;
  std::vector<std::string> first_refused;  ///< keys that the cluster did not accept, each with the reason
  bool has_skipped = false;
};

using Libraries = std::map<std::string, std::string>;

/// Returns the code of all function libraries by their names. Before Redis 7, a server has none.
inline Result<Libraries> libraries_of(RedisClient& server) {
  const auto replies = server.ask(std::vector<Words>{{"FUNCTION", "LIST", "WITHCODE"}});
  if (!replies) return fail(replies.error());
  const RedisReply& all = replies->front();
  if (all.kind == RedisReply::error && !all.bytes.starts_with("ERR unknown command")) {
    return fail(Errc::command_failed, "the function libraries cannot be listed: " + all.bytes);
  }
  Libraries libraries;
  for (const RedisReply& library : all.elements) {
    auto fields = library.fields();
    libraries[fields["library_name"]] = fields["library_code"];
  }
  return libraries;
}

/// The copy from one server.
class Import {
 public:
  /// `source_id`: a restarted Redis server has another one, and its cursors mean something else.
  Import(RedisClient& source, RedisClient& target, const std::string& name, std::string source_id, CopyCounts& counts)
      : counts_(counts),
        source_(source),
        target_(target),
        place_("flotilla:import:" + name),
        source_id_(std::move(source_id)) {}

  Result<void> copy_database(const std::string& database, std::uint64_t keys, std::string cursor,
                             bool only_missing = false) {
    if (auto selected = select(database); !selected) return selected;
    if (auto read = read_clock(); !read) return read;
    keys_ = keys;
    copied_ = 0;
    do {
      const auto page = source_.ask(Words{"SCAN", cursor, "COUNT", page_size});
      if (!page) return fail(page.error());
      if (page->elements.size() != 2) return fail(Errc::invalid_argument, "SCAN has an answer that is not known");
      if (auto copied = copy(page->elements[1].elements, only_missing); !copied) return copied;
      cursor = page->elements[0].bytes;
      // A pipeline goes on after an error, so the place must wait for the replies to the data.
      if (auto written = flush(); !written) return written;
      if (auto noted = only_missing ? Result<void>() : note_place(cursor); !noted) return noted;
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

 private:
  /// The clock of this machine or of one member may be wrong. Keys expire by the log's time, which a transaction sees.
  Result<void> read_clock() {
    const std::int64_t asked = steady_ms();  // so that a slow answer never makes keys expire early
    const auto replies = target_.ask(std::vector<Words>{{"MULTI"}, {"TIME"}, {"EXEC"}});
    if (!replies) return fail(replies.error());
    const std::vector<RedisReply>& results = replies->back().elements;
    if (results.size() != 1 || results[0].elements.size() != 2)
      return fail(Errc::command_failed, "this cluster refused a transaction: " + replies->back().bytes);
    const auto part = [&](std::size_t i) { return std::strtoll(results[0].elements[i].bytes.c_str(), nullptr, 10); };
    target_ahead_ms_ = part(0) * 1000 + part(1) / 1000 - asked;
    return {};
  }

  /// The place is a key among the others, so that it goes when somebody empties the database. It stays before the first
  /// key that was not copied, so that a continued copy reports that key too.
  Result<void> note_place(const std::string& cursor) {
    if (counts_.refused > 0 || counts_.left_out > 0) return {};
    write({"SET", place_, fmt::format("{} {}", source_id_, cursor == "0" ? "done" : cursor)});
    return flush();
  }

  Result<void> select(const std::string& database) {
    for (RedisClient* const side : {&source_, &target_}) {
      if (const auto selected = side->ask(Words{"SELECT", database}); !selected) return fail(selected.error());
    }
    return {};
  }

  Result<void> copy(const std::vector<RedisReply>& keys, bool only_missing) {
    const auto here = find_keys(std::vector(only_missing ? 1 : 0, &target_), keys);
    if (!here) return fail(here.error());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (auto copied = (*here)[i] == "1" ? Result<void>() : copy(keys[i].bytes); !copied) return copied;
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
        ++counts_.left_out;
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
      ++counts_.copied;
      if (auto written = write_value(key, type, found); !written) return written;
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
        if (auto written = flush(); !written) return written;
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
      if (auto written = flush(); !written) return written;
    }
    return {};
  }

  Result<void> write_all(std::vector<Words> commands) {
    for (Words& command : commands) {
      write(std::move(command));
      if (bytes_ <= write_bytes) continue;
      if (auto written = flush(); !written) return written;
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
    if (++counts_.refused <= 10) counts_.first_refused.push_back(fmt::format("{}: {}", printable(key), why));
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

  CopyCounts& counts_;
  RedisClient& source_;
  RedisClient& target_;
  const std::string place_;
  const std::string source_id_;
  std::int64_t target_ahead_ms_ = 0;  ///< of steady_ms()
  std::vector<Words> writes_;
  std::size_t bytes_ = 0;
  std::uint64_t keys_ = 0, copied_ = 0;
};

}  // namespace flotilla::cli::redis_copy

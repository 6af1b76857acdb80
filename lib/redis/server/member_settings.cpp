#include "redis/server/member_settings.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "flotilla/value_text.hpp"
#include "redis/resp/text.hpp"
#include "redis/server/server.hpp"

namespace flotilla::redis {
namespace {

using SettingReader = Result<std::int64_t> (*)(std::string_view);

std::int64_t as_signed(std::uint64_t number) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(number, INT64_MAX));
}
Result<std::int64_t> as_count(std::string_view text) {
  return detail::read_count(text, INT64_MAX).map(as_signed);
}
Result<std::int64_t> as_size(std::string_view text) {
  return detail::read_size(text).map(as_signed);
}
template <class Unit>
Result<std::int64_t> as_duration(std::string_view text) {
  return detail::read_duration(text, Unit(1), Unit(1));
}

struct NumberSetting {
  std::string_view name;
  SettingReader read;
  std::int64_t least;
  void (*apply)(Server&, std::int64_t);
};
constexpr std::array<NumberSetting, 5> number_settings{{
    {"slowlog-log-slower-than", as_duration<std::chrono::microseconds>, -1,
     [](Server& s, std::int64_t n) { s.slow_log.threshold_us = n; }},
    {"slowlog-max-len", as_count, 0, [](Server& s, std::int64_t n) { s.slow_log.length_max = n; }},
    {"latency-monitor-threshold", as_duration<std::chrono::milliseconds>, 0,
     [](Server& s, std::int64_t n) { s.latencies.threshold_ms = n; }},
    {"tracking-table-max-keys", as_count, 0, [](Server& s, std::int64_t n) { s.tracking.set_keys_max(n); }},
    {"client-memory-max-bytes", as_size, 1 << 20,
     [](Server& s, std::int64_t n) { detail::limit_client_memory(s.db.streams(), n); }},
}};

/// These tune how Redis lays out its memory, or ask for no more durability than each write has here. So any value holds.
bool is_always_met(std::string_view name) {
  constexpr std::string_view names =
      " save appendonly appendfsync aof-use-rdb-preamble auto-aof-rewrite-percentage auto-aof-rewrite-min-size "
      "no-appendfsync-on-rewrite"
      " rdbcompression rdbchecksum stop-writes-on-bgsave-error sanitize-dump-payload hz dynamic-hz activedefrag "
      "activerehashing"
      " lazyfree-lazy-eviction lazyfree-lazy-expire lazyfree-lazy-server-del lazyfree-lazy-user-del "
      "lazyfree-lazy-user-flush"
      " hash-max-listpack-entries hash-max-listpack-value hash-max-ziplist-entries hash-max-ziplist-value"
      " zset-max-listpack-entries zset-max-listpack-value zset-max-ziplist-entries zset-max-ziplist-value"
      " list-max-listpack-size list-max-ziplist-size list-compress-depth set-max-intset-entries "
      "set-max-listpack-entries"
      " set-max-listpack-value hll-sparse-max-bytes stream-node-max-bytes ";
  return name.find(' ') == name.npos && names.find(fmt::format(" {} ", name)) != names.npos;
}

[[noreturn]] void refuse_setting(std::string_view name, std::string_view why) {
  refuse(fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, why));
}

std::string number_for(const NumberSetting& setting, std::string_view text) {
  const auto number = setting.read(text);
  if (!number) refuse_setting(setting.name, "argument must be " + number.error().message());
  if (*number < setting.least) refuse_setting(setting.name, fmt::format("argument must be at least {}", setting.least));
  return std::to_string(*number);
}

/// A setting that cannot change accepts the value that it has.
void check_fixed(const std::string& name, std::string_view value, const MemberSettings::Values& present) {
  const auto known = present.find(name);
  const auto size = detail::read_size(value);
  if (known != present.end() && known->second == (size ? std::to_string(*size) : lower(value))) return;
  if (name == "maxmemory" || name == "maxmemory-policy")
    refuse_setting(name, "this server never removes keys to save memory");
  if (name.starts_with("tls-")) refuse_setting(name, "TLS is set by the options of the member; see SECURITY.md");
  if (known != present.end())
    refuse_setting(name, fmt::format("it is always '{}' here; see docs/redis.md#settings", known->second));
  for (const char* fixed : {"bind", "cluster-enabled", "daemonize", "dir", "port", "replicaof", "slaveof"}) {
    if (name == fixed) refuse_setting(name, "can't set immutable config");
  }
  refuse(
      fmt::format("ERR Unknown option or number of arguments for CONFIG SET - '{}'; see docs/redis.md#settings", name));
}

}  // namespace

MemberSettings::MemberSettings(Server& server) : server_(server) {
  set({{"slowlog-log-slower-than", "10000"},
       {"slowlog-max-len", "128"},
       {"latency-monitor-threshold", "0"},
       {"tracking-table-max-keys", "1000000"},
       {"client-memory-max-bytes", std::to_string(detail::client_memory_limit(server.db.streams()))},
       // What client libraries and frameworks ask for.
       {"appendfsync", "always"},
       {"appendonly", "yes"},
       {"databases", std::to_string(databases_max)},
       {"maxmemory", "0"},
       {"maxmemory-policy", "noeviction"},
       {"proto-max-bulk-len", std::to_string(string_bytes_max)},
       {"save", ""},
       {"slave-read-only", "no"},
       {"replica-read-only", "no"},
       {"timeout", "0"}});
}

MemberSettings::Values MemberSettings::all() const {
  const std::lock_guard lock(mutex_);
  return values_;
}

MemberSettings::Values MemberSettings::check(std::span<const std::string_view> pairs) const {
  constexpr std::size_t setting_bytes_max = 4096;
  if (pairs.size() % 2 != 0) refuse(syntax_error);
  std::map<std::string, std::string_view> wanted;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (pairs[i].size() + pairs[i + 1].size() > setting_bytes_max)
      refuse_setting(pairs[i].substr(0, 128), "the name or the value is too long");
    if (!wanted.emplace(lower(pairs[i]), pairs[i + 1]).second) refuse_setting(pairs[i], "duplicate parameter");
  }
  Values changes;
  for (const auto& [name, value] : wanted) {
    if (const auto number = std::ranges::find(number_settings, name, &NumberSetting::name);
        number != number_settings.end()) {
      changes[name] = number_for(*number, value);
    } else if (is_always_met(name)) {
      changes[name] = value;
    } else if (name == "requirepass") {
      if (!value.empty() || !server_.options.password.empty())
        refuse_setting(name, "the password is an option of the member; see docs/redis.md");
    } else if (!Settings::has(name)) {
      check_fixed(name, value, all());
    }
  }
  return changes;
}

void MemberSettings::set(const Values& checked) {
  const std::lock_guard lock(mutex_);
  for (const auto& [name, value] : checked) {
    values_[name] = value;
    const auto number = std::ranges::find(number_settings, name, &NumberSetting::name);
    if (number != number_settings.end()) number->apply(server_, std::stoll(value));
  }
}

}  // namespace flotilla::redis

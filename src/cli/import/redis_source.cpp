#include "cli/import/redis_source.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/common/verb.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/value_text.hpp"
#include "net/wire/address.hpp"

namespace flotilla::cli {
namespace {

struct RedisUrl {
  std::string address;
  RedisLogin login;
  std::optional<std::string> database;
};

/// The errors never quote the text, because it may contain a password.
Result<RedisUrl> read_redis_url(std::string_view text) {
  const auto wrong =
      fail(Errc::invalid_argument, "SOURCE must be HOST:PORT or redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE]");
  if (const std::size_t end = text.find("://"); end != text.npos) {
    const std::string scheme = detail::in_lowercase(text.substr(0, end));
    if (scheme == "rediss" || scheme == "valkeys")
      return fail(Errc::invalid_argument,
                  "import-redis does not speak TLS. Reach the server through a tunnel such as stunnel");
    if (scheme != "redis" && scheme != "valkey") return wrong;
    text.remove_prefix(end + 3);
  }
  RedisUrl url;
  if (const std::size_t end = text.rfind('@'); end != text.npos) {
    const std::size_t colon = std::min(text.find(':'), end);
    constexpr bool keeps_stray = true;  // people paste passwords without escaping them
    url.login = {*detail::percent_decode(text.substr(0, colon), keeps_stray),
                 *detail::percent_decode(text.substr(0, end).substr(std::min(colon + 1, end)), keeps_stray)};
    text.remove_prefix(end + 1);
  }
  url.address = text.substr(0, text.find('/'));
  if (text.size() > url.address.size() + 1) {
    const auto number = detail::read_count(text.substr(url.address.size() + 1));
    if (!number) return wrong;
    url.database = std::to_string(*number);
  }
  if (url.address.ends_with(']') || url.address.find(':') == std::string::npos) url.address += ":6379";
  if (!net::parse_address(url.address)) return wrong;
  return url;
}

/// Returns "standalone", "cluster" or "sentinel". Redis and Valkey have different names for this field.
Result<std::string> redis_mode_of(RedisClient& server) {
  const auto mode = field_of(server, "redis_mode:");
  return mode == "unknown" ? field_of(server, "server_mode:") : mode;
}

std::string redis_address_of(std::string_view host, std::string_view port) {
  return net::format_address(host, static_cast<std::uint16_t>(detail::read_count(port, UINT16_MAX).value_or(0)));
}

Result<std::string> master_at(RedisClient& sentinel, const std::string& wanted) {
  const auto masters = sentinel.ask(RedisClient::Words{"SENTINEL", "MASTERS"});
  if (!masters) return fail(masters.error());
  std::vector<std::string> names;
  for (const RedisReply& master : masters->elements) {
    auto fields = master.fields();
    names.push_back(fields["name"]);
    if (wanted.empty() ? masters->elements.size() == 1 : wanted == names.back())
      return redis_address_of(fields["ip"], fields["port"]);
  }
  return fail(Errc::invalid_argument,
              fmt::format("SOURCE is a Sentinel. Choose one of its masters with --master: {}", fmt::join(names, ", ")));
}

/// Returns the addresses of the masters that have slots. `asked` is the address at which `server` was reached, because
/// a server may not know its own.
Result<std::vector<std::string>> masters_of_cluster(RedisClient& server, const std::string& asked) {
  const auto nodes = server.ask(RedisClient::Words{"CLUSTER", "NODES"});
  if (!nodes) return fail(nodes.error());
  std::vector<std::string> addresses;
  std::uint64_t slots = 0;
  std::istringstream lines(nodes->bytes);
  for (std::string line; std::getline(lines, line);) {
    constexpr std::size_t first_slots = 8;
    std::istringstream stream(line);
    const std::vector<std::string> fields(std::istream_iterator<std::string>(stream), {});
    for (std::size_t i = first_slots; i < fields.size(); ++i) {
      const std::string& range = fields[i];
      if (range.starts_with('['))
        return fail(Errc::overloaded, "the Redis Cluster is moving slots. Let that finish first");
      slots += detail::read_count(range.substr(range.find('-') + 1)).value_or(0) + 1 -
               detail::read_count(range.substr(0, range.find('-'))).value_or(0);
    }
    if (fields.size() <= first_slots) continue;
    const std::string place = fields[1].substr(0, fields[1].find('@'));
    const std::size_t colon = place.rfind(':');
    addresses.push_back(
        fields[2].starts_with("myself") ? asked : redis_address_of(place.substr(0, colon), place.substr(colon + 1)));
  }
  if (slots != 16384)
    return fail(Errc::overloaded, fmt::format("the Redis Cluster serves only {} of its 16384 slots", slots));
  std::ranges::sort(addresses);
  return addresses;
}

/// A Sentinel has a password of its own, or none, so it may refuse the one for its master.
Result<RedisClient> connect_to_redis_url(const RedisUrl& url, const std::string& sentinel_password) {
  auto server = RedisClient::connect("the Redis server", url.address,
                                     sentinel_password.empty() ? url.login : RedisLogin{"", sentinel_password});
  if (server || server.error() != Errc::command_failed) return server;
  auto anonymous = RedisClient::connect("the Sentinel", url.address, {});
  return anonymous && redis_mode_of(*anonymous) == "sentinel" ? std::move(anonymous) : std::move(server);
}

/// Returns the addresses of the masters, if `url` names a Sentinel or a cluster. If the server at `url` is the only one
/// to copy, this adds it to the shards of `source` instead, and returns no addresses.
Result<std::vector<std::string>> find_shard_addresses(const RedisSourceArguments& args, const RedisUrl& url,
                                                      RedisSource& source) {
  auto first = read_secret(args.sentinel_password_file, "password").and_then([&](const std::string& password) {
    return connect_to_redis_url(url, password);
  });
  const auto mode = first.and_then(redis_mode_of);
  if (!mode) return fail(mode.error());
  if (*mode == "sentinel")
    return master_at(*first, args.master).map([](const std::string& one) { return std::vector{one}; });
  if (!args.master.empty() || !args.sentinel_password_file.empty())
    return fail(Errc::invalid_argument, "SOURCE is no Sentinel, so leave out --master and --sentinel-password");
  if (*mode == "cluster" && !args.only_this) {
    auto masters = masters_of_cluster(*first, url.address);
    if (masters || masters.error() != Errc::command_failed) return masters;
    source.why_part = masters.error();
  }
  source.is_part = *mode == "cluster";
  source.shards.push_back({url.address, std::move(*first)});
  return std::vector<std::string>();
}

}  // namespace

Result<std::string> field_of(RedisClient& server, std::string_view name) {
  const auto info = server.ask(RedisClient::Words{"INFO"});
  if (!info) return fail(info.error());
  const std::size_t at = info->bytes.find(name);
  if (at == std::string::npos) return "unknown";
  return info->bytes.substr(at + name.size(), info->bytes.find('\r', at) - at - name.size());
}

Result<RedisSource> find_source(const RedisSourceArguments& args) {
  auto url = read_redis_url(detail::trimmed(args.address));
  const auto password = url.and_then([&](const RedisUrl&) { return read_secret(args.password_file, "password"); });
  if (!password) return fail(password.error());
  if (!password->empty()) url->login.password = *password;
  if (!args.user.empty()) url->login.user = args.user;
  RedisSource source{.name = url->address, .database = url->database};
  const auto addresses = find_shard_addresses(args, *url, source);
  if (!addresses) return fail(addresses.error());
  for (const std::string& address : *addresses) {
    auto client = RedisClient::connect("the Redis server", address, url->login);
    if (!client) return fail(client.error());
    // Each master is asked whether slots are moving, because only the two servers involved in a move know of it.
    if (const auto settled = addresses->size() > 1 ? masters_of_cluster(*client, address) : addresses; !settled)
      return fail(settled.error());
    source.shards.push_back({address, std::move(*client)});
  }
  return source;
}

}  // namespace flotilla::cli

#include "db/open/option_checks.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <future>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "flotilla/detail/thread.hpp"
#include "net/wire/address.hpp"
#include "raft/entry.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::db {
namespace {

using std::chrono::milliseconds;
using namespace std::chrono_literals;

constexpr milliseconds never = std::chrono::hours(24 * 365);
constexpr std::uint64_t unlimited = std::uint64_t{1} << 60;

/// Resolving the path of an archive may hang, and that must not keep the member from starting.
bool has_archive_inside(const Options& options) {
  std::packaged_task<bool()> look([archive = options.journal_dir, data = (options.data_dir / "").parent_path()] {
    return is_inside(archive, data);
  });
  std::future<bool> answer = look.get_future();
  detail::Thread thread("flotilla-file", std::move(look));
  if (answer.wait_for(2s) == std::future_status::ready) return answer.get();
  thread.detach();
  return false;
}

struct DurationLimit {
  std::string_view name;
  milliseconds Options::*value;
  milliseconds least;
  milliseconds most = milliseconds::max();
};
constexpr DurationLimit durations[] = {
    {"command_timeout", &Options::command_timeout, 0ms},
    {"heartbeat_interval", &Options::heartbeat_interval, 1ms, 1h},
    {"election_timeout", &Options::election_timeout, 3ms, 1h},
    {"apply_interval", &Options::apply_interval, 0ms},
    {"checkpoint_interval", &Options::checkpoint_interval, 0ms},
    {"sync_interval", &Options::sync_interval, 1ms},
    {"classify_timeout", &Options::classify_timeout, 1ms},
    {"shutdown_grace", &Options::shutdown_grace, 0ms, 1h},
    {"journal_interval", &Options::journal_interval, 1ms, 1h},
    {"journal_backup_interval", &Options::journal_backup_interval, 1s},
    {"check_interval", &Options::check_interval, 0ms},
};

/// `size_t` and `uint64_t` are the same type on all supported systems.
struct SizeLimit {
  std::string_view name;
  std::uint64_t Options::*value;
  std::uint64_t least = 0;
  std::uint64_t most = ~std::uint64_t{0};
};
constexpr SizeLimit sizes[] = {
    {"entry_bytes_max", &Options::entry_bytes_max, 64, raft::payload_bytes_limit},
    {"pending_bytes_max", &Options::pending_bytes_max, 1},
    {"pending_calls_max", &Options::pending_calls_max, 1},
    {"batch_entries_max", &Options::batch_entries_max, 1},
    {"batch_bytes_max", &Options::batch_bytes_max, 1},
    {"checkpoint_log_bytes", &Options::checkpoint_log_bytes},
    {"checkpoint_growth_bytes", &Options::checkpoint_growth_bytes},
    {"trailing_entries", &Options::trailing_entries},
    {"log_bytes_max", &Options::log_bytes_max},
    {"disk_reserve_bytes", &Options::disk_reserve_bytes},
    {"state_bytes_max", &Options::state_bytes_max},
    {"feed_bytes_max", &Options::feed_bytes_max},
    {"client_memory_bytes_max", &Options::client_memory_bytes_max, 1u << 20},
    {"log_cache_bytes", &Options::log_cache_bytes},
    {"journal_bytes_max", &Options::journal_bytes_max},
    {"journal_spool_bytes_max", &Options::journal_spool_bytes_max, 64u << 10},
    {"journal_memory_bytes_max", &Options::journal_memory_bytes_max, 4u << 10},
    {"check_bytes_per_second", &Options::check_bytes_per_second, 64u << 10},
    // Limited, because each segment is filled with zeros before it is used.
    {"segment_bytes", &Options::segment_bytes, 64u << 10, 4ull << 30},
    // A process has 128 TiB of address space, and two databases are open while one replaces the other.
    {"map_size", &Options::map_size, 1u << 20, 32ull << 40},
};

/// The lock file has 64 bytes for each reader, and LMDB searches all of them.
constexpr unsigned readers_limit = 100'000;
constexpr unsigned service_threads_limit = 256;

tl::unexpected<Error> outside(std::string_view name, const std::string& value, const std::string& range) {
  return fail(Errc::invalid_argument, fmt::format("Options::{} is {}; it must be {}", name, value, range));
}

std::string in_ms(milliseconds duration) {
  return fmt::format("{} ms", duration.count());
}

/// Whether this address stands for all addresses of the machine. A member can listen on it, but others cannot dial it.
bool names_all_interfaces(std::string_view address) {
  const auto parts = net::parse_address(address);
  if (!parts) return false;
  if (in_addr four{}; ::inet_aton(parts->host.c_str(), &four) != 0) return four.s_addr == INADDR_ANY;
  if (in6_addr six{}; ::inet_pton(AF_INET6, parts->host.c_str(), &six) == 1)
    return IN6_IS_ADDR_UNSPECIFIED(&six) || (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr32[3] == INADDR_ANY);
  return parts->host.empty();
}

Result<void> check_addresses(const Options& options) {
  const Address& advertised = options.advertise.empty() ? options.listen : options.advertise;
  if (names_all_interfaces(advertised)) {
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "{} names all interfaces, so other members cannot dial it: set Options::advertise (--advertise) to the "
            "address at which they reach this member",
            advertised));
  }
  std::vector<Address> addresses = options.join;
  addresses.insert(addresses.end(), options.cluster.begin(), options.cluster.end());
  addresses.push_back(options.listen);
  addresses.push_back(options.advertise);
  for (const Address& address : addresses) {
    if (address.empty()) continue;
    if (auto parsed = net::parse_address(address); !parsed) return fail(parsed.error());
    if (must_stay_local(options) && !net::is_loopback(address)) return fail(net::open_to_strangers(address));
  }
  return {};
}

Result<void> check_cluster(const Options& options) {
  if (options.bootstrap && !options.join.empty()) {
    return fail(Errc::invalid_argument, "Options::bootstrap and Options::join are both set: set only one of them");
  }
  if (options.cluster.empty()) return {};
  if (options.bootstrap || !options.join.empty()) {
    return fail(Errc::invalid_argument,
                "Options::cluster is set, so leave Options::bootstrap and Options::join unset. To use one of these, "
                "leave out Options::cluster");
  }
  std::vector<Address> sorted = options.cluster;
  std::sort(sorted.begin(), sorted.end());
  if (const auto twice = std::adjacent_find(sorted.begin(), sorted.end()); twice != sorted.end()) {
    return fail(Errc::invalid_argument, fmt::format("Options::cluster lists {} twice: list each member once", *twice));
  }
  const Address& own = options.advertise.empty() ? options.listen : options.advertise;
  if (std::find(options.cluster.begin(), options.cluster.end(), own) != options.cluster.end()) return {};
  return fail(
      Errc::invalid_argument,
      fmt::format("Options::cluster lists all members, but not this one's own address '{}' (Options::advertise, "
                  "or `listen` if that is empty): write it exactly as in the list",
                  own));
}

Result<void> check_combinations(const Options& options) {
  const auto invalid = [](std::string what) { return fail(Errc::invalid_argument, std::move(what)); };
  if (options.data_dir.empty()) return invalid("Options::data_dir is not set: set it to a directory for this member");
  if (options.listen.empty() && !options.join.empty())
    return invalid("Options::join is set, but Options::listen is not: set it to the address of this member");
  if (options.listen.empty() && !options.cluster.empty())
    return invalid("Options::cluster is set, but Options::listen is not: set it to the address of this member");
  if (options.certificate_file.empty() != options.key_file.empty())
    return invalid("Options::certificate_file and Options::key_file must both be set, or neither");
  if (!options.authority_file.empty() && options.certificate_file.empty())
    return invalid("Options::authority_file needs Options::certificate_file and Options::key_file");
  if (options.plain_text && !options.authority_file.empty())
    return invalid("Options::authority_file and Options::plain_text are both set: set only one of them");
  if (options.plain_text && !options.secret_file.empty())
    return invalid("Options::secret_file and Options::plain_text are both set: set only one of them");
  if (auto valid = check_cluster(options); !valid) return valid;
  if (!options.journal_dir.empty() && has_archive_inside(options))
    return invalid(
        "Options::journal_dir (--journal) must be outside of the data directory, because it has to outlast that");
  if (options.rejoin_if_damaged && options.cluster.size() < 2 && options.join.empty())
    return invalid(
        "Options::rejoin_if_damaged needs the addresses of other members in Options::cluster or Options::join");
  if (options.election_timeout < 3 * options.heartbeat_interval) {
    return invalid("Options::election_timeout must be at least three times Options::heartbeat_interval");
  }
  if (options.replace_dead_voter_after != 0ms && options.replace_dead_voter_after < 10 * options.election_timeout) {
    return invalid("Options::replace_dead_voter_after must be 0, or at least ten times Options::election_timeout");
  }
  if (options.request_memory < 1s || options.request_memory > std::chrono::hours(24 * 365 * 10)) {
    return invalid("Options::request_memory must be 1 s to 10 years");
  }
  if (options.durability != Durability::every_commit && !options.listen.empty()) {
    return invalid(
        "Options::durability must be every_commit if Options::listen is set: a member that loses commands which it "
        "acknowledged could make the whole cluster lose them");
  }
  return check_addresses(options);
}

Result<void> limit_numbers(Options& options) {
  for (const auto& [name, member, least, most] : durations) {
    milliseconds& value = options.*member;
    if (value < least) return outside(name, in_ms(value), "at least " + in_ms(least));
    if (value > most) return outside(name, in_ms(value), "at most " + in_ms(most));
    value = std::min(value, never);
  }
  for (const auto& [name, member, least, most] : sizes) {
    std::uint64_t& value = options.*member;
    if (value < least) return outside(name, std::to_string(value), "at least " + std::to_string(least));
    if (value > most) return outside(name, std::to_string(value), "at most " + std::to_string(most));
    value = std::min(value, unlimited);
  }
  options.replace_dead_voter_after = std::min(options.replace_dead_voter_after, never);
  if (options.journal_age_max < 0ms) return outside("journal_age_max", in_ms(options.journal_age_max), "at least 0");
  options.journal_age_max = std::min(options.journal_age_max, 100 * never);
  if (options.service_threads == 0 || options.service_threads > service_threads_limit) {
    return outside("service_threads", std::to_string(options.service_threads),
                   fmt::format("1 to {}", service_threads_limit));
  }
  if (options.query_threads == 0 || options.query_threads > service_threads_limit)
    return outside("query_threads", std::to_string(options.query_threads),
                   fmt::format("1 to {}", service_threads_limit));
  if (const std::size_t bytes = options.write_buffer_bytes.value_or(0);
      bytes != 0 && (bytes < 4096 || bytes > 8ull << 30))
    return outside("write_buffer_bytes", std::to_string(bytes), "automatic, 0, or 4 KiB to 8 GiB");
  if (options.connections_max == 0) return outside("connections_max", "0", "at least 1");
  if (options.unclassified_max == 0) return outside("unclassified_max", "0", "at least 1");
  if (options.connections_per_address_max == 0) return outside("connections_per_address_max", "0", "at least 1");
  if (options.readers_max == 0 || options.readers_max > readers_limit) {
    return outside("readers_max", std::to_string(options.readers_max), fmt::format("1 to {}", readers_limit));
  }
  return {};
}

}  // namespace

bool must_stay_local(const Options& options) {
  return !options.plain_text && options.secret_file.empty() && options.authority_file.empty();
}

Result<void> check_options(Options& options) {
  if (auto valid = limit_numbers(options); !valid) return valid;
  for (const std::string& text : options.skip_entries) {
    const auto id = state::parse_entry_id(text);
    if (!id) return fail(Errc::invalid_argument, "Options::skip_entries: " + id.error().message(), id.error());
  }
  return check_combinations(options);
}

bool is_inside(const std::filesystem::path& path, const std::filesystem::path& directory) {
  std::error_code code;
  const auto inner = std::filesystem::weakly_canonical(std::filesystem::absolute(path, code), code);
  const auto outer = std::filesystem::weakly_canonical(std::filesystem::absolute(directory, code), code);
  return std::mismatch(outer.begin(), outer.end(), inner.begin(), inner.end()).first == outer.end();
}

}  // namespace flotilla::db

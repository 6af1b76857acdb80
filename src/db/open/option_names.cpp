// Sets options by name, for configuration files, command lines and other languages.
#include <algorithm>
#include <concepts>
#include <limits>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "flotilla/options.hpp"

namespace flotilla {
namespace {

/// The name of an option as it was given, and its value.
struct OptionText {
  std::string_view name;
  std::string_view text;
};

// The error of each of these is what the text should have been.

Result<void> parse_option(const OptionText& given, std::constructible_from<std::string_view> auto& value) {
  // The remains of a line end would otherwise name another directory, with an empty database.
  const auto is_blank = [](char one) { return static_cast<unsigned char>(one) <= ' '; };
  if (!given.text.empty() && (is_blank(given.text.front()) || is_blank(given.text.back())))
    return fail(Errc::invalid_argument, "text without white space around it");
  value = given.text;
  return {};
}

template <std::unsigned_integral Number>
Result<void> parse_option(const OptionText& given, Number& value) {
  const bool is_size = sizeof value == sizeof(std::uint64_t) &&
                       (given.name.find("_bytes") != std::string_view::npos || given.name.ends_with("_size"));
  const auto number =
      is_size ? detail::read_size(given.text) : detail::read_count(given.text, std::numeric_limits<Number>::max());
  return number.map([&](std::uint64_t read) { value = static_cast<Number>(read); });
}

Result<void> parse_option(const OptionText& given, bool& value) {
  return detail::read_truth(given.text).map([&](bool read) { value = read; });
}

Result<void> parse_option(const OptionText& given, std::optional<bool>& value) {
  return parse_option(given, value.emplace());
}

Result<void> parse_option(const OptionText& given, std::chrono::milliseconds& value) {
  using std::chrono::milliseconds;
  return detail::read_duration(given.text, milliseconds(1), milliseconds(given.name.ends_with("_ms") ? 1 : 0))
      .map([&](std::int64_t read) { value = milliseconds(read); });
}

Result<void> parse_option(const OptionText& given, std::vector<Address>& value) {
  value = detail::read_list(given.text);
  return {};
}

Result<void> parse_option(const OptionText& given, Durability& value) {
  const std::string_view text = detail::trimmed(given.text);
  value = text == "os" ? Durability::os : text == "interval" ? Durability::interval : Durability::every_commit;
  if (value != Durability::every_commit || text == "every_commit") return {};
  return fail(Errc::invalid_argument, "every_commit, interval or os");
}

Result<void> parse_option(const OptionText& given, ClusterId& value) {
  const auto id = given.text.empty() ? ClusterId() : ClusterId::parse(detail::trimmed(given.text));
  if (!id) return fail(Errc::invalid_argument, "the 32 hexadecimal digits that `flotilla status` shows");
  value = *id;
  return {};
}

template <auto Field>
Result<void> set_field(Options& options, const OptionText& given) {
  std::remove_reference_t<decltype(options.*Field)> value{};
  auto parsed = parse_option(given, value);
  if (parsed) options.*Field = std::move(value);
  return parsed;
}

Result<void> set_write_buffer(Options& options, const OptionText& given) {
  const std::string_view text = detail::trimmed(given.text);
  const bool is_automatic = text == "automatic" || text == "auto";
  if (is_automatic || text == "off") {
    options.write_buffer_bytes = is_automatic ? Options::automatic : std::optional<std::size_t>(0);
    return {};
  }
  std::size_t bytes = 0;
  const auto parsed = parse_option(given, bytes);
  if (parsed) options.write_buffer_bytes = bytes;
  return parsed ? parsed
                : fail(Errc::invalid_argument, "automatic, off, or " + parsed.error().message(), parsed.error());
}

/// A test checks that each field of Options is here, except the functions.
constexpr std::pair<std::string_view, Result<void> (*)(Options&, const OptionText&)> option_fields[] = {
    {"data_dir", set_field<&Options::data_dir>},
    {"listen", set_field<&Options::listen>},
    {"advertise", set_field<&Options::advertise>},
    {"cluster", set_field<&Options::cluster>},
    {"join", set_field<&Options::join>},
    {"bootstrap", set_field<&Options::bootstrap>},
    {"join_as_learner", set_field<&Options::join_as_learner>},
    {"secret_file", set_field<&Options::secret_file>},
    {"certificate_file", set_field<&Options::certificate_file>},
    {"key_file", set_field<&Options::key_file>},
    {"authority_file", set_field<&Options::authority_file>},
    {"plain_text", set_field<&Options::plain_text>},
    {"command_timeout_ms", set_field<&Options::command_timeout>},
    {"request_memory_ms", set_field<&Options::request_memory>},
    {"election_timeout_ms", set_field<&Options::election_timeout>},
    {"heartbeat_interval_ms", set_field<&Options::heartbeat_interval>},
    {"entry_bytes_max", set_field<&Options::entry_bytes_max>},
    {"pending_bytes_max", set_field<&Options::pending_bytes_max>},
    {"pending_calls_max", set_field<&Options::pending_calls_max>},
    {"batch_entries_max", set_field<&Options::batch_entries_max>},
    {"batch_bytes_max", set_field<&Options::batch_bytes_max>},
    {"apply_interval_ms", set_field<&Options::apply_interval>},
    {"checkpoint_log_bytes", set_field<&Options::checkpoint_log_bytes>},
    {"checkpoint_growth_bytes", set_field<&Options::checkpoint_growth_bytes>},
    {"checkpoint_interval_ms", set_field<&Options::checkpoint_interval>},
    {"build_id", set_field<&Options::build_id>},
    {"interpreter", set_field<&Options::interpreter>},
    {"accept_changed_replay", set_field<&Options::accept_changed_replay>},
    {"auto_migrate", set_field<&Options::auto_migrate>},
    {"accept_changed_schema", set_field<&Options::accept_changed_schema>},
    {"trailing_entries", set_field<&Options::trailing_entries>},
    {"log_bytes_max", set_field<&Options::log_bytes_max>},
    {"disk_reserve_bytes", set_field<&Options::disk_reserve_bytes>},
    {"state_bytes_max", set_field<&Options::state_bytes_max>},
    {"feed_bytes_max", set_field<&Options::feed_bytes_max>},
    {"log_cache_bytes", set_field<&Options::log_cache_bytes>},
    {"durability", set_field<&Options::durability>},
    {"sync_interval_ms", set_field<&Options::sync_interval>},
    {"segment_bytes", set_field<&Options::segment_bytes>},
    {"map_size", set_field<&Options::map_size>},
    {"preload", set_field<&Options::preload>},
    {"verify_bytes_max", set_field<&Options::verify_bytes_max>},
    {"readers_max", set_field<&Options::readers_max>},
    {"unclassified_max", set_field<&Options::unclassified_max>},
    {"classify_timeout_ms", set_field<&Options::classify_timeout>},
    {"connections_max", set_field<&Options::connections_max>},
    {"client_memory_bytes_max", set_field<&Options::client_memory_bytes_max>},
    {"connections_per_address_max", set_field<&Options::connections_per_address_max>},
    {"service_threads", set_field<&Options::service_threads>},
    {"query_threads", set_field<&Options::query_threads>},
    {"write_buffer_bytes", set_write_buffer},
    {"skip_entries", set_field<&Options::skip_entries>},
    {"cluster_id", set_field<&Options::cluster_id>},
    {"priority", set_field<&Options::priority>},
    {"replace_dead_voter_after_ms", set_field<&Options::replace_dead_voter_after>},
    {"answer_probes_while_opening", set_field<&Options::answer_probes_while_opening>},
    {"shutdown_grace_ms", set_field<&Options::shutdown_grace>},
    {"hold_early_connections", set_field<&Options::hold_early_connections>},
    {"journal_dir", set_field<&Options::journal_dir>},
    {"journal_interval_ms", set_field<&Options::journal_interval>},
    {"journal_backup_interval_ms", set_field<&Options::journal_backup_interval>},
    {"journal_age_max_ms", set_field<&Options::journal_age_max>},
    {"journal_bytes_max", set_field<&Options::journal_bytes_max>},
    {"journal_spool_bytes_max", set_field<&Options::journal_spool_bytes_max>},
    {"journal_memory_bytes_max", set_field<&Options::journal_memory_bytes_max>},
    {"check_interval_ms", set_field<&Options::check_interval>},
    {"check_bytes_per_second", set_field<&Options::check_bytes_per_second>},
    {"rejoin_if_damaged", set_field<&Options::rejoin_if_damaged>},
};

}  // namespace

Result<void> set_option(Options& options, std::string_view name, std::string_view text) {
  std::string field(name);
  std::ranges::replace(field, '-', '_');
  for (const auto& [known, set] : option_fields) {
    if (known != field && known != field + "_ms") continue;
    const auto parsed = set(options, {field, text});
    if (parsed) return {};
    return fail(Errc::invalid_argument,
                fmt::format("the option {} must be {}, not '{}'", name, parsed.error().message(), text),
                parsed.error());
  }
  return fail(Errc::invalid_argument, fmt::format("there is no option {}; options.hpp lists them", name));
}

}  // namespace flotilla

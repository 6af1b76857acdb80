// Sets options by name, for configuration files, command lines and other languages.
#include <algorithm>
#include <charconv>
#include <concepts>

#include <fmt/format.h>

#include "flotilla/options.hpp"

namespace flotilla {
namespace {

// Each of these returns nullptr, or what the text should have been.

const char* parse_option(std::string_view text, std::constructible_from<std::string_view> auto& value) {
  // The remains of a line end would otherwise name another directory, with an empty database.
  const auto is_blank = [](char one) { return static_cast<unsigned char>(one) <= ' '; };
  if (!text.empty() && (is_blank(text.front()) || is_blank(text.back()))) return "text without white space around it";
  value = text;
  return nullptr;
}

const char* parse_option(std::string_view text, std::integral auto& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? nullptr : "a whole number in its range";
}

const char* parse_option(std::string_view text, bool& value) {
  value = text == "true";
  return value || text == "false" ? nullptr : "true or false";
}

const char* parse_option(std::string_view text, std::chrono::milliseconds& value) {
  std::chrono::milliseconds::rep count = 0;
  const char* const expected = parse_option(text, count);
  value = std::chrono::milliseconds(count);
  return expected;
}

const char* parse_option(std::string_view text, std::vector<Address>& value) {
  while (!text.empty()) {
    const Address& address = value.emplace_back(text.substr(0, text.find(',')));
    text.remove_prefix(std::min(text.find_first_not_of(' ', address.size() + 1), text.size()));
  }
  return nullptr;
}

const char* parse_option(std::string_view text, Durability& value) {
  value = text == "os" ? Durability::os : text == "interval" ? Durability::interval : Durability::every_commit;
  return value != Durability::every_commit || text == "every_commit" ? nullptr : "every_commit, interval or os";
}

const char* parse_option(std::string_view text, ClusterId& value) {
  const auto id = text.empty() ? ClusterId() : ClusterId::parse(text);
  value = id.value_or(ClusterId());
  return id ? nullptr : "the 32 hexadecimal digits that `flotilla status` shows";
}

template <auto Field>
const char* set_field(Options& options, std::string_view text) {
  std::remove_reference_t<decltype(options.*Field)> value{};
  const char* const expected = parse_option(text, value);
  if (expected == nullptr) options.*Field = std::move(value);
  return expected;
}

/// A test checks that each field of Options is here, except the functions.
constexpr std::pair<std::string_view, const char* (*)(Options&, std::string_view)> option_fields[] = {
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
    {"accept_changed_replay", set_field<&Options::accept_changed_replay>},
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
    {"verify_bytes_max", set_field<&Options::verify_bytes_max>},
    {"readers_max", set_field<&Options::readers_max>},
    {"unclassified_max", set_field<&Options::unclassified_max>},
    {"classify_timeout_ms", set_field<&Options::classify_timeout>},
    {"connections_max", set_field<&Options::connections_max>},
    {"client_memory_bytes_max", set_field<&Options::client_memory_bytes_max>},
    {"connections_per_address_max", set_field<&Options::connections_per_address_max>},
    {"service_threads", set_field<&Options::service_threads>},
    {"query_threads", set_field<&Options::query_threads>},
    {"write_buffer_bytes", set_field<&Options::write_buffer_bytes>},
    {"skip_entries", set_field<&Options::skip_entries>},
    {"cluster_id", set_field<&Options::cluster_id>},
    {"priority", set_field<&Options::priority>},
    {"replace_dead_voter_after_ms", set_field<&Options::replace_dead_voter_after>},
    {"answer_probes_while_opening", set_field<&Options::answer_probes_while_opening>},
};

}  // namespace

Result<void> set_option(Options& options, std::string_view name, std::string_view text) {
  for (const auto& [known, set] : option_fields) {
    if (known != name) continue;
    const char* const expected = set(options, text);
    if (expected == nullptr) return {};
    return fail(Errc::invalid_argument, fmt::format("the option {} must be {}, not '{}'", name, expected, text));
  }
  return fail(
      Errc::invalid_argument,
      fmt::format("there is no option {}; options.hpp lists them, and the name of a duration ends with _ms", name));
}

}  // namespace flotilla

#include "cli/serve/settings.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "flotilla/detail/value_text.hpp"

namespace flotilla::cli {
namespace {

/// Returns the name of the field of Options, which is the same for all spellings that set_option() accepts.
std::string field_of_setting(std::string name) {
  std::ranges::replace(name, '-', '_');
  return name.ends_with("_ms") ? name.substr(0, name.size() - 3) : name;
}

}  // namespace

void Settings::take(const std::string& option, const std::string& name, const std::string& value) {
  // These fields have options of their own, which `serve` checks and prints. So --set must not change them.
  for (const std::string_view own :
       {"data_dir", "listen", "advertise", "cluster", "join", "join_as_learner", "bootstrap", "secret_file",
        "certificate_file", "key_file", "authority_file", "connections_max", "auto_migrate"}) {
    if (field_of_setting(name) == own)
      throw CLI::ValidationError(option, fmt::format("other arguments decide {}; see `serve --help`", name));
  }
  Options trial;
  if (const auto set = set_option(trial, name, value); !set)
    throw CLI::ValidationError(option, printable(set.error().message()));
  all_.push_back({name, value, is_in_file_, option != "--set"});
}

void Settings::add_to(CLI::App& subcommand) {
  const auto flag = [&](const char* option, const char* name, const char* kind, const char* description) {
    const auto set = [this, option, name](const std::string& value) { take(option, name, value); };
    subcommand.add_option_function<std::string>(option, set, description)->option_text(kind);
  };
  flag("--priority", "priority", "N", "leadership returns to the voter with the highest. Default: 0");
  flag("--write-buffer", "write_buffer_bytes", "SIZE",
       "memory that collects scattered writes: automatic, off, or a size. Default: automatic");
  flag("--journal", "journal_dir", "ARCHIVE",
       "write a journal to this directory, for `restore --time` and consumers; see docs/journal.md");
  flag("--map-size", "map_size", "SIZE", "the largest size of the data, such as 500GiB; the same on all members");
  flag("--disk-reserve-bytes", "disk_reserve_bytes", "SIZE", "with less free space, a leader refuses commands");
  flag("--client-memory-bytes-max", "client_memory_bytes_max", "SIZE",
       "memory for the requests and answers of all clients. Default: 1GiB");
  flag("--log-bytes-max", "log_bytes_max", "SIZE", "the largest log that is kept while a copy of the data is sent");
  flag("--election-timeout", "election_timeout_ms", "TIME",
       "such as 2s; a bare number means ms. See Options::election_timeout");
  flag("--trailing-entries", "trailing_entries", "N",
       "how many entries the log keeps for slow members and for `flotilla replay`");
  const auto set_each = [this](const std::vector<std::string>& settings) {
    for (const std::string_view setting : settings) {
      const std::size_t equals = setting.find('=');
      if (equals == setting.npos) throw CLI::ValidationError("--set", "it must have the form NAME=VALUE");
      take("--set", std::string(detail::trimmed(setting.substr(0, equals))), std::string(setting.substr(equals + 1)));
    }
  };
  subcommand
      .add_option_function<std::vector<std::string>>(
          "--set", set_each,
          "set another field of Options, such as entry_bytes_max=16MiB or apply_interval=5ms. Repeat it for "
          "several fields. On the command line, it replaces all `set` entries of --config")
      ->option_text("NAME=VALUE")
      ->allow_extra_args(false);
}

std::vector<std::string> Settings::apply(Options& options) const {
  std::vector<std::string> warnings;
  std::map<std::string, const Setting*> winners;
  for (const Setting& setting : all_) {
    const Setting*& winner = winners[field_of_setting(setting.name)];
    if (winner != nullptr && winner->is_in_file != setting.is_in_file) continue;
    const Setting* const loser = winner != nullptr && setting.is_flag ? &setting : std::exchange(winner, &setting);
    if (loser != nullptr && loser->value != winner->value)
      warnings.push_back(
          fmt::format("{} is set twice: {} counts, and {} has no effect", setting.name, winner->value, loser->value));
  }
  for (const auto& [field, setting] : winners)
    static_cast<void>(set_option(options, setting->name, setting->value));  // take() has validated the value
  if (winners.contains("sync_interval"))
    warnings.emplace_back("sync_interval has no effect, because a member with a port syncs each commit");
  return warnings;
}

}  // namespace flotilla::cli

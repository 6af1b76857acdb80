#include "redis/keyspace/settings.hpp"

#include <algorithm>

#include "redis/keyspace/space.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

constexpr std::string_view settings_row = "settings";
constexpr std::string_view events_setting = "notify-keyspace-events";
constexpr std::string_view node_setting = "stream-node-max-entries";
constexpr std::string_view letters_of_all = "g$lshzxetd";
constexpr std::string_view event_letters = "g$lshzxetdnKE";

tl::unexpected<Error> wrong_setting(std::string_view name, const std::string& why) {
  return fail(Errc::invalid_argument,
              "CONFIG SET failed (possibly related to argument '" + lower(name) + "') - " + why);
}

Result<std::string> letters_of(std::string_view text) {
  const auto has = [](std::string_view letters, char letter) { return letters.find(letter) != std::string_view::npos; };
  if (text.find_first_not_of(std::string(event_letters) + "Am") != std::string_view::npos)
    return wrong_setting(events_setting, "Invalid event class character. Use 'Ag$lshzxeKEtdn'.");
  if (has(text, 'm'))
    return wrong_setting(events_setting, "reads are not in the log, so they have no events: leave out 'm'");
  std::string letters;
  for (const char letter : event_letters) {
    if (has(text, letter) || (has(text, 'A') && has(letters_of_all, letter))) letters += letter;
  }
  return letters;
}

}  // namespace

Settings::Settings(const Table& meta) {
  const auto stored = meta.get(settings_row);
  if (!stored || stored->size() < 8) return;
  node_entries_ = unsortable(*stored);
  letters_ = stored->substr(8);
}

bool Settings::has(std::string_view name) {
  return is(name, events_setting) || is(name, node_setting);
}

Result<Bytes> Settings::change(WriteTxn& txn, const Args& args) {
  WriteTable meta = txn.table(meta_table);
  Settings settings(meta);
  for (std::size_t i = 0; i < args.size(); i += 2) {
    if (is(args[i], events_setting)) {
      auto letters = letters_of(args[i + 1]);
      if (!letters) return letters;
      settings.letters_ = *letters;
    } else if (is(args[i], node_setting)) {
      const std::int64_t entries = integer_of(args[i + 1]).value_or(-1);
      if (entries < 0) return wrong_setting(args[i], "argument must be an integer, and not negative");
      settings.node_entries_ = static_cast<std::uint64_t>(entries);
    } else {
      return wrong_setting(args[i], "the database does not have this setting");
    }
  }
  meta.put(settings_row, sortable(settings.node_entries_) + settings.letters_);
  return Bytes();
}

std::map<std::string, std::string> Settings::all() const {
  const bool has_all = letters_.starts_with(letters_of_all);
  return {{std::string(events_setting), has_all ? 'A' + letters_.substr(letters_of_all.size()) : letters_},
          {std::string(node_setting), std::to_string(node_entries_)}};
}

std::uint64_t Settings::stream_batch() const {
  return node_entries_ == 0 ? 100 : std::min<std::uint64_t>(node_entries_, 10'000);
}

}  // namespace flotilla::redis

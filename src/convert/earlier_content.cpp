#include "convert/earlier_content.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "state/rows/requests.hpp"
#include "state/rows/rows.hpp"
#include "state/values/digest.hpp"

namespace flotilla::convert {
namespace {

constexpr std::string_view expiry_prefix = "expiry/";
constexpr std::string_view new_database_key = "new database";

/// Returns what a pair has added to the checksum of its table in formats 5 to 8.
std::uint64_t earlier_share(const state::HashedPair& pair) noexcept {
  const std::array parts{pair.key, pair.value};
  return XXH3_64bits(parts.data(), sizeof parts);
}

/// Converts the value of a row of format 1. Returns nullopt if it is malformed.
std::optional<std::string> row_from_0_1(std::string_view key, std::string_view value) {
  if (key == state::applied_key) return std::string(value).append(sizeof(std::uint64_t), '\0');  // the digest
  if (key.starts_with(state::table_prefix))
    return std::string(value).append(sizeof(std::uint64_t), '\0');  // the checksum
  if (key.starts_with(state::node_prefix)) {
    auto row = state::decode_node(value);
    if (row) rename_commands(row->commands);
    return row ? std::optional(encode(*row)) : std::nullopt;
  }
  const bool is_known = key.starts_with(state::session_prefix) || key == state::configuration_key;
  return is_known ? std::optional(std::string(value)) : std::nullopt;
}

}  // namespace

std::string name_from_0_1(std::string_view name) {
  return std::string(name) + (parse_label(name).version == 1 ? "" : "@");
}

void rename_commands(std::vector<std::string>& names) {
  for (std::string& name : names) name = name_from_0_1(name);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

Result<std::optional<std::uint32_t>> earlier_format(files::File& data_file, const state::MetaPage& meta) {
  return state::find_format_row(data_file, meta).map([](const std::string& row) {
    // Today's row also has a checksum, so no flipped bit makes it look like an earlier one.
    const std::uint32_t format = row.size() == sizeof format ? Decoder(row).u32() : 0;
    return format == first_format || (format >= 5 && format <= 8) ? std::optional(format) : std::nullopt;
  });
}

Result<state::Content> read_any_content(files::File& data_file, const state::MetaPage& meta) {
  return earlier_format(data_file, meta).and_then([&](std::optional<std::uint32_t> format) {
    return format ? EarlierReader(*format).read_earlier(data_file, meta)
                  : state::read_unchecked_content(data_file, meta);
  });
}

Result<state::Content> verify_any_backup(files::FileSystem& files, const std::filesystem::path& path,
                                         const state::Backup& backup, const state::OnRead& progress) {
  return state::verify_backup(files, path, backup, progress, read_any_content);
}

EarlierReader::EarlierReader(std::uint32_t format) {
  content_.format = format;
  content_.has_pair_checksums = false;
}

Result<state::Content> EarlierReader::read_earlier(files::File& data_file, const state::MetaPage& meta) {
  auto content = read(data_file, meta);
  if (content && content->format == first_format) content->damaged_tables.clear();  // it has recorded no checksums
  return content;
}

Result<void> EarlierReader::pair(std::string_view key, std::string_view stored) {
  if (is_reserved_) return read_row(key, stored);
  add_pair(key, stored, earlier_share({key, stored}));
  return take_pair(key, stored);
}

Result<void> EarlierReader::read_row(std::string_view key, std::string_view stored) {
  const auto malformed = [key] {
    return fail(Errc::damaged, fmt::format("the row {} of the reserved table is malformed", in_quotes(key)));
  };
  const auto pass_on = [&](std::string_view value, bool is_intact) {
    return add_row(key, value, is_intact).and_then([&] { return take_row(key, value); });
  };
  if (key == state::format_key) return pass_on(state::encode_format(), true);
  if (content_.format == first_format) {
    const auto value = row_from_0_1(key, stored);
    return value ? pass_on(*value, true) : malformed();
  }
  const state::StoredRow row{key, stored};
  const bool is_request = key.starts_with(request_prefix);
  if (!is_request && !key.starts_with(expiry_prefix) && key != new_database_key)
    return pass_on(row.value(), row.is_intact());
  if (is_request && (key == request_prefix || !state::decode_request(row.value()))) return malformed();
  if (!row.is_intact()) add_damaged(state::reserved_table, {});
  has_requests_by_id_ = has_requests_by_id_ || is_request;
  return {};
}

}  // namespace flotilla::convert

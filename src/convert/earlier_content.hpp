// Reads a database in the format of any release. FORMAT.md says how the earlier ones differ from today's.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/copies/backup.hpp"
#include "state/copies/content.hpp"

namespace flotilla::convert {

inline constexpr std::uint32_t first_format = 1;
/// The rows of requests that formats 5 to 8 store by their id.
inline constexpr std::string_view request_prefix = "request/";

/// Returns the format of a database that needs a conversion. If damage hides the format, today's code reports that.
[[nodiscard]] Result<std::optional<std::uint32_t>> earlier_format(files::File& data_file, const state::MetaPage& meta);

/// Like state::read_unchecked_content(), for any format.
[[nodiscard]] Result<state::Content> read_any_content(files::File& data_file, const state::MetaPage& meta);
/// Like state::verify_backup(), for any format.
[[nodiscard]] Result<state::Content> verify_any_backup(files::FileSystem& files, const std::filesystem::path& path,
                                                       const state::Backup& backup, const state::OnRead& progress);

/// Verifies the pairs of an earlier format, and passes them on without checksums.
class EarlierReader : public state::ContentReader {
 public:
  explicit EarlierReader(std::uint32_t format);
  Result<state::Content> read_earlier(files::File& data_file, const state::MetaPage& meta);
  Result<void> pair(std::string_view key, std::string_view stored) final;

 protected:
  virtual Result<void> take_pair(std::string_view /*key*/, std::string_view /*value*/) { return {}; }
  /// Gets each row of the reserved table in today's form, except for those of the old layout of requests.
  virtual Result<void> take_row(std::string_view /*key*/, std::string_view /*value*/) { return {}; }

  bool has_requests_by_id_ = false;

 private:
  Result<void> read_row(std::string_view key, std::string_view stored);
};

/// Version 0.1.0 allowed names such as "transfer@2". They get another "@" at their end, and all others stay as they are.
std::string name_from_0_1(std::string_view name);
/// Converts a sorted list of command names with name_from_0_1(). The list stays sorted.
void rename_commands(std::vector<std::string>& names);

}  // namespace flotilla::convert

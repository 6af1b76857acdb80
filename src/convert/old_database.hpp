// The database of version 0.1.0. The application's tables stay as they are, and only the reserved table is converted.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "engine/lmdb/checkpoint.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/copies/content.hpp"

namespace flotilla::convert {

struct OldDatabase {
  state::Content content;
  std::map<std::string, std::string> rows;  ///< the reserved table in today's format
};

/// Reads and checks all pages of the transaction of `meta`, as state::read_content() does. Changes nothing.
[[nodiscard]] Result<OldDatabase> read_old_database(files::File& data_file, const state::MetaPage& meta);

/// Adds a durable transaction with the converted rows to the database in `directory`, and stages its checkpoint
/// (staged_files.hpp). The pages of the old checkpoint stay as they are.
[[nodiscard]] Result<void> stage_database(files::FileSystem& files, const std::filesystem::path& directory,
                                          const state::Checkpoint& checkpoint);

/// Version 0.1.0 allowed names such as "transfer@2". They get another "@" at their end, and all others stay as they are.
std::string name_from_0_1(std::string_view name);
/// Converts a sorted list of command names with name_from_0_1(). The list stays sorted.
void rename_commands(std::vector<std::string>& names);

}  // namespace flotilla::convert

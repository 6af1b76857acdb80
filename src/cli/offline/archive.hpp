// Runs `restore` and `verify` for an archive instead of a backup. Both functions return the exit status.
#pragma once

#include <string>

#include "cli/common/verb.hpp"
#include "repair/archive_restore.hpp"

namespace flotilla::cli {

/// Without a cluster in `wanted`, the archive must have only one.
int restore_archive(repair::ArchiveRestore wanted, const std::string& directory);
/// Without a cluster, it checks all of them.
int verify_archive(const std::string& archive, const ClusterId& cluster, const std::string& branch, bool as_json);
/// Adds the option --branch. It takes the name or the path of a chain's folder, and stores the name.
void add_branch(CLI::App& verb, std::string& folder);

}  // namespace flotilla::cli

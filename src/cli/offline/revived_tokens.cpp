#include "cli/offline/revived_tokens.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include <fmt/ranges.h>

#include "cli/common/verb.hpp"
#include "cli/offline/archive_reader.hpp"
#include "datadir/layout.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/copies/stored_tree.hpp"

namespace flotilla::cli {
namespace {

using TokenRows = std::map<std::string, Bytes>;

struct RestoredTokens {
  LogTime now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
  TokenRows rows = {};
  std::map<std::string, std::uint64_t> sign_ins = {};  ///< the number of valid sign-ins of each issuer

  /// Requires: the rows come in key order, in which an issuer precedes its sign-ins.
  void add(std::string_view key, std::string_view row) {
    if (state::is_token_name(key)) rows.emplace(key, row);
    const auto named = rows.find(std::string(state::issuer_in_key(key).value_or("")));
    if (named == rows.end()) return;
    const auto issuer = state::decode_token(named->second);
    const auto own = state::decode_sign_in(row);
    if (issuer && own && own->is_valid_at(std::max(now, own->issued), *issuer)) ++sign_ins[named->first];
  }
};

Result<RestoredTokens> restored_tokens_in(const std::string& data_dir) {
  const std::string directory = datadir::state_path(data_dir);
  const auto checkpoint = state::read_checkpoint(directory);
  if (!checkpoint) return fail(checkpoint.error());
  const auto file = state::open_pages(directory, *checkpoint, files::posix_file_system());
  if (!file) return fail(file.error());
  const auto tree = [&](std::string_view record) {
    return state::StoredTree(**file, checkpoint->meta.page_bytes(), state::TreeRecord::of(record));
  };
  state::StoredTree tables = tree(checkpoint->meta.main_tree());
  const auto record = tables.get(state::tokens_table);
  if (!record) return fail(record.error());
  RestoredTokens found;
  if (!*record) return found;
  const auto add = [&](std::string_view key, std::string_view row) { return found.add(key, row), true; };
  return tree(**record).each(add).map([&] { return found; });
}

/// Applies the changes of tokens that the archive has after `restored`. Gaps are ignored, because the caller also
/// prints the tokens for which no revocation was found.
void apply_later_token_changes(TokenRows& rows, const ArchiveReader& reader, Index restored) {
  const auto apply = [&](const model::EventPage& page, LogTime) {
    for (const model::DurableEvent& event : page.events) {
      if (event.operation == Write::Operation::clear) rows.clear();
      if (state::is_token_name(event.key)) rows[std::string(event.key)] = event.value;
    }
    return true;
  };
  static_cast<void>(
      reader.each_page({.tables = {std::string(state::tokens_table)}}, restored.next(), reader.last(), apply));
}

bool has_same_end(const state::TokenSecret& secret, const std::optional<state::StoredToken>& later) {
  return later && std::ranges::any_of(later->secrets, [&](const state::TokenSecret& one) {
           return one.hash == secret.hash && one.end == secret.end;
         });
}

}  // namespace

void name_revived_tokens(const std::string& data_dir, const std::string& archive, const ClusterId& cluster,
                         Index restored, const std::string& branch) {
  const auto found = restored_tokens_in(data_dir);
  if (!found)
    return print(stdout, fmt::format("WARNING: check `flotilla token list`, because {}\n", found.error().message()));
  for (const auto& [issuer, count] : found->sign_ins) {
    print(stdout,
          fmt::format("The sign-ins of {0} ({1}) work in it, even if they have been ended since. To end them all, run\n"
                      "  flotilla token sign-out {0}\n",
                      issuer, count));
  }
  TokenRows later = found->rows;
  if (!later.empty() && !archive.empty()) {
    if (const auto reader = ArchiveReader::open(archive, cluster, branch))
      apply_later_token_changes(later, *reader, restored);
  }
  const LogTime now = found->now;
  std::vector<std::string> others;
  for (const auto& [name, row] : found->rows) {
    std::vector<state::TokenSecret> secrets = state::decode_token(row).value_or(state::StoredToken()).secrets;
    std::erase_if(secrets, [now](const state::TokenSecret& secret) { return !secret.is_valid_at(now); });
    if (secrets.empty()) continue;
    const auto last = state::decode_token(later[name]);
    if (std::ranges::all_of(secrets, [&](const state::TokenSecret& secret) { return has_same_end(secret, last); })) {
      others.push_back(name);
    } else {
      print(stdout,
            fmt::format("WARNING: the token {0} was {1} later, but works again. Before clients can connect, run\n"
                        "  flotilla token revoke {0}\n",
                        name, last ? "replaced" : "revoked"));
    }
  }
  if (others.empty()) return;
  print(stdout, fmt::format("These named tokens work in it, even if they have been revoked since: {}\n",
                            fmt::join(others, ", ")));
}

}  // namespace flotilla::cli
